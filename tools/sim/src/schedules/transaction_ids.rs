//! Schedules for transaction ids and their outcomes.

use super::script::{PROXY, Script, Verdict, require};
use crate::trap::{Moment, Step};
use crate::workload::statements::connection::Connection;
use base::NodeId;
use futures::future::{join, select};
use std::pin::pin;

async fn number(session: &mut Connection, query: &str) -> i64 {
    session.rows(query).await.expect(query).concat()[0]
}

/// 1 for "committed", 0 for "aborted", and otherwise -1.
async fn status(session: &mut Connection, id: i64) -> i64 {
    let word = format!("txid_status({id})");
    let query =
        format!("SELECT CASE {word} WHEN 'committed' THEN 1 WHEN 'aborted' THEN 0 ELSE -1 END");
    number(session, &query).await
}

/// The coordinator dies during a commit, whose request arrives only after another node has told its outcome.
pub(super) async fn outcome_is_never_taken_back(script: Script) -> Verdict {
    let mut other = script.connect(2).await;
    other.run("CREATE TABLE t (id int8 PRIMARY KEY)").await.expect("a table");

    for moment in Moment::ALL {
        let mut session = script.connect(PROXY).await;
        session.run("BEGIN; INSERT INTO t VALUES (txid_current())").await.expect("a row");
        let id = number(&mut session, "SELECT txid_current()").await;

        let traps = select(script.trap(Step::OnePhase, moment), script.trap(Step::Staging, moment));
        let mut commit = pin!(session.run("COMMIT"));
        let catch = select(commit.as_mut(), traps).await;
        script.cluster.crash(NodeId(PROXY));
        script.cluster.restart(NodeId(PROXY));
        script.connect(PROXY).await;

        let told = status(&mut other, id).await;
        drop(catch);
        script.sleep(5_000).await;
        let rows = number(&mut other, &format!("SELECT count(*) FROM t WHERE id = {id}")).await;
        let later = status(&mut script.connect(3).await, id).await;
        require([told, later] == [rows; 2], format!("told {told} and {later} of {rows} rows"))?;
    }
    Ok(())
}

/// Minutes pass, and each node that may lead meta restarts.
pub(super) async fn ids_count_transactions(script: Script) -> Verdict {
    const ID: &str = "SELECT txid_current()";
    let mut session = script.connect(PROXY).await;
    let first = number(&mut session, ID).await;
    script.sleep(100_000).await;
    let mut last = number(&mut session, ID).await;
    require(last - first == 2, format!("{} ids have passed in an idle cluster", last - first))?;

    for node in [1, 2, 3].map(NodeId) {
        script.cluster.crash(node);
        script.sleep(10_000).await;
        script.cluster.restart(node);
        script.connect(node.0).await;
        let id = number(&mut session, ID).await;
        require(id > last, "a new leader of meta goes back")?;
        last = id;
    }

    // The records of old transactions go, and no others.
    let client = script.client(2);
    client.remove_outcomes_below(last as u64).await.expect("a removal");
    let now = client.now().await.expect("a draw");
    for (id, outcome) in [(first, None), (last, Some(true))] {
        let found = client.recorded_outcome(id as u64, now).await.expect("a read");
        require(found == outcome, format!("the record of {id} is {found:?}"))?;
    }
    Ok(())
}

const OUTBOX: &str = "CREATE TABLE outbox (id int8 PRIMARY KEY)";
const EVENT: &str = "INSERT INTO outbox VALUES (txid_current())";

/// A node commits after a snapshot, and has forgotten that when the snapshot asks it.
pub(super) async fn later_commit_of_a_dead_node_is_hidden(script: Script) -> Verdict {
    let mut reader = script.connect(2).await;
    reader.run(OUTBOX).await.expect("a table");

    for restarts in [true, false] {
        let mut writer = script.connect(PROXY).await;
        writer.run(&format!("BEGIN; {EVENT}")).await.expect("a row");
        let id = number(&mut writer, "SELECT txid_current()").await;
        reader.run("BEGIN ISOLATION LEVEL REPEATABLE READ; TABLE outbox").await.expect("a read");
        writer.run("COMMIT").await.expect("a commit");

        script.cluster.crash(NodeId(PROXY));
        if restarts {
            script.cluster.restart(NodeId(PROXY));
        }
        script.sleep(15_000).await;
        let shows = format!("SELECT txid_visible_in_snapshot({id}, txid_current_snapshot())::int");
        require(number(&mut reader, &shows).await == 0, "a snapshot shows a later commit")?;
        reader.run("COMMIT").await.expect("an end");
        require(number(&mut reader, &shows).await == 1, "a snapshot hides an earlier commit")?;
    }
    Ok(())
}

/// The reader of an outbox has passed the ids of a paused node, which then goes on.
pub(super) async fn nothing_commits_below_xmin(script: Script) -> Verdict {
    let mut reader = script.connect(2).await;
    reader.run(OUTBOX).await.expect("a table");
    let (mut early, mut late) = (script.connect(PROXY).await, script.connect(PROXY).await);
    early.run(&format!("BEGIN; {EVENT}")).await.expect("a row");
    late.run("BEGIN; SELECT txid_current()").await.expect("an id");

    script.cluster.pause(NodeId(PROXY));
    let xmin = number(&mut reader, "SELECT txid_snapshot_xmin(txid_current_snapshot())").await;
    script.cluster.resume(NodeId(PROXY));
    script.sleep(5_000).await;
    _ = early.run("COMMIT").await;
    _ = late.run(&format!("{EVENT}; COMMIT")).await;

    let passed =
        number(&mut reader, &format!("SELECT count(*) FROM outbox WHERE id < {xmin}")).await;
    require(passed == 0, format!("{passed} rows have appeared below xmin"))
}

/// A session asks for the status of the id that its neighbour is drawing.
pub(super) async fn status_spares_an_id_on_its_way(script: Script) -> Verdict {
    let (mut writer, mut asker) = (script.connect(PROXY).await, script.connect(PROXY).await);
    writer.run(OUTBOX).await.expect("a table");

    for _ in 0..100 {
        let next = number(&mut writer, "SELECT txid_current()").await + 2;
        let ask = format!(
            "DO 'BEGIN PERFORM txid_status({next}); EXCEPTION WHEN invalid_parameter_value THEN END'"
        );
        let (drawn, asked) =
            join(writer.run("BEGIN; SELECT txid_current()"), asker.run(&ask)).await;
        drawn.and(asked).expect("an id and its status");
        let ended = writer.run(&format!("{EVENT}; COMMIT")).await;
        require(ended.is_ok(), format!("the writer has failed: {ended:?}"))?;
    }
    Ok(())
}
