//! ANALYZE and TABLESAMPLE SYSTEM read blocks of a large table, and still tell the truth about all of it.

use crate::common::{Cluster, value};
use crate::past::run;
use std::ops::RangeInclusive;
use tokio_postgres::Client;

async fn is_within(client: &Client, sql: &str, expected: RangeInclusive<f64>) {
    let found: f64 = value(client, sql).await.parse().expect("a number");
    assert!(expected.contains(&found), "{sql}: {found}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_sample_has_its_share_of_every_range_and_partition() {
    let cluster = Cluster::start(3).await;
    let (client, writer) = (cluster.client(1).await, cluster.client(2).await);
    for sql in [
        "CREATE TABLE t (id int8 PRIMARY KEY, n int, pad text) PARTITION BY RANGE (id);
         CREATE TABLE low PARTITION OF t FOR VALUES FROM (0) TO (1e12); CREATE TABLE high PARTITION OF t DEFAULT",
        "SELECT sharddb.split_table('low', 1000000000)",
        "INSERT INTO t SELECT g * g * g, g, md5(g::text) FROM generate_series(1::int8, 20000) g",
        "CREATE FUNCTION sample(percent real) RETURNS SETOF int LANGUAGE plpgsql AS
         'BEGIN FOR i IN 1..100 LOOP RETURN QUERY SELECT n FROM t TABLESAMPLE SYSTEM (percent); END LOOP; END'",
        "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT count(*) FROM t",
    ] {
        run(&client, sql).await;
    }

    // The blocks are read at the snapshot.
    run(&writer, "UPDATE t SET n = -n WHERE n % 10 = 0").await;
    is_within(&client, "SELECT count(*) FROM sample(3) n WHERE n < 0", 0.0..=0.0).await;
    is_within(&client, "SELECT count(*) FROM sample(3)", 45e3..=75e3).await;
    is_within(&client, "SELECT avg(n) FROM sample(3) n", 8e3..=12e3).await;
    is_within(
        &client,
        "SELECT count(*) - count(DISTINCT n) FROM t TABLESAMPLE SYSTEM (5)",
        0.0..=0.0,
    )
    .await;

    // Rows that were chosen one by one would seldom be neighbours.
    let neighbours =
        "SELECT avg((step = 1)::int) FROM (SELECT n - lag(n) OVER () AS step FROM sample(1) n) s";
    is_within(&client, neighbours, 0.5..=1.0).await;

    // No range knows of buffered rows.
    run(&client, "INSERT INTO t SELECT -g, 0 FROM generate_series(1, 3000) g").await;
    is_within(&client, "SELECT count(*) FROM t TABLESAMPLE SYSTEM (5) WHERE n = 0", 70.0..=250.0)
        .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn analyze_estimates_a_large_table_whose_neighbours_are_alike() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    for sql in [
        "CREATE TABLE t (id int PRIMARY KEY, four int, scattered int, rare int, pad bytea) WITH (autovacuum_enabled = false)",
        "INSERT INTO t SELECT g, g / 4, abs(hashint4(g)) % 5000, nullif(g % 2, 0), substr(noise, g * 601 % 60000 + 1, 600)
         FROM generate_series(1, 100000) g, (SELECT string_agg(sha256(int4send(i)), '') noise FROM generate_series(1, 2000) i) n",
        "ANALYZE t",
    ] {
        run(&client, sql).await;
    }
    is_within(&client, "SELECT reltuples FROM pg_class WHERE relname = 't'", 85e3..=115e3).await;

    for (figure, column, expected) in [
        ("n_distinct", "id", -1.0..=-0.99),
        ("n_distinct", "four", -0.3..=-0.2),
        ("n_distinct", "scattered", 4e3..=6e3),
        ("n_distinct", "rare", 1.0..=1.0),
        ("null_frac", "rare", 0.45..=0.55),
        ("coalesce(cardinality(most_common_freqs), 0)", "four", 0.0..=0.0),
    ] {
        let sql =
            format!("SELECT {figure} FROM pg_stats WHERE tablename = 't' AND attname = '{column}'");
        is_within(&client, &sql, expected).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_sample_reads_about_as_many_rows_as_it_has() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    run(
        &client,
        "CREATE EXTENSION tsm_system_rows; CREATE TABLE t (id int PRIMARY KEY, pad bytea)",
    )
    .await;
    run(&client, "INSERT INTO t SELECT g, sha512(int4send(g)) FROM generate_series(1, 50000) g")
        .await;
    run(&client, "CREATE FUNCTION rows_read(query text) RETURNS numeric LANGUAGE plpgsql AS $$ DECLARE line text; BEGIN
         FOR line IN EXECUTE 'EXPLAIN ANALYZE ' || query LOOP
           IF line ~ 'Rows Read' THEN RETURN substring(line, '[0-9]+'); END IF;
         END LOOP; END $$").await;

    for (sample, rows, read_max) in [
        ("SYSTEM (30)", 8e3..=24e3, 24e3),
        ("SYSTEM (5) FOR UPDATE", 500.0..=6e3, 12e3),
        ("SYSTEM_ROWS (10)", 10.0..=10.0, 12e3),
        ("SYSTEM_ROWS (10) FOR UPDATE", 10.0..=10.0, 12e3),
        ("SYSTEM_ROWS (20000)", 20e3..=20e3, 75e3),
    ] {
        let query = format!("SELECT id FROM t TABLESAMPLE {sample}");
        is_within(&client, &format!("SELECT count(DISTINCT id) FROM ({query}) s"), rows).await;
        is_within(&client, &format!("SELECT rows_read('{query}')"), 10.0..=read_max).await;
    }
}
