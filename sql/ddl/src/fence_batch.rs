//! Fences several idle tables for the price of one.
//!
//! **A batch is granted whole and at once, or withdrawn.** PostgreSQL locks tables one after the other, so a transaction that
//! holds the first may still use the second. A batch that kept waiting for it would deadlock. So callers go on to fence each table,
//! which costs nothing where the batch was granted.

use super::Ddl;
use super::fence::reached_children;
use base::BoxFuture;
use catalog::{Drain, Fence, Oid, TableLock, changes, fence};
use futures::future::{Either, select};
use sql::locks::fence_wait::lock_timeout;
use std::collections::BTreeSet;
use std::time::Duration;
use txn::Isolation;
use types::SqlResult;

/// Bounds the calls that are under way to one node.
const TABLES_MAX: usize = 64;

/// The drains of a batch may take so long, beyond what the network and the disks explain.
const PATIENCE: Duration = Duration::from_millis(50);

impl Ddl<'_> {
    /// Tries to fence tables that the statement is about to fence in this order; with `is_deep` also those below them.
    #[inline(never)]
    pub(super) fn fence_together<'a>(
        &'a mut self,
        tables: &'a [Oid],
        lock: TableLock,
        is_deep: bool,
    ) -> BoxFuture<'a, SqlResult<()>> {
        Box::pin(async move {
            let tables = self.idle_tables(tables, lock, is_deep);
            for batch in tables.chunks(TABLES_MAX) {
                if batch.len() == 1 {
                    break;
                }
                batch.iter().for_each(|table| self.tx.fences.claim(*table, lock));
                if !self.fence_unlogged(batch, lock).await? {
                    if !self.try_batch(batch.to_vec(), lock).await? {
                        return self.tx.fences.withdraw(batch).await;
                    }

                    batch.iter().for_each(|table| self.tx.fences.set_drained(*table, lock));
                    // Rows that others have committed meanwhile are to be seen.
                    self.tx.txn.begin_statement(false);
                }
                for at in 0..batch.len() {
                    self.check_first_fenced(&batch[at..]).await?;
                }
            }
            Ok(())
        })
    }

    /// Those that need a fence, up to the first one that is known to be in use.
    fn idle_tables(&mut self, tables: &[Oid], lock: TableLock, is_deep: bool) -> Vec<Oid> {
        let view = self.view();
        let catalog = self.shared.engine.catalog();
        let mut open: Vec<Oid> = tables.iter().rev().copied().collect();
        let (mut seen, mut idle) = (BTreeSet::new(), Vec::new());

        while let Some(oid) = open.pop() {
            if view.catalog.object(oid).is_none() || !seen.insert(oid) {
                continue;
            }
            let table = view.catalog.table(oid);
            let below =
                table.filter(|_| is_deep).map_or(&[][..], |own| reached_children(own, lock));
            open.extend(below.iter().rev());
            if self.is_own(oid) || self.has_fenced(oid, lock) {
                continue;
            }

            // The tables above a partition come before it.
            let is_in_turn = table.is_none_or(|table| {
                !table.is_partition() || table.parents.iter().all(|above| seen.contains(above))
            });
            let is_used = self.tx.pins.on(oid).next().is_some()
                || self.tx.fences.locks_on(oid).next().is_some()
                || catalog.current().fences().get(&oid).is_some()
                || catalog.is_in_use(Drain { table: oid, lock });
            if !self.is_shared(oid) || !is_in_turn || is_used {
                break;
            }
            idle.push(oid);
        }
        idle
    }

    /// True if all fences are granted.
    async fn try_batch(&self, mut tables: Vec<Oid>, lock: TableLock) -> SqlResult<bool> {
        let engine = &self.shared.engine;
        let (begun, own) = (engine.clock().now(), Fence { owner: self.shared.fence_owner(), lock });
        self.fence_epoch()?;
        tables.sort_unstable();

        let mut txn = engine.client().begin(Isolation::ReadCommitted, false);
        let take = changes::draw_beside(engine.client(), fence::take_all(&mut txn, &tables, own));
        let (taken, draw) = take.await.map_err(|error| self.kv(error))?;
        if !taken.map_err(|error| self.catalog_error(error))? {
            txn.rollback().await;
            return Ok(false);
        }
        let at = self.commit_fences(txn, &tables, draw).await?;

        // An announcement takes about twice as long as that commit.
        let patience = PATIENCE + engine.clock().now().since(begun) * 4;
        let patience = patience.min(lock_timeout(self.shared).unwrap_or(patience));
        let drains: Vec<Drain> = tables.iter().map(|table| Drain { table: *table, lock }).collect();
        match select(engine.catalog().announce_drains(at, &drains), engine.clock().sleep(patience))
            .await
        {
            Either::Left((drained, _)) => drained.map_err(|error| self.catalog_error(error))?,
            Either::Right(_) => return Ok(false),
        }
        if self.meets_prepared(&drains).await? {
            return Ok(false);
        }

        // A transaction that was waited for may have taken a fence, which goes first.
        let catalog = engine.catalog().current();
        Ok(tables.iter().all(|table| fence::ahead_of(&catalog, *table, own).is_none()))
    }
}
