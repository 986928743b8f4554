//! Descriptors and names as rows: the only code that reads or writes them.

use crate::pending::CatalogChanges;
use crate::{CatalogError, statistics};
use base::api::lock::{LockStrength, LockWait};
use base::{Key, layout};
use bytes::Bytes;
use schema::Name;
use schema::descriptor::{Descriptor, Oid};
use schema::layout::{DESCRIPTOR_TABLE, NAME_TABLE, counter_key};
use std::collections::{BTreeMap, BTreeSet};
use txn::{Txn, TxnLocked, TxnScan};

/// Makes a new object. Waits for a transaction that is about to take one of its names.
pub async fn create(
    txn: &mut Txn,
    changes: &mut CatalogChanges,
    descriptor: Descriptor,
) -> Result<(), CatalogError> {
    claim(txn, &names_of(&descriptor), descriptor.oid()).await?;
    let key = descriptor_key(descriptor.oid());
    txn.note_descriptor(key.clone());
    txn.put_unconditional(key, Bytes::from(descriptor.encode()));
    changes.create(descriptor);
    Ok(())
}

/// Locks an object against other changes and reads its newest descriptor; `None` when it is gone.
pub async fn lock(txn: &mut Txn, oid: Oid) -> Result<Option<Descriptor>, CatalogError> {
    let value = lock_key(txn, descriptor_key(oid)).await?;
    Ok(value.map(|value| Descriptor::decode(&value)).transpose()?)
}

pub(crate) async fn lock_key(
    txn: &mut Txn,
    key: base::Key,
) -> Result<Option<bytes::Bytes>, CatalogError> {
    match txn.lock(vec![key], LockStrength::Exclusive, LockWait::Block).await?.pop() {
        Some(TxnLocked::Held { value, .. }) => Ok(value),
        _ => Ok(None),
    }
}

/// Replaces a locked object's descriptor; the new one as it was written.
pub async fn replace(
    txn: &mut Txn,
    changes: &mut CatalogChanges,
    old: &Descriptor,
    mut new: Descriptor,
) -> Result<Descriptor, CatalogError> {
    // Names that it keeps are its own already.
    let (had, has) = (names_of(old), names_of(&new));
    claim(txn, &has.difference(&had).cloned().collect(), new.oid()).await?;
    had.difference(&has).for_each(|name| txn.delete_unconditional(name_key(name)));

    // Processes replace a definition that they know only by one with a higher version.
    if new.header().version <= old.header().version {
        new.header_mut().version = old.header().version + 1;
    }
    txn.put(descriptor_key(new.oid()), Bytes::from(new.encode()));
    txn.note_descriptor(descriptor_key(new.oid()));
    changes.replace(new.clone());
    Ok(new)
}

/// Drops a locked object.
pub fn remove(txn: &mut Txn, changes: &mut CatalogChanges, old: &Descriptor) {
    names_of(old).iter().for_each(|name| txn.delete_unconditional(name_key(name)));
    txn.delete(descriptor_key(old.oid()));
    txn.note_descriptor(descriptor_key(old.oid()));

    // Statistics lie outside of the descriptor and would outlive it.
    if matches!(old, Descriptor::Table(_)) {
        statistics::forget(txn, old.oid());
    }
    changes.remove(old.oid());
}

/// Replaces (`Some`) and drops (`None`) objects without locks, for the only writer of a catalog. `stored` is what it holds.
pub fn overwrite(
    txn: &mut Txn,
    changes: &mut CatalogChanges,
    stored: &schema::CatalogSnapshot,
    objects: &BTreeMap<Oid, Option<Descriptor>>,
) {
    // A name may move from one object to another.
    let old = objects.keys().filter_map(|oid| stored.object(*oid));
    old.flat_map(Descriptor::names).for_each(|name| txn.delete_unconditional(name_key(&name)));

    for (oid, object) in objects {
        let Some(object) = object else {
            txn.delete_unconditional(descriptor_key(*oid));
            statistics::forget(txn, *oid);
            changes.remove(*oid);
            continue;
        };
        for name in object.names() {
            txn.put_unconditional(name_key(&name), Bytes::copy_from_slice(&oid.to_le_bytes()));
        }
        txn.put_unconditional(descriptor_key(*oid), object.encode().into());
        changes.replace(object.clone());
    }
}

/// Reads every descriptor at the transaction's snapshot.
pub async fn load(txn: &mut Txn) -> Result<Vec<Descriptor>, CatalogError> {
    let mut out = Vec::new();
    let span = layout::index_span(DESCRIPTOR_TABLE, layout::PRIMARY_INDEX);
    let mut next = Some(span);
    while let Some(span) = next {
        let page = txn.scan(TxnScan::forward(span)).await?;
        for (_, value) in &page.rows {
            out.push(Descriptor::decode(value)?);
        }
        next = page.resume;
    }
    Ok(out)
}

/// Reads some descriptors at the transaction's snapshot; `None` for objects that are gone.
pub(crate) async fn read(
    txn: &mut Txn,
    oids: &BTreeSet<Oid>,
) -> Result<BTreeMap<Oid, Option<Descriptor>>, CatalogError> {
    let keys: Vec<Key> = oids.iter().map(|oid| descriptor_key(*oid)).collect();
    let values = txn.get(&keys).await?;
    let decode = |value: Option<Bytes>| value.map(|bytes| Descriptor::decode(&bytes)).transpose();
    let pairs = oids.iter().zip(values);
    Ok(pairs
        .map(|(oid, value)| Ok((*oid, decode(value)?)))
        .collect::<Result<_, schema::Malformed>>()?)
}

fn names_of(descriptor: &Descriptor) -> BTreeSet<Name> {
    descriptor.names().into_iter().collect()
}

fn name_key(name: &Name) -> Key {
    let mut out = layout::index_prefix(NAME_TABLE, layout::PRIMARY_INDEX);
    name.put_key(&mut out);
    out.into()
}

pub(crate) fn descriptor_key(oid: Oid) -> Key {
    counter_key(DESCRIPTOR_TABLE, oid)
}

async fn claim(txn: &mut Txn, names: &BTreeSet<Name>, oid: Oid) -> Result<(), CatalogError> {
    if names.is_empty() {
        return Ok(());
    }

    // The lock waits for a transaction that takes or gives up the name. Then the value tells
    // whether it is free.
    let keys: Vec<Key> = names.iter().map(name_key).collect();
    let locked = txn.lock(keys.clone(), LockStrength::Exclusive, LockWait::Block).await?;
    for (name, held) in names.iter().zip(&locked) {
        if !matches!(held, TxnLocked::Held { value: None, .. }) {
            return Err(CatalogError::NameTaken(name.clone()));
        }
    }

    for key in keys {
        txn.put(key, Bytes::copy_from_slice(&oid.to_le_bytes()));
    }
    Ok(())
}
