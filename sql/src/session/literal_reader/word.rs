//! Keywords and names.

use super::{Before, Reader, leading};

impl Reader<'_> {
    pub(super) fn word(&mut self) -> Option<()> {
        let rest = &self.sql.as_bytes()[self.at..];
        let length = leading(rest, |b| b.is_ascii_alphanumeric() || *b == b'_' || *b >= 0x80);
        // `E'…'` and its kin are other constants.
        if matches!(rest.get(length), Some(b'\'' | b'$')) {
            return None;
        }
        let word = self.sql.get(self.at..self.at + length)?;
        let is = |other: &str| word.eq_ignore_ascii_case(other);
        match self.lists.last_mut() {
            None => self.has_rows = is("values"),
            // A query in parentheses is no list.
            Some(is_list) => *is_list &= !is("select") && !is("with"),
        }
        self.before = match () {
            () if is("in") || is("values") => Before::ListWord,
            () if expects_operand(word) => Before::Other,
            () => Before::Operand,
        };
        self.copy(length)
    }

    pub(super) fn quoted_name(&mut self) -> Option<()> {
        let length = self.sql.get(self.at + 1..)?.find('"')? + 2;
        self.before = Before::Operand;
        self.copy(length)
    }
}

/// True for the keywords behind which an expression begins.
fn expects_operand(word: &str) -> bool {
    let keywords = ["and", "or", "not", "where", "then", "else", "when", "limit", "offset", "by"];
    keywords.iter().any(|keyword| word.eq_ignore_ascii_case(keyword))
}
