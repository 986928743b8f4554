//! INSERT, UPDATE, DELETE.
//!
//! A write first pulls all its rows, then writes: what it reads never includes what it writes. Where it
//! calls functions of users that may read the table, it goes row by row (`Plan::row_by_row`). A large one may go
//! in portions ([`spilling`]).
//! Deletes of keys and entries come before inserts, so that rows may swap their unique values.
//! New rows pass [`row_writer`], whether they come from INSERT, COPY or DDL.

mod changes;
mod conflict;
mod copy;
mod defaults;
mod delete;
mod exclusion_order;
mod fill;
mod foreign;
pub(crate) mod fragment;
mod inherited_write;
mod insert;
mod inserter;
mod logged;
mod merge;
mod restore;
mod returning;
mod routed;
mod row;
mod row_writer;
mod spilling;
mod stored_row;
pub(crate) mod system_columns;
mod target_rows;
mod transition_rows;
mod triggers;
mod unstored;
mod update;

pub(crate) use changes::changes_key;
pub use copy::CopyWriter;
pub(crate) use defaults::expect_values;
pub(crate) use delete::DeleteOp;
pub use fill::{FillWriter, RowOrigin};
pub use foreign::{Action, Change, Deferred, DeferredMark, PeriodQuery, References, empty_period};
pub(crate) use foreign::{ParentChecks, check_references};
pub(crate) use inherited_write::{InheritedRows, InheritedWriteOp};
pub(crate) use insert::InsertOp;
pub(crate) use merge::MergeOp;
pub use restore::{Restoration, RestoreWriter};
pub(crate) use spilling::{Spilling, make_room, settle};
pub use transition_rows::TransitionRows;
pub use triggers::TransitionTables;
pub(crate) use update::UpdateOp;

use crate::errors::{ExecError, ExecResult};
use crate::kv::{is_changed, lock_order};
use crate::state::Cx;
use base::Key;
use base::api::lock::{LockStrength, LockWait};
use plan::batch::{BATCH_ROWS, Batch};
use plan::physical::{TargetTriggers, WriteTarget};
use schema::descriptor::TriggerTiming;
use triggers::TriggerRow;
use txn::RowLockRequest;
use types::{Datum, SqlError, SqlState, sqlstate};

/// Locks rows that were found without locking. If one has changed since the statement's snapshot, the
/// statement goes back to its start.
async fn lock_found(keys: &[Key], strength: LockStrength, cx: &mut Cx<'_>) -> ExecResult<()> {
    // The locks are kept. So the next attempt finds all of these rows as they are now.
    match lock_all(keys, strength, cx).await? {
        true => Err(ExecError::Restart),
        false => Ok(()),
    }
}

/// Locks all of the keys. Answers whether something has changed there since the statement's snapshot.
async fn lock_all(keys: &[Key], strength: LockStrength, cx: &mut Cx<'_>) -> ExecResult<bool> {
    let mut has_changed = false;
    for chunk in lock_order(keys).chunks(BATCH_ROWS) {
        let locked =
            cx.txn.lock_rows(RowLockRequest::new(chunk, strength, LockWait::Block)).await?;
        has_changed |= locked.iter().any(is_changed);
    }
    Ok(has_changed)
}

/// How an update of these columns locks its rows at first.
fn update_strength(target: &WriteTarget, assigned: &[usize]) -> LockStrength {
    let triggers = target.triggers.as_ref().map_or(&[][..], |all| &all.list[..]);
    plan::lock_strength::update_strength(&target.table, assigned, triggers)
}

/// Whether triggers do all the work: nothing is stored in the table, which stands for a view.
fn is_instead(target: &WriteTarget) -> bool {
    target.triggers.as_ref().is_some_and(|triggers| triggers.is_instead)
}

/// Whether triggers run before each row is written, or in place of its change.
fn has_triggers_before_rows(target: &WriteTarget) -> bool {
    target.triggers.as_ref().is_some_and(TargetTriggers::change_rows)
}

/// Whether triggers may look at the rows once all of them are written.
fn has_triggers_after(target: &WriteTarget) -> bool {
    let mut triggers = target.triggers.iter().flat_map(|triggers| &triggers.list);
    target.seen_by.is_some() || triggers.any(|(trigger, _)| trigger.timing == TriggerTiming::After)
}

/// The key of a row that a statement changes. Rows of a view have none: they are counted.
fn key_of(
    target: &WriteTarget,
    batch: &Batch,
    column: usize,
    row: usize,
    count: usize,
) -> Option<Key> {
    match is_instead(target) {
        true => Some(Key::copy_from(&count.to_be_bytes())),
        false => batch.key_at(column, row),
    }
}

/// All keys in a column of row keys.
fn keys_in(batches: &[Batch], column: usize) -> Vec<Key> {
    let rows = batches.iter().flat_map(|batch| (0..batch.rows).map(move |row| (batch, row)));
    rows.filter_map(|(batch, row)| batch.key_at(column, row)).collect()
}

/// The stored row that a row of the input has found, by position. Columns without a slot are NULL.
fn old_row(slots: &[Option<usize>], batch: &Batch, row: usize) -> Vec<Datum> {
    slots.iter().map(|slot| slot.map_or(Datum::Null, |slot| batch.get(slot, row))).collect()
}

// Rows that were written, in the forms in which constraints and triggers take them.

/// A row before and after.
type RowChange = (Vec<Datum>, Vec<Datum>);

/// Updated rows, for triggers.
fn written(changed: Vec<RowChange>) -> Vec<TriggerRow> {
    changed.into_iter().map(|(old, new)| (Some(old), Some(new))).collect()
}

/// Deleted rows, for triggers.
fn deleted(gone: Vec<Vec<Datum>>) -> Vec<TriggerRow> {
    gone.into_iter().map(|old| (Some(old), None)).collect()
}

/// Updated rows, for constraints: the row that was replaced, and the new one.
fn replacements(
    changed: &[RowChange],
) -> impl Iterator<Item = (Option<&[Datum]>, &[Datum])> + Clone {
    changed.iter().map(|(old, new)| (Some(old.as_slice()), new.as_slice()))
}

/// Written rows, for a reader that keeps none of them.
fn borrowed(rows: &[TriggerRow]) -> impl Iterator<Item = (Option<&[Datum]>, Option<&[Datum]>)> {
    rows.iter().map(|(old, new)| (old.as_deref(), new.as_deref()))
}

// The limit for what a transaction writes, while a statement gathers its rows.

/// What the write buffer counts for an entry, besides key and value.
const ENTRY_BYTES: usize = 64;

/// A statement that writes less does not ask the session, which checks the limit afterwards.
const SMALL_BYTES: usize = 64 << 10;

/// Fails if the transaction is too large, or will be once `gathered` bytes are written. They may replace what it has
/// written before, so the two are not added.
fn check_size(gathered: usize, cx: &mut Cx<'_>) -> ExecResult<()> {
    let bytes = gathered.max(cx.txn.memory().buffered_bytes);
    if bytes < SMALL_BYTES || bytes <= cx.state.limits().transaction_bytes_max {
        return Ok(());
    }
    Err(transaction_too_large(bytes).into())
}

/// The error of a transaction that would write so many bytes.
pub fn transaction_too_large(bytes: usize) -> SqlError {
    SqlError::new(sqlstate::OUT_OF_MEMORY, "the transaction is too large")
        .with_detail(format!("It would write {bytes} bytes."))
        .with_hint("Write less at a time, or raise \"sharddb.transaction_bytes_max\".")
}

// What the errors of several writes have in common.

/// An error that names the written table and its schema in fields of their own.
fn table_error(target: &WriteTarget, code: SqlState, message: String) -> SqlError {
    SqlError::new(code, message).with_table(target.schema.clone(), target.table.name.clone())
}

/// A command gets to a row that it has changed already.
fn second_time(command: &str, hint: &str) -> SqlError {
    let message = format!("{command} command cannot affect row a second time");
    SqlError::new(sqlstate::CARDINALITY_VIOLATION, message).with_hint(hint)
}
