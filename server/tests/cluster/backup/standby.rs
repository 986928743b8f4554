//! Standby clusters.

use super::{SCHEMA, check_shop, dump, s3_place, url_of};
use crate::bank::Bank;
use crate::common::{Cluster, eventually, fails, json_of, rows, succeeds, value};
use crate::past::{KEEP, client_of, failure, go_to, moment, run};
use tokio_postgres::Client;

const ACCOUNTS: &str =
    "SELECT sum(balance), md5(string_agg(a::text, '' ORDER BY id)) FROM accounts a";

async fn has_reached(standby: &Client, time: &str) -> bool {
    value(standby, &format!("SELECT pg_last_xact_replay_timestamp() >= '{time}'")).await == "t"
}

/// Adds a layer, and waits until the standby has it.
async fn ship(primary: &Client, standby: &Client, place: &str) {
    let time = moment(primary).await;
    run(primary, &format!("SELECT sharddb.backup('{place}')")).await;
    eventually("the layer", async || has_reached(standby, &time).await).await;
}

fn promote(url: &str, options: &[&str]) -> String {
    let (_, said) = json_of(&[&["standby", "promote", "--url", url][..], options].concat());
    said["as_of"].as_str().expect("a promotion").to_owned()
}

async fn follows_over_kills(place: &str) {
    let (mut primary, mut second) = tokio::join!(Cluster::start(3), Cluster::start(3));
    let bank = Bank::open(&primary, 0).await;
    let (source, reader) = (primary.client(0).await, second.client(0).await);
    succeeds(&["backup", "create", place, "--continuous", "--url", &primary.url(1)]);
    succeeds(&["standby", "start", place, "--url", &second.url(1)]);
    run(&reader, "SELECT sharddb.split_table('accounts', 45)").await;
    run(&source, "CREATE INDEX ON accounts (balance); ALTER TABLE accounts ALTER moves TYPE int8")
        .await;

    // These have the jobs.
    primary.kill(1);
    second.kill(1);
    bank.goes_on().await;
    let passed = moment(&source).await;
    eventually("the standby goes on", async || {
        assert_eq!(value(&reader, ACCOUNTS).await, "9000");
        has_reached(&reader, &passed).await
    })
    .await;

    let named = promote(&second.url(2), &[]);
    bank.close().await;
    assert_eq!(value(&reader, &format!("SELECT '{named}'::timestamptz >= '{passed}'")).await, "t");
    go_to(&source, &named).await;
    assert_eq!(rows(&reader, ACCOUNTS).await, rows(&source, ACCOUNTS).await);

    second.restart(1);
    run(&second.client(1).await, "UPDATE accounts SET moves = 0").await;
    succeeds(&["check", "--url", &second.url(0)]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_standby_has_the_moment_that_it_names_after_kills_on_both_sides() {
    follows_over_kills(&url_of(tempfile::tempdir().expect("a folder").path())).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs a server of S3: make s3"]
async fn a_standby_replays_from_s3() {
    follows_over_kills(&s3_place("standby")).await;
}

async fn check_read_only(standby: &Client) {
    let modes = "SELECT pg_is_in_recovery(), current_setting('in_hot_standby'), current_setting('transaction_read_only')";
    assert_eq!(rows(standby, modes).await, [["t", "on", "on"]]);
    for (sql, code) in [
        ("DELETE FROM shop.log", "25006"),
        ("SELECT FROM shop.log FOR UPDATE", "25006"),
        ("CREATE TEMP TABLE t ()", "25006"),
        ("SELECT nextval('s')", "25006"),
        ("SELECT lo_create(0)", "25006"),
        ("ANALYZE shop.log", "25006"),
        ("REINDEX TABLE shop.users", "25006"),
        ("BEGIN READ WRITE", "0A000"),
        ("SET ROLE later; SELECT pg_promote()", "42501"),
        ("SELECT sharddb.restore('file:///none')", "25006"),
        ("SELECT sharddb.cancel_job(job_id) FROM sharddb.jobs", "42809"),
    ] {
        assert_eq!(failure(standby, sql).await, code, "{sql}");
        run(standby, "ROLLBACK").await;
    }

    let jobs = "SELECT string_agg(kind, ',') FROM sharddb.jobs";
    assert_eq!(value(standby, jobs).await, "standby");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_standby_follows_ddl_over_a_pruned_gap_and_hands_back() {
    let (first, second, third) =
        tokio::join!(Cluster::start(1), Cluster::start(1), Cluster::start(1));
    let dir = tempfile::tempdir().expect("a folder");
    let [place, back] = ["out", "back"].map(|name| url_of(&dir.path().join(name)));
    let (primary, standby) = (first.client(0).await, second.client(0).await);
    run(&primary, "CREATE TABLE a AS SELECT generate_series(1, 99) n; CREATE TABLE b (t date); CREATE TABLE c AS SELECT 1; CREATE SEQUENCE s").await;
    succeeds(&["backup", "create", &place, "--url", &first.url(0)]);
    let follow = format!("SELECT sharddb.follow_backup('{place}')");
    assert_eq!(failure(&primary, &follow).await, "55000");
    run(&standby, &follow).await;

    run(&primary, SCHEMA).await;
    run(&primary, "ALTER TABLE a RENAME TO x; ALTER TABLE b RENAME TO a; ALTER TABLE x RENAME TO b; CREATE ROLE later LOGIN;
        CREATE TEMP TABLE own AS SELECT 1; SELECT setval('s', 500); ALTER TABLE a SET (expire_column = t); ANALYZE b").await;
    ship(&primary, &standby, &place).await;
    assert_eq!(dump(&second.url(0)), dump(&first.url(0)));
    assert_eq!(failure(&client_of(&second, 0, "later").await, "TABLE own").await, "42P01");

    // The layer with these changes is pruned before the standby sees it.
    run(&standby, "SELECT pg_wal_replay_pause()").await;
    run(&primary, "DELETE FROM b WHERE n % 2 = 0; UPDATE b SET n = -n WHERE n < 9; DROP TABLE c; CREATE INDEX ON b (n)").await;
    succeeds(&["backup", "create", &place, "--url", &first.url(0)]);
    succeeds(&["backup", "create", &place, "--full", "--url", &first.url(0)]);
    succeeds(&["backup", "prune", &place, "--keep-days", "0"]);
    assert_eq!(json_of(&["standby", "status", "--url", &second.url(0)]).1["state"], "paused");
    assert_eq!(value(&standby, "SELECT pg_is_wal_replay_paused()").await, "t");
    assert_eq!(failure(&standby, "SELECT pg_promote()").await, "55000");
    run(&standby, "SELECT pg_wal_replay_resume()").await;
    ship(&primary, &standby, &place).await;
    second.logs(0, "a standby has a gap").await;
    assert_eq!(dump(&second.url(0)), dump(&first.url(0)));
    check_read_only(&standby).await;

    // The place is lost with the first site.
    std::fs::remove_dir_all(dir.path().join("out")).expect("removes");
    assert!(fails(&["standby", "promote", "--url", &second.url(0)]).1.contains("cannot catch up"));
    promote(&second.url(0), &["--no-catch-up"]);
    check_shop(&standby).await;
    run(&standby, "CREATE TABLE c AS SELECT nextval('s') n; INSERT INTO a VALUES ('2000-01-01')")
        .await;
    assert_eq!(rows(&standby, "SELECT n, pg_is_in_recovery() FROM c").await, [["501", "f"]]);
    run(&standby, "ALTER TABLE a SET (expire_every = '1 s')").await;
    eventually("rows expire", async || rows(&standby, "TABLE a").await.is_empty()).await;

    let temporary = "SELECT count(*) FROM pg_class WHERE relname = 'own'";
    eventually("no temporary table", async || value(&standby, temporary).await == "0").await;

    // The way back loses nothing.
    succeeds(&["backup", "create", &back, "--continuous", "--url", &second.url(0)]);
    succeeds(&["standby", "start", &back, "--url", &third.url(0)]);
    run(&standby, "INSERT INTO b VALUES (1000)").await;
    promote(&third.url(0), &["--wait-for", &moment(&standby).await]);
    assert_eq!(dump(&third.url(0)), dump(&second.url(0)));
    succeeds(&["check", "--url", &third.url(0)]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_replayed_step_is_not_undone_as_if_it_were_one_commit() {
    let (first, second) = tokio::join!(Cluster::start(1), Cluster::start(1));
    let dir = tempfile::tempdir().expect("a folder");
    let (place, primary, standby) =
        (url_of(dir.path()), first.client(0).await, second.client(0).await);
    run(&standby, KEEP).await;
    run(&primary, "CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1)").await;
    run(&primary, &format!("SELECT sharddb.backup('{place}')")).await;
    run(&standby, &format!("SELECT sharddb.follow_backup('{place}')")).await;

    run(&primary, "DELETE FROM t").await;
    run(&primary, "INSERT INTO t VALUES (2)").await;
    ship(&primary, &standby, &place).await;
    promote(&second.url(0), &[]);
    let undo = "SELECT FROM sharddb.undo((SELECT max(commit_id) FROM sharddb.commits() WHERE deleted = 1))";
    assert_eq!(failure(&standby, undo).await, "0A000");

    run(&standby, "DELETE FROM t").await;
    run(&standby, undo).await;
    assert_eq!(rows(&standby, "TABLE t").await, [["2"]]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_standby_has_exactly_the_large_values_of_its_rows() {
    let (first, second) = tokio::join!(Cluster::start(1), Cluster::start(1));
    let dir = tempfile::tempdir().expect("a folder");
    let (place, primary, standby) =
        (url_of(dir.path()), first.client(0).await, second.client(0).await);
    let backup = ["backup", "create", &place, "--url", &first.url(0)];
    let compare = async || {
        let all = "SELECT id, hits, md5(body) FROM t ORDER BY id";
        assert_eq!(rows(&standby, all).await, rows(&primary, all).await);
        assert_eq!(value(&standby, "SELECT count(*) FROM sharddb.check('t')").await, "0");
    };
    run(&primary, "CREATE TABLE t (id int PRIMARY KEY, hits int, body text)").await;
    run(
        &primary,
        "INSERT INTO t SELECT g, 0, repeat(g::text, 70000 * g) FROM generate_series(1, 8) g",
    )
    .await;
    succeeds(&backup);
    run(&standby, &format!("SELECT sharddb.follow_backup('{place}')")).await;

    // Values stay, go, move, return under their old keys, and are rewritten.
    for change in [
        "UPDATE t SET hits = 1; DELETE FROM t WHERE id = 1; UPDATE t SET id = 9 WHERE id = 8",
        "INSERT INTO t VALUES (1, 0, repeat('1', 70000)); UPDATE t SET body = '' WHERE id = 2",
        "ALTER TABLE t ALTER hits TYPE text",
    ] {
        run(&primary, change).await;
        ship(&primary, &standby, &place).await;
        compare().await;
    }

    // No layer that the standby gets has the tombstones of these chunks.
    run(&standby, "SELECT pg_wal_replay_pause()").await;
    run(&primary, "DELETE FROM t WHERE id = 3; UPDATE t SET body = body || id WHERE id > 5").await;
    succeeds(&backup);
    succeeds(&[&backup[..], &["--full"]].concat());
    succeeds(&["backup", "prune", &place, "--keep-days", "0"]);
    run(&standby, "SELECT pg_wal_replay_resume()").await;
    ship(&primary, &standby, &place).await;
    second.logs(0, "a standby has a gap").await;
    compare().await;

    promote(&second.url(0), &[]);
    for client in [&primary, &standby] {
        run(client, "UPDATE t SET hits = 2; DELETE FROM t WHERE id = 4").await;
    }
    compare().await;
}

/// The row of `events` has expired, and a job writes to `runs`.
async fn start_scheduled_work(client: &Client) {
    run(client, "ALTER SYSTEM SET log_min_duration_statement = '250s'").await;
    run(client, "ALTER SYSTEM SET pgaudit.log = ddl").await;
    run(client, "ALTER ROLE ALL SET cron.launch_active_jobs = on").await;
    run(client, "CREATE EXTENSION pg_cron; CREATE TABLE runs (at timestamptz); SELECT cron.schedule('1 second', 'INSERT INTO runs VALUES (now())');
        CREATE TABLE events WITH (expire_column = at, expire_every = '1 day') AS SELECT now() AS at").await;
}

const SWITCHES: [&str; 2] = ["sharddb.row_expiry", "cron.launch_active_jobs"];

async fn shown(cluster: &Cluster, names: &[&str]) -> Vec<String> {
    let query: String = names.iter().map(|name| format!("SHOW {name};")).collect();
    rows(&cluster.client(0).await, &query).await.concat()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restore_keeps_the_settings_of_its_cluster_and_tells_of_scheduled_work() {
    let (first, second, third) =
        tokio::join!(Cluster::start(1), Cluster::start(1), Cluster::start(1));
    let dir = tempfile::tempdir().expect("a folder");
    let (place, target) = (url_of(dir.path()), second.client(0).await);
    start_scheduled_work(&first.client(0).await).await;
    succeeds(&["backup", "create", &place, "--url", &first.url(0)]);

    for name in SWITCHES {
        run(&target, &format!("ALTER SYSTEM SET {name} = off")).await;
    }
    run(&target, "ALTER SYSTEM SET pgaudit.log = read").await;
    let said = succeeds(&["backup", "restore", &place, "--url", &second.url(0)]);
    assert!(
        said.contains("keep their present value") && !said.contains("whose rows expire"),
        "{said}"
    );
    let names = [SWITCHES[0], SWITCHES[1], "pgaudit.log", "log_min_duration_statement"];
    assert_eq!(shown(&second, &names).await, ["off", "off", "read", "250s"]);

    // Without the switches there is a notice, and one pause to react in.
    let said = succeeds(&["backup", "restore", &place, "--url", &third.url(0)]);
    assert!(said.contains("to off: \"events\"") && said.contains("cron jobs run"), "{said}");
    let client = third.client(0).await;
    let waits = "SELECT next_run > now() + '23 h' FROM sharddb.jobs WHERE kind = 'row expiry'";
    eventually("the job waits", async || rows(&client, waits).await == [["t"]]).await;
    assert_eq!(value(&client, "SELECT count(*) FROM events").await, "1");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_switches_of_a_standby_outlast_replay_and_promotion() {
    let (first, second) = tokio::join!(Cluster::start(1), Cluster::start(3));
    let dir = tempfile::tempdir().expect("a folder");
    let (place, primary, standby) =
        (url_of(dir.path()), first.client(0).await, second.client(1).await);
    start_scheduled_work(&primary).await;
    succeeds(&["backup", "create", &place, "--url", &first.url(0)]);
    run(&standby, &format!("SELECT sharddb.follow_backup('{place}')")).await;

    for name in SWITCHES {
        assert_eq!(failure(&standby, &format!("ALTER SYSTEM SET {name} = maybe")).await, "22023");
        run(&standby, &format!("ALTER SYSTEM SET {name} = off")).await;
    }
    assert_eq!(failure(&standby, "ALTER SYSTEM SET work_mem = '1MB'").await, "25006");
    run(&primary, "ALTER SYSTEM SET sharddb.row_expiry = on").await;
    ship(&primary, &standby, &place).await;
    assert_eq!(shown(&second, &SWITCHES).await, ["off", "off"]);

    promote(&second.url(2), &[]);
    assert_eq!(
        shown(&second, &[SWITCHES[0], SWITCHES[1], "pgaudit.log"]).await,
        ["off", "off", "ddl"]
    );
    let runs: u32 = value(&standby, "SELECT count(*) FROM runs").await.parse().expect("a count");
    run(&standby, "ALTER SYSTEM RESET cron.launch_active_jobs").await;
    let has_run = format!("SELECT count(*) > {runs} FROM runs");
    eventually("the job runs", async || value(&standby, &has_run).await == "t").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_replayed_drop_of_a_database_ends_its_sessions() {
    let (first, second) = tokio::join!(Cluster::start(1), Cluster::start(1));
    let dir = tempfile::tempdir().expect("a folder");
    let (place, primary, standby) =
        (url_of(dir.path()), first.client(0).await, second.client(0).await);
    run(&primary, "CREATE DATABASE gone").await;
    run(&primary, &format!("SELECT sharddb.backup('{place}')")).await;
    run(&standby, &format!("SELECT sharddb.follow_backup('{place}')")).await;
    let url = super::in_database(&second.url(0), "gone");
    let inside = crate::common::connect_to(&url).await.expect("connects");

    run(&primary, "DROP DATABASE gone").await;
    ship(&primary, &standby, &place).await;
    eventually("the session's end", async || inside.is_closed()).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_promotion_runs_the_jobs_of_a_start() {
    let (first, second) = tokio::join!(Cluster::start(1), Cluster::start(1));
    let dir = tempfile::tempdir().expect("a folder");
    let (place, primary, standby) =
        (url_of(dir.path()), first.client(0).await, second.client(0).await);
    run(&primary, "CREATE EXTENSION pg_cron; CREATE TABLE runs (); SELECT cron.schedule('@reboot', 'INSERT INTO runs DEFAULT VALUES')").await;
    run(&primary, &format!("SELECT sharddb.backup('{place}')")).await;
    run(&standby, &format!("SELECT sharddb.follow_backup('{place}')")).await;

    promote(&second.url(0), &["--trial"]);
    let runs = "SELECT count(*) FROM runs";
    eventually("the run", async || value(&standby, runs).await == "1").await;
    assert_eq!(value(&primary, runs).await, "0");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_standby_stores_no_definition_of_a_later_version() {
    let (mut first, mut second) = (Cluster::plan(&[None]), Cluster::plan(&[None]));
    first.restart_with(0, &[("SHARDDB_VERSION_MAX", "9")]);
    second.restart_with(0, &[("SHARDDB_VERSION_MAX", "9")]);
    let dir = tempfile::tempdir().expect("a folder");
    let (place, primary, standby) =
        (url_of(dir.path()), first.client(0).await, second.client(0).await);
    run(&primary, "CREATE TABLE t (a int PRIMARY KEY, b int); INSERT INTO t VALUES (1, 2)").await;
    run(&primary, &format!("SELECT sharddb.backup('{place}')")).await;
    run(&standby, &format!("SELECT sharddb.follow_backup('{place}')")).await;

    // From version 10 on, a new database is such a definition.
    first.roll(0, &[("SHARDDB_UPGRADE_AFTER_S", "1")]).await;
    crate::upgrade::wait_for_version(&first, base::Version::LATEST.0).await;
    let primary = first.client(0).await;
    run(&primary, "CREATE DATABASE later").await;
    run(&primary, "ALTER TABLE t DROP a").await;
    run(&primary, &format!("SELECT sharddb.backup('{place}')")).await;
    let waits = "SELECT error ~ 'cluster upgrade' FROM sharddb.jobs";
    eventually("the error", async || value(&standby, waits).await == "t").await;
    assert_eq!(rows(&standby, "TABLE t").await, [["1", "2"]]);

    second.roll(0, &[]).await;
    let (standby, address) = (second.client(0).await, second.rpc_address(0));
    let upgrade =
        || crate::common::sharddb().args(["cluster", "--join", &address, "upgrade"]).output();
    eventually("the upgrade", async || upgrade().expect("runs").status.success()).await;
    eventually("the replay", async || rows(&standby, "TABLE t").await == [["2"]]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_prepared_transaction_is_lost_without_a_word() {
    let (first, second) = tokio::join!(Cluster::start(1), Cluster::start(1));
    let dir = tempfile::tempdir().expect("a folder");
    let (place, url) = (url_of(dir.path()), second.url(0));
    let (primary, standby) = (first.client(0).await, second.client(0).await);
    let prepare = async |name: &str| {
        let sql =
            format!("BEGIN; INSERT INTO paid VALUES ('{name}'); PREPARE TRANSACTION '{name}'");
        run(&primary, &sql).await;
    };
    let refusal = || fails(&["standby", "promote", "--url", &url]).1;

    // One comes with the full layer, and one with the changes.
    run(&primary, "CREATE TABLE paid (name text)").await;
    prepare("early").await;
    run(&primary, &format!("SELECT sharddb.backup('{place}')")).await;
    run(&standby, &format!("SELECT sharddb.follow_backup('{place}')")).await;
    prepare("late").await;
    ship(&primary, &standby, &place).await;
    assert_eq!(value(&standby, "SELECT count(*) FROM pg_prepared_xacts").await, "0");
    assert_eq!(failure(&standby, "SELECT pg_promote()").await, "55000");
    assert!(refusal().contains(r#"primary: "early", "late""#), "{}", refusal());

    run(&primary, "COMMIT PREPARED 'early'").await;
    ship(&primary, &standby, &place).await;
    assert!(refusal().contains(r#"primary: "late""#), "{}", refusal());
    let restore = ["backup", "restore", &place, "--database", "postgres", "--new-name", "copy"];
    let said = succeeds(&[&restore[..], &["--url", &first.url(0)]].concat());
    assert!(said.contains(r#"prepared transactions that are rolled back: "late""#), "{said}");

    let (_, said) = json_of(&["standby", "promote", "--roll-back-prepared", "--url", &url]);
    assert!(said["warnings"][0].as_str().is_some_and(|text| text.ends_with(r#"here: "late""#)));
    run(&standby, "BEGIN; INSERT INTO paid VALUES ('again'); PREPARE TRANSACTION 'late'").await;
    run(&standby, "COMMIT PREPARED 'late'").await;
    assert_eq!(rows(&standby, "TABLE paid ORDER BY 1").await, [["again"], ["early"]]);
}
