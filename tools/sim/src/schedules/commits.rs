//! Schedules of commits and loads beside crashes, readers and garbage collection.

use super::script::{PROXY, Script, Verdict, get, key, lock, require};
use crate::trap::{Moment, Step};
use crate::workload::number;
use base::api::lock::LockStrength;
use base::api::{Write, WriteCondition, WriteOp};
use base::{KvError, NodeId};
use futures::future::{Either, select};
use std::pin::pin;
use txn::Isolation;

pub(super) async fn crash_during_cleanup(script: Script) -> Verdict {
    script.split(2).await;
    let mut txn = script.writer(1, 1);
    lock(&mut txn, &[2], LockStrength::KeyShared).await.expect("a lock");

    // Neither announcements, the decision nor the resolution of row 1 leave. That of row 2 would leave no version.
    let traps = [Step::Committed, Step::Committed, Step::Decision, Step::Resolve]
        .map(|step| script.trap(step, Moment::Sending));
    txn.commit().await.expect("a commit");
    script.sleep(100).await;
    script.cluster.crash(NodeId(PROXY));
    drop(traps);
    require(script.read(1).await == Some(1), "an acknowledged commit is lost")
}

/// A read moves the STAGING record, so the coordinator has to decide. Others commit and forget the transaction before it does.
pub(super) async fn decision_after_the_record_is_forgotten(script: Script) -> Verdict {
    script.split(2).await;
    let mut txn = script.writer(1, 1);
    txn.put_unconditional(key(2), number(1));

    let [staging, decision] =
        [Step::Staging, Step::Decision].map(|step| script.trap(step, Moment::Sending));
    let others = async {
        let staging = staging.await;
        script.read(1).await;
        drop(staging);

        let _decision = decision.await;
        assert_eq!(script.read(1).await, Some(1), "recovery commits");
        for _ in 0..2 {
            script.sleep(200).await;
            script.collect_garbage().await;
        }
    };
    let (told, ()) = futures::future::join(txn.commit(), others).await;
    require(
        told.err().is_none_or(|error| error.is_ambiguous()),
        "a committed transaction is reported as failed",
    )
}

pub(super) async fn read_below_the_safe_point(script: Script) -> Verdict {
    let mut reader = script.begin(2);
    assert_eq!(get(&mut reader, 1).await, Ok(Some(0)));
    script.write(1, 1).await;
    script.collect_garbage().await;

    let found = get(&mut reader, 1).await;
    let is_right = matches!(found, Ok(Some(0)) | Err(KvError::SnapshotTooOld { .. }));
    require(is_right, format!("a snapshot has changed to {found:?}"))
}

/// As the worker of a restore that pauses behind its fence.
pub(super) async fn write_after_a_collected_delete(script: Script) -> Verdict {
    let (mut late, mut delete) = (script.begin(PROXY), script.begin(2));
    late.put_unless_newer(key(1), number(1), script.client(PROXY).now().await.expect("a fence"));
    delete.delete_unconditional(key(1));
    delete.commit().await.expect("a commit");
    script.collect_garbage().await;

    let is_refused = matches!(late.commit().await, Err(KvError::WriteConflict { .. }));
    require(is_refused && script.read(1).await.is_none(), "a deleted row has come back")
}

/// Commits in one phase, in parallel and explicitly. A reader overtakes each of their writes.
pub(super) async fn serializable_beside_a_reader(script: Script) -> Verdict {
    script.split(3).await;
    for (row, bytes) in [(2, 8), (3, 8), (3, 5 << 20)] {
        let mut txn = script.client(PROXY).begin(Isolation::Serializable, false);
        let value = get(&mut txn, 1).await.expect("a read").expect("a row");
        txn.put(key(1), number(value + 1));
        txn.put_unconditional(key(row), vec![0; bytes].into());

        let steps = [Step::OnePhase, Step::Staging, Step::Prewrite, Step::Decision];
        let readers = futures::future::join_all(steps.map(|step| overtake(script.clone(), step)));
        if let Either::Left((Err(error), _)) = select(pin!(txn.commit()), pin!(readers)).await {
            return Err(format!("a reader has failed a commit: {error}"));
        }
    }
    require(script.read(1).await == Some(3), "an increment is lost")
}

/// Reads row 1 ahead of every request of a kind, unless the read has to wait.
async fn overtake(script: Script, step: Step) {
    while let Ok(_request) = script.trap(step, Moment::Sending).await {
        select(pin!(script.read(1)), pin!(script.sleep(100))).await;
    }
}

/// The load's commit happens, but it hears nothing for longer than a statement waits.
pub(super) async fn load_through_an_outage(script: Script) -> Verdict {
    let (op, condition) = (WriteOp::Put(number(1).into()), WriteCondition::Absent);
    let writes = [3, 4].map(|row| Write { key: key(row), op: op.clone(), condition }).to_vec();
    let trap = script.trap(Step::OnePhase, Moment::UnderWay);
    let load = script.client(PROXY).load(writes.clone());
    drop(trap.await);

    script.cut(PROXY, &[1, 2, 3]);
    script.sleep(25_000).await;
    script.client(2).split(&key(4)).await.expect("a split");
    script.cluster.network.heal();
    load.answer().await.map_err(|error| format!("the load has failed: {error}"))?;

    let again = script.client(PROXY).load(writes).answer().await;
    require(matches!(again, Err(KvError::KeyExists { .. })), "a load has taken duplicates")
}
