//! Schedules in which keys pass to another leader, by a transfer or a merge.

use super::script::{PROXY, Script, Verdict, get, key, lock, require};
use crate::trap::{Moment, Step};
use crate::workload::number;
use base::api::RangeOp;
use base::api::admin::ChangeReplicasRequest;
use base::api::lock::{LockStrength, LockWait};
use base::placement::{self, Action};
use base::{KvError, KvResult, NodeId};
use futures::future::{Either, join, select, try_join_all};
use std::pin::pin;

/// A commit of row 2 has drawn its timestamp, and a later snapshot reads the row. The commit arrives after the change.
async fn commit_across(script: &Script, change: impl Future<Output = ()>) -> Verdict {
    script.expire_commit_ids().await;
    let (trap, mut reader) = (script.trap(Step::OnePhase, Moment::Sending), script.begin(2));
    let overtake = async {
        let _commit = trap.await.expect("the commit");
        assert_eq!(get(&mut reader, 2).await, Ok(Some(0)));
        change.await;
    };
    join(script.writer(2, 1).commit(), overtake).await.0.expect("a commit");
    require(get(&mut reader, 2).await.expect("a read") == Some(0), "a snapshot has changed")
}

pub(super) async fn commit_across_a_transfer(script: Script) -> Verdict {
    commit_across(&script, script.lead(2, 3)).await
}

pub(super) async fn commit_across_a_merge(script: Script) -> Verdict {
    script.split(2).await;
    commit_across(&script, async { script.merge(2).await.expect("a merge") }).await
}

pub(super) async fn step_that_removes_the_leader(script: Script) -> Verdict {
    let (before, leader) = (script.range_of(1).await, NodeId(1));
    let action = Action::Change { add: vec![NodeId(PROXY)], remove: vec![leader] };
    let step = placement::Step { range: before.range, epoch: before.epoch, leader, action };
    let outcome = script.client(PROXY).carry_out(step).await;

    let is_gone = script.range_of(1).await.voters().all(|voter| voter != leader);
    require(outcome == Ok(true) && is_gone, format!("the step has ended with {outcome:?}"))
}

/// A split changes the epoch while the leader hands over, at another moment in each round.
pub(super) async fn removal_of_the_leader_beside_a_split(script: Script) -> Verdict {
    let mut holder = script.begin(2);
    lock(&mut holder, &[1], LockStrength::Exclusive).await.expect("a lock");

    let (mut leader, mut spare) = (1, PROXY);
    for round in 0..8 {
        let change = ChangeReplicasRequest::voters(vec![NodeId(spare)], vec![NodeId(leader)]);
        let removal = async {
            script.sleep(round.into()).await;
            script.admin(1, RangeOp::ChangeReplicas(change)).await.expect("a change");
        };
        join(script.split(20 - round), removal).await;

        let mut other = script.begin(3);
        let taken = other
            .lock_rows(txn::RowLockRequest::new(
                &[key(1)],
                LockStrength::Exclusive,
                LockWait::Error,
            ))
            .await;
        require(matches!(taken, Err(KvError::LockNotAvailable { .. })), "a row lock is lost")?;

        (leader, spare) = (spare, leader);
        script.lead(1, leader).await;
    }
    Ok(())
}

/// Row 1 is a parent, and row 3 its child.
pub(super) async fn transfer_after_a_failed_one(script: Script) -> Verdict {
    let mut delete = script.begin(PROXY);
    delete.hold(vec![key(1)]).await.expect("a lock");
    delete.delete(key(1));

    // The replicas keep a copy of the lock.
    script.transfer(1, PROXY).await.expect_err("the proxy has no replica");

    // The leader takes the proxy for dead, and gives the lock away.
    script.cut(PROXY, &[1]);
    let mut insert = script.begin(1);
    lock(&mut insert, &[1], LockStrength::KeyShared).await.expect("a lock");
    insert.insert(key(3), number(1));
    insert.commit().await.expect("a commit");

    // Another transfer would bring a new copy.
    script.cluster.network.heal();
    script.cluster.crash(NodeId(1));
    script.sleep(3_000).await;
    require(
        delete.commit().await.is_err(),
        "a parent is deleted under a lock that a child has passed",
    )
}

pub(super) async fn merge_with_a_lagging_replica(script: Script) -> Verdict {
    script.split(2).await;
    script.lead(2, 2).await;

    // Node 3 gets the log of the left range, but not that of the right one. The merge may fail.
    script.cut(3, &[2]);
    let _ = script.merge(2).await;
    script.sleep(1_000).await;
    require(script.cluster.alive() == script.cluster.ids(), "a node could not apply the merge")
}

/// The left range takes the keys as they were at the freeze, so it could miss a later write.
pub(super) async fn commit_to_a_frozen_range(script: Script) -> Verdict {
    script.split(2).await;
    script.freeze(2).await;
    require(script.writer(2, 1).commit().await.is_err(), "a frozen range has acknowledged a write")
}

pub(super) async fn hot_row_beside_merges(script: Script) -> Verdict {
    let bounds = 2..14;
    for row in bounds.clone() {
        script.split(row).await;
    }
    let merges = async {
        for row in bounds {
            script.merge(row).await.expect("a merge");
        }
    };

    let writers = try_join_all((0..3).map(|_| keep_overwriting(script.clone())));
    match select(pin!(merges), pin!(writers)).await {
        Either::Left(_) => Ok(()),
        Either::Right((ended, _)) => Err(format!("a writer has failed: {ended:?}")),
    }
}

/// Overwrites row 1 blindly, so that its lock passes at proposal.
async fn keep_overwriting(script: Script) -> KvResult<()> {
    loop {
        let mut txn = script.begin(1);
        let keys = [key(1)];
        let mut request =
            txn::RowLockRequest::new(&keys, LockStrength::NoKeyExclusive, LockWait::Block);
        request.mode.accepts_proposed = true;
        txn.lock_rows(request.by(txn::LockMethod::Point)).await?;
        txn.put(key(1), number(1));
        txn.commit().await?;
    }
}
