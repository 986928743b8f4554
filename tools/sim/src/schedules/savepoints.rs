//! Schedules of spilled writes that go back to a savepoint.

use super::script::{PROXY, Script, Verdict, get, key, lock, require};
use crate::trap::{Moment, Step};
use crate::workload::number;
use base::api::lock::LockStrength::{self, Exclusive, KeyShared, NoKeyExclusive, Shared};
use base::api::lock::LockWait;
use base::{Key, NodeId};
use txn::Txn;

async fn spill(txn: &mut Txn, rows: &[u32], value: i64) {
    rows.iter().for_each(|row| txn.put_unconditional(key(*row), number(value)));
    txn.spill_buffer(&Key::MIN).await.expect("a spill");
    txn.settle_spilled().await.expect("intents");
}

/// Commits after the late requests have arrived, and compares rows 1 and 2.
async fn commits(script: &Script, txn: Txn, expected: [i64; 2]) -> Verdict {
    script.sleep(1_000).await;
    txn.commit().await.map_err(|error| error.to_string())?;
    let found = [script.read(1).await, script.read(2).await];
    require(found == expected.map(Some), format!("the rows are {found:?}"))
}

/// A copy of the spill of row 2 is on its way to node 1 while this node rolls it back.
async fn late_spill(script: &Script, leader: u64) -> Verdict {
    let mut txn = script.begin(PROXY);
    spill(&mut txn, &[1], 1).await;
    let (savepoint, copy) = (txn.savepoint(), script.trap(Step::Prewrite, Moment::UnderWay));
    spill(&mut txn, &[2], 2).await;

    script.lead(1, leader).await;
    txn.rollback_to(savepoint).await.expect("a rollback");
    txn.settle_spilled().await.expect("its end");
    script.lead(1, 1).await;
    drop(copy);
    commits(script, txn, [1, 0]).await
}

pub(super) async fn spill_after_its_rollback(script: Script) -> Verdict {
    late_spill(&script, 1).await
}

pub(super) async fn spill_after_a_rollback_at_another_leader(script: Script) -> Verdict {
    late_spill(&script, 2).await
}

pub(super) async fn rollback_after_later_writes(script: Script) -> Verdict {
    let mut txn = script.writer(1, 1);
    let (savepoint, copy) = (txn.savepoint(), script.trap(Step::Rollback, Moment::UnderWay));
    spill(&mut txn, &[1, 2], 2).await;
    txn.rollback_to(savepoint).await.expect("a rollback");
    spill(&mut txn, &[2], 3).await;
    drop(copy);
    commits(&script, txn, [1, 3]).await
}

/// One spill has an insert from before the savepoint and a duplicate key from behind it.
pub(super) async fn failed_spill(script: Script) -> Verdict {
    script.split(3).await;
    let mut txn = script.writer(1, 1);
    txn.insert(key(3), number(1));
    let savepoint = txn.savepoint();
    txn.put(key(3), number(2));
    txn.insert(key(2), number(2));
    txn.spill_buffer(&Key::MIN).await.expect("a spill");
    require(txn.settle_spilled().await.is_err(), "a duplicate key is accepted")?;

    txn.rollback_to(savepoint).await.expect("a rollback");
    commits(&script, txn, [1, 0]).await?;
    require(script.read(3).await == Some(1), "the insert is lost")
}

pub(super) async fn readers_keep_their_view(script: Script) -> Verdict {
    let mut txn = script.begin(PROXY);
    spill(&mut txn, &[1], 1).await;
    let mut cursor = txn.reader().await.expect("a reader");
    spill(&mut txn, &[1], 2).await;
    txn.begin_command(true);
    spill(&mut txn, &[1, 2], 3).await;
    script.split(2).await;

    let seen = [get(&mut cursor, 1).await, get(&mut txn, 1).await, get(&mut txn, 2).await];
    require(seen == [1, 2, 0].map(|value| Ok(Some(value))), format!("they see {seen:?}"))?;
    lock(&mut txn, &[2], NoKeyExclusive).await.expect("a lock");
    require(txn.is_hidden(&key(2)), "the statement has forgotten its write")?;
    commits(&script, txn, [3, 3]).await
}

async fn is_free(script: &Script, row: u32, strength: LockStrength) -> bool {
    let mut other = script.begin(2);
    let locked =
        other.lock_rows(txn::RowLockRequest::new(&[key(row)], strength, LockWait::Error)).await;
    other.rollback().await;
    locked.is_ok()
}

pub(super) async fn locks_go_back_after_a_split_and_a_crash(script: Script) -> Verdict {
    let mut txn = script.begin(PROXY);
    lock(&mut txn, &[1], Shared).await.expect("a lock");
    let savepoint = txn.savepoint();
    lock(&mut txn, &[1, 2], Exclusive).await.expect("locks");
    spill(&mut txn, &[1, 2], 1).await;
    script.split(2).await;
    script.cluster.crash(NodeId(1));

    txn.undo_writes(savepoint).expect("an undo");
    require(get(&mut txn, 2).await == Ok(Some(0)), "a second attempt sees the first one")?;
    require(!is_free(&script, 2, KeyShared).await, "a second attempt has lost its lock")?;

    txn.rollback_to(savepoint).await.expect("a rollback");
    txn.settle_spilled().await.expect("its end");
    require(
        is_free(&script, 2, Exclusive).await && is_free(&script, 1, Shared).await,
        "a later lock stays",
    )?;
    require(!is_free(&script, 1, NoKeyExclusive).await, "the earlier lock is lost")?;
    commits(&script, txn, [0, 0]).await
}

/// The oracle's time leaps twice between two heartbeats, and then a reader meets the intent.
pub(super) async fn two_new_leaders_of_meta(script: Script) -> Verdict {
    let mut txn = script.begin(PROXY);
    spill(&mut txn, &[1], 1).await;
    for _ in 0..2 {
        script.cut(PROXY, &[1, 2, 3]);
        (1..=3).for_each(|node| script.cluster.crash(NodeId(node)));
        (1..=3).for_each(|node| script.cluster.restart(NodeId(node)));
        while get(&mut script.begin(2), 2).await.is_err() {
            script.sleep(100).await;
        }
    }

    script.cluster.network.heal();
    require(script.read(1).await == Some(0), "an intent is read")?;
    commits(&script, txn, [1, 0]).await
}
