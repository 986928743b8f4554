//! Increments and reads of single keys, checked against real time.

use super::{number, parse, row_key};
use base::api::lock::{LockStrength, LockWait};
use base::{KvError, KvResult};
use std::time::Duration;
use txn::{Isolation, TxnClient, TxnLocked};

/// The counters' table.
pub const TABLE: u32 = 101;
/// How many counters there are.
pub const COUNTERS: u32 = 4;

/// Adds one.
pub async fn increment(
    client: TxnClient,
    counter: u32,
    lock_timeout: Option<Duration>,
) -> KvResult<()> {
    let key = row_key(TABLE, counter);
    let mut txn = client.begin(Isolation::ReadCommitted, false);
    txn.set_lock_timeout(lock_timeout);
    txn.begin_statement(true);
    let locked = txn.lock(vec![key.clone()], LockStrength::Exclusive, LockWait::Block).await?;
    let value = match locked.as_slice() {
        // A counter without a row stands at 0.
        [TxnLocked::Held { value, .. }] => value.as_deref().map_or(0, parse),
        _ => return Err(KvError::Fatal("a counter was not locked".into())),
    };

    txn.put(key, number(value + 1));
    txn.commit().await.map(drop)
}

/// Reads it, at an optimistic snapshot or a drawn one. A follower may answer the second kind.
pub async fn read(client: TxnClient, counter: u32, is_alone: bool) -> KvResult<i64> {
    let mut txn = client.begin(Isolation::ReadCommitted, true);
    txn.set_follower_reads(!is_alone);
    txn.begin_statement(is_alone);
    txn.begin_optimistic();
    let values = txn.get(&[row_key(TABLE, counter)]).await?;
    Ok(values[0].as_deref().map_or(0, parse))
}

/// Reads all counters in one snapshot, one after the other from `first` on.
pub async fn read_all(client: TxnClient, first: u32, is_optimistic: bool) -> KvResult<Vec<i64>> {
    let mut txn = client.begin(Isolation::ReadCommitted, true);
    txn.begin_statement(true);
    if is_optimistic {
        txn.begin_optimistic();
    }

    let mut values = vec![0; COUNTERS as usize];
    for counter in (first..COUNTERS).chain(0..first) {
        values[counter as usize] =
            txn.get_one(&row_key(TABLE, counter)).await?.as_deref().map_or(0, parse);
    }
    Ok(values)
}

/// True if each snapshot has an increment that the other lacks.
pub fn is_long_fork(one: &[i64], other: &[i64]) -> bool {
    one.iter().zip(other).any(|(a, b)| a < b) && one.iter().zip(other).any(|(a, b)| a > b)
}
