//! `sharddb check` finds each kind of damage and raises no false alarm; REINDEX mends what concerns indexes.

use crate::common::{Cluster, connect_to, eventually, fails, http, rows, succeeds, value};
use base::layout::{PRIMARY_INDEX, index_span};
use rustix::process::Signal;
use serde_json::{Value, json};
use std::sync::atomic::{AtomicBool, Ordering};
use storage::{Durability, Engine, EngineOptions, Keyspace, WriteBatch};
use tokio_postgres::Client;
use tokio_postgres::error::SqlState;

const NONE: [&str; 0] = [];

pub(crate) async fn run(client: &Client, sql: &str) {
    client.batch_execute(sql).await.unwrap_or_else(|error| panic!("{sql}: {error:?}"));
}

pub(crate) async fn error_of(client: &Client, sql: &str) -> SqlState {
    client.batch_execute(sql).await.expect_err(sql).code().expect("a SQLSTATE").clone()
}

pub(crate) async fn problems(client: &Client, table: &str) -> Vec<String> {
    let sql = format!(
        "SELECT DISTINCT concat_ws(' ', object_name, problem, detail) FROM sharddb.check('{table}') ORDER BY 1"
    );
    rows(client, &sql).await.concat()
}

/// A function that claims to be immutable. Replacing it damages what is stored by it.
async fn define(client: &Client, name: &str, result: &str) {
    let body = format!("LANGUAGE plpgsql IMMUTABLE AS 'BEGIN RETURN {result}; END'");
    run(client, &format!("CREATE OR REPLACE FUNCTION {name}(n int) RETURNS int {body}")).await;
}

pub(crate) async fn storage_of(client: &Client, table: &str) -> u32 {
    let sql = format!("SELECT relfilenode FROM pg_class WHERE oid = '{table}'::regclass");
    value(client, &sql).await.parse().expect("a number")
}

/// The stored keys and values of an index.
pub(crate) fn export(cluster: &Cluster, storage: u32, index: u16) -> Vec<Value> {
    let span = index_span(storage, index);
    let [start, end] = [span.start, span.end].map(|key| const_hex::encode(&key[..]));
    let request = format!("GET /debug/export?start={start}&end={end}");
    let (_, body) = http(cluster.nodes[0].http, &request, "").expect("an answer");
    body.lines().map(|line| serde_json::from_str(line).expect("JSON")).collect()
}

/// Writes a key and a value below SQL.
pub(crate) fn ingest(cluster: &Cluster, key: &Value, value: &Value) {
    let body = format!(
        "{}\n{}\n",
        json!({ "key": key["key"], "value": value["value"] }),
        json!({ "rows": 1 })
    );
    let (status, answer) =
        http(cluster.nodes[0].http, "POST /debug/ingest", &body).expect("an answer");
    assert_eq!(status, 200, "{answer}");
}

#[tokio::test]
async fn indexes_of_every_kind_are_compared_and_rebuilt() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    run(&client, "CREATE TABLE shift AS SELECT 0 AS amount").await;
    define(&client, "f", "n - (SELECT amount FROM public.shift)").await;
    run( &client, "CREATE EXTENSION vector; CREATE EXTENSION bloom;
         CREATE TABLE t (id int PRIMARY KEY, n int, a int[], r int4range, p point, v vector(2));
         INSERT INTO t SELECT g, g, ARRAY[g, -g], int4range(g, g + 1), point(g, g), ARRAY[g, 1] FROM generate_series(1, 9) g",
    )
    .await;
    let kinds = [
        ("bloom", "n"),
        ("btree", "n"),
        ("gin", "a"),
        ("gist", "r"),
        ("hash", "n"),
        ("hnsw", "v vector_l2_ops"),
        ("ivfflat", "v"),
        ("spgist", "p"),
    ];
    for (method, key) in kinds {
        run(&client, &format!("CREATE INDEX {method} ON t USING {method} ({key}) WHERE f(id) = 1"))
            .await;
    }

    for (old, what) in
        (1..).zip(["TABLE t", "TABLE CONCURRENTLY t", "SCHEMA public", "DATABASE postgres"])
    {
        run(&client, &format!("UPDATE shift SET amount = {old}")).await;
        let expected = kinds.map(|(method, _)| {
            [old, old + 1].map(|id| format!("{method} stale_expression row (id)=({id})"))
        });
        assert_eq!(problems(&client, "t").await, expected.concat());
        run(&client, &format!("REINDEX {what}")).await;
        assert_eq!(problems(&client, "t").await, NONE, "{what}");
    }
}

#[tokio::test]
async fn violated_constraints_are_found() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    define(&client, "f", "n").await;
    run(
        &client,
        "CREATE TABLE u (id int PRIMARY KEY); CREATE UNIQUE INDEX once ON u (f(id)); INSERT INTO u VALUES (1), (2);
         CREATE TABLE x (id int PRIMARY KEY, CONSTRAINT apart EXCLUDE (f(id) WITH =)); INSERT INTO x VALUES (1), (2);
         CREATE TABLE p (id int) PARTITION BY LIST (f(id)); CREATE TABLE p2 PARTITION OF p FOR VALUES IN (2);
         INSERT INTO p VALUES (2);
         CREATE TABLE c (id int CONSTRAINT parent REFERENCES u); INSERT INTO c VALUES (1), (NULL)",
    )
    .await;
    run(&client, "CREATE DATABASE sound").await;
    let command = ["check", "--url", &cluster.url(0)];
    let output = succeeds(&command);
    assert!(output.contains("postgres: ok\n") && output.contains("sound: ok\n"), "{output}");

    define(&client, "f", "1").await;
    run(&client, "SET session_replication_role = replica; INSERT INTO c VALUES (7)").await;
    assert_eq!(
        problems(&client, "u").await,
        ["once duplicate_key key (f(id))=(1)", "once stale_expression row (id)=(2)"]
    );
    assert_eq!(
        problems(&client, "x").await,
        [
            "apart exclusion_violation key (f(id))=(1) and key (f(id))=(1)",
            "apart stale_expression row (id)=(2)"
        ]
    );
    assert_eq!(problems(&client, "p").await, ["wrong_partition row (id)=(2)"]);
    assert_eq!(problems(&client, "c").await, ["parent orphan_row key (id)=(7)"]);
    assert!(fails(&command).1.contains("problems found: 7"));

    // Beyond a limit, problems are only counted.
    run(&client, "INSERT INTO c SELECT generate_series(8, 1009)").await;
    let found = problems(&client, "c").await;
    assert_eq!((found.len(), found[0].as_str()), (1001, "parent orphan_row 3 more"));
}

#[tokio::test]
async fn only_validated_conditions_are_checked() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    define(&client, "f", "1").await;
    run(
        &client,
        "CREATE DOMAIN low AS int CONSTRAINT small CHECK (f(VALUE) < 3); CREATE DOMAIN lower AS low; CREATE SEQUENCE s;
         CREATE TABLE t (id int PRIMARY KEY, value int, d lower, CONSTRAINT fits CHECK (6 / f(value) > 1),
             CHECK (tableoid <> 0 AND nextval('s') > 0), CHECK (true));
         INSERT INTO t VALUES (1, 1, 1), (2, 0, NULL), (3, 9, 3), (4, NULL, 2);
         ALTER TABLE t ADD CHECK (id < 0) NOT VALID; ALTER DOMAIN lower ADD CHECK (VALUE < 0) NOT VALID",
    )
    .await;
    assert_eq!(problems(&client, "t").await, NONE);

    define(&client, "f", "n").await;
    assert_eq!(
        problems(&client, "t").await,
        [
            "d domain_violation row (id)=(3) violates small of domain low",
            "fits check_violation row (id)=(2): division by zero",
            "fits check_violation row (id)=(3)"
        ]
    );
}

#[tokio::test]
async fn only_superusers_check_and_functions_run_for_the_owner() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    run(&client, "CREATE ROLE ann LOGIN; GRANT ALL ON SCHEMA public TO ann").await;
    let ann = connect_to(&cluster.url(0).replace("postgres@", "ann@")).await.expect("connects");
    define(&ann, "f", "length(current_user)").await;
    run(&ann, "CREATE TABLE t (id int); CREATE INDEX ON t (f(id)); INSERT INTO t VALUES (1)").await;

    assert_eq!(
        error_of(&ann, "SELECT * FROM sharddb.check('t')").await,
        SqlState::INSUFFICIENT_PRIVILEGE
    );
    assert_eq!(
        error_of(&client, "SELECT sharddb.check('t_f_idx')").await,
        SqlState::WRONG_OBJECT_TYPE
    );
    assert_eq!(problems(&client, "t").await, NONE);
}

#[tokio::test]
async fn a_part_that_fails_hides_no_other_problem() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    define(&client, "f", "n").await;
    define(&client, "g", "n").await;
    define(&client, "calls_f", "public.f(n)").await;
    run(
        &client,
        "CREATE ROLE ann; CREATE DOMAIN d AS int CHECK (f(VALUE) > 0); CREATE TABLE parent (id int PRIMARY KEY);
         CREATE TABLE t (id int PRIMARY KEY, a d, b int, c int REFERENCES parent,
           CONSTRAINT denied CHECK (f(id) > 0), CONSTRAINT nested CHECK (calls_f(id) > 0), CONSTRAINT sound CHECK (g(id) > 0));
         CREATE UNIQUE INDEX by_f ON t (f(id)); CREATE INDEX by_nested ON t (calls_f(id));
         CREATE INDEX partial ON t (id) WHERE f(id) > 0; CREATE INDEX plain ON t (b); ALTER TABLE t OWNER TO ann;
         SET session_replication_role = replica; INSERT INTO t VALUES (1, 1, NULL, 7), (2, 1, 2, NULL)",
    )
    .await;
    let old_rows = export(&cluster, storage_of(&client, "t").await, PRIMARY_INDEX);

    run(&client, "UPDATE t SET b = 1 WHERE id = 1; ALTER TABLE t ALTER b SET NOT NULL").await;
    ingest(&cluster, &old_rows[0], &old_rows[0]);
    define(&client, "g", "n - 1").await;
    run(&client, "REVOKE EXECUTE ON FUNCTION f FROM PUBLIC").await;
    assert_eq!(
        problems(&client, "t").await,
        [
            "a check_failed permission denied for function f",
            "b null_value row (id)=(1)",
            "by_f check_failed permission denied for function f",
            "by_nested check_failed permission denied for function f",
            "denied check_failed permission denied for function f",
            "nested check_failed permission denied for function f",
            "partial check_failed permission denied for function f",
            "plain dangling_index_entry row (id)=(1)",
            "plain missing_index_entry row (id)=(1)",
            "sound check_violation row (id)=(1)",
            "t_c_fkey orphan_row key (c)=(7)",
        ]
    );
}

#[tokio::test]
async fn damage_below_sql_is_found() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    run(
        &client,
        "CREATE TABLE t (id int PRIMARY KEY, u int, w int, CONSTRAINT later UNIQUE (u) INCLUDE (w) DEFERRABLE);
         INSERT INTO t VALUES (1, 1, NULL), (2, 2, 0)",
    )
    .await;
    let storage = storage_of(&client, "t").await;
    let (old_rows, old_entries) =
        (export(&cluster, storage, PRIMARY_INDEX), export(&cluster, storage, 2));

    run(
        &client,
        "DELETE FROM t WHERE id = 1; UPDATE t SET w = 5; ALTER TABLE t ALTER w SET NOT NULL",
    )
    .await;
    old_entries[..2].iter().for_each(|entry| ingest(&cluster, entry, entry));
    assert_eq!(
        problems(&client, "t").await,
        ["later dangling_index_entry row (id)=(1)", "later wrong_index_entry row (id)=(2)"]
    );
    run(&client, "REINDEX INDEX CONCURRENTLY later").await;

    run(&client, "UPDATE t SET u = 1").await;
    ingest(&cluster, &old_rows[0], &old_rows[0]);
    assert_eq!(
        problems(&client, "t").await,
        [
            "later duplicate_key key (u)=(1)",
            "later missing_index_entry row (id)=(1)",
            "w null_value row (id)=(1)"
        ]
    );
    assert_eq!(error_of(&client, "REINDEX TABLE t").await, SqlState::UNIQUE_VIOLATION);

    run(&client, "DELETE FROM t; ALTER TABLE t DROP u").await;
    ingest(&cluster, &old_rows[0], &json!({ "value": "ff" }));
    assert_eq!(rows(&client, "SELECT problem FROM sharddb.check()").await, [["unreadable_row"]]);
    ingest(&cluster, &old_rows[0], &old_rows[1]);
    assert_eq!(rows(&client, "SELECT problem FROM sharddb.check()").await, [["wrong_row_key"]]);
    run(&client, "REINDEX INDEX t_pkey").await;
    assert_eq!(value(&client, "SELECT w FROM t WHERE id = 2").await, "0");
}

#[tokio::test]
async fn a_deferrable_key_holds_where_a_range_ends() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    run(
        &client,
        "CREATE TABLE t (id int PRIMARY KEY, u int UNIQUE DEFERRABLE); INSERT INTO t VALUES (2, 7)",
    )
    .await;
    let entries = export(&cluster, storage_of(&client, "t").await, 2);
    let key = entries[0]["key"].as_str().expect("a key");
    run(&client, &format!("SELECT sharddb.split_at_key('\\x{key}')")).await;
    assert_eq!(error_of(&client, "INSERT INTO t VALUES (1, 7)").await, SqlState::UNIQUE_VIOLATION);
}

#[tokio::test]
async fn a_replica_that_has_lost_a_row_is_found() {
    let mut cluster = Cluster::start(3).await;
    let client = cluster.client(0).await;
    run(&client, "CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1)").await;
    let span = index_span(storage_of(&client, "t").await, PRIMARY_INDEX);

    // Once it is written anew in one range, the row has no intent that could bring it back.
    run(&client, "UPDATE t SET id = 1").await;
    assert_eq!(problems(&client, "t").await, NONE);
    cluster.signal(2, Signal::TERM);
    assert!(cluster.ended(2).await.success());
    let kinds = "SELECT DISTINCT problem FROM sharddb.check('t')";
    assert_eq!(rows(&client, kinds).await, [["replica_unavailable"]]);

    let engine = Engine::open(&cluster.nodes[2].dir, &EngineOptions::default()).expect("opens");
    let mut batch = WriteBatch::new();
    batch.delete_range(Keyspace::Data, &span.start, &span.end);
    engine.write(batch, Durability::Synced).expect("writes");
    drop(engine);
    cluster.restart(2);
    eventually("the replica is compared", async || {
        rows(&client, kinds).await == [["replica_mismatch"]]
    })
    .await;
}

#[tokio::test]
async fn writers_splits_and_rebuilds_raise_no_alarm() {
    let cluster = Cluster::start(3).await;
    let (writer, admin, checker) =
        (cluster.client(0).await, cluster.client(1).await, cluster.client(2).await);
    run(
        &admin,
        "CREATE TABLE p (id int PRIMARY KEY, u int UNIQUE, n int); CREATE INDEX ON p ((100 / n)) WHERE n > 0;
         CREATE TABLE c (u int REFERENCES p (u) ON DELETE CASCADE, d int UNIQUE DEFERRABLE)",
    )
    .await;

    let is_done = AtomicBool::new(false);
    let write = async {
        for n in (0..).take_while(|_| !is_done.load(Ordering::Relaxed)) {
            let (id, gone) = (n % 20, n * 7 % 23);
            run(
                &writer,
                &format!(
                    "INSERT INTO p VALUES ({id}, {id}, 0) ON CONFLICT (u) DO UPDATE SET n = {n}"
                ),
            )
            .await;
            run(&writer, &format!("INSERT INTO c VALUES ({id}, {n})")).await;
            run(&writer, &format!("DELETE FROM p WHERE id = {gone}")).await;
        }
    };
    let change = async {
        for sql in [
            "SELECT sharddb.split_table('p', 10)",
            "REINDEX SCHEMA CONCURRENTLY public",
            "CREATE INDEX ON p ((n + 1))",
            "REINDEX DATABASE postgres",
        ] {
            run(&admin, sql).await;
        }
        is_done.store(true, Ordering::Relaxed);
    };

    let check = async {
        let mut is_last = false;
        while !is_last {
            is_last = is_done.load(Ordering::Relaxed);
            assert_eq!(rows(&checker, "SELECT * FROM sharddb.check()").await.concat(), NONE);
        }
    };
    tokio::join!(write, change, check);
}
