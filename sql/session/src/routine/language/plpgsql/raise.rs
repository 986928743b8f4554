//! RAISE and ASSERT.

use super::{Interpreter, null_not_allowed};
use grammar::plpgsql::{Raise, RaiseOption, Sql, code_named};
use types::{Severity, SqlError, SqlResult, SqlState, sqlstate};

impl Interpreter<'_> {
    /// Ends with an error, or sends a message.
    pub(super) async fn raise(&mut self, raise: &Raise) -> SqlResult<()> {
        // RAISE alone repeats the error that a handler has caught.
        let is_bare = raise.condition.is_none() && raise.format.is_none();
        if is_bare && raise.options.is_empty() {
            return Err(self.handled.last().cloned().unwrap_or_else(nothing_to_repeat));
        }

        // Both can come from the statement itself or from its options, but not from both.
        let mut code = raise.condition.as_deref().map(code_named).transpose()?;
        let mut message = match &raise.format {
            Some(format) => Some(self.message(format, &raise.arguments).await?),
            None => None,
        };

        let mut error = SqlError::new(sqlstate::RAISE_EXCEPTION, "");
        self.set_options(&raise.options, &mut error, &mut code, &mut message).await?;

        // Without a message its name, or its code.
        let shown = || match (&raise.condition, code) {
            (Some(name), _) => name.clone(),
            (None, Some(SqlState(code))) => code.to_owned(),
            (None, None) => sqlstate::RAISE_EXCEPTION.0.to_owned(),
        };
        error.message = message.unwrap_or_else(shown);
        // PostgreSQL takes the code of success for none.
        let code = code.filter(|code| *code != sqlstate::SUCCESSFUL_COMPLETION);
        error.code = code.unwrap_or(default_code(raise.severity));

        error.severity = raise.severity;

        // What a raised error tells is the code's own, so `without_values` does not hide it.
        error.is_raised = raise.severity == Severity::Error;
        self.tell(error)
    }

    /// What stands behind USING.
    async fn set_options(
        &mut self,
        options: &[(RaiseOption, Sql)],
        error: &mut SqlError,
        code: &mut Option<SqlState>,
        message: &mut Option<String>,
    ) -> SqlResult<()> {
        for (option, value) in options {
            let Some(text) = self.text(value).await? else {
                return Err(null_not_allowed("RAISE statement option cannot be null"));
            };
            let (name, place) = match option {
                RaiseOption::ErrCode => {
                    if code.is_some() {
                        return Err(given_twice("ERRCODE"));
                    }
                    *code = Some(code_named(&text)?);
                    continue;
                }
                RaiseOption::Message => ("MESSAGE", &mut *message),
                RaiseOption::Detail => ("DETAIL", &mut error.detail),
                RaiseOption::Hint => ("HINT", &mut error.hint),
                RaiseOption::Column => ("COLUMN", &mut error.column),
                RaiseOption::Constraint => ("CONSTRAINT", &mut error.constraint),
                RaiseOption::DataType => ("DATATYPE", &mut error.data_type),
                RaiseOption::Table => ("TABLE", &mut error.table),
                RaiseOption::Schema => ("SCHEMA", &mut error.schema),
            };

            // The format gives the message, so MESSAGE beside it is an error.
            if place.replace(text).is_some() {
                return Err(given_twice(name));
            }
        }
        Ok(())
    }

    /// The format with an argument in place of each `%`; `%%` is one of them itself.
    async fn message(&mut self, format: &str, arguments: &[Sql]) -> SqlResult<String> {
        let (mut out, mut arguments) = (String::new(), arguments.iter());
        let mut parts = format.split('%');
        out.push_str(parts.next().unwrap_or_default());
        while let Some(part) = parts.next() {
            // Nothing between two signs: they are one.
            if part.is_empty()
                && let Some(behind) = parts.next()
            {
                out.push('%');
                out.push_str(behind);
                continue;
            }
            if let Some(argument) = arguments.next() {
                out.push_str(self.text(argument).await?.as_deref().unwrap_or("<NULL>"));
            }
            out.push_str(part);
        }
        Ok(out)
    }

    pub(super) async fn assert(&mut self, condition: &Sql, message: Option<&Sql>) -> SqlResult<()> {
        // `plpgsql.check_asserts = off` turns off all ASSERT.
        if self.shared.is_off("plpgsql.check_asserts") || self.is_true(condition).await? {
            return Ok(());
        }
        let message = match message {
            Some(message) => self.text(message).await?,
            None => None,
        };
        let message = message.unwrap_or_else(|| "assertion failed".to_owned());
        Err(SqlError::new(sqlstate::ASSERT_FAILURE, message))
    }
}

fn given_twice(option: &str) -> SqlError {
    let message = format!("RAISE option already specified: {option}");
    SqlError::new(sqlstate::SYNTAX_ERROR, message)
}

fn nothing_to_repeat() -> SqlError {
    let message = "RAISE without parameters cannot be used outside an exception handler";
    SqlError::new(sqlstate::STACKED_DIAGNOSTICS_ACCESSED_WITHOUT_ACTIVE_HANDLER, message)
}

/// The SQLSTATE of a RAISE that names none.
fn default_code(severity: Severity) -> SqlState {
    match severity {
        Severity::Error => sqlstate::RAISE_EXCEPTION,
        Severity::Warning => sqlstate::WARNING,
        _ => sqlstate::SUCCESSFUL_COMPLETION,
    }
}
