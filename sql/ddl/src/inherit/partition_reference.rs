//! The foreign keys of a partitioned table hold for its partitions.

use super::reference::{KeyChange, drop_copies};
use crate::Ddl;
use crate::columns::{constraint_name, has_constraint};
use crate::names::free_name;
use crate::table_facts::joined_names;
use catalog::{ColumnId, ForeignKey, Oid, Table};
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    pub(super) async fn add_partition_key(
        &mut self,
        parent: &Arc<Table>,
        key: &ForeignKey,
        child: Oid,
    ) -> SqlResult<()> {
        // Rows that are written during the check would escape it.
        self.fence(child).await?;
        let old = self.lock_table(child).await?;
        let mut table = (*old).clone();

        // The same column may have another number in the partition.
        let columns = self.copies_of(&mut table, parent, &key.columns)?;
        let on_delete_columns = self.copies_of(&mut table, parent, &key.on_delete_columns)?;

        // A key that says the same becomes the counterpart. PostgreSQL 15 takes none that it would have to validate.
        let may_be_invalid = key.is_not_valid || self.view.version.is_18();
        let is_same = |own: &&mut ForeignKey| {
            says_same(own, key, &columns)
                && (may_be_invalid || own.is_not_enforced || !own.is_not_valid)
        };
        if let Some(own) = table.foreign_keys.iter_mut().find(is_same) {
            check_enforced_alike(key, own, &old)?;
            let is_unchecked = own.is_not_valid && !key.is_not_valid;
            own.parent = key.oid;
            let own = own.oid;
            drop_copies(&mut table, own);
            self.replace_table(&old, table).await?;
            return if is_unchecked {
                self.change_key(child, own, KeyChange::VALIDATE).await
            } else {
                Ok(())
            };
        }

        let name = match has_constraint(&table, &key.name) {
            true => self.derived_key_name(&table, key, &columns)?,
            false => key.name.clone(),
        };
        let (oid, parent) = (self.new_key_oid(&table, key.references).await?, key.oid);
        let own = ForeignKey {
            oid,
            name,
            columns,
            on_delete_columns,
            parent,
            trigger_oid: 0,
            renewed_oid: 0,
            ..key.clone()
        };
        table.foreign_keys.push(own.clone());

        // The referenced rows must not go while the references to them are looked at.
        self.fence_all_below(own.references, catalog::TableLock::ShareRowExclusive).await?;
        let table = self.replace_table(&old, table).await?;
        if own.is_not_valid { Ok(()) } else { self.validate_foreign_key(&table, &own).await }
    }

    /// The name of a foreign key over these columns that stands for `key`: `t_a_fkey1` in PostgreSQL 15, `key_1` in 18.
    pub(super) fn derived_key_name(
        &self,
        table: &Table,
        key: &ForeignKey,
        columns: &[ColumnId],
    ) -> SqlResult<String> {
        if !self.view.version.is_18() {
            return constraint_name(table, None, (&joined_names(table, columns, "_"), "fkey"));
        }

        let mut declared = key;
        while let Some(above) = table.foreign_keys.iter().find(|own| own.oid == declared.parent) {
            declared = above;
        }
        Ok(free_name((&declared.name, "", ""), |name| {
            name.ends_with('_') || has_constraint(table, name)
        }))
    }
}

fn check_enforced_alike(key: &ForeignKey, own: &ForeignKey, table: &Table) -> SqlResult<()> {
    if key.is_not_enforced == own.is_not_enforced {
        return Ok(());
    }
    let message = format!(
        "constraint \"{}\" enforceability conflicts with constraint \"{}\" on relation \"{}\"",
        key.name, own.name, table.name
    );
    Err(SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message))
}

/// Whether a key of a partition, with its own numbers for the columns, says the same as that of the
/// table above.
fn says_same(own: &ForeignKey, key: &ForeignKey, columns: &[ColumnId]) -> bool {
    let modes = |key: &ForeignKey| (key.is_deferrable, key.initially_deferred, key.match_full);
    own.parent == 0
        && own.has_period == key.has_period
        && modes(own) == modes(key)
        && own.columns == columns
        && own.references == key.references
        && own.referenced_columns == key.referenced_columns
        && (own.on_delete, own.on_update) == (key.on_delete, key.on_update)
}
