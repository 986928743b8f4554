//! Schedules for temporary tables: the copies that transactions make of them, and their OIDs.

use super::script::{PROXY, Script, Verdict, require};
use crate::trap::{Catch, Moment, Step};
use crate::workload::statements::connection::Connection;
use base::NodeId;
use base::meta_api::IdKind;
use futures::future::{Either, select};

const BY_ROWS: &str = "SELECT sum(n) FROM t WHERE id + n > 0";
const BY_INDEX: &str = "SELECT sum(n) FROM t WHERE n BETWEEN 1 AND 99";

/// More reads than a transaction makes without a copy.
const READS: usize = 4;

async fn session(script: &Script) -> Connection {
    let mut session = script.connect(PROXY).await;
    let table =
        "CREATE TEMP TABLE t (id int PRIMARY KEY, n int UNIQUE); INSERT INTO t VALUES (1, 1)";
    session.run(table).await.expect("a table");

    // The commits of the node's start are settled by then.
    script.sleep(5_000).await;
    session.run("UPDATE t SET n = 1").await.expect("a commit");
    session
}

async fn require_sum(session: &mut Connection, queries: &[&str], sum: i64) -> Verdict {
    for query in queries.repeat(READS) {
        let found = session.rows(query).await;
        require(found == Ok(vec![vec![sum]]), format!("{query}: {found:?}, not {sum}"))?;
    }
    Ok(())
}

/// An INSERT that adds 10 is dropped while its commit is in the network, which leaves the outcome unknown.
async fn leave_a_commit(script: &Script, session: &mut Connection) -> Catch {
    let trap = script.trap(Step::OnePhase, Moment::Delayed);
    let insert = Box::pin(session.run("INSERT INTO t VALUES (2, 10)"));
    assert!(matches!(select(insert, Box::pin(script.sleep(300))).await, Either::Right(_)));
    trap.await.expect("the commit")
}

pub(super) async fn commit_after_the_copy(script: Script) -> Verdict {
    let mut session = session(&script).await;
    let late = leave_a_commit(&script, &mut session).await;
    session.run("BEGIN").await.expect("a block");
    require_sum(&mut session, &[BY_ROWS], 1).await?;

    drop(late);
    script.sleep(500).await;
    require_sum(&mut session, &[BY_INDEX, BY_ROWS], 11).await
}

pub(super) async fn commit_between_snapshot_and_copy(script: Script) -> Verdict {
    let mut session = session(&script).await;
    let late = leave_a_commit(&script, &mut session).await;
    session.run("BEGIN ISOLATION LEVEL REPEATABLE READ; TABLE t").await.expect("a snapshot");

    drop(late);
    script.sleep(5_000).await;
    require_sum(&mut session, &[BY_INDEX, BY_ROWS], 1).await
}

/// Each node stops in turn, under a transaction that has copies and writes, and then spills.
pub(super) async fn copies_outlive_their_leader(script: Script) -> Verdict {
    let (mut session, both) = (session(&script).await, [BY_INDEX, BY_ROWS]);
    for (node, sum) in (1..=3).map(NodeId).zip([1, 3, 5]) {
        session
            .run("BEGIN; UPDATE t SET n = n + 1; SAVEPOINT s; DELETE FROM t")
            .await
            .expect("writes");
        require_sum(&mut session, &both, 0).await?;

        script.cluster.pause(node);
        script.sleep(4_000).await;
        session.run("ROLLBACK TO s").await.expect("a rollback");
        require_sum(&mut session, &both, sum + 1).await?;
        script.cluster.resume(node);

        let spill = "SET LOCAL sharddb.transaction_spill_bytes = 1; UPDATE t SET n = n + 1";
        for statement in [spill, "COMMIT"] {
            session.run(statement).await.expect(statement);
            require_sum(&mut session, &both, sum + 2).await?;
        }
    }
    Ok(())
}

/// With a commit for each table, the sweeper would fall behind a busy session.
pub(super) async fn dropped_tables_share_commits(script: Script) -> Verdict {
    const TABLES: u64 = 60;
    let (mut session, client) = (script.connect(1).await, script.client(1));
    let tables: Vec<String> = (0..TABLES)
        .map(|at| format!("CREATE TEMP TABLE t{at} (n int); INSERT INTO t{at} VALUES (1)"))
        .collect();
    session.run(&tables.join(";")).await.expect("tables");
    script.sleep(30_000).await;
    session.run("DISCARD TEMP").await.expect("drops");

    let entries = || -> u64 {
        let cluster = &script.cluster;
        let nodes = cluster.ids().into_iter().filter_map(|id| cluster.network.endpoint(id));
        nodes.flat_map(|endpoint| endpoint.node.store.ranges()).map(|range| range.writes).sum()
    };
    let now = client.now().await.expect("a timestamp");
    let dropped = catalog::garbage::list(&client, now).await.expect("notes");
    let mut spans: Vec<_> = dropped.iter().map(catalog::Garbage::span).collect();
    spans.sort_by(|a, b| a.start.cmp(&b.start));
    let rows = script.begin(1).probe(spans.clone()).await.expect("rows").len();
    require(rows as u64 == TABLES, format!("{rows} rows before the sweep"))?;

    let before = entries();
    script.sleep(15_000).await;
    let (entries, rows) =
        (entries() - before, script.begin(1).probe(spans).await.expect("rows").len());
    require(rows == 0 && entries < TABLES / 2, format!("{rows} rows after {entries} entries"))
}

pub(super) async fn oids_run_out(script: Script) -> Verdict {
    let mut session = script.connect(1).await;
    session.run("CREATE TABLE kept (id int)").await.expect("a table");
    script.client(1).next_ids(IdKind::Oid, 1 << 32).await.expect("all OIDs");

    // The node has the rest of a block.
    let error = loop {
        if let Err(error) = session.run("CREATE TEMP TABLE t (id serial); DROP TABLE t").await {
            break error;
        }
    };
    require(error.code == types::sqlstate::PROGRAM_LIMIT_EXCEEDED, error.to_string())?;
    let rest = session.run("INSERT INTO kept VALUES (1); DROP TABLE kept").await;
    rest.map_err(|error| format!("a statement that needs no OID: {error}"))
}

/// Makes and drops tables in several ways. Each has to begin empty, with a new sequence and its own row type.
async fn churn(session: &mut Connection, tables: i64, column: &str) -> Verdict {
    let create = format!("BEGIN; CREATE TEMP TABLE c (id serial PRIMARY KEY, {column} int UNIQUE)");
    let insert = format!("INSERT INTO c ({column}) VALUES (10), (20)");
    let query = format!("SELECT sum(id + (to_jsonb(c) ->> '{column}')::int) FROM c");
    let endings = [
        "COMMIT; DROP TABLE c",
        "DROP TABLE c; COMMIT",
        "ROLLBACK",
        "COMMIT; TRUNCATE c; CREATE TEMP TABLE d AS SELECT 1; DROP TABLE c, d",
        "SAVEPOINT s; DROP TABLE c, t; ROLLBACK TO s; COMMIT; DROP TABLE c",
    ];

    for (_, ending) in (0..tables).zip(endings.into_iter().cycle()) {
        for (text, expected) in
            [(&*create, None), (&*insert, None), (&*query, Some(33)), (ending, None)]
        {
            let found = session.rows(text).await.map_err(|error| format!("{text}: {error}"))?;
            require(expected.is_none_or(|sum| found == [[sum]]), format!("{text}: {found:?}"))?;
        }
    }
    Ok(())
}

/// Temporary tables go on without fresh OIDs, beside one that stays, while each node stops in turn.
pub(super) async fn oids_are_reused(script: Script) -> Verdict {
    let client = script.client(1);
    client.next_ids(IdKind::Oid, 1 << 20).await.expect("many OIDs");
    let mut session = session(&script).await;
    session
        .run("SELECT sharddb.set_setting('gc.retention_ms', '1s') IS NULL")
        .await
        .expect("a setting");
    churn(&mut session, 70, "first").await?;
    client.next_ids(IdKind::Oid, 1 << 32).await.expect("all OIDs");

    for node in 1..=3 {
        script.cluster.pause(NodeId(node));
        script.sleep(4_000).await;
        script.cluster.resume(NodeId(node));
        script.sleep(60_000).await;
        churn(&mut session, 30, &format!("column_{node}")).await?;
    }
    require_sum(&mut session, &[BY_INDEX, BY_ROWS], 1).await
}
