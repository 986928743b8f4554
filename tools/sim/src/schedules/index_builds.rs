//! Loads of sorted files, index builds on all nodes, and concurrent builds as jobs.

use super::script::{PROXY, Script, Verdict, key, require};
use crate::trap::{Moment, Step};
use crate::workload::statements::connection::Connection;
use base::api::{Write, WriteCondition, WriteOp};
use base::{KvError, NodeId, Span};
use futures::channel::oneshot;
use std::ops::Range;
use std::time::Duration;
use types::{SqlResult, sqlstate};

const CONCURRENTLY: &str = "CREATE INDEX CONCURRENTLY t_v ON t (v)";
const IS_VALID: &str =
    "SELECT count(*) FROM pg_index WHERE indexrelid = 't_v'::regclass AND indisvalid";

fn inserts(rows: Range<u32>) -> Vec<Write> {
    let op = WriteOp::Put(vec![7; 2_000].into());
    rows.map(|row| Write { key: key(row), op: op.clone(), condition: WriteCondition::Absent })
        .collect()
}

fn of_replicas(script: &Script, count: impl Fn(&node::Node) -> u64) -> [u64; 3] {
    [1, 2, 3].map(|id| count(&script.cluster.life(NodeId(id)).expect("a running node").node))
}

/// The answer is lost and the range splits. Every replica has the rows once, as a file, and refuses them a second time.
pub(super) async fn load_without_an_answer(script: Script) -> Verdict {
    let trap = script.trap(Step::OnePhase, Moment::UnderWay);
    let load = script.client(PROXY).load(inserts(100..200));
    drop(trap.await);
    script.cut(PROXY, &[1, 2, 3]);
    script.sleep(2_000).await;
    script.client(2).split(&key(150)).await.expect("a split");
    script.cluster.network.heal();

    load.answer().await.map_err(|error| format!("the load has failed: {error}"))?;
    let ingested = of_replicas(&script, |node| node.store.ingested_keys());
    require(ingested == [100; 3], format!("replicas have ingested {ingested:?}"))?;
    let again = script.client(PROXY).load(inserts(199..300)).answer().await;
    require(matches!(again, Err(KvError::KeyExists { .. })), "a load has taken a duplicate")
}

pub(super) async fn feed_beside_a_load(script: Script) -> Verdict {
    let client = script.client(PROXY);
    let mut after = client.now().await.expect("a timestamp");

    // The first request makes the leader keep a journal.
    for first in [100, 200] {
        client.load(inserts(first..first + 100)).answer().await.expect("a load");
        let upto = client.now().await.expect("a timestamp");
        let (mut feed, mut count) =
            (client.feed(vec![Span::new(key(100), key(300))], after, upto), 0);
        while let Some(changes) = feed.next().await.expect("a page") {
            count += changes.len();
        }
        require(count == 100, format!("the feed has {count} of 100 rows"))?;
        after = upto;
    }
    Ok(())
}

/// Makes a table whose `v` has so many bytes, in no order. Answers a session of node 2.
async fn table(script: &Script, rows: u32, bytes: u32) -> Connection {
    let mut session = script.connect(2).await;
    session.run("CREATE TABLE t (id int PRIMARY KEY, v text)").await.expect("a table");
    let insert = format!(
        "INSERT INTO t SELECT g, repeat(md5(g::text), {bytes} / 32) FROM generate_series(1, {rows}) g"
    );
    session.run(&insert).await.expect("rows");
    script.sleep(2_000).await;
    session
}

/// Runs a statement in a task of the proxy, with which it dies. Backfills take small batches.
async fn start(script: &Script, statement: &'static str) -> oneshot::Receiver<SqlResult<()>> {
    let (mut session, (done, outcome)) = (script.connect(PROXY).await, oneshot::channel());
    session.run("SET sharddb.transaction_spill_bytes = 1").await.expect("a setting");
    script
        .client(PROXY)
        .clock()
        .spawn(Box::pin(async move { drop(done.send(session.run(statement).await)) }));
    outcome
}

async fn number(session: &mut Connection, query: &str) -> i64 {
    session.rows(query).await.expect(query)[0][0]
}

async fn until_job(script: &Script, session: &mut Connection, condition: &str, pause: u64) {
    while number(session, &format!("SELECT count(*) FROM sharddb.jobs WHERE {condition}")).await
        == 0
    {
        script.sleep(pause).await;
    }
}

async fn check(session: &mut Connection) -> Verdict {
    require(number(session, IS_VALID).await == 1, "the index is not valid")?;
    let indexes =
        number(session, "SELECT count(*) FROM pg_index WHERE indrelid = 't'::regclass").await;
    require(indexes == 2, "a twin is left")?;
    require(
        number(session, "SELECT count(*) FROM sharddb.check('t')").await == 0,
        "the index and its table differ",
    )
}

/// Each node sorts a third, no entry passes a write buffer, and duplicates are found between any two parts.
pub(super) async fn shares_of_a_build(script: Script) -> Verdict {
    let mut session = table(&script, 900, 320).await;
    start(&script, "CREATE UNIQUE INDEX t_v ON t (v)")
        .await
        .await
        .expect("an end")
        .expect("an index");
    script.sleep(1_000).await;
    let shares = of_replicas(&script, |node| node.sorts.entries_sent());
    require(
        shares.iter().all(|share| (270..330).contains(share)),
        format!("the shares are {shares:?}"),
    )?;
    let ingested = of_replicas(&script, |node| node.store.ingested_keys());
    require(ingested == [900; 3], format!("replicas have ingested {ingested:?}"))?;
    check(&mut session).await?;

    session.run("DROP INDEX t_v").await.expect("a drop");
    for other in [1, 40, 899] {
        session
            .run(&format!("UPDATE t SET v = (SELECT v FROM t WHERE id = {other}) WHERE id = 900"))
            .await
            .expect("a duplicate");
        let built = session.run("CREATE UNIQUE INDEX t_v ON t (v)").await;
        require(
            built.is_err_and(|error| error.code == sqlstate::UNIQUE_VIOLATION),
            "a duplicate has passed",
        )?;
    }
    Ok(())
}

/// It has sent some of its entries by then.
pub(super) async fn sorting_node_dies(script: Script) -> Verdict {
    let mut session = table(&script, 3_600, 1_920).await;
    let building = start(&script, "CREATE UNIQUE INDEX t_v ON t (v)").await;
    while of_replicas(&script, |node| node.sorts.entries_sent())[2] < 500 {
        script.cluster.executor.sleep(Duration::from_micros(50)).await;
    }

    script.cluster.crash(NodeId(3));
    building.await.expect("an end").map_err(|error| format!("the build has failed: {error}"))?;
    script.cluster.restart(NodeId(3));

    // The check reads every replica. It waits in this node's while a snapshot replaces that.
    script.sleep(5_000).await;
    check(&mut session).await
}

/// The node dies while it waits for a writer that adds no entries.
pub(super) async fn builder_dies_while_it_waits(script: Script) -> Verdict {
    let (mut first, mut second) = (table(&script, 10, 32).await, script.connect(3).await);
    first.run("BEGIN; INSERT INTO t VALUES (11, 'a')").await.expect("a writer");
    drop(start(&script, CONCURRENTLY).await);
    script.sleep(1_000).await;
    second.run("BEGIN; INSERT INTO t VALUES (12, 'b')").await.expect("a writer");
    first.run("COMMIT").await.expect("a commit");
    script.sleep(1_000).await;

    script.cluster.crash(NodeId(PROXY));
    script.sleep(30_000).await;
    second.run("COMMIT").await.expect("a commit");
    until_job(&script, &mut first, "state = 'succeeded'", 500).await;
    check(&mut first).await
}

/// Another node continues from the checkpoint, and exchanges the indexes.
pub(super) async fn builder_dies_in_the_backfill(script: Script) -> Verdict {
    resume_backfill(script, "CREATE INDEX t_v ON t (v); ANALYZE t").await
}

/// The session of the next run sorts the entries again.
pub(super) async fn builder_dies_in_the_backfill_of_an_expression(script: Script) -> Verdict {
    resume_backfill(script, "CREATE UNIQUE INDEX t_v ON t (upper(v)); ANALYZE t").await
}

async fn resume_backfill(script: Script, create: &str) -> Verdict {
    let mut session = table(&script, 600, 32).await;
    session.run(create).await.expect("an index");
    drop(start(&script, "REINDEX INDEX CONCURRENTLY t_v").await);
    until_job(&script, &mut session, "progress BETWEEN 0.3 AND 0.9", 1).await;
    let all = number(&mut session, "SELECT (bytes_done / progress)::int8 FROM sharddb.jobs").await;

    script.cluster.crash(NodeId(PROXY));
    session.run("UPDATE t SET v = md5(v) WHERE id % 50 = 0").await.expect("a writer");
    until_job(&script, &mut session, "state = 'succeeded' AND node_id <> 4", 500).await;
    let done = number(&mut session, "SELECT bytes_done FROM sharddb.jobs").await;
    require(done < all * 6 / 5, format!("{done} bytes were read for {all}"))?;
    check(&mut session).await
}

/// The node pauses between batches, and DDL on the table revokes its lease meanwhile. The job's next run ends the build.
pub(super) async fn builder_loses_its_lease_beside_writers(script: Script) -> Verdict {
    let mut session = table(&script, 2_000, 32).await;
    let mut building = start(&script, CONCURRENTLY).await;
    until_job(&script, &mut session, "progress BETWEEN 0.01 AND 0.5", 1).await;
    session.run("UPDATE t SET v = md5(v) WHERE id % 2 = 0").await.expect("a writer");
    script.sleep(20).await;

    script.cluster.pause(NodeId(PROXY));
    session.run("ALTER TABLE t ADD w int").await.expect("a column");
    script.cluster.resume(NodeId(PROXY));
    script.sleep(20_000).await;

    let outcome = building.try_recv();
    require(matches!(outcome, Ok(Some(Ok(())))), format!("the build gives {outcome:?}"))?;
    check(&mut session).await
}

/// Rows change after the build has sorted their entries, and before it writes those.
pub(super) async fn writers_behind_the_snapshot(script: Script) -> Verdict {
    change_sorted_rows(script, CONCURRENTLY).await
}

/// The session sorts the entries of an expression by itself.
pub(super) async fn writers_behind_the_sort_of_an_expression(script: Script) -> Verdict {
    change_sorted_rows(script, "CREATE INDEX CONCURRENTLY t_v ON t (upper(v))").await
}

async fn change_sorted_rows(script: Script, build: &'static str) -> Verdict {
    let mut session = table(&script, 2_000, 32).await;
    let building = start(&script, build).await;
    until_job(&script, &mut session, "progress BETWEEN 0.01 AND 0.9", 1).await;

    session.run("DELETE FROM t WHERE id % 20 = 0").await.expect("a writer");
    session.run("UPDATE t SET v = md5(v) WHERE id % 20 = 1").await.expect("a writer");
    building
        .await
        .expect("an outcome")
        .map_err(|error| format!("the build has failed: {error}"))?;
    check(&mut session).await
}

/// A row takes the unique key of an old one, and is gone again before the build gets there.
pub(super) async fn passing_duplicate(script: Script) -> Verdict {
    pass_duplicate(script, "CREATE UNIQUE INDEX CONCURRENTLY t_v ON t (v)").await
}

pub(super) async fn passing_duplicate_of_an_expression(script: Script) -> Verdict {
    pass_duplicate(script, "CREATE UNIQUE INDEX CONCURRENTLY t_v ON t (upper(v))").await
}

async fn pass_duplicate(script: Script, build: &'static str) -> Verdict {
    let mut session = table(&script, 2_000, 32).await;
    let building = start(&script, build).await;
    until_job(&script, &mut session, "progress BETWEEN 0.01 AND 0.5", 1).await;

    session.run("INSERT INTO t SELECT 0, max(v) FROM t").await.expect("a writer");
    session.run("DELETE FROM t WHERE id = 0").await.expect("a writer");
    building
        .await
        .expect("an outcome")
        .map_err(|error| format!("the build has failed: {error}"))?;
    check(&mut session).await
}

/// A row takes the unique key of an old one before the build gets there, and stays.
pub(super) async fn lasting_duplicate(script: Script) -> Verdict {
    let mut session = table(&script, 2_000, 32).await;
    let building = start(&script, "CREATE UNIQUE INDEX CONCURRENTLY t_v ON t (upper(v))").await;
    until_job(&script, &mut session, "progress BETWEEN 0.01 AND 0.5", 1).await;

    session.run("INSERT INTO t SELECT 0, max(v) FROM t").await.expect("a writer");
    let built = building.await.expect("an outcome");
    let is_refused = built.is_err_and(|error| error.code == sqlstate::UNIQUE_VIOLATION);
    require(is_refused && number(&mut session, IS_VALID).await == 0, "a duplicate has passed")
}

/// The client waits through a pause, and hears of a cancellation. What ends a statement ends its job.
pub(super) async fn orders_for_a_build(script: Script) -> Verdict {
    let (mut session, mut writer) = (table(&script, 10, 32).await, script.connect(3).await);
    let order = |name| {
        format!(
            "DO 'BEGIN PERFORM sharddb.{name}_job(job_id) FROM sharddb.jobs WHERE finished IS NULL; END'"
        )
    };
    writer.run("BEGIN; INSERT INTO t VALUES (11, 'a')").await.expect("a writer");
    let building = start(&script, CONCURRENTLY).await;
    script.sleep(1_000).await;
    session.run(&order("cancel")).await.expect("an order");
    require(
        building.await.expect("an end").is_err_and(|error| error.code == sqlstate::QUERY_CANCELED),
        "no cancellation",
    )?;

    for (timeout, state) in [("statement_timeout", "cancelled"), ("lock_timeout", "failed")] {
        session.run(&format!("SET {timeout} = '1s'")).await.expect("a setting");
        session.run("REINDEX INDEX CONCURRENTLY t_v").await.expect_err("a timeout");
        session.run("RESET ALL").await.expect("a setting");
        until_job(
            &script,
            &mut session,
            &format!("state = '{state}' AND description = 'REINDEX postgres.public.t_v'"),
            100,
        )
        .await;
    }

    let building = start(&script, "REINDEX INDEX CONCURRENTLY t_v").await;
    script.sleep(1_000).await;
    session.run(&order("pause")).await.expect("an order");
    writer.run("COMMIT").await.expect("a commit");
    script.sleep(3_000).await;
    require(number(&mut session, IS_VALID).await == 0, "a stopped job has gone on")?;
    session.run(&order("resume")).await.expect("an order");
    building.await.expect("an end").map_err(|error| format!("the build has failed: {error}"))?;
    check(&mut session).await
}
