//! Fences: locks on tables that all processes know. Rewrites, index builds and new constraints take
//! one that keeps writers out, drain the table, and work undisturbed. LOCK TABLE takes one of its mode.
//!
//! A fence is a row that is committed and announced before the work begins and that the work's own
//! transaction removes, so that the end of the fence and the new descriptor become visible
//! together.
//!
//! The row is also the queue. **A fence is granted once its drain is over and no fence in conflict stands before it.** A new
//! one goes to the front, and only if each of those in conflict still waits for a lock that its owner holds. The owner's pins
//! enter the row with it, and may be given up then: whoever has waited for them waits for the row from now on.

use crate::{Catalog, CatalogError, Claim};
use base::codec::{CodecError, Direction, KeyReader};
use base::zoo::Bug;
use base::{Key, KvError, Version, layout};
use schema::descriptor::Oid;
use schema::fence::{VERSION, is_in_the_way};
use schema::layout::{FENCE_TABLE, counter_key};
use schema::{CatalogSnapshot, Fence, FenceOwner, TableLock};
use std::collections::{BTreeMap, BTreeSet};
use txn::{Txn, TxnScan};

/// Version of a list of fences.
const LIST_VERSION: u8 = 2;

/// A fence in a row. Its mode keeps the number that its owner has written: a node of release 0.3.1 has two numbers for some
/// modes, and finds its fences by them.
#[derive(Clone, Copy)]
struct Entry {
    fence: Fence,
    number: u8,
}

impl Entry {
    fn new(fence: Fence) -> Entry {
        Entry { fence, number: fence.lock.number() }
    }
}

fn encode(entries: &[Entry]) -> Vec<u8> {
    let mut out = vec![LIST_VERSION];
    for entry in entries {
        out.push(entry.number);
        out.extend(entry.fence.owner.encode());
    }
    out
}

fn decode(bytes: &[u8]) -> Result<Vec<Entry>, CodecError> {
    let (version, mut rest) = bytes.split_first().ok_or(CodecError("fence"))?;

    // The older form has a single fence, of a change of definitions.
    if *version == VERSION {
        let (owner, lock) = (FenceOwner::decode(bytes)?, TableLock::AccessExclusive);
        return Ok(vec![Entry::new(Fence { owner, lock })]);
    }
    if *version != LIST_VERSION {
        return Err(CodecError("fence version"));
    }

    let mut out = Vec::new();
    while let Some((&number, owner)) = rest.split_first() {
        let (owner, more) = owner.split_at_checked(FenceOwner::BYTES).ok_or(CodecError("fence"))?;
        let lock = TableLock::of_number(number).ok_or(CodecError("lock of a fence"))?;
        out.push(Entry { fence: Fence { owner: FenceOwner::decode(owner)?, lock }, number });
        rest = more;
    }
    Ok(out)
}

fn entries_of(row: Option<&[u8]>) -> Result<Vec<Entry>, CatalogError> {
    row.map_or(Ok(Vec::new()), |row| decode(row).map_err(damaged))
}

/// Locks the row of a table and reads it.
async fn entries(txn: &mut Txn, key: Key) -> Result<Vec<Entry>, CatalogError> {
    // A fence is newer than the snapshot of the transaction that it belongs to.
    entries_of(txn.lock_past_snapshot(key).await?.as_deref())
}

/// A session's claim on its fences of a table, made before it takes one.
pub fn claim(catalog: &Catalog, table: Oid, owner: FenceOwner) -> Claim {
    catalog.claim(owner, counter_key(FENCE_TABLE, table))
}

/// True when the owner has no claim on fences of the table.
pub async fn is_abandoned(catalog: &Catalog, table: Oid, owner: FenceOwner) -> bool {
    catalog.is_abandoned(owner, counter_key(FENCE_TABLE, table)).await
}

/// Takes a fence; answers another owner who has one in its way. `held`: the locks that its owner has on the table.
pub async fn take(
    txn: &mut Txn,
    table: Oid,
    fence: Fence,
    held: &[TableLock],
    active: Version,
) -> Result<Option<FenceOwner>, CatalogError> {
    let key = counter_key(FENCE_TABLE, table);
    let mut entries = entries(txn, key.clone()).await?;
    let is_passed = |other: &Fence| held.iter().any(|held| held.conflicts(other.lock));
    let mut fences = entries.iter().map(|entry| entry.fence);
    if let Some(other) = fences.find(|other| is_in_the_way(other, fence) && !is_passed(other)) {
        return Ok(Some(other.owner));
    }

    // A session may lock the same table several times, also in different modes.
    let pinned = held.iter().filter(|lock| TableLock::WEAK.contains(lock));
    let pinned = pinned
        .map(|&lock| Entry { fence: Fence { lock, ..fence }, number: lock.number_of_held(active) });
    for own in pinned.chain([Entry::new(fence)]) {
        entries.retain(|other| other.fence != own.fence);
        entries.insert(0, own);
    }

    // Also if the row stays as it is: another session may be about to remove the owner as abandoned.
    txn.put(key, encode(&entries).into());
    Ok(None)
}

/// Takes a fence of each of some tables, which ascend. False, and none is taken, if one of them has a fence already.
pub async fn take_all(txn: &mut Txn, tables: &[Oid], fence: Fence) -> Result<bool, CatalogError> {
    let keys: Vec<Key> = tables.iter().map(|table| counter_key(FENCE_TABLE, *table)).collect();
    if txn.lock_all_past_snapshot(keys.clone()).await?.iter().any(Option::is_some) {
        return Ok(false);
    }
    keys.into_iter().for_each(|key| txn.put(key, encode(&[Entry::new(fence)]).into()));
    Ok(true)
}

/// Gives a fence to another owner, in its place in the queue; false if it is gone.
pub async fn hand_over(
    txn: &mut Txn,
    table: Oid,
    fence: Fence,
    heir: FenceOwner,
) -> Result<bool, CatalogError> {
    let key = counter_key(FENCE_TABLE, table);
    let mut entries = entries(txn, key.clone()).await?;
    let Some(own) = entries.iter_mut().find(|own| own.fence == fence) else { return Ok(false) };
    own.fence.owner = heir;
    txn.put(key, encode(&entries).into());
    Ok(true)
}

/// The owner of a fence in conflict that stands before this one.
pub fn ahead_of(catalog: &CatalogSnapshot, table: Oid, fence: Fence) -> Option<FenceOwner> {
    let mut before = catalog.fences().get(&table)?.iter().take_while(|other| **other != fence);
    before.find(|other| is_in_the_way(other, fence)).map(|other| other.owner)
}

/// Removes an owner's fences of a table with the transaction's commit; false when there are none any
/// more.
pub async fn release(txn: &mut Txn, table: Oid, owner: FenceOwner) -> Result<bool, CatalogError> {
    release_all(txn, &[table], owner, &BTreeSet::new()).await
}

/// The same for tables that ascend; false when one of them has none, and is not `optional`.
pub async fn release_all(
    txn: &mut Txn,
    tables: &[Oid],
    owner: FenceOwner,
    optional: &BTreeSet<Oid>,
) -> Result<bool, CatalogError> {
    let keys: Vec<Key> = tables.iter().map(|table| counter_key(FENCE_TABLE, *table)).collect();
    let rows = txn.lock_all_past_snapshot(keys.clone()).await?;

    let mut had_all = true;
    for ((key, row), table) in keys.into_iter().zip(rows).zip(tables) {
        let before = entries_of(row.as_deref())?;
        let after: Vec<Entry> =
            before.iter().filter(|entry| entry.fence.owner != owner).copied().collect();
        match after.len() {
            unchanged if unchanged == before.len() => had_all &= optional.contains(table),
            0 => txn.delete(key),
            _ => txn.put(key, encode(&after).into()),
        }
    }
    Ok(had_all || Bug::FenceNotChecked.is_planted())
}

/// Removes those of an owner's fences of a table that `is_kept` denies. The others keep their places.
pub async fn weaken(
    txn: &mut Txn,
    table: Oid,
    owner: FenceOwner,
    is_kept: impl Fn(TableLock) -> bool,
) -> Result<(), CatalogError> {
    let key = counter_key(FENCE_TABLE, table);
    let mut entries = entries(txn, key.clone()).await?;
    entries.retain(|entry| entry.fence.owner != owner || is_kept(entry.fence.lock));
    match entries.is_empty() {
        true => txn.delete(key),
        false => txn.put(key, encode(&entries).into()),
    }
    Ok(())
}

/// [`release`] for fences that the owner has abandoned. Those that it claims stay.
pub async fn release_abandoned(
    catalog: &Catalog,
    txn: &mut Txn,
    table: Oid,
    owner: FenceOwner,
) -> Result<bool, CatalogError> {
    let standing = entries(txn, counter_key(FENCE_TABLE, table)).await?;
    let is_there = standing.iter().any(|entry| entry.fence.owner == owner);
    Ok(is_there && is_abandoned(catalog, table, owner).await && release(txn, table, owner).await?)
}

/// Those in the row of a table.
pub(crate) fn of_row(row: Option<&[u8]>) -> Result<Vec<Fence>, CatalogError> {
    Ok(entries_of(row)?.into_iter().map(|entry| entry.fence).collect())
}

/// All fences at the transaction's snapshot.
pub async fn load(txn: &mut Txn) -> Result<BTreeMap<Oid, Vec<Fence>>, CatalogError> {
    let mut out = BTreeMap::new();
    let mut next = Some(layout::index_span(FENCE_TABLE, layout::PRIMARY_INDEX));
    while let Some(span) = next {
        let page = txn.scan(TxnScan::forward(span)).await?;
        for (key, value) in &page.rows {
            // The key has a single column, the OID of the table.
            let (_, _, columns) = layout::split_key(key).ok_or(damaged(CodecError("fence key")))?;
            let mut reader = KeyReader::new(columns);
            reader.present(Direction::Asc).map_err(damaged)?;
            let table = reader.i64().map_err(damaged)?;
            let table = Oid::try_from(table).map_err(|_| damaged(CodecError("fence key")))?;
            out.insert(table, of_row(Some(value))?);
        }
        next = page.resume;
    }
    Ok(out)
}

pub(crate) fn damaged(error: CodecError) -> CatalogError {
    CatalogError::Kv(KvError::Fatal(error.to_string()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_row_of_release_0_3_1_is_written_back_as_it_was() {
        let owner = FenceOwner { node: base::NodeId(2), session: 7, process_started: 1 };
        let row = [vec![LIST_VERSION, 8], owner.encode(), vec![9], owner.encode()].concat();

        let entries = decode(&row).expect("it decodes");
        let locks: Vec<TableLock> = entries.iter().map(|entry| entry.fence.lock).collect();
        assert_eq!(locks, [TableLock::AccessExclusive, TableLock::AccessShare]);
        assert_eq!(encode(&entries), row);
    }
}
