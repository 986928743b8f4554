//! A parameter or a clause has its effect or is refused, and `pg_reload_conf()` reaches all nodes.

use crate::common::{Cluster, rows, value};
use crate::past::{failure, run};
use tokio_postgres::NoTls;

/// What PostgreSQL takes and acts on, with the SQLSTATE of its refusal here.
const REFUSED: &[(&str, &str)] = &[
    ("SET timezone_abbreviations = 'India'", "0A000"),
    ("SET exit_on_error = on", "0A000"),
    ("SET backslash_quote = off", "0A000"),
    ("SET lc_messages = 'de_DE.UTF-8'", "0A000"),
    ("SET auto_explain.log_triggers = on", "0A000"),
    ("SET pg_stat_statements.track = none", "0A000"),
    ("SET pg_stat_statements.track_utility = off", "0A000"),
    ("SET pg_stat_statements.track_planning = on", "0A000"),
    ("SET pg_stat_statements.trak = top", "42602"),
    ("SET pgcrypto.builtin_crypto_enabled = off", "0A000"),
    ("SELECT set_config('track_activities', 'off', false)", "0A000"),
    ("ALTER SYSTEM SET log_temp_files = 0", "0A000"),
    ("ALTER DATABASE postgres SET lo_compat_privileges = on", "0A000"),
    ("ALTER ROLE postgres SET session_preload_libraries = supautils, safeupdate", "0A000"),
    ("CREATE FUNCTION f() RETURNS int SET exit_on_error = on RETURN 1", "0A000"),
    ("SET sharddb.leader_zone = 'a'", "0A000"),
    ("ALTER ROLE postgres SET sharddb.leader_zone = 'a'", "0A000"),
    ("SET sharddb.follower_reads = 'maybe'", "22023"),
    ("SELECT set_config('sharddb.readat', '-1s', false)", "42602"),
    ("SET pgaudit.logs = 'all'", "42602"),
    ("SET transform_null_equals = on; CREATE VIEW v AS SELECT 1 = NULL", "0A000"),
    ("SET transform_null_equals = on; CREATE TABLE u (a int CHECK (a = NULL))", "0A000"),
    (r"SET standard_conforming_strings = off; DO $$ BEGIN PERFORM '\n'; END $$", "0A000"),
    ("SET standard_conforming_strings = off; SELECT newline()", "0A000"),
    ("CREATE TYPE pair AS (a text COLLATE \"de-x-icu\")", "0A000"),
    ("CREATE TYPE r AS RANGE (subtype = text, subtype_opclass = text_pattern_ops)", "0A000"),
    ("REVOKE EXECUTE ON ALL FUNCTIONS IN SCHEMA pg_catalog FROM PUBLIC", "0A000"),
    ("CREATE TABLE u (a int UNIQUE NOT ENFORCED)", "42601"),
];

/// What dumps, drivers and tuning guides send.
const ACCEPTED: &str = "SET lc_messages = 'en_US.UTF-8'; SET timezone_abbreviations = 'Default'; SET exit_on_error = off;
    SET jit = off; SET synchronous_commit = off; SET synchronize_seqscans = off; SET escape_string_warning = off;
    SET maintenance_work_mem = '1GB'; SET random_page_cost = 1.1; SET hnsw.iterative_scan = strict_order;
    SET auto_explain.log_buffers = on; SET app.tenant = 1; SET sharddb.transaction_bytes_max = '1GB';
    ALTER DATABASE postgres SET sharddb.leader_zone = 'a'; ALTER DATABASE postgres SET session_preload_libraries = auto_explain";

#[tokio::test]
async fn what_would_have_no_effect_is_refused() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    run(&client, r"CREATE FUNCTION newline() RETURNS text LANGUAGE sql AS $$ SELECT '\n' $$").await;
    for (sql, code) in REFUSED {
        assert_eq!(failure(&client, sql).await, *code, "{sql}");
    }
    run(&client, ACCEPTED).await;

    let mut config: tokio_postgres::Config = cluster.url(0).parse().expect("a URL");
    let Err(refusal) = config.options("-c exit_on_error=on").connect(NoTls).await else {
        panic!("the client is let in")
    };
    assert_eq!(refusal.code().map(|code| code.code()), Some("0A000"));
}

#[tokio::test]
async fn safeupdate_refuses_writes_without_a_condition() {
    let cluster = Cluster::start(1).await;
    let before = cluster.client(0).await;
    run(&before, "CREATE TABLE t (a int); INSERT INTO t VALUES (1), (2); UPDATE t SET a = a").await;
    run(&before, "ALTER ROLE postgres SET session_preload_libraries = safeupdate").await;

    let guarded = cluster.client(0).await;
    for sql in [
        "UPDATE t SET a = a",
        "DELETE FROM t",
        "WITH gone AS (DELETE FROM t RETURNING a) TABLE gone",
        "DO 'BEGIN DELETE FROM t; END'",
    ] {
        assert_eq!(failure(&guarded, sql).await, "21000", "{sql}");
    }
    run(&guarded, "DELETE FROM t WHERE a = 1; CREATE INDEX ON t ((a + 1)) WHERE a > 0; ALTER TABLE t ALTER a TYPE bigint").await;
    run(&guarded, "SET safeupdate.enabled = off; UPDATE t SET a = 3").await;
    assert_eq!(value(&before, "TABLE t").await, "3");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_reload_reaches_the_open_sessions_of_all_nodes() {
    let cluster = Cluster::start(3).await;
    let admin = cluster.client(0).await;
    run(&admin, "CREATE TABLE t (a int); ALTER DATABASE postgres SET lock_timeout = '7s'").await;
    let (pooled, busy, own) =
        (cluster.client(1).await, cluster.client(2).await, cluster.client(2).await);
    let insert = pooled.prepare("INSERT INTO t VALUES (1)").await.expect("is prepared");
    run(&busy, "BEGIN").await;
    run(&own, "SET default_transaction_read_only = off").await;

    run(&admin, "ALTER SYSTEM SET default_transaction_read_only = on").await;
    run(&admin, "ALTER SYSTEM SET lock_timeout = '1s'").await;
    assert_eq!(value(&admin, "SELECT pg_reload_conf()").await, "t");

    let refusal = pooled.execute(&insert, &[]).await.expect_err("is read-only");
    assert_eq!(refusal.code().map(|code| code.code()), Some("25006"));
    assert_eq!(value(&pooled, "SHOW lock_timeout").await, "7s");
    run(&own, "INSERT INTO t VALUES (2)").await;
    run(&busy, "INSERT INTO t VALUES (3); COMMIT").await;
    assert_eq!(failure(&busy, "INSERT INTO t VALUES (4)").await, "25006");

    // The administrator's own session is read-only too.
    assert_eq!(value(&admin, "SHOW transaction_read_only").await, "on");
    run(&admin, "ALTER SYSTEM RESET default_transaction_read_only").await;
    assert_eq!(value(&admin, "SELECT pg_reload_conf()").await, "t");
    pooled.execute(&insert, &[]).await.expect("writes again");
    assert_eq!(value(&admin, "SELECT sum(a) FROM t").await, "6");
}

#[tokio::test]
async fn the_check_names_functions_that_do_not_parse() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    run(
        &client,
        "SET check_function_bodies = off;
         CREATE PROCEDURE old() LANGUAGE plpgsql AS 'BEGIN CREATE TABLE a (id int AUTO_INCREMENT); END';
         CREATE PROCEDURE sound() LANGUAGE plpgsql AS 'DECLARE r missing%ROWTYPE; BEGIN DROP TABLE a; END'",
    )
    .await;
    let found = rows(&client, "SELECT object_name, problem, detail FROM sharddb.check()").await;
    assert_eq!(
        found,
        [["public.old", "unreadable_function", "syntax error at or near \"AUTO_INCREMENT\""]]
    );
}

#[tokio::test]
async fn the_check_names_functions_with_types_and_operators_of_other_dialects() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    run(
        &client,
        "SET check_function_bodies = off;
         CREATE FUNCTION a() RETURNS bool LANGUAGE sql AS 'SELECT 1 == 1';
         CREATE FUNCTION b() RETURNS bool LANGUAGE plpgsql AS 'BEGIN RETURN 1 !=-1; END';
         CREATE FUNCTION c() RETURNS float8 LANGUAGE sql AS 'SELECT CAST(1 AS FLOAT64)';
         CREATE PROCEDURE d() LANGUAGE plpgsql AS 'DECLARE x double; y double; BEGIN END';
         CREATE PROCEDURE e() LANGUAGE plpgsql AS 'BEGIN CREATE TABLE t (a nvarchar(9)); END';
         CREATE PROCEDURE sound() LANGUAGE plpgsql AS $$ DECLARE float64 double precision; BEGIN
             float64 := 1; PERFORM double, nvarchar, (SELECT 1 AS double), '==', 1 != -1 /* == */ FROM t; END $$",
    )
    .await;

    let check = "SELECT object_name, detail FROM sharddb.check() ORDER BY 1";
    let expected = [
        ["public.a", "operator does not exist: =="],
        ["public.b", "operator does not exist: !=-"],
        ["public.c", "type \"float64\" does not exist"],
        ["public.d", "type \"double\" does not exist"],
        ["public.e", "type \"nvarchar\" does not exist"],
    ];
    assert_eq!(rows(&client, check).await, expected);

    run(
        &client,
        "CREATE OPERATOR == (LEFTARG = int, RIGHTARG = int, FUNCTION = int4eq);
         CREATE DOMAIN nvarchar AS text",
    )
    .await;
    assert_eq!(rows(&client, check).await, expected[1..4]);
}

#[tokio::test]
async fn the_unnamed_portal_is_listed_while_it_runs() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    let listed = "SELECT statement FROM pg_cursors WHERE name = ''";
    assert_eq!(client.query_one(listed, &[]).await.expect("one row").get::<_, &str>(0), listed);
    assert!(rows(&client, listed).await.is_empty());
}
