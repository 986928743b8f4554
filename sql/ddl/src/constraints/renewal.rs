//! The age of foreign keys, which says when they act ([`ForeignKey::turn`]). Some DDL makes them anew in PostgreSQL.

use super::revalidate::{foreign_keys_on, ids_of};
use crate::Ddl;
use catalog::{CatalogSnapshot, ForeignKey, Oid, Table};
use std::collections::{BTreeMap, BTreeSet};
use types::SqlResult;

impl Ddl<'_> {
    /// An OID by which a new key of `table` acts after all others that refer to `parent`.
    pub(crate) async fn new_key_oid(&mut self, table: &Table, parent: Oid) -> SqlResult<Oid> {
        let view = self.view();
        let own = table.foreign_keys.iter().filter(|key| key.references == parent);
        let last = keys_to(&view.catalog, parent).chain(own).map(ForeignKey::turn).max();

        let oid = self.new_oid_in(table.schema).await?;
        match last {
            Some(last) if last > oid => self.new_oid_after(last).await,
            _ => Ok(oid),
        }
    }

    /// Makes these keys, each behind its table, act after all others and in this order.
    pub(crate) async fn renew_keys(&mut self, keys: Vec<(Oid, ForeignKey)>) -> SqlResult<()> {
        if !self.binds_constraints() {
            return Ok(());
        }
        let view = self.view();
        let renewed: BTreeSet<Oid> = keys.iter().map(|(_, key)| key.oid).collect();
        let mut last_turns = BTreeMap::new();
        for (table, key) in keys {
            let last = last_turns.entry(key.references).or_insert_with(|| {
                let all = keys_to(&view.catalog, key.references);
                let others = all.filter(|other| !renewed.contains(&other.oid));
                others.map(ForeignKey::turn).max().unwrap_or(0)
            });

            // Mostly all keys to a table are renewed together, which changes no descriptor.
            if key.turn() > *last {
                *last = key.turn();
                continue;
            }
            *last = self.new_oid_after(*last).await?;
            self.edit_key(table, key.oid, |own| own.renewal = *last).await?;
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
            found.sort_by_key(|(_, key)| key.turn());
            keys.extend(found.into_iter().filter(|(_, key)| seen.insert(key.oid)));
        }

        let family: BTreeSet<Oid> = tables.iter().copied().collect();
        for (table, key) in keys.iter().filter(|(_, key)| key.index != 0) {
            let Some(parent) = view.catalog.table(key.references) else { continue };
            let is_rebuilt = family.contains(&parent.oid)
                && ids_of(parent, changed).iter().any(|id| key.referenced_columns.contains(id));

            // It takes the oldest. Those of constraints are rebuilt first.
            let serving = parent.indexes.iter().filter(|index| index.serves(key));
            let oldest =
                serving.min_by_key(|index| (is_rebuilt && !index.is_constraint, index.oid));
            if let Some(index) = oldest.filter(|index| index.oid != key.index) {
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

/// The keys that act when rows of a table change.
fn keys_to(catalog: &CatalogSnapshot, parent: Oid) -> impl Iterator<Item = &ForeignKey> {
    let tables = catalog.referencing(parent).filter_map(|own| catalog.table(own.oid()));
    tables.flat_map(move |table| {
        table.foreign_keys.iter().filter(move |key| key.references == parent && table.acts_by(key))
    })
}
