//! Indexes that are built and dropped beside the writers of three nodes.

use crate::common::{Cluster, eventually, rows, value};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use tokio_postgres::Client;

const ROWS: u64 = 6_000;

async fn run(client: &Client, sql: &str) {
    client.batch_execute(sql).await.unwrap_or_else(|e| panic!("{sql}: {e:?}"));
}

/// Changes rows of its own, a third of all, until it is stopped. No statement may fail.
async fn write(client: Client, number: u64, done: Arc<AtomicU64>, stop: Arc<AtomicBool>) {
    for step in (0..).take_while(|_| !stop.load(Ordering::Relaxed)) {
        let id = step * 7_919 % (ROWS / 3) * 3 + number;
        let (v, unique) = (step % 10, ROWS + step * 3 + number);
        let sql = match step % 4 {
            0 => format!("UPDATE t SET v = {v}, tags = ARRAY[{v}, 11] WHERE id = {id}"),
            1 => format!("UPDATE t SET u = {unique} WHERE id = {id}"),
            2 => format!("DELETE FROM t WHERE id = {id}"),
            _ => format!("INSERT INTO t VALUES ({unique}, {v}, {unique}, ARRAY[{v}])"),
        };
        run(&client, &sql).await;
        done.fetch_add(1, Ordering::Relaxed);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn indexes_that_are_built_beside_writers_agree_with_their_table() {
    let cluster = Cluster::start(3).await;
    let client = cluster.client(0).await;
    run(&client, "CREATE TABLE t (id int PRIMARY KEY, v int, u int, tags int[])").await;
    let all = format!("generate_series(0, {}) g", ROWS - 1);
    run(&client, &format!("INSERT INTO t SELECT g, g % 10, g, ARRAY[g % 10] FROM {all}")).await;
    run(&client, &format!("SELECT sharddb.split_table('t', {})", ROWS / 2)).await;

    let (done, stop) = (Arc::new(AtomicU64::new(0)), Arc::new(AtomicBool::new(false)));
    let mut writers = Vec::new();
    for node in 0..3 {
        let writer = write(cluster.client(node).await, node as u64, done.clone(), stop.clone());
        writers.push(tokio::spawn(writer));
    }

    // Each index, with a condition that uses it and one that cannot.
    let indexes = [
        ("INDEX", "(v) INCLUDE (u)", "v = 4", "v + 0 = 4"),
        ("UNIQUE INDEX", "(u)", "u BETWEEN 5900 AND 6100", "u + 0 BETWEEN 5900 AND 6100"),
        ("INDEX", "((v * 2))", "v * 2 = 8", "v + 0 = 4"),
        ("INDEX", "(v) WHERE u > 3000", "v = 4 AND u > 3000", "v + 0 = 4 AND u > 3000"),
        ("INDEX", "USING gin (tags)", "tags @> '{4}'", "array_position(tags, 4) > 0"),
    ];
    for (kind, columns, through, without) in indexes {
        let before = done.load(Ordering::Relaxed);
        run(&client, &format!("CREATE {kind} CONCURRENTLY built ON t {columns}")).await;
        assert!(done.load(Ordering::Relaxed) > before, "rows are written during the build");

        let found = |condition| {
            format!("SELECT array_agg(ARRAY[id, u] ORDER BY id) FROM t WHERE {condition}")
        };
        let plan = rows(&client, &format!("EXPLAIN {}", found(through))).await.concat().concat();
        assert!(plan.contains("built"), "{plan}");
        let agree = format!("SELECT ({}) = ({})", found(through), found(without));
        assert_eq!(value(&client, &agree).await, "t", "{columns}");
        run(&client, "DROP INDEX CONCURRENTLY built").await;
    }

    stop.store(true, Ordering::Relaxed);
    for writer in writers {
        writer.await.expect("no writer fails");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_build_survives_the_death_of_its_node() {
    let mut cluster = Cluster::start(3).await;
    let (client, open, builder) =
        (cluster.client(0).await, cluster.client(1).await, cluster.client(2).await);
    run(&client, "CREATE TABLE t (id int PRIMARY KEY, v int)").await;
    run(&open, "BEGIN; INSERT INTO t VALUES (1, 1)").await;

    let building =
        async move { builder.batch_execute("CREATE UNIQUE INDEX CONCURRENTLY t_v ON t (v)").await };
    let building = tokio::spawn(building);
    let invalid = "SELECT count(*) FROM pg_index WHERE indrelid = 't'::regclass AND NOT indisvalid";
    eventually("the build waits", async || value(&client, invalid).await == "1").await;
    run(&client, "INSERT INTO t VALUES (2, 2)").await;
    let jobs = rows(&client, "SELECT kind, description, state FROM sharddb.jobs").await;
    assert_eq!(jobs, [["index", "CREATE INDEX postgres.public.t_v", "running"]]);
    cluster.kill(2);
    building.await.expect("no panic").expect_err("the connection is lost");

    // The loss of the node may have cost the open transaction its row locks, but nobody has taken them.
    run(&open, "COMMIT").await;
    eventually("another node completes it", async || value(&client, invalid).await == "0").await;
    assert_eq!(
        rows(&client, "SELECT state, progress FROM sharddb.jobs").await,
        [["succeeded", "1"]]
    );
    assert_eq!(rows(&open, "SELECT id FROM t WHERE v IN (1, 2) ORDER BY id").await, [["1"], ["2"]]);
    open.batch_execute("INSERT INTO t VALUES (3, 1)").await.expect_err("the key is taken");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn without_writers_a_concurrent_build_writes_no_entry_singly() {
    let cluster = Cluster::start(1).await;
    let (client, http) = (cluster.client(0).await, cluster.nodes[0].http);
    run(&client, "CREATE TABLE t AS SELECT g id, md5(g::text) v FROM generate_series(1, 20000) g")
        .await;
    let written = || crate::http::metric(http, "sharddb_storage_writes_total");

    for key in ["v", "upper(v)"] {
        let before = written();
        run(&client, &format!("CREATE UNIQUE INDEX CONCURRENTLY ON t ({key})")).await;
        assert!(written() - before < 2_000.0, "{} writes for {key}", written() - before);
    }
    assert_eq!(value(&client, "SELECT count(*) FROM sharddb.check('t')").await, "0");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn entries_that_are_larger_than_their_rows_leave_the_memory() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    run(&client, "CREATE TABLE t AS SELECT generate_series(1, 10000) id").await;
    run(&client, "SET work_mem = '1MB'; SET temp_file_limit = 1").await;

    let build = "CREATE INDEX CONCURRENTLY ON t (repeat(md5(id::text), 20))";
    let error = client.batch_execute(build).await.expect_err("the sort needs a file");
    assert_eq!(error.code().map(|code| code.code()), Some("53400"));
}
