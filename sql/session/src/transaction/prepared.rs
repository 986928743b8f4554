//! The list of prepared transactions (`docs/design/transactions.md#prepared-transactions`).
//!
//! **A transaction is listed before it is prepared, and until it has ended.** Its record decides about it, so an entry
//! counts only while that says "pending". Whoever finds another entry removes it.
//!
//! **Its fences become its own in the commit that lists it, and go in the commit that removes the entry.** What it has changed
//! in the catalog is announced before that.

use crate::state::engine::Engine;
use crate::state::errors::{from_catalog, from_job, from_kv};
use base::api::{TxnAnchor, TxnStatus};
use base::codec::{Direction, put_bytes, put_present};
use base::meta_api::LeaseEpoch;
use base::zoo::Bug;
use base::{BoxFuture, Key, KvError, Span, Timestamp, TxnId, layout};
use bytes::Bytes;
use catalog::layout::PREPARED_TABLE;
use catalog::record::UnknownFields;
use catalog::wire::Wire;
use catalog::{
    CatalogChanges, CatalogError, Fence, FenceOwner, Oid, TableLock, changes, fence, record,
};
use jobs::rows;
use std::time::Duration;
use txn::{PreparedTxn, Txn};
use types::{SqlError, SqlResult, sqlstate};

/// How often DDL looks whether a transaction has ended.
const POLL: Duration = Duration::from_millis(50);

/// Its keys are only locked, never written: see [`take_turn`].
const TURN_INDEX: u16 = layout::PRIMARY_INDEX + 1;

/// Starts and ends.
pub(crate) type Spans = Vec<(Bytes, Bytes)>;

pub(crate) fn stored(spans: &[Span]) -> Spans {
    let bytes = |key: &Key| Bytes::copy_from_slice(key);
    spans.iter().map(|span| (bytes(&span.start), bytes(&span.end))).collect()
}

/// A prepared transaction.
#[derive(Clone, Debug, Default)]
pub struct Entry {
    pub identifier: String,
    pub owner: Oid,
    pub database: Oid,
    /// Microseconds since 2000.
    pub prepared: i64,
    /// What `txid_current` has said in it, or would have.
    pub number: u64,
    /// The tables that it has used, with the numbers of their locks.
    pub tables: Vec<(Oid, u32)>,
    /// The halves of its id.
    pub txn: (u64, u64),
    pub(crate) anchor: Bytes,
    pub(crate) begun: u64,
    pub(crate) spans: Spans,
    /// The tables on which it has fences.
    pub(crate) fenced: Vec<Oid>,
    /// Under this draw its changes of the catalog are noted; 0 without any.
    pub(crate) draw: u64,
    /// At SERIALIZABLE: see [`super::prepared_reads`].
    pub(crate) reads: Spans,
    pub(crate) writes: Spans,
    pub unknown: UnknownFields,
}

record!(Entry {
    1: identifier,
    2: owner,
    3: database,
    4: prepared,
    5: number,
    6: tables,
    7: txn,
    8: anchor,
    9: begun,
    10: spans,
    11: fenced,
    12: draw,
    13: reads,
    14: writes,
});

impl Entry {
    /// One with no more than what ends the transaction.
    pub(crate) fn of(txn: &PreparedTxn) -> Entry {
        Entry {
            txn: ((txn.anchor.txn.0 >> 64) as u64, txn.anchor.txn.0 as u64),
            anchor: Bytes::copy_from_slice(&txn.anchor.anchor),
            begun: txn.begun.0,
            spans: stored(&txn.spans),
            ..Entry::default()
        }
    }

    pub(crate) fn txn(&self) -> PreparedTxn {
        let span =
            |(start, end): &(Bytes, Bytes)| Span::new(Key::copy_from(start), Key::copy_from(end));
        PreparedTxn {
            anchor: TxnAnchor {
                txn: TxnId(u128::from(self.txn.0) << 64 | u128::from(self.txn.1)),
                anchor: Key::copy_from(&self.anchor),
            },
            begun: Timestamp(self.begun),
            spans: self.spans.iter().map(span).collect(),
        }
    }

    /// Its transaction id, if it has one.
    fn id(&self) -> Option<u64> {
        Some(self.number).filter(|number| *number != self.begun)
    }

    fn fence_owner(&self) -> FenceOwner {
        FenceOwner::prepared(self.txn)
    }

    /// A writer that was prepared before cluster version 8 may have pinned only the table above a partition.
    fn is_in_the_way(&self, engine: &Engine, table: Oid, lock: TableLock) -> bool {
        let catalog = engine.catalog().current();
        self.conflicts(table, lock)
            || catalog.table(table).is_some_and(|table| {
                let span = layout::table_span(table.storage_id);
                catalog.partition_ancestors(table).any(|above| self.conflicts(above.oid, lock))
                    && self.txn().spans.iter().any(|own| own.overlaps(&span))
            })
    }

    fn conflicts(&self, table: Oid, lock: TableLock) -> bool {
        let locks = self.tables.iter().filter(|(used, _)| *used == table);
        locks
            .filter_map(|(_, number)| TableLock::of_number(*number as u8))
            .any(|own| own.conflicts(lock))
    }
}

pub(crate) fn key(identifier: &str) -> Key {
    key_in(layout::PRIMARY_INDEX, identifier)
}

fn key_in(index: u16, identifier: &str) -> Key {
    let mut out = layout::index_prefix(PREPARED_TABLE, index);
    put_present(&mut out, Direction::Asc, |out| put_bytes(out, identifier.as_bytes()));
    out.into()
}

/// Keeps other sessions from ending a transaction, as long as the answer lives. Its record would tell each of them the
/// same outcome, and each would take that for its own success. `None` if another session has the turn for too long.
pub(crate) async fn take_turn(engine: &Engine, identifier: &str) -> SqlResult<Option<Txn>> {
    let mut turn = rows::begin(engine.client());
    if Bug::PreparedEndsTwice.is_planted() {
        return Ok(Some(turn));
    }
    match turn.lock_past_snapshot(key_in(TURN_INDEX, identifier)).await {
        Ok(_) => Ok(Some(turn)),
        Err(KvError::LockTimeout { .. } | KvError::LockNotAvailable { .. }) => Ok(None),
        Err(error) => Err(kv(engine, error)),
    }
}

pub(super) fn kv(engine: &Engine, error: KvError) -> SqlError {
    from_kv(error, &engine.catalog().current())
}

pub(super) fn of_catalog(engine: &Engine, error: CatalogError) -> SqlError {
    from_catalog(error, &engine.catalog().current())
}

/// All that have not ended.
#[inline(never)]
pub fn all(engine: &Engine) -> BoxFuture<'_, SqlResult<Vec<Entry>>> {
    Box::pin(async move { pending(engine, |_| true).await })
}

/// The ids of those that a snapshot lists, unless it has their commits. One that is rolled back counts until its entry is
/// gone.
pub(crate) async fn ids_at(engine: &Engine, at: Timestamp) -> SqlResult<Vec<u64>> {
    let span = layout::table_span(PREPARED_TABLE);
    let listed = rows::scan_at::<Entry>(engine.client(), span, at).await.map_err(from_job)?;
    let mut ids = Vec::new();
    for entry in listed {
        let Some(id) = entry.id() else { continue };
        let outcome = engine.client().recorded_outcome(id, at).await;
        if outcome.map_err(|error| kv(engine, error))?.is_none() {
            ids.push(id);
        }
    }
    Ok(ids)
}

/// True if one of them has this id.
pub(crate) async fn has_id(engine: &Engine, id: u64) -> SqlResult<bool> {
    Ok(!pending(engine, |entry| entry.id() == Some(id)).await?.is_empty())
}

/// True if one of them holds a lock that one of these drains has to wait for.
pub async fn holds_up(engine: &Engine, drains: &[catalog::Drain]) -> SqlResult<bool> {
    let is_meant = |entry: &Entry| {
        drains.iter().any(|drain| entry.is_in_the_way(engine, drain.table, drain.lock))
    };
    Ok(!pending(engine, is_meant).await?.is_empty())
}

/// True if one of them may have written or locked keys of a span.
#[inline(never)]
pub fn has_intents_in(engine: &Engine, span: Span) -> BoxFuture<'_, SqlResult<bool>> {
    Box::pin(async move {
        let is_meant = |entry: &Entry| entry.txn().spans.iter().any(|own| own.overlaps(&span));
        Ok(!pending(engine, is_meant).await?.is_empty())
    })
}

/// Some of them.
pub(super) async fn pending(
    engine: &Engine,
    is_meant: impl Fn(&Entry) -> bool,
) -> SqlResult<Vec<Entry>> {
    pending_in(engine, layout::table_span(PREPARED_TABLE), is_meant).await
}

/// The one with this identifier, unless it has ended.
pub(crate) async fn find(engine: &Engine, identifier: &str) -> SqlResult<Option<Entry>> {
    Ok(pending_in(engine, Span::prefix(key(identifier)), |_| true).await?.pop())
}

async fn pending_in(
    engine: &Engine,
    span: Span,
    is_meant: impl Fn(&Entry) -> bool,
) -> SqlResult<Vec<Entry>> {
    let listed: Vec<Entry> = rows::scan(engine.client(), span).await.map_err(from_job)?;
    let mut pending = Vec::new();
    for entry in listed {
        if is_meant(&entry) && !has_ended(engine, &entry).await? {
            pending.push(entry);
        }
    }
    Ok(pending)
}

async fn has_ended(engine: &Engine, entry: &Entry) -> SqlResult<bool> {
    let has_ended =
        engine.client().has_ended(&entry.txn()).await.map_err(|error| kv(engine, error))?;
    if has_ended {
        remove(engine, entry).await?;
    }
    Ok(has_ended)
}

/// Lists a transaction while its node has this lease: so DDL finds either its pins or its entry. `fences`: those that it
/// takes over from its session. Answers since when it is listed, and if it has fences now, since when a load of the catalog
/// finds them.
pub(crate) async fn add(
    engine: &Engine,
    entry: &Entry,
    fences: &[(Oid, Fence)],
    lease: LeaseEpoch,
) -> SqlResult<(Timestamp, Option<Timestamp>)> {
    let mut value = Vec::new();
    entry.put(&mut value);
    loop {
        let mut txn = rows::begin(engine.client());
        txn.require_lease(lease);
        let stand = take_fences(engine, &mut txn, entry, fences).await;
        if !stand.map_err(|error| of_catalog(engine, error))? {
            return Err(kv(engine, KvError::LeaseRevoked));
        }

        let draw = note_fences(engine, &mut txn, &entry.fenced).await?;
        txn.insert(key(&entry.identifier), value.clone().into());
        match txn.commit().await {
            Ok(at) => {
                let at = at.expect("a commit with a write has a timestamp");
                let Some(draw) = draw else { return Ok((at, None)) };
                let settled = engine.catalog().settle(draw, at).await;
                return Ok((at, Some(settled.map_err(|error| of_catalog(engine, error))?)));
            }
            Err(KvError::KeyExists { .. }) if find(engine, &entry.identifier).await?.is_none() => {}
            Err(KvError::KeyExists { .. }) => {
                let message =
                    format!("transaction identifier \"{}\" is already in use", entry.identifier);
                return Err(SqlError::new(sqlstate::DUPLICATE_OBJECT, message));
            }
            Err(error) => return Err(kv(engine, error)),
        }
    }
}

/// False if one that the session had is gone.
async fn take_fences(
    engine: &Engine,
    txn: &mut Txn,
    entry: &Entry,
    fences: &[(Oid, Fence)],
) -> Result<bool, CatalogError> {
    let owner = entry.fence_owner();
    if !entry.reads.is_empty() {
        let own = Fence { owner, lock: TableLock::AccessShare };
        fence::take(txn, PREPARED_TABLE, own, &[], engine.client().active_version()).await?;
    }
    for (table, own) in fences.iter().filter(|_| !Bug::PreparedLosesFences.is_planted()) {
        if !fence::hand_over(txn, *table, *own, owner).await? {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Notes that a transaction changes the fences of these tables. Answers the draw, unless there are none.
async fn note_fences(
    engine: &Engine,
    txn: &mut Txn,
    tables: &[Oid],
) -> SqlResult<Option<Timestamp>> {
    if tables.is_empty() {
        return Ok(None);
    }
    let draw = engine.client().now().await.map_err(|error| kv(engine, error))?;
    changes::note(txn, &CatalogChanges::default(), tables, draw);
    Ok(Some(draw))
}

async fn publish(engine: &Engine, draw: Timestamp, at: Timestamp) -> SqlResult<()> {
    engine.catalog().publish(draw, at).await.map_err(|error| of_catalog(engine, error))
}

/// Removes the entry of a transaction that has ended. Another one may have its identifier by now.
async fn remove(engine: &Engine, entry: &Entry) -> SqlResult<()> {
    if entry.draw != 0 {
        let now = engine.client().now().await.map_err(|error| kv(engine, error))?;
        publish(engine, Timestamp(entry.draw), now).await?;
    }

    let mut txn = rows::begin(engine.client());
    txn.begin_statement(false);
    for table in &entry.fenced {
        let released = fence::release(&mut txn, *table, entry.fence_owner()).await;
        released.map_err(|error| of_catalog(engine, error))?;
    }
    let listed: Option<Entry> =
        rows::lock_key(&mut txn, key(&entry.identifier)).await.map_err(from_job)?;
    if listed.is_none_or(|listed| listed.txn != entry.txn) {
        txn.rollback().await;
        return Ok(());
    }

    txn.delete(key(&entry.identifier));
    let draw = note_fences(engine, &mut txn, &entry.fenced).await?;
    let at = txn.commit().await.map_err(|error| kv(engine, error))?;
    if entry.draw != 0 {
        engine.catalog().sweeper().wake();
    }
    match draw.zip(at) {
        Some((draw, at)) => publish(engine, draw, at).await,
        None => Ok(()),
    }
}

/// Commits or aborts a transaction; see [`txn::TxnClient::end_prepared`]. Also answers whether its entry is gone.
pub(crate) async fn end(
    engine: &Engine,
    entry: &Entry,
    commits: bool,
) -> SqlResult<(Option<TxnStatus>, bool)> {
    let txn = entry.txn();
    let status =
        engine.client().end_prepared(&txn, commits).await.map_err(|error| kv(engine, error))?;

    // The record stays as long as the entry. The outcome holds whether or not they go.
    let has_ended = matches!(status, None | Some(TxnStatus::Committed(_) | TxnStatus::Aborted));
    let is_removed = has_ended && remove(engine, entry).await.is_ok();
    if let Some(ended) = status.filter(|_| is_removed) {
        engine.client().forget_prepared(&txn, ended);
    }
    Ok((status, is_removed))
}

/// For who waits for the fence of a transaction: the node that has ended it may have died before it could release that.
pub(crate) async fn release_if_ended(
    engine: &Engine,
    table: Oid,
    owner: FenceOwner,
) -> SqlResult<()> {
    let has_ended = pending(engine, |entry| entry.fence_owner() == owner).await?.is_empty();
    let catalog = engine.catalog().current();
    if has_ended && catalog.fences().get(&table).into_iter().flatten().any(|own| own.owner == owner)
    {
        engine.catalog().publish_all().await.map_err(|error| of_catalog(engine, error))?;
    }
    Ok(())
}

/// Waits for those that have used a table so far in a way that a lock does not allow.
pub async fn wait_for(engine: &Engine, table: Oid, lock: TableLock) -> SqlResult<()> {
    let is_meant = |entry: &Entry| entry.is_in_the_way(engine, table, lock);
    for entry in pending(engine, is_meant).await? {
        while find(engine, &entry.identifier).await?.is_some_and(|found| found.txn == entry.txn) {
            engine.clock().sleep(POLL).await;
        }
    }
    Ok(())
}
