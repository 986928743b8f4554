//! Statements beside migrations on other nodes. `testdata/sessions/ddl_and_readers.txt` has who waits for whom.

use crate::common::{Cluster, eventually, rows, value};
use std::sync::atomic::{AtomicBool, Ordering};
use tokio_postgres::Client;
use tokio_postgres::error::SqlState;

const TABLES: &str = "
    DROP SCHEMA IF EXISTS public CASCADE; CREATE SCHEMA public; GRANT USAGE ON SCHEMA public TO public;
    CREATE TABLE item (id int PRIMARY KEY, price int NOT NULL, spare int);
    INSERT INTO item VALUES (1, 10), (2, 20);
    CREATE VIEW priced AS SELECT id, price FROM item;
    CREATE FUNCTION total() RETURNS bigint STABLE LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT sum(price) FROM item); END';
    GRANT ALL ON ALL TABLES IN SCHEMA public TO public";

const REPLACE_COLUMN: &str = "DROP VIEW priced; ALTER TABLE item ADD wide bigint NOT NULL DEFAULT 0;
    UPDATE item SET wide = price; ALTER TABLE item DROP price; ALTER TABLE item RENAME wide TO price;
    CREATE VIEW priced AS SELECT id, price FROM item; GRANT SELECT ON priced TO public";

async fn run(client: &Client, sql: &str) {
    client.batch_execute(sql).await.unwrap_or_else(|error| panic!("{sql}: {error:?}"));
}

/// A reader without rights of its own, and a migrator on another node.
async fn two_sessions(cluster: &Cluster) -> (Client, Client) {
    let (reader, migrator) = (cluster.client(0).await, cluster.client(1).await);
    run(&reader, "CREATE ROLE clerk; SET ROLE clerk").await;
    (reader, migrator)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_migration_waits_for_a_reader_on_another_node() {
    let cluster = Cluster::start(3).await;
    let (reader, migrator) = two_sessions(&cluster).await;
    run(&migrator, TABLES).await;

    for (query, migration) in [
        ("TABLE item", "ALTER TABLE item ADD tax int"),
        ("SELECT total()", "ALTER TABLE item RENAME TO article"),
        ("TABLE priced", "DROP TABLE item CASCADE"),
        ("TABLE priced", "DROP VIEW priced"),
    ] {
        run(&reader, "BEGIN").await;
        run(&reader, query).await;
        let impatient = format!("SET LOCAL lock_timeout = '200ms'; {migration}");
        let error = migrator.batch_execute(&impatient).await.expect_err(migration);
        assert_eq!(error.code(), Some(&SqlState::LOCK_NOT_AVAILABLE), "{migration}: {error:?}");
        run(&reader, "COMMIT").await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_query_that_is_prepared_during_a_migration_gets_the_new_columns() {
    let cluster = Cluster::start(1).await;
    let (reader, migrator) = (cluster.client(0).await, cluster.client(0).await);
    run(&migrator, "CREATE TABLE t AS SELECT 1 c1").await;
    let pid = value(&reader, "SELECT pg_backend_pid()").await;
    let is_waiting = format!("SELECT cardinality(pg_blocking_pids({pid})) > 0");

    for (columns, begin) in [(2, "SELECT"), (3, "BEGIN")] {
        run(&reader, begin).await;
        run(&migrator, &format!("BEGIN; ALTER TABLE t ADD c{columns} int")).await;
        let commit = async {
            eventually("it waits", async || value(&migrator, &is_waiting).await == "t").await;
            run(&migrator, "COMMIT").await;
        };
        let (row, ()) = tokio::join!(reader.query_one("SELECT * FROM t", &[]), commit);
        assert_eq!(row.expect("a row").len(), columns);
    }
}

/// PostgreSQL would add up the zeros that the old rows have in the new column.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_snapshot_that_has_not_used_a_table_does_not_read_its_new_column() {
    let cluster = Cluster::start(3).await;
    let (reader, migrator) = two_sessions(&cluster).await;
    for (begin, query) in [
        ("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1", "SELECT sum(price) FROM priced"),
        ("BEGIN ISOLATION LEVEL SERIALIZABLE READ ONLY; SELECT 1", "SELECT total()"),
        // A function reads at the snapshot of its cursor.
        ("BEGIN; DECLARE late CURSOR FOR SELECT total()", "FETCH late"),
    ] {
        run(&migrator, TABLES).await;
        run(&reader, begin).await;
        run(&migrator, REPLACE_COLUMN).await;
        let error = reader.batch_execute(query).await.expect_err(begin);
        assert_eq!(error.code(), Some(&SqlState::T_R_SERIALIZATION_FAILURE), "{begin}: {error:?}");
        run(&reader, "ROLLBACK").await;
    }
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
