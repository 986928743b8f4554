//! Schedules after which a table must have exactly the chunks that its rows refer to.

use super::failover::lose_locks;
use super::script::{PROXY, Script, Verdict, require};
use crate::trap::{Moment, Step};
use crate::workload::statements::connection::Connection;
use base::{NodeId, Span};
use futures::future::join;
use storage::mvcc;

/// Runs transactions on a table with one large value, and checks it.
async fn run(script: &Script, transactions: &[&str]) -> Result<Connection, String> {
    let mut session = script.connect(PROXY).await;
    let set_up = [
        "SET sharddb.inline_bytes_max = 2",
        "CREATE TABLE t (id int PRIMARY KEY, hits int, body text)",
        "INSERT INTO t VALUES (1, 0, 'first')",
    ];
    for text in set_up.iter().chain(transactions) {
        session.run(text).await.expect(text);
    }

    let problems = session.rows("SELECT 1 FROM sharddb.check('t')").await.expect("a check");
    require(problems.is_empty(), "rows and chunks do not match").map(|()| session)
}

pub(super) async fn value_is_kept(script: Script) -> Verdict {
    run(&script, &["UPDATE t SET hits = 1"]).await.map(drop)
}

/// The writer keeps the reference of a deferred value that has passed a join and a trigger.
pub(super) async fn deferred_value_is_kept(script: Script) -> Verdict {
    let steps = [
        "CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.hits := NEW.hits + 1; RETURN NEW; END'",
        "CREATE TRIGGER f BEFORE UPDATE ON t FOR EACH ROW EXECUTE FUNCTION f()",
        "UPDATE t SET hits = g FROM generate_series(1, 9) g WHERE g = id",
    ];
    let found = run(&script, &steps).await?.rows("SELECT hits FROM t WHERE body = 'first'").await;
    require(found.as_ref().is_ok_and(|rows| *rows == [[2]]), format!("the table has {found:?}"))
}

pub(super) async fn key_is_used_again(script: Script) -> Verdict {
    let steps = [
        "UPDATE t SET id = 2",
        "INSERT INTO t VALUES (1, 0, 'first')",
        "DELETE FROM t WHERE id = 1",
    ];
    run(&script, &steps).await.map(drop)
}

pub(super) async fn stored_row_is_deleted(script: Script) -> Verdict {
    run(&script, &["DELETE FROM t"]).await.map(drop)
}

pub(super) async fn own_row_is_deleted(script: Script) -> Verdict {
    run(&script, &["INSERT INTO t VALUES (2, 0, 'own'); DELETE FROM t WHERE id = 2"])
        .await
        .map(drop)
}

pub(super) async fn value_changes_before_the_lock(script: Script) -> Verdict {
    let (mut writer, mut reader) = (run(&script, &[]).await?, script.connect(2).await);
    writer.run("BEGIN; UPDATE t SET body = 'second'").await.expect("an update");
    let commit = async {
        script.sleep(500).await;
        writer.run("COMMIT").await.expect("a commit");
    };

    let found = join(reader.rows("SELECT length(body) FROM t FOR UPDATE"), commit).await.0;
    require(found.as_ref().is_ok_and(|rows| *rows == [[6]]), format!("the lock finds {found:?}"))
}

/// The buffered row refers to chunks that are gone. That is a conflict, and no damage.
pub(super) async fn value_is_replaced_after_a_lost_lock(script: Script) -> Verdict {
    let (mut slow, mut rival) = (run(&script, &[]).await?, script.connect(2).await);
    slow.run("BEGIN; UPDATE t SET hits = 1 WHERE id = 1").await.expect("an update");
    lose_locks(&script).await;
    rival.run("UPDATE t SET body = 'second' WHERE id = 1").await.expect("an update");
    script.collect_garbage().await;

    let found = slow.rows("SELECT length(body) FROM t WHERE id = 1").await;
    let is_conflict = found.as_ref().is_err_and(|error| format!("{error:?}").contains("40001"));
    require(is_conflict, format!("the query gives {found:?}"))
}

/// More than one command carries.
const LOAD: &str = "INSERT INTO t SELECT g, 0, repeat('a', 500000) FROM generate_series(2, 11) g";

/// A session for [`LOAD`] that spills from this size on.
async fn loader(script: &Script, spill_bytes: &str) -> Result<Connection, String> {
    let spills = format!("SET sharddb.transaction_spill_bytes = '{spill_bytes}'");
    let session = run(script, &["ALTER TABLE t ALTER body SET STORAGE EXTERNAL", &spills]).await;
    script.sleep(3_000).await;
    session
}

/// The chunks that are intents on their leaders.
fn unresolved_chunks(script: &Script) -> usize {
    let of_node = |id| {
        let life = script.cluster.life(id).expect("a running node");
        let intents = mvcc::intents(&life.node.disk.snapshot(), &Span::all(), 1_000);
        let (mut intents, led) = (intents.expect("intents"), life.led_by(id));
        intents.retain(|(key, _)| led.iter().any(|report| report.descriptor.contains(key)));
        intents.iter().filter(|(key, _)| base::chunks::owner_of(key).is_some()).count()
    };
    script.cluster.alive().into_iter().map(of_node).sum()
}

async fn load_leaves_no_intents(script: Script, spill_bytes: &str) -> Verdict {
    loader(&script, spill_bytes).await?.run(LOAD).await.expect("a load");
    let left = unresolved_chunks(&script);
    require(left == 0, format!("{left} chunks are left to the next writer"))
}

pub(super) async fn writer_waits_for_its_chunks(script: Script) -> Verdict {
    load_leaves_no_intents(script, "16MB").await
}

pub(super) async fn writer_waits_for_spilled_chunks(script: Script) -> Verdict {
    load_leaves_no_intents(script, "1MB").await
}

/// The commit succeeds all the same, and outlives its coordinator.
pub(super) async fn chunks_are_never_resolved(script: Script) -> Verdict {
    let mut writer = loader(&script, "1MB").await?;
    let resolution = script.trap(Step::Resolve, Moment::Sending);
    writer.run(LOAD).await.map_err(|error| format!("the commit fails: {error:?}"))?;
    let held = resolution.await.expect("a resolution");
    require(unresolved_chunks(&script) > 0, "the resolution was not held back")?;
    script.cluster.crash(NodeId(PROXY));
    drop(held);

    let mut next = script.connect(2).await;
    next.run("DELETE FROM t WHERE id < 7").await.expect("a deletion");
    let found = next.rows("SELECT count(*) FROM t WHERE body = repeat('a', 500000)").await;
    require(found.as_ref().is_ok_and(|rows| *rows == [[5]]), format!("{found:?} rows are left"))?;
    let problems = next.rows("SELECT 1 FROM sharddb.check('t')").await.expect("a check");
    require(problems.is_empty(), "rows and chunks do not match")
}
