//! The fences ([`catalog::fence`]) that a transaction holds, their release, and who waits for whose.

use super::advisory_queue::AdvisoryQueues;
use crate::state::engine::Engine;
use crate::state::errors::{self, catalog_changed};
use crate::state::session_state::SessionState;
use crate::transaction::prepared;
use base::Timestamp;
use base::meta_api::LeaseEpoch;
use base::session_wait::SessionId;
use base::zoo::Bug;
use catalog::{
    CatalogChanges, Claim, Drain, Fence, FenceOwner, Oid, TableLock, UnloggedFence, changes, fence,
};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use txn::{Isolation, Txn};
use types::{SqlError, SqlResult, sqlstate};

/// Tables, each with the modes in which a transaction has locked it.
pub(crate) type HeldLocks = BTreeSet<(Oid, TableLock)>;

/// The fences of one transaction. They go with its commit, or with a return to an earlier savepoint. Whatever else ends the
/// transaction releases them, in the background if need be.
pub struct Fences {
    shared: Arc<SessionState>,
    /// False as long as it may or may not be taken yet.
    held: BTreeMap<(Oid, TableLock), bool>,
    /// One for each table of `held`.
    claims: BTreeMap<Oid, Claim>,
    /// The first table whose fence all nodes know and the commit removes.
    anchor: Option<Oid>,
    /// Those of `held` that depend on it, and need no row.
    unlogged: Vec<UnloggedFence>,
}

impl Fences {
    pub(crate) fn new(shared: Arc<SessionState>) -> Fences {
        Fences {
            shared,
            held: BTreeMap::new(),
            claims: BTreeMap::new(),
            anchor: None,
            unlogged: Vec::new(),
        }
    }

    /// Notes a fence before it is taken, so that it is released whatever happens.
    pub fn claim(&mut self, table: Oid, lock: TableLock) {
        let (catalog, owner) = (self.shared.engine.catalog(), self.shared.fence_owner());
        self.claims.entry(table).or_insert_with(|| fence::claim(catalog, table, owner));
        self.held.insert((table, lock), false);
    }

    /// The fence stands, and keeps others out.
    pub fn set_taken(&mut self, table: Oid, lock: TableLock) {
        self.held.insert((table, lock), true);
    }

    /// The same after its row has been announced to all nodes.
    pub fn set_drained(&mut self, table: Oid, lock: TableLock) {
        self.set_taken(table, lock);
        self.anchor = self.anchor.or(lock.is_alone().then_some(table));
    }

    /// Tries to take claimed fences without a commit. False if a table is in use, or the transaction has no anchor.
    pub async fn take_unlogged(&mut self, tables: &[Oid], lock: TableLock) -> SqlResult<bool> {
        let (engine, owner) = (&self.shared.engine, self.shared.fence_owner());
        let Some(anchor) = self.anchor.filter(|_| lock.is_alone()) else { return Ok(false) };
        let (catalog, first) = (engine.catalog(), self.unlogged.len());
        let drains: Vec<Drain> = tables.iter().map(|table| Drain { table: *table, lock }).collect();
        if drains.iter().any(|drain| catalog.is_in_use(*drain)) {
            return Ok(false);
        }

        // Noted first, so that they are withdrawn if the statement is cancelled.
        self.unlogged.extend(
            tables.iter().map(|table| catalog.new_unlogged(*table, anchor, Fence { owner, lock })),
        );
        let offered = catalog.offer_unlogged(&self.unlogged[first..]).await;
        let is_accepted =
            offered.map_err(|error| errors::from_catalog(error, &catalog.current()))?;
        if !is_accepted || prepared::holds_up(engine, &drains).await? {
            catalog.withdraw_unlogged(&self.unlogged[first..]).await;
            self.unlogged.truncate(first);
            return Ok(false);
        }
        tables.iter().for_each(|table| self.set_taken(*table, lock));
        Ok(true)
    }

    /// Gives the unlogged fences of some tables rows too, which the sweeper and prepared transactions need.
    pub async fn write_rows(&self, tables: &[Oid]) -> SqlResult<()> {
        let mut wanted = self.unlogged.clone();
        wanted.retain(|own| {
            tables.contains(&own.table) && self.has_taken(own.table, own.fence().lock)
        });
        wanted.sort_unstable();
        if wanted.is_empty() {
            return Ok(());
        }

        let (client, catalog) =
            (self.shared.engine.client(), self.shared.engine.catalog().current());
        let mut txn = client.begin(Isolation::ReadCommitted, false);
        self.epoch().into_iter().for_each(|epoch| txn.require_lease(epoch));
        for own in &wanted {
            // It is granted, so it passes all that wait in the row.
            let (held, active) = ([own.fence().lock], client.active_version());
            let taken = fence::take(&mut txn, own.table, own.fence(), &held, active).await;
            taken.map_err(|error| errors::from_catalog(error, &catalog))?;
        }
        let draw = client.now().await.map_err(|error| errors::from_kv(error, &catalog))?;
        changes::note(&mut txn, &CatalogChanges::default(), tables, draw);
        txn.commit().await.map(drop).map_err(|error| errors::from_kv(error, &catalog))
    }

    /// The epoch of the lease in which the first one was claimed.
    pub fn epoch(&self) -> Option<LeaseEpoch> {
        self.claims.values().map(Claim::epoch).min().filter(|_| !Bug::FenceNotChecked.is_planted())
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.held.is_empty()
    }

    /// True when no other session writes to the table, or has a lock of this kind on it.
    pub fn has(&self, table: Oid) -> bool {
        self.locks_on(table).any(TableLock::is_alone)
    }

    pub fn has_taken(&self, table: Oid, lock: TableLock) -> bool {
        self.held.get(&(table, lock)) == Some(&true)
    }

    /// The locks that are granted on a table.
    pub fn locks_on(&self, table: Oid) -> impl Iterator<Item = TableLock> {
        let of_table = (table, TableLock::AccessShare)..=(table, TableLock::AccessExclusive);
        self.held.range(of_table).filter(|(_, is_taken)| **is_taken).map(|((_, lock), _)| *lock)
    }

    /// All that are granted, in the order of their tables.
    pub(crate) fn taken(&self) -> Vec<(Oid, Fence)> {
        let owner = self.shared.fence_owner();
        let taken = self.held.iter().filter(|(_, is_taken)| **is_taken);
        taken.map(|(&(table, lock), _)| (table, Fence { owner, lock })).collect()
    }

    /// The tables that have one, or may have.
    pub(crate) fn tables(&self) -> Vec<Oid> {
        let mut tables: Vec<Oid> = self.held.keys().map(|(table, _)| *table).collect();
        tables.dedup();
        tables
    }

    /// Makes the transaction's commit remove those that no other session can have as well. Answers their
    /// tables, and if there are any, a draw for the log of changes.
    pub(crate) async fn release_with(
        &self,
        txn: &mut Txn,
    ) -> SqlResult<(Vec<Oid>, Option<Timestamp>)> {
        let catalog = self.shared.engine.catalog().current();

        // Locks that several sessions can have at once are released after the commit.
        let tables: Vec<Oid> = self.tables().into_iter().filter(|table| self.has(*table)).collect();
        if tables.is_empty() {
            return Ok((tables, None));
        }

        // The row of the anchor vouches for the unlogged ones.
        let unlogged = self.unlogged.iter().filter(|own| own.table != own.anchor);
        let optional: BTreeSet<Oid> = unlogged.map(|own| own.table).collect();
        let release = fence::release_all(txn, &tables, self.shared.fence_owner(), &optional);
        let both = Box::pin(changes::draw_beside(self.shared.engine.client(), release)).await;
        let (released, draw) = both.map_err(|error| errors::from_kv(error, &catalog))?;
        match released.map_err(|error| errors::from_catalog(error, &catalog))? {
            true => Ok((tables, Some(draw))),
            false => Err(catalog_changed()),
        }
    }

    /// Those that [`Fences::release_with`] has removed are gone with the commit.
    pub(crate) fn forget_removed(&mut self) {
        if self.is_empty() {
            return;
        }
        let removed: Vec<Oid> = self.tables().into_iter().filter(|t| self.has(*t)).collect();
        self.held.retain(|(table, _), is_taken| !*is_taken || !removed.contains(table));
        self.claims.retain(|table, _| !removed.contains(table));
        self.anchor = None;
        self.unlogged.clear();
    }

    /// Removes those that are left after the transaction's end.
    pub async fn release(&mut self) -> SqlResult<()> {
        self.retain(&BTreeSet::new()).await
    }

    /// Removes those of some tables, on which nothing has relied yet.
    pub async fn withdraw(&mut self, tables: &[Oid]) -> SqlResult<()> {
        let others = self.held.keys().filter(|(table, _)| !tables.contains(table));
        self.retain(&others.copied().collect()).await
    }

    /// Removes all but these.
    pub async fn retain(&mut self, kept: &HeldLocks) -> SqlResult<()> {
        let lost: HeldLocks = self.held.keys().filter(|own| !kept.contains(own)).copied().collect();
        if lost.is_empty() {
            return Ok(());
        }

        // From here on they protect nothing, also if the release fails.
        self.held.extend(lost.iter().map(|own| (*own, false)));
        let tables: BTreeSet<Oid> = lost.iter().map(|(table, _)| *table).collect();
        let (weakened, released): (Vec<Oid>, Vec<Oid>) =
            tables.into_iter().partition(|table| self.locks_on(*table).next().is_some());
        released.iter().for_each(|table| drop(self.claims.remove(table)));

        // Unlogged ones end with their anchor. A savepoint before that has undone their work too.
        let is_adrift = self.anchor.is_some_and(|anchor| !self.has(anchor));
        let is_unused =
            |own: &mut UnloggedFence| is_adrift || lost.contains(&(own.table, own.fence().lock));
        let unused: Vec<_> = self.unlogged.extract_if(.., is_unused).collect();
        self.held.extend(unused.iter().map(|own| ((own.table, own.fence().lock), false)));
        self.anchor.take_if(|_| is_adrift);
        if !unused.is_empty() {
            Box::pin(self.shared.engine.catalog().withdraw_unlogged(&unused)).await;
        }

        // Every COMMIT comes here, and few have fences: in a box, the others need not make room for it.
        let owner = self.shared.fence_owner();
        if !released.is_empty() {
            Box::pin(release(&self.shared.engine, &released, owner)).await?;
        }
        if !weakened.is_empty() {
            Box::pin(self.weaken(&weakened)).await?;
        }
        self.held.retain(|own, _| !lost.contains(own));
        Ok(())
    }

    /// Leaves only the granted fences in the rows of these tables.
    async fn weaken(&self, tables: &[Oid]) -> SqlResult<()> {
        let (engine, owner) = (&self.shared.engine, self.shared.fence_owner());
        let catalog = engine.catalog().current();
        let to_sql = |error| errors::from_catalog(error, &catalog);

        let mut txn = engine.client().begin(Isolation::ReadCommitted, false);
        for &table in tables {
            let is_kept = |lock| self.has_taken(table, lock);
            fence::weaken(&mut txn, table, owner, is_kept).await.map_err(to_sql)?;
        }
        commit_release(engine, txn, tables).await
    }
}

impl Drop for Fences {
    fn drop(&mut self) {
        if self.held.is_empty() {
            return;
        }
        let (engine, owner) = (self.shared.engine.clone(), self.shared.fence_owner());
        let tables = self.tables();
        self.held.clear();
        self.claims.clear();
        self.shared.engine.clock().spawn(Box::pin(async move {
            if let Err(error) = release(&engine, &tables, owner).await {
                // The next writer finds the fence abandoned.
                tracing::warn!(%error, "fences could not be released");
            }
        }));
    }
}

// Removal of fences outside of the transaction that took them.

/// Removes fences on which their owner has no claim any more.
pub(crate) async fn release(
    engine: &Arc<Engine>,
    tables: &[Oid],
    owner: FenceOwner,
) -> SqlResult<()> {
    let catalog = engine.catalog().current();
    let to_sql_too = |error| errors::from_catalog(error, &catalog);

    // A fence may be gone already, or belong to another session by now.
    let mut txn = engine.client().begin(Isolation::ReadCommitted, false);
    let mut released = Vec::new();
    for table in tables {
        if fence::release_abandoned(engine.catalog(), &mut txn, *table, owner)
            .await
            .map_err(to_sql_too)?
        {
            released.push(*table);
        }
    }
    if released.is_empty() {
        txn.rollback().await;

        // The owner's commit has removed a fence that this node still knows, and may never be announced.
        let is_known = |table: &Oid| {
            catalog
                .fences()
                .get(table)
                .is_some_and(|all| all.iter().any(|fence| fence.owner == owner))
        };
        if tables.iter().any(is_known) {
            engine.catalog().publish_all().await.map_err(to_sql_too)?;
        }
        return Ok(());
    }

    commit_release(engine, txn, &released).await
}

/// Every node learns of it with the other changes of the catalog.
async fn commit_release(engine: &Engine, mut txn: Txn, tables: &[Oid]) -> SqlResult<()> {
    let catalog = engine.catalog().current();
    let to_sql = |error| errors::from_kv(error, &catalog);

    let draw = engine.client().now().await.map_err(to_sql)?;
    changes::note(&mut txn, &CatalogChanges::default(), tables, draw);
    if let Some(at) = txn.commit().await.map_err(to_sql)? {
        let published = engine.catalog().publish(draw, at).await;
        published.map_err(|error| errors::from_catalog(error, &catalog))?;
    }
    Ok(())
}

/// For a waiter: removes another session's fences of a table if they are abandoned, and answers whether they were.
pub(crate) async fn release_if_abandoned(
    engine: &Arc<Engine>,
    table: Oid,
    owner: FenceOwner,
) -> SqlResult<bool> {
    // Before the question: one that comes later has a new claim.
    let catalog = engine.catalog();
    let mut unlogged = catalog.unlogged_on(table);
    unlogged.retain(|own| own.fence().owner == owner);
    if !fence::is_abandoned(catalog, table, owner).await {
        return Ok(false);
    }

    // The lock on an anchor's row waits for its owner's commit, which has to be loaded before writers go on.
    let tables: BTreeSet<Oid> = unlogged.iter().map(|own| own.anchor).chain([table]).collect();
    release(engine, &Vec::from_iter(tables), owner).await?;
    if catalog.unlogged_on(table).iter().any(|own| unlogged.contains(own)) {
        catalog.reload().await.map_err(|error| errors::from_catalog(error, &catalog.current()))?;
        catalog.forget_unlogged(&unlogged).await;
    }
    Ok(true)
}

/// Removes what an earlier life of this process has left, before a writer has to wait for it.
pub(crate) async fn release_of_earlier_life(engine: &Arc<Engine>) -> SqlResult<()> {
    let catalog = engine.catalog().current();
    let is_earlier = |owner: &FenceOwner| {
        owner.node == engine.node() && owner.process_started != engine.started_millis()
    };
    for (table, fences) in catalog.fences() {
        for fence in fences.iter().filter(|fence| is_earlier(&fence.owner)) {
            release(engine, &[*table], fence.owner).await?;
        }
    }
    Ok(())
}

// Which sessions of the process wait for whose fence, so that a cycle is found.

/// Which sessions of the process wait for whose fence.
#[derive(Default)]
pub(crate) struct FenceWaits {
    by_session: parking_lot::Mutex<BTreeMap<u64, FenceOwner>>,
    /// Who checks that the owner of a table's fence is still there.
    pub(super) owner_pollers: catalog::Pollers<(Oid, SessionId)>,
    pub(super) advisory_queues: AdvisoryQueues,
    pub(super) graph: super::deadlock::CachedGraph,
}

impl FenceWaits {
    /// Notes a wait; true when it closes a cycle, and is not noted.
    pub(crate) fn begin(&self, waiter: FenceOwner, owner: FenceOwner) -> bool {
        let mut waits = self.by_session.lock();
        let mut at = owner;

        // A session waits for one other at a time, so no chain is longer than the list.
        for _ in 0..=waits.len() {
            if at == waiter {
                return true;
            }
            match waits.get(&at.session).filter(|_| at.node == waiter.node) {
                Some(next) => at = *next,
                None => break,
            }
        }
        waits.insert(waiter.session, owner);
        false
    }

    /// The session for whose fence or advisory lock a session waits.
    pub(crate) fn awaited_by(&self, session: u64) -> Option<FenceOwner> {
        // All sessions of a queue wait for the same holder.
        let session = self.advisory_queues.head_for(session).unwrap_or(session);
        self.by_session.lock().get(&session).copied()
    }

    pub(crate) fn end(&self, session: u64) {
        self.by_session.lock().remove(&session);
    }

    /// Notes a wait until the answer is dropped; fails where it closes a cycle.
    pub(crate) fn waiting(
        &self,
        waiter: FenceOwner,
        owner: FenceOwner,
    ) -> SqlResult<WaitGuard<'_>> {
        match self.begin(waiter, owner) {
            true => Err(SqlError::new(sqlstate::T_R_DEADLOCK_DETECTED, "deadlock detected")),
            false => Ok(WaitGuard { waits: self, session: waiter.session }),
        }
    }
}

/// A wait that is known to the others of the process.
pub(crate) struct WaitGuard<'a> {
    waits: &'a FenceWaits,
    session: u64,
}

impl Drop for WaitGuard<'_> {
    fn drop(&mut self) {
        self.waits.end(self.session);
    }
}
