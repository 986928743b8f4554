//! Statements that write more than they keep in memory, on three nodes: index builds, rewrites and COPY.

use crate::common::{Cluster, eventually, rows, value};
use crate::http::metric;
use futures::SinkExt;
use tokio_postgres::Client;

async fn run(client: &Client, sql: &str) {
    client.batch_execute(sql).await.unwrap_or_else(|e| panic!("{sql}: {e:?}"));
}

/// The SQLSTATE of a statement that fails.
async fn failure(client: &Client, sql: &str) -> String {
    let error = client.batch_execute(sql).await.expect_err(sql);
    error.code().map(|code| code.code().to_owned()).unwrap_or_default()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_index_of_several_sorted_runs_has_every_row_once() {
    let cluster = Cluster::start(3).await;
    let client = cluster.client(1).await;

    // 40 MB of entries, in no order. The first row and the last have the same key.
    run(&client, "CREATE TABLE t (id int PRIMARY KEY, n int, w text)").await;
    let values = "g, g % 20000, repeat(md5((g % 20000)::text), 62)";
    run(&client, &format!("INSERT INTO t SELECT {values} FROM generate_series(1, 20001) g")).await;
    let unique = "CREATE UNIQUE INDEX wide ON t (w)";
    assert_eq!(failure(&client, unique).await, "23505");

    run(
        &client,
        "DELETE FROM t WHERE id = 20001; SET temp_file_limit = '1MB'; SET work_mem = '1MB'",
    )
    .await;
    assert_eq!(failure(&client, unique).await, "53400");
    run(&client, "RESET temp_file_limit").await;
    run(&client, unique).await;

    let through = |order: &str| {
        format!(
            "SELECT md5(string_agg(id::text, ',')) FROM (SELECT id FROM t ORDER BY {order} LIMIT 20000) ordered"
        )
    };
    let expected = value(&client, &through("md5(n::text)")).await;
    run(&client, "SET enable_sort = off; SET enable_seqscan = off").await;
    let plan = rows(&client, &format!("EXPLAIN {}", through("w"))).await.concat().join("\n");
    assert!(plan.contains("using wide"), "{plan}");
    assert_eq!(value(&client, &through("w")).await, expected);

    // A rewrite sorts the rows by their new keys, and the entries again.
    run(&client, "ALTER TABLE t ALTER id TYPE text").await;
    assert_eq!(value(&client, &through("w")).await, expected);
    assert_eq!(value(&client, "SELECT count(*) FROM t WHERE id >= '2'").await, "8889");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_copy_that_sorts_its_entries_leaves_all_of_them_or_none() {
    let cluster = Cluster::start(3).await;
    let client = cluster.client(1).await;
    run(&client, "CREATE TABLE t (id int PRIMARY KEY, n int, w text); CREATE INDEX wide ON t (w); CREATE INDEX ON t (n)").await;

    // 30 MB of entries, in no order.
    let line = |id: u32| format!("{id}\t{}\t{:01000}\n", id % 7, id * 7919 % 15_000);
    let lines: String = (0..15_000).map(line).collect();
    let copy = async |last: &'static str| {
        let mut sink = Box::pin(client.copy_in("COPY t FROM STDIN").await.expect("begins"));
        sink.send(bytes::Bytes::from(lines.clone() + last)).await.expect("sends");
        sink.as_mut().finish().await.ok()
    };
    let through = "SELECT count(*) || ' ' || (SELECT count(*) FROM t WHERE n = 3) FROM (SELECT FROM t ORDER BY w LIMIT 20000) s";
    run(&client, "SET enable_sort = off; SET enable_seqscan = off").await;
    let plan = rows(&client, &format!("EXPLAIN {through}")).await.concat().join("\n");
    assert!(plan.contains("using wide"), "{plan}");

    assert_eq!(copy("14999\t0\tagain\n").await, None);
    assert_eq!(value(&client, through).await, "0 0");
    assert_eq!(copy("").await, Some(15_000));
    assert_eq!(value(&client, through).await, "15000 2143");

    // Nor does it need a file.
    run(&client, "TRUNCATE t; SET temp_file_limit = '1MB'").await;
    assert_eq!(copy("").await, Some(15_000));
    assert_eq!(value(&client, through).await, "15000 2143");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_copy_finds_that_a_parent_went_while_it_ran_and_keeps_the_others() {
    let cluster = Cluster::start(3).await;
    let (client, other) = (cluster.client(1).await, cluster.client(2).await);
    run(
        &client,
        "CREATE TABLE parent (id int PRIMARY KEY);
         CREATE TABLE child (id int PRIMARY KEY, parent int REFERENCES parent);
         INSERT INTO parent SELECT generate_series(0, 99)",
    )
    .await;
    run(&client, "SELECT sharddb.split_table('parent', 50)").await;
    let lines: String = (0..60_000).map(|id| format!("{id}\t{}\n", id % 100)).collect();
    let copy = async |meanwhile: &str| {
        let mut sink = Box::pin(client.copy_in("COPY child FROM STDIN").await.expect("begins"));
        sink.send(bytes::Bytes::from(lines.clone())).await.expect("sends");
        run(&other, meanwhile).await;
        sink.as_mut()
            .finish()
            .await
            .map_err(|error| error.code().map(|code| code.code().to_owned()))
    };

    assert_eq!(copy("DELETE FROM parent WHERE id = 70").await, Err(Some("23503".into())));
    assert_eq!(value(&other, "SELECT count(*) FROM child").await, "0");
    assert_eq!(copy("INSERT INTO parent VALUES (70)").await, Ok(60_000));
    assert_eq!(failure(&other, "DELETE FROM parent WHERE id = 70").await, "23503");

    // In a block, the parents stay locked until its end.
    run(&client, "BEGIN; TRUNCATE child").await;
    assert_eq!(copy("SELECT").await, Ok(60_000));
    let wanted = "SELECT FROM parent WHERE id = 70 FOR UPDATE NOWAIT";
    assert_eq!(failure(&other, wanted).await, "55P03");
    run(&client, "COMMIT").await;
    run(&other, wanted).await;
}

/// The number of rows, or the SQLSTATE.
async fn copy_in(client: &Client, sql: &str, lines: String) -> Result<u64, String> {
    let code = |error: tokio_postgres::Error| error.code().expect(sql).code().to_owned();
    let mut sink = Box::pin(client.copy_in(sql).await.map_err(code)?);
    sink.send(bytes::Bytes::from(lines)).await.expect("sends");
    sink.as_mut().finish().await.map_err(code)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_copy_into_partitions_sorts_many_parents_and_shares_their_locks() {
    let cluster = Cluster::start(3).await;
    let (client, other) = (cluster.client(1).await, cluster.client(2).await);
    run(
        &client,
        "CREATE TABLE parent (id int PRIMARY KEY, n int); INSERT INTO parent SELECT generate_series(0, 2999);
         CREATE TABLE child (id int, up int REFERENCES parent, w text) PARTITION BY HASH (id);
         CREATE TABLE c0 PARTITION OF child FOR VALUES WITH (MODULUS 2, REMAINDER 0);
         CREATE TABLE c1 PARTITION OF child FOR VALUES WITH (MODULUS 2, REMAINDER 1);
         CREATE INDEX ON child (up) WHERE id % 2 = 0",
    )
    .await;
    run(&client, "SELECT sharddb.split_table('parent', 1500)").await;
    run(&client, "SET sharddb.transaction_spill_bytes = '64kB'; SET work_mem = '64kB'").await;
    let lines: String =
        (0..9_000).map(|id| format!("{id}\t{}\t{id:0250}\n", id * 7 % 3_000)).collect();
    let copy = "COPY child FROM STDIN";
    assert_eq!(copy_in(&client, copy, format!("0\t3000\tx\n{lines}")).await, Err("23503".into()));

    run(&client, "BEGIN").await;
    assert_eq!(copy_in(&client, copy, lines.clone()).await, Ok(9_000));
    run(&other, "SET lock_timeout = '20s'; INSERT INTO child VALUES (0, 2999)").await;
    run(&other, "UPDATE parent SET n = 1 WHERE id = 2998").await;
    let wanted = "SELECT FROM parent WHERE id = 2997 FOR UPDATE NOWAIT";
    assert_eq!(failure(&other, wanted).await, "55P03");
    run(&client, "COMMIT").await;

    assert_eq!(copy_in(&client, copy, lines).await, Ok(9_000));
    assert_eq!(value(&other, "SELECT count(*) FROM child").await, "18001");
    assert_eq!(value(&other, "SELECT count(*) FROM child WHERE id % 2 = 0 AND up = 14").await, "6");

    // The condition reads nothing that the role may not.
    run(
        &client,
        "CREATE ROLE loader; GRANT INSERT, SELECT (id) ON child TO loader; SET ROLE loader",
    )
    .await;
    let line = || "1\t1\tx\n".to_owned();
    assert_eq!(copy_in(&client, &format!("{copy} WHERE id = 1"), line()).await, Ok(1));
    let peeking = format!("{copy} WHERE id IN (SELECT n FROM parent)");
    assert_eq!(failure(&client, &peeking).await, "42501");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn all_nodes_sort_narrow_entries_and_ingest_them() {
    let mut cluster = Cluster::start(3).await;
    let client = cluster.client(1).await;
    run(&client, "CREATE TABLE t AS SELECT g * 7919 % 1000 AS n FROM generate_series(1, 30000) g")
        .await;
    let ports: Vec<u16> = cluster.nodes.iter().map(|node| node.http).collect();
    let ingested = |node: usize| metric(ports[node], "sharddb_storage_ingested_keys_total");
    eventually("the rows are files", async || {
        (0..3).all(|node| ingested(node) > 0.0 && ingested(node) == ingested(0))
    })
    .await;

    // No entry passes a write buffer.
    let before = ingested(0);
    run(&client, "CREATE INDEX ON t (n) WHERE n >= 100").await;
    eventually("the entries are files", async || {
        (0..3).all(|node| ingested(node) >= before + 27_000.0)
    })
    .await;
    for other in [0, 2] {
        let share = metric(ports[other], "sharddb_index_entries_sent_total");
        assert!((6_000.0..12_000.0).contains(&share), "{share}");
    }

    // A replica that is killed applies the last entries of its log again.
    cluster.kill(2);
    cluster.restart(2);
    let restarted = cluster.client(2).await;
    assert_eq!(value(&restarted, "SELECT count(*) FROM sharddb.check('t')").await, "0");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_condition_of_copy_needs_select_for_its_columns() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    let setup = "CREATE ROLE loader; CREATE TABLE t (k int, n int); GRANT INSERT ON t TO loader";
    run(&client, setup).await;

    for (grant, condition, expected) in [
        ("INSERT", "true", Ok(2)),
        ("INSERT", "k = 2", Err("42501")),
        ("SELECT (k)", "k = 2", Ok(1)),
        ("SELECT (k)", "n = 2", Err("42501")),
        ("SELECT (k)", "t IS NOT NULL", Err("42501")),
        ("SELECT (n)", "t IS NOT NULL", Ok(2)),
    ] {
        // The driver's connection does not outlive a refused COPY.
        let client = cluster.client(0).await;
        run(&client, &format!("GRANT {grant} ON t TO loader; SET ROLE loader")).await;
        let copied = async {
            let sink = client.copy_in(&format!("COPY t FROM STDIN WHERE {condition}")).await?;
            let mut sink = std::pin::pin!(sink);
            sink.send(&b"1\t1\n2\t2\n"[..]).await?;
            sink.finish().await
        };
        let copied = copied.await;
        let code = |error: &tokio_postgres::Error| error.code().map(|own| own.code().to_owned());
        let expected = expected.map_err(|code| Some(code.to_owned()));
        assert_eq!(copied.map_err(|error| code(&error)), expected, "{grant}: {condition}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn short_and_unordered_keys_are_ingested_as_files() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    let ingested = || metric(cluster.nodes[0].http, "sharddb_storage_ingested_keys_total") as u64;
    let values = "g * 7919 % 20011 AS id, ARRAY[g % 7, 7 + g % 11, 18 + g % 13] AS tags";
    run(&client, &format!("CREATE TABLE t AS SELECT {values} FROM generate_series(1, 20000) g"))
        .await;

    for (statement, keys) in [
        ("ALTER TABLE t ADD PRIMARY KEY (id)", 20_000),
        ("CREATE INDEX ON t USING gin (tags)", 60_000),
        ("CREATE INDEX ON t USING gin ((tags || 99))", 80_000),
    ] {
        let before = ingested();
        run(&client, statement).await;

        // The last block may be too short for a file.
        let count = ingested() - before;
        assert!((keys * 9 / 10..=keys).contains(&count), "{statement}: {count}");
    }
}
