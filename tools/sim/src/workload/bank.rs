//! Transfers between accounts, and audits of their sum.

use super::{number, parse, row_key, table};
use crate::executor::Executor;
use base::api::lock::{LockStrength, LockWait};
use base::{Key, KvError, KvResult, Span};
use bytes::Bytes;
use rand::RngExt;
use std::time::Duration;
use txn::{Isolation, Txn, TxnClient, TxnLocked, TxnScan};

/// The accounts' table.
pub const TABLE: u32 = 100;
/// How many accounts there are.
pub const ACCOUNTS: u32 = 12;
/// What each holds at first.
pub const OPENING: i64 = 100;

/// Fills the accounts.
pub async fn open(client: TxnClient) -> KvResult<()> {
    let mut txn = client.begin(Isolation::ReadCommitted, false);
    for account in 0..ACCOUNTS {
        txn.insert(row_key(TABLE, account), number(OPENING));
    }
    txn.commit().await.map(drop)
}

/// Moves money between two accounts.
pub async fn transfer(
    client: TxnClient,
    world: Executor,
    lock_timeout: Option<Duration>,
    spills: bool,
) -> KvResult<()> {
    let (from, to, amount, way) = world.random(|rng| {
        let from = rng.random_range(0..ACCOUNTS);
        // Another account than the first.
        let to = (from + rng.random_range(1..ACCOUNTS)) % ACCOUNTS;
        (from, to, rng.random_range(1..10), rng.random_range(0..4))
    });

    let keys = [row_key(TABLE, from), row_key(TABLE, to)];
    match way {
        0 | 1 => {
            let mut txn = client.begin(Isolation::ReadCommitted, false);
            txn.set_lock_timeout(lock_timeout);
            locked(txn, world, keys, amount, spills).await
        }
        _ => {
            let isolation =
                if way == 2 { Isolation::RepeatableRead } else { Isolation::Serializable };
            let mut txn = client.begin(isolation, false);
            txn.set_lock_timeout(lock_timeout);
            optimistic(txn, keys, amount).await
        }
    }
}

/// As SQL does it at READ COMMITTED: lock, look, write.
async fn locked(
    mut txn: Txn,
    world: Executor,
    keys: [Key; 2],
    amount: i64,
    spills: bool,
) -> KvResult<()> {
    txn.begin_statement(false);
    let mut values = Vec::new();
    // Locks that are taken one by one may end in a deadlock, which has to be resolved.
    let one_by_one = world.chance(0.5);
    let requests = if one_by_one {
        vec![vec![keys[0].clone()], vec![keys[1].clone()]]
    } else {
        vec![keys.to_vec()]
    };
    for request in requests {
        for locked in txn.lock(request, LockStrength::Exclusive, LockWait::Block).await? {
            match locked {
                TxnLocked::Held { value: Some(value), .. } => values.push(parse(&value)),
                other => return Err(KvError::Fatal(format!("an account is gone: {other:?}"))),
            }
        }
    }

    if spills {
        scribble_and_spill(&mut txn, &world, &keys).await?;
    }
    if world.chance(0.1) {
        scribble_and_undo(&mut txn, &keys[0]).await?;
    }

    txn.put(keys[0].clone(), number(values[0] - amount));
    txn.put(keys[1].clone(), number(values[1] + amount));
    if spills && world.chance(0.5) {
        txn.spill_buffer(&Key::MIN).await?;
        world.sleep(world.between(Duration::ZERO, Duration::from_millis(200))).await;
    }
    if world.chance(0.05) {
        // The client goes away.
        return Err(KvError::Cancelled);
    }
    txn.commit().await.map(drop)
}

/// Leaves intents that later writes have to replace for good, or an audit finds a wrong sum.
async fn scribble_and_spill(txn: &mut Txn, world: &Executor, keys: &[Key; 2]) -> KvResult<()> {
    txn::LockMark::default().spill(txn, vec![keys[1].clone()]).await?;
    let scribble = world.chance(0.7).then(|| number(-1_000_000));
    match &scribble {
        Some(value) => txn.put(keys[0].clone(), value.clone()),
        None => txn.delete(keys[0].clone()),
    }
    txn.spill_buffer(&Key::MIN).await?;

    // Others are waiting for the account by now.
    txn.begin_statement(false);
    let read = txn.get(&keys[..1]).await?;
    let locked = txn.lock(keys[..1].to_vec(), LockStrength::Exclusive, LockWait::Block).await?;
    txn.confirm_spilled().await?;
    match read == [scribble.clone()]
        && locked == [TxnLocked::Held { value: scribble, changed: false }]
    {
        true => Ok(()),
        false => Err(KvError::Fatal(format!("a spilled write is lost: {read:?}, {locked:?}"))),
    }
}

async fn scribble_and_undo(txn: &mut Txn, key: &Key) -> KvResult<()> {
    let savepoint = txn.savepoint();

    // If any of this stays after the rollback, an audit finds a wrong sum.
    txn.put(key.clone(), number(-1_000_000));
    txn.put_unconditional(row_key(TABLE, ACCOUNTS + 5), number(1));
    txn.rollback_to(savepoint).await?;
    txn.release(savepoint);
    Ok(())
}

/// Reads without locks; the transaction that commits second fails.
async fn optimistic(mut txn: Txn, keys: [Key; 2], amount: i64) -> KvResult<()> {
    txn.begin_statement(false);
    let values = txn.get(&keys).await?;
    let value = |i: usize| {
        let value: Option<&Bytes> = values[i].as_ref();
        value.map(|v| parse(v)).ok_or_else(|| KvError::Fatal("an account is gone".into()))
    };

    // If another transfer has changed an account since the read, this one fails.
    txn.put(keys[0].clone(), number(value(0)? - amount));
    txn.put(keys[1].clone(), number(value(1)? + amount));
    txn.commit().await.map(drop)
}

/// Adds up all accounts in one snapshot, in one of several ways. `Err` with what is wrong.
pub async fn audit(client: TxnClient, world: Executor) -> KvResult<Result<(), String>> {
    let (way, serializable) = world.random(|rng| (rng.random_range(0..5), rng.random_bool(0.3)));
    let isolation = if serializable { Isolation::Serializable } else { Isolation::ReadCommitted };
    let mut txn = client.begin(isolation, true);
    txn.set_follower_reads(world.chance(0.3));
    txn.begin_statement(way == 4);
    if way >= 2 {
        txn.begin_optimistic();
    }
    let rows = read_accounts(&mut txn, way).await?;

    // What a SERIALIZABLE transaction has read counts only if it can commit.
    txn.commit().await?;
    let sum: i64 = rows.iter().map(|(_, value)| parse(value)).sum();
    let expected = i64::from(ACCOUNTS) * OPENING;
    if sum == expected && rows.len() == ACCOUNTS as usize {
        return Ok(Ok(()));
    }
    let values: Vec<i64> = rows.iter().map(|(_, value)| parse(value)).collect();
    Ok(Err(format!("audit {way}: {} accounts with {sum}, not {expected}: {values:?}", rows.len())))
}

async fn read_accounts(txn: &mut Txn, way: i32) -> KvResult<Vec<(Key, Bytes)>> {
    Ok(match way {
        0 => {
            let forward = TxnScan::forward(table(TABLE));
            pages(txn, TxnScan { scatter: true, share: true, limit_bytes: 64, ..forward }).await?
        }
        1 => pages(txn, TxnScan { limit_rows: 3, ..TxnScan::forward(table(TABLE)) }).await?,
        2 => {
            let backward = TxnScan { reverse: true, ..TxnScan::forward(table(TABLE)) };
            pages(txn, TxnScan { limit_rows: 4, ..backward }).await?
        }
        3 => {
            let keys: Vec<Key> = (0..ACCOUNTS).map(|account| row_key(TABLE, account)).collect();
            let values = txn.get(&keys).await?;
            keys.into_iter().zip(values).filter_map(|(key, value)| Some((key, value?))).collect()
        }
        _ => pages(txn, TxnScan { limit_rows: 5, ..TxnScan::forward(table(TABLE)) }).await?,
    })
}

/// Reads all pages, each its own request within one statement.
pub(crate) async fn pages(txn: &mut Txn, mut request: TxnScan) -> KvResult<Vec<(Key, Bytes)>> {
    let mut rows = Vec::new();
    loop {
        let page = txn.scan(request.clone()).await?;
        rows.extend(page.rows);
        let mut left = page.resume.into_iter().chain(page.more);
        match left.next() {
            Some(rest) => request.span = rest,
            None => return Ok(rows),
        }
        request.also = left.collect();
    }
}

/// Where the accounts are, for splitting.
pub fn span() -> Span {
    table(TABLE)
}
