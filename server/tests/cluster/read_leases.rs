//! Followers answer queries without a request, and never from the past.

use crate::common::{Cluster, eventually, value};
use crate::http::metric;
use tokio_postgres::Client;

const SCHEMA: &str = "
    CREATE TABLE account (id int PRIMARY KEY, name text UNIQUE, n int) WITH (cached = off);
    INSERT INTO account SELECT g, 'a' || g, 0 FROM generate_series(1, 100) g;
    CREATE SEQUENCE calls;
    CREATE FUNCTION fresh(k int) RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT n FROM account WHERE id = k); END';
    CREATE FUNCTION steady(k int) RETURNS int STABLE LANGUAGE plpgsql AS
        'BEGIN RETURN (SELECT n FROM account WHERE id = k); EXCEPTION WHEN others THEN RETURN NULL; END';
    CREATE FUNCTION counted(k int) RETURNS int STABLE LANGUAGE plpgsql AS
        'BEGIN PERFORM nextval(''calls''); RETURN steady(k); END';
    SELECT sharddb.set_setting('placement.mode', 'off')";

/// Node 1 leads the accounts, which lie in two ranges. Returns a client there, and one on node 2.
async fn accounts(cluster: &Cluster) -> (Client, Client) {
    let writer = cluster.client(0).await;
    writer.batch_execute(SCHEMA).await.expect("a schema");
    writer.batch_execute("SELECT sharddb.split_table('account', 50)").await.expect("a split");
    let lead = "SELECT sharddb.transfer_leader(range_id, 1) FROM sharddb.ranges";
    eventually("node 1 leads", async || writer.batch_execute(lead).await.is_ok()).await;
    (writer, cluster.client(1).await)
}

#[tokio::test]
async fn queries_blocks_and_functions_read_on_a_follower() {
    let cluster = Cluster::start(3).await;
    let (writer, reader) = accounts(&cluster).await;
    let queries = [
        "n FROM account WHERE id = 1",
        "n FROM account WHERE name = 'a1'",
        "a.n + b.n FROM account a JOIN account b ON b.id = a.id + 60 WHERE a.id = 1",
        "fresh(1) + fresh(60)",
        "steady(1) + n FROM account WHERE id = 60",
    ];

    let mut n = 0;
    for (begin, end) in [("", ""), ("BEGIN; UPDATE account SET n = 1 WHERE id = 99", "ROLLBACK")] {
        for query in queries {
            n += 1;
            reader.batch_execute(begin).await.expect("a block");
            writer
                .batch_execute("UPDATE account SET n = n + 1 WHERE id = 1")
                .await
                .expect("a write");

            let query = format!("SELECT * FROM (SELECT {query}) q{n}");
            let local = format!(
                "SELECT sum(local_calls) > 0 FROM sharddb.statements WHERE query LIKE '%) q{n}'"
            );
            eventually(&query, async || {
                assert_eq!(value(&reader, &query).await, n.to_string());
                value(&writer, &local).await == "t"
            })
            .await;
            reader.batch_execute(end).await.expect("the end");
        }
    }

    let metric = |name| metric(cluster.nodes[1].http, name);
    assert!(metric("sharddb_leased_reads_total") >= f64::from(n));
    writer
        .batch_execute("SELECT sharddb.set_setting('range.read_leases', 'off')")
        .await
        .expect("a setting");
    eventually("the leases end despite reads", async || {
        value(&reader, "SELECT fresh(1)").await;
        metric("sharddb_read_leases") == 0.0
    })
    .await;
}

#[tokio::test]
async fn stable_functions_see_one_snapshot_and_repeat_no_effect() {
    let cluster = Cluster::start(3).await;
    let (writer, reader) = accounts(&cluster).await;
    let transfers = async {
        loop {
            let transfer =
                "UPDATE account SET n = n + CASE id WHEN 1 THEN 1 ELSE -1 END WHERE id IN (1, 60)";
            writer.batch_execute(transfer).await.expect("a transfer");
        }
    };
    let audits = async {
        for _ in 0..150 {
            assert_eq!(value(&reader, "SELECT steady(1) + steady(60)").await, "0");
            assert_eq!(value(&reader, "SELECT steady(1) + counted(60)").await, "0");
        }
    };

    tokio::select! { () = transfers => {}, () = audits => {} }
    assert_eq!(value(&reader, "SELECT currval('calls')").await, "150");
}
