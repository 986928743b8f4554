//! Foreign keys that refer to partitioned tables. Such a key has a copy for each partition, as in PostgreSQL:
//! what is done to rows of the partition concerns the copy.
//!
//! ```text
//! fk_a_fkey  ──► pk
//! fk_a_fkey1 ──► pk1     fk_a_fkey2 ──► pk2 ◄── fk_a_fkey3 ──► pk2a
//! ```

use crate::Ddl;
use crate::constraints::keys_to;
use base::BoxFuture;
use catalog::{CatalogSnapshot, ForeignKey, Oid, Table, TableLock};
use grammar::ast::{AlterTableOperation, Deferral, TableConstraint};
use plan::partition::Partitions;
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

/// What changes in a foreign key.
#[derive(Clone, Copy)]
pub(crate) struct KeyChange {
    pub(crate) deferral: Option<Deferral>,
    pub(crate) is_enforced: Option<bool>,
    pub(crate) is_valid: Option<bool>,
}

impl KeyChange {
    pub(crate) const VALIDATE: KeyChange =
        KeyChange { deferral: None, is_enforced: None, is_valid: Some(true) };

    fn apply(self, key: &mut ForeignKey) {
        if let Some(deferral) = self.deferral {
            (key.is_deferrable, key.initially_deferred) =
                (deferral.is_deferrable, deferral.initially_deferred);
        }
        key.is_not_enforced = self.is_enforced.map_or(key.is_not_enforced, |now| !now);
        key.is_not_valid = self.is_valid.map_or(key.is_not_valid, |now| !now);
    }
}

impl Ddl<'_> {
    /// Gives a foreign key of a table its copies for all partitions of `parent`, the table that it refers to.
    pub(crate) async fn add_copies(
        &mut self,
        table: &mut Table,
        key: &ForeignKey,
        parent: &Table,
    ) -> SqlResult<()> {
        let view = self.view();
        let below = |key: &ForeignKey, table: &Table| -> SqlResult<Vec<_>> {
            let partitions = partitions(&view.catalog, table)?.into_iter().rev();
            Ok(partitions.map(|partition| (key.clone(), partition)).collect())
        };

        // The partitions of a partition come before the next one.
        let mut waiting = below(key, parent)?;
        while let Some((key, partition)) = waiting.pop() {
            let copy = self.copy_for(table, &key, &partition).await?;
            waiting.extend(below(&copy, &partition)?);
        }
        Ok(())
    }

    /// A foreign key of a partitioned table concerns all of its rows.
    pub(super) fn check_new_foreign_key(
        &mut self,
        table: &Table,
        operation: &AlterTableOperation,
        is_only: bool,
    ) -> SqlResult<()> {
        let AlterTableOperation::AddConstraint {
            constraint: TableConstraint::ForeignKey(key), ..
        } = operation
        else {
            return Ok(());
        };

        // Each partition gets a key of its own at once.
        if !table.is_partitioned() || !is_only {
            return Ok(());
        }

        let parent = self.find_referenced(&key.foreign_table)?;
        let tables = format!("\"{}\" referencing relation \"{}\"", table.name, parent.name);
        let message = format!("cannot use ONLY for foreign key on partitioned table {tables}");
        Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message))
    }

    /// Changes a foreign key and all that stand for it. The rows are checked where it becomes valid.
    pub(crate) fn change_key<'a>(
        &'a mut self,
        table: Oid,
        key: Oid,
        change: KeyChange,
    ) -> BoxFuture<'a, SqlResult<()>> {
        Box::pin(async move {
            self.fence_as(table, TableLock::ShareUpdateExclusive).await?;
            let old = self.lock_table(table).await?;
            let mut new = (*old).clone();
            change_with_copies(&mut new, key, change);

            // A copy refers to one partition, so it says nothing about the rows by itself.
            if let Some(at) =
                old.foreign_keys.iter().position(|own| own.oid == key && own.is_not_valid)
                && change.is_valid == Some(true)
                && !old.is_copy_for_partition(&old.foreign_keys[at])
            {
                self.validate_foreign_key(&old, &new.foreign_keys[at]).await?;
            }
            self.replace_table(&old, new).await?;

            // Those of partitions belong to it too.
            let view = self.view();
            for child in view.catalog.children(&old) {
                let own = child.foreign_keys.iter().find(|own| own.parent == key);
                if let Some(own) = own {
                    self.change_key(child.oid, own.oid, change).await?;
                }
            }
            Ok(())
        })
    }

    /// Adds the copy of a foreign key for one partition.
    async fn copy_for(
        &mut self,
        table: &mut Table,
        key: &ForeignKey,
        partition: &Table,
    ) -> SqlResult<ForeignKey> {
        let view = self.view();
        let lost = || SqlError::internal("a partition lacks a referenced column");
        let parent = view.catalog.table(key.references).ok_or_else(lost)?;

        // Columns may have other numbers in the partition, but they have the same names.
        let mut referenced_columns = Vec::with_capacity(key.referenced_columns.len());
        for column in &key.referenced_columns {
            let name = parent.column(*column).map_or("", |column| &column.name);
            referenced_columns.push(partition.column_named(name).ok_or_else(lost)?.id);
        }

        // Each copy has a name of its own, as in PostgreSQL.
        let name = self.derived_key_name(table, key, &key.columns)?;
        let oid = self.new_key_oid(table, partition.oid).await?;
        let (references, parent) = (partition.oid, key.oid);
        let below = partition.part_of(key.index).filter(|_| key.index != 0);
        let index = below.map_or(0, |own| own.oid);
        let copy = ForeignKey {
            oid,
            name,
            references,
            referenced_columns,
            parent,
            index,
            trigger_oid: 0,
            renewed_oid: 0,
            ..key.clone()
        };
        table.foreign_keys.push(copy.clone());
        Ok(copy)
    }

    /// Makes all foreign keys that refer to a partitioned table refer to its new partition too.
    pub(super) async fn refer_to_partition(
        &mut self,
        parent: &Table,
        partition: Oid,
    ) -> SqlResult<()> {
        let view = self.view();
        let Some(partition) = view.catalog.table(partition).cloned() else { return Ok(()) };
        for (table, key) in referring(&view.catalog, parent.oid) {
            let is_known =
                |other: &ForeignKey| other.parent == key.oid && other.references == partition.oid;
            if table.foreign_keys.iter().any(is_known) {
                continue;
            }

            // A table may have several such keys: each change starts from the one before.
            let old = self.lock_table(table.oid).await?;
            let mut new = (*old).clone();
            let copy = self.copy_for(&mut new, &key, &partition).await?;
            self.add_copies(&mut new, &copy, &partition).await?;
            self.replace_table(&old, new).await?;
        }
        Ok(())
    }

    /// A table that was a partition has foreign keys of its own now: they need their copies. Answers both.
    pub(super) async fn free_foreign_keys(
        &mut self,
        table: &mut Table,
    ) -> SqlResult<Vec<(Oid, ForeignKey)>> {
        let (view, mut freed) = (self.view(), Vec::new());

        // PostgreSQL makes their triggers now, in the order of their names.
        let mut places: Vec<usize> = (0..table.foreign_keys.len()).collect();
        places.sort_by_key(|at| &table.foreign_keys[*at].name);
        for at in places {
            let key = table.foreign_keys[at].clone();
            if key.parent == 0 || table.is_copy_for_partition(&key) {
                continue;
            }
            table.foreign_keys[at].parent = 0;
            freed.push((table.oid, table.foreign_keys[at].clone()));
            let parent = view.catalog.table(key.references).cloned();
            if let Some(parent) = parent.filter(|parent| parent.is_partitioned()) {
                let (key, first) = (table.foreign_keys[at].clone(), table.foreign_keys.len());
                self.add_copies(table, &key, &parent).await?;
                freed
                    .extend(table.foreign_keys[first..].iter().map(|own| (table.oid, own.clone())));
            }
        }
        Ok(freed)
    }
}

/// Copies may have copies for partitions further below, so the list grows while it is read.
fn change_with_copies(table: &mut Table, key: Oid, change: KeyChange) {
    let mut changed = vec![key];
    let mut at = 0;
    while let Some(key) = changed.get(at).copied() {
        at += 1;
        for other in table.foreign_keys.iter_mut() {
            if other.oid == key {
                change.apply(other);
            } else if other.parent == key {
                changed.push(other.oid);
            }
        }
    }
}

/// Drops a foreign key together with its copies.
pub(crate) fn drop_with_copies(table: &mut Table, key: Oid) {
    table.foreign_keys.retain(|other| other.oid != key);
    drop_copies(table, key);
}

/// Drops the copies of a foreign key.
pub(super) fn drop_copies(table: &mut Table, key: Oid) {
    let mut waiting = vec![key];
    while let Some(key) = waiting.pop() {
        let copies = table.foreign_keys.iter().filter(|copy| copy.parent == key);
        waiting.extend(copies.map(|copy| copy.oid));
        table.foreign_keys.retain(|copy| copy.parent != key);
    }
}

/// The foreign keys by which other tables follow a table, with these tables. They are in the order in which they act.
pub(super) fn referring(catalog: &CatalogSnapshot, table: Oid) -> Vec<(Arc<Table>, ForeignKey)> {
    let acting = keys_to(catalog, table).filter(|(other, key)| other.acts_by(key));
    let mut out: Vec<_> = acting.map(|(other, key)| (other.clone(), key.clone())).collect();
    out.sort_by_key(|(_, key)| key.firing_order());
    out
}

/// The partitions of a table in the order of what they hold.
fn partitions(catalog: &CatalogSnapshot, table: &Table) -> SqlResult<Vec<Arc<Table>>> {
    let children: Vec<Arc<Table>> = catalog.children(table).cloned().collect();
    let Some(partitions) = Partitions::of(table, &children)? else { return Ok(Vec::new()) };
    Ok(partitions.in_order().into_iter().map(|place| children[place].clone()).collect())
}
