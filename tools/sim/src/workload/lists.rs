//! Lists to which serializable transactions append, each what no other does. Such a list names its
//! writers in their order, so that what all have read shows who came before whom; a circle of
//! them means that the transactions did not happen one after the other ([`crate::history`]).

use super::row_key;
use crate::executor::Executor;
use crate::history::Seen;
use base::KvResult;
use bytes::Bytes;
use rand::RngExt;
use std::collections::BTreeSet;
use std::time::Duration;
use txn::{Isolation, TxnClient};

/// The lists' table.
pub const TABLE: u32 = 108;
/// How many lists there are.
pub const LISTS: u32 = 5;

/// Reads some lists and appends its own id to some of them. Answers what it has read.
pub async fn change(
    client: TxnClient,
    world: Executor,
    id: u64,
    lock_timeout: Option<Duration>,
) -> KvResult<Seen> {
    let (lists, appends) = world.random(|rng| {
        let count = rng.random_range(1..=3);
        let lists: BTreeSet<u32> = (0..count).map(|_| rng.random_range(0..LISTS)).collect();
        let appends: Vec<bool> = lists.iter().map(|_| rng.random_bool(0.6)).collect();
        (lists, appends)
    });

    let mut txn = client.begin(Isolation::Serializable, false);
    txn.set_lock_timeout(lock_timeout);
    let mut seen = Seen::default();
    for (list, appends) in lists.into_iter().zip(appends) {
        txn.begin_statement(false);
        let key = row_key(TABLE, list);
        let value = txn.get(std::slice::from_ref(&key)).await?.pop().flatten().unwrap_or_default();
        seen.insert(list, decode(&value));
        // Lists that are only read make write skew possible.
        if appends {
            txn.put(key, [&value[..], &id.to_le_bytes()].concat().into());
        }
    }

    txn.commit().await?;
    Ok(seen)
}

/// All lists in one snapshot.
pub async fn all(client: TxnClient) -> KvResult<Seen> {
    let mut txn = client.begin(Isolation::RepeatableRead, true);
    txn.begin_statement(false);
    let keys: Vec<_> = (0..LISTS).map(|list| row_key(TABLE, list)).collect();
    let values = txn.get(&keys).await?;
    let list = |value: Option<Bytes>| decode(&value.unwrap_or_default());
    Ok((0..LISTS).zip(values.into_iter().map(list)).collect())
}

fn decode(value: &[u8]) -> Vec<u64> {
    let (ids, _) = value.as_chunks();
    ids.iter().map(|id| u64::from_le_bytes(*id)).collect()
}
