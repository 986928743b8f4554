//! What statements have in common that differ only in constants, the length of their lists, blanks, comments and the case of keywords.

use super::statements::redaction::has_secret;
use grammar::scanner::{self, Kind, Token};
use rustc_hash::FxHasher;
use std::hash::Hasher;
use std::ops::Range;

/// Most bytes of a text that are kept.
pub(super) const TEXT_BYTES_MAX: usize = 2048;

/// A list with longer elements counts with all of them.
const ELEMENT_TOKENS_MAX: usize = 64;

/// The key of `pg_stat_statements`.
#[derive(Debug, PartialEq)]
pub(crate) struct Fingerprint {
    /// A list of IN or ARRAY whose elements are alike counts as its first one.
    pub(crate) id: i64,
    /// Here all elements count. Releases up to 0.3.0 have shown this, so stored hints may name it.
    pub(crate) exact_id: i64,
    /// Constants and parameters are `$1`, `$2`, … in their order.
    pub(crate) text: String,
}

impl Fingerprint {
    /// The text has been parsed. Of a query, bodies are constants.
    pub(crate) fn of(sql: &str, is_query: bool) -> Fingerprint {
        let (mut hasher, mut exact) = (FxHasher::default(), FxHasher::default());
        let (mut text, mut constants) = (String::new(), 0);
        let (mut previous, mut list) = ("", None::<List>);
        for Token { kind, text: own, start: at, .. } in tokens(sql, 0) {
            let is_constant =
                is_constant(kind) && (kind != Kind::DollarString || is_query || has_secret(own));
            let hash = |hasher: &mut FxHasher| match kind {
                Kind::Space | Kind::Comment => {}
                _ if is_constant => hasher.write_u16(u16::MAX),
                Kind::Word | Kind::Symbol => own
                    .bytes()
                    .chain([0])
                    .for_each(|byte| hasher.write_u8(byte.to_ascii_lowercase())),
                _ => hasher.write(own.as_bytes()),
            };

            list.take_if(|list| list.end <= at);
            hash(&mut exact);
            if list.as_ref().is_none_or(|list| list.first.contains(&at)) {
                hash(&mut hasher);
            }

            let opens_list = match own {
                "(" => previous.eq_ignore_ascii_case("in"),
                "[" => previous.eq_ignore_ascii_case("array"),
                _ => false,
            };
            if is_query && opens_list && list.is_none() {
                // A single element may be a subquery, with lists of its own.
                list = List::at(sql, at + 1).filter(|list| list.first != (at + 1..list.end));
            }
            if !matches!(kind, Kind::Space | Kind::Comment) {
                previous = own;
            }

            let room = TEXT_BYTES_MAX.saturating_sub(text.len());
            if is_constant && room > 0 {
                constants += 1;
                text += &format!("${constants}");
            } else if !is_constant {
                text += &own[..own.floor_char_boundary(room)];
            }
        }
        Fingerprint { id: hasher.finish() as i64, exact_id: exact.finish() as i64, text }
    }
}

/// A list whose elements differ only in their constants and signs.
struct List {
    /// The first element, without its sign.
    first: Range<usize>,
    /// Where the closing bracket is.
    end: usize,
}

impl List {
    /// The one that begins at this position, behind its bracket.
    fn at(sql: &str, from: usize) -> Option<List> {
        let (mut shape, mut other) = (Vec::new(), Vec::new());
        let first = element(sql, from, &mut shape)?;
        let mut end = first.end;
        while sql.as_bytes()[end] == b',' {
            end = element(sql, end + 1, &mut other)?.end;
            if other != shape {
                return None;
            }
        }
        Some(List { first, end })
    }
}

/// Reads up to the comma or bracket that ends an element. `shape` gets its tokens, of which constants are empty.
fn element<'a>(sql: &'a str, mut start: usize, shape: &mut Vec<&'a str>) -> Option<Range<usize>> {
    let mut depth = 0;
    shape.clear();
    for token in tokens(sql, start).filter(|token| !token.is_blank()) {
        match token.text {
            _ if shape.len() == ELEMENT_TOKENS_MAX => break,
            "," | ")" | "]" if depth == 0 => return Some(start..token.start),
            "(" | "[" => depth += 1,
            ")" | "]" => depth -= 1,
            _ => {}
        }

        match token.text {
            "-" | "+" if shape.is_empty() => start = token.end(),
            _ if is_constant(token.kind) => shape.push(""),
            text => shape.push(text),
        }
    }
    None
}

/// Parameters count as constants.
pub(crate) fn is_constant(kind: Kind) -> bool {
    matches!(kind, Kind::String | Kind::DollarString | Kind::Number | Kind::Parameter)
}

/// The tokens from an offset on. Released ids count `0x1F` and `1_000` as a number and a word, and stored hints name those ids.
fn tokens(sql: &str, start: usize) -> impl Iterator<Item = Token<'_>> {
    let token_at = move |start: usize| {
        let mut token = scanner::token_at(sql, start)?;
        if token.kind == Kind::Number {
            token.text = token.text.split(['_', 'x', 'X', 'o', 'O', 'b', 'B']).next()?;
        }
        Some(token)
    };
    std::iter::successors(token_at(start), move |token| token_at(token.end()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn constants_blanks_and_case_do_not_count() {
        let of = |sql| Fingerprint::of(sql, true);
        let first =
            of(r"SELECT a1, 'é''s' FROM t WHERE x = 1.5e-3 AND y IN ($1, E'\'', $q$ ' $q$)");
        assert_eq!(first.text, "SELECT a1, $1 FROM t WHERE x = $2 AND y IN ($3, $4, $5)");
        assert_eq!(
            first.id,
            of("select A1,$1 /* a /* ' */ */ from t -- '\n where x=2 and y in (1,2,3)").id
        );
        assert_ne!(of("SELECT \"A\"").id, of("SELECT \"a\"").id);
        assert_ne!(of("SELECT a b").id, of("SELECT ab").id);
        assert_eq!(
            Fingerprint::of("ALTER ROLE r PASSWORD 'x'", false).text,
            "ALTER ROLE r PASSWORD $1"
        );
    }

    /// Stored hints name these ids. They were read from EXPLAIN VERBOSE of a program with format 8.
    #[test]
    fn ids_stay_as_they_were_released() {
        let quoted = r#"SELECT 1 AS "a""É", 'it''s', E'\'', $q$ ' $q$ /* a /* b */ */ -- c"#;
        for (sql, id) in [
            (quoted, -8_049_586_928_161_789_867),
            ("SELECT 1.5e-3 >= -.5, 'a'::text || 'b'\n'c' AS é$", -408_363_312_650_815_524),
            ("SELECT B'01', X'1f', N'a', U&'a'", 7_541_624_101_496_783_659),
            ("SELECT 0x1F, 1_000.5, 0b1", 4_384_826_398_113_334_169),
            ("SELECT 1 IN (-1, 2, 3), ARRAY[1, 2]", 1_000_052_486_983_805_129),
        ] {
            assert_eq!(Fingerprint::of(sql, true).exact_id, id, "{sql}");
        }
    }

    #[test]
    fn the_length_of_a_list_does_not_count() {
        let id = |list: &str| Fingerprint::of(&format!("SELECT WHERE k {list} AND x"), true).id;
        let groups: [&[&str]; 8] = [
            &["IN (1)", "in(-1, 2)", "IN ($1, $2, 'a,)', +4 /* ) */, $$]$$)"],
            &["IN ($1::int8)", "IN ($1::int8, $2::int8)"],
            &["IN ((1, 2))", "IN ((1, 2), (3, 4))"],
            &["= ANY (ARRAY[1])", "= ANY (ARRAY[1, 2, 3])"],
            &["IN (SELECT 1 WHERE j IN (1))", "IN (SELECT 1 WHERE j IN (1, 2))"],
            &["IN (1, j)"],
            &["= f(1)"],
            &["= f(1, 2)"],
        ];
        for (at, group) in groups.iter().enumerate() {
            assert!(group.iter().all(|list| id(list) == id(group[0])), "{group:?}");
            assert!(groups[..at].iter().all(|other| id(other[0]) != id(group[0])), "{group:?}");
        }
    }

    #[test]
    fn any_cut_of_a_text_is_read() {
        let text = r#"é $a$ $ "é" /* e'\é' 1e+ .5 $1 in (-é, (1], array[)"#;
        for (start, _) in text.char_indices() {
            text[start..]
                .char_indices()
                .for_each(|(end, _)| drop(Fingerprint::of(&text[start..start + end], true)));
        }
        assert!(Fingerprint::of(&"é, 1, ".repeat(9_000), true).text.len() < TEXT_BYTES_MAX + 8);
    }
}
