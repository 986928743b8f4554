//! A statement sees definitions and rows of one moment, although DDL does not wait for readers as in PostgreSQL.
//! `testdata/sessions/ddl_locks.txt` has what both do alike.

use crate::common::{Cluster, eventually, rows, value};
use std::sync::atomic::{AtomicBool, Ordering};
use tokio_postgres::Client;
use tokio_postgres::error::SqlState;

const TABLES: &str = "
    DROP SCHEMA IF EXISTS public CASCADE; CREATE SCHEMA public; GRANT USAGE ON SCHEMA public TO public;
    CREATE TABLE item (id int PRIMARY KEY, price int NOT NULL, spare int);
    INSERT INTO item VALUES (1, 10), (2, 20);
    CREATE VIEW priced AS SELECT id, price FROM item;
    CREATE TABLE whole (id int, price int) PARTITION BY LIST (id);
    CREATE TABLE rest PARTITION OF whole DEFAULT;
    INSERT INTO whole VALUES (1, 10), (2, 20);
    CREATE FUNCTION total() RETURNS bigint STABLE LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT sum(price) FROM item); END';
    GRANT ALL ON ALL TABLES IN SCHEMA public TO public";

const REPLACE_COLUMN: &str = "DROP VIEW priced; ALTER TABLE item ADD wide bigint NOT NULL DEFAULT 0;
    UPDATE item SET wide = price; ALTER TABLE item DROP price; ALTER TABLE item RENAME wide TO price;
    CREATE VIEW priced AS SELECT id, price FROM item; GRANT SELECT ON priced TO public";

const QUERIES: [&str; 5] = [
    "SELECT * FROM item ORDER BY id",
    "SELECT to_jsonb(item) FROM item ORDER BY id",
    "SELECT * FROM priced ORDER BY id",
    "SELECT * FROM whole WHERE id = 2",
    "SELECT total()",
];

async fn run(client: &Client, sql: &str) {
    client.batch_execute(sql).await.unwrap_or_else(|error| panic!("{sql}: {error:?}"));
}

async fn answers(client: &Client) -> Vec<Vec<Vec<String>>> {
    let mut all = Vec::new();
    for query in QUERIES {
        all.push(rows(client, query).await);
    }
    all
}

/// A reader without rights of its own, and a migrator on another node.
async fn two_sessions(cluster: &Cluster) -> (Client, Client) {
    let (reader, migrator) = (cluster.client(0).await, cluster.client(1).await);
    run(&reader, "CREATE ROLE clerk; SET ROLE clerk").await;
    (reader, migrator)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_repeatable_read_stays_repeatable() {
    let cluster = Cluster::start(3).await;
    let (reader, migrator) = two_sessions(&cluster).await;

    // With each, whether the transaction may still write to `item`.
    for (migration, may_write) in [
        (REPLACE_COLUMN, false),
        ("ALTER TABLE item ADD tax int NOT NULL DEFAULT 7", true),
        (
            "ALTER TABLE item ADD tax int; UPDATE item SET tax = 7; ALTER TABLE item ALTER tax SET NOT NULL",
            false,
        ),
        ("ALTER TABLE item DROP spare", false),
        ("ALTER TABLE item RENAME TO article", false),
        ("ALTER TABLE item ENABLE ROW LEVEL SECURITY", false),
        ("CREATE OR REPLACE VIEW priced AS SELECT id, price / 100 AS price FROM item", true),
        ("DROP VIEW priced", true),
        ("CREATE DOMAIN needed AS int NOT NULL; DELETE FROM item; ALTER TABLE item ADD n needed", false),
        ("ALTER TABLE item RENAME price TO cost; CREATE OR REPLACE FUNCTION total() RETURNS bigint
            STABLE LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT sum(cost) FROM item); END'", false),
        ("DROP SCHEMA public CASCADE", false),
        (
            "DELETE FROM whole WHERE id = 2; CREATE TABLE two PARTITION OF whole FOR VALUES IN (2); INSERT INTO whole VALUES (2, 20)",
            true,
        ),
    ] {
        run(&migrator, TABLES).await;
        run(&reader, "BEGIN ISOLATION LEVEL REPEATABLE READ").await;
        let first = answers(&reader).await;
        run(&migrator, migration).await;
        assert_eq!(answers(&reader).await, first, "{migration}");

        let written = reader.batch_execute("INSERT INTO item VALUES (3, 0); COMMIT").await;
        let code = written.err().and_then(|error| error.code().cloned());
        assert_eq!(
            code,
            (!may_write).then_some(SqlState::T_R_SERIALIZATION_FAILURE),
            "{migration}"
        );
        run(&reader, "ROLLBACK").await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_old_definition_gives_back_no_right() {
    let cluster = Cluster::start(3).await;
    let (reader, migrator) = two_sessions(&cluster).await;
    for relation in ["item", "priced"] {
        run(&migrator, TABLES).await;
        run(&reader, "BEGIN ISOLATION LEVEL REPEATABLE READ; TABLE priced").await;
        run(&migrator, &format!("{REPLACE_COLUMN}; REVOKE ALL ON {relation} FROM public")).await;

        let error = reader.batch_execute(&format!("TABLE {relation}")).await.expect_err(relation);
        assert_eq!(error.code(), Some(&SqlState::INSUFFICIENT_PRIVILEGE), "{error:?}");
        run(&reader, "ROLLBACK").await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_right_to_the_new_definition_is_none_to_the_old_one() {
    let cluster = Cluster::start(3).await;
    let (reader, migrator) = two_sessions(&cluster).await;
    let secret = "CREATE TABLE t (id int, s text); INSERT INTO t VALUES (1, 'secret'); GRANT SELECT (id) ON t TO clerk";
    for (first, migration) in [
        ("SELECT 1", "ALTER TABLE t DROP s, ADD s text; GRANT SELECT ON t TO clerk"),
        ("SELECT id FROM t", "ALTER TABLE t DROP s; GRANT SELECT ON t TO clerk"),
        (
            "SELECT id FROM t",
            "DROP TABLE t; CREATE TABLE t (id int, s text); GRANT SELECT ON t TO clerk",
        ),
        ("SELECT id FROM t", "ALTER TABLE t DROP s; ALTER TABLE t OWNER TO clerk"),
    ] {
        run(&migrator, &format!("{TABLES}; {secret}")).await;
        run(&reader, &format!("BEGIN ISOLATION LEVEL REPEATABLE READ; {first}")).await;
        run(&migrator, migration).await;

        let error = reader.batch_execute("TABLE t").await.expect_err(migration);
        let refusals = [SqlState::INSUFFICIENT_PRIVILEGE, SqlState::T_R_SERIALIZATION_FAILURE];
        assert!(error.code().is_some_and(|code| refusals.contains(code)), "{migration}: {error:?}");
        run(&reader, "ROLLBACK").await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn writes_go_on_beside_new_columns_but_not_through_a_replaced_view() {
    let cluster = Cluster::start(3).await;
    let (writer, migrator) = two_sessions(&cluster).await;
    run(&migrator, TABLES).await;
    run(&writer, "BEGIN ISOLATION LEVEL REPEATABLE READ; TABLE whole; TABLE priced").await;
    run(&migrator, "ALTER TABLE whole ADD tax int DEFAULT 7; CREATE OR REPLACE VIEW priced AS SELECT id, price FROM rest").await;

    run(&writer, "INSERT INTO whole VALUES (3, 30); SAVEPOINT s").await;
    let error = writer
        .batch_execute("INSERT INTO priced VALUES (4, 40)")
        .await
        .expect_err("it is replaced");
    assert_eq!(error.code(), Some(&SqlState::T_R_SERIALIZATION_FAILURE), "{error:?}");
    run(&writer, "ROLLBACK TO s; COMMIT").await;
    assert_eq!(rows(&writer, "SELECT * FROM whole WHERE id > 2").await, [["3", "30", "7"]]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_snapshot_that_has_not_used_a_table_does_not_read_its_new_column() {
    let cluster = Cluster::start(3).await;
    let (reader, migrator) = two_sessions(&cluster).await;
    for begin in [
        "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1",
        "BEGIN ISOLATION LEVEL SERIALIZABLE READ ONLY; SELECT 1",
    ] {
        run(&migrator, TABLES).await;
        run(&reader, begin).await;
        run(&migrator, REPLACE_COLUMN).await;
        assert_eq!(
            value(&reader, "SELECT sum(price) + total() FROM priced").await,
            "60",
            "{begin}"
        );
        run(&reader, "COMMIT").await;
    }

    // A function reads at the snapshot of its cursor.
    run(&migrator, TABLES).await;
    run(&reader, "BEGIN; DECLARE late CURSOR FOR SELECT total()").await;
    run(&migrator, REPLACE_COLUMN).await;
    assert_eq!(value(&reader, "FETCH late").await, "30");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn single_queries_never_mix_two_moments() {
    let cluster = Cluster::start(3).await;
    let (reader, migrator) = two_sessions(&cluster).await;
    let scaled = "CREATE OR REPLACE VIEW priced AS SELECT id, price - {n} AS price FROM item; UPDATE item SET price = 10 * id + {n}";
    let function = "CREATE OR REPLACE FUNCTION net(int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT $1 - {n}';
        UPDATE item SET price = 10 * id + {n}";
    let hidden =
        "ALTER TABLE item ENABLE ROW LEVEL SECURITY; INSERT INTO item VALUES (3, 1000); COMMIT;
        DELETE FROM item WHERE id = 3; ALTER TABLE item DISABLE ROW LEVEL SECURITY";
    let moved =
        "CREATE TABLE part{n} PARTITION OF tree FOR VALUES IN ({n}); UPDATE top SET id = {n}";
    let more = "CREATE FUNCTION net(int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT $1';
        CREATE POLICY cheap ON item USING (id < 3);
        CREATE TABLE top (kind int, id int, price int) PARTITION BY LIST (kind);
        CREATE TABLE tree PARTITION OF top FOR VALUES IN (0) PARTITION BY LIST (id);
        CREATE TABLE part0 PARTITION OF tree FOR VALUES IN (0);
        INSERT INTO top VALUES (0, 0, 30); GRANT SELECT ON top TO public";

    for (query, migration) in [
        ("SELECT sum(price) FROM item", REPLACE_COLUMN),
        ("SELECT total()", REPLACE_COLUMN),
        ("SELECT sum(price) FROM priced", scaled),
        ("SELECT sum(net(price)) FROM item", function),
        ("SELECT sum(price) FROM item", hidden),
        ("SELECT sum(price) FROM top", moved),
    ] {
        run(&migrator, &format!("{TABLES}; {more}")).await;
        let is_done = AtomicBool::new(false);
        let migrate = async {
            for n in 1..=10 {
                run(&migrator, &migration.replace("{n}", &n.to_string())).await;
            }
            is_done.store(true, Ordering::Relaxed);
        };
        let read = async {
            while !is_done.load(Ordering::Relaxed) {
                assert_eq!(value(&reader, query).await, "30", "{query} beside {migration}");
            }
        };
        tokio::join!(migrate, read);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn parameters_keep_their_types_and_values_follow_the_column() {
    let cluster = Cluster::start(1).await;
    let (writer, migrator) = (cluster.client(0).await, cluster.client(0).await);
    run(&migrator, "CREATE TABLE t (n int, s text)").await;
    let insert = writer.prepare("INSERT INTO t VALUES ($1, $2)").await.expect("prepares");
    run(&migrator, "ALTER TABLE t ALTER n TYPE bigint").await;
    writer.execute(&insert, &[&1i32, &"05"]).await.expect("an integer is a bigint too");

    // The values are read before the statement waits.
    let pid = value(&writer, "SELECT pg_backend_pid()").await;
    run(&migrator, "BEGIN; ALTER TABLE t ALTER s TYPE int USING s::int").await;
    let commit = async {
        let is_waiting = format!("SELECT cardinality(pg_blocking_pids({pid})) > 0");
        eventually("it waits", async || value(&migrator, &is_waiting).await == "t").await;
        run(&migrator, "COMMIT").await;
    };
    let (inserted, ()) = tokio::join!(writer.execute(&insert, &[&2i32, &"06"]), commit);
    inserted.expect("it would have been converted, had it come first");
    assert_eq!(
        rows(&migrator, "SELECT n, s + 1 FROM t ORDER BY n").await,
        [["1", "6"], ["2", "7"]]
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_definition_keeps_its_functions_and_types() {
    let cluster = Cluster::start(3).await;
    let (maker, dropper) = (cluster.client(0).await, cluster.client(1).await);
    let pid = value(&dropper, "SELECT pg_backend_pid()").await;
    run(&maker, "CREATE FUNCTION one() RETURNS int LANGUAGE sql AS 'SELECT 1'; CREATE TYPE mood AS ENUM ('ok'); CREATE SEQUENCE s").await;

    for (make, drop) in [
        ("CREATE VIEW v AS SELECT one()", "DROP FUNCTION one"),
        ("CREATE TABLE t (m mood[])", "DROP TYPE mood"),
        ("ALTER TABLE t ADD n int DEFAULT nextval('s')", "DROP SEQUENCE s"),
        ("CREATE VIEW w AS TABLE v", "DROP VIEW v"),
    ] {
        run(&maker, &format!("BEGIN; {make}")).await;
        let commit = async {
            let is_waiting = format!("SELECT cardinality(pg_blocking_pids({pid})) > 0");
            eventually(drop, async || value(&maker, &is_waiting).await == "t").await;
            run(&maker, "COMMIT").await;
        };
        let (dropped, ()) = tokio::join!(dropper.batch_execute(drop), commit);
        let error = dropped.expect_err(drop);
        assert_eq!(error.code(), Some(&SqlState::DEPENDENT_OBJECTS_STILL_EXIST), "{error:?}");
    }
}

const NAMED: &str = "
    CREATE TABLE a AS SELECT 'a' v; CREATE TABLE b AS SELECT 'b' v; CREATE TABLE c AS SELECT 'c' v;
    CREATE VIEW va AS TABLE a; CREATE VIEW vb AS TABLE b; GRANT ALL ON ALL TABLES IN SCHEMA public TO public";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_relation_that_takes_the_name_of_a_used_one_keeps_its_own() {
    let cluster = Cluster::start(3).await;
    let (reader, migrator) = two_sessions(&cluster).await;
    let shift = "ALTER TABLE b RENAME TO a; ALTER TABLE c RENAME TO b";
    let policy = "ALTER TABLE b ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON b USING";

    for (migration, query, expected) in [
        (
            format!("ALTER TABLE a RENAME TO x; {shift}; ALTER TABLE x RENAME TO c"),
            "a, b, c",
            "a b c",
        ),
        (format!("DROP TABLE a CASCADE; {shift}"), "a, b, c", "a b c"),
        (format!("DROP TABLE a CASCADE; {shift}; CREATE TABLE c (v text)"), "c", "c"),
        (format!("{policy} (true); COMMIT; ALTER TABLE a RENAME TO x; {shift}"), "b", "b"),
        (format!("{policy} (false); COMMIT; ALTER TABLE a RENAME TO x; {shift}"), "b", ""),
        (
            "ALTER VIEW va RENAME TO x; ALTER VIEW vb RENAME TO va; ALTER VIEW x RENAME TO vb"
                .into(),
            "va, vb",
            "a b",
        ),
        ("ALTER TABLE b RENAME TO x; COMMIT; ALTER TABLE a RENAME TO b".into(), "a, x", "a b"),
    ] {
        run(&migrator, &format!("{TABLES}; {NAMED}")).await;
        run(&reader, "BEGIN ISOLATION LEVEL REPEATABLE READ; TABLE va").await;
        run(&migrator, &migration).await;
        let found = rows(&reader, &format!("SELECT * FROM {query}")).await;
        assert_eq!(found.concat().join(" "), expected, "{migration}");
        run(&reader, "COMMIT").await;
    }

    // A write goes to the table that the transaction means.
    run(&migrator, &format!("{TABLES}; {NAMED}")).await;
    run(&reader, "BEGIN ISOLATION LEVEL REPEATABLE READ; TABLE a").await;
    run(&migrator, &format!("DROP TABLE a CASCADE; {shift}")).await;
    run(&reader, "DELETE FROM b; COMMIT").await;
    assert_eq!(
        value(&migrator, "SELECT string_agg(v, '') FROM (TABLE a UNION TABLE b) t").await,
        "c"
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_relative_of_a_used_table_does_not_lose_its_new_policies() {
    let cluster = Cluster::start(3).await;
    let (reader, migrator) = two_sessions(&cluster).await;
    let family = "CREATE TABLE first PARTITION OF whole FOR VALUES IN (3);
        CREATE TABLE above (v text); ALTER TABLE a INHERIT above";

    for (used, relative) in [("first", "rest"), ("first", "whole"), ("a", "above")] {
        run(
            &migrator,
            &format!("{TABLES}; {NAMED}; {family}; GRANT ALL ON first, above TO public"),
        )
        .await;
        run(&reader, &format!("BEGIN ISOLATION LEVEL REPEATABLE READ; TABLE {used}")).await;
        run(&migrator, &format!("ALTER TABLE {relative} ENABLE ROW LEVEL SECURITY")).await;
        run(&migrator, &format!("ALTER TABLE {used} RENAME TO x")).await;
        run(&reader, &format!("TABLE {used}")).await;

        let error = reader.batch_execute(&format!("TABLE {relative}")).await.expect_err(relative);
        assert_eq!(error.code(), Some(&SqlState::T_R_SERIALIZATION_FAILURE), "{relative}");
        run(&reader, "ROLLBACK").await;
    }
}
