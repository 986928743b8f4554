//! The age of foreign keys, which says when they act ([`ForeignKey::firing_order`]). Some DDL makes them anew in PostgreSQL.

use super::foreign_key::oldest_index;
use super::revalidate::{foreign_keys_on, ids_of};
use crate::Ddl;
use catalog::{CatalogSnapshot, ForeignKey, Index, Oid, Table};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use types::SqlResult;

impl Ddl<'_> {
    /// An OID by which a new key of `table` acts after all others that refer to `parent`.
    pub(crate) async fn new_key_oid(&mut self, table: &Table, parent: Oid) -> SqlResult<Oid> {
        let view = self.view();
        let own = table.foreign_keys.iter().filter(|key| key.references == parent);
        let others = keys_to(&view.catalog, parent).map(|(_, key)| key);
        let last = others.chain(own).map(ForeignKey::firing_order).max();
        self.new_oid_in_after(table.schema, last).await
    }

    /// Makes these keys, each behind its table, act after all others and in this order.
    pub(crate) async fn renew_keys(&mut self, keys: Vec<(Oid, ForeignKey)>) -> SqlResult<()> {
        if !self.binds_constraints() {
            return Ok(());
        }
        let view = self.view();
        let renewed: BTreeSet<Oid> = keys.iter().map(|(_, key)| key.oid).collect();
        let mut last_keys = BTreeMap::new();
        for (table, key) in keys {
            let last = last_keys.entry(key.references).or_insert_with(|| {
                let all = keys_to(&view.catalog, key.references).map(|(_, other)| other);
                let others = all.filter(|other| !renewed.contains(&other.oid));
                others.map(ForeignKey::firing_order).max().unwrap_or(0)
            });

            // Mostly all keys to a table are renewed together, which changes no descriptor.
            if key.firing_order() > *last {
                *last = key.firing_order();
                continue;
            }
            *last = self.new_oid_after(*last).await?;
            self.edit_key(table, key.oid, |own| own.trigger_oid = *last).await?;
        }
        Ok(())
    }

    /// After ALTER COLUMN TYPE, the keys on these columns choose their index again, and act last.
    pub(crate) async fn renew_keys_on(
        &mut self,
        tables: &[Oid],
        changed: &[String],
    ) -> SqlResult<()> {
        let view = self.view();
        let (mut keys, mut seen) = (Vec::new(), BTreeSet::new());
        for column in changed.chunks(1) {
            let mut found = foreign_keys_on(&view.catalog, tables, column, |_, _| true);
            found.sort_by_key(|(_, key)| key.firing_order());
            keys.extend(found.into_iter().filter(|(_, key)| seen.insert(key.oid)));
        }

        let family: BTreeSet<Oid> = tables.iter().copied().collect();
        let is_rebuilt = |parent: &Table, key: &ForeignKey| {
            family.contains(&parent.oid)
                && ids_of(parent, changed).iter().any(|id| key.referenced_columns.contains(id))
        };
        for (table, key) in keys.iter().filter(|(_, key)| key.index != 0) {
            let Some(own) = view.catalog.table(*table) else { continue };
            let index = renewed_index(&view.catalog, own, key, &is_rebuilt);
            if let Some(index) = index.filter(|index| index.oid != key.index) {
                self.edit_key(*table, key.oid, |own| own.index = index.oid).await?;
            }
        }

        // They are made table by table, beginning with the altered ones.
        let mut places = BTreeMap::new();
        for table in tables.iter().chain(keys.iter().map(|(table, _)| table)) {
            let next = places.len();
            places.entry(*table).or_insert(next);
        }
        keys.retain(|(table, key)| view.catalog.table(*table).is_some_and(|own| own.acts_by(key)));
        keys.sort_by_key(|(table, _)| places[table]);
        self.renew_keys(keys).await
    }

    async fn edit_key(
        &mut self,
        table: Oid,
        key: Oid,
        edit: impl FnOnce(&mut ForeignKey),
    ) -> SqlResult<()> {
        let old = self.lock_table(table).await?;
        let mut new = (*old).clone();
        if let Some(own) = new.foreign_keys.iter_mut().find(|own| own.oid == key) {
            edit(own);
        }
        self.replace_table(&old, new).await.map(|_| ())
    }
}

/// The index that a key of `table` takes when it is made anew.
fn renewed_index<'c>(
    catalog: &'c CatalogSnapshot,
    table: &Table,
    key: &ForeignKey,
    is_rebuilt: &impl Fn(&Table, &ForeignKey) -> bool,
) -> Option<&'c Index> {
    let parent = catalog.table(key.references)?;

    // A copy for a partition takes that partition's part of the index.
    if let Some(whole) = table.foreign_keys.iter().find(|own| own.oid == key.parent) {
        let whole = renewed_index(catalog, table, whole, is_rebuilt)?;
        return parent.indexes.iter().find(|index| index.parent == whole.oid);
    }

    // Those of constraints are rebuilt first.
    let is_rebuilt = is_rebuilt(parent, key);
    oldest_index(parent, key, |index| !is_rebuilt || index.is_constraint)
        .or_else(|| oldest_index(parent, key, |_| true))
}

/// The keys that act when rows of a table change, each behind its table.
pub(crate) fn keys_to(
    catalog: &CatalogSnapshot,
    parent: Oid,
) -> impl Iterator<Item = (&Arc<Table>, &ForeignKey)> {
    catalog.referencing_tables(parent).flat_map(move |table| {
        let keys = table.foreign_keys.iter().filter(move |key| key.references == parent);
        keys.filter(|key| table.acts_by(key)).map(move |key| (table, key))
    })
}
