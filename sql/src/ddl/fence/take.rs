//! How a DDL statement gets a fence: it is taken, then other transactions are waited for.

use super::ahead::pass;
use super::waiting::{Waiting, lock_timeout, timed_out};
use crate::ddl::Ddl;
use crate::session::circle::{LOOK_AFTER, check_circle_again};
use crate::session::errors;
use crate::session::query::catalog_changed;
use crate::session::transaction_info::{Awaited, Wait};
use crate::views::partition_text::ancestors;
use catalog::{CatalogChanges, Drain, Fence, FenceOwner, Oid, TableLock, changes, fence};
use futures::future::{Either, select};
use std::pin::pin;
use txn::Isolation;
use types::{SqlError, SqlResult};

impl Ddl<'_> {
    /// From now on to the end of the transaction no other session writes to the table.
    pub(in crate::ddl) async fn fence(&mut self, table: Oid) -> SqlResult<()> {
        self.fence_as(table, TableLock::Definition).await
    }

    /// Locks a table unless the transaction has made it or has locked it already, and waits for
    /// transactions that have used it in another way. Rows reach a partition by way of the tables above
    /// it too: those are fenced with it.
    pub(in crate::ddl) async fn fence_as(&mut self, table: Oid, lock: TableLock) -> SqlResult<()> {
        let view = self.view();
        let Some(found) = view.catalog.table(table) else {
            return self.fence_one(table, lock).await;
        };

        // Other partitions may be read.
        let above = if lock.is_alone() { TableLock::Definition } else { lock };
        for table in ancestors(&view.catalog, found).iter().rev() {
            let lock = if table.oid == found.oid { lock } else { above };
            self.fence_one(table.oid, lock).await?;
        }
        Ok(())
    }

    /// The same for all tables that hold the table's rows.
    pub(in crate::ddl) async fn fence_all_below(&mut self, table: Oid) -> SqlResult<()> {
        let mut tables = vec![table];
        let mut at = 0;
        while let Some(table) = tables.get(at).copied() {
            at += 1;
            self.fence(table).await?;
            let view = self.view();
            tables.extend(view.catalog.table(table).iter().flat_map(|found| &found.children));
        }
        Ok(())
    }

    async fn fence_one(&mut self, table: Oid, mut lock: TableLock) -> SqlResult<()> {
        // The two strongest modes keep out more than writers, so another fence does not replace them.
        let has_enough = match lock {
            TableLock::Exclusive | TableLock::AccessExclusive => false,
            _ => self.tx.fences.has(table),
        };
        if self.is_own(table) || has_enough || self.tx.fences.has_taken(table, lock) {
            return Ok(());
        }

        // Who has written to the table keeps out others that want it to stay as it is.
        if lock == TableLock::Share && self.tx.has_pinned(table, TableLock::RowExclusive) {
            lock = TableLock::ShareRowExclusive;
        }

        self.tx.fences.claim(table, lock);
        self.take_turn(table, lock).await?;

        // It does not have to wait for itself.
        if lock > TableLock::ShareUpdateExclusive {
            self.tx.pins.release(table);
        }
        self.drain(table, lock).await?;

        self.tx.fences.set_taken(table, lock);
        // Rows that others have committed meanwhile are to be seen.
        self.tx.txn.begin_statement(false);
        Ok(())
    }

    /// Takes a fence as soon as no other session keeps it out.
    async fn take_turn(&mut self, table: Oid, lock: TableLock) -> SqlResult<()> {
        let mut waiting = Waiting::new(self.shared);
        let (mut is_ahead, mut shown) = (false, None);
        while let Some(other) = self.try_fence(table, lock, is_ahead).await? {
            shown.get_or_insert_with(|| self.show_wait(table, lock));
            if self.locked.contains(&table) {
                // The other one goes on to lock the table too: run again, behind it.
                return Err(catalog_changed());
            }
            let looked = waiting.look(self.tx, table, other).await;

            // What a stronger lock waits for includes what keeps the others waiting.
            let may_pass = waiting.is_in_circle(&looked) && lock == TableLock::ShareUpdateExclusive;
            is_ahead = may_pass && pass(self.shared, self.tx, table, lock);
            if !(is_ahead || may_pass && waiting.tries_again().await) {
                looked?;
            }
        }
        Ok(())
    }

    /// Waits for transactions that have used the table in a way that a fence does not allow.
    async fn drain(&self, table: Oid, lock: TableLock) -> SqlResult<()> {
        let engine = &self.shared.engine;
        let to_sql = |error| errors::from_kv(error, &engine.catalog().current());
        let now = engine.client().now().await.map_err(to_sql)?;

        // A client that sees this wait may rely on its place in the queue. So the fence has to keep
        // out later statements of this node first.
        let loaded = engine.catalog().adopt(now, None).await;
        loaded.map_err(|error| errors::from_catalog(error, &engine.catalog().current()))?;
        let _shown = self.show_wait(table, lock);

        let drain = async {
            let announced = engine.catalog().announce(now, Some(Drain { table, lock })).await;
            announced.map_err(|error| errors::from_catalog(error, &engine.catalog().current()))
        };

        // The transactions that are waited for may in turn wait for this one.
        let begun = engine.clock().now();
        let limit = lock_timeout(self.shared);
        let mut drain = pin!(drain);
        let mut circles = 0;
        loop {
            let left = limit.map(|limit| limit.saturating_sub(engine.clock().now().since(begun)));
            let pause = left.map_or(LOOK_AFTER, |left| left.min(LOOK_AFTER));
            match select(drain.as_mut(), engine.clock().sleep(pause)).await {
                Either::Left((drained, _)) => return drained,
                Either::Right(_) if left == Some(pause) => return Err(timed_out()),
                Either::Right(_) => {
                    check_circle_again(engine, self.shared.session_id, &mut circles).await?;
                }
            }
        }
    }

    /// `pg_locks` and `pg_blocking_pids` show the wait until the answer is dropped.
    fn show_wait(&self, table: Oid, lock: TableLock) -> Wait {
        self.shared.transaction.wait_for(Awaited::Table(table, lock))
    }

    /// Fences a table that no other session knows yet. It keeps out none of them, so there is nothing to
    /// wait for.
    pub(in crate::ddl) async fn fence_own(&mut self, table: Oid) -> SqlResult<()> {
        let lock = TableLock::Definition;
        if self.tx.fences.has(table) {
            return Ok(());
        }

        self.tx.fences.claim(table, lock);
        if self.try_fence(table, lock, false).await?.is_some() {
            return Err(SqlError::internal("another session has locked a new table"));
        }
        self.tx.fences.set_taken(table, lock);
        Ok(())
    }

    /// Takes a fence that no other session keeps out; answers the one that does. `is_ahead`: the others
    /// only wait for the table.
    async fn try_fence(
        &self,
        table: Oid,
        lock: TableLock,
        is_ahead: bool,
    ) -> SqlResult<Option<FenceOwner>> {
        let engine = &self.shared.engine;
        let catalog = engine.catalog().current();
        let to_sql = |error| errors::from_kv(error, &catalog);

        // Other sessions have to see the fence long before this transaction commits.
        let mut txn = engine.client().begin(Isolation::ReadCommitted, false);
        let fence = Fence { owner: self.shared.fence_owner(), lock };
        let taken = fence::take(&mut txn, table, fence, is_ahead).await;
        if let Some(other) = taken.map_err(|e| errors::from_catalog(e, &catalog))? {
            txn.rollback().await;
            return Ok(Some(other));
        }
        let draw = engine.client().now().await.map_err(to_sql)?;
        changes::note(&mut txn, &CatalogChanges::default(), &[table], draw);
        if let Some(at) = txn.commit().await.map_err(to_sql)? {
            let settled = engine.catalog().settle(draw, at).await;
            settled.map_err(|error| errors::from_catalog(error, &catalog))?;
        }
        Ok(None)
    }
}
