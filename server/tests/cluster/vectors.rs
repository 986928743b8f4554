//! An index of vectors on three nodes: it grows with its table, and finds the nearest rows meanwhile.

use crate::common::{Cluster, eventually, rows, value};
use crate::rows_read::{EXPLAIN, read_in_plan};
use tokio_postgres::Client;

/// Points of a grid of 100 columns, by their numbers.
fn insert(from: u32, to: u32) -> String {
    format!(
        "INSERT INTO points SELECT g, ARRAY[g % 100, g / 100, 0] FROM generate_series({from}, {to}) g"
    )
}

const INDEXES: &str =
    "SELECT string_agg(indexrelid::regclass || ' ' || indisvalid, ', ' ORDER BY indexrelid)
                       FROM pg_index WHERE indrelid = 'points'::regclass";

async fn run(client: &Client, sql: &str) {
    client.batch_execute(sql).await.unwrap_or_else(|error| panic!("{sql}: {error:?}"));
}

/// How many of so many points the index finds as their own nearest ones.
async fn found(client: &Client, count: u32) -> u32 {
    let mut found = 0;
    for id in (0..count).map(|at| at * 97) {
        let nearest = format!(
            "SELECT id FROM points ORDER BY v <-> '[{}, {}, 0]' LIMIT 1",
            id % 100,
            id / 100
        );
        found += u32::from(value(client, &nearest).await == id.to_string());
    }
    found
}

/// With few lists read, a search for many rows misses some. One list has all.
async fn has_lists(client: &Client) -> bool {
    let nearest = |order: &str| format!("(SELECT id FROM points ORDER BY {order} LIMIT 5)");
    let differs = format!(
        "SET hnsw.ef_search = 1;
         SELECT count(*) > 0 FROM (SELECT ARRAY[g * 2 + 0.43, g + 0.31, 0]::vector AS q FROM generate_series(0, 49) g) queries
         WHERE ARRAY{} <> ARRAY{}; RESET hnsw.ef_search",
        nearest("v <-> q"),
        nearest("(v <-> q) + 0")
    );
    rows(client, &differs).await == [["t"]]
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_index_of_an_empty_table_gets_its_lists_by_itself() {
    let mut cluster = Cluster::plan(&[None; 3]);
    let env = [("SHARDDB_ANALYZE_EVERY_S", "1")];
    cluster.nodes.iter_mut().for_each(|node| node.spawn_with(&env));
    let (client, other) = (cluster.client(0).await, cluster.client(1).await);
    run(&client, "CREATE EXTENSION vector; CREATE TABLE points (id int PRIMARY KEY, v vector(3))")
        .await;
    run(&client, "CREATE INDEX near ON points USING hnsw (v vector_l2_ops)").await;
    let oid = value(&client, "SELECT 'near'::regclass::oid").await;
    run(&client, &insert(0, 999)).await;
    assert!(!has_lists(&other).await);

    // Rows come through another node all the while.
    run(&client, &insert(1000, 6999)).await;
    let mut next = 7000;
    eventually("the index is built anew", async || {
        run(&other, &insert(next, next)).await;
        next += 1;
        value(&other, "SELECT count(*) > 0 FROM sharddb.jobs WHERE state = 'succeeded'").await
            == "t"
            && value(&other, INDEXES).await == "points_pkey true, near true"
    })
    .await;
    assert!(has_lists(&other).await);
    assert_eq!(value(&other, "SELECT 'near'::regclass::oid").await, oid);

    cluster.kill(0);
    eventually("the others answer", async || {
        other.batch_execute("TABLE points LIMIT 1").await.is_ok()
    })
    .await;
    assert_eq!(found(&other, 70).await, 70);
    let all = "SELECT count(*) FROM (SELECT FROM points ORDER BY v <-> '[0, 0, 0]' LIMIT 100000) s";
    assert_eq!(value(&other, all).await, next.to_string());
}

/// Asserts that a query searches the index, and returns what it does without one.
async fn assert_exact(client: &Client, sql: &str) {
    let plan = rows(client, &format!("EXPLAIN {sql}")).await.concat().join("\n");
    assert!(plan.contains("Scan on near"), "{sql}\n{plan}");
    let exact = rows(client, &format!("BEGIN; DROP INDEX near; {sql}; ROLLBACK")).await;
    assert!(!exact.is_empty(), "{sql}");
    assert_eq!(rows(client, sql).await, exact, "{sql}");
}

#[tokio::test]
async fn filters_joins_and_ranks_lose_no_rows() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    run(
        &client,
        "CREATE EXTENSION vector;
         CREATE TABLE v AS SELECT g id, g / 500 AS owner, jsonb_build_object('k', g / 500) doc, ARRAY[g, 0]::vector(2) e
           FROM generate_series(0, 1999) g;
         CREATE TABLE owners (owner int PRIMARY KEY); INSERT INTO owners VALUES (1), (3);
         CREATE INDEX near ON v USING hnsw (e vector_l2_ops); ANALYZE",
    )
    .await;
    let nearest = "ORDER BY e <-> '[0,0]' LIMIT 5";
    for from in [
        "FROM v WHERE owner = 3",
        "FROM v WHERE doc @> '{\"k\": 1}'",
        "FROM v WHERE id % 900 = 1",
        "FROM owners JOIN v USING (owner)",
        "FROM v WHERE owner IN (TABLE owners)",
        "FROM v WHERE NOT EXISTS (SELECT FROM owners o WHERE o.owner = v.owner + 1)",
        ", rank() OVER (ORDER BY e <-> '[0,0]') FROM v WHERE owner = 1",
    ] {
        assert_exact(&client, &format!("SELECT id {from} {nearest} OFFSET 1")).await;
    }
    assert_exact(&client, "SELECT id, row_number() OVER (ORDER BY e <-> '[0,0]') FROM v LIMIT 3")
        .await;
    for sql in [
        "SELECT id FROM v ORDER BY e::vector <-> '[0,0]' LIMIT 3",
        "WITH q AS (SELECT '[0,0]'::vector near) SELECT id FROM v, q ORDER BY e <-> near LIMIT 3",
        "WITH q AS (SELECT ARRAY[x, 0]::vector near FROM (SELECT 0 x) s)
         SELECT id FROM q, owners JOIN v USING (owner) ORDER BY e <-> near LIMIT 3",
    ] {
        assert_exact(&client, sql).await;
    }
    assert_eq!(value(&client, &format!("SELECT count(*) OVER () FROM v {nearest}")).await, "2000");

    run(&client, "DROP INDEX near; CREATE INDEX near ON v USING ivfflat (e) WHERE id > 9").await;
    assert_exact(&client, &format!("SELECT id FROM v WHERE id > 9 AND owner = 2 {nearest}")).await;
    assert_eq!(value(&client, "SELECT current_setting('ivfflat.probes')").await, "1");

    // A row without a vector has no entry, so only an exact search returns it.
    run(&client, "DELETE FROM v; INSERT INTO v (id) VALUES (10); SET enable_indexscan = off").await;
    assert_eq!(value(&client, &format!("SELECT id FROM v WHERE id > 9 {nearest}")).await, "10");
}

#[tokio::test]
async fn close_points_far_from_zero_find_themselves() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    run(
        &client,
        "CREATE EXTENSION vector; CREATE TABLE v (id int PRIMARY KEY, e vector(2));
         CREATE INDEX near ON v USING hnsw (e vector_l2_ops);
         INSERT INTO v SELECT g, ARRAY[48 + g % 40 * 0.005, 11 + g / 40 * 0.005] FROM generate_series(0, 1599) g",
    )
    .await;

    // First with one list and coarse codes, then with lists around an origin.
    let lost = "SELECT count(*) FROM (SELECT * FROM v WHERE id % 53 = 0 OFFSET 0) q
                WHERE id <> (SELECT id FROM v ORDER BY e <-> q.e LIMIT 1)";
    assert_eq!(value(&client, lost).await, "0");
    run(&client, "REINDEX INDEX near; DELETE FROM v WHERE id = 1").await;
    assert_eq!(value(&client, lost).await, "0");
    assert_exact(&client, "SELECT id FROM v ORDER BY e <-> '[48.1011,11.1023]' LIMIT 4").await;
    assert_eq!(value(&client, "SELECT count(*) FROM sharddb.check()").await, "0");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cursor_locks_the_nearest_rows_as_it_fetches_them() {
    let cluster = Cluster::start(1).await;
    let (client, other) = (cluster.client(0).await, cluster.client(0).await);
    run(&client, "CREATE EXTENSION vector; CREATE TABLE points (id int PRIMARY KEY, v vector(3))")
        .await;
    run(&client, &insert(0, 99)).await;
    run(&client, "CREATE INDEX near ON points USING hnsw (v vector_l2_ops)").await;
    let query =
        "SELECT v FROM (SELECT v FROM points ORDER BY v <-> '[0,0,0]' LIMIT 5) nearest FOR UPDATE";
    let plan = rows(&client, &format!("EXPLAIN {query}")).await.concat().concat();
    assert!(plan.contains(" near "), "{plan}");

    run(&client, &format!("BEGIN; DECLARE c CURSOR FOR {query}; FETCH c")).await;
    let free = "SELECT count(*) FROM (SELECT FROM points FOR UPDATE SKIP LOCKED) x";
    assert_eq!(value(&other, free).await, "99");
    run(&other, "UPDATE points SET v = '[1,0,1]' WHERE id = 1").await;
    assert_eq!(value(&client, "FETCH c").await, "[1,0,1]");
}

/// At this width a thousand rows have more lists than one level of centres allows.
#[tokio::test]
async fn two_levels_of_centres_find_the_neighbours() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    let row = |id: &str| {
        format!(
            "(repeat(('x' || md5(({id} / 10)::text))::bit(128)::text, 67) || ({id})::bit(128)::text)::bit(8704)"
        )
    };
    let setup = format!(
        "CREATE EXTENSION vector; CREATE TABLE v AS SELECT id, {} AS e FROM generate_series(0, 999) id;
         CREATE INDEX near ON v USING hnsw (e bit_hamming_ops);
         DELETE FROM v WHERE id % 100 = 1; INSERT INTO v VALUES (5000, {})",
        row("id"),
        row("5000")
    );
    run(&client, &setup).await;

    for (id, count) in [("3", 9), ("444", 10), ("999", 10), ("5000", 1)] {
        let nearest = format!("SELECT id FROM v ORDER BY e <~> {} LIMIT {count}", row(id));
        assert_exact(&client, &format!("SELECT * FROM ({nearest}) s ORDER BY 1")).await;
    }
    assert_eq!(value(&client, "SELECT count(*) FROM sharddb.check()").await, "0");
}

/// The mean share of so many rows that a search reads. It has to find the nearest ten.
async fn share_read(client: &Client, count: u32) -> f64 {
    let table = format!(
        "DROP TABLE IF EXISTS v; SELECT setseed(0.5);
         CREATE TABLE v AS SELECT id, ARRAY[random(), random(), random()]::vector(3) e FROM generate_series(1, {count}) id;
         CREATE INDEX near ON v USING hnsw (e vector_l2_ops); ANALYZE v"
    );
    run(client, &table).await;

    let mut read = 0;
    for at in 0..10 {
        let query = format!("SELECT id FROM v ORDER BY e <-> '[0.{at}, 0.5, 0.{at}5]' LIMIT 10");
        assert_exact(client, &query).await;
        read += read_in_plan(client, &format!("{EXPLAIN} {query}")).await.0;
    }
    read as f64 / 10.0 / f64::from(count)
}

/// It reads up to 16 of 124 lists, and then up to 30 of 400.
#[tokio::test]
async fn a_search_reads_a_smaller_share_of_more_rows() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    run(&client, "CREATE EXTENSION vector").await;
    let (small, large) = (share_read(&client, 1_000).await, share_read(&client, 10_000).await);
    assert!((0.05..0.1).contains(&large) && large < small * 0.65, "{small}, then {large}");
}

#[tokio::test]
async fn cached_lists_follow_writes() {
    let cluster = Cluster::start(1).await;
    let (client, older) = (cluster.client(0).await, cluster.client(0).await);
    run(&client, "CREATE EXTENSION vector; CREATE TABLE points (id int PRIMARY KEY, v vector(3))")
        .await;
    run(&client, &insert(0, 1999)).await;
    run(&client, "CREATE INDEX near ON points USING ivfflat (v) WITH (lists = 10)").await;
    run(&client, "SET ivfflat.probes = 10").await;
    run(&older, "SET ivfflat.probes = 10; BEGIN ISOLATION LEVEL REPEATABLE READ").await;
    assert_eq!(found(&older, 20).await, 20);

    for (shift, expected) in [("+", 0), ("-", 20)] {
        run(&client, &format!("UPDATE points SET v = v {shift} '[0, 0, 50]' WHERE id % 97 = 0"))
            .await;
        assert_eq!([found(&client, 20).await, found(&older, 20).await], [expected, 20]);
    }
}

/// A filter leaves none of the first candidates of the near partition, and all of the far one.
#[tokio::test]
async fn rows_of_a_far_partition_do_not_end_the_search_in_a_near_one() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    let schema = "CREATE EXTENSION vector;
        CREATE TABLE points (id int, passes bool, v vector(3)) PARTITION BY RANGE (id);
        CREATE TABLE near PARTITION OF points FOR VALUES FROM (0) TO (1000); CREATE TABLE far PARTITION OF points DEFAULT;
        INSERT INTO points SELECT g, g > 300, ARRAY[g, 500, 0] FROM generate_series(1, 1999) g; ANALYZE points";
    run(&client, schema).await;

    for (class, distance) in [
        ("l2", "v <-> '[0, 500, 0]'"),
        ("l1", "v <+> '[0, 500, 0]'"),
        ("ip", "v <#> '[-1, 0, 0]'"),
        ("cosine", "v <=> '[0, 1, 0]'"),
    ] {
        run(&client, &format!("CREATE INDEX i ON points USING hnsw (v vector_{class}_ops)")).await;
        let rank = format!("rank() OVER (ORDER BY {distance})");
        for query in [
            format!("SELECT id FROM points WHERE passes ORDER BY {distance}"),
            format!("SELECT id, {rank} FROM points WHERE passes ORDER BY {distance}"),
            format!("SELECT id, {rank} FROM points WHERE passes ORDER BY 2"),
            format!(
                "SELECT id FROM points JOIN generate_series(301, 2000) g ON g = id ORDER BY {distance}"
            ),
        ] {
            let found = rows(&client, &format!("{query} LIMIT 3")).await;
            let ids: Vec<&str> = found.iter().map(|row| &*row[0]).collect();
            assert_eq!(ids, ["301", "302", "303"], "{query}");
        }
        run(&client, "DROP INDEX i").await;
    }
}
