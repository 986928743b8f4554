//! The code as tokens, with their places in the text.
//!
//! SQL inside the code is cut out as text and read by the grammar of SQL, so tokens need no more
//! detail than it takes to find its ends.

use crate::escape_string::escaped_body;
use crate::locate::chars_before;
use crate::scanner::{self, Kind as Scanned};
use types::{SqlError, SqlResult, sqlstate};

/// A token and the bytes that it stands at.
#[derive(Clone, Debug)]
pub(crate) struct Token {
    pub kind: Kind,
    pub start: usize,
    pub end: usize,
}

/// What a token is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    /// A word in small letters, or a name in quotes as it is; `$1` counts as one.
    Word {
        text: String,
        is_quoted: bool,
    },
    /// A string constant.
    Text(String),
    Number,
    /// An operator or a sign: `:=`, `..`, `(`.
    Sign(&'static str),
    /// An operator that means nothing to the language around SQL.
    Operator,
    End,
}

/// Signs that the language looks for; longer ones come first.
const SIGNS: &[&str] = &[":=", "..", "(", ")", "[", "]", ",", ";", ":", "."];
/// The same among operators, which take all of their characters.
const OPERATORS: &[&str] = &["=", "=>", "<<", ">>", "#", "%"];

/// About a millisecond of work.
const TOKENS_BETWEEN_LOOKS: usize = 8_192;

/// Gives the error to stop with, once the statement is cancelled.
type Interrupted<'a> = &'a dyn Fn() -> Option<SqlError>;

/// Cuts code into tokens; the last one is the end.
pub(super) fn tokens(text: &str, interrupted: Interrupted<'_>) -> SqlResult<Vec<Token>> {
    all(text, false, interrupted)
}

/// The same for a text of a session with `standard_conforming_strings = off`.
pub(crate) fn tokens_with_escapes(text: &str) -> SqlResult<Vec<Token>> {
    all(text, true, &|| None)
}

/// `has_escapes`: `'…'` has escapes like `E'…'`.
fn all(text: &str, has_escapes: bool, interrupted: Interrupted<'_>) -> SqlResult<Vec<Token>> {
    let (mut out, mut at) = (Vec::new(), 0);
    while let Some(first) = scanner::token_at(text, at) {
        if first.is_blank() && first.is_closed {
            at = first.end();
            continue;
        }

        let (kind, end) = read(text, first, has_escapes)?;
        out.push(Token { kind, start: at, end });
        at = end;
        if out.len().is_multiple_of(TOKENS_BETWEEN_LOOKS) {
            interrupted().map_or(Ok(()), Err)?;
        }
    }
    out.push(Token { kind: Kind::End, start: at, end: at });
    Ok(out)
}

/// The token that begins with this one of the scanner, and where it ends.
fn read(text: &str, first: scanner::Token<'_>, has_escapes: bool) -> SqlResult<(Kind, usize)> {
    let (start, rest) = (first.start, &text[first.start..]);
    match rest.as_bytes() {
        [b'\'', ..] => return string(text, start, start, has_escapes),
        [b'n' | b'N', b'\'', ..] => return string(text, start, start + 1, has_escapes),
        [b'e' | b'E', b'\'', ..] => return string(text, start, start + 1, true),
        [b'b' | b'B' | b'x' | b'X', b'\'', ..] => return string(text, start, start + 1, false),
        _ => {}
    }

    let inside = |quote: usize| &first.text[quote..first.text.len() - quote];
    let kind = match (first.kind, first.is_closed) {
        (Scanned::QuotedName, false) => return Err(unterminated("quoted identifier", text, start)),
        (Scanned::DollarString, false) => {
            return Err(unterminated("dollar-quoted string", text, start));
        }
        (_, false) => return Err(unterminated("/* comment", text, start)),

        (Scanned::QuotedName, _) => {
            Kind::Word { text: inside(1).replace("\"\"", "\""), is_quoted: true }
        }
        (Scanned::DollarString, _) => {
            Kind::Text(inside(scanner::dollar_tag(rest).map_or(0, str::len)).to_owned())
        }
        (Scanned::Word | Scanned::Parameter, _) => {
            Kind::Word { text: first.text.to_ascii_lowercase(), is_quoted: false }
        }
        (Scanned::Number, _) => Kind::Number,
        _ => return Ok(symbol(rest, start)),
    };
    Ok((kind, first.end()))
}

/// The sign or operator that `rest` begins with, and where it ends.
fn symbol(rest: &str, start: usize) -> (Kind, usize) {
    let operator = scanner::operator(rest);
    let sign = SIGNS.iter().find(|sign| rest.starts_with(**sign));
    match sign.or_else(|| OPERATORS.iter().find(|known| **known == operator)) {
        Some(sign) => (Kind::Sign(sign), start + sign.len()),
        None => (Kind::Operator, start + scanner::operator_run(rest).len().max(1)),
    }
}

/// The string whose opening quote is at `quote`, with the pieces that continue it in later lines.
fn string(
    text: &str,
    start: usize,
    mut quote: usize,
    has_escapes: bool,
) -> SqlResult<(Kind, usize)> {
    let mut value = String::new();
    loop {
        let end = scanner::quoted_end(text.as_bytes(), quote, has_escapes);
        let end = end.ok_or_else(|| unterminated("quoted string", text, start))?;
        match has_escapes {
            true => value.extend(escaped_body(text, quote + 1)?.map(|(piece, _)| piece)),
            false => value += &text[quote + 1..end - 1].replace("''", "'"),
        }

        let is_gap = |token: &scanner::Token<'_>| token.is_blank() && !token.text.starts_with("/*");
        let gap = scanner::tokens(&text[end..]).take_while(is_gap).last();
        quote = end + gap.map_or(0, |last| last.end());
        if !text[quote..].starts_with('\'') || !text[end..quote].contains(['\n', '\r']) {
            return Ok((Kind::Text(value), end));
        }
    }
}

fn unterminated(what: &str, text: &str, start: usize) -> SqlError {
    let message = format!("unterminated {what} at or near \"{}\"", &text[start..]);
    SqlError::new(sqlstate::SYNTAX_ERROR, message).with_position(chars_before(text, start) + 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn kinds(text: &str) -> Vec<Kind> {
        tokens(text, &|| None)
            .expect("it is well formed")
            .into_iter()
            .map(|token| token.kind)
            .collect()
    }

    #[test]
    fn long_code_can_be_interrupted() {
        let stop = || Some(SqlError::internal("stop"));
        assert!(tokens("a := 1;", &stop).is_ok());
        assert!(tokens(&"a ".repeat(TOKENS_BETWEEN_LOOKS), &stop).is_err());
    }

    #[test]
    fn two_periods_behind_a_number_are_a_range() {
        assert_eq!(kinds("1..10"), [Kind::Number, Kind::Sign(".."), Kind::Number, Kind::End]);
        assert_eq!(kinds("1.5e-3"), [Kind::Number, Kind::End]);
    }

    #[test]
    fn strings_and_comments_hide_what_is_in_them() {
        let text = |value: &str| Kind::Text(value.to_owned());
        let shown = kinds("'a;''b' /* ; /* ; */ ; */ $x$;$$;$x$ -- ;\n E'\\';'");
        assert_eq!(shown, [text("a;'b"), text(";$$;"), text("';"), Kind::End]);
        assert!(tokens("x 'abc", &|| None).is_err());
    }

    #[test]
    fn labels_and_assignments_are_signs() {
        let word = |text: &str| Kind::Word { text: text.to_owned(), is_quoted: false };
        let sign = Kind::Sign;
        assert_eq!(kinds("<<A>>"), [sign("<<"), word("a"), sign(">>"), Kind::End]);
        assert_eq!(kinds("x=-1"), [word("x"), sign("="), Kind::Operator, Kind::Number, Kind::End]);
        assert_eq!(kinds("x:=$1"), [word("x"), sign(":="), word("$1"), Kind::End]);
    }
}
