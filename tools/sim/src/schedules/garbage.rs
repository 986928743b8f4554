//! Schedules in which an old snapshot keeps garbage while its range changes.

use super::script::{Script, Verdict, get, require};
use crate::garbage::check_collected;
use base::NodeId;
use txn::Txn;

/// Lets rounds of collection pass. The safe point follows the draws.
async fn idle(script: &Script, seconds: u64) {
    for _ in 0..seconds {
        script.sleep(1_000).await;
        script.client(2).now().await.expect("a timestamp");
    }
}

/// Overwrites rows under a snapshot, after the sweep with which a leader begins.
async fn make_garbage(script: &Script) -> Txn {
    script.write_all(1..60, 0).await;
    idle(script, 40).await;
    let snapshot = script.snapshot().await;
    script.write_all(30..60, 1).await;
    idle(script, 7).await;
    snapshot
}

async fn check(script: &Script, mut snapshot: Txn, expected: i64) -> Verdict {
    idle(script, 25).await;
    let found = get(&mut snapshot, 50).await;
    require(found == Ok(Some(expected)), format!("an old snapshot reads {found:?}"))?;
    drop(snapshot);
    check_collected(&script.cluster).await
}

pub(super) async fn snapshot_between_two_writes(script: Script) -> Verdict {
    let (older, newer) = (make_garbage(&script).await, script.snapshot().await);
    script.write(50, 2).await;
    drop(older);
    check(&script, newer, 1).await
}

pub(super) async fn transfer(script: Script) -> Verdict {
    let snapshot = make_garbage(&script).await;
    script.lead(1, 2).await;
    check(&script, snapshot, 0).await
}

pub(super) async fn merge(script: Script) -> Verdict {
    script.split(30).await;
    let snapshot = make_garbage(&script).await;
    script.merge(30).await.expect("a merge");
    check(&script, snapshot, 0).await
}

pub(super) async fn split_and_crash(script: Script) -> Verdict {
    let snapshot = make_garbage(&script).await;
    script.split(45).await;
    script.cluster.crash(NodeId(1));
    check(&script, snapshot, 0).await
}
