//! Reads the text of a statement for its shape, one token after the other.

mod constant;
mod symbol;
mod word;

use super::literals::Shape;

/// Longer texts are not kept.
pub(super) const TEXT_BYTES_MAX: usize = 4 << 10;

/// What stands in front of a constant.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Before {
    /// `=`, `<`, `>` and their combinations.
    Comparison,
    /// `+` or `-` behind an operand.
    Sum,
    /// A name, a constant or a closing parenthesis.
    Operand,
    /// The word IN or VALUES: a list may follow.
    ListWord,
    /// `(` or `,` in a list.
    Element,
    Other,
}

impl Before {
    /// True where a parameter means the same as a number.
    #[inline]
    fn allows_number_parameter(self) -> bool {
        matches!(self, Before::Comparison | Before::Element | Before::Sum)
    }
}

pub(super) struct Reader<'a> {
    pub(super) sql: &'a str,
    pub(super) at: usize,
    pub(super) before: Before,
    /// For each open parenthesis: is it a list of IN or VALUES?
    pub(super) lists: Vec<bool>,
    /// The last word outside of parentheses was VALUES: rows follow each other.
    pub(super) has_rows: bool,
    pub(super) out: Shape,
}

impl Reader<'_> {
    // Inlined in the files beside this one too: every token needs it.
    #[inline]
    fn byte(&self, ahead: usize) -> u8 {
        self.sql.as_bytes().get(self.at + ahead).copied().unwrap_or(0)
    }

    /// Copies so many bytes.
    #[inline]
    fn copy(&mut self, length: usize) -> Option<()> {
        self.out.text.push_str(self.sql.get(self.at..self.at + length)?);
        self.at += length;
        Some(())
    }

    /// Reads one token; `None` for what is not understood.
    pub(super) fn token(&mut self) -> Option<()> {
        match self.byte(0) {
            b' ' | b'\n' | b'\t' | b'\r' => self.copy(1),
            // A statement with comments keeps its constants.
            b'-' if self.byte(1) == b'-' => None,
            b'/' if self.byte(1) == b'*' => None,
            b'\'' => self.string(),
            b'"' => self.quoted_name(),
            b'0'..=b'9' => self.number(false),
            b'-' if self.takes_sign() => self.number(true),
            b if b.is_ascii_alphabetic() || b == b'_' => self.word(),
            _ => self.symbol(),
        }
    }

    /// A minus that belongs to the number behind it.
    fn takes_sign(&self) -> bool {
        self.byte(1).is_ascii_digit() && self.before.allows_number_parameter()
    }
}

/// How many bytes at the start are of one kind.
fn leading(bytes: &[u8], is_part: impl Fn(&u8) -> bool) -> usize {
    bytes.iter().position(|byte| !is_part(byte)).unwrap_or(bytes.len())
}
