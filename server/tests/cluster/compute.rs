//! Statements that compute for minutes: other sessions do not wait for them, and they end when they
//! are cancelled. The bounds are generous: without pauses, all others would wait for minutes.

use crate::common::{Cluster, eventually, http, value};
use crate::delegation::{self, Wire};
use rustix::process::Signal;
use std::time::{Duration, Instant};
use tokio::task::JoinHandle;
use tokio_postgres::error::{DbError, ErrorPosition};
use tokio_postgres::{Client, NoTls};

/// Far more than another session should wait, far less than the statements take.
const SOON: Duration = Duration::from_secs(10);

/// Each would run for minutes.
const LONG: &[&str] = &[
    // Functions, aggregates.
    "SELECT max(md5(g::text)) FROM generate_series(1, 1000000000) g",
    // A nested loop.
    "SELECT count(*) FROM generate_series(1, 1000000) a, generate_series(1, 1000000) b",
    // A filter over stored rows, again and again.
    "SELECT count(*) FROM t a, t b, t c WHERE a.v + b.v + c.v = -1",
    // Sorting.
    "SELECT g FROM generate_series(1, 1000000000) g ORDER BY md5(g::text) LIMIT 1",
    // A set that never ends, in the select list.
    "SELECT count(*) FROM (SELECT generate_series(1, 1000000000000)) s",
    // One subquery after the other.
    "SELECT count(*) FROM t a WHERE (SELECT count(*) FROM t b, t c WHERE b.v + c.v > a.v) < 0",
    // Groups of windows.
    "SELECT sum(s) FROM (SELECT sum(v) OVER (ORDER BY v ROWS BETWEEN CURRENT ROW AND UNBOUNDED \
     FOLLOWING) AS s FROM (SELECT a.v FROM t a, generate_series(1, 200) b) r) w",
];

/// Runs something that must not take long.
async fn soon<T>(what: &str, work: impl Future<Output = T>) -> T {
    let done = tokio::time::timeout(SOON, work).await;
    done.unwrap_or_else(|_| panic!("{what} waited for another session's statement"))
}

/// Begins a statement; its SQLSTATE once it has failed.
fn begin(client: Client, sql: &'static str) -> JoinHandle<Option<String>> {
    tokio::spawn(async move {
        let error = client.simple_query(sql).await.expect_err(sql);
        error.code().map(|code| code.code().to_owned())
    })
}

async fn fill(client: &Client) {
    let sql = "CREATE TABLE t (id int PRIMARY KEY, v int); \
               INSERT INTO t SELECT g, g FROM generate_series(1, 3000) g; \
               CREATE TABLE o (id int PRIMARY KEY, v int); INSERT INTO o VALUES (1, 0)";
    client.batch_execute(sql).await.expect("fills");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn long_statements_stop_nobody_and_end_when_told() {
    let cluster = Cluster::start(1).await;
    let other = cluster.client(0).await;
    fill(&other).await;
    for sql in LONG {
        // More of them than the machine of a developer has processors to spare.
        let mut running = Vec::new();
        for _ in 0..3 {
            let client = cluster.client(0).await;
            running.push((client.cancel_token(), begin(client, sql)));
        }
        tokio::time::sleep(Duration::from_millis(300)).await;

        // All others go on: open sessions, new ones, writers, and HTTP requests.
        soon("SELECT", value(&other, "SELECT 1")).await;
        soon("UPDATE", other.batch_execute("UPDATE o SET v = v + 1")).await.expect("updates");
        drop(soon("a new session", cluster.client(0)).await);
        let port = cluster.nodes[0].http;
        let health = tokio::task::spawn_blocking(move || http(port, "GET /health", ""));
        let (status, _) = soon("/health", health).await.expect("no panic").expect("an answer");
        assert_eq!(status, 200);

        for (token, statement) in running {
            assert!(!statement.is_finished(), "{sql} was to take minutes");
            token.cancel_query(NoTls).await.expect("the request is sent");
            let code = soon("cancel", statement).await.expect("no panic");
            assert_eq!(code.as_deref(), Some("57014"), "{sql}");
        }
    }
}

/// Rows beyond memory go to files, which are deleted when the statement ends.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_sort_on_disk_stops_nobody_and_leaves_no_files() {
    let cluster = Cluster::start(1).await;
    let folder = cluster.nodes[0].dir.join("temp");
    let files = || std::fs::read_dir(&folder).expect("the folder").count();

    let client = cluster.client(0).await;
    client.batch_execute("SET work_mem = '1MB'").await.expect("sets");
    let token = client.cancel_token();
    let statement = begin(
        client,
        "SELECT count(*) FROM (SELECT g FROM generate_series(1, 1000000000) g \
         ORDER BY md5(g::text) OFFSET 1) s",
    );
    eventually("rows are in files", async || files() > 0).await;

    let other = cluster.client(0).await;
    soon("SELECT", value(&other, "SELECT 1")).await;
    token.cancel_query(NoTls).await.expect("the request is sent");
    let code = soon("cancel", statement).await.expect("no panic");
    assert_eq!(code.as_deref(), Some("57014"));
    eventually("the files are gone", async || files() == 0).await;
}

/// The values are not large, but each call would take minutes.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_search_that_reads_its_value_again_and_again_is_interrupted() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    client.batch_execute("SET statement_timeout = '200ms'").await.expect("sets");

    for sql in [
        "SELECT repeat('a', 250000 + g) LIKE '%' || repeat('_', 125000) || 'b' \
         FROM generate_series(1, 9) g",
        "SELECT jsonb_path_exists(('[' || repeat('1,', 100000) || '1]')::jsonb, '$[*] ? (@ > $[*])')",
    ] {
        let error = soon("the timeout", client.simple_query(sql)).await.expect_err(sql);
        assert_eq!(error.code().map(|code| code.code()), Some("57014"), "{sql}");
    }
}

/// A text that comes again is planned before its statement begins, and so is that of a Parse.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn timeouts_interrupt_planning_in_both_protocols() {
    let cluster = delegation::start().await;
    cluster.client(0).await.batch_execute("CREATE EXTENSION pgcrypto").await.expect("creates");
    let sql = "SELECT crypt('a', '$2a$31$abcdefghijklmnopqrstuu')";

    for (timeout, code) in [("statement_timeout", "C57014"), ("transaction_timeout", "C25P04")] {
        for delegation in ["off", "always"] {
            for line in [format!("Q {sql}"), format!("Q {sql}"), format!("X {sql} | S")] {
                let mut session = Wire::open(&cluster, delegation);
                let answer = session.say(&format!("Q SET {timeout} = 200"));

                // On a busy machine the session may have ended already.
                let answer = if answer.contains(code) { answer } else { session.say(&line) };
                assert!(answer.contains(code), "{timeout}, {delegation}, {line}: {answer}");
            }
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_pause_before_sync_does_not_time_the_commit_out() {
    let cluster = Cluster::start(3).await;
    let mut session = Wire::open(&cluster, "off");
    session.say(
        "Q CREATE TABLE t (id int);
        CREATE FUNCTION nap() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(0.01); RETURN NULL; END';
        CREATE CONSTRAINT TRIGGER nap AFTER INSERT ON t INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION nap()",
    );
    session.say(&format!("Q SET statement_timeout = {}", SOON.as_millis()));

    session.say("X INSERT INTO t VALUES (1) | H");
    tokio::time::sleep(SOON).await;
    assert_eq!(session.say("S"), "Z I\n");
    assert_eq!(value(&cluster.client(0).await, "TABLE t").await, "1");
}

/// The call has no pause in which the connection could look at its socket.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_single_long_call_ends_when_its_client_is_gone() {
    let cluster = Cluster::start(1).await;
    let other = cluster.client(0).await;
    let (client, connection) = tokio_postgres::connect(&cluster.url(0), NoTls).await.expect("ok");
    let connection = tokio::spawn(connection);

    // Each match looks at the whole rest of the text.
    let _statement = begin(client, "SELECT regexp_count(repeat('a', 2000000), 'a.*b|a')");
    let count = "SELECT count(*) FROM pg_stat_activity WHERE query LIKE 'SELECT regexp_count%'";
    eventually("it runs", async || value(&other, count).await == "1").await;

    connection.abort();
    eventually("the session has ended", async || value(&other, count).await == "0").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn temporary_tables_go_with_a_session_whose_last_statement_was_interrupted() {
    let cluster = Cluster::start(1).await;
    let other = cluster.client(0).await;
    for last in [
        "SET statement_timeout = '10ms'; SELECT pg_sleep(600)",
        "SELECT pg_cancel_backend(pg_backend_pid()), pg_sleep(600)",
        "SELECT pg_terminate_backend(pg_backend_pid()), pg_sleep(600)",
    ] {
        let client = cluster.client(0).await;
        client.batch_execute("CREATE TEMP TABLE left_over (a int)").await.expect("creates");
        client.batch_execute(last).await.expect_err(last);
        drop(client);

        let count = "SELECT count(*) FROM pg_class WHERE relname = 'left_over'";
        eventually(last, async || value(&other, count).await == "0").await;
    }
}

/// Its plan is made before it begins.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_statement_that_timed_out_does_not_end_the_next() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    client.batch_execute("SET statement_timeout = '300ms'").await.expect("sets");
    client.batch_execute("SELECT pg_sleep(20)").await.expect_err("times out");
    let rows = client.query("SELECT g FROM generate_series(1, $1::int) g", &[&3]).await;
    assert_eq!(rows.expect("has time of its own").len(), 3);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_long_statement_on_the_leader_changes_no_leader() {
    let cluster = Cluster::start(3).await;
    let client = cluster.client(0).await;
    fill(&client).await;
    let find = "SELECT string_agg(leader::text || ':' || epoch, ',' ORDER BY range_id) \
                FROM sharddb.ranges";
    let before = value(&client, find).await;
    let leader: usize = before.split(':').next().expect("a leader").parse().expect("a number");

    // It lasts longer than any lease.
    let busy = cluster.client(leader - 1).await;
    busy.batch_execute("SET statement_timeout = '7s'").await.expect("sets");
    let statement = begin(busy, LONG[2]);
    while !statement.is_finished() {
        for node in 0..3 {
            let other = soon("a session", cluster.client(node)).await;
            soon("UPDATE", other.batch_execute("UPDATE o SET v = v + 1")).await.expect("updates");
        }
    }
    assert_eq!(statement.await.expect("no panic").as_deref(), Some("57014"));
    assert_eq!(value(&client, find).await, before, "leaders have changed");
}

/// The text alone takes a while to read.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_long_text_is_interrupted_too() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    let rows: Vec<String> = (0..2_000_000).map(|n| format!("({n})")).collect();
    let sql = format!("SELECT count(*) FROM (VALUES {}) v", rows.join(","));
    client.batch_execute("SET statement_timeout = '100ms'").await.expect("sets");
    let start = Instant::now();
    let error = soon("the timeout", client.simple_query(&sql)).await.expect_err("too long");
    assert_eq!(error.code().map(|code| code.code()), Some("57014"), "{:?}", start.elapsed());
    assert_eq!(value(&client, "SELECT 1").await, "1");
}

/// A long text is planned on another thread.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_long_text_sees_the_types_that_its_transaction_has_changed() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    client.batch_execute("CREATE TYPE mood AS ENUM ('sad')").await.expect("creates");
    client.batch_execute("BEGIN; ALTER TYPE mood RENAME VALUE 'sad' TO 'glad'").await.expect("ok");

    let rows = vec!["('glad'::mood)"; 10_000].join(",");
    let sql = format!("SELECT min(m) FROM (VALUES {rows}) v (m)");
    assert_eq!(value(&client, &sql).await, "glad");
}

/// A long parameter is read on another thread, and a long text is not copied out of its message.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn long_texts_and_parameters_arrive_whole() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    let long = "é".repeat(1_000_000);

    let sql = format!("SELECT $1::text = '{long}', current_query()");
    let statement = client.prepare(&sql).await.expect("prepares");
    let row = client.query_one(&statement, &[&long]).await.expect("runs");
    assert!(row.get::<_, bool>(0));
    assert!(row.get::<_, &str>(1) == sql);

    let error = client.query_one(&statement, &[&(long + "\0")]).await.expect_err("has a NUL");
    assert_eq!(error.code().map(|code| code.code()), Some("22021"));
}

/// The client gets the error while another task still undoes the writes.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_block_goes_on_after_a_large_statement_was_cancelled_behind_a_savepoint() {
    let cluster = Cluster::start(1).await;
    let (client, other) = (cluster.client(0).await, cluster.client(0).await);
    client.batch_execute("CREATE TABLE t (id int PRIMARY KEY)").await.expect("creates");

    for (end, rows) in [("ROLLBACK TO s; COMMIT", "0,1"), ("COMMIT", "1"), ("ROLLBACK", "1")] {
        let writes = "BEGIN; INSERT INTO t VALUES (0); SAVEPOINT s; \
                      INSERT INTO t SELECT generate_series(1, 100000); \
                      SET LOCAL statement_timeout = '10ms'";
        client.batch_execute(writes).await.expect("writes");
        let error = client.batch_execute("SELECT pg_sleep(600)").await.expect_err("times out");
        assert_eq!(error.code().map(|code| code.code()), Some("57014"));

        // The locks behind the savepoint are released without another message of their client.
        other.batch_execute("INSERT INTO t VALUES (1)").await.expect("inserts");
        client.batch_execute(end).await.expect(end);

        let found = value(&client, "SELECT string_agg(id::text, ',' ORDER BY id) FROM t").await;
        assert_eq!(found, rows, "{end}");
        client.batch_execute("DELETE FROM t").await.expect("deletes");
    }
}

/// The code of a function, and a text that code makes, are read while their statement runs.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn long_code_is_interrupted_too() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    let steps = "a := 1; ".repeat(1_000_000);
    client.batch_execute("SET statement_timeout = '1s'").await.expect("sets");

    for sql in [
        format!("DO $$ DECLARE a int; BEGIN LOOP {steps} END LOOP; END $$"),
        "DO $$ BEGIN LOOP EXECUTE repeat('SELECT 1; ', 1000000); END LOOP; END $$".to_owned(),
        format!("CREATE FUNCTION g() RETURNS int BEGIN ATOMIC {} END", "SELECT 1;".repeat(200_000)),
        format!(
            "CREATE FUNCTION f() RETURNS int LANGUAGE sql AS '{}'",
            "SELECT 1;".repeat(200_000)
        ),
    ] {
        let error = soon("the timeout", client.simple_query(&sql)).await.expect_err("too long");
        assert_eq!(error.code().map(|code| code.code()), Some("57014"));
    }
}

/// Each statement is so short that the request comes between two of them.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cancel_request_is_not_lost_between_statements() {
    let cluster = Cluster::start(1).await;
    let (client, other) = (cluster.client(0).await, cluster.client(0).await);
    let token = client.cancel_token();
    let sets = "SET lock_timeout = 0; ".repeat(100_000);
    let sql = format!("SELECT pg_advisory_lock(1); {sets} SELECT pg_sleep(600)");
    let statement = tokio::spawn(async move { client.batch_execute(&sql).await });

    let locks = "SELECT count(*) FROM pg_locks WHERE locktype = 'advisory'";
    eventually("the first statement has run", async || value(&other, locks).await == "1").await;
    token.cancel_query(NoTls).await.expect("the request is sent");

    let error = soon("cancel", statement).await.expect("no panic").expect_err("cancelled");
    assert_eq!(error.code().map(|code| code.code()), Some("57014"));
}

/// The statements of a query string share one index of its lines.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_error_at_the_end_of_many_statements_has_its_position() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    let before = format!("{}SELECT ", "SELECT 'é';\n".repeat(20_000));

    let error = client.batch_execute(&format!("{before}missing")).await.expect_err("no column");
    let position = ErrorPosition::Original(before.chars().count() as u32 + 1);
    assert_eq!(error.as_db_error().and_then(DbError::position), Some(&position));
}

/// Another thread encodes them, and the session copies them in parts.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn large_values_reach_the_client_in_both_formats() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    let (text, numbers) = ("é1".repeat(300_000), vec![7; 300_000]);
    let sql = "SELECT repeat('é1', 300000), array_fill(7, ARRAY[300000]), 1";

    let row = client.query_one(sql, &[]).await.expect("a row");
    assert!(row.get::<_, &str>(0) == text && row.get::<_, Vec<i32>>(1) == numbers);
    assert_eq!(row.get::<_, i32>(2), 1);

    assert!(value(&client, "SELECT repeat('é1', 300000)").await == text);
    let printed = format!("{{{}7}}", "7,".repeat(299_999));
    assert!(value(&client, "SELECT array_fill(7, ARRAY[300000])").await == printed);
}

/// Closed terminals and log rotation send it.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_hangup_ends_nothing() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    cluster.signal(0, Signal::HUP);
    tokio::time::sleep(Duration::from_millis(300)).await;
    assert_eq!(value(&client, "SELECT 1").await, "1");
}
