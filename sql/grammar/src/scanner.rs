//! Finds where the tokens of a text begin and end, by PostgreSQL's lexical rules.
//!
//! The parser's tokenizer copies every word, and fails on a text that is invalid or cut off. The redaction of secrets, query
//! ids and the statement cache need neither values nor errors: they need to know what is a string, a comment or code, in any
//! text and at little cost. So this scanner borrows, and never fails:
//!
//! ```text
//! a>='it''s' /* b      Word Symbol Symbol String Space Comment (not closed)
//! ```
//!
//! The tokens cover the text without gaps. Each character of an operator is a token (see [`operator`]), and so is each part of
//! `B'01'`, of `U&'a'` and of a string that continues in the next line. **Query ids are hashes of these tokens, and stored
//! hints name them.** The fuzzer compares the bounds with those of the parser's tokenizer.

use crate::numbers::number_length;
use crate::operators::operator_length;

/// What a token is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// A run of white space.
    Space,
    /// `-- …` without the end of its line, or `/* … */`.
    Comment,
    /// A keyword, or a name without quotes.
    Word,
    QuotedName,
    /// `'…'` or `E'…'`.
    String,
    /// `$tag$…$tag$`
    DollarString,
    /// Without a sign.
    Number,
    /// `$1`
    Parameter,
    /// Any other single character.
    Symbol,
}

/// A part of a text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Token<'a> {
    pub kind: Kind,
    pub text: &'a str,
    /// The offset of its first byte.
    pub start: usize,
    /// False if the text ends inside of this string, quoted name or comment.
    pub is_closed: bool,
}

impl Token<'_> {
    /// The offset behind its last byte.
    pub fn end(&self) -> usize {
        self.start + self.text.len()
    }

    /// True for white space and comments.
    pub fn is_blank(&self) -> bool {
        matches!(self.kind, Kind::Space | Kind::Comment)
    }
}

/// All tokens of a text.
pub fn tokens(sql: &str) -> impl Iterator<Item = Token<'_>> {
    std::iter::successors(token_at(sql, 0), move |token| token_at(sql, token.end()))
}

/// The token that begins at an offset. `None` at the end of the text.
#[inline]
pub fn token_at(sql: &str, start: usize) -> Option<Token<'_>> {
    let rest = sql.get(start..)?;
    let bytes = rest.as_bytes();
    let run = |kind, is_part: fn(u8) -> bool| (kind, Some(run_end(bytes, 1, is_part)));

    let (kind, length) = match bytes {
        [] => return None,
        [byte, ..] if is_space(*byte) => run(Kind::Space, is_space),
        [b'-', b'-', ..] => run(Kind::Comment, |byte| !matches!(byte, b'\n' | b'\r')),
        [b'/', b'*', ..] => (Kind::Comment, comment_end(bytes)),
        [b'"', ..] => (Kind::QuotedName, quoted_end(bytes, 0, false)),
        [b'\'', ..] => (Kind::String, quoted_end(bytes, 0, false)),
        [b'e' | b'E', b'\'', ..] => (Kind::String, quoted_end(bytes, 1, true)),
        [b'$', b'0'..=b'9', ..] => run(Kind::Parameter, |byte| byte.is_ascii_digit()),
        [b'$', ..] => match dollar_tag(rest) {
            Some(tag) => {
                (Kind::DollarString, rest[tag.len()..].find(tag).map(|at| at + 2 * tag.len()))
            }
            None => (Kind::Symbol, Some(1)),
        },
        [b'0'..=b'9', ..] | [b'.', b'0'..=b'9', ..] => (Kind::Number, Some(number_length(rest))),
        [byte, ..] if is_in_name(*byte) => run(Kind::Word, |byte| is_in_name(byte) || byte == b'$'),
        _ => (Kind::Symbol, Some(1)),
    };

    let text = &rest[..length.unwrap_or(rest.len())];
    Some(Token { kind, text, start, is_closed: length.is_some() })
}

/// The operator that a text begins with, or nothing: `<=` of `<=-1`.
pub fn operator(text: &str) -> &str {
    let run = operator_run(text);
    &run[..operator_length(run).min(run.len())]
}

/// The characters of operators that a text begins with, up to a comment.
pub(crate) fn operator_run(text: &str) -> &str {
    let bytes = text.as_bytes();
    let is_end = |at: &usize| {
        !b"+-*/<>=~!@#%^&|`?".contains(&bytes[*at])
            || matches!(bytes[*at..], [b'-', b'-', ..] | [b'/', b'*', ..])
    };
    &text[..(0..bytes.len()).find(is_end).unwrap_or(bytes.len())]
}

/// The offset behind the string or name whose opening quote is at `quote`. `None` if it is not closed.
pub(crate) fn quoted_end(text: &[u8], quote: usize, has_escapes: bool) -> Option<usize> {
    let mut at = quote + 1;
    loop {
        match *text.get(at)? {
            b'\\' if has_escapes => at += 2,
            byte if byte != text[quote] => at += 1,
            // Two quotes stand for one.
            byte if text.get(at + 1) == Some(&byte) => at += 2,
            _ => return Some(at + 1),
        }
    }
}

/// The `$tag$` that a text begins with.
pub(crate) fn dollar_tag(text: &str) -> Option<&str> {
    let end = run_end(text.as_bytes(), 1, is_in_name);
    text[end..].starts_with('$').then(|| &text[..=end])
}

/// Comments nest.
fn comment_end(text: &[u8]) -> Option<usize> {
    let (mut at, mut depth) = (2, 1_usize);
    while depth > 0 {
        match text[at..] {
            [] => return None,
            [b'/', b'*', ..] => (at, depth) = (at + 2, depth + 1),
            [b'*', b'/', ..] => (at, depth) = (at + 2, depth - 1),
            _ => at += 1,
        }
    }
    Some(at)
}

#[inline]
fn run_end(text: &[u8], from: usize, is_part: impl Fn(u8) -> bool) -> usize {
    from + text[from..].iter().take_while(|byte| is_part(**byte)).count()
}

/// With the vertical tab, which `is_ascii_whitespace` leaves out.
fn is_space(byte: u8) -> bool {
    matches!(byte, b' ' | b'\t'..=b'\r')
}

/// Every character beyond ASCII counts as a letter.
fn is_in_name(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || byte == b'_' || !byte.is_ascii()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quotes_and_comments_hide_what_is_in_them() {
        let expected = [
            (Kind::Word, "é$1"),
            (Kind::Symbol, "|"),
            (Kind::Comment, "-- '"),
            (Kind::Space, "\r\x0b"),
            (Kind::String, r"'a''\'"),
            (Kind::QuotedName, r#""'""""#),
            (Kind::String, r"E'\'\é'"),
            (Kind::DollarString, "$é$ $$ $é$"),
            (Kind::Comment, "/* /*/ */ ' */"),
            (Kind::Number, "1_0.5e-3"),
            (Kind::Parameter, "$12"),
            (Kind::Symbol, "$"),
        ];
        let sql: String = expected.iter().map(|(_, text)| *text).collect();
        assert_eq!(Vec::from_iter(tokens(&sql).map(|token| (token.kind, token.text))), expected);
        assert!(tokens(&sql).all(|token| token.is_closed));
    }

    #[test]
    fn what_is_not_closed_is_one_token() {
        for sql in ["'a b", "'a''", "\"a b", "$x$ a $$", r"e'a \", "/* /* é */"] {
            let found = Vec::from_iter(tokens(sql).map(|token| (token.text, token.is_closed)));
            assert_eq!(found, [(sql, false)]);
        }
    }

    #[test]
    fn an_operator_ends_at_a_comment_or_at_the_sign_of_its_operand() {
        let texts = ["<=-1", "||-1", "||--a", ">/* */", "-", "a"];
        assert_eq!(texts.map(operator), ["<=", "||-", "||", ">", "-", ""]);
    }
}
