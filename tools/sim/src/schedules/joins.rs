//! Schedules for parallel joins: what their tasks see, and what becomes of them when nodes fail and ranges change.

use super::script::{PROXY, Script, Verdict, require};
use crate::workload::statements::connection::Connection;
use crate::workload::statements::joins::{KEYS, PARALLEL, TABLES, charge, queries};
use base::NodeId;
use executor::parallel::Worker;
use futures::future::join;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use types::sqlstate;

/// All its pairs have one key, so one task gives them, in several pages. Its reader takes five seconds.
const SLOW: &str = "SELECT a.owner, a.n, b.owner, b.n, pg_sleep(0.001) FROM line a JOIN line b ON a.amount = b.amount";
const PAIRS: usize = 72 * 72;

const SUM: &str = "SELECT sum(amount) FROM invoice JOIN line ON id = invoice";

async fn session(script: &Script, node: u64) -> Connection {
    let mut session = script.connect(node).await;
    session.run(PARALLEL).await.expect("settings");
    session
}

async fn set_up(script: &Script) -> Connection {
    let mut session = session(script, PROXY).await;
    session.run(TABLES).await.expect("tables");
    script.sleep(2_000).await;
    session
}

fn worker(script: &Script, node: NodeId) -> Arc<Worker> {
    script.cluster.life(node).expect("a running node").node.joins.clone()
}

fn open_joins(script: &Script) -> usize {
    script.cluster.alive().into_iter().map(|node| worker(script, node).open_joins()).sum()
}

pub(super) async fn commit_behind_the_snapshot(script: Script) -> Verdict {
    let mut reader = set_up(&script).await;
    reader
        .run("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT FROM region")
        .await
        .expect("a snapshot");
    session(&script, 1).await.run(&charge(5)).await.expect("a commit");
    let found = reader.rows(SUM).await;
    require(found == Ok(vec![vec![72]]), format!("the old snapshot gives {found:?}"))
}

pub(super) async fn own_writes(script: Script) -> Verdict {
    let mut session = set_up(&script).await;
    session.run("BEGIN; DELETE FROM invoice WHERE id = 5").await.expect("a write");
    let found = session.rows(SUM).await;
    require(found == Ok(vec![vec![69]]), format!("the writer finds {found:?}"))
}

pub(super) async fn write_skew(script: Script) -> Verdict {
    let mut sessions = [set_up(&script).await, session(&script, 1).await];
    for (id, session) in (1..).zip(&mut sessions) {
        let write = format!("UPDATE line SET amount = 0 WHERE invoice = {id} AND n = 1");
        session
            .run(&format!("BEGIN ISOLATION LEVEL SERIALIZABLE; {SUM}; {write}"))
            .await
            .expect("a write");
    }
    sessions[0].run("COMMIT").await.expect("the first commit");
    let second = sessions[1].run("COMMIT").await.map_err(|error| error.code);
    require(
        second == Err(sqlstate::T_R_SERIALIZATION_FAILURE),
        format!("the second commit: {second:?}"),
    )
}

/// The node of a task restarts when some of its rows have reached the client, and so does one that holds its input.
pub(super) async fn restart_between_pages(script: Script) -> Verdict {
    let expected = set_up(&script).await.rows(SLOW).await.expect("a calm run");
    let has_joined =
        |node: &NodeId| worker(&script, *node).counts.joined_rows.load(Ordering::Relaxed) > 0;
    let victim = script.cluster.ids().into_iter().find(has_joined).expect("a task");
    assert_eq!(expected.len(), PAIRS);

    let mut session = session(&script, if victim.0 == 3 { 2 } else { 3 }).await;
    // Elsewhere the session would hide a failure by running the statement again.
    session
        .run("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT FROM region")
        .await
        .expect("a snapshot");
    let restart = async {
        script.sleep(700).await;
        for node in [victim, NodeId(1)] {
            script.cluster.crash(node);
            script.cluster.restart(node);
        }
    };
    let (found, ()) = join(session.rows(SLOW), restart).await;
    assert!(session.take_join_counts()[1] > 0, "the task runs again");
    require(found.as_ref() == Ok(&expected), format!("{:?} rows", found.map(|rows| rows.len())))
}

/// A split, a new leader or a crash, at several moments of each kind of join.
pub(super) async fn faults_at_each_moment(script: Script) -> Verdict {
    let (mut reader, mut admin) = (set_up(&script).await, session(&script, PROXY).await);
    let world = &script.cluster.executor;
    for step in 0..6 {
        let (query, expected) = queries(KEYS[step % 2])[step / 3].clone();
        let begun = world.now();
        reader.run(&query).await.expect("a calm run");
        let (time, node) = (Duration::from_nanos(world.now() - begun), 1 + step as u64 / 2);

        let fault = async {
            world.sleep(world.between(time / 3, time * 2 / 3)).await;
            match step % 3 {
                0 => admin
                    .run(&format!("SELECT sharddb.split_table('line', {})", 2 + step))
                    .await
                    .expect("a split"),
                1 => drop(script.transfer(1, node).await),
                _ => script.cluster.crash(NodeId(node)),
            }
        };
        let (found, ()) = join(reader.rows(&query), fault).await;
        let mut found = found.map_err(|error| format!("step {step}: {}", error.message))?;
        found.sort();
        require(found == expected, format!("step {step}: {query} gives {found:?}"))?;
        script.cluster.heal();
        script.sleep(4_000).await;
    }
    Ok(())
}

/// Neither a cancelled statement nor a dead gateway leaves anything, and a slow reader loses nothing.
pub(super) async fn abandoned_joins_end(script: Script) -> Verdict {
    let mut session = set_up(&script).await;
    let slower = session.rows(&SLOW.replace("0.001", "0.003")).await.map(|rows| rows.len());
    require(
        slower == Ok(PAIRS) && session.take_join_counts()[1] == 0,
        "a slow reader has lost its task",
    )?;

    session.run("SET statement_timeout = 700").await.expect("a setting");
    session.run(SLOW).await.expect_err("a timeout");
    script.sleep(200).await;
    require(open_joins(&script) == 0, "a cancelled join stays open")?;

    session.run("RESET statement_timeout").await.expect("a setting");
    let owner = script.cluster.life(NodeId(PROXY)).expect("a running node").owner;
    script.cluster.executor.spawn(owner, Box::pin(async move { drop(session.run(SLOW).await) }));
    script.sleep(700).await;
    script.cluster.crash(NodeId(PROXY));
    script.sleep(200).await;
    assert!(open_joins(&script) > 0, "the join is under way");
    script.sleep(13_000).await;
    require(open_joins(&script) == 0, "the join of a dead gateway stays open")
}
