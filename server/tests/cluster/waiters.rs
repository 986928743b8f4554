//! Statements at READ COMMITTED that wait for a row in the midst of a large result, on three nodes.

use crate::common::{Cluster, eventually, rows, value};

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
