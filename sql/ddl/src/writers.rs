//! Which changes of a table keep other writers out until the transaction ends, as PostgreSQL's locks do.
//!
//! A writer that does not know the change would miss a new trigger or a new foreign key, or write to a table that is
//! about to be replaced.

use super::Ddl;
use catalog::{Oid, Table, TableKind, TableLock};
use grammar::ast::{AlterTableOperation, StorageChange, TableConstraint};
use sql::common::names::fold;
use types::SqlResult;

impl Ddl<'_> {
    /// Waits for the transactions that this lock conflicts with, and keeps others out until this one ends.
    pub(super) async fn keep_writers_out(
        &mut self,
        table: &Table,
        lock: TableLock,
    ) -> SqlResult<()> {
        // No other session can write to a temporary table.
        match table.kind {
            TableKind::Ordinary => self.fence_as(table.oid, lock).await,
            _ => Ok(()),
        }
    }

    /// Saves requests ahead of [`Ddl::keep_writers_out_below`] for each of these tables.
    pub(super) async fn keep_writers_out_together(
        &mut self,
        tables: &[Oid],
        lock: TableLock,
    ) -> SqlResult<()> {
        let view = self.view();
        let tables: Vec<Oid> =
            tables.iter().copied().filter(|oid| view.catalog.table(*oid).is_some()).collect();
        self.fence_together(&tables, lock, true).await
    }

    /// The table that a new foreign key will fence, unless it fails before that.
    pub(super) fn referenced_by(
        &mut self,
        table: &Table,
        constraint: &TableConstraint,
    ) -> Option<Oid> {
        let TableConstraint::ForeignKey(key) = constraint else { return None };
        let (parent, is_self) = self.referenced_table(table, &key.foreign_table).ok()?;
        (!is_self && self.need_references(&parent, key).is_ok()).then_some(parent.oid)
    }

    /// [`Ddl::keep_writers_out`] for a table and those below it that the lock reaches.
    pub(super) async fn keep_writers_out_below(
        &mut self,
        table: &Table,
        lock: TableLock,
    ) -> SqlResult<()> {
        match table.kind {
            TableKind::Ordinary => self.fence_all_below(table.oid, lock).await,
            _ => Ok(()),
        }
    }
}

/// The lock that PostgreSQL takes on the table for an operation of ALTER TABLE.
pub(super) fn lock_for(operation: &AlterTableOperation) -> TableLock {
    use AlterTableOperation as Op;
    match operation {
        Op::Storage(StorageChange::Storage(..) | StorageChange::Compression(..)) => {
            TableLock::AccessExclusive
        }
        // New rows are held to the constraint already.
        Op::ValidateConstraint(_)
        // These take stronger locks when their part of the work begins.
        | Op::AttachPartition { .. }
        | Op::DetachPartition { .. }
        // SET STATISTICS, CLUSTER ON and the like.
        | Op::Storage(_)
        | Op::SetOptions(_)
        | Op::ResetOptions(_) => TableLock::ShareUpdateExclusive,
        Op::AddConstraint { constraint: TableConstraint::ForeignKey(_), .. }
        | Op::FireTrigger(..) => TableLock::ShareRowExclusive,
        _ => TableLock::AccessExclusive,
    }
}

/// Operations of ALTER TABLE that concern only the table that it names.
pub(super) fn leaves_children_alone(operation: &AlterTableOperation) -> bool {
    use AlterTableOperation as Op;
    matches!(
        operation,
        Op::Rename(_)
            | Op::OwnerTo(_)
            | Op::SetTablespace(_)
            | Op::SetLogged(_)
            | Op::Nothing(_)
            | Op::Storage(StorageChange::Compression(..))
            | Op::RowSecurity(_)
            | Op::ForceRowSecurity(_)
            | Op::ReplicaIdentity(_)
            | Op::FireRule(..)
    )
}

/// True if it adds or drops a constraint that only partitions inherit. A new primary key passes on NOT NULL.
pub(super) fn changes_own_key(table: &Table, operation: &AlterTableOperation) -> bool {
    use AlterTableOperation as Op;
    use TableConstraint::{Exclude, ForeignKey, Unique};
    match operation {
        _ if table.is_partitioned() => false,
        Op::AddConstraint { constraint: Unique(_) | Exclude(_) | ForeignKey(_), .. } => true,
        Op::DropConstraint { name, .. } => {
            let name = fold(name);
            table.indexes.iter().any(|own| own.is_constraint && own.name == name)
                || table.foreign_keys.iter().any(|own| own.name == name)
        }
        _ => false,
    }
}
