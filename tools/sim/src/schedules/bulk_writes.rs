//! Schedules for writing fragments, and for resolution without values.

use super::script::{PROXY, Script, Verdict, key, require};
use crate::trap::{Moment, Step};
use crate::workload::statements::bulk_writes::{AUDIT, TABLES, counted};
use crate::workload::statements::connection::Connection;
use base::{Key, NodeId};
use bytes::Bytes;
use futures::future::join;
use storage::{Keyspace, mvcc};

const VALUE_BYTES: usize = 2_000;

/// A session whose statements run at the shards, and an ordinary one. The 16 rows of `shelf` lie in two ranges.
async fn sessions(script: &Script) -> (Connection, Connection) {
    let (mut bulk, mut other) = (script.connect(PROXY).await, script.connect(2).await);
    other.run(TABLES).await.expect("tables");
    other.run("SELECT sharddb.split_table('shelf', 8)").await.expect("a split");
    bulk.run("SET sharddb.transaction_spill_bytes = 1").await.expect("a setting");
    script.sleep(3_000).await;
    (bulk, other)
}

fn increment(condition: &str) -> String {
    counted(&format!("UPDATE shelf SET n = n + 1 WHERE {condition}"), "n = n + c")
}

/// Checks the totals before and after the resolution, and that fragments have written so many rows or more.
async fn audit(
    script: &Script,
    session: &mut Connection,
    [n, parcels]: [i64; 2],
    rows: u64,
) -> Verdict {
    for _ in 0..2 {
        let found = session.rows(AUDIT).await;
        require(found == Ok(vec![vec![n, n, n, parcels, parcels, parcels]]), format!("{found:?}"))?;
        script.sleep(3_000).await;
    }
    let lives = script.cluster.ids().into_iter().filter_map(|id| script.cluster.life(id));
    let written: u64 = lives.map(|life| life.node.store.fragment_rows()).sum();
    require(written >= rows, format!("fragments have written {written} rows"))
}

/// The first page seems lost, and arrives so much later.
async fn repeat_page(script: &Script, millis: Option<u64>) -> Verdict {
    let (mut bulk, mut other) = sessions(script).await;
    let trap = script.trap(Step::Prewrite, Moment::UnderWay);
    let deliver = async {
        let first = trap.await.expect("a page");
        match millis {
            Some(millis) => script.sleep(millis).await,
            None => {
                let second =
                    script.trap(Step::Prewrite, Moment::Sending).await.expect("its repetition");
                drop(first);
                script.sleep(200).await;
                drop(second);
            }
        }
    };

    join(bulk.run(&increment("true")), deliver).await.0.expect("an update");
    audit(script, &mut other, [16, 0], 16).await
}

pub(super) async fn repeated_page(script: Script) -> Verdict {
    repeat_page(&script, None).await
}

pub(super) async fn page_after_the_commit(script: Script) -> Verdict {
    repeat_page(&script, Some(400)).await
}

/// One row is changed after the snapshot, and another one moves.
pub(super) async fn changed_rows(script: Script) -> Verdict {
    let (mut bulk, mut other) = sessions(&script).await;
    let trap = script.trap(Step::Prewrite, Moment::Sending);
    let change = async {
        let _page = trap.await.expect("a page");
        other.run(&increment("id = 3")).await.expect("a change");
        other.run("UPDATE shelf SET id = 40 WHERE id = 12").await.expect("a move");
    };
    join(bulk.run(&increment("true")), change).await.0.expect("an update");
    audit(&script, &mut other, [17, 0], 14).await
}

/// A transaction that locks in key order does not deadlock with a fragment that has run ahead in a later range.
pub(super) async fn locked_row(script: Script) -> Verdict {
    let (mut bulk, mut other) = sessions(&script).await;
    other.run("SELECT sharddb.split_table('shelf', 4)").await.expect("a split");
    script.sleep(2_000).await;
    other.run(&format!("BEGIN; {}", increment("id = 5"))).await.expect("a lock");
    let go_on = async {
        script.sleep(2_000).await;
        other.run(&format!("{}; COMMIT", increment("id = 14"))).await
    };

    let results = join(bulk.run(&increment("true")), go_on).await;
    require(results == (Ok(()), Ok(())), format!("{results:?}"))?;
    audit(&script, &mut other, [18, 0], 5).await
}

/// Neither the function nor its caller runs the statement again.
pub(super) async fn function_in_an_aborted_transaction(script: Script) -> Verdict {
    let (mut bulk, mut other) = sessions(&script).await;
    bulk.run("BEGIN; UPDATE shelf SET n = n + 1").await.expect("intents");
    script.cut(PROXY, &[1, 2, 3]);
    script.sleep(20_000).await;
    other.run(&increment("true")).await.expect("an update that aborts the silent writer");
    script.cluster.heal();
    script.sleep(10_000).await;

    let begun = script.cluster.executor.now();
    let outcome = bulk.run(&increment("true")).await.map_err(|error| error.code.0);
    let seconds = (script.cluster.executor.now() - begun) / 1_000_000_000;
    require(outcome == Err("40001") && seconds == 0, format!("{outcome:?} after {seconds} s"))?;
    audit(&script, &mut other, [16, 0], 14).await
}

/// Readers jump over what a DELETE has emptied, but not if a savepoint has taken it back.
pub(super) async fn undone_delete(script: Script) -> Verdict {
    let (mut bulk, mut other) = sessions(&script).await;
    let fill =
        counted("INSERT INTO parcel SELECT g, -g FROM generate_series(0, 15) g", "parcels = c");
    let delete =
        |rows| counted(&format!("DELETE FROM parcel WHERE {rows}"), "parcels = parcels - c");
    other.run(&fill).await.expect("rows");

    let text = format!(
        "BEGIN; SAVEPOINT s; {}; ROLLBACK TO s; {}; COMMIT",
        delete("true"),
        delete("id % 32 > 11")
    );
    bulk.run(&text).await.expect("deletes");
    audit(&script, &mut other, [0, 12], 20).await?;
    let found = other.rows("SELECT count(*) FROM parcel WHERE id >= 2").await;
    require(found == Ok(vec![vec![10]]), format!("{found:?}"))
}

/// Commits large values in the rows from 10 to 29.
async fn write_values(script: &Script, spills: bool) {
    let mut txn = script.begin(PROXY);
    (10..30).for_each(|row| txn.put_unconditional(key(row), value(spills)));
    if spills {
        txn.spill_buffer(&Key::MIN).await.expect("a spill");
    }
    txn.commit().await.expect("a commit");
    script.sleep(3_000).await;
}

fn value(spills: bool) -> Bytes {
    vec![u8::from(spills); VALUE_BYTES].into()
}

/// Each replica has the versions, and no intent.
fn check_resolved(script: &Script, spills: bool) -> Verdict {
    for node in 1..=3 {
        let snapshot =
            script.cluster.life(NodeId(node)).expect("a running node").node.disk.snapshot();
        for key in (10..30).map(key) {
            let version =
                mvcc::newest(&snapshot, &key).expect("a read").and_then(|version| version.value);
            let is_resolved =
                version == Some(value(spills)) && mvcc::intent(&snapshot, &key) == Ok(None);
            require(is_resolved, format!("node {node} has not resolved {key}"))?;
        }
    }
    Ok(())
}

/// The bytes of all Raft logs of a node.
fn logged_bytes(script: &Script) -> usize {
    let node = script.cluster.life(NodeId(2)).expect("a running node").node;
    node.disk.approximate_bytes(Keyspace::Raft, &[], &[0xff]) as usize
}

pub(super) async fn values_are_logged_once(script: Script) -> Verdict {
    script.split(20).await;
    for spills in [false, true] {
        let before = logged_bytes(&script);
        write_values(&script, spills).await;
        check_resolved(&script, spills)?;

        let (logged, values) = (logged_bytes(&script) - before, 20 * VALUE_BYTES);
        require(
            (values..values * 5 / 4).contains(&logged),
            format!("{logged} bytes for {values}"),
        )?;
    }
    Ok(())
}

/// A follower gets the intents and their resolution together.
pub(super) async fn follower_catches_up(script: Script) -> Verdict {
    script.cut(3, &[1, 2]);
    write_values(&script, true).await;
    script.cluster.heal();
    script.sleep(5_000).await;
    check_resolved(&script, true)
}
