//! Portals that are executed piece by piece: what drivers do with a fetch size.

use crate::common::Cluster;
use tokio_postgres::{Row, Transaction};

fn numbers(rows: &[Row]) -> Vec<(i32, i32)> {
    rows.iter().map(|row| (row.get(0), row.get(1))).collect()
}

async fn code(tx: &Transaction<'_>, portal: &tokio_postgres::Portal) -> String {
    let error = tx.query_portal(portal, 0).await.expect_err("fails");
    error.code().expect("an error of the server").code().to_owned()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_portal_sees_what_its_first_execute_saw() {
    let cluster = Cluster::start(1).await;
    let mut client = cluster.client(0).await;
    let other = cluster.client(0).await;
    let create = "CREATE TABLE t (id int PRIMARY KEY, n int, wide text)";
    other.batch_execute(create).await.expect("creates");
    // More than one page of a scan.
    let fill = "INSERT INTO t SELECT g, 0, repeat('x', 2000) FROM generate_series(1, 5000) g";
    other.batch_execute(fill).await.expect("fills");

    let tx = client.transaction().await.expect("begins");
    tx.batch_execute("UPDATE t SET n = 1 WHERE id = 1").await.expect("updates");
    let statement = tx.prepare("SELECT id, n FROM t ORDER BY id").await.expect("prepares");
    let portal = tx.bind(&statement, &[]).await.expect("binds");
    let first = tx.query_portal(&portal, 2).await.expect("reads");
    assert_eq!(numbers(&first), [(1, 1), (2, 0)]);
    tx.batch_execute("UPDATE t SET n = 2 WHERE id IN (3, 4999)").await.expect("updates");
    tx.batch_execute("DELETE FROM t WHERE id = 4").await.expect("deletes");
    other.batch_execute("UPDATE t SET n = 3 WHERE id = 5").await.expect("updates");
    other.batch_execute("INSERT INTO t VALUES (6000, 3, '')").await.expect("inserts");
    let second = tx.query_portal(&portal, 3).await.expect("reads");
    assert_eq!(numbers(&second), [(3, 0), (4, 0), (5, 0)]);
    let rest = tx.query_portal(&portal, 0).await.expect("reads");
    assert_eq!(rest.len(), 4_995);
    assert!(numbers(&rest).iter().all(|(_, n)| *n == 0));
    assert!(tx.query_portal(&portal, 0).await.expect("is at its end").is_empty());
    tx.commit().await.expect("commits");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn writes_run_once_and_their_rows_wait() {
    let cluster = Cluster::start(1).await;
    let mut client = cluster.client(0).await;
    client.batch_execute("CREATE TABLE t (id int PRIMARY KEY, n int)").await.expect("creates");
    let tx = client.transaction().await.expect("begins");
    let insert = "INSERT INTO t SELECT g, g FROM generate_series(1, 5) g RETURNING id, n";
    let statement = tx.prepare(insert).await.expect("prepares");
    let portal = tx.bind(&statement, &[]).await.expect("binds");
    let first = tx.query_portal(&portal, 2).await.expect("writes");
    assert_eq!(numbers(&first), [(1, 1), (2, 2)]);
    let rest = tx.query_portal(&portal, 0).await.expect("reads");
    assert_eq!(numbers(&rest), [(3, 3), (4, 4), (5, 5)]);
    assert!(tx.query_portal(&portal, 0).await.expect("is at its end").is_empty());
    let row = tx.query_one("SELECT count(*) FROM t", &[]).await.expect("counts");
    assert_eq!(row.get::<_, i64>(0), 5);

    let statement = tx.prepare("SHOW ALL").await.expect("prepares");
    let portal = tx.bind(&statement, &[]).await.expect("binds");
    assert_eq!(tx.query_portal(&portal, 3).await.expect("shows").len(), 3);
    assert_eq!(tx.query_portal(&portal, 4).await.expect("shows").len(), 4);

    let statement = tx.prepare("INSERT INTO t VALUES (6, 6)").await.expect("prepares");
    let portal = tx.bind(&statement, &[]).await.expect("binds");
    tx.query_portal(&portal, 0).await.expect("writes");
    assert_eq!(code(&tx, &portal).await, "55000", "it has run");
    tx.rollback().await.expect("rolls back");
}

/// Drivers with server-side cursors send the values of a query's parameters with DECLARE.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cursor_takes_parameters() {
    let cluster = Cluster::start(1).await;
    let mut client = cluster.client(0).await;
    let tx = client.transaction().await.expect("begins");
    let declare = "DECLARE c CURSOR FOR SELECT g, g + $1::int FROM generate_series(1, 3) g";
    tx.execute(declare, &[&10]).await.expect("declares");
    let rows = tx.query("FETCH 2 FROM c", &[]).await.expect("fetches");
    assert_eq!(numbers(&rows), [(1, 11), (2, 12)]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn effects_happen_for_the_rows_that_are_executed() {
    let setup = "CREATE TABLE t (id int PRIMARY KEY, n int); CREATE TABLE calls (id int);
        INSERT INTO t SELECT g, g FROM generate_series(1, 20) g;
        CREATE FUNCTION noted(i int) RETURNS int LANGUAGE sql AS 'INSERT INTO calls VALUES (i) RETURNING id'";
    let free = "SELECT count(*) FROM (SELECT FROM t FOR UPDATE SKIP LOCKED) x";

    for nodes in [1, 3] {
        let cluster = Cluster::start(nodes).await;
        let (mut client, other) = (cluster.client(0).await, cluster.client(nodes - 1).await);
        client.batch_execute(setup).await.expect("creates");
        let tx = client.transaction().await.expect("begins");
        let portal =
            tx.bind("SELECT noted(id), n FROM t ORDER BY n FOR UPDATE", &[]).await.expect("binds");
        assert_eq!(numbers(&tx.query_portal(&portal, 2).await.expect("reads")), [(1, 1), (2, 2)]);

        // A row that has changed keeps its place, and is computed a second time.
        other.batch_execute("UPDATE t SET n = 99 WHERE id = 3").await.expect("is not locked");
        assert_eq!(numbers(&tx.query_portal(&portal, 2).await.expect("reads")), [(3, 99), (4, 4)]);
        let calls = tx.query_one("SELECT array_agg(id ORDER BY id) FROM calls", &[]).await;
        assert_eq!(calls.expect("reads").get::<_, Vec<i32>>(0), [1, 2, 3, 3, 4]);
        assert_eq!(other.query_one(free, &[]).await.expect("counts").get::<_, i64>(0), 16);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_first_rows_do_not_wait_for_later_ones() {
    let cluster = Cluster::start(1).await;
    let mut client = cluster.client(0).await;
    let table =
        "CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t SELECT generate_series(1, 5000)";
    client.batch_execute(table).await.expect("creates");

    let tx = client.transaction().await.expect("begins");
    let endless = "SELECT id, 0 FROM t WHERE id = 1
        UNION ALL SELECT count(*)::int, 1 FROM t a, t b, t c WHERE a.id + b.id + c.id = 0";
    tx.batch_execute("SET LOCAL statement_timeout = '1min'").await.expect("sets");
    let portal = tx.bind(endless, &[]).await.expect("binds");
    assert_eq!(numbers(&tx.query_portal(&portal, 1).await.expect("reads")), [(1, 0)]);
}
