//! Schedules in which an old snapshot keeps garbage while its range changes.

use super::script::{Script, Verdict, get, key, require};
use crate::garbage::check_collected;
use base::NodeId;
use futures::future::{join, join_all};
use txn::Txn;

const ROWS: u32 = 400;

/// Lets rounds of collection pass. The safe point follows the draws.
pub(super) async fn idle(script: &Script, seconds: u64) {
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

/// Rows come back from the end, so that some write is under way when their dead neighbours are collected.
pub(super) async fn inserts_among_dead_rows(script: Script) -> Verdict {
    script.write_all(1..ROWS, 0).await;
    idle(&script, 40).await;

    // One round may meet no write.
    for _ in 0..5 {
        delete_and_insert(&script).await?;
    }
    check_collected(&script.cluster).await
}

async fn delete_and_insert(script: &Script) -> Verdict {
    let (snapshot, mut txn, client) = (script.snapshot().await, script.begin(2), script.client(2));
    (1..ROWS).for_each(|row| txn.delete_unconditional(key(row)));
    txn.commit().await.expect("a commit");
    idle(script, 7).await;
    let deleted = client.now().await.expect("a timestamp");

    let range = script.range_of(1).await.range;
    let collection = async {
        script.sleep(20).await;
        for id in 1..=3 {
            let store = script.cluster.life(NodeId(id)).expect("a running node").node.store.clone();
            store.ranges_to_collect(deleted);
            store.collect_versions(range, deleted).await.expect("a collection");
        }
    };
    let writers: Vec<_> = (1..ROWS).map(|row| write_after(script, (ROWS - row) / 2, row)).collect();
    join(join_all(writers), collection).await;
    drop(snapshot);

    let keys: Vec<_> = (1..ROWS).map(key).collect();
    let found = script.snapshot().await.get(&keys).await.expect("the rows");
    let lost = found.iter().filter(|row| row.is_none()).count();
    require(lost == 0, format!("{lost} rows are lost"))
}

async fn write_after(script: &Script, millis: u32, row: u32) {
    script.sleep(millis.into()).await;
    script.write(row, 1).await;
}
