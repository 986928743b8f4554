//! `pg_cron` and row expiry. The simulator has the failovers of the scheduler.

mod expiry;

use crate::backup::dump;
use crate::common::{Cluster, connect, eventually, http, json_of, rows, value};
use crate::past::{failure, run};
use crate::postgres::{Postgres, programs};
use sql::extensions::cron_schedule::Schedule;
use tokio_postgres::{Client, SimpleQueryMessage};
use types::TimeZone;

async fn answer(client: &Client, sql: &str) -> String {
    let shown = |message: &SimpleQueryMessage| match message {
        SimpleQueryMessage::Row(row) => {
            format!("{:?}", (0..row.len()).map(|at| row.get(at)).collect::<Vec<_>>())
        }
        _ => String::new(),
    };
    match client.simple_query(sql).await {
        Ok(messages) => messages.iter().map(shown).collect(),
        Err(error) => format!("{:?}", error.as_db_error().map(|own| (own.code(), own.message()))),
    }
}

async fn until(client: &Client, query: &str, expected: &str) {
    eventually(query, async || rows(client, query).await.concat().join("|") == expected).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_functions_answer_as_those_of_pg_cron() {
    let preload = ["-c", "shared_preload_libraries=pg_cron"];
    let postgres = Postgres::start_with_args(&programs().expect("PostgreSQL 15"), &preload);
    let cluster = Cluster::start(1).await;
    let (ours, theirs) = (cluster.client(0).await, connect(postgres.port).await.expect("connects"));

    let script = std::fs::read_to_string(testkit::repository_file("testdata/cron/functions.sql"));
    for sql in script.expect("a script").lines() {
        assert_eq!(answer(&ours, sql).await, answer(&theirs, sql).await, "{sql}");
    }
}

#[test]
fn schedules_keep_their_counts_in_a_leap_year_with_summer_time() {
    // The start of 2024 in Berlin.
    let (zone, start) = (TimeZone::parse("Europe/Berlin").expect("a zone"), 1_704_063_600);
    let expected = [
        ("30 2 * * *", 366),
        ("@hourly", 366 * 24),
        ("0 0 $ * *", 12),
        ("0 0 29 feb *", 1),
        ("0 0 * * 7", 52),
        ("0 0 13 * fri", 12 + 52 - 2),
        ("0,30 9-17/4 * * mon", 53 * 6),
    ];

    for (text, runs) in expected {
        let Some(Schedule::Calendar(calendar)) = Schedule::parse(text) else { panic!("{text}") };
        let times = (0..366 * 48).map(|half_hours| start + half_hours * 1800);
        let due = times.filter(|now| calendar.seek(&mut (now - 1), *now, &zone));
        assert_eq!(due.count(), runs, "{text}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn cron_jobs_run_as_their_owners_and_one_run_at_a_time() {
    let cluster = Cluster::start(3).await;
    let client = cluster.client(0).await;
    run(&client, "CREATE EXTENSION pg_cron; CREATE ROLE app LOGIN; GRANT USAGE ON SCHEMA cron TO app;
        ALTER ROLE app SET default_transaction_isolation = serializable; CREATE TABLE log (who text); GRANT INSERT ON log TO app;
        SELECT cron.schedule('1 second', 'VACUUM log'); SET ROLE app;
        SELECT cron.schedule('1 second', c) FROM unnest(ARRAY['RESET ROLE; INSERT INTO log SELECT session_user FROM pg_sleep(1.2)',
            'TABLE log', 'VALUES (1), (2)', 'SELECT pg_sleep(600)']) c; RESET ROLE").await;

    let first = "SELECT DISTINCT ON (jobid) status, return_message FROM cron.job_run_details ORDER BY jobid, runid";
    let outcomes = "succeeded|VACUUM|succeeded|INSERT 0 1|failed|ERROR:  permission denied for table log\n|succeeded|2 rows|running|NULL";
    until(&client, first, outcomes).await;
    assert_eq!(rows(&client, "SELECT DISTINCT who FROM log").await, [["app"]]);
    let failing = || {
        json_of(&["status", "--join", &cluster.rpc_address(2)]).1["jobs"]["failing_cron_jobs"]
            .to_string()
    };
    let has_metric = |text: &str| {
        http(cluster.nodes[2].http, "GET /metrics", "").expect("answers").1.contains(text)
    };
    eventually("the failed job", async || failing() == "[3]").await;
    assert!(has_metric("sharddb_cron_failure_timestamp_seconds{role=\"proxy\",cron_job=\"3\"} 1"));
    run(&client, "GRANT SELECT ON log TO app").await;
    eventually("its repair", async || failing() == "[]").await;
    assert!(has_metric("sharddb_cron_failed_runs{role=\"proxy\",cron_job=\"3\"} 0"));

    let dumped = dump(&cluster.url(1));
    assert!(!dumped.iter().any(|line| line.starts_with("CREATE SCHEMA")));
    assert!(dumped.iter().any(|line| line.starts_with("1\t1 second\tVACUUM log")));

    run(&client, "SELECT cron.unschedule(5); ALTER ROLE app NOLOGIN").await;
    until(
        &client,
        "SELECT return_message FROM cron.job_run_details WHERE jobid = 5",
        "job canceled",
    )
    .await;
    let refused =
        "SELECT bool_or(return_message ~ 'not permitted to log in') FROM cron.job_run_details";
    until(&client, refused, "t").await;

    for scope in ["", "ALTER ROLE app", "ALTER DATABASE postgres"] {
        assert_eq!(failure(&client, &format!("{scope} SET cron.log_run = off")).await, "55P02");
    }
    run(&client, "ALTER SYSTEM SET cron.database_name = other").await;
    until(&client, "SELECT state FROM sharddb.jobs WHERE kind = 'cron'", "succeeded").await;
}

/// Of 300 sessions, the last two have not expired. An invoice holds number 7 back.
const SESSIONS: &str = "CREATE ROLE app; GRANT CREATE ON SCHEMA public TO app; SET ROLE app;
    CREATE TABLE sessions (id int PRIMARY KEY, seen timestamptz) PARTITION BY RANGE (id);
    CREATE TABLE low PARTITION OF sessions FOR VALUES FROM (0) TO (100); CREATE TABLE high PARTITION OF sessions DEFAULT;
    CREATE TABLE carts (id int REFERENCES sessions ON DELETE CASCADE); CREATE TABLE invoices (id int REFERENCES sessions);
    CREATE TABLE log (id int, who text, batch timestamptz);
    CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO log VALUES (OLD.id, session_user, now()); RETURN OLD; END';
    CREATE TRIGGER note AFTER DELETE ON sessions FOR EACH ROW EXECUTE FUNCTION note();
    INSERT INTO sessions SELECT g, now() - interval '2 days' FROM generate_series(1, 298) g;
    INSERT INTO sessions VALUES (299, NULL), (300, now()); INSERT INTO carts SELECT id FROM sessions; INSERT INTO invoices VALUES (7); RESET ROLE";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rows_expire_with_triggers_and_foreign_keys_beside_locks_and_a_kill() {
    let mut cluster = Cluster::start(3).await;
    let (client, holder) = (cluster.client(0).await, cluster.client(1).await);
    run(&client, SESSIONS).await;
    run(&client, "ALTER ROLE app SET pgaudit.log = write").await;
    run(&client, "ALTER SYSTEM SET sharddb.row_expiry = off").await;
    run(&client, "ALTER TABLE sessions SET (expire_column = seen, expire_after = '1 day', expire_every = '1 s', expire_batch_rows = 64);
        ALTER TABLE sessions RENAME seen TO \"Last seen\"; ALTER TABLE sessions SET (expire_column = \"Last seen\")").await;
    run(&client, "SELECT sharddb.split_table('high', 200)").await;
    for change in [
        "DROP \"Last seen\"",
        "ALTER \"Last seen\" TYPE text",
        "SET (expire_column = id)",
        "SET (expire_after = 30)",
        "SET (expire_after = '-1 day')",
    ] {
        assert_eq!(failure(&client, &format!("ALTER TABLE sessions {change}")).await, "22023");
    }

    run(&holder, "BEGIN; UPDATE sessions SET \"Last seen\" = now() WHERE id = 150").await;
    run(&client, "ALTER SYSTEM RESET sharddb.row_expiry").await;
    until(&client, "SELECT error ~ 'foreign key' FROM sharddb.jobs", "t").await;
    until(&client, "SELECT id FROM carts ORDER BY 1", "7|150|299|300").await;
    run(&holder, "COMMIT").await;
    assert!(cluster.nodes.iter().any(|node| node.log().contains(",WRITE,DELETE,")));

    let address = "SELECT rpc_address FROM sharddb.jobs JOIN sharddb.nodes USING (node_id)";
    let address = value(&client, address).await;
    let owner = (0..3).find(|at| cluster.rpc_address(*at) == address).expect("the job's node");
    cluster.kill(owner);
    let client = cluster.client((owner + 1) % 3).await;
    eventually("a delete", async || client.batch_execute("DELETE FROM invoices").await.is_ok())
        .await;
    until(&client, "SELECT id FROM sessions ORDER BY 1", "150|299|300").await;

    let log = "SELECT who, sum(count), max(count) <= 64 FROM (SELECT who, count(*) FROM log GROUP BY who, batch) b GROUP BY 1";
    assert_eq!(rows(&client, log).await, [["app", "297", "t"]]);
    run(&client, "DROP TABLE sessions CASCADE").await;
    until(&client, "SELECT state FROM sharddb.jobs", "succeeded").await;
}
