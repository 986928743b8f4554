//! Where in the data an error of COPY FROM is.

use super::from::Load;
use crate::resolve::statement_context::StatementContext;
use crate::state::errors;
use crate::transaction::Transaction;
use crate::transaction::key_lines::place;
use base::KvError;
use executor::ExecError;
use types::{SqlError, sqlstate};

/// Longest piece of data that an error's context repeats.
const CONTEXT_BYTES_MAX: usize = 100;

/// The error for data that is not in the form that the statement says.
pub(super) fn bad_format(message: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::BAD_COPY_FILE_FORMAT, message)
}

/// An error of the store about rows that were read earlier.
pub(super) fn write_error(error: KvError, tx: &Transaction, view: &StatementContext) -> SqlError {
    let context = tx.copied_keys.as_ref().and_then(|keys| keys.context(&error));
    let mut error = errors::without_values(errors::from_write(error, view), view);
    error.context = context;
    error
}

/// An error of the writer or its sink.
pub(super) fn copy_error(error: ExecError, tx: &Transaction, view: &StatementContext) -> SqlError {
    match error {
        ExecError::Sql(error) => errors::without_values(error, view),
        ExecError::Kv(error) => write_error(error, tx, view),
        ExecError::Restart => errors::concurrent_update(),
    }
}

impl Load<'_> {
    /// A row with more or fewer fields than there are columns.
    pub(super) fn misfit(&self, message: String, row: &[u8]) -> SqlError {
        self.in_line(bad_format(message), row)
    }

    pub(super) fn at_line(&self, error: SqlError, line: u64) -> SqlError {
        within(error, place(&self.target.table.name, line))
    }

    pub(super) fn in_line(&self, error: SqlError, row: &[u8]) -> SqlError {
        let text = clipped(&String::from_utf8_lossy(row));
        within(error, format!("{}: \"{text}\"", place(&self.target.table.name, self.line)))
    }

    pub(super) fn in_column(&self, error: SqlError, column: &str, text: Option<&str>) -> SqlError {
        let place = format!("{}, column {column}", place(&self.target.table.name, self.line));
        within(
            error,
            match text {
                Some(text) => format!("{place}: \"{}\"", clipped(text)),
                None if self.options.form == super::options::CopyForm::Binary => place,
                None => format!("{place}: null input"),
            },
        )
    }
}

/// Adds a line to the context: the error may come from a function that the row has called.
fn within(mut error: SqlError, place: String) -> SqlError {
    let context = match error.context.take() {
        Some(inner) => format!("{inner}\n{place}"),
        None => place,
    };
    error.with_context(context)
}

pub(super) fn clipped(text: &str) -> String {
    if text.len() <= CONTEXT_BYTES_MAX {
        return text.to_owned();
    }
    format!("{}...", &text[..text.floor_char_boundary(CONTEXT_BYTES_MAX)])
}
