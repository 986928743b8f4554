//! SET TRANSACTION, and the modes of BEGIN.

use super::{Transaction, begin};
use crate::state::guc::{Guc, isolation_name};
use crate::state::past;
use crate::state::session_state::SessionState;
use grammar::node::deferrable;
use sqlparser::ast::{TransactionAccessMode, TransactionIsolationLevel, TransactionMode};
use txn::Isolation;
use types::{SqlError, SqlResult, sqlstate};

/// Gives an open transaction other modes.
pub(crate) fn set_modes(
    shared: &SessionState,
    open: &mut Transaction,
    modes: &[TransactionMode],
) -> SqlResult<()> {
    let guc = shared.guc.lock();
    for mode in modes {
        match mode {
            TransactionMode::AccessMode(TransactionAccessMode::ReadOnly) => {
                (open.is_read_only, open.is_read_only_for_past) = (true, false);
                shared.modes.lock().is_read_only = true;
            }
            // A transaction can become read-only at any time, but read-write only before its
            // first query.
            TransactionMode::AccessMode(TransactionAccessMode::ReadWrite) => {
                if shared.is_in_past() {
                    return Err(past::unchangeable("a read-write transaction"));
                }
                check_may_write(open)?;
                open.is_read_only = false;
                shared.modes.lock().is_read_only = false;
            }
            TransactionMode::IsolationLevel(level) => match deferrable(mode, modes) {
                Some(is_deferrable) => set_deferrable(shared, open, is_deferrable)?,
                None => set_isolation(shared, &guc, open, level)?,
            },
        }
    }
    Ok(())
}

/// A transaction can become read-write only before its first query.
fn check_may_write(open: &Transaction) -> SqlResult<()> {
    if open.is_read_only && open.has_run {
        return Err(too_late("transaction read-write mode must be set before any query"));
    }
    if open.is_read_only && !open.savepoints.is_empty() {
        return Err(too_late(
            "cannot set transaction read-write mode inside a read-only transaction",
        ));
    }
    Ok(())
}

/// DEFERRABLE is about the first snapshot, so it has to be said before there is one.
pub(crate) fn set_deferrable(shared: &SessionState, open: &Transaction, on: bool) -> SqlResult<()> {
    if !open.savepoints.is_empty() {
        return Err(too_late(
            "SET TRANSACTION [NOT] DEFERRABLE cannot be called within a subtransaction",
        ));
    }
    if open.has_run {
        return Err(too_late("SET TRANSACTION [NOT] DEFERRABLE must be called before any query"));
    }

    shared.modes.lock().is_deferrable = on;
    Ok(())
}

fn set_isolation(
    shared: &SessionState,
    guc: &Guc,
    open: &mut Transaction,
    level: &TransactionIsolationLevel,
) -> SqlResult<()> {
    let isolation = isolation_of(level);

    // The level that the transaction has can be named at any time.
    if isolation == open.isolation {
        shared.modes.lock().isolation = name_of(level);
        return Ok(());
    }

    if open.has_run {
        return Err(too_late("SET TRANSACTION ISOLATION LEVEL must be called before any query"));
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
    shared.modes.lock().isolation = name_of(level);
    Ok(())
}

/// The error for a mode that the transaction cannot take any more.
fn too_late(message: &str) -> SqlError {
    SqlError::new(sqlstate::ACTIVE_SQL_TRANSACTION, message)
}

fn isolation_of(level: &TransactionIsolationLevel) -> Isolation {
    match level {
        TransactionIsolationLevel::Serializable => Isolation::Serializable,
        TransactionIsolationLevel::RepeatableRead | TransactionIsolationLevel::Snapshot => {
            Isolation::RepeatableRead
        }
        TransactionIsolationLevel::ReadCommitted | TransactionIsolationLevel::ReadUncommitted => {
            Isolation::ReadCommitted
        }
    }
}

/// The level as SHOW names it.
fn name_of(level: &TransactionIsolationLevel) -> &'static str {
    match level {
        TransactionIsolationLevel::ReadUncommitted => "read uncommitted",
        other => isolation_name(isolation_of(other)),
    }
}
