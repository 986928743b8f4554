//! Schedules in which a node loses a lock without hearing so, and reports it to a later leader
//! (`docs/design/transactions.md#lost-locks`). The rival changes no row, so only the forfeit tells of the gap.

use super::failover::{choose_victim, leader_of, lose_locks};
use super::script::{PROXY, Script, Verdict, lock, require};
use crate::trap::{Moment, Step};
use base::NodeId;
use base::api::lock::LockStrength::{KeyShared, NoKeyExclusive};
use futures::future::join;
use txn::Txn;

/// The row is a mutex, under which the transaction writes nothing.
async fn take_mutex(script: &Script, node: u64, row: u32) -> Txn {
    let mut txn = script.begin(node);
    txn.require_locks();
    lock(&mut txn, &[row], NoKeyExclusive).await.expect("a lock");
    txn
}

/// The proxy holds the row, and a transaction of node 1 passes its lock.
async fn passed_holder(script: &Script, row: u32) -> Txn {
    let holder = take_mutex(script, PROXY, row).await;
    lose_locks(script).await;
    take_mutex(script, 1, row).await.commit().await.expect("a commit");
    holder
}

async fn crash_leader(script: &Script, row: u32) {
    let victim = leader_of(script, row);
    script.cluster.crash(victim);
    script.sleep(4_000).await;
    script.cluster.restart(victim);
    script.sleep(4_000).await;
}

/// The node goes on after its forfeit: a lock that it takes now outlives the same crash.
async fn fails_after_a_crash(script: &Script, holder: Txn, row: u32) -> Verdict {
    let later = take_mutex(script, PROXY, row + 10).await;
    crash_leader(script, row).await;
    require(holder.commit().await.is_err(), "a lock with a gap has passed for whole")?;
    later.commit().await.map(drop).map_err(|error| format!("a later lock: {error}"))
}

pub(super) async fn evicted_lock_is_reported(script: Script) -> Verdict {
    script.write(11, 0).await;
    let holder = passed_holder(&script, 1).await;
    fails_after_a_crash(&script, holder, 1).await
}

/// Only FOR KEY SHARE has had a gap. Neither a stronger lock nor a crash hides that, and the crash alone makes none.
pub(super) async fn lost_key_share_becomes_stronger(script: Script) -> Verdict {
    script.write_all(3..5, 0).await;
    let mut holders = [1, 2, 3, 4].map(|row| (row, script.begin(PROXY)));
    for (row, holder) in &mut holders {
        if *row == 3 {
            lose_locks(&script).await;
        }
        holder.require_locks();
        lock(holder, &[*row], KeyShared).await.expect("a lock");
    }

    // The upgrades get a later `since`.
    script.write(5, 0).await;
    for (row, holder) in holders.iter_mut().step_by(2) {
        lock(holder, &[*row], NoKeyExclusive).await.expect("a lock");
    }

    crash_leader(&script, 1).await;
    for (row, holder) in holders {
        let outcome = holder.commit().await;
        require(outcome.is_ok() == (row >= 3), format!("the holder of row {row}: {outcome:?}"))?;
    }
    Ok(())
}

pub(super) async fn node_was_passed_over_by_an_earlier_leader(script: Script) -> Verdict {
    script.write(11, 0).await;
    let [_, other, _] = choose_victim(&script).await;
    let holder = take_mutex(&script, PROXY, 1).await;

    script.cluster.pause(NodeId(PROXY));
    crash_leader(&script, 1).await;
    take_mutex(&script, other, 1).await.commit().await.expect("a commit");
    script.cluster.resume(NodeId(PROXY));
    script.sleep(4_000).await;
    fails_after_a_crash(&script, holder, 1).await
}

/// No restart applies the entry of the forfeit again.
pub(super) async fn all_replicas_restart(script: Script) -> Verdict {
    let holder = passed_holder(&script, 1).await;
    for value in 0..3 {
        script.sleep(500).await;
        script.write(2, value).await;
    }

    let nodes = [1, 2, 3].map(NodeId);
    nodes.into_iter().for_each(|node| script.cluster.crash(node));
    nodes.into_iter().for_each(|node| script.cluster.restart(node));
    script.sleep(8_000).await;
    require(holder.commit().await.is_err(), "a lock with a gap has passed for whole")
}

pub(super) async fn row_goes_to_a_new_range(script: Script) -> Verdict {
    script.write(12, 0).await;
    let holder = passed_holder(&script, 2).await;
    script.split(2).await;
    fails_after_a_crash(&script, holder, 2).await
}

pub(super) async fn range_of_the_row_is_absorbed(script: Script) -> Verdict {
    script.write(12, 0).await;
    script.split(2).await;
    let holder = passed_holder(&script, 2).await;
    script.merge(2).await.expect("a merge");
    fails_after_a_crash(&script, holder, 2).await
}

/// A copy of the release of ROLLBACK TO arrives when the transaction has locked the row again.
pub(super) async fn release_arrives_after_the_next_lock(script: Script) -> Verdict {
    let mut txn = take_mutex(&script, PROXY, 2).await;
    let savepoint = txn.savepoint();
    lock(&mut txn, &[1], NoKeyExclusive).await.expect("a lock");

    let trap = script.trap(Step::Unlock, Moment::UnderWay);
    let (undone, first_copy) = join(txn.rollback_to(savepoint), trap).await;
    undone.expect("a rollback");
    lock(&mut txn, &[1], NoKeyExclusive).await.expect("a lock");
    drop(first_copy);

    script.sleep(500).await;
    txn.commit().await.map(drop).map_err(|error| error.to_string())
}
