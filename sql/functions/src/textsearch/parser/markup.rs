//! Tags, comments and entities of XML and HTML.

use super::{Kind, TokenMatch, Tokens, is_letter_or_digit};

/// Elements whose text is no text.
const SCRIPTS: [&str; 2] = ["script", "style"];

fn is_space(byte: u8) -> bool {
    matches!(byte, b' ' | b'\t'..=b'\r')
}

/// Characters of a tag outside of quotes.
fn is_in_tag(byte: u8) -> bool {
    byte.is_ascii_alphanumeric()
        || is_space(byte)
        || matches!(
            byte,
            b'=' | b'-' | b'_' | b'#' | b'/' | b':' | b'.' | b'&' | b'?' | b'%' | b'~'
        )
}

impl Tokens<'_> {
    /// A tag, a comment or a declaration.
    pub(super) fn tag(&self, start: usize) -> Option<TokenMatch> {
        let at = start + 1;
        let end = match self.byte(at)? {
            // `</b>`
            b'/' if self.is_at(at + 1, |byte| byte.is_ascii_alphabetic()) => {
                self.named_tag(start, at + 2)
            }
            // `<!-- a comment -->`
            b'!' if self.text.as_bytes()[at..].starts_with(b"!--") => self.comment(at + 3),
            // `<!DOCTYPE html>`
            b'!' if self.is_at(at + 1, |byte| matches!(byte, b'D' | b'd')) => {
                self.rest_of_tag(at + 2)
            }
            // `<?xml version="1.0"?>`
            b'?' if self.byte(at + 1) == Some(b'x') => self.rest_of_tag(at + 2),
            b':' | b'_' | b'a'..=b'z' | b'A'..=b'Z' => self.named_tag(start, at + 1),
            _ => None,
        };
        end.map(|end| TokenMatch::new(Kind::Tag, end))
    }

    fn named_tag(&self, start: usize, at: usize) -> Option<usize> {
        let is_in_name =
            |byte| is_letter_or_digit(byte) || matches!(byte, b':' | b'_' | b'.' | b'-');
        let end = self.skip(at, is_in_name);
        match self.byte(end)? {
            // A tag that closes itself has no text behind it, so no script begins.
            b'/' => return (self.byte(end + 1)? == b'>').then_some(end + 2),
            b'>' => {}
            byte if is_space(byte) => {}
            _ => return None,
        }

        let name = &self.text[start + 1..end];
        let (name, is_closed) = match name.strip_prefix('/') {
            Some(name) => (name, true),
            None => (name, false),
        };
        if SCRIPTS.iter().any(|script| name.eq_ignore_ascii_case(script)) {
            // What a script contains is no text of the document.
            self.is_in_script.set(!is_closed);
        }
        self.rest_of_tag(end)
    }

    /// The end of a tag behind its name.
    fn rest_of_tag(&self, mut at: usize) -> Option<usize> {
        loop {
            match self.byte(at)? {
                b'>' => return Some(at + 1),
                // A `>` in quotes does not end the tag: `<a title="a > b">`.
                quote @ (b'"' | b'\'') => at = self.behind_quote(at + 1, quote)?,
                byte if is_in_tag(byte) => at += 1,
                _ => return None,
            }
        }
    }

    fn behind_quote(&self, mut at: usize, quote: u8) -> Option<usize> {
        loop {
            match self.byte(at)? {
                b'\\' => at += 2,
                byte if byte == quote => return Some(at + 1),
                _ => at += 1,
            }
        }
    }

    fn comment(&self, at: usize) -> Option<usize> {
        self.text[at..].find("-->").map(|end| at + end + 3)
    }

    /// `&amp;`, `&#38;`, `&#x26;`.
    pub(super) fn entity(&self, at: usize) -> Option<TokenMatch> {
        let (from, end) = match (self.byte(at)?, self.byte(at + 1)) {
            (b'#', Some(b'x' | b'X')) => {
                (at + 2, self.skip(at + 2, |byte| byte.is_ascii_hexdigit()))
            }
            (b'#', _) => (at + 1, self.skip(at + 1, |byte| byte.is_ascii_digit())),
            (b':' | b'_' | b'a'..=b'z' | b'A'..=b'Z', _) => {
                let is_in_name =
                    |byte| is_letter_or_digit(byte) || matches!(byte, b':' | b'_' | b'.' | b'-');
                (at, self.skip(at, is_in_name))
            }
            _ => return None,
        };

        // Without its semicolon it is plain text.
        (end > from && self.byte(end) == Some(b';')).then(|| TokenMatch::new(Kind::Entity, end + 1))
    }
}
