//! SET TRANSACTION, and the modes of BEGIN.

use super::{Transaction, begin};
use crate::state::guc::{self, Guc, on_off};
use crate::state::past;
use crate::state::session_state::SessionState;
use grammar::ast::{IsolationLevel, TransactionMode};
use txn::Isolation;
use types::{SqlError, SqlResult, sqlstate};

const LATE_READ_WRITE: &str = "transaction read-write mode must be set before any query";
const LATE_DEFERRABLE: &str = "SET TRANSACTION [NOT] DEFERRABLE must be called before any query";
const LATE_ISOLATION: &str = "SET TRANSACTION ISOLATION LEVEL must be called before any query";

/// A mode that is set by the name of its parameter.
pub(crate) struct NamedMode(TransactionMode);

impl NamedMode {
    /// `None` for a parameter of the session.
    pub(crate) fn parse(name: &str, value: Option<&str>) -> SqlResult<Option<NamedMode>> {
        Ok(Some(NamedMode(match name.to_ascii_lowercase().as_str() {
            "transaction_isolation" => {
                TransactionMode::Isolation(level_named(value.unwrap_or("read committed"))?)
            }
            "transaction_read_only" => TransactionMode::ReadOnly(is_on(name, value)?),
            "transaction_deferrable" => TransactionMode::Deferrable(is_on(name, value)?),
            _ => return Ok(None),
        })))
    }

    pub(crate) fn set(self, shared: &SessionState, open: &mut Transaction) -> SqlResult<()> {
        set_modes(shared, open, &[self.0])
    }

    /// `set_config`: a query is running, so the transaction can only become read-only. Returns the new value.
    pub(crate) fn set_in_query(self, shared: &SessionState) -> SqlResult<String> {
        shared.require_gateway_in_block()?;
        let mut modes = shared.modes.lock();
        match self.0 {
            TransactionMode::Isolation(level) if level.name() == modes.isolation => {
                Ok(modes.isolation.to_owned())
            }
            TransactionMode::Isolation(_) => Err(too_late(LATE_ISOLATION)),
            TransactionMode::Deferrable(_) => Err(too_late(LATE_DEFERRABLE)),
            TransactionMode::ReadOnly(false) if modes.is_read_only => {
                Err(too_late(LATE_READ_WRITE))
            }
            TransactionMode::ReadOnly(on) => {
                modes.is_read_only = on;
                Ok(on_off(on))
            }
        }
    }
}

impl Transaction {
    /// True if it is read-only, also through `set_config`, which reaches only the session's modes.
    pub(crate) fn refuses_writes(&self, shared: &SessionState) -> bool {
        self.is_read_only || shared.modes.lock().is_read_only
    }
}

fn level_named(value: &str) -> SqlResult<IsolationLevel> {
    let found =
        IsolationLevel::ALL.into_iter().find(|level| level.name().eq_ignore_ascii_case(value));
    found.ok_or_else(|| unknown_isolation(value))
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

/// Gives an open transaction other modes.
pub(crate) fn set_modes(
    shared: &SessionState,
    open: &mut Transaction,
    modes: &[TransactionMode],
) -> SqlResult<()> {
    let guc = shared.guc.lock();
    for mode in modes {
        match mode {
            TransactionMode::ReadOnly(true) => {
                (open.is_read_only, open.is_read_only_for_past) = (true, false);
                shared.modes.lock().is_read_only = true;
            }
            // A transaction can become read-only at any time, but read-write only before its
            // first query.
            TransactionMode::ReadOnly(false) => {
                if shared.is_in_past() {
                    return Err(past::unchangeable("a read-write transaction"));
                }
                check_may_write(shared, open)?;
                if shared.engine.catalog().is_standby() {
                    let message = "cannot set transaction read-write mode during recovery";
                    return Err(SqlError::not_supported(message));
                }
                open.is_read_only = false;
                shared.modes.lock().is_read_only = false;
            }
            TransactionMode::Isolation(level) => set_isolation(shared, &guc, open, *level)?,
            TransactionMode::Deferrable(on) => set_deferrable(shared, open, *on)?,
        }
    }
    Ok(())
}

/// A transaction can become read-write only before its first query.
fn check_may_write(shared: &SessionState, open: &Transaction) -> SqlResult<()> {
    if open.refuses_writes(shared) && open.has_run {
        return Err(too_late(LATE_READ_WRITE));
    }
    if open.is_read_only && !open.savepoints.is_empty() {
        return Err(too_late(
            "cannot set transaction read-write mode inside a read-only transaction",
        ));
    }
    Ok(())
}

/// DEFERRABLE is about the first snapshot, so it has to be said before there is one.
fn set_deferrable(shared: &SessionState, open: &Transaction, on: bool) -> SqlResult<()> {
    if !open.savepoints.is_empty() {
        return Err(too_late(
            "SET TRANSACTION [NOT] DEFERRABLE cannot be called within a subtransaction",
        ));
    }
    if open.has_run {
        return Err(too_late(LATE_DEFERRABLE));
    }

    shared.modes.lock().is_deferrable = on;
    Ok(())
}

fn set_isolation(
    shared: &SessionState,
    guc: &Guc,
    open: &mut Transaction,
    level: IsolationLevel,
) -> SqlResult<()> {
    let isolation = isolation_of(level);

    // The level that the transaction has can be named at any time.
    if isolation == open.isolation {
        shared.modes.lock().isolation = level.name();
        return Ok(());
    }

    if open.has_run {
        return Err(too_late(LATE_ISOLATION));
    }
    if !open.savepoints.is_empty() {
        return Err(too_late(
            "SET TRANSACTION ISOLATION LEVEL must not be called in a subtransaction",
        ));
    }

    // A transaction of the store has its level from the begin on. This one has done
    // nothing yet, so another one takes its place.
    open.isolation = isolation;
    open.txn = begin(shared, guc, isolation);
    shared.modes.lock().isolation = level.name();
    Ok(())
}

/// The error for a mode that the transaction cannot take any more.
fn too_late(message: &str) -> SqlError {
    SqlError::new(sqlstate::ACTIVE_SQL_TRANSACTION, message)
}

fn isolation_of(level: IsolationLevel) -> Isolation {
    match level {
        IsolationLevel::Serializable => Isolation::Serializable,
        IsolationLevel::RepeatableRead => Isolation::RepeatableRead,
        IsolationLevel::ReadCommitted | IsolationLevel::ReadUncommitted => Isolation::ReadCommitted,
    }
}
