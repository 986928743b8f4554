//! The audit log. `UPDATE=1` records `testdata/audit` from PostgreSQL 15 with pgaudit.

use crate::common::{Cluster, connect_to, eventually, rows, value};
use crate::delegation::{self, delegated};
use crate::http::metric;
use crate::postgres::{Postgres, programs};
use std::path::Path;
use std::process::Command;

/// The audit lines and errors that a client gets for a script.
fn messages(url: &str, script: &Path) -> String {
    let output = Command::new("psql")
        .args(["-Xq", "-v", "VERBOSITY=terse", url])
        .env("PGOPTIONS", "-c pgaudit.log_client=on -c pgaudit.log_level=notice")
        .stdin(std::fs::File::open(script).expect("a script"))
        .output();
    String::from_utf8_lossy(&output.expect("psql runs").stderr).into_owned()
}

/// The lines in a node's log, without the fields about the session.
fn lines(cluster: &Cluster, node: usize) -> Vec<String> {
    let line =
        |line: &str| Some(line.split_once("pgaudit: AUDIT: ")?.1.split(" pid=").next()?.to_owned());
    cluster.nodes[node].log().lines().filter_map(line).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn lines_are_those_of_pgaudit() {
    let recorder = std::env::var_os("UPDATE").map(|_| {
        Postgres::start_with_args(
            &programs().expect("PostgreSQL 15"),
            &["-c", "shared_preload_libraries=pgaudit"],
        )
    });
    let cluster = Cluster::start(1).await;
    for url in recorder.iter().map(Postgres::url).chain([cluster.url(0)]) {
        rows(&connect_to(&url).await.expect("connects"), "CREATE EXTENSION pgaudit").await;
    }

    let mut count = 0;
    for name in ["classes.sql", "objects.sql"] {
        let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("../testdata/audit").join(name);
        let golden = script.with_extension("out");
        if let Some(postgres) = &recorder {
            std::fs::write(&golden, messages(&postgres.url(), &script)).expect("writes");
        }

        let (found, expected) =
            (messages(&cluster.url(0), &script), std::fs::read_to_string(golden).expect("reads"));
        found
            .lines()
            .zip(expected.lines())
            .for_each(|(found, expected)| assert_eq!(found, expected));
        assert_eq!(found, expected);
        count += found.matches("AUDIT: ").count();
    }
    assert_eq!(lines(&cluster, 0).len(), count);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn neither_delegation_nor_a_retry_repeats_a_line() {
    let cluster = delegation::start().await;
    let (holder, client) = (cluster.client(0).await, cluster.client(1).await);
    rows(&client, "CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES (1, 0)").await;
    rows(
        &client,
        "SET sharddb.delegation = always; SET pgaudit.log = write; SET pgaudit.log_parameter = on",
    )
    .await;
    let before = delegated(&cluster);
    eventually("what is not audited is delegated", async || {
        rows(&client, "TABLE t").await;
        delegated(&cluster) > before
    })
    .await;

    let update = "UPDATE t SET n = n + $1";
    client.execute(update, &[&7i32]).await.expect("updates");
    let mut expected = vec![format!("SESSION,1,1,WRITE,UPDATE,,,{update},7")];

    // MERGE runs again after it has waited for a changed row.
    let merge = "MERGE INTO t USING (SELECT 1) s (id) ON t.id = s.id WHEN MATCHED THEN UPDATE SET n = n + 1";
    for (number, setting, statement, count) in [
        (2, "off", merge.to_owned(), ""),
        (3, "off", format!("BEGIN; {merge}; COMMIT"), ""),
        (4, "off", format!("DO $$ BEGIN {merge}; END $$"), ""),
        (5, "on", merge.to_owned(), ",1"),
    ] {
        rows(&client, &format!("SET pgaudit.log_rows = {setting}")).await;
        rows(&holder, "BEGIN; UPDATE t SET n = n + 1").await;
        tokio::join!(rows(&client, &statement), async {
            let waiters = "SELECT count(*) FROM pg_stat_activity WHERE wait_event_type = 'Lock'";
            eventually("it waits", async || value(&holder, waiters).await == "1").await;
            rows(&holder, "COMMIT").await;
        });
        expected.push(format!("SESSION,{number},1,WRITE,MERGE,,,{merge},<none>{count}"));
    }

    let retries =
        "SELECT max(retries) >= 3 FROM sharddb.statement_windows WHERE query LIKE 'MERGE%'";
    assert_eq!(value(&client, retries).await, "t");
    assert_eq!([0, 1, 2].map(|node| lines(&cluster, node)), [Vec::new(), expected, Vec::new()]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_role_cannot_escape_its_audit() {
    let mut cluster = Cluster::plan(&[None]);
    cluster.restart_with(0, &[("SHARDDB_LOG", "error")]);
    let setup = "CREATE ROLE auditor; CREATE ROLE ann LOGIN; CREATE TABLE t AS SELECT 1 AS pay;
        ALTER TABLE t OWNER TO ann; ALTER DATABASE postgres OWNER TO ann; GRANT SELECT (pay) ON t TO auditor;
        CREATE FUNCTION peek() RETURNS int LANGUAGE sql SECURITY DEFINER AS 'TABLE t';
        ALTER ROLE ann SET pgaudit.role = auditor; ALTER DATABASE postgres SET pgaudit.log = write";
    rows(&cluster.client(0).await, setup).await;

    let url = format!("host=127.0.0.1 port={} user=ann dbname=postgres", cluster.nodes[0].sql);
    connect_to(&format!("{url} options=-cpgaudit.log=none")).await.expect_err("for superusers");
    let ann = connect_to(&url).await.expect("connects");
    for attempt in [
        "SELECT set_config('PGAudit.Role', '', false)",
        "ALTER DATABASE postgres RESET pgaudit.log",
        "CREATE FUNCTION f() RETURNS int LANGUAGE sql SET pgaudit.role = '' AS 'TABLE t'",
    ] {
        let error = ann.batch_execute(attempt).await.expect_err(attempt);
        assert_eq!(error.code().map(|code| code.code()), Some("42501"), "{attempt}");
    }
    rows(&ann, "ALTER ROLE ann RESET ALL; ALTER DATABASE postgres RESET ALL").await;

    let ann = connect_to(&url).await.expect("connects");
    rows(&ann, "DISCARD ALL").await;
    for statement in [
        "SELECT t FROM t",
        "SELECT peek()",
        "SELECT query_to_xml('TABLE t', true, true, '')",
        "BEGIN; REVOKE ALL ON t FROM auditor; TABLE t; ROLLBACK",
        "WITH added AS (INSERT INTO t VALUES (2)) SELECT 1",
    ] {
        let before = lines(&cluster, 0).len();
        rows(&ann, statement).await;
        assert!(lines(&cluster, 0).len() > before, "{statement}");
    }

    let tables = "CREATE TABLE parent (id int PRIMARY KEY); CREATE TABLE child (id int REFERENCES parent ON DELETE CASCADE);
        GRANT DELETE ON child TO auditor; INSERT INTO parent VALUES (1); INSERT INTO child VALUES (1)";
    rows(&ann, tables).await;
    rows(&ann, "DELETE FROM parent").await;
    let last = lines(&cluster, 0).pop().expect("a line");
    assert!(last.contains("WRITE,DELETE,TABLE,public.child,DELETE FROM parent"), "{last}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_log_has_no_password_and_tells_of_its_own_end() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    for statement in [
        "SET pgaudit.log = 'all'; SET pgaudit.log_parameter = on",
        "SELECT 1; CREATE ROLE ann PASSWORD 'hush' SUPERUSER; PREPARE q AS SELECT 2; EXECUTE q",
        "ALTER USER ann PASSWORD U&'hush'",
        "DO $$ BEGIN EXECUTE format('ALTER ROLE ann PASSWORD %L', 'hush'); END $$",
        "SELECT '\nforged'",
        "SET pgaudit.log = none",
    ] {
        rows(&client, statement).await;
    }

    let log = cluster.nodes[0].log();
    assert!(!log.contains("hush") && !log.contains("\nforged"), "{log}");
    for text in
        ["PASSWORD <REDACTED> SUPERUSER", "pgaudit.log is set to \"none\"", "user=\"postgres\""]
    {
        assert!(log.contains(text), "{text}: {log}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_statement_hides_its_values_and_logins_and_refusals_are_logged() {
    let cluster = Cluster::start(1).await;
    let admin = cluster.client(0).await;
    rows(&admin, "CREATE USER ann; CREATE TABLE accounts (iban text); CREATE TABLE closed (); GRANT ALL ON accounts TO ann;
        GRANT ALL ON SCHEMA public TO ann; ALTER ROLE ann SET pgaudit.log = 'write, ddl'").await;
    assert!(!cluster.nodes[0].log().contains("connection authorized"));
    rows(&admin, "ALTER SYSTEM SET log_connections = on").await;
    let ann = connect_to(&cluster.url(0).replace("postgres@", "ann@")).await.expect("connects");

    rows(&ann, "UPDATE accounts SET iban = 'DE02' /* alter user password */").await;
    rows(&ann, "INSERT INTO accounts VALUES ('alter user ann password ''x'''), ('DE03')").await;
    rows(&ann, "CREATE FUNCTION f() RETURNS void LANGUAGE sql AS $$ /* create user, no password */ DELETE FROM accounts $$").await;
    assert!(ann.batch_execute("TABLE closed").await.is_err());
    assert!(ann.execute("DELETE FROM closed WHERE $1", &[&true]).await.is_err());
    for sql in ["ALTER ROLE postgres PASSWORD 'hush'", "ALTER ROLE ann PASSWORD 'x' 'hush'"] {
        assert!(ann.batch_execute(sql).await.is_err());
    }
    assert!(admin.batch_execute("SET log_connections = off").await.is_err());
    rows(&admin, "SET log_min_error_statement = panic").await;
    assert!(admin.batch_execute("SELECT 1 / 0 AS hush").await.is_err());

    let log = cluster.nodes[0].log();
    for parts in [
        ["connection authorized", "user=\"ann\""],
        ["AUDIT", "'DE02'"],
        ["AUDIT", "'DE03'"],
        ["AUDIT", "DELETE FROM accounts"],
        ["permission denied for table closed", "statement=\"TABLE closed\""],
        ["permission denied for table closed", "DELETE FROM closed WHERE $1"],
        ["code=\"42501\"", "ALTER ROLE postgres PASSWORD <REDACTED>"],
        ["code=\"22012\"", "division by zero"],
    ] {
        assert!(
            log.lines().any(|line| parts.iter().all(|part| line.contains(part))),
            "{parts:?}: {log}"
        );
    }
    assert!(!log.contains("hush"), "{log}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_password_that_code_puts_together_is_not_logged() {
    let cluster = Cluster::start(1).await;
    let admin = cluster.client(0).await;
    rows(&admin, "CREATE ROLE kept; SET log_statement = 'all'; SET pgaudit.log = 'all'; SET pgaudit.log_parameter = on").await;

    let bodies = [
        "BEGIN EXECUTE 'create role ' || quote_ident('a') || ' with login password ' || quote_literal('hush')",
        "BEGIN EXECUTE 'create role \"' || 'b' || '\" with password ''' || 'hush' || ''''",
        "DECLARE p text = 'hush'; BEGIN EXECUTE format('create role c password %L', p)",
        "DECLARE q text := 'create role d password %L'; BEGIN EXECUTE format(q, 'hush')",
    ];
    for (at, body) in bodies.iter().enumerate() {
        // The second time the role exists, and the statement is logged for its error.
        let sql =
            format!("DO $$ {body}; EXECUTE 'COMMENT ON ROLE kept IS NULL'; PERFORM {at}; END $$");
        rows(&admin, &sql).await;
        assert!(admin.batch_execute(&sql).await.is_err());

        let log = cluster.nodes[0].log();
        assert!(log.contains(&format!("ROLE kept IS NULL'; PERFORM {at}; END")), "{log}");
        assert!(!log.contains("hush"), "{log}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn while_the_log_fails_only_audited_statements_do() {
    let dir = tempfile::tempdir().expect("a directory");
    let pipe = dir.path().join("log");
    assert!(Command::new("mkfifo").arg(&pipe).status().expect("mkfifo runs").success());
    let collect = || std::fs::File::options().read(true).write(true).open(&pipe).expect("opens");

    let (collector, mut cluster) = (collect(), Cluster::plan(&[None]));
    let redirect = format!("exec \"$0\" \"$@\" 2>'{}'", pipe.display());
    cluster.nodes[0].wrapper = ["sh", "-c", &redirect].map(String::from).into();
    cluster.restart(0);
    let (plain, audited) = (cluster.client(0).await, cluster.client(0).await);
    rows(&plain, "CREATE TABLE t (k int); SET log_min_duration_statement = 0").await;
    rows(&audited, "SET pgaudit.log = 'all, -misc'").await;

    drop(collector);
    eventually("lines are lost", async || {
        rows(&plain, "INSERT INTO t VALUES (1)").await;
        metric(cluster.nodes[0].http, "sharddb_log_lost_lines_total") > 0.0
    })
    .await;
    rows(&plain, "CREATE USER ann").await;

    // With `log_rows`, lines follow the commit.
    for counts_rows in ["off", "on"] {
        rows(&audited, &format!("SET pgaudit.log_rows = {counts_rows}")).await;
        for sql in [
            "TABLE t",
            "INSERT INTO t VALUES (2)",
            "COPY t FROM STDIN",
            "CREATE INDEX CONCURRENTLY i ON t (k)",
            "DO 'BEGIN INSERT INTO t VALUES (2); END'",
        ] {
            let error = audited.batch_execute(sql).await.expect_err(sql);
            assert_eq!(error.code().map(|code| code.code()), Some("58030"), "{sql}");
        }
    }

    // The first of these finds out by itself that the log is back.
    let _collector = collect();
    assert_eq!(value(&audited, "SELECT max(k) FROM t").await, "1");
    assert_eq!(value(&audited, "SELECT to_regclass('i') IS NULL").await, "t");
}
