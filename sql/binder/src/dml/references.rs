//! Foreign keys that a write has to answer for.

use crate::Binder;
use plan::references::{ChildKey, ParentKey, PartitionedParent};
use schema::descriptor::{ColumnId, Table};
use std::sync::Arc;
use types::{SqlError, SqlResult};

impl Binder<'_> {
    /// The foreign keys of a table.
    pub(super) fn parent_keys(&mut self, table: &Table) -> SqlResult<Vec<ParentKey>> {
        let mut out = Vec::new();

        // A key that refers to a partitioned table has copies for its partitions. They add
        // nothing.
        for key in table.enforced_keys().filter(|key| !table.is_copy_for_partition(key)) {
            let Some(parent) = self.context.catalog.table_by_oid(key.references) else { continue };
            let partitions = self.partitioned_parent(&parent, &key.referenced_columns)?;
            let partitions = partitions.map(Arc::new);
            out.push(ParentKey { key: key.clone(), table: parent, partitions });
        }
        Ok(out)
    }

    /// The partitions of a referenced table; `None` if it has none.
    fn partitioned_parent(
        &mut self,
        table: &Arc<Table>,
        columns: &[ColumnId],
    ) -> SqlResult<Option<PartitionedParent>> {
        if !table.is_partitioned() {
            return Ok(None);
        }
        let tree = self.context.catalog.partition_tree(table)?;

        // A unique index includes the partition keys, so the values of a foreign key tell in which partition their row lies.
        let mut places = Vec::with_capacity(tree.keys.len());
        for fork in &tree.keys {
            let columns = same_columns(table, columns, fork)?;
            let parts = fork.partition_key.iter().flat_map(|key| &key.parts);
            let own: Option<Vec<usize>> =
                parts.map(|part| columns.iter().position(|id| *id == part.column)).collect();
            places.push(
                own.ok_or_else(|| SqlError::internal("a unique key lacks the partition key"))?,
            );
        }

        let columns = tree
            .shapes
            .iter()
            .map(|leaf| same_columns(table, columns, leaf))
            .collect::<SqlResult<_>>()?;
        Ok(Some(PartitionedParent { tree, places, columns }))
    }

    /// The foreign keys that refer to a table.
    pub(super) fn child_keys(&mut self, table: &Table) -> SqlResult<Vec<ChildKey>> {
        let mut out = Vec::new();
        for child in self.context.catalog.referencing(table.oid) {
            let refers = child.enforced_keys().filter(|key| key.references == table.oid);

            // The keys of partitions repeat that of the partitioned table.
            for key in refers.filter(|key| child.acts_by(key)) {
                // Tables that inherit from others have foreign keys of their own, partitions do not.
                let mut partitions = None;
                if child.is_partitioned() {
                    let tree = self.context.catalog.partition_tree(&child)?;
                    let columns =
                        tree.shapes.iter().map(|leaf| same_columns(&child, &key.columns, leaf));
                    partitions = Some((tree.clone(), columns.collect::<SqlResult<_>>()?));
                }
                out.push(ChildKey { key: key.clone(), table: child.clone(), partitions });
            }
        }

        // They act in the order in which they were made, as PostgreSQL's triggers do.
        out.sort_by_key(|child| child.key.oid);
        Ok(out)
    }
}

/// Columns of a table in a partition of it.
fn same_columns(
    table: &Table,
    columns: &[ColumnId],
    partition: &Table,
) -> SqlResult<Vec<ColumnId>> {
    if table.oid == partition.oid {
        return Ok(columns.to_vec());
    }
    let there = |id: &ColumnId| Some(partition.column_named(&table.column(*id)?.name)?.id);
    let found: Option<Vec<ColumnId>> = columns.iter().map(there).collect();
    found.ok_or_else(|| SqlError::internal("a partition lacks a column of a foreign key"))
}
