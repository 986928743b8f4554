//! The views of statistics, interruptions and the log, over three nodes.

use crate::common::{Cluster, connect, eventually, http, rows, value};
use crate::past::{failure, run};
use futures::{SinkExt, StreamExt};
use rustix::process::Signal;
use std::io::{Read, Write};
use tokio_postgres::{AsyncMessage, Client, NoTls};

async fn pid(client: &Client) -> String {
    value(client, "SELECT pg_backend_pid()").await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn waits_are_seen_and_ended_from_a_third_node() {
    let cluster = Cluster::start(3).await;
    let (holder, waiter, watcher) =
        (cluster.client(0).await, cluster.client(1).await, cluster.client(2).await);
    let (holder_pid, waiter_pid) = (pid(&holder).await, pid(&waiter).await);
    run(&holder, "CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1)").await;

    let cases = [
        ("DELETE FROM t", "DELETE FROM t", "transactionid"),
        ("LOCK t", "TABLE t", "relation"),
        ("INSERT INTO t VALUES (2)", "DROP TABLE t", "relation"),
        ("SELECT pg_advisory_xact_lock(1)", "SELECT pg_advisory_lock(1)", "advisory"),
    ];
    for (held, wanted, kind) in cases {
        run(&holder, &format!("BEGIN; {held}")).await;
        let watch = async {
            let seen = format!(
                "SELECT pg_blocking_pids(pid), wait_event, query, (SELECT min(locktype) FROM pg_locks l WHERE l.pid = a.pid AND NOT granted) FROM pg_stat_activity a WHERE pid = {waiter_pid}"
            );
            eventually(wanted, async || {
                rows(&watcher, &seen).await == [[&format!("{{{holder_pid}}}"), kind, wanted, kind]]
            })
            .await;
            assert_eq!(
                value(&watcher, &format!("SELECT pg_cancel_backend({waiter_pid})")).await,
                "t"
            );
        };
        assert_eq!(tokio::join!(failure(&waiter, wanted), watch).0, "57014");
        run(&holder, "ROLLBACK").await;
    }

    run(&watcher, "CREATE ROLE plain").await;
    assert_eq!(
        failure(&watcher, &format!("SET ROLE plain; SELECT pg_terminate_backend({holder_pid})"))
            .await,
        "42501"
    );
    assert_eq!(value(&watcher, &format!("SELECT pg_terminate_backend({holder_pid})")).await, "t");
    eventually("the end", async || holder.is_closed()).await;

    // A node that hangs is left out.
    cluster.signal(0, Signal::STOP);
    let listed = format!("SELECT count(*) FROM pg_stat_activity WHERE pid = {waiter_pid}");
    eventually("an answer", async || {
        watcher.query_one(&listed, &[]).await.is_ok_and(|row| row.get::<_, i64>(0) == 1)
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cancel_request_finds_its_session_through_any_node() {
    let cluster = Cluster::start(3).await;
    let (client, watcher) = (cluster.client(0).await, cluster.client(1).await);
    let connect = async || {
        tokio::net::TcpStream::connect(("127.0.0.1", cluster.nodes[2].sql)).await.expect("connects")
    };
    let cancel = async {
        let sleeping = "SELECT count(*) FROM pg_stat_activity WHERE query = 'SELECT pg_sleep(600)'";
        eventually("the sleep", async || value(&watcher, sleeping).await == "1").await;

        // The same process id with another key.
        let pid: u32 = value(
            &watcher,
            "SELECT pid FROM pg_stat_activity WHERE query = 'SELECT pg_sleep(600)'",
        )
        .await
        .parse()
        .expect("a number");
        let mut wrong =
            std::net::TcpStream::connect(("127.0.0.1", cluster.nodes[2].sql)).expect("connects");
        wrong
            .write_all([16, 80_877_102, pid, 0].map(u32::to_be_bytes).as_flattened())
            .expect("writes");
        assert_eq!(wrong.read(&mut [0]).expect("ends"), 0);
        assert_eq!(value(&watcher, &format!("{sleeping} AND state = 'active'")).await, "1");
        client.cancel_token().cancel_query_raw(connect().await, NoTls).await.expect("is sent");
    };
    assert_eq!(tokio::join!(failure(&client, "SELECT pg_sleep(600)"), cancel).0, "57014");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn counters_and_statements_add_up_over_nodes() {
    let cluster = Cluster::start(3).await;
    let watcher = cluster.client(0).await;
    run(&watcher, "CREATE EXTENSION pg_stat_statements; CREATE ROLE plain; CREATE TABLE t (id int PRIMARY KEY, n int, pad text); CREATE INDEX n ON t (n)").await;
    run(&watcher, "SELECT pg_stat_reset(), pg_stat_statements_reset()").await;
    for node in 0..3 {
        let (client, first) = (cluster.client(node).await, node * 1000);
        run(&client, &format!("INSERT INTO t SELECT i, i, repeat(md5(i::text), 20) FROM generate_series({first}, {first} + 999) i")).await;
        for id in first..first + 4 {
            run(&client, &format!("select pad from t where id = {id}")).await;
        }
        client.query("SELECT pad FROM t WHERE id = $1", &[&-1]).await.expect("runs");
        run(
            &client,
            &format!(
                "UPDATE t SET pad = '' WHERE n = {first}; DELETE FROM t WHERE id = {first} + 1"
            ),
        )
        .await;
        assert_eq!(
            failure(&client, "SELECT 1 / count(*) FILTER (WHERE pad IS NULL) FROM t").await,
            "22012"
        );
    }

    let tables =
        "SELECT seq_scan, idx_scan, n_tup_ins, n_tup_upd, n_tup_del FROM pg_stat_user_tables";
    assert_eq!(rows(&watcher, tables).await, [["3", "21", "3000", "3", "3"]]);
    assert_eq!(
        value(&watcher, "SELECT idx_scan FROM pg_stat_user_indexes WHERE indexrelname = 'n'").await,
        "3"
    );
    let database = "SELECT xact_rollback, tup_inserted, xact_commit >= 21 FROM pg_stat_database WHERE datname = 'postgres'";
    assert_eq!(rows(&watcher, database).await, [["3", "3000", "t"]]);
    assert_eq!(value(&watcher, "SELECT pg_relation_size('t') BETWEEN 1e5 AND 1e7 AND pg_relation_size('n') < pg_relation_size('t')").await, "t");

    let statements = "SELECT calls, rows, total_exec_time > 0 FROM pg_stat_statements WHERE query = 'select pad from t where id = $1'";
    assert_eq!(rows(&watcher, statements).await, [["15", "12", "t"]]);
    assert_eq!(
        rows(&watcher, "SET ROLE plain; SELECT DISTINCT query FROM pg_stat_statements").await,
        [["<insufficient privilege>"]]
    );
    for reset in ["SELECT pg_stat_reset()", "SELECT pg_stat_statements_reset()"] {
        assert_eq!(failure(&watcher, reset).await, "42501");
    }
    run(&watcher, "RESET ROLE; SELECT pg_stat_reset(), pg_stat_statements_reset()").await;
    assert_eq!(rows(&watcher, &format!("{tables}; {statements}")).await, [["0"; 5]]);
    eventually("samples", async || {
        value(&watcher, "SELECT count(DISTINCT node_id) FROM sharddb.samples WHERE statements > 0")
            .await
            == "3"
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn copy_and_index_builds_show_their_progress() {
    let cluster = Cluster::start(3).await;
    let (client, watcher) = (cluster.client(0).await, cluster.client(1).await);
    run(&client, "CREATE TABLE t (a int)").await;
    let mut copy = Box::pin(
        client
            .copy_in::<_, bytes::Bytes>("COPY t FROM STDIN (ON_ERROR ignore)")
            .await
            .expect("begins"),
    );
    copy.send("1\n2\nx\n3\n".into()).await.expect("sends");
    let shown = "SELECT relid::regclass, command, type, bytes_processed, tuples_processed FROM pg_stat_progress_copy";
    eventually("progress", async || {
        rows(&watcher, shown).await == [["t", "COPY FROM", "PIPE", "8", "3"]]
    })
    .await;
    run(&watcher, "ALTER ROLE CURRENT_USER SET sharddb.postgres_version = 18").await;
    let (newer, skipped) =
        (cluster.client(1).await, "SELECT tuples_skipped FROM pg_stat_progress_copy");
    eventually("skipped rows", async || rows(&newer, skipped).await == [["1"]]).await;
    copy.as_mut().finish().await.expect("ends");
    assert_eq!(
        rows(&watcher, &format!("{shown}; SELECT n_tup_ins FROM pg_stat_user_tables")).await,
        [["3"]]
    );

    run(&watcher, "CREATE FUNCTION held(int) RETURNS bool IMMUTABLE LANGUAGE plpgsql AS 'BEGIN PERFORM pg_advisory_xact_lock(1); RETURN true; END'").await;
    run(&watcher, "SELECT pg_advisory_lock(1)").await;
    let watch = async {
        let shown =
            "SELECT relid::regclass, command, tuples_done FROM pg_stat_progress_create_index";
        eventually("progress", async || {
            rows(&watcher, shown).await == [["t", "CREATE INDEX", "3"]]
        })
        .await;
        run(&watcher, "SELECT pg_advisory_unlock(1)").await;
    };
    tokio::join!(run(&client, "CREATE INDEX ON t (a) WHERE held(a)"), watch);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_notice_comes_while_its_statement_runs_and_only_once() {
    let cluster = Cluster::start(1).await;
    let holder = cluster.client(0).await;
    let (client, mut connection) =
        tokio_postgres::connect(&cluster.url(0), NoTls).await.expect("connects");
    let (sender, mut notices) = tokio::sync::mpsc::unbounded_channel();
    tokio::spawn(async move {
        let mut messages = futures::stream::poll_fn(move |cx| connection.poll_message(cx));
        while let Some(Ok(AsyncMessage::Notice(notice))) = messages.next().await {
            sender.send(notice.message().to_owned()).expect("is heard");
        }
    });

    run(&holder, "CREATE FUNCTION f() RETURNS int LANGUAGE plpgsql AS $$ BEGIN RAISE NOTICE 'before'; PERFORM pg_advisory_xact_lock(1); RAISE NOTICE 'after'; RETURN 2; END $$").await;
    for (sql, expected) in
        [("SELECT 1; SELECT f()", vec![["1"], ["2"]]), ("DO 'BEGIN PERFORM f(); END'", vec![])]
    {
        run(&holder, "SELECT pg_advisory_lock(1)").await;
        let release = async {
            eventually("the notice", async || {
                notices.try_recv().is_ok_and(|notice| notice == "before")
            })
            .await;
            run(&holder, "SELECT pg_advisory_unlock(1)").await;
        };
        assert_eq!(tokio::join!(rows(&client, sql), release).0, expected);
        assert_eq!(notices.recv().await.as_deref(), Some("after"));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn statements_and_waits_are_logged_as_json() {
    let mut cluster = Cluster::plan(&[None]);
    cluster.restart_with(0, &[("SHARDDB_LOG_FORMAT", "json")]);
    let (client, holder) =
        (cluster.client(0).await, connect(cluster.nodes[0].sql).await.expect("connects"));
    let logged = || {
        let lines = cluster.nodes[0]
            .log()
            .lines()
            .filter_map(|line| serde_json::from_str(line).ok())
            .collect::<Vec<serde_json::Value>>();
        let text = |line: &serde_json::Value, field: &str| {
            line[field].as_str().unwrap_or_default().to_owned()
        };
        lines
            .iter()
            .filter(|line| line["target"] == "query")
            .map(|line| {
                let message = text(line, "message");
                [message.replace(|c: char| c.is_ascii_digit(), ""), text(line, "detail")]
            })
            .collect::<Vec<_>>()
    };

    run(&client, "SET log_statement = 'mod'; CREATE TABLE t (a int PRIMARY KEY);\nTABLE t").await;
    client.execute("INSERT INTO t\nVALUES ($1)", &[&7]).await.expect("runs");
    for bytes in [2, 0] {
        run(&client, &format!("SET log_parameter_max_length = {bytes}")).await;
        client.execute("DELETE FROM t WHERE a = $1", &[&1234]).await.expect("runs");
    }
    run(&client, "RESET log_statement; SET log_min_duration_statement = '2s'; SELECT 1; SELECT pg_sleep(2.1); RESET log_min_duration_statement").await;
    run(&holder, "BEGIN; DELETE FROM t").await;
    let release = async {
        eventually("the wait", async || logged().len() == 6).await;
        run(&holder, "COMMIT").await;
    };
    tokio::join!(run(&client, "SET log_lock_waits = on; DELETE FROM t"), release);

    let holding = format!("Process holding the lock: {}.", pid(&holder).await);
    let expected = [
        ["statement: CREATE TABLE t (a int PRIMARY KEY)", ""],
        ["execute <unnamed>: INSERT INTO t\nVALUES ($)", "parameters: $1 = '7'"],
        ["execute <unnamed>: DELETE FROM t WHERE a = $", "parameters: $1 = '12...'"],
        ["statement: DELETE FROM t WHERE a = $", ""],
        ["duration: . ms  statement: SELECT pg_sleep(.)", ""],
        ["process  still waiting for ShareLock on transaction  after . ms", holding.as_str()],
        ["process  acquired ShareLock on transaction  after . ms", ""],
    ];
    assert_eq!(logged(), expected);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_dashboard_and_the_alerts_name_metrics_that_exist() {
    let cluster = Cluster::start(1).await;
    failure(&cluster.client(0).await, "SELECT 1 / 0").await;
    let (_, metrics) = http(cluster.nodes[0].http, "GET /metrics", "").expect("answers");
    let (dashboard, alerts) =
        (include_str!("../../../dist/grafana.json"), include_str!("../../../dist/alerts.yml"));
    serde_json::from_str::<serde_json::Value>(dashboard).expect("JSON");
    serde_yaml_ng::from_str::<serde_yaml_ng::Value>(alerts).expect("YAML");

    // Only a node with certificates has the one of their end; the tests of TLS look for it.
    let words = [dashboard, alerts]
        .into_iter()
        .flat_map(|text| text.split(|c: char| !c.is_alphanumeric() && c != '_'));
    let names: Vec<&str> = words
        .filter(|word| {
            word.starts_with("sharddb_") && *word != "sharddb_tls_certificate_expiry_seconds"
        })
        .collect();
    assert!(names.len() > 20);
    for name in names {
        // These have a series for each schedule, slot or cron job, and there is none.
        let is_empty = name.starts_with("sharddb_cron_")
            || ["sharddb_backup_due_timestamp_seconds", "sharddb_replication_slot_lag_seconds"]
                .contains(&name);
        let line = if is_empty { format!("\n# TYPE {name} ") } else { format!("\n{name}{{") };
        assert!(metrics.contains(&line), "{name}");
    }
}
