//! Schedules in which a table is collected ahead of its range, since an old snapshot belongs to another database.

use super::script::{PROXY, Script, Verdict, get, key, require};
use super::span_transfers::{change_voters, transfer};
use crate::workload::{number, row_key};
use base::layout::{table_of, table_span};
use base::safe_points::SafePoints;
use base::{KvError, NodeId, Span, Timestamp};
use storage::Keyspace;
use txn::Txn;

/// It lies in the range of row 1, and is not collected.
const HELD_TABLE: u32 = 1 << 29;

/// Deletes row 20 under a snapshot, and collects its table from row 10 on as if the snapshot's node had been silent.
async fn collect_ahead(script: &Script) -> Txn {
    let (client, mut before) = (script.client(PROXY), script.writer(20, 7));
    before.put_unconditional(row_key(HELD_TABLE, 1), number(7));
    before.commit().await.expect("a commit");

    let (reader, mut after) = (script.snapshot().await, script.begin(PROXY));
    after.delete_unconditional(key(20));
    after.delete_unconditional(row_key(HELD_TABLE, 1));
    after.commit().await.expect("a commit");
    script.sleep(1_000).await;

    let mut safe_points = SafePoints::uniform(client.now().await.expect("a timestamp"));
    safe_points.hold(Some(1), Timestamp::ZERO);
    let horizon = safe_points.horizon([(table_of(&key(20)).expect("a table"), 2), (HELD_TABLE, 1)]);
    client.collect_garbage_of(&Span::new(key(10), key(30)), horizon).await.expect("a collection");
    reader
}

async fn check(mut reader: Txn) -> Verdict {
    let held = reader.get(&[row_key(HELD_TABLE, 1)]).await;
    require(held == Ok(vec![Some(number(7))]), format!("the held table has {held:?}"))?;
    let found = get(&mut reader, 20).await;
    require(matches!(found, Err(KvError::SnapshotTooOld { .. })), format!("it reads {found:?}"))
}

pub(super) async fn all_replicas_restart(script: Script) -> Verdict {
    let reader = collect_ahead(&script).await;
    script.sleep(1_000).await;
    (1..=3).for_each(|id| script.cluster.crash(NodeId(id)));
    (1..=3).for_each(|id| script.cluster.restart(NodeId(id)));
    script.write(2, 1).await;
    check(reader).await
}

pub(super) async fn split(script: Script) -> Verdict {
    let reader = collect_ahead(&script).await;
    script.split(15).await;
    check(reader).await
}

pub(super) async fn merge(script: Script) -> Verdict {
    script.split(10).await;
    let reader = collect_ahead(&script).await;
    script.merge(10).await.expect("a merge");
    check(reader).await
}

pub(super) async fn new_replica_leads(script: Script) -> Verdict {
    let reader = collect_ahead(&script).await;
    change_voters(&script, 1, &[PROXY], &[3]).await;
    script.lead(1, PROXY).await;
    check(reader).await
}

pub(super) async fn span_transfer(script: Script) -> Verdict {
    script.split(10).await;
    let reader = collect_ahead(&script).await;
    assert_eq!(transfer(&script, 20, 1).await, Ok(true));
    check(reader).await
}

/// The stored versions of a table on the first node.
fn versions(script: &Script, table: u32) -> usize {
    let (life, span) = (script.cluster.life(NodeId(1)).expect("a running node"), table_span(table));
    let mut iter = life.node.disk.snapshot().iter(Keyspace::Data, &span.start, &span.end);
    let first = iter.seek_to_first().expect("a seek");
    std::iter::successors(Some(first), |_| iter.next().ok()).take_while(|found| *found).count()
}

/// Both databases update a table under the snapshot of one. The range then gets a leader that knows of no garbage.
pub(super) async fn snapshot_holds_its_own_database(script: Script) -> Verdict {
    let mut own = script.connect(2).await;
    own.run("CREATE DATABASE other").await.expect("a database");
    let (mut other, mut reader) =
        (script.connect_to(2, "other").await, script.connect(PROXY).await);
    let mut tables = Vec::new();
    for session in [&mut own, &mut other] {
        let create =
            "CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES (1, 0), (2, 0)";
        session.run(create).await.expect("a table");
        tables.push(session.rows("SELECT 't'::regclass::int8").await.expect("an OID")[0][0] as u32);
    }

    reader.run("BEGIN ISOLATION LEVEL REPEATABLE READ; TABLE t").await.expect("a snapshot");
    for new_leader in [None, Some(3)] {
        for session in [&mut own, &mut other] {
            session.run("UPDATE t SET n = n + 1").await.expect("an update");
        }
        if let Some(node) = new_leader {
            script.lead(1, node).await;
        }
        super::garbage::idle(&script, 25).await;
        let left = versions(&script, tables[1]);
        require(left == 2, format!("the other database keeps {left} versions of two rows"))?;
    }

    let found = reader.rows("SELECT sum(n) FROM t").await;
    require(matches!(&found, Ok(rows) if *rows == [[0]]), format!("the snapshot reads {found:?}"))
}
