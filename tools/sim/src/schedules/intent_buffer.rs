//! Schedules of an acknowledged commit whose intents lie in the intent buffers of all replicas, and are its only trace.

use super::announcements::{commit_undecided, forget_outcome, require_changes};
use super::script::{PROXY, Script, Verdict, key, require};
use crate::trap::Catch;
use crate::workload::number;
use base::{NodeId, Timestamp};
use futures::future::join_all;

const VOTERS: [NodeId; 3] = [NodeId(1), NodeId(2), NodeId(3)];

fn buffering_stores(script: &Script) -> usize {
    let nodes = VOTERS.into_iter().filter_map(|id| script.cluster.life(id));
    nodes.filter(|life| life.node.disk.has_buffered_intents()).count()
}

/// Writes 1 to the rows 1 to 3, in two ranges.
async fn commit_into_buffers(script: &Script) -> (Timestamp, Catch) {
    script.split(2).await;
    while buffering_stores(script) < VOTERS.len() {
        script.write_all(1..4, 0).await;
        script.sleep(500).await;
    }

    let mut txn = script.writer(1, 1);
    [2, 3].into_iter().for_each(|row| txn.put_unconditional(key(row), number(1)));
    commit_undecided(script, txn).await
}

/// The commit has to be recovered after the fault.
async fn survives(script: &Script, fault: impl Future<Output = ()>) -> Verdict {
    let (_, decision) = commit_into_buffers(script).await;
    forget_outcome(script, decision).await;
    fault.await;

    let rows = join_all([1, 2, 3].map(|row| script.read(row))).await;
    require(rows == [Some(1); 3], format!("the rows are {rows:?}"))
}

pub(super) async fn all_replicas_lose_power(script: Script) -> Verdict {
    let outage = async {
        VOTERS.into_iter().for_each(|id| script.cluster.crash(id));
        VOTERS.into_iter().for_each(|id| script.cluster.restart(id));
        script.sleep(5_000).await;
    };
    survives(&script, outage).await
}

pub(super) async fn a_spill_ends_the_buffers(script: Script) -> Verdict {
    let spill = async {
        let mut large = script.begin(PROXY);
        (100..1_100).for_each(|row| large.put_unconditional(key(row), number(1)));
        large.spill_buffer(&base::Key::MIN).await.expect("a spill");
        large.settle_spilled().await.expect("intents");
        script.sleep(1_000).await;
        assert_eq!(buffering_stores(&script), 0);
    };
    survives(&script, spill).await
}

/// The new leaders count the intents of their halves.
pub(super) async fn a_range_splits(script: Script) -> Verdict {
    survives(&script, script.split(3)).await
}

/// Backups and slots read such a feed.
pub(super) async fn feed_of_buffered_intents(script: Script) -> Verdict {
    let (ts, _decision) = commit_into_buffers(&script).await;
    require_changes(&script, ts).await
}
