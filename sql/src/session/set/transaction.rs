//! SET TRANSACTION, and the parameters that belong to the open transaction.

use crate::session::session::Session;
use crate::session::show::on_off;
use crate::session::transaction::State;
use crate::session::{blocks, guc};
use grammar::node::is_deferrable;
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
                let (name, value) = characteristic(mode);
                self.set_parameter(name, Some(&value), false)?;
            }
            return Ok(());
        }

        // A transaction that began here would end with the statement, and its modes with it.
        if matches!(self.state, State::Idle) {
            self.notice(blocks::warning(
                sqlstate::NO_ACTIVE_SQL_TRANSACTION,
                "SET TRANSACTION can only be used in transaction blocks",
            ));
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
            "transaction_deferrable" => {
                let on = guc::check(name, value.unwrap_or("off"))? == "on";
                self.shared.modes.lock().is_deferrable = on;
            }
            "transaction_read_only" => {
                let on = guc::check(name, value.unwrap_or("off"))? == "on";
                let mode = if on {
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

/// The parameter that gives later transactions a mode, and its value.
pub(crate) fn characteristic(mode: &TransactionMode) -> (&'static str, String) {
    match mode {
        mode if is_deferrable(mode) => ("default_transaction_deferrable", on_off(true)),
        TransactionMode::IsolationLevel(level) => {
            ("default_transaction_isolation", level.to_string().to_lowercase())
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
        _ => {
            return Err(SqlError::new(
                sqlstate::INVALID_PARAMETER_VALUE,
                format!("invalid value for parameter \"transaction_isolation\": \"{value}\""),
            )
            .with_hint(
                "Available values: serializable, repeatable read, read committed, read \
                 uncommitted.",
            ));
        }
    };

    Ok(TransactionMode::IsolationLevel(level))
}
