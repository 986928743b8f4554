//! Keeps plans away from storage that is younger than their snapshot (`docs/design/catalog.md#definitions-of-a-snapshot`).
//!
//! Statements go by the newest catalog, as in PostgreSQL. But an index is loaded without history, and its build does not wait
//! for readers:
//!
//! ```text
//! a: BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT count(*) FROM t;
//! b: CREATE INDEX ON t (v);
//! a: SELECT * FROM t WHERE v = 1;    -- the index has no entries at this snapshot
//! ```
//!
//! So the planner is not offered that index, nor a not-null constraint that the snapshot's rows may break. Likewise a
//! materialized view keeps the storage that it had at the snapshot, since REFRESH CONCURRENTLY replaces it beside its readers.

use super::definitions::{has_same_shape, is_missing_in, may_be_null_in};
use crate::transaction::Transaction;
use base::Timestamp;
use catalog::{Catalog, CatalogSnapshot, Column, Descriptor, IndexState, Object, Oid, Table};
use std::collections::{BTreeMap, BTreeSet};
use txn::Isolation;

/// The version of a restricted table. No committed table has it, so no shared plan fits.
const RESTRICTED: u64 = 0;

/// True if a committed descriptor is known to be older than another one of its object.
pub(crate) fn is_older(object: &Descriptor, other: &Descriptor) -> bool {
    let version = object.header().version;
    version != RESTRICTED && version < other.header().version
}

/// The catalog for a snapshot at this time; `None` if `now` will do.
pub(super) fn hide(
    catalog: &Catalog,
    now: &CatalogSnapshot,
    transaction: &Transaction,
    at: Timestamp,
) -> Option<CatalogSnapshot> {
    let mut changes = BTreeMap::new();
    for then in earlier_relations(catalog, transaction, at).values().filter_map(Table::of) {
        let Some(newest) = now.table(then.oid) else { continue };
        let is_own = transaction.changes.has_changed(then.oid);
        let restricted = match newest.materialized.is_some() && newest.storage_id != then.storage_id
        {
            true => before_refresh(then, newest).filter(|_| !is_own),
            false => without_young_parts(then, newest, is_own),
        };

        if let Some(mut table) = restricted {
            table.header.version = RESTRICTED;
            changes.insert(table.oid, Some(Descriptor::from(table)));
        }
    }
    (!changes.is_empty()).then(|| now.with_changes(&changes))
}

/// The relations that have changed since a snapshot, as they were there.
fn earlier_relations(
    catalog: &Catalog,
    transaction: &Transaction,
    at: Timestamp,
) -> BTreeMap<Oid, Descriptor> {
    let mut earlier = catalog.earlier_relations(at);
    earlier.extend(transaction.stored.corrections(at).map(|then| (then.oid(), then.clone())));

    // The transaction builds its own indexes from the newest rows, too.
    if transaction.isolation != Isolation::ReadCommitted && !transaction.changes.is_empty() {
        let committed = catalog.current();
        for table in
            transaction.changes.changed().into_iter().filter_map(|oid| committed.table(oid))
        {
            earlier.entry(table.oid).or_insert_with(|| Descriptor::Table(table.clone()));
        }
    }
    earlier
}

/// A table whose younger indexes and not-null constraints serve only writes; `None` if it has none.
fn without_young_parts(then: &Table, newest: &Table, is_own: bool) -> Option<Table> {
    let is_young = |column: &Column| !is_own && may_be_null_in(then, column);
    if !newest.indexes.iter().any(|index| is_missing_in(then, index))
        && !newest.columns.iter().any(is_young)
    {
        return None;
    }

    let mut table = newest.clone();
    for index in table.indexes.iter_mut().filter(|index| is_missing_in(then, index)) {
        index.state = IndexState::WriteOnly;
    }
    for column in table.columns.iter_mut().filter(|column| is_young(column)) {
        (column.is_not_null, column.not_null.is_not_valid) = (false, true);
    }
    Some(table)
}

/// A materialized view with its earlier storage, and the newest owner and privileges; `None` if its columns or name differ too.
fn before_refresh(then: &Table, newest: &Table) -> Option<Table> {
    let mut table = Table { header: newest.header.clone(), ..then.clone() };
    for column in &mut table.columns {
        column.acl = newest.column(column.id).and_then(|same| same.acl.clone());
    }
    has_same_shape(then, newest).then_some(table)
}

/// Descriptors that a transaction has read from the store at one snapshot, where the process's history left a doubt.
#[derive(Default)]
pub(crate) struct StoredCatalog {
    at: Timestamp,
    pub objects: BTreeMap<Oid, Option<Descriptor>>,
    /// Storage that was made after the snapshot, which sees no rows in it.
    pub empty: BTreeSet<u32>,
    /// The objects that a plan has not fitted. Later plans go by their stored descriptors instead of the history.
    pub misfits: BTreeSet<Oid>,
}

impl StoredCatalog {
    pub(crate) fn is_empty(&self) -> bool {
        self.objects.is_empty() && self.empty.is_empty()
    }

    /// What was read at this time. What was read at another one is forgotten.
    pub(crate) fn at(&mut self, at: Timestamp) -> &mut StoredCatalog {
        if self.at != at {
            *self = StoredCatalog { at, ..StoredCatalog::default() };
        }
        self
    }

    /// The descriptors of the misfits at this time.
    pub(crate) fn corrections(&self, at: Timestamp) -> impl Iterator<Item = &Descriptor> {
        let misfits = self.misfits.iter().filter(move |_| self.at == at);
        misfits.filter_map(|oid| self.objects.get(oid)?.as_ref())
    }
}
