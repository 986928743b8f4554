//! The order in which the foreign keys that refer to a table act ([`ForeignKey::turn`]).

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
            let old = self.lock_table(table).await?;
            let mut new = (*old).clone();
            if let Some(own) = new.foreign_keys.iter_mut().find(|own| own.oid == key.oid) {
                own.renewal = *last;
            }
            self.replace_table(&old, new).await?;
        }
        Ok(())
    }
}

/// The keys that act when rows of a table change.
fn keys_to(catalog: &CatalogSnapshot, parent: Oid) -> impl Iterator<Item = &ForeignKey> {
    let tables = catalog.referencing(parent).filter_map(|own| catalog.table(own.oid()));
    tables.flat_map(move |table| {
        table.foreign_keys.iter().filter(move |key| key.references == parent && table.acts_by(key))
    })
}
