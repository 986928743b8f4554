//! Writing many keys: batch by batch, while the caller goes on, so that they take no memory until the end.
//!
//! What goes into storage that only its own transaction can reach (a new table's, or what TRUNCATE, a rewrite
//! or CREATE INDEX has made) is committed at once in transactions of its own. So it passes the log once, where
//! writes of a large transaction pass it as intents and again as versions. Other sessions see it with the
//! commit of the descriptor that names the storage. The transaction's own later statements see it because
//! their snapshots are newer, which only READ COMMITTED gives them.
//!
//! COPY into other tables writes intents. An import gives a large table new storage for its first copy.

use crate::transaction::Transaction;
use base::{BoxFuture, KvResult, layout};
use catalog::Table;
use txn::{Isolation, ViewScope};

mod packed;
mod part;
mod sink;

pub use packed::{Block, PackedLoad, RecordReader};
pub use sink::{Sink, Sorting};

/// Up to so many bytes the transaction writes by itself: commits of their own would cost more.
const FEW_BYTES: usize = 128 << 10;

/// What a key costs in memory besides its bytes.
const WRITE_OVERHEAD: usize = 80;

/// How many keys get into the store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LoadMode {
    /// With the commit of the transaction, as everything else that it writes.
    Inside,
    /// In transactions of their own. Only for storage that others cannot reach before this transaction is
    /// committed.
    Apart,
    /// As intents, which are there before the commit: [`txn::Txn::spill`] says when that is possible.
    Spilled,
}

/// Turns a full buffer into intents and waits for them, so that a duplicate among them is found here.
#[inline(never)]
pub fn spill_if_full(tx: &mut Transaction) -> BoxFuture<'_, KvResult<()>> {
    Box::pin(async move {
        if tx.is_buffer_full() {
            tx.txn.spill_user_rows().await?;
            tx.txn.settle_spilled().await?;
        }
        Ok(())
    })
}

/// The same after a write to a large object. Other spills leave those in the buffer, as they do the catalog.
#[inline(never)]
pub fn spill_large_objects(tx: &mut Transaction) -> BoxFuture<'_, KvResult<()>> {
    Box::pin(async move {
        if tx.txn.is_spill_due(tx.txn.buffered_bytes()) {
            // To the statement around it, it is like a function whose INSERT spills.
            let mut scope = ViewScope::function(&mut tx.txn, false);
            scope.spill_buffer(&layout::table_span(layout::LARGE_OBJECT_TABLE).start).await?;
            scope.settle_spilled().await?;
        }
        Ok(())
    })
}

/// How COPY writes rows that nothing else of its statement reads.
pub(crate) fn copy_mode(tx: &Transaction, table: &Table) -> LoadMode {
    // The condition of a domain may read the table, where it must not find the rows yet.
    let has_domain = table.columns.iter().any(|c| types::domain_of(c.ty.oid).is_some());

    // Serializable transactions commit at the timestamp for which they have checked what they have read.
    if has_domain || tx.isolation == Isolation::Serializable || tx.txn.has_writes() && !tx.has_run {
        return LoadMode::Inside;
    }

    // The only statement of its transaction: nothing reads or changes the rows before the commit.
    if !tx.has_run {
        return LoadMode::Spilled;
    }

    // The transaction has made the storage since its last savepoint, so whatever undoes the rows abandons
    // the storage, too. Its own changes and locks would be in the way.
    let marked = tx.savepoints.last().map_or(0, |savepoint| savepoint.new_storages);
    let is_new = tx.new_storages[marked..].contains(&table.storage_id) && !table.is_partitioned();
    let span = layout::table_span(table.storage_id);
    match tx.isolation {
        Isolation::ReadCommitted if is_new && !tx.txn.has_touched(&span) => LoadMode::Apart,
        _ => LoadMode::Inside,
    }
}
