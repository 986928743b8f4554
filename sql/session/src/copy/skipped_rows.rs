//! ON_ERROR, REJECT_LIMIT and LOG_VERBOSITY: COPY FROM may skip rows with a value that its column's type refuses.

use super::from::Load;
use super::options::{CopyForm, invalid};
use super::place::clipped;
use types::{Datum, Settings, Severity, SqlError, SqlResult, SqlType, sqlstate};

const REASON: &str = "due to data type incompatibility";

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct ErrorOptions {
    /// `None` without ON_ERROR.
    pub(super) skips: Option<bool>,
    limit: Option<u64>,
    pub(super) verbosity: Verbosity,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Verbosity {
    Silent,
    /// One notice at the end.
    #[default]
    Default,
    /// Another one for each row.
    Verbose,
}

impl ErrorOptions {
    pub(super) fn set_action(&mut self, action: &str) -> SqlResult<()> {
        self.skips = Some(choice("ON_ERROR", action, &[("stop", false), ("ignore", true)])?);
        Ok(())
    }

    pub(super) fn set_verbosity(&mut self, level: &str) -> SqlResult<()> {
        let levels = [
            ("silent", Verbosity::Silent),
            ("default", Verbosity::Default),
            ("verbose", Verbosity::Verbose),
        ];
        self.verbosity = choice("LOG_VERBOSITY", level, &levels)?;
        Ok(())
    }

    pub(super) fn set_limit(&mut self, text: &str) -> SqlResult<()> {
        let Datum::Int8(limit @ 1..) =
            types::text::parse(SqlType::INT8, text, &Settings::default())?
        else {
            return Err(invalid(format!("REJECT_LIMIT ({text}) must be greater than zero")));
        };
        self.limit = Some(limit.unsigned_abs());
        Ok(())
    }

    pub(super) fn check(&self, form: CopyForm) -> SqlResult<()> {
        match self.skips == Some(true) {
            true if form == CopyForm::Binary => Err(SqlError::new(
                sqlstate::SYNTAX_ERROR,
                "only ON_ERROR STOP is allowed in BINARY mode",
            )),
            false if self.limit.is_some() => {
                Err(invalid("COPY REJECT_LIMIT requires ON_ERROR to be set to IGNORE"))
            }
            _ => Ok(()),
        }
    }
}

fn choice<T: Copy>(option: &str, value: &str, choices: &[(&str, T)]) -> SqlResult<T> {
    let found = choices.iter().find(|(name, _)| name.eq_ignore_ascii_case(value));
    found
        .map(|(_, choice)| *choice)
        .ok_or_else(|| invalid(format!("COPY {option} \"{value}\" not recognized")))
}

impl Load<'_> {
    /// Counts the row at hand as skipped for the error of this field, or fails.
    #[cold]
    pub(super) fn skip_row(&mut self, error: SqlError, field: usize) -> SqlResult<()> {
        self.skipped += 1;
        let ErrorOptions { skips, limit, verbosity } = self.options.errors;
        let (column, text) = (self.target.column(field).0, self.fields.get(field));
        let soft = if skips == Some(true) { functions::soft_error(Err(error)) } else { Err(error) };
        soft.map_err(|error| self.in_column(error, column, text))?;

        if verbosity == Verbosity::Verbose {
            let input = text
                .map_or_else(|| "null input".to_owned(), |text| format!("\"{}\"", clipped(text)));
            let message = format!(
                "skipping row {REASON} at line {} for column \"{column}\": {input}",
                self.line
            );
            let context = format!("COPY {}", self.target.table.name);
            self.shared.notices.lock().push(notice(message).with_context(context));
        }

        let Some(limit) = limit.filter(|limit| self.skipped > *limit) else { return Ok(()) };
        let message = format!("skipped more than REJECT_LIMIT ({limit}) rows {REASON}");
        Err(self.in_column(
            SqlError::new(sqlstate::INVALID_TEXT_REPRESENTATION, message),
            column,
            text,
        ))
    }

    pub(super) fn report_skipped(&self) {
        if self.skipped > 0 && self.options.errors.verbosity != Verbosity::Silent {
            let rows = if self.skipped == 1 { "row was" } else { "rows were" };
            self.shared
                .notices
                .lock()
                .push(notice(format!("{} {rows} skipped {REASON}", self.skipped)));
        }
    }
}

fn notice(message: String) -> SqlError {
    SqlError::new(sqlstate::SUCCESSFUL_COMPLETION, message).with_severity(Severity::Notice)
}
