//! A table with an index, changed and emptied row by row. The index has a table's number of its
//! own, so that it ends up in other ranges. Every snapshot shows one entry for each row, and none
//! besides.

use super::{number, parse, row_key, table};
use crate::executor::Executor;
use crate::workload::bank::pages;
use base::api::lock::{LockStrength, LockWait};
use base::codec::put_i32;
use base::layout::{PRIMARY_INDEX, index_prefix};
use base::{Key, KvError, KvResult};
use bytes::Bytes;
use rand::RngExt;
use std::collections::BTreeSet;
use std::time::Duration;
use txn::{Isolation, TxnClient, TxnLocked, TxnScan};

/// The table: a tag under every row's number.
pub const TABLE: u32 = 106;
/// The index: an entry for every tag and row.
pub const INDEX: u32 = 107;
/// How many rows there can be.
pub const ROWS: u32 = 16;
/// How many tags there are.
pub const TAGS: u32 = 4;

/// An entry of the index.
pub fn entry(tag: i64, row: u32) -> Key {
    let mut key = index_prefix(INDEX, PRIMARY_INDEX);
    put_i32(&mut key, tag as i32);
    put_i32(&mut key, row as i32);
    key.into()
}

/// Inserts a row, gives it another tag or deletes it, as SQL does: the row's lock guards its
/// entries.
pub async fn change(
    client: TxnClient,
    world: Executor,
    lock_timeout: Option<Duration>,
) -> KvResult<()> {
    let (row, tag, deletes) = world.random(|rng| {
        (rng.random_range(0..ROWS), i64::from(rng.random_range(0..TAGS)), rng.random_bool(0.4))
    });
    let key = row_key(TABLE, row);
    let mut txn = client.begin(Isolation::ReadCommitted, false);
    txn.set_lock_timeout(lock_timeout);
    txn.begin_statement(true);
    let locked = txn.lock(vec![key.clone()], LockStrength::Exclusive, LockWait::Block).await?;
    let old = match locked.as_slice() {
        [TxnLocked::Held { value, .. }] => value.as_deref().map(parse),
        _ => return Err(KvError::Fatal("a row was not locked".into())),
    };

    // A row that is not there is always inserted.
    let new = (old.is_none() || !deletes).then_some(tag);
    if let Some(old) = old.filter(|old| Some(*old) != new) {
        txn.delete_unconditional(entry(old, row));
    }
    match new {
        Some(tag) => {
            txn.put_unconditional(entry(tag, row), Bytes::new());
            txn.put(key, number(tag));
        }
        None => txn.delete(key),
    }
    txn.commit().await.map(drop)
}

/// Compares table and index in one snapshot. `Err` with what is wrong.
pub async fn check(client: TxnClient) -> KvResult<Result<(), String>> {
    let mut txn = client.begin(Isolation::ReadCommitted, true);
    txn.begin_statement(false);
    let rows = pages(&mut txn, TxnScan::forward(table(TABLE))).await?;

    // Both scans belong to one statement, so they read the same snapshot.
    let entries = pages(&mut txn, TxnScan::forward(table(INDEX))).await?;

    let expected: BTreeSet<Key> = (0..ROWS)
        .filter_map(|row| {
            let (_, tag) = rows.iter().find(|(key, _)| *key == row_key(TABLE, row))?;
            Some(entry(parse(tag), row))
        })
        .collect();
    let found: BTreeSet<Key> = entries.into_iter().map(|(key, _)| key).collect();
    if found == expected {
        return Ok(Ok(()));
    }

    let missing: Vec<&Key> = expected.difference(&found).collect();
    let surplus: Vec<&Key> = found.difference(&expected).collect();
    Ok(Err(format!("the index lacks {missing:?} and has {surplus:?} besides its table's rows")))
}
