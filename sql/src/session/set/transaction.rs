//! SET TRANSACTION, and the parameters that belong to the open transaction.

use crate::session::guc::{self, on_off};
use crate::session::session::Session;
use grammar::node::deferrable;
use sqlparser::ast::{self, TransactionMode};
use types::{SqlError, SqlResult, sqlstate};

impl Session {
    pub(super) fn set_transaction(
        &mut self,
        modes: &[TransactionMode],
        session: bool,
    ) -> SqlResult<()> {
        // SESSION CHARACTERISTICS are the defaults of later transactions.
        if session {
            for mode in modes {
                let (name, value) = characteristic(mode, modes);
                self.set_parameter(name, Some(&value), false)?;
            }
            return Ok(());
        }

        // A transaction that began here would end with the statement, and its modes with it.
        if self.is_idle() {
            self.warn_outside_block("SET TRANSACTION");
            return Ok(());
        }
        self.set_transaction_modes(modes)
    }

    /// Sets a parameter that belongs to the open transaction, not to the session; false for others.
    pub(super) fn set_of_transaction(
        &mut self,
        name: &str,
        value: Option<&str>,
    ) -> SqlResult<bool> {
        match name.to_ascii_lowercase().as_str() {
            "transaction_isolation" => {
                let mode = transaction_mode(value.unwrap_or("read committed"))?;
                self.set_transaction_modes(&[mode])?;
            }
            "transaction_deferrable" => self.set_transaction_deferrable(is_on(name, value)?)?,
            "transaction_read_only" => {
                let mode = if is_on(name, value)? {
                    ast::TransactionAccessMode::ReadOnly
                } else {
                    ast::TransactionAccessMode::ReadWrite
                };
                self.set_transaction_modes(&[TransactionMode::AccessMode(mode)])?;
            }
            _ => return Ok(false),
        }
        Ok(true)
    }
}

/// The parameter that gives later transactions one mode of a list, and its value.
pub(crate) fn characteristic(
    mode: &TransactionMode,
    modes: &[TransactionMode],
) -> (&'static str, String) {
    if let Some(is_deferrable) = deferrable(mode, modes) {
        return ("default_transaction_deferrable", on_off(is_deferrable));
    }
    match mode {
        TransactionMode::IsolationLevel(level) => {
            ("default_transaction_isolation", level.to_string().to_ascii_lowercase())
        }
        TransactionMode::AccessMode(mode) => {
            let is_read_only = *mode == ast::TransactionAccessMode::ReadOnly;
            ("default_transaction_read_only", on_off(is_read_only))
        }
    }
}

fn transaction_mode(value: &str) -> SqlResult<TransactionMode> {
    use ast::TransactionIsolationLevel as Level;
    let level = match value.to_ascii_lowercase().as_str() {
        "serializable" => Level::Serializable,
        "repeatable read" => Level::RepeatableRead,
        "read committed" => Level::ReadCommitted,
        "read uncommitted" => Level::ReadUncommitted,
        _ => return Err(unknown_isolation(value)),
    };

    Ok(TransactionMode::IsolationLevel(level))
}

fn unknown_isolation(value: &str) -> SqlError {
    let message = format!("invalid value for parameter \"transaction_isolation\": \"{value}\"");
    let hint = "Available values: serializable, repeatable read, read committed, read uncommitted.";
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message).with_hint(hint)
}

/// Reads the value of a Boolean parameter whose default is off.
fn is_on(name: &str, value: Option<&str>) -> SqlResult<bool> {
    Ok(guc::check(name, value.unwrap_or("off"))? == "on")
}
