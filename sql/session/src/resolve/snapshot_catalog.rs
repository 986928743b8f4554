//! The catalog for statements whose snapshot is older than some DDL (`docs/design/catalog.md#definitions-of-a-snapshot`).
//!
//! They get the newest catalog, as far as that fits the snapshot's rows and what the transaction has read before. A younger index or
//! constraint serves writes alone. A table that does not fit is *superseded*: it is there as it was, and can only be read.

pub use super::definitions::has_storage_of;
use super::definitions::{has_same_shape, is_missing_in, keeps_meaning, may_be_null_in, misreads};
use crate::transaction::Transaction;
use base::Timestamp;
use catalog::{
    AclItem, Catalog, CatalogSnapshot, Column, Descriptor, Header, IndexState, Object, Oid, Table,
    TableLock, Type, TypeBody, View,
};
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

/// The same for a view.
pub(crate) fn is_restored(view: &View) -> bool {
    view.version == SUPERSEDED
}

/// True if a transaction that has read by `old` gets the same answers by `new`. A default partition loses rows to new ones. But
/// beside a writer of the table only ATTACH can add one, which in PostgreSQL waits just for the users of the default partition.
pub(crate) fn is_repeatable(
    transaction: &Transaction,
    old: &Descriptor,
    new: &Descriptor,
    now: &CatalogSnapshot,
) -> bool {
    keeps_meaning(old, new, |child| {
        now.table(*child)
            .is_some_and(|own| own.bound.as_ref().is_some_and(|bound| bound.is_default))
            && (transaction.first_uses.0.contains_key(child)
                || !transaction.has_pinned(old.oid(), TableLock::RowShare))
    })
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
    let mut fitting = Fitting {
        now,
        transaction,
        fitted: Relations::new(),
        seen: BTreeSet::new(),
        is_behind: false,
    };
    earlier.values().filter_map(Table::of).for_each(|then| fitting.hide_young_parts(then));

    // What it has used stays as it was. Outside of a block that is everything, since one statement has the snapshot.
    for then in earlier.values() {
        match transaction.first_uses.of(then) {
            Some(known) => fitting.keep(then.oid(), &|oid| known.object(oid)),
            None if transaction.first_catalog.is_none() => fitting.keep(then.oid(), &at_snapshot),
            None => {}
        }
    }

    if let Some(first) = transaction.first_catalog.as_ref().filter(|_| fitting.is_behind) {
        fitting.restore_surroundings(first);
    }

    for then in earlier.values().filter_map(Table::of) {
        if now.table(then.oid).is_some_and(|table| misreads(then, table)) {
            fitting.supersede_misread(then.oid, &at_snapshot);
        }
    }
    fitting.restore_views_above(&earlier);
    if fitting.is_behind {
        fitting.rename_displaced(&earlier);
    }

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
    /// A relation that the transaction has used is kept as it was.
    is_behind: bool,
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
        if newest.is_some_and(|newest| is_repeatable(self.transaction, known, newest, self.now)) {
            return;
        }
        self.is_behind = true;
        if let Descriptor::View(view) = known {
            return self.restore_view(view);
        }

        let family = self.family(oid, source);
        let narrowed = |known: &&Table| {
            let newest = self.fitted.get(&known.oid).or(self.now.object(known.oid));
            without_young_columns(Table::of(newest?)?, known, self.now)
        };
        if family.iter().any(|then| self.is_own(then.oid)) {
            return;
        }
        match family.iter().map(narrowed).collect::<Option<Vec<Table>>>() {
            Some(tables) => self.fitted.extend(tables.into_iter().map(|own| (own.oid, own.into()))),
            None if family.iter().all(|then| self.has_same_owner(&then.header)) => {
                family.iter().for_each(|then| self.supersede((*then).clone()))
            }
            None => {}
        }
    }

    /// A relation that has taken the name of a kept one gets its own former name, which a third one may have taken. Its rights and
    /// policies stay the newest.
    fn rename_displaced(&mut self, earlier: &Relations) {
        let mut open: Vec<Oid> = self.fitted.keys().copied().collect();
        while let Some(kept) = open.pop().and_then(|oid| self.fitted.get(&oid)) {
            let holder = self.now.relation(kept.header().schema, kept.name()).map(|own| own.oid());
            let displaced = holder.filter(|oid| *oid != kept.oid() && !self.is_own(*oid));
            let Some(then) = displaced.and_then(|oid| earlier.get(&oid)) else { continue };
            let newest = self.fitted.get(&then.oid()).or(self.now.object(then.oid()));
            let Some(mut object) = newest.filter(|own| place(own) != place(then)).cloned() else {
                continue;
            };

            let is_view = matches!(object, Descriptor::View(_));
            let header = object.header_mut();
            (header.schema, header.name) = (then.header().schema, then.name().to_owned());
            if header.version != SUPERSEDED {
                header.version = if is_view { SUPERSEDED } else { WITHOUT_YOUNG_PARTS };
            }
            self.fitted.insert(then.oid(), object);
            open.push(then.oid());
        }
    }

    /// The migration that PostgreSQL would have kept waiting may also have replaced functions and types, or dropped a schema.
    fn restore_surroundings(&mut self, first: &CatalogSnapshot) {
        for then in first.changed_since(self.now) {
            let newest = self.now.object(then.oid());
            let is_gone = match then {
                Descriptor::Function(_) => true,
                Descriptor::Type(_) => newest.is_none_or(|own| own.name() != then.name()),
                Descriptor::Schema(_) => newest.is_none(),
                _ => false,
            };
            let has_owner = newest.is_none_or(|own| own.header().owner == then.header().owner);
            if is_gone && has_owner && !self.is_own(then.oid()) {
                // No list gives everybody the right to these.
                let mut object = then.clone();
                if let Some(newest) = newest.filter(|own| own.header().acl.is_some()) {
                    let acl = &mut object.header_mut().acl;
                    *acl = common_acl(
                        &acl.clone().or(newest.header().acl.clone()),
                        &newest.header().acl,
                    );
                }
                self.fitted.insert(then.oid(), object);
            }
        }
    }

    /// For a table that the transaction may not have used yet. So it has its newest name, and no policy is given up.
    fn supersede_misread(&mut self, oid: Oid, source: Source<'_, '_>) {
        let family = self.family(oid, source);
        let can_go_back = |then: &&Table| {
            !self.is_own(then.oid)
                && self.has_same_owner(&then.header)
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

    /// The relation that has taken the place of an old descriptor.
    fn successor(&self, header: &Header) -> Option<&Descriptor> {
        let named = || self.now.object(self.now.relation(header.schema, &header.name)?.oid());
        self.now.object(header.oid).or_else(named)
    }

    /// Otherwise no role is known to have had the rights of the owner at both moments.
    fn has_same_owner(&self, header: &Header) -> bool {
        self.successor(header).is_none_or(|present| present.header().owner == header.owner)
    }

    fn supersede(&mut self, mut table: Table) {
        let newest = self.now.table(table.oid);
        if let Some(present) = self.successor(&table.header) {
            table.header.acl = common_acl(&table.header.acl, &present.header().acl);
            for column in &mut table.columns {
                let same = match newest {
                    Some(newest) => newest.column(column.id),
                    None => Table::of(present).and_then(|own| own.column_named(&column.name)),
                };
                column.acl = common_acl(&column.acl, &same.and_then(|same| same.acl.clone()));
            }
        }
        table.header.version = SUPERSEDED;

        // Who deletes a referenced row has to find every table that references it now.
        table.foreign_keys = newest.map(|newest| newest.foreign_keys.clone()).unwrap_or_default();
        self.fitted.insert(table.oid, table.into());
    }

    fn restore_view(&mut self, then: &View) {
        if !self.has_same_owner(&then.header) {
            return;
        }

        let mut view = then.clone();
        if let Some(present) = self.successor(&then.header) {
            view.header.acl = common_acl(&then.header.acl, &present.header().acl);
            let columns = View::of(present).map_or(&[][..], |own| &own.columns);
            for (at, column) in view.columns.iter_mut().enumerate() {
                column.acl =
                    common_acl(&column.acl, &columns.get(at).and_then(|own| own.acl.clone()));
            }
        }
        view.header.version = SUPERSEDED;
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
            fitted.get(&oid).is_some_and(|own| own.header().version == SUPERSEDED)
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
fn without_young_columns(newest: &Table, known: &Table, now: &CatalogSnapshot) -> Option<Table> {
    let is_domain = |column: &Column| {
        now.get::<Type>(column.ty.oid).is_some_and(|ty| matches!(ty.body, TypeBody::Domain(_)))
    };
    let mut table = newest.clone();
    for column in table.columns.iter_mut().filter(|own| own.id >= known.next_column) {
        let is_needed = column.generated.is_some()
            || column.is_hidden
            || (column.refuses_nulls() || is_domain(column)) && column.missing.is_none()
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
        && (&known.parents, &known.children, &known.bound)
            == (&table.parents, &table.children, &table.bound)
        && known.storage_id == table.storage_id
        && (&known.checks, &known.foreign_keys) == (&table.checks, &table.foreign_keys)
        && (&known.triggers, &known.rules) == (&table.triggers, &table.rules);
    is_enough.then_some(table)
}

/// The privileges that both lists give. An old definition shows other things than the new one: it gets back no right that was
/// revoked, and none that was granted for the new one. No list stands for the owner's rights alone.
fn common_acl(then: &Option<Vec<AclItem>>, now: &Option<Vec<AclItem>>) -> Option<Vec<AclItem>> {
    let (then, now) = then.as_ref().zip(now.as_ref())?;
    let common = |item: &AclItem| {
        let same = now.iter().filter(|own| own.grantee == item.grantee);
        let held = same.fold(0, |held, own| held | own.privileges);
        AclItem { privileges: item.privileges & held, grant_options: 0, ..*item }
    };
    Some(then.iter().map(common).collect())
}

fn place(object: &Descriptor) -> (Oid, &str) {
    (object.header().schema, object.name())
}

/// True if a table that has gone back with a relative would lift policies which are older than the transaction's first use of it.
pub(crate) fn lacks_policies(
    transaction: &Transaction,
    table: &Table,
    now: &CatalogSnapshot,
) -> bool {
    is_superseded(table)
        && !transaction.first_uses.0.contains_key(&table.oid)
        && now.table(table.oid).is_some_and(|newest| !is_as_secure(table, newest))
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
