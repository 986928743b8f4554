//! INSERT, UPDATE, DELETE.
//!
//! A write first pulls all its rows, then writes: what it reads never includes what it writes. Where it
//! calls functions of users that may read the table, it goes row by row (`Plan::row_by_row`).
//! Deletes of keys and entries come before inserts, so that rows may swap their unique values.

mod changes;
mod conflict;
mod delete;
mod errors;
mod foreign;
mod found;
mod insert;
mod insert_rows;
mod merge;
mod merge_work;
mod partial;
mod routed;
mod row;
mod row_ids;
mod size;
mod spread;
mod triggers;
mod update;
mod way;
mod written;

pub(super) use delete::DeleteOp;
pub(super) use foreign::check_references;
pub use foreign::{Action, Change, Deferred, References};
pub(super) use insert::InsertOp;
pub(super) use merge::MergeOp;
pub use partial::PartialIndexes;
pub use size::transaction_too_large;
pub(super) use spread::{Seen, SpreadOp};
pub use triggers::TransitionTables;
pub(super) use update::UpdateOp;

use super::batch::{BATCH_ROWS, Batch, BatchBuilder};
use super::errors::{ExecError, ExecResult};
use super::kv::{is_changed, lock_order};
use super::state::Cx;
use crate::plan::physical::{TargetTriggers, WriteTarget};
use base::Key;
use base::api::lock::{LockStrength, LockWait};
use types::{Datum, SqlType};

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
        let locked = cx.txn.lock(chunk.to_vec(), strength, LockWait::Block).await?;
        has_changed |= locked.iter().any(is_changed);
    }
    Ok(has_changed)
}

/// Whether triggers do all the work: nothing is stored in the table, which stands for a view.
fn is_instead(target: &WriteTarget) -> bool {
    target.triggers.as_ref().is_some_and(|triggers| triggers.is_instead)
}

/// Whether triggers run before each row is written, or in place of its change.
fn has_triggers_before_rows(target: &WriteTarget) -> bool {
    target.triggers.as_ref().is_some_and(TargetTriggers::change_rows)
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

/// Rows that a write gives back, batch by batch.
struct Returned {
    batches: std::vec::IntoIter<Batch>,
}

impl Returned {
    fn new(types: &[SqlType], rows: Vec<Vec<Datum>>) -> Returned {
        let mut out = Vec::with_capacity(rows.len() / BATCH_ROWS + 1);
        let mut builder = BatchBuilder::new(types);
        for row in rows {
            builder.push(row);
            if builder.rows() == BATCH_ROWS {
                out.push(builder.finish());
            }
        }
        if builder.rows() > 0 {
            out.push(builder.finish());
        }
        Returned { batches: out.into_iter() }
    }
}
