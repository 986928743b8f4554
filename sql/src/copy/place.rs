//! Where in the data an error of COPY FROM is.

use super::from::Load;
use super::target_table::Target;
use types::{SqlError, sqlstate};

/// Longest piece of data that an error's context repeats.
const CONTEXT_BYTES_MAX: usize = 100;

/// The error for data that is not in the form that the statement says.
pub(super) fn bad_format(message: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::BAD_COPY_FILE_FORMAT, message)
}

impl Target {
    /// `COPY t, line 7`: how the context of an error begins.
    pub(super) fn place(&self, line: u64) -> String {
        format!("COPY {}, line {line}", self.table.name)
    }
}

impl Load<'_> {
    /// A row with more or fewer fields than there are columns.
    pub(super) fn misfit(&self, message: String, row: &[u8]) -> SqlError {
        self.in_line(bad_format(message), row)
    }

    pub(super) fn at_line(&self, error: SqlError) -> SqlError {
        error.with_context(self.target.place(self.line + 1))
    }

    pub(super) fn in_line(&self, error: SqlError, row: &[u8]) -> SqlError {
        let text = clipped(&String::from_utf8_lossy(row));
        error.with_context(format!("{}: \"{text}\"", self.target.place(self.line)))
    }

    pub(super) fn in_column(&self, error: SqlError, column: &str, text: Option<&str>) -> SqlError {
        let place = format!("{}, column {column}", self.target.place(self.line));
        error.with_context(match text {
            Some(text) => format!("{place}: \"{}\"", clipped(text)),
            None => place,
        })
    }
}

fn clipped(text: &str) -> String {
    if text.len() <= CONTEXT_BYTES_MAX {
        return text.to_owned();
    }
    format!("{}...", &text[..text.floor_char_boundary(CONTEXT_BYTES_MAX)])
}
