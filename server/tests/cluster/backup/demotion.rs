//! Two sites have one primary.

use super::url_of;
use crate::common::{Cluster, eventually, json_of, rows, succeeds, value};
use crate::past::{failure, go_to, run};
use serde_json::Value;
use tokio_postgres::Client;

const WORK: &str = "CREATE EXTENSION pg_cron; CREATE TABLE runs (at timestamptz) WITH (expire_column = at, expire_after = '1 day');
    SELECT cron.schedule('1 second', 'INSERT INTO runs VALUES (now())')";
const WRITE: &str = "INSERT INTO runs VALUES (NULL)";

async fn has_jobs(client: &Client, kinds: &str) {
    let active =
        "SELECT string_agg(kind, ',' ORDER BY kind) FROM sharddb.jobs WHERE finished IS NULL";
    eventually(kinds, async || value(client, active).await == kinds).await;
}

/// What `sharddb status` says of the jobs, once the cluster has this role.
async fn with_role(cluster: &Cluster, role: &str) -> Value {
    let status = || json_of(&["status", "--join", &cluster.rpc_address(0)]).1["jobs"].clone();
    eventually(role, async || status()["role"] == role).await;
    status()
}

fn promote(standby: &Cluster, options: &[&str]) -> Value {
    let (is_promoted, said) =
        json_of(&[&["standby", "promote", "--url", &standby.url(0)][..], options].concat());
    assert!(is_promoted);
    said
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_running_primary_turns_read_only_unless_the_promotion_is_a_trial() {
    let (first, second, trial) =
        tokio::join!(Cluster::start(3), Cluster::start(1), Cluster::start(1));
    let dir = tempfile::tempdir().expect("a folder");
    let (place, primary, late) = (url_of(dir.path()), first.client(0).await, first.client(2).await);
    run(&primary, WORK).await;
    succeeds(&["backup", "create", &place, "--continuous", "--url", &first.url(1)]);
    succeeds(&["standby", "start", &place, "--url", &trial.url(0)]);
    succeeds(&["standby", "start", &place, "--url", &second.url(0)]);
    eventually("a lag", async || with_role(&second, "standby").await["lag_seconds"].is_number())
        .await;

    promote(&trial, &["--trial"]);
    assert!(!dir.path().join("PROMOTED").exists());
    has_jobs(&primary, "backup,cron,row expiry").await;

    run(&late, &format!("BEGIN; {WRITE}")).await;
    let moment = promote(&second, &[])["as_of"].clone();
    has_jobs(&primary, "backup,demotion").await;
    for node in 0..3 {
        let client = first.client(node).await;
        let is_read_only = "SELECT pg_is_in_recovery() AND current_setting('in_hot_standby')::bool";
        eventually(is_read_only, async || value(&client, is_read_only).await == "t").await;
        assert_eq!(failure(&client, WRITE).await, "25006");
    }
    assert_eq!(failure(&late, "COMMIT").await, "25006");
    assert_eq!(failure(&primary, "SELECT sharddb.promote()").await, "55000");
    assert_eq!(rows(&primary, "SELECT pg_last_wal_replay_lsn()").await, [["NULL"]]);
    assert_eq!(with_role(&first, "demoted").await["as_of"], moment);
    assert_eq!(json_of(&["standby", "status", "--url", &first.url(0)]).1["state"], "demoted");
    assert!(succeeds(&["backup", "verify", &place]).contains("a standby has taken over"));

    // The promotion was a mistake. A backup looks for the mark first.
    run(&primary, "SELECT sharddb.cancel_job(job_id) FROM sharddb.jobs WHERE kind = 'demotion'")
        .await;
    has_jobs(&primary, "backup,cron,row expiry").await;
    run(&primary, &format!("SELECT sharddb.backup('{place}')")).await;
    run(&primary, WRITE).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_primary_that_returns_with_its_place_takes_no_write_and_keeps_its_history() {
    let (mut first, second) = tokio::join!(Cluster::start(1), Cluster::start(1));
    let dir = tempfile::tempdir().expect("a folder");
    let [folder, away] = ["a", "b"].map(|name| dir.path().join(name));
    let (place, standby) = (url_of(&folder), second.client(0).await);
    run(&first.client(0).await, WORK).await;
    run(&first.client(0).await, "SELECT sharddb.set_setting('gc.retention_ms', '0')").await;
    succeeds(&["backup", "create", &place, "--continuous", "--url", &first.url(0)]);
    first.kill(0);
    run(&standby, &format!("SELECT sharddb.follow_backup('{place}')")).await;
    let arrived = rows(&standby, "SELECT at FROM runs ORDER BY 1").await;

    std::fs::rename(&folder, &away).expect("moves");
    let said = promote(&second, &["--no-catch-up"]);
    let warnings = said["warnings"].to_string();
    assert!(warnings.contains("has not been told") && !warnings.contains("still"), "{warnings}");
    std::fs::rename(&away, &folder).expect("moves");
    has_jobs(&standby, "cron,row expiry").await;

    let returned = value(&standby, "SELECT now()").await;
    first.restart(0);
    let old = first.client(0).await;
    assert_eq!(failure(&old, WRITE).await, "25006");
    has_jobs(&old, "backup,demotion").await;

    // Its backup no longer holds the history back.
    let has_gone_on = format!(
        "SELECT as_of > '{returned}'::timestamptz + '5 s' FROM sharddb.jobs WHERE kind = 'backup'"
    );
    eventually(&has_gone_on, async || value(&old, &has_gone_on).await == "t").await;
    assert_eq!(
        value(&old, &format!("SELECT count(*) FROM runs WHERE at > '{returned}'")).await,
        "0"
    );
    go_to(&old, said["as_of"].as_str().expect("a moment")).await;
    assert_eq!(rows(&old, "SELECT at FROM runs ORDER BY 1").await, arrived);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_promotion_warns_of_a_primary_that_still_writes() {
    let (first, second) = tokio::join!(Cluster::start(1), Cluster::start(1));
    let dir = tempfile::tempdir().expect("a folder");
    let (place, primary) = (url_of(dir.path()), first.client(0).await);
    let backup = format!("SELECT sharddb.backup('{place}')");
    run(&primary, &backup).await;
    succeeds(&["standby", "start", &place, "--url", &second.url(0)]);
    run(&second.client(0).await, "SELECT pg_wal_replay_pause()").await;
    run(&primary, &backup).await;

    let warnings = promote(&second, &["--no-catch-up"])["warnings"].to_string();
    assert!(warnings.contains("the old primary is still running"), "{warnings}");

    // Without a continuous backup, the next call finds the mark.
    eventually("the mark", async || dir.path().join("PROMOTED").exists()).await;
    run(&primary, &backup).await;
    assert_eq!(failure(&primary, "CREATE TABLE t ()").await, "25006");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_subscription_goes_over_to_the_promoted_standby_with_all_changes() {
    let (first, second, source) =
        tokio::join!(Cluster::start(1), Cluster::start(1), Cluster::start(1));
    let dir = tempfile::tempdir().expect("a folder");
    let (old, new, publisher) = tokio::join!(first.client(0), second.client(0), source.client(0));
    let place = url_of(dir.path());
    run(&publisher, "CREATE TABLE t (a int PRIMARY KEY); CREATE PUBLICATION p FOR TABLE t").await;
    run(&old, "CREATE TABLE t (a int PRIMARY KEY)").await;
    let from = format!("host=127.0.0.1 port={} user=postgres dbname=postgres", source.nodes[0].sql);
    run(&old, &format!("CREATE SUBSCRIPTION s CONNECTION '{from}' PUBLICATION p")).await;
    crate::replication::are_copied(&old).await;
    succeeds(&["backup", "create", &place, "--continuous", "--url", &first.url(0)]);
    succeeds(&["standby", "start", &place, "--url", &second.url(0)]);

    let says = async |client: &Client, pattern: &str| {
        let error = "SELECT error FROM sharddb.jobs WHERE kind = 'subscription'";
        eventually(pattern, async || value(client, error).await.contains(pattern)).await;
    };
    promote(&second, &[]);
    says(&old, "demoted").await;
    let is_active = "SELECT active FROM pg_replication_slots WHERE slot_name = 's'";
    eventually("a free slot", async || value(&publisher, is_active).await == "f").await;

    run(&publisher, "INSERT INTO t VALUES (1)").await;
    run(&new, "ALTER SUBSCRIPTION s SET (slot_name = 's'); ALTER SUBSCRIPTION s ENABLE").await;
    says(&new, "REFRESH").await;
    run(&new, "ALTER SUBSCRIPTION s REFRESH PUBLICATION WITH (copy_data = false)").await;
    eventually("the row", async || rows(&new, "SELECT a FROM t").await == [["1"]]).await;
}
