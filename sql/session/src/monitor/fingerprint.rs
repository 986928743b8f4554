//! What statements have in common that differ only in constants, blanks, comments and the case of keywords.

use super::statements::redaction::has_secret;
use std::hash::Hasher;

/// Most bytes of a text that are kept.
pub(super) const TEXT_BYTES_MAX: usize = 2048;

/// The key of `pg_stat_statements`.
#[derive(Debug, PartialEq)]
pub(crate) struct Fingerprint {
    pub(crate) id: i64,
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
        let (mut hasher, mut text, mut constants, mut rest) =
            (rustc_hash::FxHasher::default(), String::new(), 0, sql);
        while !rest.is_empty() {
            let (kind, length) = token(rest.as_bytes());
            let (own, behind) = rest.split_at(rest.ceil_char_boundary(length));
            let is_constant =
                kind == Kind::Constant || (kind == Kind::Body && (is_query || has_secret(own)));
            match kind {
                Kind::Blank => {}
                _ if is_constant => hasher.write_u16(u16::MAX),
                Kind::Other => own
                    .bytes()
                    .chain([0])
                    .for_each(|byte| hasher.write_u8(byte.to_ascii_lowercase())),
                _ => hasher.write(own.as_bytes()),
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
        Fingerprint { id: hasher.finish() as i64, text }
    }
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
    fn any_cut_of_a_text_is_read() {
        let text = r#"é $a$ $ "é" /* e'\é' 1e+ .5 $1"#;
        for (start, _) in text.char_indices() {
            text[start..]
                .char_indices()
                .for_each(|(end, _)| drop(Fingerprint::of(&text[start..start + end], true)));
        }
        assert!(Fingerprint::of(&"é, 1, ".repeat(9_000), true).text.len() < TEXT_BYTES_MAX + 8);
    }
}
