//! The scheduler of `pg_cron` changes nodes.

use super::script::{Script, Verdict, require};
use base::NodeId;

/// Asks some node that is up, with as many attempts as that takes.
async fn numbers(script: &Script, query: &str) -> Vec<i64> {
    loop {
        let mut session = script.connect(script.cluster.answering()[0].0).await;
        match session.rows(query).await {
            Ok(rows) if !rows.is_empty() => return rows.concat(),
            _ => script.sleep(300).await,
        }
    }
}

async fn schedule(script: &Script, command: &str) {
    let mut session = script.connect(1).await;
    session.run("CREATE EXTENSION pg_cron; CREATE TABLE runs (at timestamptz)").await.expect("DDL");
    session.run(&format!("SELECT cron.schedule('* * * * *', '{command}')")).await.expect("a job");
}

async fn scheduler(script: &Script) -> NodeId {
    NodeId(numbers(script, "SELECT node_id FROM sharddb.jobs").await[0] as u64)
}

/// Its node dies just before a run is due, and the next one just after.
pub(super) async fn each_minute_once_through_faults(script: Script) -> Verdict {
    schedule(&script, "INSERT INTO runs VALUES (now())").await;
    numbers(&script, "SELECT 1 FROM runs").await;
    for pause in [58_000, 45_000] {
        script.sleep(pause).await;
        let node = scheduler(&script).await;
        script.cluster.crash(node);
        script.sleep(20_000).await;
        script.cluster.restart(node);
    }

    let counts = "SELECT count(*), (SELECT count(*) FROM runs) FROM cron.job_run_details";
    let counts = numbers(&script, counts).await;
    require(counts == [3, 3], format!("three minutes had {counts:?} starts and commits"))
}

/// Its node is paused in the middle of a run, which must not commit once it is recorded as failed.
pub(super) async fn run_outlives_its_scheduler(script: Script) -> Verdict {
    schedule(&script, "SELECT pg_sleep(3); INSERT INTO runs VALUES (now())").await;
    numbers(&script, "SELECT 1 FROM cron.job_run_details").await;
    let node = scheduler(&script).await;
    script.cluster.pause(node);
    numbers(&script, "SELECT 1 FROM cron.job_run_details WHERE status = 'failed'").await;

    script.cluster.resume(node);
    script.sleep(10_000).await;
    let counts = "SELECT count(*), (SELECT count(*) FROM runs) FROM cron.job_run_details";
    let counts = numbers(&script, counts).await;
    require(counts == [1, 0], format!("a lost run had {counts:?} starts and commits"))
}
