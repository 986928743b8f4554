//! A standby that replays the backup of a primary. The primary runs first, in a world of its own.

use super::script::{PROXY, Script, Verdict, require};
use crate::scenario::Scenario;
use crate::workload::statements::connection::Connection;
use base::NodeId;
use bytes::Bytes;

const ROUNDS: usize = 10;

/// Both numbers are that of the round.
const STATE: &str = "SELECT (SELECT count(*) FROM parts), (SELECT n FROM total)";

/// All files of a backup, in an order in which they may appear.
type Files = Vec<(String, Bytes)>;

/// The backup after each round, which adds a partition with a row.
fn history() -> Vec<Files> {
    let primary = Script::start(1, Scenario::Schema);
    let script = primary.clone();
    let history = primary.block_on(async move {
        let (mut session, mut history) = (script.connect(1).await, Vec::new());
        let mut change = "CREATE TABLE parts (n int) PARTITION BY LIST (n); CREATE TABLE total AS SELECT 0 n".to_owned();

        for next in 1..=ROUNDS + 1 {
            session.run(&change).await.expect("a change");
            session.run("SELECT sharddb.backup('')").await.expect("a backup");
            history.push(files(&script).await);
            change = format!(
                "CREATE TABLE p{next} PARTITION OF parts FOR VALUES IN ({next}); INSERT INTO parts VALUES ({next}); UPDATE total SET n = {next}"
            );
        }
        history
    });
    primary.cluster.end();
    history
}

async fn files(script: &Script) -> Files {
    let (store, mut files) = (script.cluster.backup_store(), Files::new());
    for prefix in ["HEADER", "data", "layers", "LATEST"] {
        for file in store.list(prefix).await.expect("a list") {
            let content = store.get(&file.name).await.expect("a read");
            files.extend(content.map(|content| (file.name, content)));
        }
    }
    files
}

async fn deliver(script: &Script, files: &Files) {
    for (name, content) in files {
        script.cluster.backup_store().put(name, content.clone()).await.expect("a write");
    }
}

/// The proxy gets the job. Answers a session of node 1.
async fn follow(script: &Script, files: &Files) -> Connection {
    deliver(script, files).await;
    script.connect(PROXY).await.run("SELECT sharddb.follow_backup('')").await.expect("a standby");
    script.connect(1).await
}

async fn read_until(session: &mut Connection, round: usize) -> Verdict {
    loop {
        let state = session.rows(STATE).await.expect("a read").concat();
        require(state[0] == state[1], format!("the primary never had {state:?}"))?;
        if state[0] == round as i64 {
            return Ok(());
        }
    }
}

pub(super) fn readers_beside_replayed_ddl(script: Script) -> impl Future<Output = Verdict> {
    let history = history();
    async move {
        let mut session = follow(&script, &history[0]).await;
        for (round, files) in history.iter().enumerate() {
            deliver(&script, files).await;
            if round == ROUNDS - 1 {
                script.cluster.crash(NodeId(PROXY));
            }
            read_until(&mut session, round).await?;
        }
        Ok(())
    }
}

/// The job's node sleeps through the promotion, with layers left to replay.
pub(super) fn promotion_beside_a_paused_step(script: Script) -> impl Future<Output = Verdict> {
    let history = history();
    async move {
        let mut session = follow(&script, &history[0]).await;
        script.cluster.pause(NodeId(PROXY));
        let promote = "SELECT count(sharddb.promote(catch_up => false))";
        session.run(promote).await.expect("a promotion");
        session.run("UPDATE total SET n = -1").await.expect("a write");

        deliver(&script, &history[ROUNDS]).await;
        script.cluster.resume(NodeId(PROXY));
        script.sleep(10_000).await;
        let state = session.rows(STATE).await.expect("a read").concat();
        require(state == [0, -1], format!("the replay went on after the promotion: {state:?}"))
    }
}
