//! Indexes and foreign keys of partitioned tables: each partition has its own, which belongs to that of the
//! table above.

mod add;
mod copy;
mod counterpart;
mod covers;

pub(in crate::ddl) use covers::check_covers_partition_key;

use super::reference::drop_with_copies;
use crate::ddl::Ddl;
use base::BoxFuture;
use catalog::{Oid, Table};
use std::sync::Arc;
use types::SqlResult;

impl Ddl<'_> {
    /// Gives a partition, and all below it, the indexes and foreign keys of the table above that it lacks. A new
    /// partition gets the indexes too that were made for the table above alone.
    pub(super) fn complete_partition<'a>(
        &'a mut self,
        parent: &'a Arc<Table>,
        child: Oid,
        is_new: bool,
    ) -> BoxFuture<'a, SqlResult<()>> {
        Box::pin(async move {
            for index in parent.indexes.iter().filter(|index| is_new || !index.lacks_partitions) {
                // Each step changes the descriptor, so it is read again.
                let old = self.lock_table(child).await?;
                if !old.indexes.iter().any(|own| own.parent == index.oid) {
                    self.add_partition_index(parent, index, child).await?;
                }
            }
            self.refer_to_partition(parent, child).await?;

            // A copy only stands for another key of the table, and the partition gets that one.
            for key in parent.foreign_keys.iter().filter(|key| !parent.is_copy_for_partition(key)) {
                let old = self.lock_table(child).await?;
                if !old.foreign_keys.iter().any(|own| own.parent == key.oid) {
                    self.add_partition_key(parent, key, child).await?;
                }
            }

            // A partition can have partitions, which need the same. Dropped ones are still in the list.
            let child = self.lock_table(child).await?;
            for below in child.children.iter().filter(|_| child.is_partitioned()) {
                if self.view().catalog.table(*below).is_some() {
                    self.complete_partition(&child, *below, is_new).await?;
                }
            }
            Ok(())
        })
    }

    /// Drops the indexes and foreign keys of a partition whose counterparts above are gone.
    pub(super) async fn follow_indexes(
        &mut self,
        before: &Table,
        after: &Table,
        child: Oid,
    ) -> SqlResult<()> {
        let is_gone = |oid: Oid| {
            before.indexes.iter().any(|index| index.oid == oid)
                && !after.indexes.iter().any(|index| index.oid == oid)
        };
        let table = self.lock_table(child).await?;
        for index in table.indexes.iter().filter(|index| is_gone(index.parent)) {
            self.remove_index(child, index.oid).await?;
        }

        let is_gone = |oid: Oid| {
            before.foreign_keys.iter().any(|key| key.oid == oid)
                && !after.foreign_keys.iter().any(|key| key.oid == oid)
        };
        if table.foreign_keys.iter().any(|key| is_gone(key.parent)) {
            // The removal of indexes has changed the descriptor.
            let old = self.lock_table(child).await?;
            let mut new = (*old).clone();
            let gone = new.foreign_keys.iter().filter(|key| is_gone(key.parent));
            for key in gone.map(|key| key.oid).collect::<Vec<_>>() {
                drop_with_copies(&mut new, key);
            }
            self.replace_table(&old, new).await?;
        }
        Ok(())
    }
}
