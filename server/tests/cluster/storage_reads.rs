//! What each kind of statement asks of RocksDB.

use crate::common::Cluster;

const RUNS: u64 = 40;

/// A statement, and its snapshots, new iterators and seeks. `$` is a number that no earlier statement has had.
const STATEMENTS: [(&str, [u64; 3]); 14] = [
    ("SELECT v FROM t WHERE id = 1", [0, 0, 0]),
    ("SELECT v FROM t WHERE id = -1", [0, 0, 0]),
    ("SELECT v FROM t WHERE id = $", [0, 0, 1]),
    ("SELECT v FROM t WHERE u = 1", [0, 0, 0]),
    ("SELECT v FROM t WHERE k = 1", [0, 0, 1]),
    ("SELECT v FROM t WHERE id BETWEEN 3 AND 6", [0, 0, 1]),
    ("SELECT v FROM t ORDER BY id DESC LIMIT 1", [0, 0, 1]),
    ("SELECT a.v, b.v FROM t a JOIN t b ON b.id = a.k WHERE a.id = 1", [0, 0, 0]),
    ("SELECT k FROM periods WHERE k = 1 AND during && '[1,2)'", [0, 0, 1]),
    ("UPDATE t SET v = v + 1 WHERE id = 2", [0, 0, 0]),
    ("SELECT transfer()", [0, 0, 0]),
    ("INSERT INTO child VALUES ($, 1)", [0, 0, 1]),
    ("BEGIN; INSERT INTO child VALUES ($, 1); COMMIT", [0, 0, 1]),
    ("INSERT INTO child VALUES (0, 1) ON CONFLICT (id) DO UPDATE SET parent = 1", [0, 0, 0]),
];

fn counters(cluster: &Cluster) -> [u64; 3] {
    let text = crate::http::ask(cluster.nodes[0].http, "GET /metrics", "").1;
    ["snapshots", "iterators", "seeks"].map(|name| {
        let line =
            text.lines().find(|line| line.starts_with(&format!("sharddb_storage_{name}_total")));
        line.and_then(|line| line.rsplit(' ').next()?.parse().ok()).expect("the metric")
    })
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn short_statements_need_no_snapshot_and_few_seeks() {
    let mut cluster = Cluster::plan(&[None]);
    // Pages would hide seeks.
    cluster.nodes[0].spawn_with(&[("SHARDDB_SCAN_CACHE_BYTES", "0")]);
    let client = cluster.client(0).await;
    let run = async |sql: &str| client.batch_execute(sql).await.expect(sql);
    run("CREATE TABLE t (id int PRIMARY KEY, u int UNIQUE, k int, v int); CREATE INDEX ON t (k);
         CREATE TABLE child (id int PRIMARY KEY, parent int REFERENCES t);
         CREATE FUNCTION transfer() RETURNS int LANGUAGE plpgsql AS 'BEGIN
             UPDATE t SET v = v - 1 WHERE id = 8; UPDATE t SET v = v + 1 WHERE id = 9;
             RETURN (SELECT v FROM t WHERE id = 10); END'")
    .await;
    run("INSERT INTO t SELECT n, n, n, 0 FROM generate_series(1, 2000) n").await;
    run("CREATE EXTENSION btree_gist; CREATE TABLE periods AS SELECT k, int4range(0, k) during FROM t;
         CREATE INDEX ON periods USING gist (k, during)")
    .await;
    run("ANALYZE t, periods").await;

    let (mut number, mut wrong) = (100, Vec::new());
    for (sql, expected) in STATEMENTS {
        // The node's own work is counted too, so the quietest round tells.
        let mut least = [u64::MAX; 3];
        for _ in 0..10 {
            let before = counters(&cluster);
            for _ in 0..RUNS {
                number += 1;
                run(&sql.replace('$', &number.to_string())).await;
            }
            let after = counters(&cluster);
            least = [0, 1, 2].map(|at| least[at].min((after[at] - before[at] + RUNS / 2) / RUNS));
            if least == expected {
                break;
            }
        }
        wrong.extend((least != expected).then_some((sql, least)));
    }
    assert_eq!(wrong, []);
}

/// What a statement adds to a counter. The node's own work is counted too, so the quietest attempt tells.
async fn least_of(count: impl Fn() -> u64, mut run: impl AsyncFnMut(u64)) -> u64 {
    let mut least = u64::MAX;
    for attempt in 0..5 {
        let before = count();
        run(attempt).await;
        least = least.min(count() - before);
    }
    least
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn batches_of_keys_take_few_seeks_and_requests() {
    let mut cluster = Cluster::plan(&[None]);
    cluster.nodes[0].spawn_with(&[("SHARDDB_SCAN_CACHE_BYTES", "0")]);
    let client = cluster.client(0).await;
    let run = async |sql: &str| client.batch_execute(sql).await.expect(sql);
    run("CREATE TABLE t (id int PRIMARY KEY, k int, v int); CREATE INDEX ON t (k)").await;
    run("INSERT INTO t SELECT n, n / 4, 0 FROM generate_series(1, 20000) n").await;
    run("ANALYZE t; SET enable_seqscan = off").await;
    let seeks = || counters(&cluster)[2];

    // One iterator passes 1,000 neighbours: for a query, and for locks.
    for sql in ["SELECT sum(v) FROM t", "UPDATE t SET v = v + 1"] {
        let neighbours = async |attempt: u64| {
            run(&format!("{sql} WHERE k >= {attempt} * 250 AND k < {attempt} * 250 + 250")).await
        };
        let count = least_of(seeks, neighbours).await;
        assert!((1..20).contains(&count), "{count} seeks for {sql}");
    }

    // The locks of 1,000 scattered rows seek each, and their commit does not.
    let scattered = async |attempt: u64| {
        let ids: Vec<String> = (0..1_000).map(|n| (1 + n * 20 + attempt).to_string()).collect();
        run(&format!("UPDATE t SET v = v + 1 WHERE id IN ({})", ids.join(","))).await
    };
    let count = least_of(seeks, scattered).await;
    assert!((1_000..1_300).contains(&count), "{count} seeks");

    // The lateral sides of 1,000 rows are read together.
    let lateral = async |_| {
        run("SELECT sum(v) FROM generate_series(1, 1000) n,
             LATERAL (SELECT v FROM t WHERE k = n ORDER BY v DESC LIMIT 3) best")
        .await
    };
    let count = least_of(|| crate::foreign_key_requests::read_requests(&cluster), lateral).await;
    assert!((1..40).contains(&count), "{count} requests");
}
