//! **DDL acts on the catalog as it is under its locks** (`docs/design/catalog.md#locks-of-ddl`).
//!
//! A statement resolves names and dependents first, and locks what it has found. Each lock is followed by a comparison with the
//! catalog that the statement began with. After a difference the statement runs again, and keeps its fences.

use super::Ddl;
use base::BoxFuture;
use base::layout::FIRST_USER_OID;
use base::zoo::Bug;
use catalog::{CatalogSnapshot, Descriptor, Fence, Oid, PUBLIC, TableLock};
use sql::depend::{Address, STATISTICS};
use sql::execute::pins::{pin_after_ddl, pin_dependency};
use sql::locks::fence_wait;
use sql::resolve::definitions::{has_same_meaning, has_same_shape};
use sql::state::errors::catalog_changed;
use std::collections::BTreeSet;
use types::{SqlError, SqlResult};

/// So often a statement runs again in place. Then it gives up its locks, like any statement after a conflict.
const RUNS_MAX: u32 = 100;

impl Ddl<'_> {
    /// After an attempt has failed: true if a lock has shown its catalog to be outdated before it changed anything. It has the
    /// newest one then.
    pub(super) fn begin_again(&mut self, changes_version: u64, runs: u32) -> bool {
        let is_repeatable = std::mem::take(&mut self.is_outdated)
            && self.tx.changes_version == changes_version
            && runs < RUNS_MAX;
        if is_repeatable {
            self.renew_catalog();
        }
        is_repeatable
    }

    /// Lets the statement go on as if it had begun with the newest catalog.
    pub(super) fn renew_catalog(&mut self) {
        self.first_catalog = self.shared.engine.catalog().current();
        self.view_version = u64::MAX;
        self.view();
    }

    pub(super) fn outdated(&mut self) -> SqlError {
        self.is_outdated = true;
        catalog_changed()
    }

    /// After a new fence: fails if the object or its dependents have changed since the statement began.
    pub(super) async fn check_fenced(&mut self, oid: Oid) -> SqlResult<()> {
        self.check_first_fenced(&[oid]).await
    }

    /// The same for the first of a batch. The others go if its fence does, or the next run would lock them out of order.
    pub(super) async fn check_first_fenced(&mut self, batch: &[Oid]) -> SqlResult<()> {
        let Some(&oid) = batch.first() else { return Ok(()) };
        let (first, now) = (&self.first_catalog, self.shared.engine.catalog().current());

        // A statement that has committed a part of its work sees its own changes, and cannot run again.
        let has_name = has_same_name(first, &now, oid);
        if !self.tx.changed_apart.is_empty() || has_name && has_same_dependents(first, &now, oid) {
            return Ok(());
        }

        // The name may belong to another object by now.
        if !has_name && !self.tx.changes.has_changed(oid) {
            self.tx.fences.withdraw(batch).await?;
        }
        Err(self.outdated())
    }

    /// After the lock of a descriptor, which its caller reads anew. Dependents matter only to the holder of a fence.
    pub(super) fn check_locked(&mut self, oid: Oid) -> SqlResult<()> {
        let (first, now) = (&self.first_catalog, self.shared.engine.catalog().current());
        let is_current = self.tx.changes.has_changed(oid)
            || !self.tx.changed_apart.is_empty()
            || has_same_name(first, &now, oid)
                && (!self.tx.fences.has(oid) || has_same_version(first, &now, oid));
        if is_current { Ok(()) } else { Err(self.outdated()) }
    }

    /// Waits for sessions whose fences of an object would keep this lock out, and takes none.
    pub(super) async fn await_fence(&mut self, oid: Oid, lock: TableLock) -> SqlResult<()> {
        let wanted = Fence { owner: self.shared.fence_owner(), lock };
        if self.tx.changes.has_changed(oid)
            || self.shared.engine.catalog().current().in_the_way(oid, wanted).is_none()
        {
            return Ok(());
        }
        fence_wait::wait(self.shared, self.tx, oid, lock).await?;
        self.check_fenced(oid).await
    }

    /// True for an object that other sessions can use, change and drop.
    pub(super) fn is_shared(&mut self, oid: Oid) -> bool {
        let view = self.view();
        (oid >= FIRST_USER_OID || oid == PUBLIC)
            && !self.is_own(oid)
            && view.catalog.object(oid).is_some_and(|object| !view.catalog.is_temporary(object))
    }

    /// Before a descriptor is written: keeps what it newly depends on from being dropped or redefined until the commit.
    #[inline(never)]
    pub(super) fn pin_dependencies<'f>(
        &'f mut self,
        old: Option<&'f Descriptor>,
        new: &'f Descriptor,
    ) -> BoxFuture<'f, SqlResult<()>> {
        Box::pin(async move {
            // A typed table copies the fields, so it also keeps out changes that other dependents let pass.
            let type_of = |object: &Descriptor| match object {
                Descriptor::Table(table) => table.of_type,
                _ => 0,
            };
            let ty = type_of(new);
            if ty != old.map_or(0, type_of)
                && self.is_shared(ty)
                && !self.tx.changes.has_changed(ty)
            {
                pin_after_ddl(self.shared, self.tx, ty, TableLock::RowExclusive).await?;
            }

            let view = self.view();
            let needed = new_dependencies(old, new);
            view.need_types_among(&needed)?;
            let wholes = needed
                .into_iter()
                .filter_map(|oid| view.catalog.object_with(oid).map(Descriptor::oid));
            for oid in wholes.collect::<BTreeSet<Oid>>() {
                if oid != new.oid() {
                    self.pin_dependency(oid).await?;
                }
            }
            self.pin_labels(old, new).await
        })
    }

    /// Keeps an object as it is until the commit.
    pub(super) async fn pin_dependency(&mut self, oid: Oid) -> SqlResult<()> {
        // Whoever drops a changed object waits for the lock of its descriptor.
        if !self.is_shared(oid)
            || self.tx.changes.has_changed(oid)
            || Bug::DependencyNotPinned.is_planted()
        {
            return Ok(());
        }
        pin_dependency(self.shared, self.tx, oid).await?;

        let (first, now) = (&self.first_catalog, self.shared.engine.catalog().current());
        let is_current = match first.object(oid) {
            _ if self.tx.changed_apart.contains(&oid) => true,
            // Definitions are bound to the parts of these.
            Some(Descriptor::Table(_) | Descriptor::View(_) | Descriptor::Type(_)) => {
                has_same_version(first, &now, oid)
            }
            _ => now.object(oid).is_some(),
        };
        if is_current && has_same_name(first, &now, oid) { Ok(()) } else { Err(self.outdated()) }
    }

    /// Before a descriptor is replaced: waits for the readers of a relation that changes its meaning. Most statements have done so
    /// already, before they locked the descriptor.
    pub(super) async fn fence_redefined(
        &mut self,
        old: &Descriptor,
        new: &Descriptor,
    ) -> SqlResult<()> {
        let oid = old.oid();
        if has_same_meaning(old, new) || !self.is_shared(oid) {
            return Ok(());
        }

        // Callers of a function do not mind another body, nor readers of a table a new child. They only look for a fence.
        let is_fenced = self.tx.fences.locks_on(oid).next().is_some();
        let lock = match (old, new) {
            (Descriptor::Function(_), _) if is_fenced => return Ok(()),
            (Descriptor::Function(_), _) => TableLock::ShareRowExclusive,
            (Descriptor::Table(old), Descriptor::Table(new))
                if is_fenced && has_same_shape(old, new) =>
            {
                return Ok(());
            }
            _ => TableLock::AccessExclusive,
        };
        self.fence_as(oid, lock).await
    }

    /// Locks a relation, unless only this session can use it.
    pub(super) async fn fence_shared(&mut self, relation: Oid, lock: TableLock) -> SqlResult<()> {
        if self.is_shared(relation) { self.fence_as(relation, lock).await } else { Ok(()) }
    }

    /// The shared objects that lose a part or go, in the order of the addresses.
    pub(super) fn dropped_from(&mut self, addresses: impl Iterator<Item = Address>) -> Vec<Oid> {
        let (view, mut seen) = (self.view(), BTreeSet::new());
        addresses
            .filter(|address| address.class != STATISTICS)
            .filter_map(|address| view.catalog.object_with(address.oid).map(Descriptor::oid))
            .filter(|oid| seen.insert(*oid) && self.is_shared(*oid))
            .collect()
    }

    /// Before the columns of a type are looked for: waits for transactions that add one, also of a type that is made of it.
    pub(super) async fn fence_type(&mut self, ty: Oid) -> SqlResult<()> {
        let (view, mut types, mut at) = (self.view(), vec![ty], 0);
        while let Some(oid) = types.get(at).copied() {
            at += 1;
            let parts = view.catalog.object(oid).into_iter().flat_map(Descriptor::parts);
            for user in parts.chain([oid]).flat_map(|part| view.catalog.referencing(part)) {
                if matches!(user, Descriptor::Type(_)) && !types.contains(&user.oid()) {
                    types.push(user.oid());
                }
            }
        }

        types.retain(|oid| self.is_shared(*oid));
        self.fence_dropped(&types).await
    }

    /// Waits for all that use these objects or have made something depend on them, and keeps new ones out.
    pub(super) async fn fence_dropped(&mut self, objects: &[Oid]) -> SqlResult<()> {
        self.fence_together(objects, TableLock::AccessExclusive, false).await?;
        for oid in objects {
            self.fence_as(*oid, TableLock::AccessExclusive).await?;
        }
        Ok(())
    }
}

/// The objects, parts and roles that a descriptor needs in a way that its predecessor did not.
fn new_dependencies(old: Option<&Descriptor>, new: &Descriptor) -> BTreeSet<Oid> {
    let named = |object: &Descriptor| -> BTreeSet<Oid> {
        object.references().into_iter().chain(object.roles()).collect()
    };
    let mut found = &named(new) - &old.map(named).unwrap_or_default();

    // Another column of a table that it needs already.
    let known: BTreeSet<_> = old.iter().flat_map(|old| &old.header().dependencies).collect();
    let added = new.header().dependencies.iter().filter(|needed| !known.contains(needed));
    found.extend(added.map(|needed| needed.object));
    found
}

/// True if the name that has found an object finds it still, with the same owner. One that is newer than the first catalog was
/// found in a later one.
fn has_same_name(first: &CatalogSnapshot, now: &CatalogSnapshot, oid: Oid) -> bool {
    fn place(object: &Descriptor) -> (Oid, &str) {
        (object.header().schema, object.name())
    }
    let Some(known) = first.object(oid).filter(|_| !first.shares_objects(now)) else { return true };

    // A schema may have another name, and an object of that name may come earlier on the search path.
    let may_take_over = |changed: &Descriptor| match first.object(changed.oid()) {
        Some(old) if place(old) == place(changed) => false,
        Some(Descriptor::Schema(_)) => true,
        _ => changed.name() == known.name() && !now.is_temporary(changed),
    };
    now.object(oid)
        .is_some_and(|own| place(own) == place(known) && own.header().owner == known.header().owner)
        && !now.changed_since(first).any(may_take_over)
}

fn has_same_version(first: &CatalogSnapshot, now: &CatalogSnapshot, oid: Oid) -> bool {
    first.object(oid).map(version) == now.object(oid).map(version)
}

/// True if an object is unchanged, and so are all that refer to it or to its parts.
fn has_same_dependents(first: &CatalogSnapshot, now: &CatalogSnapshot, oid: Oid) -> bool {
    let has_same =
        |of: Oid| first.referencing(of).map(version).eq(now.referencing(of).map(version));
    let parts = || first.object(oid).into_iter().flat_map(Descriptor::parts);
    first.shares_objects(now)
        || has_same_version(first, now, oid) && has_same(oid) && parts().all(has_same)
}

fn version(object: &Descriptor) -> (Oid, u64) {
    (object.oid(), object.header().version)
}
