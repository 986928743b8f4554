//! Options of COPY, in the new spelling and the old.

mod character;
mod said;
mod settle;

use crate::views::missing::missing_column;
use ::functions::Charset;
use catalog::Table;
use sqlparser::ast::CopyOption;
use types::{SqlError, SqlResult, sqlstate};

/// The form of the data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum CopyForm {
    Text,
    Csv,
    Binary,
}

/// All options.
#[derive(Clone, Debug)]
pub(super) struct CopyOptions {
    pub(super) form: CopyForm,
    pub(super) delimiter: u8,
    pub(super) null: String,
    pub(super) has_header: bool,
    /// HEADER MATCH: the header has to name the columns.
    pub(super) match_header: bool,
    pub(super) quote: u8,
    pub(super) escape: u8,
    pub(super) force_quote: Vec<String>,
    pub(super) force_not_null: Vec<String>,
    pub(super) force_null: Vec<String>,
    /// The character set of the data, if it is not UTF-8.
    pub(super) charset: Option<Charset>,
}

/// What was said, before defaults.
#[derive(Default)]
struct Said {
    form: Option<CopyForm>,
    delimiter: Option<char>,
    null: Option<String>,
    has_header: bool,
    match_header: bool,
    quote: Option<char>,
    escape: Option<char>,
    force_quote: Vec<String>,
    force_not_null: Vec<String>,
    force_null: Vec<String>,
    encoding: Option<Charset>,
}

impl CopyOptions {
    /// `client`: the client's character set, which counts unless the statement names another one.
    pub(super) fn of(options: &[CopyOption], client: Option<Charset>) -> SqlResult<CopyOptions> {
        let mut said = Said { encoding: client, ..Said::default() };
        for option in options {
            said.take(option)?;
        }
        said.settle()
    }

    /// True when FORCE_QUOTE names a column.
    pub(super) fn forces_quotes(&self, column: &str) -> bool {
        // `*` stands for all columns.
        self.force_quote.iter().any(|name| name == column || name == "*")
    }

    /// Some options are for one direction only.
    pub(super) fn check_direction(&self, to: bool) -> SqlResult<()> {
        let options = [
            (&self.force_quote, "force quote", true),
            (&self.force_not_null, "force not null", false),
            (&self.force_null, "force null", false),
        ];
        for (columns, name, is_for_to) in options {
            if !columns.is_empty() && is_for_to != to {
                let wanted = if is_for_to { "TO" } else { "FROM" };
                let message = format!("COPY {name} only available using COPY {wanted}");
                return Err(SqlError::not_supported(message));
            }
        }
        Ok(())
    }

    /// The options name columns of the data.
    pub(super) fn check_columns(&self, table: &Table, data: &[usize]) -> SqlResult<()> {
        let options = [
            (&self.force_quote, "FORCE_QUOTE"),
            (&self.force_not_null, "FORCE_NOT_NULL"),
            (&self.force_null, "FORCE_NULL"),
        ];
        for (columns, option) in options {
            // `*` stands for all columns.
            for name in columns.iter().filter(|name| *name != "*") {
                let column =
                    table.column_named(name).ok_or_else(|| missing_column(name, &table.name))?;
                if !table.position(column.id).is_some_and(|position| data.contains(&position)) {
                    let message = format!("{option} column \"{name}\" not referenced by COPY");
                    return Err(SqlError::new(sqlstate::INVALID_COLUMN_REFERENCE, message));
                }
            }
        }
        Ok(())
    }
}

/// The error for a value that an option cannot have.
fn invalid(message: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}
