//! What a transaction has changed in the catalog and not committed yet.

use parking_lot::Mutex;
use schema::descriptor::{Descriptor, Oid};
use schema::map::Map;
use schema::validate::{Violation, new_violations};
use schema::{CatalogSnapshot, Statistics};
use std::sync::Arc;

/// Statistics that a transaction has made. It plans by them before others do. Copies are cheap.
#[derive(Clone, Default)]
pub struct PendingStatistics(Map<Oid, Arc<Statistics>>);

impl PendingStatistics {
    /// Those of a table, if there are new ones.
    pub fn get(&self, table: Oid) -> Option<&Arc<Statistics>> {
        self.0.get(&table)
    }
}

/// The changes of one transaction. Copies are cheap: each savepoint and each statement keeps one.
#[derive(Default)]
pub struct CatalogChanges {
    /// The new descriptor of an object, `None` where it is dropped.
    objects: Map<Oid, Option<Descriptor>>,
    /// Objects made by the transaction itself: no other session can be using them.
    created: Map<Oid, ()>,
    /// Tables with new statistics.
    analysed: PendingStatistics,
    /// The objects are copied from a backup, a primary or a template, with whatever damage they have there. So the commit names
    /// violations instead of refusing them.
    pub is_copy: bool,
    /// The catalog with all changes so far, once it was asked for: each further change is added to
    /// it, so that a transaction of many statements does not apply all changes for each of them.
    seen: Mutex<Option<Overlay>>,
}

/// A committed catalog, and the same with the changes.
#[derive(Clone)]
struct Overlay {
    committed: Arc<CatalogSnapshot>,
    changed: Arc<CatalogSnapshot>,
}

impl Clone for CatalogChanges {
    fn clone(&self) -> Self {
        CatalogChanges {
            objects: self.objects.clone(),
            created: self.created.clone(),
            analysed: self.analysed.clone(),
            is_copy: self.is_copy,
            seen: Mutex::new(self.seen.lock().clone()),
        }
    }
}

impl CatalogChanges {
    /// True before the first change.
    pub fn is_empty(&self) -> bool {
        self.objects.is_empty() && self.analysed.0.is_empty()
    }

    /// True when the transaction itself has made the object.
    pub fn has_created(&self, oid: Oid) -> bool {
        self.created.get(&oid).is_some()
    }

    /// Objects that the transaction itself has made.
    pub fn created(&self) -> impl Iterator<Item = Oid> {
        self.created.iter().map(|(oid, ())| *oid)
    }

    /// True when the transaction has made, changed or dropped the object.
    pub fn has_changed(&self, oid: Oid) -> bool {
        self.objects.get(&oid).is_some()
    }

    /// Objects of this transaction that one of two catalogs has otherwise than the other.
    pub fn changed_since(&self, before: &CatalogSnapshot, after: &CatalogSnapshot) -> Vec<Oid> {
        let changed = self.objects.iter().map(|(oid, _)| *oid);
        changed.filter(|oid| before.object(*oid) != after.object(*oid)).collect()
    }

    /// The committed catalog with these changes.
    pub fn over(&self, committed: &Arc<CatalogSnapshot>) -> Arc<CatalogSnapshot> {
        // New statistics alone leave the snapshot as it is, and with it the plans that were made
        // under it.
        if self.objects.is_empty() {
            return committed.clone();
        }

        let mut seen = self.seen.lock();
        let changed = Arc::new(match &*seen {
            Some(known) if known.committed.id() == committed.id() => return known.changed.clone(),
            // Each ALTER TABLE commits a fence, which makes another committed catalog.
            Some(known) if known.committed.shares_objects(committed) => {
                known.changed.rebased(committed)
            }
            // Nothing was asked for yet, or another transaction has committed since.
            _ => committed.with_changes(self.objects.iter().map(|(oid, object)| (oid, object))),
        });
        *seen = Some(Overlay { committed: committed.clone(), changed: changed.clone() });
        changed
    }

    /// The rules that a commit of these changes would newly break.
    pub fn violations(&self, committed: &Arc<CatalogSnapshot>) -> Vec<Violation> {
        let changed = self.over(committed);
        let mut found = new_violations(committed, &changed, &self.changed());

        // A copier must name each object that it has left out.
        found.retain(|own| {
            self.is_copy || self.has_changed(own.other) || !own.may_be_constant(committed, &changed)
        });
        found
    }

    /// True if all of it is about temporary objects.
    pub fn are_temporary(&self, committed: &Arc<CatalogSnapshot>) -> bool {
        let changed = self.over(committed);
        self.changed().into_iter().chain(self.analysed()).all(|oid| {
            [committed, &changed]
                .iter()
                .all(|catalog| catalog.object(oid).is_none_or(|own| catalog.is_temporary(own)))
        })
    }

    /// New statistics.
    pub fn statistics(&self) -> PendingStatistics {
        self.analysed.clone()
    }

    /// Tables with new statistics.
    pub(crate) fn analysed(&self) -> Vec<Oid> {
        self.analysed.0.iter().map(|(oid, _)| *oid).collect()
    }

    /// Objects that were made, changed or dropped.
    pub fn changed(&self) -> Vec<Oid> {
        self.objects.iter().map(|(oid, _)| *oid).collect()
    }

    pub(crate) fn create(&mut self, descriptor: Descriptor) {
        self.created.insert(descriptor.oid(), ());
        self.set(descriptor.oid(), Some(descriptor));
    }

    pub(crate) fn replace(&mut self, descriptor: Descriptor) {
        self.set(descriptor.oid(), Some(descriptor));
    }

    pub(crate) fn remove(&mut self, oid: Oid) {
        self.set(oid, None);
    }

    pub(crate) fn analyse(&mut self, table: Oid, found: Arc<Statistics>) {
        self.analysed.0.insert(table, found);
    }

    fn set(&mut self, oid: Oid, change: Option<Descriptor>) {
        // To add one change costs less than to apply all of them again.
        if let Some(seen) = self.seen.get_mut() {
            seen.changed = Arc::new(seen.changed.with_changes([(&oid, &change)]));
        }
        self.objects.insert(oid, change);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use schema::descriptor::{Header, Table, TableKind};

    fn table(oid: Oid, name: &str) -> Descriptor {
        Table::new(Header::new(oid, 2200, name), TableKind::Ordinary).into()
    }

    #[test]
    fn changes_are_seen_over_the_newest_catalog() {
        let first = Arc::new(CatalogSnapshot::new([table(1, "a")]));
        let mut changes = CatalogChanges::default();
        assert_eq!(changes.over(&first).id(), first.id());

        changes.create(table(2, "b"));
        let seen = changes.over(&first);
        assert!(seen.relation(2200, "b").is_some() && seen.relation(2200, "a").is_some());
        assert_eq!(changes.over(&first).id(), seen.id(), "asked again");

        // A change after the question, and a copy from before it.
        let savepoint = changes.clone();
        changes.remove(1);
        assert!(changes.over(&first).relation(2200, "a").is_none());
        assert!(savepoint.over(&first).relation(2200, "a").is_some());

        // Another session has committed meanwhile.
        let next = Arc::new(CatalogSnapshot::new([table(1, "a"), table(3, "c")]));
        let seen = changes.over(&next);
        assert!(seen.relation(2200, "a").is_none() && seen.relation(2200, "c").is_some());
        assert_eq!(seen.base_id(), next.id());
    }

    #[test]
    fn a_new_fence_does_not_apply_the_changes_again() {
        let first = Arc::new(CatalogSnapshot::new([table(1, "a")]));
        let mut changes = CatalogChanges::default();
        changes.create(table(2, "b"));
        let before = changes.over(&first);

        let fences = [(1, Vec::new())].into_iter().collect();
        let fenced = Arc::new(first.next([]).with_fences(fences));
        let after = changes.over(&fenced);
        assert!(after.shares_objects(&before));
        assert_eq!((after.base_id(), after.fences().len()), (fenced.id(), 1));
        assert_ne!(after.id(), before.id());
    }
}
