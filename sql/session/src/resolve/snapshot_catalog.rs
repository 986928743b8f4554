//! The catalog for statements whose snapshot is older than some DDL.
//!
//! They get the newest catalog, except for storage that their snapshot does not see. A younger index serves writes alone. A table
//! whose rows have moved is *superseded*: it is there as it was, and can only be read.

use crate::transaction::Transaction;
use base::Timestamp;
use base::layout::PRIMARY_INDEX;
use catalog::{
    Catalog, CatalogSnapshot, Descriptor, Index, IndexState, Object, Oid, Table, TableKind,
};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use txn::Isolation;

/// Versions that no committed table has, so that no shared plan fits.
const WITHOUT_YOUNG_INDEXES: u64 = 0;
const SUPERSEDED: u64 = u64::MAX;

type Tables = BTreeMap<Oid, Arc<Table>>;

/// True for a table as it was before its rows moved.
pub(crate) fn is_superseded(table: &Table) -> bool {
    table.version == SUPERSEDED
}

/// True if all that a plan can read of a table is complete under another descriptor of it.
pub fn has_storage_of(other: &Table, planned: &Table) -> bool {
    other.storage_id == planned.storage_id
        && (planned.has_former_key || !other.has_former_key)
        && !planned.indexes.iter().any(|index| is_missing_in(other, index))
}

fn is_missing_in(other: &Table, index: &Index) -> bool {
    index.id != PRIMARY_INDEX
        && index.is_readable()
        && !other.index(index.id).is_some_and(Index::is_readable)
}

/// The catalog for a snapshot at this time; `None` if `now` will do.
pub(super) fn fit(
    catalog: &Catalog,
    now: &CatalogSnapshot,
    transaction: &Transaction,
    at: Timestamp,
) -> Option<CatalogSnapshot> {
    let earlier = earlier_tables(catalog, now, transaction, at);
    let mut fitted = BTreeMap::new();
    for then in earlier.values() {
        let table = now.table(then.oid).and_then(|table| without_young_indexes(table, then));
        fitted.extend(table.map(|table| (table.oid, table)));
    }

    // The descriptors of partitions and their parents fit only each other, and rows are written by way of the parents.
    let mut seen = BTreeSet::new();
    for then in earlier.values().filter(|then| has_moved(then, now, transaction)) {
        let family = family(then.oid, &earlier, now, &mut seen);
        let can_go_back = |then: &&Table| {
            !transaction.changes.has_changed(then.oid)
                && now.table(then.oid).is_none_or(|now| has_same_protection(then, now))
        };
        if family.iter().all(can_go_back) {
            fitted.extend(family.iter().map(|then| (then.oid, superseded(then, now, transaction))));
        }
    }

    let changes: BTreeMap<Oid, Option<Descriptor>> =
        fitted.into_iter().map(|(oid, table)| (oid, Some(table.into()))).collect();
    (!changes.is_empty()).then(|| now.with_changes(&changes))
}

/// The tables that differ between `now` and a snapshot, as they were there.
fn earlier_tables(
    catalog: &Catalog,
    now: &CatalogSnapshot,
    transaction: &Transaction,
    at: Timestamp,
) -> Tables {
    let mut earlier: Tables = match transaction.stored.catalog_at(at) {
        Some(exact) => {
            let changed = exact.changed_since(now).filter_map(Table::of);
            let shared = changed.filter(|table| table.kind == TableKind::Ordinary);
            shared.map(|table| (table.oid, table.clone())).collect()
        }
        None => catalog.earlier_tables(at),
    };

    // The transaction builds its own indexes from the newest rows, too.
    if transaction.isolation != Isolation::ReadCommitted && !transaction.changes.is_empty() {
        let committed = catalog.current();
        for table in
            transaction.changes.changed().into_iter().filter_map(|oid| committed.table(oid))
        {
            earlier.entry(table.oid).or_insert_with(|| table.clone());
        }
    }
    earlier
}

fn without_young_indexes(now: &Table, then: &Table) -> Option<Table> {
    now.indexes.iter().find(|index| is_missing_in(then, index))?;
    let mut table = now.clone();
    for index in table.indexes.iter_mut().filter(|index| is_missing_in(then, index)) {
        index.state = IndexState::WriteOnly;
    }
    table.header.version = WITHOUT_YOUNG_INDEXES;
    Some(table)
}

/// True if the snapshot's rows of a table are not where `now` would look for them.
fn has_moved(then: &Table, now: &CatalogSnapshot, transaction: &Transaction) -> bool {
    let Some(table) = now.table(then.oid) else {
        let mut ancestors = now.partition_ancestors(then);
        return is_used(then, transaction) || ancestors.any(|above| is_used(above, transaction));
    };

    // As in PostgreSQL, TRUNCATE empties a table for older snapshots too.
    let is_rewritten = table.storage_id != then.storage_id && table.truncations <= then.truncations;
    let children: BTreeSet<&Oid> = table.children.iter().collect();
    is_rewritten
        || then.children.iter().any(|child| !children.contains(child))
        || is_displaced(then, now, transaction)
}

/// In PostgreSQL, DDL on such a table would have waited for the transaction.
fn is_used(table: &Table, transaction: &Transaction) -> bool {
    transaction.pins.on(table.oid).next().is_some()
}

/// True if the name by which the transaction has read a table belongs to another relation now.
fn is_displaced(then: &Table, now: &CatalogSnapshot, transaction: &Transaction) -> bool {
    now.relation(then.schema, &then.name).is_some_and(|named| named.oid() != then.oid)
        && is_used(then, transaction)
}

/// A table with all that inheritance connected it to at the snapshot, except those that are `seen` already.
fn family<'a>(
    table: Oid,
    earlier: &'a Tables,
    now: &'a CatalogSnapshot,
    seen: &mut BTreeSet<Oid>,
) -> Vec<&'a Table> {
    let (mut found, mut next) = (Vec::new(), vec![table]);
    while let Some(oid) = next.pop() {
        if let Some(then) = earlier.get(&oid).or_else(|| now.table(oid))
            && seen.insert(oid)
        {
            // It may have been attached since.
            let parents = now.table(oid).into_iter().flat_map(|now| &now.parents);
            next.extend(then.parents.iter().chain(&then.children).chain(parents));
            found.push(&**then);
        }
    }
    found
}

/// An old descriptor must not give back a privilege.
fn has_same_protection(then: &Table, now: &Table) -> bool {
    (then.owner, &then.acl, &then.policies) == (now.owner, &now.acl, &now.policies)
        && (then.row_security, then.force_row_security)
            == (now.row_security, now.force_row_security)
        && then.columns.iter().zip(&now.columns).all(|(then, now)| then.acl == now.acl)
}

fn superseded(then: &Table, now: &CatalogSnapshot, transaction: &Transaction) -> Table {
    let (mut table, newest) = (then.clone(), now.table(then.oid));
    table.header.version = SUPERSEDED;
    if let Some(newest) = newest.filter(|_| !is_displaced(then, now, transaction)) {
        (table.header.schema, table.header.name) = (newest.schema, newest.name.clone());
    }

    // Who deletes a referenced row has to find every table that references it now.
    table.foreign_keys = newest.map(|newest| newest.foreign_keys.clone()).unwrap_or_default();
    table
}

/// Descriptors that a transaction has read from the store at one snapshot, where the process's history left a doubt.
#[derive(Default)]
pub(crate) struct StoredCatalog {
    at: Timestamp,
    pub tables: BTreeMap<Oid, Option<Arc<Table>>>,
    /// Storage that was made after the snapshot, which sees no rows in it.
    pub empty: BTreeSet<u32>,
    /// All objects, once the history has proved wrong.
    pub whole: Option<Box<CatalogSnapshot>>,
}

impl StoredCatalog {
    pub(crate) fn is_empty(&self) -> bool {
        self.tables.is_empty() && self.empty.is_empty() && self.whole.is_none()
    }

    /// What was read at this time. What was read at another one is forgotten.
    pub(crate) fn at(&mut self, at: Timestamp) -> &mut StoredCatalog {
        if self.at != at {
            *self = StoredCatalog { at, ..StoredCatalog::default() };
        }
        self
    }

    pub(crate) fn catalog_at(&self, at: Timestamp) -> Option<&CatalogSnapshot> {
        self.whole.as_deref().filter(|_| self.at == at)
    }
}
