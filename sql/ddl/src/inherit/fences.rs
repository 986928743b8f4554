//! What DDL on a partition means for the tables above it.

use crate::Ddl;
use crate::table_facts::is_default_partition;
use catalog::{Fence, Oid, Table, TableLock};
use futures::future::{Either, select};
use std::pin::pin;
use std::time::Duration;
use types::SqlResult;

/// How long DETACH CONCURRENTLY waits for a table while it holds another, beyond what the network explains. A writer in a
/// cycle with it holds out for longer.
const DETACH_PATIENCE: Duration = Duration::from_millis(150);

impl Ddl<'_> {
    /// As in PostgreSQL, DROP and DETACH keep others out of the whole table: another partition may take over the rows.
    pub(crate) async fn fence_ancestors(&mut self, partition: &Table) -> SqlResult<()> {
        let tables: Vec<Oid> =
            self.view().catalog.partition_ancestors(partition).map(|table| table.oid).collect();
        for table in tables.into_iter().rev() {
            self.fence_as(table, TableLock::AccessExclusive).await?;
        }

        // The default partition gains the keys.
        let view = self.view();
        let default: Option<Oid> =
            view.catalog.partition_ancestors(partition).next().and_then(|parent| {
                let mut siblings = view.catalog.children(parent);
                siblings.find(|own| is_default_partition(own)).map(|own| own.oid)
            });
        match default {
            Some(default) => self.fence_as(default, TableLock::AccessExclusive).await,
            None => Ok(()),
        }
    }

    /// Before a table gains or loses a child. Its writers go on, but other DDL waits, and readers look for the change.
    pub(crate) async fn fence_parent(&mut self, parent: Oid) -> SqlResult<()> {
        self.fence_as(parent, TableLock::ShareUpdateExclusive).await
    }

    /// The locks of DETACH PARTITION, in PostgreSQL's order.
    pub(crate) async fn fence_for_detach(
        &mut self,
        parent: &Table,
        partition: &Table,
        is_concurrent: bool,
    ) -> SqlResult<()> {
        // Writers of a referenced table rely on the bounds to find the referencing rows.
        let keys = parent.enforced_keys().filter(|key| !parent.is_copy_for_partition(key));
        let mut wanted = vec![(partition.oid, TableLock::AccessExclusive)];
        wanted.extend(keys.map(|key| (key.references, TableLock::ShareRowExclusive)));
        if is_concurrent {
            return self.fence_beside_writers(parent.oid, wanted).await;
        }

        self.fence_ancestors(partition).await?;
        for (table, lock) in wanted {
            self.fence_all_below(table, lock).await?;
        }
        Ok(())
    }

    /// Writers of the parent go on, and may take these tables in any order. So only the first is awaited for long. If another
    /// stays in use, all are given up, and that one comes first.
    async fn fence_beside_writers(
        &mut self,
        parent: Oid,
        mut wanted: Vec<(Oid, TableLock)>,
    ) -> SqlResult<()> {
        let clock = self.shared.engine.clock().clone();
        let begun = clock.now();
        self.fence_parent(parent).await?;
        let patience = DETACH_PATIENCE + clock.now().since(begun) * 2;
        let held = self.tx.held_locks();

        // As in PostgreSQL, no query of the parent queues up while the partition's present users are awaited.
        if let Some(&(partition, lock)) = wanted.first()
            && self.tx.locks_on(partition).is_empty()
        {
            self.drain(partition, lock).await?;
        }

        let mut at = 0;
        while let Some((table, lock)) = wanted.get(at).copied() {
            let is_granted = {
                let fenced = pin!(self.fence_all_below(table, lock));
                match at {
                    0 => fenced.await.map(|()| true)?,
                    _ => match select(fenced, clock.sleep(patience)).await {
                        Either::Left((fenced, _)) => fenced.map(|()| true)?,
                        Either::Right(_) => false,
                    },
                }
            };
            if is_granted {
                at += 1;
            } else {
                self.tx.fences.retain(&held).await?;
                wanted[..=std::mem::take(&mut at)].rotate_right(1);
            }
        }
        Ok(())
    }

    /// True if the statement has locked the descriptor of an ancestor that another session has fenced.
    pub(crate) fn blocks_ddl_above(&self, partition: Oid) -> bool {
        let catalog = self.shared.engine.catalog().current();
        let own = Fence { owner: self.shared.fence_owner(), lock: TableLock::AccessExclusive };
        let mut ancestors = catalog
            .table(partition)
            .into_iter()
            .flat_map(|table| catalog.partition_ancestors(table));
        ancestors.any(|above| {
            self.locked.contains(&above.oid)
                && !self.tx.fences.has(above.oid)
                && catalog.in_the_way(above.oid, own).is_some()
        })
    }
}
