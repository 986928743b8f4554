//! The age of indexes and foreign keys: a key takes the oldest index, and older keys fire first.
//!
//! Some DDL makes them anew in PostgreSQL. Here they keep their OIDs, and note later ones.

use super::foreign_key::oldest_index;
use super::revalidate::{foreign_keys_on, ids_of};
use crate::Ddl;
use crate::alter_column::is_about;
use catalog::{CatalogSnapshot, ColumnId, ForeignKey, Index, Oid, Table};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use types::SqlResult;

/// A foreign key behind the OID of its table.
type TableKey = (Oid, ForeignKey);

impl Ddl<'_> {
    /// An OID that makes an index the youngest of its table.
    pub(crate) async fn new_index_oid(&mut self, table: &Table) -> SqlResult<Oid> {
        let last = table.indexes.iter().map(Index::creation_order).max();
        self.new_oid_in_after(table.schema, last).await
    }

    /// An OID by which a new key of `table` fires after all others that refer to `parent`.
    pub(crate) async fn new_key_oid(&mut self, table: &Table, parent: Oid) -> SqlResult<Oid> {
        let view = self.view();
        let own = table.foreign_keys.iter().filter(|key| key.references == parent);
        let others = keys_to(&view.catalog, parent).map(|(_, key)| key);
        let last = others.chain(own).map(ForeignKey::firing_order).max();
        self.new_oid_in_after(table.schema, last).await
    }

    /// Makes these indexes the youngest of their table, in this order.
    pub(crate) async fn make_youngest(
        &mut self,
        table: &mut Table,
        renewed: &[Oid],
    ) -> SqlResult<()> {
        let others = table.indexes.iter().filter(|own| !renewed.contains(&own.oid));
        let mut last = others.map(Index::creation_order).max().unwrap_or(0);

        for oid in renewed {
            let found = table.indexes.iter_mut().find(|own| own.oid == *oid);
            let Some(index) = found else { continue };
            if index.creation_order() <= last {
                index.renewed_oid = self.new_oid_after(last).await?;
            }
            last = index.creation_order();
        }
        Ok(())
    }

    /// Makes these keys fire after all others, in this order.
    pub(crate) async fn renew_triggers(&mut self, keys: Vec<TableKey>) -> SqlResult<()> {
        let renew = |key: &mut ForeignKey, oid| key.trigger_oid = oid;
        self.put_last(keys, ForeignKey::firing_order, renew).await
    }

    /// ALTER COLUMN TYPE makes the indexes on these columns anew, and then the foreign keys.
    pub(crate) async fn renew_constraints(
        &mut self,
        tables: &[Oid],
        changed: &[String],
    ) -> SqlResult<()> {
        for table in tables {
            let old = self.lock_table(*table).await?;
            let mut new = (*old).clone();
            self.make_youngest(&mut new, &rebuilt_indexes(&old, changed)).await?;
            if new.indexes != old.indexes {
                self.replace_table(&old, new).await?;
            }
        }

        let view = self.view();
        let mut keys = renewed_keys(&view.catalog, tables, changed);
        for end in keys.iter().flat_map(|(table, key)| [*table, key.references]).collect::<Vec<_>>()
        {
            self.fence_shared(end, catalog::TableLock::AccessExclusive).await?;
        }
        for (table, key) in keys.iter_mut().filter(|(_, key)| key.index != 0) {
            let Some(table) = view.catalog.table(*table) else { continue };
            key.index = renewed_index(&view.catalog, table, key).map_or(key.index, |own| own.oid);
        }
        keys.iter_mut().for_each(|(_, key)| key.trigger_oid = 0);
        let renew = |key: &mut ForeignKey, oid| key.renewed_oid = oid;
        self.put_last(keys, ForeignKey::creation_order, renew).await
    }

    /// Stores keys so that they follow all others to the same table. `renew` gives one a later place.
    async fn put_last(
        &mut self,
        keys: Vec<TableKey>,
        place: fn(&ForeignKey) -> Oid,
        renew: fn(&mut ForeignKey, Oid),
    ) -> SqlResult<()> {
        let view = self.view();
        let renewed: BTreeSet<Oid> = keys.iter().map(|(_, key)| key.oid).collect();
        let mut last_places = BTreeMap::new();
        let mut by_table: BTreeMap<Oid, BTreeMap<Oid, ForeignKey>> = BTreeMap::new();
        for (table, mut key) in keys {
            let last = last_places.entry(key.references).or_insert_with(|| {
                let all = keys_to(&view.catalog, key.references).map(|(_, other)| other);
                let others = all.filter(|other| !renewed.contains(&other.oid));
                others.map(ForeignKey::firing_order).max().unwrap_or(0)
            });
            if place(&key) <= *last {
                renew(&mut key, self.new_oid_after(*last).await?);
            }
            *last = place(&key);
            by_table.entry(table).or_default().insert(key.oid, key);
        }

        for (table, keys) in by_table {
            // Mostly all keys to a table are renewed together, which changes no descriptor.
            let differs = |own: &ForeignKey| keys.get(&own.oid).is_some_and(|new| new != own);
            if !view.catalog.table(table).is_some_and(|own| own.foreign_keys.iter().any(differs)) {
                continue;
            }
            let old = self.lock_table(table).await?;
            let mut new = (*old).clone();
            for own in &mut new.foreign_keys {
                if let Some(key) = keys.get(&own.oid) {
                    (own.index, own.trigger_oid, own.renewed_oid) =
                        (key.index, key.trigger_oid, key.renewed_oid);
                }
            }
            self.replace_table(&old, new).await?;
        }
        Ok(())
    }
}

/// The indexes on these columns as PostgreSQL rebuilds them: parts of a partitioned index, constraints, others.
fn rebuilt_indexes(table: &Table, changed: &[String]) -> Vec<Oid> {
    let ids = ids_of(table, changed);
    let mut found: Vec<_> = (table.indexes.iter())
        .filter_map(|index| {
            let column = ids.iter().position(|id| is_about(table, index, *id))?;
            let kind = (index.parent == 0, !index.is_constraint);
            Some((kind, column, index.creation_order(), index.oid))
        })
        .collect();
    found.sort_unstable();
    found.into_iter().map(|(.., oid)| oid).collect()
}

/// The foreign keys on these columns, in the order in which PostgreSQL makes them anew.
fn renewed_keys(catalog: &CatalogSnapshot, tables: &[Oid], changed: &[String]) -> Vec<TableKey> {
    let found = foreign_keys_on(catalog, tables, changed, |_, _| true);
    let oids: BTreeSet<Oid> = found.iter().map(|(_, key)| key.oid).collect();
    let (mut declared, mut derived): (Vec<_>, Vec<_>) =
        found.into_iter().partition(|(_, key)| !oids.contains(&key.parent));

    // It meets them table by table and column by column.
    let mut places: BTreeMap<Oid, usize> = tables.iter().copied().zip(0..).collect();
    let met_at = |(end, ids): (Oid, &Vec<ColumnId>)| {
        let column = ids_of(catalog.table(end)?, changed).iter().position(|id| ids.contains(id))?;
        Some((*places.get(&end)?, column))
    };
    declared.sort_by_cached_key(|(table, key)| {
        let ends = [(*table, &key.columns), (key.references, &key.referenced_columns)];
        (ends.into_iter().filter_map(met_at).min(), key.creation_order())
    });

    // It makes those of one table together, beginning with the altered tables.
    for (table, _) in &declared {
        let next = places.len();
        places.entry(*table).or_insert(next);
    }
    declared.sort_by_key(|(table, _)| places[table]);

    // Each is followed by the keys that stand for it in partitions, at either end.
    derived.sort_by_key(|(_, key)| key.creation_order());
    let mut below: BTreeMap<Oid, Vec<TableKey>> = BTreeMap::new();
    derived.into_iter().for_each(|own| below.entry(own.1.parent).or_default().push(own));
    let (mut out, mut waiting) = (Vec::new(), declared);
    waiting.reverse();
    while let Some(own) = waiting.pop() {
        waiting.extend(below.remove(&own.1.oid).into_iter().flatten().rev());
        out.push(own);
    }
    out
}

/// The index that a key of `table` takes when it is made anew.
fn renewed_index<'c>(
    catalog: &'c CatalogSnapshot,
    table: &Table,
    key: &ForeignKey,
) -> Option<&'c Index> {
    let parent = catalog.table(key.references)?;
    let Some(whole) = table.foreign_keys.iter().find(|own| own.oid == key.parent) else {
        return oldest_index(parent, key, |_| true);
    };

    // A copy for a partition takes that partition's part of the index.
    let whole = renewed_index(catalog, table, whole)?;
    parent.part_of(whole.oid)
}

/// The keys that refer to a table, each behind its own table.
pub(crate) fn keys_to(
    catalog: &CatalogSnapshot,
    parent: Oid,
) -> impl Iterator<Item = (&Arc<Table>, &ForeignKey)> {
    catalog.referencing_tables(parent).flat_map(move |table| {
        let keys = table.foreign_keys.iter().filter(move |key| key.references == parent);
        keys.map(move |key| (table, key))
    })
}
