//! Schedules of row locks that a spill has turned into intents, or that were lost.

use super::script::{PROXY, Script, Verdict, get, key, lock, require};
use crate::network::within;
use crate::trap::{Moment, Step};
use crate::workload::number;
use base::api::lock::LockStrength::{KeyShared, NoKeyExclusive, Shared};
use base::{Key, KvError, NodeId};
use futures::future::{Either, join, select, try_join_all};
use std::time::Duration;
use txn::Txn;

/// A transaction whose update of row 1 is an intent.
async fn spilled_update(script: &Script) -> Txn {
    let mut txn = script.begin(2);
    lock(&mut txn, &[1], NoKeyExclusive).await.expect("a lock");
    txn.put(key(1), number(1));
    txn.spill_buffer(&Key::MIN).await.expect("a spill");
    txn.settle_spilled().await.expect("an intent");
    txn
}

/// A transaction that inserts row 3, in another range, as a child of row 1.
async fn new_child(script: &Script) -> Txn {
    script.split(3).await;
    let mut txn = script.writer(3, 1);
    lock(&mut txn, &[1], KeyShared).await.expect("a lock");
    txn
}

pub(super) async fn ascending_order_beside_a_spill(script: Script) -> Verdict {
    let (mut large, mut small) = (spilled_update(&script).await, script.begin(PROXY));
    let go_on = async {
        script.sleep(1_000).await;
        lock(&mut large, &[2], NoKeyExclusive).await?;
        large.commit().await.map(drop)
    };
    let (small, large) = join(lock(&mut small, &[1, 2], NoKeyExclusive), go_on).await;
    small.and(large).map_err(|error| error.to_string())
}

pub(super) async fn ascending_order_across_ranges(script: Script) -> Verdict {
    script.split(2).await;
    ascending_order_beside_a_spill(script).await
}

pub(super) async fn delete_of_a_spilled_parent(script: Script) -> Verdict {
    let (child, mut large) = (new_child(&script).await, spilled_update(&script).await);
    let look_for_children = async {
        large.hold(vec![key(1)]).await?;
        get(&mut large, 3).await
    };
    let commit = async {
        script.sleep(1_000).await;
        child.commit().await
    };

    let (found, committed) = join(look_for_children, commit).await;
    committed.map_err(|error| format!("the child has failed: {error}"))?;
    require(found == Ok(Some(1)), "DELETE has not waited for the lock of a foreign key")
}

/// Row 1 is a mutex. Its holder loses the lock and draws a commit timestamp. Then a reader gets the lock.
async fn late_commit_of_a_lost_lock(script: &Script, is_lost_again: bool) -> Verdict {
    let mut first = script.begin(2);
    first.put_unconditional(key(0), number(1));
    lock(&mut first, &[1], NoKeyExclusive).await.expect("a lock");
    script.lead(1, 3).await;
    let leader = script.cluster.life(NodeId(3)).expect("the leader").node;
    leader.store.evict_locks_of(NodeId(2)).await.expect("an eviction");
    script.write(2, 0).await;
    get(&mut script.begin(2), 2).await.expect("the new leader");

    script.expire_commit_ids().await;
    let trap = script.trap(Step::OnePhase, Moment::Sending);
    let second = async {
        let catch = trap.await;
        script.write(2, 1).await;
        let mut second = script.writer(3, 1);
        lock(&mut second, &[1], Shared).await.expect("a lock");

        // By silence, since a new leader would move the first commit to a later timestamp.
        if is_lost_again {
            script.cut(PROXY, &[1, 2, 3]);
            let mut third = script.begin(3);
            lock(&mut third, &[1], NoKeyExclusive).await.expect("the lock of a silent node");
            third.rollback().await;
            script.cluster.heal();
        }

        drop(catch);
        script.sleep(1_000).await;
        second.commit().await
    };

    let (first, second) = join(first.commit(), second).await;
    let winners = (first.is_ok(), second.is_ok());
    require(winners == (false, !is_lost_again), format!("{first:?}, then {second:?}"))
}

pub(super) async fn lost_lock_beside_a_sharer(script: Script) -> Verdict {
    late_commit_of_a_lost_lock(&script, false).await
}

pub(super) async fn two_lost_locks(script: Script) -> Verdict {
    late_commit_of_a_lost_lock(&script, true).await
}

/// Recovery has to find the child's part in the intent.
pub(super) async fn shared_intent_outlives_leader_and_coordinator(script: Script) -> Verdict {
    let (mut large, child) = (spilled_update(&script).await, new_child(&script).await);
    let decision = script.trap(Step::Decision, Moment::Sending);
    child.commit().await.expect("a commit");
    script.cluster.crash(NodeId(PROXY));
    script.cluster.crash(NodeId(1));
    drop(decision);

    large.hold(vec![key(1)]).await.expect("a lock");
    require(get(&mut large, 3).await == Ok(Some(1)), "an acknowledged child is lost")?;
    large.commit().await.expect("a commit");
    require(script.read(1).await == Some(1), "the owner of the intent has lost its write")
}

/// Children share their cleanup, and the parents are too large to get stronger locks by one command.
pub(super) async fn many_share_large_intents(script: Script) -> Verdict {
    script.write(0, 0).await;
    script.split(3).await;
    let (mut large, parents) = (script.begin(2), [0, 1, 2].map(key).to_vec());
    let value = bytes::Bytes::from(vec![7; 600 << 10]);
    lock(&mut large, &[0, 1, 2], NoKeyExclusive).await.expect("locks");
    parents.iter().for_each(|parent| large.put(parent.clone(), value.clone()));
    large.spill_buffer(&Key::MIN).await.expect("a spill");
    large.settle_spilled().await.expect("intents");

    let mut commits = Vec::new();
    for row in 3..8 {
        let mut child = script.writer(row, 1);
        lock(&mut child, &[1], KeyShared).await.expect("a lock");
        commits.push(child.commit());
    }
    try_join_all(commits).await.map_err(|error| format!("a child has failed: {error}"))?;

    large.hold(parents.clone()).await.expect("stronger locks");
    large.commit().await.expect("a commit");
    let found = script.begin(3).get(&parents).await.expect("a read");
    require(found.iter().all(|row| row.as_ref() == Some(&value)), "an update is lost")
}

/// A spilled insert is committed but not resolved, and another transaction has locked its row.
pub(super) async fn wait_for_an_unresolved_row(script: Script) -> Verdict {
    let mut large = script.writer(3, 1);
    large.put_unconditional(key(4), number(1));
    large.spill_buffer(&Key::MIN).await.expect("a spill");
    large.settle_spilled().await.expect("intents");
    let trap = script.trap(Step::Resolve, Moment::Sending);
    large.commit().await.expect("a commit");
    let _resolution = trap.await;

    // The leader learns of the commit by the first row.
    let (mut first, mut second) = (script.begin(2), script.begin(3));
    for row in [3, 4] {
        lock(&mut first, &[row], NoKeyExclusive).await.expect("a lock");
    }
    let disk = script.cluster.life(NodeId(1)).expect("the leader").node.disk.clone();
    assert!(storage::mvcc::intent(&disk.snapshot(), &key(4)).expect("a read").is_some());

    let release = async {
        script.sleep(200).await;
        first.rollback().await;
    };
    join(lock(&mut second, &[4], NoKeyExclusive), release)
        .await
        .0
        .map_err(|error| error.to_string())
}

/// The waiter's reports have become rare when its blocker changes, and that closes a cycle.
pub(super) async fn deadlock_after_a_long_wait(script: Script) -> Verdict {
    let [mut holder, mut waiter, mut latecomer] = [PROXY; 3].map(|node| script.begin(node));
    lock(&mut holder, &[1], Shared).await.expect("a lock");
    lock(&mut waiter, &[2], NoKeyExclusive).await.expect("a lock");

    let passing = async {
        script.sleep(30_400).await;
        lock(&mut latecomer, &[1], Shared).await.expect("a lock");
        lock(&mut latecomer, &[2], NoKeyExclusive).await
    };
    let first = select(Box::pin(lock(&mut waiter, &[1], NoKeyExclusive)), Box::pin(passing));
    let first = within(&script.cluster.executor, Duration::from_millis(30_800), first).await;
    let Some(Either::Left((end, _)) | Either::Right((end, _))) = first else {
        return Err("the deadlock is not found at once".into());
    };
    require(matches!(end, Err(KvError::Deadlock { .. })), format!("a wait has ended with {end:?}"))
}
