//! Partitions and children become tables of their own.

use super::check_partitioned;
use crate::ddl::Ddl;
use crate::ddl::related::{children_of, parents_of};
use crate::ddl::table_facts::is_default_partition;
use catalog::{Oid, Table};
use sqlparser::ast::{DetachPartitionMode, ObjectName};
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    /// `ALTER TABLE parent DETACH PARTITION name`.
    pub(in crate::ddl) async fn detach_partition(
        &mut self,
        parent: Oid,
        name: &ObjectName,
        mode: Option<&DetachPartitionMode>,
    ) -> SqlResult<()> {
        let state = sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE;
        let parent = self.lock_table(parent).await?;
        check_partitioned(&parent)?;
        if mode == Some(&DetachPartitionMode::Concurrently) {
            let view = self.view();

            // A detach changes the bounds of the default partition, which needs a lock.
            let mut partitions = children_of(&view.catalog, &parent);
            if partitions.any(|partition| is_default_partition(partition)) {
                let message =
                    "cannot detach partitions concurrently when a default partition exists";
                return Err(SqlError::new(state, message));
            }
        }

        let child = self.find_table(name)?;
        if !child.is_partition() || !child.parents.contains(&parent.oid) {
            let message = format!(
                "relation \"{}\" is not a partition of relation \"{}\"",
                child.name, parent.name
            );
            return Err(SqlError::new(sqlstate::UNDEFINED_TABLE, message));
        }

        // CONCURRENTLY is done at once, so that nothing is ever left to be completed.
        if mode == Some(&DetachPartitionMode::Finalize) {
            let message = format!("cannot complete detaching partition \"{}\"", child.name);
            return Err(
                SqlError::new(state, message).with_detail("There's no pending concurrent detach.")
            );
        }
        self.leave(&parent, child.oid).await
    }

    /// Makes a child a table of its own.
    pub(in crate::ddl::inherit) async fn leave(
        &mut self,
        parent: &Arc<Table>,
        child: Oid,
    ) -> SqlResult<()> {
        // Other sessions may be writing rows to the table by way of its parent.
        self.fence(child).await?;
        let old = self.lock_table(child).await?;
        if old.is_partition() {
            self.forget_partition(&old).await?;
        }
        let old = self.lock_table(child).await?;
        let mut new = (*old).clone();
        new.parents.retain(|oid| *oid != parent.oid);
        new.bound = None;

        // The table still inherits what it has from another parent.
        let view = self.view();
        let others: Vec<&Arc<Table>> = parents_of(&view.catalog, &new).collect();
        for column in &mut new.columns {
            column.is_inherited &= others.iter().any(|o| o.column_named(&column.name).is_some());
        }
        for check in &mut new.checks {
            let is_same = |known: &catalog::Check| known.name == check.name && !known.no_inherit;
            check.is_inherited &= others.iter().any(|other| other.checks.iter().any(is_same));
        }

        // The indexes stay, as the table's own.
        new.indexes.iter_mut().for_each(|index| index.parent = 0);
        self.free_foreign_keys(&mut new).await?;
        self.replace_table(&old, new).await?;

        let old = self.lock_table(parent.oid).await?;
        let mut new = (*old).clone();
        new.children.retain(|oid| *oid != child);
        self.forget_dropped(&mut new);
        self.replace_table(&old, new).await.map(|_| ())
    }
}
