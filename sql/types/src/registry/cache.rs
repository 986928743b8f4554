//! The definitions that the process knows, and their lifetime.
//!
//! **A type stays while a descriptor or a piece of work that has defined it exists, and a row type while a value has it.**
//! All else is swept when the number of versions has doubled.

use super::defined::{Definition, Known};
use super::{BUILT_IN_MAX, Composite, Shape, TypeInfo, drafts};
use crate::RowType;
use crate::oid::Oid;
use std::any::Any;
use std::collections::HashMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, LazyLock, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard, Weak};

/// At least so many versions are made between two sweeps.
const SWEEP_INTERVAL_MIN: usize = 512;

type Owner = Weak<dyn Any + Send + Sync>;

/// Keeps a type known.
pub(super) type TypePin = Arc<()>;

/// The committed version of a type.
struct Entry {
    known: Arc<Known>,
    owners: Vec<Owner>,
    pin: TypePin,
    /// The last sweep has found no owner, and no lookup has come since.
    is_idle: AtomicBool,
}

impl Entry {
    fn is_owned_by(&self, owner: &Owner) -> bool {
        self.owners.iter().any(|own| own.ptr_eq(owner))
    }

    fn is_held(&self) -> bool {
        self.known.info.oid <= BUILT_IN_MAX
            || Arc::strong_count(&self.pin) > 1
            || self.owners.iter().any(|owner| owner.strong_count() > 0)
    }
}

#[derive(Default)]
struct Types {
    entries: HashMap<Oid, Entry>,
    /// The element types of array types.
    arrays: HashMap<Oid, Oid>,
    /// The recent versions of each type, drafts among them.
    versions: HashMap<Oid, Vec<Arc<Known>>>,
    /// Composite types by the address of their row type.
    composites: HashMap<usize, (Oid, Arc<Composite>)>,
    /// The number of versions, now and after the last sweep.
    count: usize,
    survivors: usize,
}

impl Types {
    fn committed(&self, oid: Oid) -> Option<&Arc<Known>> {
        let entry = self.entries.get(&oid).or_else(|| self.entries.get(self.arrays.get(&oid)?))?;
        if entry.is_idle.load(Ordering::Relaxed) {
            entry.is_idle.store(false, Ordering::Relaxed);
        }
        Some(&entry.known)
    }

    fn sweep(&mut self) {
        // The second chance covers the time from the end of a transaction to the load of its catalog.
        self.entries.retain(|_, entry| {
            let is_idle = !entry.is_held();
            !(std::mem::replace(entry.is_idle.get_mut(), is_idle) && is_idle)
        });
        self.arrays.retain(|_, element| self.entries.contains_key(element));

        self.versions.retain(|_, versions| {
            versions.retain(|known| Arc::strong_count(known) > 1);
            !versions.is_empty()
        });
        self.composites.retain(|_, (_, composite)| {
            Arc::get_mut(composite).is_none_or(|own| Arc::strong_count(&own.row_type) > 1)
        });

        // Idle types do not count, or the interval would grow with each sweep.
        self.count = self.versions.values().map(Vec::len).sum();
        let idle = self.entries.values().filter(|entry| !entry.is_held()).count();
        self.count = self.count.saturating_sub(idle);
        self.survivors = self.count;
    }
}

static TYPES: LazyLock<RwLock<Types>> = LazyLock::new(RwLock::default);

fn types() -> RwLockReadGuard<'static, Types> {
    TYPES.read().unwrap_or_else(PoisonError::into_inner)
}

fn types_mut() -> RwLockWriteGuard<'static, Types> {
    TYPES.write().unwrap_or_else(PoisonError::into_inner)
}

/// Reads the row of a type made at run time. `read` must look up no other type.
pub(super) fn find<T>(oid: Oid, read: impl FnOnce(&Arc<TypeInfo>) -> T) -> Option<T> {
    match drafts::find(oid) {
        Some(draft) => Some(read(draft.info_of(oid))),
        None => types().committed(oid).map(|known| read(known.info_of(oid))),
    }
}

/// The committed version of a type, or of the type that an array type is over.
pub(super) fn committed(oid: Oid) -> Option<Arc<Known>> {
    types().committed(oid).cloned()
}

/// The composite type that a record's row type belongs to; none for records of queries.
pub(crate) fn composite_of(row_type: &Arc<RowType>) -> Option<(Oid, Arc<Composite>)> {
    types().composites.get(&(Arc::as_ptr(row_type) as usize)).cloned()
}

/// Takes a definition from a catalog, for as long as its descriptor exists. It replaces what was known of the type.
pub fn define_for<T: Any + Send + Sync>(definition: Definition, descriptor: &Arc<T>) {
    let owner: Weak<T> = Arc::downgrade(descriptor);
    put(definition, Some(owner as Owner), |_, _| true);
}

/// The same for the life of the process.
pub fn define(definition: Definition) {
    static PROCESS: LazyLock<Arc<()>> = LazyLock::new(Arc::default);
    define_for::<()>(definition, &PROCESS);
}

/// Takes a definition from another node, which may know an older or a newer one.
pub(super) fn define_if_newer(definition: Definition) -> TypePin {
    put(definition, None, |known, new| known.version < new.version)
}

fn put(
    definition: Definition,
    owner: Option<Owner>,
    replaces: fn(&Definition, &Definition) -> bool,
) -> TypePin {
    let stays = |entry: &Entry, new: &Definition| {
        entry.known.definition == *new || !replaces(&entry.known.definition, new)
    };
    if let Some(entry) = types().entries.get(&definition.oid)
        && stays(entry, &definition)
        && owner.as_ref().is_none_or(|owner| entry.is_owned_by(owner))
    {
        return entry.pin.clone();
    }

    let (oid, array_oid) = (definition.oid, definition.array_oid);
    let new = version(definition);
    let mut types = types_mut();
    if array_oid != 0 {
        // The clusters of one simulator give the same OIDs to different objects.
        types.entries.remove(&array_oid);
        types.arrays.insert(array_oid, oid);
    }
    let entry = types.entries.entry(oid).or_insert_with(|| Entry {
        known: new.clone(),
        owners: Vec::new(),
        pin: TypePin::default(),
        is_idle: AtomicBool::new(false),
    });

    // Another thread may have defined the type in the meantime.
    if !stays(entry, &new.definition) {
        entry.known = new;
    }
    if let Some(owner) = owner {
        entry.owners.retain(|own| own.strong_count() > 0 && !own.ptr_eq(&owner));
        entry.owners.push(owner);
    }
    entry.pin.clone()
}

/// The version with this definition. It is made once, however often a draft is sent to this node.
pub(super) fn version(definition: Definition) -> Arc<Known> {
    if let Some(versions) = types().versions.get(&definition.oid)
        && let Some(known) = versions.iter().rfind(|known| known.definition == definition)
    {
        return known.clone();
    }

    // This looks up other types, so the lock is not held.
    let known = Arc::new(Known::new(definition));

    let mut types = types_mut();
    types.versions.entry(known.info.oid).or_default().push(known.clone());
    if let Shape::Composite(composite) = &known.info.shape {
        let address = Arc::as_ptr(&composite.row_type) as usize;
        types.composites.insert(address, (known.info.oid, composite.clone()));
    }

    types.count += 1;
    if types.count > types.survivors + types.survivors.max(SWEEP_INTERVAL_MIN) {
        types.sweep();
    }
    known
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{DefinitionKind, fields_of};

    fn row_type(oid: Oid, version: u64) -> Definition {
        let row_type = Arc::new(RowType { fields: Vec::new() });
        let kind = DefinitionKind::Composite(Composite { row_type, numbers: Vec::new() });
        let (name, array_name, sql_name) = Default::default();
        Definition { oid, array_oid: oid + 1, version, name, array_name, sql_name, kind }
    }

    #[test]
    fn a_definition_stays_only_while_something_holds_it() {
        let ([owned, pinned, dropped], table) = ([920_000, 920_002, 920_004], Arc::new(()));
        define_for(row_type(owned, 1), &table);
        let of_value = fields_of(owned).expect("defined");
        define_for(row_type(owned, 2), &table);
        let replaced = Arc::downgrade(&fields_of(owned).expect("defined"));
        define_for(row_type(owned, 3), &table);
        let _pin = define_if_newer(row_type(pinned, 1));

        for oid in (dropped..).step_by(2).take(20_000) {
            define_for(row_type(oid, 1), &Arc::new(()));
        }
        let is_known = [owned, owned + 1, pinned, dropped].map(|oid| committed(oid).is_some());
        assert_eq!(is_known, [true, true, true, false]);
        assert!(composite_of(&of_value).is_some() && replaced.upgrade().is_none());
        assert!(types().composites.len() < 3 * SWEEP_INTERVAL_MIN);
    }
}
