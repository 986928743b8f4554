//! INSERT, UPDATE, DELETE.
//!
//! A write first pulls all its rows, then writes: what it reads never includes what it writes. Where it
//! calls functions of users that may read the table, it goes row by row (`Plan::row_by_row`).
//! Deletes of keys and entries come before inserts, so that rows may swap their unique values.

mod changes;
mod conflict;
mod delete;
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
mod spread;
mod triggers;
mod update;
mod way;

pub(super) use delete::DeleteOp;
pub(super) use foreign::check_references;
pub use foreign::{Action, Change, Deferred, References};
pub(super) use insert::InsertOp;
pub(super) use merge::MergeOp;
pub use partial::PartialIndexes;
pub(super) use spread::{Seen, SpreadOp};
pub use triggers::TransitionTables;
pub(super) use update::UpdateOp;

use super::batch::{BATCH_ROWS, Batch, BatchBuilder};
use super::errors::{ExecError, ExecResult};
use super::state::Cx;
use crate::plan::physical::WriteTarget;
use base::Key;
use base::api::lock::{LockStrength, LockWait};
use std::collections::BTreeSet;
use txn::TxnLocked;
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
    // Keys are locked in their own order, so that two statements do not wait for each other.
    let sorted: BTreeSet<Key> = keys.iter().cloned().collect();
    let sorted: Vec<Key> = sorted.into_iter().collect();

    let mut has_changed = false;
    for chunk in sorted.chunks(BATCH_ROWS) {
        let locked = cx.txn.lock(chunk.to_vec(), strength, LockWait::Block).await?;
        let is_changed =
            |l: &TxnLocked| matches!(l, TxnLocked::Held { changed: true, .. } | TxnLocked::Younger);
        has_changed |= locked.iter().any(is_changed);
    }
    Ok(has_changed)
}

/// Whether triggers do all the work: nothing is stored in the table, which stands for a view.
fn is_instead(target: &WriteTarget) -> bool {
    target.triggers.as_ref().is_some_and(|triggers| triggers.is_instead)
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
        false => key_at(batch, column, row),
    }
}

/// The key in a column of row keys.
fn key_at(batch: &Batch, column: usize, row: usize) -> Option<Key> {
    match batch.get(column, row) {
        Datum::Bytea(bytes) => Some(Key(bytes)),
        _ => None,
    }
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
