//! Schedules in which a leader or an answer is lost, and no transaction of another node may fail for that
//! (`docs/design/transactions.md#failover`).

use super::script::{PROXY, Script, Verdict, get, key, lock, require};
use crate::network::within;
use crate::trap::{Moment, Step};
use crate::workload::{number, parse};
use base::api::lock::LockStrength::{self, Exclusive, KeyShared, NoKeyExclusive, Shared};
use base::api::lock::LockWait;
use base::{KvError, KvResult, NodeId, Span};
use futures::future::{join, join3, select};
use std::pin::pin;
use std::time::Duration;
use txn::{LockMethod, RowLockRequest, Txn, TxnLocked};

/// Has a node that does not lead meta lead row 1. Returns it, and then the two other nodes with replicas.
pub(super) async fn choose_victim(script: &Script) -> [u64; 3] {
    let nodes = script.client(PROXY).nodes().await.expect("the nodes");
    let meta = nodes.iter().find(|node| node.leads_meta).expect("a leader").descriptor.node;
    let mut order = [1, 2, 3];
    order.sort_by_key(|node| *node == meta.0);
    script.lead(1, order[0]).await;
    order
}

pub(super) fn leader_of(script: &Script, row: u32) -> NodeId {
    let leads = |id: &NodeId| {
        let life = script.cluster.life(*id).expect("a running node");
        !life.node.store.led_parts(&Span::point(key(row))).is_empty()
    };
    script.cluster.answering().into_iter().find(leads).expect("a leader")
}

/// As if every leader had taken the proxy for dead.
pub(super) async fn lose_locks(script: &Script) {
    for life in script.cluster.ids().into_iter().filter_map(|id| script.cluster.life(id)) {
        life.node.store.evict_locks_of(NodeId(PROXY)).await.expect("an eviction");
    }
}

async fn is_free(script: &Script, row: u32, strength: LockStrength) -> bool {
    let (mut other, keys) = (script.begin(PROXY), [key(row)]);
    let locked = other.lock_rows(RowLockRequest::new(&keys, strength, LockWait::Error)).await;
    other.rollback().await;
    assert!(matches!(locked, Ok(_) | Err(KvError::LockNotAvailable { .. })), "{locked:?}");
    locked.is_ok()
}

/// Adds 1 to row 1. A blind transaction gets the lock when its holder's commit is proposed.
async fn increment(txn: &mut Txn, is_blind: bool) -> KvResult<()> {
    let keys = [key(1)];
    let mut request = RowLockRequest::new(&keys, NoKeyExclusive, LockWait::Block);
    request.mode.accepts_proposed = is_blind;
    let found = txn.lock_rows(request.by(LockMethod::Point)).await?;
    let [TxnLocked::Held { value: Some(value), .. }] = &found[..] else { panic!("{found:?}") };
    txn.put(key(1), number(parse(value) + 1));
    Ok(())
}

async fn commit_increment(mut txn: Txn) -> KvResult<()> {
    increment(&mut txn, false).await?;
    txn.commit().await.map(drop)
}

async fn require_value(script: &Script, expected: i64) -> Verdict {
    let found = get(&mut script.begin(PROXY), 1).await;
    require(found == Ok(Some(expected)), format!("the row has {found:?}"))
}

/// Leaders crash or pause in turn, also that of meta, and their range splits. The holder has given some of its locks back.
pub(super) async fn locks_outlive_their_leaders(script: Script) -> Verdict {
    script.write_all(3..5, 0).await;
    let mut holder = script.begin(PROXY);
    increment(&mut holder, false).await.expect("a lock");
    lock(&mut holder, &[2], Shared).await.expect("a lock");
    let savepoint = holder.savepoint();
    lock(&mut holder, &[2, 3], Exclusive).await.expect("locks");
    holder.rollback_to(savepoint).await.expect("a rollback");
    lock(&mut holder, &[4], KeyShared).await.expect("a lock");

    for round in 0..6 {
        let (victim, crashes) = (leader_of(&script, 1 + round % 2), round % 3 != 1);
        if crashes {
            script.cluster.crash(victim)
        } else {
            script.cluster.pause(victim)
        }
        script.sleep(4_000).await;
        for (row, strength, expected) in [
            (1, Shared, false),
            (1, KeyShared, true),
            (2, NoKeyExclusive, false),
            (2, Shared, true),
            (3, Exclusive, true),
            (4, Exclusive, false),
        ] {
            let holds = is_free(&script, row, strength).await == expected;
            require(holds, format!("round {round}: row {row} is wrong for {strength:?}"))?;
        }

        if crashes {
            script.cluster.restart(victim)
        } else {
            script.cluster.resume(victim)
        }
        script.sleep(4_000).await;
        if round == 2 {
            script.split(2).await;
        }
    }
    holder.commit().await.map_err(|error| error.to_string())?;
    require_value(&script, 1).await
}

/// All replicas restart, and the proxy keeps running. A leader may have its draw before meta has named the nodes to it.
pub(super) async fn leaders_have_just_restarted(script: Script) -> Verdict {
    let rows: Vec<u32> = (1..9).collect();
    script.write_all(1..9, 0).await;
    for row in 2..9 {
        script.split(row).await;
    }

    // A node registers by several writes to meta.
    script.cluster.network.set_sync_time(Duration::from_millis(20));
    for round in 0..12 {
        let mut holder = script.begin(PROXY);
        holder.require_locks();
        lock(&mut holder, &rows, NoKeyExclusive).await.expect("locks");

        let nodes = [1, 2, 3].map(NodeId);
        nodes.into_iter().for_each(|node| script.cluster.crash(node));
        nodes.into_iter().for_each(|node| script.cluster.restart(node));
        script.sleep(8_000).await;
        holder.commit().await.map_err(|error| format!("round {round}: {error}"))?;
    }
    Ok(())
}

pub(super) async fn waiters_stay_behind_the_holder(script: Script) -> Verdict {
    crash_beside_waiters(&script, choose_victim(&script).await).await
}

/// The followers have a copy of the lock table from before the holder's lock.
pub(super) async fn crash_after_a_failed_transfer(script: Script) -> Verdict {
    let nodes = choose_victim(&script).await;
    script.transfer(1, PROXY).await.expect_err("the proxy has no replica");
    crash_beside_waiters(&script, nodes).await
}

/// The followers have a copy with a lock that was released since.
pub(super) async fn crash_after_a_transfer(script: Script) -> Verdict {
    let nodes = choose_victim(&script).await;
    let mut former = script.begin(PROXY);
    increment(&mut former, false).await.expect("a lock");
    script.lead(1, nodes[1]).await;
    script.lead(1, nodes[0]).await;
    former.rollback().await;
    crash_beside_waiters(&script, nodes).await
}

/// The waiters reach the new leader long before the holder, whose node may be that leader.
async fn crash_beside_waiters(script: &Script, [victim, first, second]: [u64; 3]) -> Verdict {
    let mut holder = script.begin(first);
    increment(&mut holder, false).await.expect("a lock");

    let crash = async {
        script.sleep(500).await;
        script.cluster.crash(NodeId(victim));
        script.sleep(4_000).await;
        holder.commit().await.map(drop)
    };
    let [one, other] = [second, PROXY].map(|node| commit_increment(script.begin(node)));
    let (held, one, other) = join3(crash, one, other).await;
    held.and(one).and(other).map_err(|error| error.to_string())?;
    require_value(script, 3).await
}

/// The wait between two crashes is longer than an outage may last, and is none.
pub(super) async fn long_wait_through_two_crashes(script: Script) -> Verdict {
    let mut holder = script.begin(PROXY);
    increment(&mut holder, false).await.expect("a lock");

    let crashes = async {
        for _ in 0..2 {
            script.sleep(12_000).await;
            let victim = leader_of(&script, 1);
            script.cluster.crash(victim);
            script.sleep(4_000).await;
            script.cluster.restart(victim);
        }
        holder.commit().await.map(drop)
    };
    let (held, waited) = join(crashes, commit_increment(script.begin(PROXY))).await;
    held.and(waited).map_err(|error| error.to_string())?;
    require_value(&script, 2).await
}

/// The new leader reclaims the lock of a commit that its predecessor has applied already.
pub(super) async fn retry_releases_reclaimed_locks(script: Script) -> Verdict {
    let [victim, ..] = choose_victim(&script).await;
    let mut txn = script.begin(PROXY);
    increment(&mut txn, false).await.expect("a lock");

    let first_copy = script.trap(Step::OnePhase, Moment::UnderWay);
    let [sending, retry] = [0, 1].map(|_| script.trap(Step::OnePhase, Moment::Sending));
    let crash = async {
        drop(sending.await);
        let _retry = join(first_copy, retry).await.1;
        script.sleep(100).await;
        script.cluster.crash(NodeId(victim));
        script.sleep(3_000).await;
    };
    join(txn.commit(), crash).await.0.map_err(|error| error.to_string())?;

    let leader = script.cluster.life(leader_of(&script, 1)).expect("a running node");
    require(leader.node.store.lock_counts() == (0, 0), "a committed transaction keeps its lock")?;
    require_value(&script, 1).await
}

/// The answer of the dead leader is slower than the question of the new one, which grants the lock to another transaction.
pub(super) async fn grant_arrives_after_the_report(script: Script) -> Verdict {
    let [victim, other, _] = choose_victim(&script).await;
    let trap = script.trap(Step::Lock, Moment::Answered);
    let overtake = async {
        let grant = trap.await;
        script.cluster.crash(NodeId(victim));
        commit_increment(script.begin(other)).await.expect("a commit");
        drop(grant);
    };
    let (outcome, ()) = join(commit_increment(script.begin(PROXY)), overtake).await;
    outcome.map_err(|error| error.to_string())?;
    require_value(&script, 2).await
}

/// Row 1 is a parent. Its child has passed the lock of a DELETE, which knows nothing of that and reports the lock.
pub(super) async fn lock_was_passed_before_the_crash(script: Script) -> Verdict {
    let [victim, other, _] = choose_victim(&script).await;
    let mut delete = script.begin(PROXY);
    delete.hold(vec![key(1)]).await.expect("a lock");
    delete.delete(key(1));

    lose_locks(&script).await;
    let mut insert = script.begin(other);
    lock(&mut insert, &[1], KeyShared).await.expect("a lock");
    insert.insert(key(3), number(1));
    insert.commit().await.expect("a commit");

    script.cluster.crash(NodeId(victim));
    script.sleep(3_000).await;
    require(delete.commit().await.is_err(), "a parent is deleted although it has a child")
}

/// Two transactions report one row, since the first has lost it to the second. Their nodes differ.
pub(super) async fn latest_grant_counts(script: Script) -> Verdict {
    let [victim, other, _] = choose_victim(&script).await;
    let (mut first, mut second) = (script.begin(PROXY), script.begin(other));
    increment(&mut first, false).await.expect("a lock");
    lose_locks(&script).await;
    commit_increment(script.begin(other)).await.expect("a commit");
    increment(&mut second, false).await.expect("a lock");

    script.cluster.crash(NodeId(victim));
    script.sleep(3_000).await;
    second.commit().await.map_err(|error| error.to_string())?;
    require(first.commit().await.is_err(), "an increment is lost")?;
    require_value(&script, 2).await
}

/// A holder's node is paused during the election. The range serves without it, and its commit finds the loss.
pub(super) async fn silent_node_is_passed_over(script: Script) -> Verdict {
    let [victim, other, _] = choose_victim(&script).await;
    let mut holder = script.begin(PROXY);
    increment(&mut holder, false).await.expect("a lock");
    script.cluster.pause(NodeId(PROXY));
    script.cluster.crash(NodeId(victim));

    let rival = Box::pin(commit_increment(script.begin(other)));
    let outcome = within(&script.cluster.executor, Duration::from_secs(6), rival).await;
    require(outcome == Some(Ok(())), format!("the rival: {outcome:?}"))?;
    script.cluster.resume(NodeId(PROXY));
    require(holder.commit().await.is_err(), "an increment is lost")?;
    require_value(&script, 1).await
}

/// Lets the victim take the next commit without reaching a follower, and crash when `heir` has got the lock by it.
async fn crash_at_the_proposal(script: &Script, [victim, a, b]: [u64; 3], heir: &mut Txn) {
    let commit = script.trap(Step::OnePhase, Moment::Sending).await;
    script.cut(victim, &[a, b]);
    drop(commit);
    increment(heir, true).await.expect("the lock of a proposal");
    script.cluster.crash(NodeId(victim));
}

/// A blind increment has built on a commit that only the dead leader had logged. A third one waits behind both.
async fn commit_is_repeated(script: &Script, reads_its_row: bool) -> Verdict {
    let nodes = choose_victim(script).await;
    let (mut first, mut heir) = (script.begin(PROXY), script.begin(PROXY));
    increment(&mut first, false).await.expect("a lock");
    script.expire_commit_ids().await;

    let others = async {
        crash_at_the_proposal(script, nodes, &mut heir).await;
        let finish = async {
            if reads_its_row {
                assert_eq!(get(&mut heir, 1).await?, Some(2));
            }
            heir.commit().await.map(drop)
        };
        let (heir, third) = join(finish, commit_increment(script.begin(nodes[1]))).await;
        heir.and(third)
    };

    // The trap is set before the commit begins.
    let (others, first) = join(others, first.commit()).await;
    first.and(others).map_err(|error| error.to_string())?;
    require_value(script, 3).await
}

pub(super) async fn heir_commits_behind_a_lost_proposal(script: Script) -> Verdict {
    commit_is_repeated(&script, false).await
}

pub(super) async fn heir_reads_behind_a_lost_proposal(script: Script) -> Verdict {
    commit_is_repeated(&script, true).await
}

/// Two nodes crash, so nobody repeats the lost commit.
pub(super) async fn proposal_is_lost_for_good(script: Script) -> Verdict {
    let [victim, a, b] = choose_victim(&script).await.map(NodeId);
    let [mut proposer, mut heir] = [a.0, PROXY].map(|node| script.begin(node));
    increment(&mut proposer, false).await.expect("a lock");
    script.expire_commit_ids().await;

    // Its commit would outlive the node if it ran in this task.
    let commit = script.trap(Step::OnePhase, Moment::Sending);
    script.client(a.0).clock().spawn(Box::pin(async move { drop(proposer.commit().await) }));
    let commit = commit.await;
    [a, b].into_iter().for_each(|follower| script.cluster.network.bar(victim, follower));
    drop(commit);
    increment(&mut heir, true).await.expect("the lock of a proposal");

    [victim, a].into_iter().for_each(|node| script.cluster.crash(node));
    script.cluster.restart(a);
    script.sleep(8_000).await;
    require(heir.commit().await.is_err(), "an increment rests on a version that never existed")
}

/// The commit and its proposal die with one node, so a transaction of another node must not have built on them.
pub(super) async fn proposer_dies_with_its_leader(script: Script) -> Verdict {
    let [victim, a, b] = choose_victim(&script).await;
    let [mut proposer, mut waiter] = [victim, PROXY].map(|node| script.begin(node));
    increment(&mut proposer, false).await.expect("a lock");
    script.expire_commit_ids().await;

    let commit = script.trap(Step::OnePhase, Moment::Sending);
    let client = script.client(victim);
    client.clock().spawn(Box::pin(async move { drop(proposer.commit().await) }));
    let commit = commit.await;

    // Its draw is over, so the victim only needs the others for the entry.
    let crash = async {
        script.cut(victim, &[a, b]);
        drop(commit);
        script.sleep(100).await;
        script.cluster.crash(NodeId(victim));
    };
    join(increment(&mut waiter, true), crash).await.0.map_err(|error| error.to_string())?;
    waiter.commit().await.map_err(|error| error.to_string())?;
    require_value(&script, 1).await
}

/// A statement is cancelled while its leader is dead, which so never reports the end of the wait. Then the holder waits for
/// that transaction, in another range.
pub(super) async fn wait_ends_with_its_leader(script: Script) -> Verdict {
    script.split(2).await;
    let [victim, other, _] = choose_victim(&script).await;
    script.lead(2, other).await;
    let [mut first, mut second] = [PROXY; 2].map(|node| script.begin(node));
    lock(&mut first, &[1], NoKeyExclusive).await.expect("a lock");
    lock(&mut second, &[2], NoKeyExclusive).await.expect("a lock");

    let crash = async {
        script.sleep(500).await;
        script.cluster.crash(NodeId(victim));
    };
    select(pin!(lock(&mut second, &[1], NoKeyExclusive)), pin!(crash)).await;
    script.write(0, 0).await;
    script.sleep(1_500).await;

    let release = async {
        script.sleep(1_000).await;
        second.rollback().await;
    };
    join(lock(&mut first, &[2], NoKeyExclusive), release).await.0.map_err(|error| error.to_string())
}

/// The first copy of a commit hangs in the network, and its retry waits for a lock in vain. The copy arrives two terms later.
pub(super) async fn refused_commit_stays_refused(script: Script) -> Verdict {
    let (mut holder, mut writer) = (script.begin(2), script.writer(1, 1));
    lock(&mut holder, &[1], NoKeyExclusive).await.expect("a lock");
    writer.set_lock_timeout(Some(Duration::from_millis(300)));
    let trap = script.trap(Step::OnePhase, Moment::UnderWay);
    let (outcome, first_copy) = join(writer.commit(), trap).await;
    require(matches!(outcome, Err(KvError::LockTimeout { .. })), format!("{outcome:?}"))?;

    holder.rollback().await;
    script.lead(1, 3).await;
    script.lead(1, 1).await;
    drop(first_copy);
    script.sleep(1_000).await;
    require(script.read(1).await == Some(0), "a refused commit has happened")
}

/// The commit leaves no version by which its retry could find it, and has released its lock.
pub(super) async fn retry_finds_its_lock_released(script: Script) -> Verdict {
    repeat_commit_of_locks(&script, false).await
}

pub(super) async fn retry_finds_its_locks_in_two_ranges(script: Script) -> Verdict {
    repeat_commit_of_locks(&script, true).await
}

async fn repeat_commit_of_locks(script: &Script, splits: bool) -> Verdict {
    let mut holder = script.begin(PROXY);
    holder.require_locks();
    lock(&mut holder, &[1, 2], NoKeyExclusive).await.expect("locks");

    let first_copy = script.trap(Step::OnePhase, Moment::UnderWay);
    let [sending, retry] = [0, 1].map(|_| script.trap(Step::OnePhase, Moment::Sending));
    let overtake = async {
        drop(sending.await);
        let _retry = join(first_copy, retry).await.1;
        script.sleep(100).await;
        if splits {
            script.split(2).await;
        }
    };
    join(holder.commit(), overtake).await.0.map(drop).map_err(|error| error.to_string())
}
