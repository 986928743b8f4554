//! Advisory locks: numbers that applications lock by agreement. Who holds one stands in a row,
//! which is replicated like all others: a lock outlives the leader of its range, and ends with the
//! session that holds it.

use crate::fence::damaged;
use crate::{Catalog, CatalogError, Claim};
use base::api::lock::{LockStrength, LockWait};
use base::codec::{CodecError, Direction, put_i64, put_present};
use base::{Key, layout};
use schema::FenceOwner;
use schema::descriptor::Oid;
use txn::{Txn, TxnLocked, TxnScan};

/// System table of advisory locks.
const ADVISORY_TABLE: u32 = 11;
const VERSION: u8 = 1;

/// What is locked.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct AdvisoryKey {
    pub database: Oid,
    /// Locked by two numbers of 32 bits, and not by one of 64: PostgreSQL tells them apart.
    pub is_pair: bool,
    pub number: i64,
}

impl AdvisoryKey {
    fn key(&self) -> Key {
        let mut out = layout::index_prefix(ADVISORY_TABLE, layout::PRIMARY_INDEX);
        for column in [i64::from(self.database), i64::from(self.is_pair), self.number] {
            put_present(&mut out, Direction::Asc, |out| put_i64(out, column));
        }
        out.into()
    }
}

/// A session that holds a lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Holder {
    pub owner: FenceOwner,
    pub is_shared: bool,
}

impl Holder {
    /// The name of its claim on the lock with this row.
    fn claim_name(self, row: &Key) -> Key {
        [&row[..], &[u8::from(self.is_shared)]].concat().into()
    }
}

/// A session's claim on a lock, made before it takes it.
pub fn claim(catalog: &Catalog, lock: AdvisoryKey, holder: Holder) -> Claim {
    catalog.claim(holder.owner, holder.claim_name(&lock.key()))
}

/// True when the holder has no claim on the lock.
pub async fn is_abandoned(catalog: &Catalog, lock: AdvisoryKey, holder: Holder) -> bool {
    catalog.is_abandoned(holder.owner, holder.claim_name(&lock.key())).await
}

/// Takes a lock unless others stand in the way: answers those.
pub async fn take(
    txn: &mut Txn,
    lock: AdvisoryKey,
    holder: Holder,
) -> Result<Vec<Holder>, CatalogError> {
    let mut holders = holders(txn, lock.key()).await?;
    // A session never waits for itself, and shared locks go together.
    let in_the_way =
        |other: &&Holder| other.owner != holder.owner && !(holder.is_shared && other.is_shared);
    let others: Vec<Holder> = holders.iter().filter(in_the_way).copied().collect();
    if others.is_empty() {
        // A session counts by itself how often it has taken a lock.
        if !holders.contains(&holder) {
            holders.push(holder);
        }

        // Also if the row stays as it is: another session may be about to remove the holder as abandoned.
        txn.put(lock.key(), encode(&holders).into());
    }
    Ok(others)
}

/// Removes a holder that has no claim on the lock any more.
pub async fn release(
    catalog: &Catalog,
    txn: &mut Txn,
    lock: AdvisoryKey,
    holder: Holder,
) -> Result<(), CatalogError> {
    remove_abandoned(catalog, txn, lock.key(), |found| *found == holder).await
}

/// Removes the sessions that an earlier life of this owner's process has left.
pub async fn forget_earlier_life(
    catalog: &Catalog,
    txn: &mut Txn,
    now: FenceOwner,
) -> Result<(), CatalogError> {
    // A process that was killed could not give its locks back.
    let is_earlier = |holder: &Holder| {
        holder.owner.node == now.node && holder.owner.process_started != now.process_started
    };

    let mut next = Some(layout::index_span(ADVISORY_TABLE, layout::PRIMARY_INDEX));
    while let Some(span) = next {
        let page = txn.scan(TxnScan::forward(span)).await?;
        for (key, value) in &page.rows {
            // Most rows belong to other processes, so look before locking.
            if decode(value).map_err(damaged)?.iter().any(is_earlier) {
                remove_abandoned(catalog, txn, key.clone(), is_earlier).await?;
            }
        }
        next = page.resume;
    }
    Ok(())
}

/// Removes those of the suspected holders that have no claim.
async fn remove_abandoned(
    catalog: &Catalog,
    txn: &mut Txn,
    key: Key,
    is_suspect: impl Fn(&Holder) -> bool,
) -> Result<(), CatalogError> {
    let before = holders(txn, key.clone()).await?;
    let mut after = Vec::new();
    for holder in &before {
        if !(is_suspect(holder)
            && catalog.is_abandoned(holder.owner, holder.claim_name(&key)).await)
        {
            after.push(*holder);
        }
    }

    match after.len() {
        unchanged if unchanged == before.len() => {}
        0 => txn.delete(key),
        _ => txn.put(key, encode(&after).into()),
    }
    Ok(())
}

/// Locks the row and reads it.
async fn holders(txn: &mut Txn, key: Key) -> Result<Vec<Holder>, CatalogError> {
    let locked = txn.lock(vec![key], LockStrength::Exclusive, LockWait::Block).await?;
    match locked.first() {
        Some(TxnLocked::Held { value: Some(value), .. }) => decode(value).map_err(damaged),
        _ => Ok(Vec::new()),
    }
}

fn encode(holders: &[Holder]) -> Vec<u8> {
    let mut out = vec![VERSION];
    for holder in holders {
        out.push(u8::from(holder.is_shared));
        out.extend(holder.owner.encode());
    }
    out
}

fn decode(bytes: &[u8]) -> Result<Vec<Holder>, CodecError> {
    let (&[VERSION], mut rest) = bytes.split_at_checked(1).ok_or(CodecError("advisory lock"))?
    else {
        return Err(CodecError("advisory lock version"));
    };

    let mut out = Vec::new();
    while let Some((&is_shared, owner)) = rest.split_first() {
        let (owner, more) =
            owner.split_at_checked(FenceOwner::BYTES).ok_or(CodecError("advisory lock"))?;
        out.push(Holder { owner: FenceOwner::decode(owner)?, is_shared: is_shared != 0 });
        rest = more;
    }
    Ok(out)
}
