//! PostgreSQL's monitors and their usual queries, as a role that has only `pg_monitor`.

use crate::common::{Cluster, connect_to, eventually, free_ports, http, rows, value};
use crate::past::{failure, run};
use rustix::process::Signal;
use std::process::{Child, Command, Stdio};
use tokio_postgres::Client;

const SHOP: &str = "CREATE USER monitor IN ROLE pg_monitor; CREATE EXTENSION pg_stat_statements;
    CREATE TABLE t (id int PRIMARY KEY, monthly int, unused int);
    CREATE INDEX monthly ON t (monthly); CREATE INDEX unused ON t (unused);
    INSERT INTO t SELECT i, i, i FROM generate_series(1, 1000) i; ANALYZE t";

const REPORT: &str = "SELECT id FROM t WHERE monthly = 7";

fn monitor_url(cluster: &Cluster, node: usize) -> String {
    cluster.url(node).replace("postgres@", "monitor@")
}

async fn monitor(cluster: &Cluster, node: usize) -> Client {
    connect_to(&monitor_url(cluster, node)).await.expect("connects")
}

async fn stop(cluster: &mut Cluster, node: usize) {
    cluster.signal(node, Signal::TERM);
    assert!(cluster.ended(node).await.success());
}

/// The exit code and the output of an action.
fn check_postgres(port: u16, action: &str) -> (Option<i32>, String) {
    let output = Command::new("check_postgres")
        .args(["--host=127.0.0.1", &format!("--port={port}"), "--dbuser=monitor", "--db=postgres"])
        .args(format!("--action={action}").split(' '))
        .output()
        .expect("check_postgres runs");
    let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    (output.status.code(), text)
}

/// A process that ends with its test.
struct Exporter(Child);

impl Drop for Exporter {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn check_postgres_and_the_exporter_see_all_nodes() {
    let cluster = Cluster::start(3).await;
    let (client, port) = (cluster.client(0).await, cluster.nodes[2].sql);
    run(&client, SHOP).await;
    run(&client, "VACUUM t").await;
    run(&client, &format!("BEGIN; {REPORT}")).await;

    for (action, part) in [
        ("archive_ready", "found: 0"),
        ("autovac_freeze", "postgres=0%"),
        ("backends", "connections"),
        ("bloat", "OK"),
        ("commitratio", "postgres:"),
        ("database_size --warning=1TB", "postgres:"),
        ("dbstats", "idxscan:1 "),
        ("disk_space --warning=101TB", "mounted on"),
        ("last_analyze --include=public.", "public.t"),
        ("last_vacuum --include=public.", "public.t"),
        ("locks", "total=2"),
        ("query_time --warning=1h", "OK"),
        ("txn_idle --warning=1h", "longest idle in txn"),
        ("txn_wraparound", "postgres=0"),
        ("wal_files", "found: 0"),
    ] {
        // Background work may hold a lock, and a loaded node may be left out once.
        eventually(action, async || {
            let (code, text) = check_postgres(port, action);
            println!("{text}");
            code == Some(0) && text.contains(part)
        })
        .await;
    }

    let [web, ..] = free_ports();
    let exporter = Command::new("prometheus-postgres-exporter")
        .arg(format!("--web.listen-address=127.0.0.1:{web}"))
        .env(
            "DATA_SOURCE_NAME",
            format!("postgresql://monitor@127.0.0.1:{port}/postgres?sslmode=disable"),
        )
        .stderr(Stdio::null())
        .spawn();
    let _exporter = Exporter(exporter.expect("postgres_exporter runs"));
    eventually("the exporter listens", async || http(web, "GET /", "").is_ok()).await;
    let (_, metrics) = http(web, "GET /metrics", "").expect("answers");
    for (start, end) in [
        ("pg_exporter_last_scrape_error", " 0"),
        ("pg_stat_activity_count{datname=\"postgres\",server=", "\"idle in transaction\"} 1"),
        ("pg_stat_archiver_failed_count", " 0"),
        ("pg_stat_bgwriter_checkpoints_req_total", " 0"),
        ("pg_stat_database_blks_hit{datid=\"5\"", " 0"),
        ("pg_stat_database_conflicts_confl_lock{datid=\"5\"", " 0"),
        ("pg_stat_database_tup_inserted{datid=\"5\"", " 1000"),
    ] {
        let is_meant = |line: &str| line.starts_with(start) && line.ends_with(end);
        assert!(metrics.lines().any(is_meant), "{start}: {metrics}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_oldest_snapshot_is_found_by_its_age() {
    let cluster = Cluster::start(3).await;
    let (old, young, idle) =
        (cluster.client(0).await, cluster.client(1).await, cluster.client(0).await);
    run(&old, SHOP).await;
    let watcher = monitor(&cluster, 2).await;
    run(&idle, &format!("SET application_name = idle; {REPORT}")).await;
    run(&old, "SET application_name = old").await;
    run(&old, &format!("BEGIN ISOLATION LEVEL REPEATABLE READ; {REPORT}")).await;
    let age = || crate::http::metric(cluster.nodes[0].http, "sharddb_oldest_snapshot_age_seconds");
    eventually("the snapshot ages", async || age() >= 1.0).await;

    run(&young, "SET application_name = young").await;
    run(&young, "BEGIN ISOLATION LEVEL REPEATABLE READ; DELETE FROM t WHERE id = 1").await;
    let oldest = "SELECT application_name, backend_xid IS NULL FROM pg_stat_activity
        WHERE backend_xmin IS NOT NULL AND application_name <> '' ORDER BY age(backend_xmin) DESC";
    assert_eq!(rows(&watcher, oldest).await, [["old", "t"], ["young", "f"]]);

    // A cursor keeps its snapshot over later statements.
    run(&old, "COMMIT; BEGIN; DECLARE c CURSOR FOR TABLE t").await;
    let aged =
        "SELECT age(backend_xmin) > 1000 FROM pg_stat_activity WHERE application_name = 'old'";
    eventually("the cursor ages", async || {
        run(&old, "SELECT count(*) FROM t").await;
        value(&watcher, aged).await == "t"
    })
    .await;
    run(&old, "COMMIT").await;
    assert_eq!(rows(&watcher, oldest).await, [["young", "f"]]);

    let last =
        "SELECT s.query FROM pg_stat_activity JOIN pg_stat_statements s ON queryid = query_id
        WHERE application_name = 'idle'";
    assert!(value(&watcher, last).await.ends_with("monthly = $1"));
    let ageless = "SELECT max(age(xmin)), max(age(relfrozenxid)) FROM pg_class";
    assert_eq!(rows(&watcher, ageless).await, [["0", "0"]]);
    assert_eq!(failure(&watcher, "SELECT pg_stat_reset()").await, "42501");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn blockers_are_gathered_once_and_a_loop_still_sees_changes() {
    const WAITERS: usize = 40;
    let cluster = Cluster::start(1).await;
    let holder = cluster.client(0).await;
    run(&holder, SHOP).await;
    run(&holder, "BEGIN; UPDATE t SET unused = 0 WHERE id = 1").await;
    let watcher = monitor(&cluster, 0).await;

    let wait = async |_| {
        run(&cluster.client(0).await, "UPDATE t SET unused = unused + 1 WHERE id = 1").await
    };
    let blocked =
        "SELECT count(*) FROM pg_stat_activity WHERE cardinality(pg_blocking_pids(pid)) > 0";
    let watch = async {
        let spin = format!(
            "DO 'BEGIN WHILE ({blocked}) < {WAITERS} LOOP PERFORM pg_sleep(0.02); END LOOP; END'"
        );
        run(&watcher, &spin).await;

        // A gathering asks the range once for each waiter.
        let requests = || {
            let metrics = http(cluster.nodes[0].http, "GET /metrics", "").expect("answers").1;
            let is_meant = |line: &&str| {
                line.starts_with("sharddb_range_requests_total") && line.contains("blockers")
            };
            let counts =
                metrics.lines().filter(is_meant).filter_map(|line| line.rsplit(' ').next());
            counts.map(|count| count.parse::<usize>().expect("a count")).sum::<usize>()
        };
        let before = requests();
        assert_eq!(value(&watcher, blocked).await, WAITERS.to_string());
        let sent = requests() - before;
        assert!((WAITERS..WAITERS * WAITERS / 2).contains(&sent), "{sent} requests");

        let pid = value(&watcher, "SELECT max(pid) FROM pg_locks WHERE NOT granted").await;
        let spin =
            format!("DO 'BEGIN WHILE cardinality(pg_blocking_pids({pid})) > 0 LOOP END LOOP; END'");
        tokio::join!(run(&watcher, &spin), run(&holder, "COMMIT"));
    };
    tokio::join!(futures::future::join_all((0..WAITERS).map(wait)), watch);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn counters_survive_restarts_and_missed_resets() {
    let mut cluster = Cluster::start(3).await;
    run(&cluster.client(0).await, SHOP).await;
    for node in 0..3 {
        run(&cluster.client(node).await, REPORT).await;
    }
    let scans = "SELECT idx_scan, pg_stat_get_numscans(indexrelid) FROM pg_stat_user_indexes
        WHERE indexrelname IN ('monthly', 'unused') ORDER BY indexrelname";
    let calls = "SELECT calls FROM pg_stat_statements WHERE query LIKE '%monthly = $1'";
    let shows = async |cluster: &Cluster, node, count: &str| {
        let watcher = monitor(cluster, node).await;
        eventually(count, async || rows(&watcher, scans).await == [[count; 2], ["0"; 2]]).await;
    };

    // The others stand in for a node that is away, and it does not count twice when it is back.
    shows(&cluster, 0, "3").await;
    stop(&mut cluster, 2).await;
    shows(&cluster, 0, "3").await;
    cluster.restart(2);
    run(&cluster.client(2).await, REPORT).await;
    shows(&cluster, 2, "4").await;
    let watcher = monitor(&cluster, 2).await;
    eventually("all calls", async || value(&watcher, calls).await == "4").await;

    stop(&mut cluster, 2).await;
    let client = cluster.client(0).await;
    eventually("the reset reaches both", async || {
        run(&client, "SELECT pg_stat_reset()").await;
        rows(&client, scans).await == [["0"; 2]; 2]
    })
    .await;
    cluster.restart(2);
    let client = cluster.client(2).await;
    shows(&cluster, 2, "0").await;
    run(&client, REPORT).await;
    shows(&cluster, 0, "1").await;
    let is_reset =
        "SELECT stats_reset IS NOT NULL FROM pg_stat_database WHERE datname = 'postgres'";
    assert_eq!(value(&client, is_reset).await, "t");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_is_not_counted_is_null() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    run(&client, &format!("{SHOP}; DELETE FROM t WHERE id = 1; CREATE USER plain")).await;
    for (column, view) in [
        ("n_dead_tup", "pg_stat_user_tables"),
        ("n_tup_hot_upd", "pg_stat_user_tables"),
        ("idx_blks_hit", "pg_statio_user_indexes"),
        ("session_time", "pg_stat_database"),
        ("wal_bytes", "pg_stat_wal"),
        ("shared_blks_hit", "pg_stat_statements"),
        ("checkpoint_time", "pg_control_checkpoint()"),
    ] {
        let sql = format!("SELECT count(*) > 0, count({column}) FROM {view}");
        assert_eq!(rows(&client, &sql).await, [["t", "0"]], "{sql}");
    }

    // Current releases of postgres_exporter leave a database out if one of these is NULL.
    let required = "SELECT sum(num_nulls(datid, datname, numbackends, xact_commit, xact_rollback,
        blks_read, blks_hit, tup_returned, tup_fetched, tup_inserted, tup_updated, tup_deleted,
        conflicts, temp_files, temp_bytes, deadlocks, blk_read_time, blk_write_time, active_time))
        FROM pg_stat_database WHERE datname = 'postgres'";
    assert_eq!(value(&client, required).await, "0");

    let plain = connect_to(&cluster.url(0).replace("postgres@", "plain@")).await.expect("connects");
    assert_eq!(value(&plain, "SHOW data_directory").await, "");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn pgbadger_reads_both_formats() {
    for format in ["json", "postgres"] {
        let mut cluster = Cluster::plan(&[None]);
        let prefix = "%t [%p]: [%l-1] user=%u,db=%d,app=%a,client=%h ";
        cluster.restart_with(
            0,
            &[("SHARDDB_LOG_FORMAT", format), ("SHARDDB_LOG_LINE_PREFIX", prefix)],
        );
        let holder = cluster.client(0).await;
        run(&holder, "CREATE TABLE t (a int PRIMARY KEY); INSERT INTO t VALUES (1)").await;
        for setting in [
            "log_connections = on",
            "log_disconnections = on",
            "log_lock_waits = on",
            "deadlock_timeout = 100",
            "log_min_duration_statement = 0",
        ] {
            run(&holder, &format!("ALTER SYSTEM SET {setting}")).await;
        }

        let client = cluster.client(0).await;
        for number in 0..5 {
            run(&client, &format!("SELECT a\nFROM t WHERE a = {number}")).await;
        }
        client.query("SELECT $1::text", &[&"a\nb"]).await.expect("runs");
        failure(&client, "SELECT 1 / 0").await;
        run(&holder, "BEGIN; DELETE FROM t").await;
        let release = async {
            cluster.logs(0, "still waiting for").await;
            run(&holder, "COMMIT").await;
        };
        tokio::join!(run(&client, "DELETE FROM t"), release);
        drop(client);
        cluster.logs(0, "disconnection: ").await;

        // Standard output, which says when the node is ready, is no part of the log.
        let (folder, log) = (tempfile::tempdir().expect("a folder"), cluster.nodes[0].log());
        let lines = log.split_inclusive('\n').filter(|line| line.starts_with(['{', '2', '\t']));
        let file = folder.path().join("node.log");
        std::fs::write(&file, lines.collect::<String>()).expect("writes");
        let output = Command::new("pgbadger")
            .args(["--quiet", "--extension=text", "--outfile=-", "--pid-dir"])
            .args([folder.path(), &file])
            .output()
            .expect("pgbadger runs");
        let report = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        for part in [
            "Total number of sessions: 1\n",
            "Total number of connections: 1\n",
            "select a from t where a = ?",
            "division by zero",
            "ShareLock",
        ] {
            assert!(report.contains(part), "{format}: {part}: {report}\n{log}");
        }
    }
}
