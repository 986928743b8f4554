//! `query_int` of the extension `intarray`: which numbers an array has to hold, as in `1 & (2 | !3)`. The
//! stored form is its text.

use super::condition::{self, Condition};
use crate::SqlResult;

/// Reads the text form.
pub fn parse(input: &str) -> SqlResult<Condition<i32>> {
    condition::parse(input, number)
}

fn number(text: &str) -> Option<(i32, &str)> {
    let sign = usize::from(text.starts_with('-'));
    let end = text[sign..].find(|c: char| !c.is_ascii_digit()).map_or(text.len(), |at| at + sign);
    let (number, rest) = text.split_at(end);
    Some((number.parse().ok()?, rest))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_forms() {
        let shown = |input| parse(input).unwrap().to_string();
        assert_eq!(shown("(1|2)&3"), "( 1 | 2 ) & 3");
        assert_eq!(shown("!1&(2|!(3&4))"), "!1 & ( 2 | !( 3 & 4 ) )");
        assert_eq!(shown("1|2|3&4&5"), "( 1 | 2 ) | 3 & 4 & 5");
        assert_eq!(shown("!!1"), "!( !1 )");
        for wrong in ["", "1 2", "1&", "(1", "a", "99999999999"] {
            assert!(parse(wrong).is_err(), "{wrong}");
        }
    }
}
