//! Locks on tables that all nodes know ([`catalog::fence`]): they are taken, then transactions are waited
//! for that have used the table in a way that the lock does not allow. [`sql::locks::fence`] keeps
//! those that a transaction holds.

use super::Ddl;
use base::meta_api::LeaseEpoch;
use base::{BoxFuture, KvError, MonoTime, Timestamp};
use catalog::{
    CatalogChanges, Drain, Fence, FenceOwner, Oid, Pin, Table, TableLock, changes, fence,
};
use futures::future::{select, try_join};
use sql::execute::lost_pins;
use sql::execute::pins::is_own_temporary;
use sql::locks::deadlock::{LOOK_AFTER, blocks_own_cycle, check_deadlock_again};
use sql::locks::fence_wait::{self, FenceWaiter, lock_timeout, timed_out};
use sql::resolve::definitions::has_storage_of;
use sql::state::errors::{self, catalog_changed};
use sql::transaction::info::{AwaitedLock, Wait};
use sql::transaction::prepared;
use std::pin::pin;
use std::time::Duration;
use txn::{Isolation, Txn};
use types::{SqlError, SqlResult};

/// How long a fence stays out of the queue, so that those behind it can take their locks.
const STEP_BACK: Duration = Duration::from_millis(100);

/// SHARE ROW EXCLUSIVE is the lock of foreign keys and triggers, which only partitions inherit.
pub(super) fn reached_children(table: &Table, lock: TableLock) -> &[Oid] {
    match lock == TableLock::ShareRowExclusive && !table.is_partitioned() {
        true => &[],
        false => &table.children,
    }
}

// How a DDL statement gets a fence: it is taken, then other transactions are waited for.

impl Ddl<'_> {
    /// From now on to the end of the transaction no other session writes to the table. Nor does one read it, unless a
    /// weaker lock keeps writers out already: that is enough up to [`Ddl::fence_abandoned`] and [`Ddl::fence_redefined`].
    pub(super) async fn fence(&mut self, table: Oid) -> SqlResult<()> {
        let lock = match self.tx.fences.has(table) {
            true => TableLock::ShareRowExclusive,
            false => TableLock::AccessExclusive,
        };
        self.fence_as(table, lock).await
    }

    /// Before a change that abandons keys of a fenced table: other transactions may have read or locked those.
    pub(super) async fn fence_abandoned(&mut self, old: &Table, new: &Table) -> SqlResult<()> {
        let is_kept = has_storage_of(new, old) && new.children.len() >= old.children.len();

        // REFRESH CONCURRENTLY lets readers go on with the old storage.
        let is_refreshed =
            old.materialized.is_some() && self.tx.fences.has_taken(old.oid, TableLock::Exclusive);
        match is_kept || is_refreshed || !self.tx.fences.has(old.oid) {
            true => Ok(()),
            false => self.fence_as(old.oid, TableLock::AccessExclusive).await,
        }
    }

    /// Locks a table unless the transaction has made it or has locked it already, and waits for
    /// transactions that have used it in another way.
    pub(super) async fn fence_as(&mut self, table: Oid, lock: TableLock) -> SqlResult<()> {
        let view = self.view();

        // A temporary table has no other writers. But DDL of another session may be checking its rows.
        let found = view.catalog.table(table);
        if found.is_some_and(|own| is_own_temporary(self.shared, &view.catalog, own)) {
            return fence_wait::wait(self.shared, self.tx, table, lock).await;
        }
        self.fence_one(table, lock).await
    }

    /// The same for the tables below it that the lock [reaches](reached_children).
    pub(super) async fn fence_all_below(&mut self, table: Oid, lock: TableLock) -> SqlResult<()> {
        self.fence_together(&[table], lock, true).await?;
        let mut tables = vec![table];
        let mut at = 0;
        while let Some(table) = tables.get(at).copied() {
            at += 1;
            self.fence_as(table, lock).await?;
            let view = self.view();
            tables.extend(
                view.catalog.table(table).iter().flat_map(|own| reached_children(own, lock)),
            );
        }
        Ok(())
    }

    /// True if the transaction's fences of a table keep out all that this lock would.
    pub(super) fn has_fenced(&self, table: Oid, lock: TableLock) -> bool {
        let fences = &self.tx.fences;
        match lock {
            TableLock::Exclusive | TableLock::AccessExclusive => {
                fences.locks_on(table).any(|held| held >= lock)
            }
            _ => fences.has(table) || fences.has_taken(table, lock),
        }
    }

    #[inline(never)]
    fn fence_one(&mut self, table: Oid, mut lock: TableLock) -> BoxFuture<'_, SqlResult<()>> {
        Box::pin(async move {
            if self.is_own(table) || self.has_fenced(table, lock) {
                return Ok(());
            }

            // Who has written to the table keeps out others that want it to stay as it is.
            if lock == TableLock::Share
                && self.tx.locks_on(table).contains(&TableLock::RowExclusive)
            {
                lock = TableLock::ShareRowExclusive;
            }

            self.tx.fences.claim(table, lock);
            if self.fence_unlogged(&[table], lock).await? {
                return self.check_fenced(table).await;
            }

            // A transaction that is waited for may take a fence itself, which goes first.
            self.queue_and_drain(table, lock).await?;
            while self.wait_for_those_ahead(table, lock).await? {
                self.drain(table, lock).await?;
            }

            self.tx.fences.set_drained(table, lock);
            // Rows that others have committed meanwhile are to be seen.
            self.tx.txn.begin_statement(false);
            self.check_fenced(table).await
        })
    }

    /// Takes a claimed fence, and waits for the transactions that have used the table.
    ///
    /// One of those may wait for a third session, which queues behind the fence. PostgreSQL reorders the queue then. A session
    /// on another node cannot pass a fence, so the fence steps back.
    async fn queue_and_drain(&mut self, table: Oid, lock: TableLock) -> SqlResult<()> {
        let (clock, may_step_back) =
            (self.shared.engine.clock().clone(), self.tx.locks_on(table).is_empty());
        let mut begun = None;
        loop {
            let taken = self.take_turn(table, lock).await?;

            // It does not have to wait for itself. The row of the fence has these locks now.
            if lock > TableLock::ShareUpdateExclusive {
                let epoch = self.fence_epoch()?;
                for pin in self.tx.pins.on(table).filter(|pin| pin.epoch() == epoch) {
                    self.tx.fences.set_taken(table, pin.lock());
                }
                self.tx.pins.release(table);
            }

            let begun = *begun.get_or_insert_with(|| clock.now());
            if self.drain_below(taken, Drain { table, lock }, begun, may_step_back).await? {
                return Ok(());
            }
            self.tx.fences.withdraw(&[table]).await?;
            clock.sleep(STEP_BACK).await;
            self.tx.fences.claim(table, lock);
        }
    }

    /// Tries to take claimed fences of idle tables without a commit.
    pub(super) async fn fence_unlogged(
        &mut self,
        tables: &[Oid],
        lock: TableLock,
    ) -> SqlResult<bool> {
        self.fence_epoch()?;
        lost_pins::check_before_fence(self.shared, self.tx)?;
        if !tables.iter().all(|oid| self.is_shared(*oid))
            || !self.tx.fences.take_unlogged(tables, lock).await?
        {
            return Ok(false);
        }

        // What others have committed meanwhile is to be seen.
        self.catch_up().await?;
        self.tx.txn.begin_statement(false);
        Ok(true)
    }

    /// Takes a fence as soon as no other session keeps it out. Answers the time from which on the catalog shows it.
    async fn take_turn(&mut self, table: Oid, lock: TableLock) -> SqlResult<Timestamp> {
        let mut waiting = FenceWaiter::new(self.shared);
        let mut shown = None;
        loop {
            let other = match self.try_fence(table, lock).await? {
                Ok(at) => return Ok(at),
                Err(other) => other,
            };
            shown.get_or_insert_with(|| self.show_wait(table, lock));
            self.check_may_wait(table)?;
            waiting.look_or_pass(self.tx, table, lock, other).await?;
        }
    }

    /// After a drain: waits for the fences that have gone before this one; false if there are none.
    async fn wait_for_those_ahead(&mut self, table: Oid, lock: TableLock) -> SqlResult<bool> {
        let catalog = self.shared.engine.catalog();
        let own = Fence { owner: self.shared.fence_owner(), lock };

        let (mut waiting, mut shown) = (FenceWaiter::new(self.shared), None);
        while let Some(other) = fence::ahead_of(&catalog.current(), table, own) {
            shown.get_or_insert_with(|| self.show_wait(table, lock));
            self.check_may_wait(table)?;
            waiting.look(self.tx, table, other).await?;
        }
        Ok(shown.is_some())
    }

    /// The owner of a fence goes on to lock the table's descriptor. A statement that has it runs again, behind that one.
    fn check_may_wait(&self, table: Oid) -> SqlResult<()> {
        match self.locked.contains(&table) || self.blocks_ddl_above(table) {
            true => Err(catalog_changed()),
            false => Ok(()),
        }
    }

    /// Loads the catalog as it is now, and answers that time.
    pub(super) async fn catch_up(&self) -> SqlResult<Timestamp> {
        self.shared.engine.catalog().catch_up().await.map_err(|error| self.catalog_error(error))
    }

    /// Waits for transactions that have used the table in a way that a fence does not allow.
    pub(super) async fn drain(&self, table: Oid, lock: TableLock) -> SqlResult<()> {
        let (at, begun) = (self.catch_up().await?, self.shared.engine.clock().now());
        self.drain_below(at, Drain { table, lock }, begun, false).await.map(drop)
    }

    /// The same for those that began under a catalog older than `at`. Afterwards the catalog shows what they have done.
    /// The lock timeout counts from `begun`. False if the fence should step back instead.
    async fn drain_below(
        &self,
        at: Timestamp,
        wanted: Drain,
        begun: MonoTime,
        may_step_back: bool,
    ) -> SqlResult<bool> {
        let (engine, Drain { table, lock }) = (&self.shared.engine, wanted);
        let drain = async {
            // A client that sees this wait may rely on its place in the queue. So the fence has to keep
            // out later statements of this node first.
            let show = async {
                engine.catalog().load_recent(at).await.map(|()| self.show_wait(table, lock))
            };
            let announced = try_join(show, engine.catalog().announce(at, Some(wanted))).await;
            let _shown = announced.map_err(|error| self.catalog_error(error))?;

            if self.meets_prepared(&[wanted]).await? {
                prepared::wait_for(engine, table, lock).await?;
                self.catch_up().await?;
            }
            SqlResult::Ok(true)
        };

        // The transactions that are waited for may in turn wait for this one.
        let (limit, session) = (lock_timeout(self.shared), self.shared.session_id);
        let watch = async {
            let mut cycles = 0;
            loop {
                let left =
                    limit.map(|limit| limit.saturating_sub(engine.clock().now().since(begun)));
                let pause = left.map_or(LOOK_AFTER, |left| left.min(LOOK_AFTER));
                engine.clock().sleep(pause).await;
                if left == Some(pause) {
                    return Err(timed_out());
                }

                check_deadlock_again(engine, session, &mut cycles).await?;
                if cycles > 0
                    && may_step_back
                    && blocks_own_cycle(engine, session, table, cycles).await
                {
                    return Ok(false);
                }
            }
        };

        // The drain goes on during a check, since the node's loads of the catalog may stand behind its own.
        select(pin!(drain), pin!(watch)).await.factor_first().0
    }

    /// After the pins have drained: loads the catalog, and answers whether a prepared transaction is in the way.
    pub(super) async fn meets_prepared(&self, drains: &[Drain]) -> SqlResult<bool> {
        Ok(try_join(prepared::holds_up(&self.shared.engine, drains), self.catch_up()).await?.0)
    }

    /// The epoch of the lease on which the transaction's fences rest. Fails if that is over.
    pub(super) fn fence_epoch(&self) -> SqlResult<LeaseEpoch> {
        let current = self.shared.engine.catalog().lease_epoch();
        match self.tx.fences.epoch().is_none_or(|epoch| epoch == current) {
            true => Ok(current),
            false => Err(self.kv(KvError::LeaseRevoked)),
        }
    }

    /// `pg_locks` and `pg_blocking_pids` show the wait until the answer is dropped.
    fn show_wait(&self, table: Oid, lock: TableLock) -> Wait {
        self.shared.transaction.wait_for(AwaitedLock::Table(table, lock))
    }

    /// Fences a table that no other session writes to. Only an earlier run of the same restore can be in the way, or
    /// DDL that checks the rows of a temporary table.
    pub(super) async fn fence_own(&mut self, table: Oid) -> SqlResult<()> {
        let lock = TableLock::AccessExclusive;
        if self.tx.fences.has(table) {
            return Ok(());
        }

        self.tx.fences.claim(table, lock);
        self.take_turn(table, lock).await?;
        self.tx.fences.set_taken(table, lock);
        Ok(())
    }

    /// Takes a fence that no other session keeps out; answers the one that does.
    async fn try_fence(
        &self,
        table: Oid,
        lock: TableLock,
    ) -> SqlResult<Result<Timestamp, FenceOwner>> {
        let engine = &self.shared.engine;
        let catalog = engine.catalog().current();
        let to_sql = |error| errors::from_kv(error, &catalog);

        // Other sessions have to see the fence long before this transaction commits.
        let mut txn = engine.client().begin(Isolation::ReadCommitted, false);
        let fence = Fence { owner: self.shared.fence_owner(), lock };

        // Others wait for the locks of this transaction only within the epoch of these.
        let epoch = self.fence_epoch()?;
        let pinned = self.tx.pins.on(table).filter(|pin| pin.epoch() == epoch).map(Pin::lock);
        let held: Vec<TableLock> = pinned.chain(self.tx.fences.locks_on(table)).collect();
        if !held.is_empty() {
            txn.require_lease(epoch);
        }

        // The row does not show unlogged fences. One that comes later is found after the drain.
        let is_ahead = |other: &Fence| {
            other.owner != fence.owner
                && other.lock.conflicts(lock)
                && !held.iter().any(|held| held.conflicts(other.lock))
        };
        if let Some(other) =
            engine.catalog().unlogged_on(table).iter().map(|own| own.fence()).find(is_ahead)
        {
            return Ok(Err(other.owner));
        }

        let take = fence::take(&mut txn, table, fence, &held, engine.client().active_version());
        let (taken, draw) = changes::draw_beside(engine.client(), take).await.map_err(to_sql)?;
        if let Some(other) = taken.map_err(|e| errors::from_catalog(e, &catalog))? {
            txn.rollback().await;
            return Ok(Err(other));
        }
        self.commit_fences(txn, &[table], draw).await.map(Ok)
    }

    /// Answers the time from which on the catalog shows them.
    pub(super) async fn commit_fences(
        &self,
        mut txn: Txn,
        tables: &[Oid],
        draw: Timestamp,
    ) -> SqlResult<Timestamp> {
        changes::note(&mut txn, &CatalogChanges::default(), tables, draw);
        let at = txn.commit().await.map_err(|error| self.kv(error))?;
        let at = at.ok_or_else(|| SqlError::internal("a fence was committed without a write"))?;
        let settled = self.shared.engine.catalog().settle(draw, at).await;
        settled.map_err(|error| self.catalog_error(error))
    }
}
