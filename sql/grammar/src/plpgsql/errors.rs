//! Errors of the reader, with their places in the code.

use super::reader::Reader;
use crate::locate::chars_before;
use types::{SqlError, sqlstate};

impl<'a> Reader<'a> {
    /// The line of the next token.
    pub(super) fn line(&self) -> u32 {
        self.line_of(self.start())
    }

    pub(super) fn line_of(&self, byte: usize) -> u32 {
        self.line_ends.partition_point(|end| *end < byte) as u32 + 1
    }

    /// The byte behind the token that was taken last.
    pub(super) fn last_end(&self) -> usize {
        self.tokens[self.at.saturating_sub(1)].end
    }

    /// `syntax error at or near` the next token.
    pub(super) fn unexpected(&self) -> SqlError {
        self.near("syntax error")
    }

    /// An error about the next token.
    pub(super) fn near(&self, message: &str) -> SqlError {
        let message = match self.next_text() {
            "" => format!("{message} at end of input"),
            text => format!("{message} at or near \"{text}\""),
        };
        self.error_here(message)
    }

    /// The next token as it is written.
    pub(super) fn next_text(&self) -> &str {
        let token = self.token(0);
        &self.text[token.start..token.end]
    }

    /// The first byte of the next token.
    pub(super) fn start(&self) -> usize {
        self.token(0).start
    }

    /// The first byte of the token that was taken last.
    pub(super) fn start_before(&self) -> usize {
        self.tokens[self.at.saturating_sub(1)].start
    }

    /// A syntax error at a place.
    pub(super) fn error_at(&self, byte: usize, message: impl Into<String>) -> SqlError {
        self.place(SqlError::new(sqlstate::SYNTAX_ERROR, message), byte)
    }

    /// A syntax error at the next token.
    pub(super) fn error_here(&self, message: impl Into<String>) -> SqlError {
        self.error_at(self.start(), message)
    }

    /// An error about a type that does not fit, at a place.
    pub(super) fn mismatch_at(&self, byte: usize, message: String) -> SqlError {
        self.place(SqlError::new(sqlstate::DATATYPE_MISMATCH, message), byte)
    }

    /// The error for a target that cannot take a single value.
    pub(super) fn not_scalar(&self, byte: usize, path: &[String]) -> SqlError {
        self.error_at(byte, format!("\"{}\" is not a scalar variable", path.join(".")))
    }

    /// Gives an error the place of a byte.
    pub(super) fn place(&self, error: SqlError, byte: usize) -> SqlError {
        error.with_position(chars_before(self.text, byte) + 1)
    }
}
