//! The foreign keys of a partitioned table hold for its partitions.

use super::reference::drop_copies;
use crate::Ddl;
use crate::columns::{constraint_name, has_constraint};
use crate::table_facts::joined_names;
use catalog::{ColumnId, ForeignKey, Oid, Table};
use std::sync::Arc;
use types::SqlResult;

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

        // A key that says the same, and holds for all rows, becomes the counterpart.
        let is_same = |own: &&mut ForeignKey| says_same(own, key, &columns);
        if let Some(own) = table.foreign_keys.iter_mut().find(is_same) {
            own.parent = key.oid;
            let own = own.oid;
            drop_copies(&mut table, own);
            return self.replace_table(&old, table).await.map(|_| ());
        }

        let name = free_name(&table, key, &columns)?;
        let (oid, parent) = (self.new_oid().await?, key.oid);
        let own = ForeignKey { oid, name, columns, on_delete_columns, parent, ..key.clone() };
        table.foreign_keys.push(own.clone());

        // The referenced rows must not go while the references to them are looked at.
        self.fence_all_below(own.references, catalog::TableLock::ShareRowExclusive).await?;
        let table = self.replace_table(&old, table).await?;
        self.validate_foreign_key(&table, &own).await
    }
}

/// The name of the key, or another one if the partition has a constraint of that name.
fn free_name(table: &Table, key: &ForeignKey, columns: &[ColumnId]) -> SqlResult<String> {
    if !has_constraint(table, &key.name) {
        return Ok(key.name.clone());
    }
    chosen_key_name(table, columns)
}

/// Whether a key of a partition, with its own numbers for the columns, says the same as that of the
/// table above, and holds for all rows.
fn says_same(own: &ForeignKey, key: &ForeignKey, columns: &[ColumnId]) -> bool {
    let modes = |key: &ForeignKey| (key.is_deferrable, key.initially_deferred, key.match_full);
    own.parent == 0
        && !own.is_not_valid
        && modes(own) == modes(key)
        && own.columns == columns
        && own.references == key.references
        && own.referenced_columns == key.referenced_columns
        && (own.on_delete, own.on_update) == (key.on_delete, key.on_update)
}

/// The name that PostgreSQL chooses for a foreign key over these columns: `t_a_b_fkey`.
pub(super) fn chosen_key_name(table: &Table, columns: &[ColumnId]) -> SqlResult<String> {
    constraint_name(table, None, (&joined_names(table, columns, "_"), "fkey"))
}
