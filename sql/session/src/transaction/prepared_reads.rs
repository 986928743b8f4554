//! What a prepared transaction has read at SERIALIZABLE. Its commit cannot fail, so those of others do.
//!
//! **No SERIALIZABLE transaction commits a write to what a prepared one has read, from that one's snapshot to its end.**
//! Its entry lists the spans, and a fence on the list tells all nodes that there is such an entry. A commit pins the list
//! while it runs. PREPARE drains those that may not know the fence, and checks its reads after them. Of two that are
//! prepared at once, each is listed before it looks for the other.

use super::Transaction;
use super::prepared::{self, Entry, Spans, kv, of_catalog};
use crate::state::engine::Engine;
use crate::state::session_state::SessionState;
use base::zoo::Bug;
use base::{Key, KvError, Timestamp};
use catalog::layout::PREPARED_TABLE;
use catalog::{DRAIN_TIMEOUT, Drain, Fence, TableLock};
use futures::future::{Either, select};
use std::pin::pin;
use txn::Txn;
use types::{SqlError, SqlResult};

/// Before a commit that writes at SERIALIZABLE. False if no entry has to be looked at: see [`check_writes`].
pub(crate) fn pin_list(shared: &SessionState, transaction: &mut Transaction) -> bool {
    let catalog = shared.engine.catalog();
    let own = Fence { owner: shared.fence_owner(), lock: TableLock::RowExclusive };

    // No fence on the list is in its way.
    if let Ok(pin) = catalog.pin_to_read(PREPARED_TABLE, own, &[]) {
        transaction.pins.push(pin);
    }
    catalog.current().fences().get(&PREPARED_TABLE).is_some()
        && !Bug::PreparedReadsIgnored.is_planted()
}

/// Fails if a transaction has written what a prepared one has read.
pub(crate) async fn check_writes(engine: &Engine, writes: Spans) -> SqlResult<()> {
    check_others(engine, &Entry { writes, ..Entry::default() }).await
}

/// Makes the fence of a transaction known that is listed since `at`, and waits for the commits that have begun without it.
pub(crate) async fn drain(engine: &Engine, at: Timestamp) -> SqlResult<()> {
    let drain = Drain { table: PREPARED_TABLE, lock: TableLock::Share };
    let announced = pin!(engine.catalog().announce(at, Some(drain)));

    // One of them may wait for an intent of this one.
    match select(announced, engine.clock().sleep(DRAIN_TIMEOUT)).await {
        Either::Left((announced, _)) => announced.map_err(|error| of_catalog(engine, error)),
        Either::Right(_) => Err(conflict(engine)),
    }
}

/// What COMMIT would check of a transaction that is listed, and has drained.
pub(crate) async fn check_listed(engine: &Engine, entry: &Entry, txn: &mut Txn) -> SqlResult<()> {
    if !entry.writes.is_empty() {
        check_others(engine, entry).await?;
    }

    // This comes last, and finds the writes of those that have ended meanwhile.
    if !entry.reads.is_empty() {
        txn.refresh_reads().await.map_err(|error| kv(engine, error))?;
    }
    Ok(())
}

async fn check_others(engine: &Engine, own: &Entry) -> SqlResult<()> {
    let conflicts = |other: &Entry| {
        other.txn != own.txn
            && (overlap(&own.writes, &other.reads) || overlap(&own.reads, &other.writes))
    };
    match prepared::pending(engine, conflicts).await?.is_empty() {
        true => Ok(()),
        false => Err(conflict(engine)),
    }
}

fn conflict(engine: &Engine) -> SqlError {
    kv(engine, KvError::ReadConflict { key: Key::MIN, newer: Timestamp::ZERO })
}

/// Both are sorted.
fn overlap(a: &Spans, b: &Spans) -> bool {
    a.iter().any(|(start, end)| {
        let first = b.partition_point(|(_, other_end)| other_end <= start);
        b.get(first).is_some_and(|(other_start, _)| other_start < end)
    })
}
