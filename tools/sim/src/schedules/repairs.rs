//! Schedules for stores that lose entries, or hold wrong ones.

use super::script::{PROXY, Script, Verdict, get, key, require};
use crate::executor::Owner;
use crate::workload::number;
use base::{Key, NodeId, Span, SpanSet, Timestamp};
use node::Node;
use shard::raft::LogRetention;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering::Relaxed};
use std::time::Duration;
use storage::{Durability, Keyspace, WriteBatch, chunks, mvcc, raft_log};

const ROWS: u32 = 90;
const VOTERS: [u64; 3] = [1, 2, 3];

fn node(script: &Script, id: u64) -> Arc<Node> {
    script.cluster.life(NodeId(id)).expect("a running node").node
}

fn rows(first: u32, end: u32) -> Span {
    Span::new(key(first), key(end))
}

fn contents(script: &Script, id: u64) -> Result<Vec<Vec<u8>>, String> {
    let export =
        chunks::export(&node(script, id).disk.snapshot(), &rows(0, ROWS).into(), usize::MAX);
    export.collect::<Result<_, _>>().map_err(|error| format!("node {id}: {error}"))
}

fn lose(script: &Script, id: u64, keyspace: Keyspace, span: Span) {
    crate::damage::lose(&node(script, id), keyspace, span);
}

fn meta_pairs() -> Span {
    Span::prefix(Key::from([&[0x12][..], &[0; 8]].concat()))
}

/// As a wrong bit in memory does, before a checksum is computed.
fn falsify(script: &Script, id: u64, row: u32, value: i64) {
    let (disk, mut batch) = (node(script, id).disk.clone(), WriteBatch::new());
    let stored = mvcc::get(&disk.snapshot(), &key(row), Timestamp::MAX).expect("a read");
    mvcc::put_version(&mut batch, &key(row), stored.expect("a row").ts, Some(&number(value)), None);
    disk.write(batch, Durability::Synced).expect("a write");
}

async fn fill(script: &Script) {
    script.write_all(0..ROWS, 7).await;
    script.sleep(3_000).await;
}

async fn until_repaired(script: &Script) -> Verdict {
    for _ in 0..300 {
        if VOTERS.iter().all(|id| !node(script, *id).disk.is_damaged()) {
            return Ok(());
        }
        script.sleep(100).await;
    }
    Err("a store stays damaged".into())
}

async fn ends_equal(script: &Script) -> Verdict {
    until_repaired(script).await?;
    script.sleep(15_000).await;
    let first = contents(script, 1)?;
    require(first == contents(script, 2)? && first == contents(script, 3)?, "the replicas differ")
}

/// Writes ever higher values to every tenth row, in one transaction.
#[derive(Default)]
struct Writer {
    acknowledged: AtomicI64,
    is_stopped: AtomicBool,
}

impl Writer {
    fn start(script: &Script) -> Arc<Writer> {
        let (writer, own) = (Arc::new(Writer::default()), script.clone());
        let shared = writer.clone();
        let work = async move {
            for value in (8..).take_while(|_| !shared.is_stopped.load(Relaxed)) {
                let mut txn = own.begin(PROXY);
                (0..ROWS)
                    .step_by(10)
                    .for_each(|row| txn.put_unconditional(key(row), number(value)));
                if txn.commit().await.is_ok() {
                    shared.acknowledged.store(value, Relaxed);
                }
                own.sleep(5).await;
            }
        };
        script.cluster.executor.spawn(Owner::OUTSIDE, Box::pin(work));
        writer
    }

    /// No acknowledged value is lost, and no other row has changed.
    async fn finish(&self, script: &Script) -> Verdict {
        self.is_stopped.store(true, Relaxed);
        ends_equal(script).await?;
        let (least, last) = (self.acknowledged.load(Relaxed), script.read(0).await);
        require(least > 8 && last >= Some(least), format!("{last:?} after {least}"))?;
        for row in 0..ROWS {
            let (found, right) =
                (script.read(row).await, if row % 10 == 0 { last } else { Some(7) });
            require(found == right, format!("row {row} holds {found:?}"))?;
        }
        Ok(())
    }
}

/// No replica could send a snapshot.
pub(super) async fn each_node_loses_other_rows(script: Script) -> Verdict {
    fill(&script).await;
    let writer = Writer::start(&script);
    script.sleep(100).await;
    for (id, first) in VOTERS.into_iter().zip((0..).step_by(30)) {
        lose(&script, id, Keyspace::Data, rows(first, first + 30));
    }

    let read = get(&mut script.begin(PROXY), 1).await;
    require(read == Ok(Some(7)), format!("during the repair: {read:?}"))?;
    until_repaired(&script).await?;
    writer.finish(&script).await
}

pub(super) async fn power_fails_during_repairs(script: Script) -> Verdict {
    fill(&script).await;
    script.split(45).await;
    let (writer, executor) = (Writer::start(&script), script.cluster.executor.clone());
    for round in 0..4 {
        let id = executor.pick(&VOTERS);
        lose(&script, id, Keyspace::Locks, Span::all());
        if round % 2 == 0 {
            lose(&script, id, Keyspace::Data, Span::all());
        }

        // Just after its first patch.
        let holes = node(&script, id).disk.holes(Keyspace::Locks);
        while node(&script, id).disk.holes(Keyspace::Locks) == holes {
            script.sleep(1).await;
        }
        executor.sleep(executor.between(Duration::ZERO, Duration::from_millis(30))).await;
        script.cluster.crash(NodeId(id));
        script.cluster.restart(NodeId(id));
        if round == 1 {
            script.split(20).await;
        }
        until_repaired(&script).await?;
    }
    writer.finish(&script).await
}

pub(super) async fn logs_are_written_anew(script: Script) -> Verdict {
    fill(&script).await;
    let (writer, range) = (Writer::start(&script), script.range_of(1).await.range);
    for id in VOTERS {
        script.sleep(200).await;
        let (own, mut batch) = (node(&script, id), WriteBatch::new());
        let vote = || {
            raft_log::load(&own.disk, range)
                .map(|log| log.hard_state.map(|state| state.slice(..17)))
        };
        let (before, records) = (vote(), raft_log::span_of(range).start);

        // The hard state comes first among the keys of a group, and begins with term and vote.
        batch.delete_range(Keyspace::Raft, &records, &[&records[..], &[2]].concat());
        own.disk.write(batch, Durability::Buffered).expect("a deletion");
        own.raft.rewrite_log(range).await.map_err(|error| error.to_string())?;
        require(matches!(before, Ok(Some(_))) && vote() == before, "the vote is lost")?;

        own.disk.sync().expect("a sync");
        script.cluster.crash(NodeId(id));
        script.cluster.restart(NodeId(id));
        script.sleep(3_000).await;
    }
    writer.finish(&script).await
}

pub(super) async fn the_last_copy_stays(script: Script) -> Verdict {
    fill(&script).await;
    let before = node(&script, 1).disk.approximate_bytes(Keyspace::Data, &key(5), &key(6));
    for id in [2, 3] {
        lose(&script, id, Keyspace::Data, rows(5, 6));
    }
    let (disk, row) = (node(&script, 1).disk.clone(), SpanSet::from(rows(5, 6)));
    disk.add_holes(Keyspace::Data, &row, "it is doubted").expect("a record");

    script.sleep(20_000).await;
    require(disk.approximate_bytes(Keyspace::Data, &key(5), &key(6)) == before, "it is deleted")?;
    let read = get(&mut script.begin(PROXY), 5).await;
    require(read.is_err(), format!("a lost row is read as {read:?}"))?;
    script.write(50, 8).await;
    require(script.read(50).await == Some(8), "other rows are not served")
}

/// It needs the log, since no other replica can send a snapshot, and it is away for longer than logs are retained.
pub(super) async fn the_only_good_copy_lags(script: Script) -> Verdict {
    fill(&script).await;
    let limits = LogRetention { absence: Duration::from_secs(60), bytes: 1 << 30 };
    VOTERS.iter().for_each(|id| node(&script, *id).raft.retain_logs(limits));
    script.cluster.crash(NodeId(3));
    for value in 0..2_500 {
        script.write(50, value).await;
    }

    for id in [1, 2] {
        lose(&script, id, Keyspace::Data, rows(5, 6));
    }
    script.sleep(70_000).await;
    script.cluster.restart(NodeId(3));
    ends_equal(&script).await?;
    require(script.read(5).await == Some(7), "a row is lost")
}

/// Nothing repairs a hole among a node's own records.
pub(super) async fn only_the_damaged_node_may_stop(script: Script) -> Verdict {
    lose(&script, 3, Keyspace::Local, Span::prefix(Key::from(vec![0x7f])));
    script.sleep(10_000).await;
    let quorums = script.client(PROXY).quorums().await.expect("the quorums");
    let may_stop: Vec<u64> =
        quorums.iter().filter(|own| own.may_stop()).map(|own| own.node.0).collect();
    require(may_stop == [3, PROXY], format!("{quorums:?}"))?;
    require(quorums.iter().all(|own| own.awaited.is_empty()), "a stop waits for the repair")
}

/// Its vote makes the majority while it has no state.
pub(super) async fn meta_loses_its_state(script: Script) -> Verdict {
    fill(&script).await;
    let pairs = meta_pairs();
    let stored = |id| {
        let patch = node(&script, id).disk.snapshot().patch(Keyspace::Local, &pairs, usize::MAX);
        patch.map(|patch| patch.entries).map_err(|error| error.to_string())
    };

    lose(&script, 2, Keyspace::Local, pairs.clone());
    script.cluster.crash(NodeId(2));
    script.cluster.crash(NodeId(1));
    script.cluster.restart(NodeId(2));
    script.split(45).await;
    script.cluster.restart(NodeId(1));
    until_repaired(&script).await?;

    // Meta's log moves on by itself now and then.
    script.sleep(3_000).await;
    for _ in 0..100 {
        if stored(2)? == stored(3)? {
            // It has the newest log of the two that are left.
            script.cluster.crash(NodeId(1));
            script.split(60).await;
            script.cluster.crash(NodeId(3));
            script.cluster.restart(NodeId(1));
            script.write(50, 8).await;
            return require(script.read(1).await == Some(7), "a row is lost");
        }
        script.sleep(70).await;
    }
    Err("the replicas of meta differ".into())
}

/// No node can register before meta is repaired, since the one with its state has the shortest log.
pub(super) async fn damaged_nodes_start_together(script: Script) -> Verdict {
    fill(&script).await;
    script.cluster.crash(NodeId(3));
    script.sleep(3_000).await;
    script.split(45).await;
    for id in [1, 2] {
        lose(&script, id, Keyspace::Local, meta_pairs());
        script.cluster.crash(NodeId(id));
    }

    VOTERS.iter().for_each(|id| script.cluster.restart(NodeId(*id)));
    until_repaired(&script).await?;
    script.write(50, 8).await;
    require(script.read(1).await == Some(7), "a row is lost")
}

async fn compare(script: &Script) -> Result<u64, String> {
    let (leader, range) = (node(script, 1), script.range_of(1).await.range);
    leader.compare_range(range, 1 << 30).await.map_err(|error| error.to_string())?;
    Ok(leader.raft.mismatches())
}

pub(super) async fn replica_differs_from_the_majority(script: Script) -> Verdict {
    fill(&script).await;
    let writer = Writer::start(&script);
    for _ in 0..10 {
        require(compare(&script).await? == 0, "equal replicas seem to differ")?;
        script.sleep(13).await;
    }

    // The second one leads.
    for (id, count) in [(3, 1), (1, 2)] {
        falsify(&script, id, 5, -1);
        require(compare(&script).await? == count, "it is not noticed")?;
        let read = mvcc::get(&node(&script, id).disk.snapshot(), &key(5), Timestamp::MAX);
        let is_wrong = read.is_ok_and(|found| found.and_then(|own| own.value) != Some(number(7)));
        require(!is_wrong, "it goes on serving")?;
        until_repaired(&script).await?;
    }
    writer.finish(&script).await
}

pub(super) async fn all_replicas_differ(script: Script) -> Verdict {
    fill(&script).await;
    falsify(&script, 2, 5, -1);
    falsify(&script, 3, 6, -1);
    let before = VOTERS.map(|id| contents(&script, id));
    require(compare(&script).await? == 1, "it is not noticed")?;
    script.sleep(5_000).await;
    require(VOTERS.map(|id| contents(&script, id)) == before, "a replica is changed")
}
