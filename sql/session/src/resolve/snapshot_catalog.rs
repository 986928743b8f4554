//! The catalog for statements whose snapshot is older than some DDL (`docs/design/catalog.md#definitions-of-a-snapshot`).
//!
//! They get the newest catalog, as far as that fits the snapshot's rows and what the transaction has read before. A younger index or
//! constraint serves writes alone. A table that does not fit is *superseded*: it is there as it was, and can only be read.

pub use super::definitions::has_storage_of;
use super::definitions::{has_same_shape, is_missing_in, keeps_meaning, may_be_null_in, misreads};
use crate::transaction::Transaction;
use base::Timestamp;
use catalog::{Catalog, CatalogSnapshot, Column, Descriptor, IndexState, Object, Oid, Table, View};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use txn::Isolation;

/// Versions that no committed table has, so that no shared plan fits.
const WITHOUT_YOUNG_PARTS: u64 = 0;
const SUPERSEDED: u64 = u64::MAX;

type Relations = BTreeMap<Oid, Descriptor>;

/// The objects of some moment.
type Source<'s, 'c> = &'s dyn Fn(Oid) -> Option<&'c Descriptor>;

/// True for a table as it was before some DDL.
pub(crate) fn is_superseded(table: &Table) -> bool {
    table.version == SUPERSEDED
}

/// True if a committed descriptor is known to be older than another one of its object.
pub(crate) fn is_older(object: &Descriptor, other: &Descriptor) -> bool {
    let version = object.header().version;
    version != WITHOUT_YOUNG_PARTS && version < other.header().version
}

/// The catalogs under which a transaction with one snapshot has first used its relations. In PostgreSQL, DDL on those would wait
/// for it.
#[derive(Default)]
pub(crate) struct FirstUses(BTreeMap<Oid, Arc<CatalogSnapshot>>);

impl FirstUses {
    pub(crate) fn note(&mut self, relation: Oid, catalog: &Arc<CatalogSnapshot>) {
        self.0.entry(relation).or_insert_with(|| catalog.clone());
    }

    /// That of a relation, or for a partitioned table that of one above it.
    pub(crate) fn of(&self, relation: &Descriptor) -> Option<&CatalogSnapshot> {
        let partitioned =
            Table::of(relation).filter(|own| own.is_partitioned() && own.is_partition());
        let is_above = |(oid, catalog): &(&Oid, &Arc<CatalogSnapshot>)| {
            partitioned
                .is_some_and(|own| catalog.partition_ancestors(own).any(|up| up.oid == **oid))
        };
        let above = || partitioned.and_then(|_| self.0.iter().find(is_above)).map(|(_, own)| own);
        self.0.get(&relation.oid()).or_else(above).map(Arc::as_ref)
    }

    pub(crate) fn clear(&mut self) {
        self.0.clear();
    }
}

/// The catalog for a snapshot at this time; `None` if `now` will do.
pub(super) fn fit(
    catalog: &Catalog,
    now: &CatalogSnapshot,
    transaction: &Transaction,
    at: Timestamp,
) -> Option<CatalogSnapshot> {
    let earlier = earlier_relations(catalog, now, transaction, at);
    let at_snapshot = |oid| earlier.get(&oid).or_else(|| now.object(oid));
    let mut fitting = Fitting { now, transaction, fitted: Relations::new(), seen: BTreeSet::new() };
    earlier.values().filter_map(Table::of).for_each(|then| fitting.hide_young_parts(then));

    // What it has used stays as it was. Outside of a block that is everything, since one statement has the snapshot.
    for then in earlier.values() {
        match transaction.first_uses.of(then) {
            Some(known) => fitting.keep(then.oid(), &|oid| known.object(oid)),
            None if transaction.first_catalog.is_none() => fitting.keep(then.oid(), &at_snapshot),
            None => {}
        }
    }

    for then in earlier.values().filter_map(Table::of) {
        if now.table(then.oid).is_some_and(|table| misreads(then, table)) {
            fitting.supersede_misread(then.oid, &at_snapshot);
        }
    }
    fitting.restore_views_above(&earlier);

    let changes: BTreeMap<Oid, Option<Descriptor>> =
        fitting.fitted.into_iter().map(|(oid, object)| (oid, Some(object))).collect();
    (!changes.is_empty()).then(|| now.with_changes(&changes))
}

/// The tables and views that differ between `now` and a snapshot, as they were there.
fn earlier_relations(
    catalog: &Catalog,
    now: &CatalogSnapshot,
    transaction: &Transaction,
    at: Timestamp,
) -> Relations {
    let mut earlier: Relations = match transaction.stored.catalog_at(at) {
        Some(exact) => {
            let shared = exact.changed_since(now).filter(|own| catalog::has_history(exact, own));
            shared.map(|object| (object.oid(), object.clone())).collect()
        }
        None => catalog.earlier_relations(at),
    };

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

/// The newest catalog on its way back to a snapshot.
struct Fitting<'a> {
    now: &'a CatalogSnapshot,
    transaction: &'a Transaction,
    /// What takes the place of the newest descriptors.
    fitted: Relations,
    /// Tables whose families have been looked at.
    seen: BTreeSet<Oid>,
}

impl Fitting<'_> {
    fn is_own(&self, oid: Oid) -> bool {
        self.transaction.changes.has_changed(oid)
    }

    /// Indexes and not-null constraints that the snapshot's rows do not have.
    fn hide_young_parts(&mut self, then: &Table) {
        let Some(now) = self.now.table(then.oid) else { return };
        let is_young = |column: &Column| !self.is_own(then.oid) && may_be_null_in(then, column);
        if !now.indexes.iter().any(|index| is_missing_in(then, index))
            && !now.columns.iter().any(is_young)
        {
            return;
        }

        let mut table = (**now).clone();
        for index in table.indexes.iter_mut().filter(|index| is_missing_in(then, index)) {
            index.state = IndexState::WriteOnly;
        }
        for column in table.columns.iter_mut().filter(|column| is_young(column)) {
            (column.is_not_null, column.not_null.is_not_valid) = (false, true);
        }
        table.header.version = WITHOUT_YOUNG_PARTS;
        self.fitted.insert(table.oid, table.into());
    }

    /// Lets a relation mean what it has meant in a source, also under its name.
    fn keep(&mut self, oid: Oid, source: Source<'_, '_>) {
        let Some(known) = source(oid).filter(|_| !self.is_own(oid) && !self.seen.contains(&oid))
        else {
            return;
        };
        let newest = self.fitted.get(&oid).or(self.now.object(oid));
        if newest.is_some_and(|newest| keeps_meaning(known, newest, self.now)) {
            return;
        }

        let both = Table::of(known).zip(newest.and_then(Table::of));
        match (known, both.and_then(|(known, newest)| without_young_columns(newest, known))) {
            (_, Some(table)) => drop(self.fitted.insert(oid, table.into())),
            (Descriptor::View(view), _) => self.restore_view(view),
            _ => {
                let family = self.family(oid, source);
                if !family.iter().any(|then| self.is_own(then.oid)) {
                    family.iter().for_each(|then| self.supersede((*then).clone()));
                }
            }
        }
    }

    /// For a table that the transaction may not have used yet. So it has its newest name, and no policy is given up.
    fn supersede_misread(&mut self, oid: Oid, source: Source<'_, '_>) {
        let family = self.family(oid, source);
        let can_go_back = |then: &&Table| {
            !self.is_own(then.oid)
                && self.now.table(then.oid).is_none_or(|now| is_as_secure(then, now))
        };
        if !family.iter().all(can_go_back) {
            return;
        }

        for then in family {
            let mut table = then.clone();
            if let Some(newest) = self.now.table(then.oid) {
                (table.header.schema, table.header.name) = (newest.schema, newest.name.clone());
            }
            self.supersede(table);
        }
    }

    /// A table with all that inheritance connects it to, except those that are seen already. Their descriptors fit only each
    /// other, and rows are written by way of the parents.
    fn family<'c>(&mut self, table: Oid, source: Source<'_, 'c>) -> Vec<&'c Table> {
        let (mut found, mut next) = (Vec::new(), vec![table]);
        while let Some(oid) = next.pop() {
            if let Some(then) = source(oid).and_then(Table::of)
                && self.seen.insert(oid)
            {
                // It may have been attached since.
                let parents = self.now.table(oid).into_iter().flat_map(|now| &now.parents);
                next.extend(then.parents.iter().chain(&then.children).chain(parents));
                found.push(&**then);
            }
        }
        found
    }

    /// The object whose privileges count for an old descriptor, which must not give any back.
    fn successor(&self, header: &catalog::Header) -> Option<&Descriptor> {
        let named = || self.now.object(self.now.relation(header.schema, &header.name)?.oid());
        self.now.object(header.oid).or_else(named)
    }

    fn supersede(&mut self, mut table: Table) {
        let newest = self.now.table(table.oid);
        if let Some(present) = self.successor(&table.header).map(Descriptor::header) {
            (table.header.owner, table.header.acl) = (present.owner, present.acl.clone());
            for column in &mut table.columns {
                let same = newest.and_then(|own| own.column(column.id));
                if same.is_none_or(|same| !same.is_dropped) {
                    column.acl = same.and_then(|same| same.acl.clone());
                }
            }
        }
        table.header.version = SUPERSEDED;

        // Who deletes a referenced row has to find every table that references it now.
        table.foreign_keys = newest.map(|newest| newest.foreign_keys.clone()).unwrap_or_default();
        self.fitted.insert(table.oid, table.into());
    }

    fn restore_view(&mut self, then: &View) {
        let mut view = then.clone();
        if let Some(present) = self.successor(&then.header) {
            (view.header.owner, view.header.acl) =
                (present.header().owner, present.header().acl.clone());
            let columns = View::of(present).map_or(&[][..], |own| &own.columns);
            for (at, column) in view.columns.iter_mut().enumerate() {
                column.acl = columns.get(at).and_then(|own| own.acl.clone());
            }
        }
        self.fitted.insert(view.oid, view.into());
    }

    /// A view that was defined anew may read what a superseded table lacks.
    fn restore_views_above(&mut self, earlier: &Relations) {
        let mut views: Vec<&Arc<View>> = earlier.values().filter_map(View::of).collect();
        views.retain(|view| {
            !self.fitted.contains_key(&view.oid)
                && !self.is_own(view.oid)
                && self.successor(&view.header).is_some()
        });
        let has_gone_back = |fitted: &Relations, oid: Oid| {
            fitted.get(&oid).is_some_and(|own| Table::of(own).is_none_or(|own| is_superseded(own)))
        };
        while let Some(at) = views.iter().position(|view| {
            view.sources.iter().any(|source| has_gone_back(&self.fitted, source.oid))
        }) {
            self.restore_view(views.swap_remove(at));
        }
    }
}

/// A table without the columns that were added since, if that is all and rows may lack them. What is written under it counts as
/// written before the change.
fn without_young_columns(newest: &Table, known: &Table) -> Option<Table> {
    let mut table = newest.clone();
    for column in table.columns.iter_mut().filter(|own| own.id >= known.next_column) {
        let is_needed = column.generated.is_some()
            || column.is_hidden
            || column.refuses_nulls() && column.missing.is_none()
            || newest.indexes.iter().any(|index| index.has_column(column.id));
        if is_needed && !column.is_dropped {
            return None;
        }
        (column.is_dropped, column.default, column.identity) = (true, None, None);
        column.set_not_null(None);
    }
    table.header.version = WITHOUT_YOUNG_PARTS;

    let has_same_predicates = newest
        .indexes
        .iter()
        .all(|index| index.predicate.is_none() || known.index(index.id).is_some());
    let is_enough = has_same_shape(known, &table)
        && has_same_predicates
        && !is_superseded(known)
        && [known, newest].iter().all(|own| own.parents.is_empty() && own.children.is_empty())
        && (&known.checks, &known.foreign_keys) == (&table.checks, &table.foreign_keys)
        && (&known.triggers, &known.rules) == (&table.triggers, &table.rules);
    is_enough.then_some(table)
}

fn is_as_secure(then: &Table, now: &Table) -> bool {
    !now.row_security
        || then.row_security
            && then.policies == now.policies
            && (then.force_row_security || !now.force_row_security)
}

/// Descriptors that a transaction has read from the store at one snapshot, where the process's history left a doubt.
#[derive(Default)]
pub(crate) struct StoredCatalog {
    at: Timestamp,
    pub objects: BTreeMap<Oid, Option<Descriptor>>,
    /// Storage that was made after the snapshot, which sees no rows in it.
    pub empty: BTreeSet<u32>,
    /// All objects, once the history has proved wrong.
    pub whole: Option<Box<CatalogSnapshot>>,
}

impl StoredCatalog {
    pub(crate) fn is_empty(&self) -> bool {
        self.objects.is_empty() && self.empty.is_empty() && self.whole.is_none()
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
