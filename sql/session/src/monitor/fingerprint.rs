//! What statements have in common that differ only in constants, the length of their lists, blanks, comments and the case of keywords.

use super::statements::redaction::has_secret;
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

#[derive(PartialEq)]
pub(crate) enum Kind {
    Blank,
    Constant,
    /// In dollar quotes: the body of a function, or a constant.
    Body,
    QuotedName,
    Other,
}

impl Fingerprint {
    /// The text has been parsed. Of a query, bodies are constants.
    pub(crate) fn of(sql: &str, is_query: bool) -> Fingerprint {
        let (mut hasher, mut exact) = (FxHasher::default(), FxHasher::default());
        let (mut text, mut constants, mut rest) = (String::new(), 0, sql);
        let (mut previous, mut list) = ("", None::<List>);
        while !rest.is_empty() {
            let (kind, length) = token(rest.as_bytes());
            let (own, behind) = rest.split_at(rest.ceil_char_boundary(length));
            let is_constant =
                kind == Kind::Constant || (kind == Kind::Body && (is_query || has_secret(own)));
            let hash = |hasher: &mut FxHasher| match kind {
                Kind::Blank => {}
                _ if is_constant => hasher.write_u16(u16::MAX),
                Kind::Other => own
                    .bytes()
                    .chain([0])
                    .for_each(|byte| hasher.write_u8(byte.to_ascii_lowercase())),
                _ => hasher.write(own.as_bytes()),
            };

            let at = sql.len() - rest.len();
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
            if kind != Kind::Blank {
                previous = own;
            }

            let room = TEXT_BYTES_MAX.saturating_sub(text.len());
            if is_constant && room > 0 {
                constants += 1;
                text += &format!("${constants}");
            } else if !is_constant {
                text += &own[..own.floor_char_boundary(room)];
            }
            rest = behind;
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
        let first = element(sql.as_bytes(), from, &mut shape)?;
        let mut end = first.end;
        while sql.as_bytes()[end] == b',' {
            end = element(sql.as_bytes(), end + 1, &mut other)?.end;
            if other != shape {
                return None;
            }
        }
        Some(List { first, end })
    }
}

/// Reads up to the comma or bracket that ends an element. `shape` gets its tokens, of which constants are empty.
fn element<'a>(sql: &'a [u8], mut at: usize, shape: &mut Vec<&'a [u8]>) -> Option<Range<usize>> {
    let (mut start, mut depth) = (at, 0);
    shape.clear();
    while at < sql.len() && shape.len() < ELEMENT_TOKENS_MAX {
        let (kind, length) = token(&sql[at..]);
        let own = sql.get(at..at + length)?;
        match own {
            b"," | b")" | b"]" if depth == 0 => return Some(start..at),
            b"(" | b"[" => depth += 1,
            b")" | b"]" => depth -= 1,
            _ => {}
        }

        at += length;
        match (kind, own) {
            (Kind::Blank, _) => {}
            (_, b"-" | b"+") if shape.is_empty() => start = at,
            (Kind::Constant | Kind::Body, _) => shape.push(&[]),
            _ => shape.push(own),
        }
    }
    None
}

/// The first token of a text that is not empty, and its length.
pub(crate) fn token(text: &[u8]) -> (Kind, usize) {
    let run = |from: usize, is: &dyn Fn(u8) -> bool| {
        from + text[from..].iter().take_while(|byte| is(**byte)).count()
    };
    let is_letter = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'_' || !byte.is_ascii();
    match text {
        [b'-', b'-', ..] => (Kind::Blank, run(2, &|byte| byte != b'\n')),
        [b'/', b'*', ..] => (Kind::Blank, comment(text)),
        [byte, ..] if byte.is_ascii_whitespace() => {
            (Kind::Blank, run(1, &|byte| byte.is_ascii_whitespace()))
        }
        [b'"', ..] => (Kind::QuotedName, quoted(text, 0, false)),
        [b'\'', ..] => (Kind::Constant, quoted(text, 0, false)),
        [b'e' | b'E', b'\'', ..] => (Kind::Constant, quoted(text, 1, true)),

        [b'$', b'0'..=b'9', ..] => (Kind::Constant, run(1, &|byte| byte.is_ascii_digit())),
        [b'$', ..] => {
            let tag = &text[..(run(1, &is_letter) + 1).min(text.len())];
            let end = text[tag.len()..].windows(tag.len()).position(|window| window == tag);
            (Kind::Body, end.map_or(text.len(), |end| end + 2 * tag.len()))
        }
        [b'0'..=b'9', ..] | [b'.', b'0'..=b'9', ..] => {
            let end = run(1, &|byte| byte.is_ascii_digit() || matches!(byte, b'.' | b'e' | b'E'));
            let has_sign = matches!(text[end - 1..], [b'e' | b'E', b'+' | b'-', ..]);
            (
                Kind::Constant,
                if has_sign { run(end + 1, &|byte| byte.is_ascii_digit()) } else { end },
            )
        }
        [byte, ..] if is_letter(*byte) => {
            (Kind::Other, run(1, &|byte| is_letter(byte) || byte == b'$'))
        }
        _ => (Kind::Other, 1),
    }
}

/// The end of what begins with the quote at `from`.
fn quoted(text: &[u8], from: usize, has_escapes: bool) -> usize {
    let (quote, mut at) = (text[from], from + 1);
    while at < text.len() {
        match text[at] {
            b'\\' if has_escapes => at += 2,
            byte if byte == quote && text.get(at + 1) == Some(&quote) => at += 2,
            byte if byte == quote => return at + 1,
            _ => at += 1,
        }
    }
    text.len()
}

/// Comments nest.
fn comment(text: &[u8]) -> usize {
    let (mut at, mut depth) = (2, 1);
    while depth > 0 && at < text.len() {
        match text[at..] {
            [b'/', b'*', ..] => (at, depth) = (at + 2, depth + 1),
            [b'*', b'/', ..] => (at, depth) = (at + 2, depth - 1),
            _ => at += 1,
        }
    }
    at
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
