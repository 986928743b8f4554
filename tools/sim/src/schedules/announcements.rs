//! Schedules of announced commits whose coordinator dies before their record has the decision.
//!
//! Node 1 leads all ranges and hears the announcement. Node 3 takes over, knows nothing, and has to recover.

use super::script::{PROXY, Script, Verdict, key, lock, require};
use crate::trap::{Catch, Moment, Step};
use crate::workload::{number, parse};
use base::api::lock::LockStrength::Exclusive;
use base::{NodeId, Span, Timestamp};
use futures::future::{Either, join_all, select};
use std::pin::pin;
use std::time::Duration;
use txn::Txn;

/// Long enough to tell the rounds of consensus from the rest.
const SYNC_TIME: Duration = Duration::from_millis(50);

/// Commits, and holds the decision back.
pub(super) async fn commit_undecided(script: &Script, txn: Txn) -> (Timestamp, Catch) {
    let decision = script.trap(Step::Decision, Moment::Sending);
    let ts = txn.commit().await.expect("a commit").expect("writes");
    (ts, decision.await.expect("a decision"))
}

/// Moves both ranges to node 3, and restarts the coordinator.
pub(super) async fn forget_outcome(script: &Script, decision: Catch) {
    for row in [1, 3] {
        script.transfer(row, 3).await.expect("a transfer");
    }
    script.cluster.crash(NodeId(PROXY));
    drop(decision);
    script.cluster.restart(NodeId(PROXY));
    script.sleep(500).await;
}

/// The first transaction writes rows 1 to 3 and locks row 4. The next overwrites rows 2 and 4 and deletes row 3.
async fn replace_intents(script: &Script) -> (Timestamp, Catch) {
    script.write(4, 0).await;
    script.split(2).await;
    let mut first = script.writer(1, 1);
    lock(&mut first, &[2, 4], Exclusive).await.expect("locks");
    first.put(key(2), number(1));
    first.put_unconditional(key(3), number(1));
    let undecided = commit_undecided(script, first).await;

    let mut next = script.begin(2);
    lock(&mut next, &[2, 3, 4], Exclusive).await.expect("locks");
    next.put(key(2), number(2));
    next.delete(key(3));
    next.put(key(4), number(2));
    next.commit().await.expect("a commit");
    undecided
}

async fn recovery_after(script: &Script, fault: impl Future<Output = ()>) -> Verdict {
    let (_, decision) = replace_intents(script).await;
    forget_outcome(script, decision).await;
    fault.await;

    let rows = join_all([1, 2, 3, 4].map(|row| script.read(row))).await;
    require(rows == [Some(1), Some(2), None, Some(2)], format!("the rows are {rows:?}"))
}

pub(super) async fn recovery_at_a_new_leader(script: Script) -> Verdict {
    recovery_after(&script, async {}).await
}

pub(super) async fn recovery_after_a_split(script: Script) -> Verdict {
    recovery_after(&script, script.split(3)).await
}

pub(super) async fn recovery_after_a_merge(script: Script) -> Verdict {
    recovery_after(&script, async { script.merge(2).await.expect("a merge") }).await
}

/// No version of the first transaction is left in the second range.
pub(super) async fn recovery_after_a_collection(script: Script) -> Verdict {
    let collection = async {
        let client = script.client(2);
        let now = client.now().await.expect("a timestamp");
        client.collect_garbage_of(&Span::new(key(2), key(5)), now).await.expect("a collection");
    };
    recovery_after(&script, collection).await
}

/// Backups and slots read such a feed.
pub(super) async fn feed_of_replaced_intents(script: Script) -> Verdict {
    let (ts, decision) = replace_intents(&script).await;
    require_changes(&script, ts).await?;
    forget_outcome(&script, decision).await;
    require_changes(&script, ts).await
}

pub(super) async fn require_changes(script: &Script, ts: Timestamp) -> Verdict {
    let mut feed = script.client(2).feed(vec![Span::new(key(1), key(5))], ts.prev(), ts);
    let mut found = Vec::new();
    while let Some(page) = feed.next().await.expect("a page") {
        found.extend(
            page.into_iter().map(|change| (change.key, change.value.map(|value| parse(&value.0)))),
        );
    }
    require(found == [1, 2, 3].map(|row| (key(row), Some(1))), format!("the feed has {found:?}"))
}

/// The copy would write its intent again, and move the record above the next writer.
pub(super) async fn late_prewrite_after_a_replacement(script: Script) -> Verdict {
    script.split(3).await;
    let mut first = script.writer(1, 1);
    [2, 3].into_iter().for_each(|row| first.put_unconditional(key(row), number(1)));
    let copy = script.trap(Step::Staging, Moment::UnderWay);
    let (_, decision) = commit_undecided(&script, first).await;

    script.write(1, 2).await;
    drop(copy);
    script.sleep(50).await;
    forget_outcome(&script, decision).await;
    let rows = join_all([1, 2, 3].map(|row| script.read(row))).await;
    require(rows == [Some(2), Some(1), Some(1)], format!("the rows are {rows:?}"))
}

/// A new leader asks the coordinator. A spill cannot replace the intent, and stores the decision.
pub(super) async fn nobody_waits_for_the_cleanup(script: Script) -> Verdict {
    script.split(2).await;
    let mut first = script.writer(1, 1);
    first.put_unconditional(key(2), number(1));
    let _undecided = commit_undecided(&script, first).await;
    script.transfer(2, 3).await.expect("a transfer");

    let writers = async {
        script.write(2, 2).await;
        let mut large = script.writer(1, 2);
        large.spill_buffer(&base::Key::MIN).await.expect("a spill");
        large.settle_spilled().await.expect("intents");
    };
    let is_done = matches!(select(pin!(writers), pin!(script.sleep(1_000))).await, Either::Left(_));
    require(is_done, "a writer has waited for the record to expire")
}

/// What each of many queued writers of row 1 costs, if it also inserts into one range for each of these leaders.
pub(super) async fn hot_row_costs(script: &Script, leaders: &[u64]) -> String {
    const WRITERS: u32 = 60;
    let starts: Vec<u32> = (1..=leaders.len() as u32).map(|range| range * 1_000).collect();
    script.split(1).await;
    for (start, leader) in starts.iter().zip(leaders) {
        script.split(*start).await;
        script.lead(*start, *leader).await;
    }

    let cluster = &script.cluster;
    let counts = || {
        let nodes = cluster.ids().into_iter().filter_map(|id| cluster.network.endpoint(id));
        let ranges = nodes.flat_map(|endpoint| endpoint.node.store.ranges());
        let own = ranges.filter(|range| *range.descriptor.start() >= key(1));
        let syncs = cluster.executor.now() / SYNC_TIME.as_nanos() as u64;
        [cluster.network.commit_messages(), own.map(|range| range.writes).sum::<u64>(), syncs]
    };
    let write = |writer: u32| {
        let mut txn = script.begin(PROXY);
        starts.iter().for_each(|start| txn.put_unconditional(key(start + writer), number(1)));
        async move {
            lock(&mut txn, &[1], Exclusive).await.expect("a lock");
            txn.put(key(1), number(1));
            txn.commit().await.expect("a commit");
        }
    };

    let (before, writers) = (counts(), (0..WRITERS).map(write).collect::<Vec<_>>());
    cluster.network.set_sync_time(SYNC_TIME);
    join_all(writers).await;
    cluster.network.set_sync_time(Duration::ZERO);

    let after = counts();
    let [messages, entries, syncs] =
        [0, 1, 2].map(|at| (after[at] - before[at]) / u64::from(WRITERS));
    format!("messages {messages}, entries {entries}, syncs {syncs}")
}
