//! Statements at READ COMMITTED that wait for a row in the midst of a large result, on three nodes.

use crate::common::{Cluster, eventually, rows, value};
use tokio_postgres::error::SqlState;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_large_result_has_each_row_once_after_a_wait() {
    let cluster = Cluster::start(3).await;
    let (mover, waiter) = (cluster.client(0).await, cluster.client(1).await);
    let setup = "CREATE TABLE t (id int PRIMARY KEY, name int, pad text);
        INSERT INTO t SELECT g, g, repeat('x', 200) FROM generate_series(1, 3000) g;
        CREATE TABLE p (LIKE t INCLUDING ALL) PARTITION BY RANGE (id);
        CREATE TABLE low PARTITION OF p FOR VALUES FROM (MINVALUE) TO (2000);
        CREATE TABLE high PARTITION OF p DEFAULT;
        INSERT INTO p TABLE t";
    rows(&mover, setup).await;
    rows(&mover, "SELECT sharddb.split_table('t', 2000)").await;
    let pid = value(&waiter, "SELECT pg_backend_pid()").await;
    let is_waiting = format!("SELECT cardinality(pg_blocking_pids({pid})) > 0");

    let statements = [
        ("t", "SELECT * FROM t FOR UPDATE"),
        ("t", "SELECT * FROM t ORDER BY name FOR UPDATE"),
        ("t", "UPDATE t SET pad = pad RETURNING *"),
        ("p", "SELECT * FROM p FOR UPDATE"),
        ("p", "DELETE FROM p RETURNING *"),
    ];
    for (name, (table, statement)) in (2990..).zip(statements) {
        rows(&mover, &format!("BEGIN; UPDATE {table} SET id = -id WHERE id = {name}")).await;
        let commit = async {
            eventually(statement, async || value(&mover, &is_waiting).await == "t").await;
            rows(&mover, "COMMIT").await;
        };
        rows(&waiter, "BEGIN").await;
        let (found, ()) = tokio::join!(rows(&waiter, statement), commit);
        rows(&waiter, "COMMIT").await;

        let mut names: Vec<i32> =
            found.iter().map(|row| row[1].parse().expect("a number")).collect();
        names.sort_unstable();
        assert!(names.into_iter().eq(1..=3000), "{statement}");
        assert!(found.iter().any(|row| row[0] == format!("-{name}")), "{statement}");
    }
}

/// PostgreSQL goes on with the changed row. Another attempt would lose what the cursor's function has written.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_write_that_has_run_the_effects_of_an_older_cursor_does_not_run_again() {
    let cluster = Cluster::start(3).await;
    let (writer, waiter) = (cluster.client(0).await, cluster.client(1).await);
    let setup = "CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t VALUES (1, 0);
        CREATE FUNCTION used(command text) RETURNS int LANGUAGE plpgsql AS 'BEGIN EXECUTE command; RETURN 1; END'";
    rows(&writer, setup).await;
    let pid = value(&waiter, "SELECT pg_backend_pid()").await;
    let is_waiting = format!("SELECT cardinality(pg_blocking_pids({pid})) > 0");

    for (opening, command) in [
        ("BEGIN; DECLARE c CURSOR FOR SELECT used('INSERT INTO t VALUES (2)')", "FETCH c"),
        ("BEGIN; DECLARE c SCROLL CURSOR FOR SELECT used('INSERT INTO t VALUES (2)')", "MOVE c"),
    ] {
        rows(&writer, "BEGIN; UPDATE t SET v = v + 1").await;
        let commit = async {
            eventually(command, async || value(&writer, &is_waiting).await == "t").await;
            rows(&writer, "COMMIT").await;
        };

        rows(&waiter, opening).await;
        let update = format!("UPDATE t SET v = v + 1 WHERE id = (SELECT used('{command}'))");
        let (result, ()) = tokio::join!(waiter.batch_execute(&update), commit);
        let error = result.expect_err(command);
        assert_eq!(
            error.code(),
            Some(&SqlState::T_R_SERIALIZATION_FAILURE),
            "{command}: {error:?}"
        );
        rows(&waiter, "ROLLBACK").await;
    }
}
