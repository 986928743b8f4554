//! Constraints are checked again when DDL has given their columns other values.

use crate::Ddl;
use crate::alter_column::is_about;
use crate::related::tables_needing;
use catalog::{CatalogSnapshot, ColumnId, ForeignKey, Oid, Table, TableLock};
use sql::deparse::partition_text::ancestors;
use sql::resolve::stored::columns_in;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use types::SqlResult;

impl Ddl<'_> {
    pub(crate) async fn revalidate_checks(
        &mut self,
        table: &Arc<Table>,
        changed: &[ColumnId],
    ) -> SqlResult<()> {
        for check in table.checks.iter().filter(|check| !check.is_not_valid) {
            if columns_in(&check.expr, table).iter().any(|id| changed.contains(id)) {
                self.validate_check(table, Some(check)).await?;
            }
        }
        Ok(())
    }

    /// The constraints between rows that a rewrite does not check. All of the tables have to be rewritten first.
    pub(crate) async fn revalidate_keys(
        &mut self,
        tables: &[Oid],
        changed: &[String],
    ) -> SqlResult<()> {
        for oid in tables {
            let table = self.lock_table(*oid).await?;
            self.revalidate_indexes(&table, changed).await?;
        }
        self.revalidate_foreign_keys(tables, changed).await
    }

    pub(crate) async fn revalidate_foreign_keys(
        &mut self,
        tables: &[Oid],
        changed: &[String],
    ) -> SqlResult<()> {
        let view = self.view();
        let is_checked = |table: &Table, key: &ForeignKey| {
            !key.is_not_valid && !table.is_copy_for_partition(key)
        };
        for (table, key) in foreign_keys_on(&view.catalog, tables, changed, is_checked) {
            // The referenced rows must not go while the references to them are looked at.
            self.fence_all_below(key.references, TableLock::ShareRowExclusive).await?;
            if let Some(table) = view.catalog.table(table) {
                self.validate_foreign_key(table, &key).await?;
            }
        }
        Ok(())
    }

    async fn revalidate_indexes(&mut self, table: &Table, changed: &[String]) -> SqlResult<()> {
        let changed = ids_of(table, changed);
        for index in &table.indexes {
            if !changed.iter().any(|id| is_about(table, index, *id)) {
                continue;
            }

            if index.is_exclusion() {
                self.forbid_conflicts(table, index).await?;
            } else if index.is_deferrable && !table.is_partitioned() {
                self.forbid_duplicates(table, index).await?;
            }
        }
        Ok(())
    }
}

pub(super) fn ids_of(table: &Table, names: &[String]) -> Vec<ColumnId> {
    names.iter().filter_map(|name| Some(table.column_named(name)?.id)).collect()
}

/// The wanted foreign keys that have one of these columns at either end, each behind its table.
pub(super) fn foreign_keys_on(
    catalog: &CatalogSnapshot,
    tables: &[Oid],
    columns: &[String],
    is_wanted: impl Fn(&Table, &ForeignKey) -> bool,
) -> Vec<(Oid, ForeignKey)> {
    // A partition is also referred to by way of the tables above it.
    let mut ends = BTreeSet::new();
    for table in tables.iter().filter_map(|oid| catalog.table(*oid)) {
        ends.extend(ancestors(catalog, table).iter().map(|own| own.oid));
    }

    let mut found = BTreeMap::new();
    for table in ends.into_iter().filter_map(|oid| catalog.table(oid)) {
        let ids = ids_of(table, columns);
        let is_changed =
            |end: Oid, own: &[ColumnId]| end == table.oid && own.iter().any(|id| ids.contains(id));
        for owner in tables_needing(catalog, table.oid).chain([&**table]) {
            for key in owner.foreign_keys.iter().filter(|key| is_wanted(owner, key)) {
                if is_changed(owner.oid, &key.columns)
                    || is_changed(key.references, &key.referenced_columns)
                {
                    found.insert(key.oid, (owner.oid, key.clone()));
                }
            }
        }
    }
    found.into_values().collect()
}
