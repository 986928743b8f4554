//! Logical replication with the options of PostgreSQL 16 to 18.

use super::open;
use crate::backup::in_database;
use crate::common::{Cluster, eventually, rows, value};
use crate::past::run;
use crate::postgres::Postgres;
use crate::replication::{are_copied, become_equal};

const AS_18: &str = "ALTER SYSTEM SET sharddb.postgres_version = 18";

/// Two databases follow each other's table, and no change comes back.
async fn replicate_both_ways(urls: [String; 2]) {
    let ends = [open(&urls[0]).await, open(&urls[1]).await];
    for end in &ends {
        run(end, "CREATE TABLE t (a int); ALTER TABLE t REPLICA IDENTITY FULL; CREATE PUBLICATION p FOR TABLE t").await;
    }
    run(&ends[0], "INSERT INTO t SELECT generate_series(1, 3)").await;
    for (at, end) in ends.iter().enumerate() {
        let options = "origin = none, failover, streaming = parallel";
        run(
            end,
            &format!(
                "CREATE SUBSCRIPTION s{at} CONNECTION '{}' PUBLICATION p WITH ({options})",
                urls[1 - at]
            ),
        )
        .await;
        are_copied(end).await;
    }

    // An echo would arrive before the next change.
    for at in [0, 1, 0, 1] {
        run(&ends[at], "INSERT INTO t SELECT max(a) + 1 FROM t").await;
        become_equal(&ends[at], &ends[1 - at], &["t"]).await;
    }
    for (at, end) in ends.iter().enumerate() {
        assert_eq!(rows(end, "SELECT count(*), max(a) FROM t").await, [["7", "7"]]);
        let failover =
            format!("SELECT failover FROM pg_replication_slots WHERE slot_name = 's{at}'");
        assert_eq!(value(&ends[1 - at], &failover).await, "t");
        run(end, &format!("ALTER SUBSCRIPTION s{at} DISABLE")).await;
        run(end, &format!("ALTER SUBSCRIPTION s{at} SET (failover = false)")).await;
        assert_eq!(value(&ends[1 - at], &failover).await, "f");
    }
}

/// A generated column arrives in a plain one, by the first copy and by the stream, and for the table's owner.
async fn replicate_generated(from: &str, to: &str) {
    let (source, target) = (open(from).await, open(to).await);
    run(&source, "CREATE TABLE g (a int PRIMARY KEY, b int GENERATED ALWAYS AS (a * 2) STORED); INSERT INTO g VALUES (1);
        CREATE PUBLICATION g FOR TABLE g WITH (publish_generated_columns = stored)").await;
    run(&target, "CREATE ROLE keeper; CREATE TABLE g (a int PRIMARY KEY, b int UNIQUE DEFERRABLE, who text DEFAULT current_user); ALTER TABLE g OWNER TO keeper").await;
    run(&target, &format!("CREATE SUBSCRIPTION g CONNECTION '{from}' PUBLICATION g")).await;
    are_copied(&target).await;

    run(&source, "INSERT INTO g VALUES (2)").await;
    eventually("the second row", async || rows(&target, "TABLE g").await.len() == 2).await;
    assert_eq!(
        rows(&target, "TABLE g ORDER BY a").await,
        [["1", "2", "keeper"], ["2", "4", "keeper"]]
    );
    run(&target, "DROP SUBSCRIPTION g").await;
    run(&target, "DROP TABLE g").await;
    run(&source, "DROP TABLE g").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn two_databases_follow_each_other() {
    let cluster = Cluster::start(1).await;
    for sql in [AS_18, "CREATE DATABASE other"] {
        run(&cluster.client(0).await, sql).await;
    }
    let urls = [cluster.url(0), in_database(&cluster.url(0), "other")];
    replicate_generated(&urls[0], &urls[1]).await;
    replicate_both_ways(urls).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "make postgres-18"]
async fn changes_go_to_and_from_postgres_18() {
    let (cluster, postgres) = (Cluster::start(3).await, Postgres::start_18().expect("PG18_BIN"));
    let (ours, theirs) = (cluster.client(0).await, open(&postgres.url()).await);
    run(&ours, "CREATE TABLE old (a int PRIMARY KEY); INSERT INTO old VALUES (1); CREATE PUBLICATION old FOR TABLE old").await;
    run(&theirs, "CREATE TABLE old (a int PRIMARY KEY)").await;
    run(
        &theirs,
        &format!(
            "CREATE SUBSCRIPTION old CONNECTION '{}?max_protocol_version=3.2' PUBLICATION old",
            cluster.url(1)
        ),
    )
    .await;
    are_copied(&theirs).await;
    run(&ours, "UPDATE old SET a = 2").await;
    become_equal(&ours, &theirs, &["old"]).await;
    run(&theirs, "DROP SUBSCRIPTION old").await;

    run(&ours, AS_18).await;
    replicate_generated(&cluster.url(1), &postgres.url()).await;
    replicate_generated(&postgres.url(), &cluster.url(1)).await;
    replicate_both_ways([postgres.url(), cluster.url(2)]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_code_of_an_owner_gets_no_other_rights() {
    let cluster = Cluster::start(1).await;
    for sql in [AS_18, "CREATE DATABASE other", "CREATE ROLE keeper"] {
        run(&cluster.client(0).await, sql).await;
    }
    let url = cluster.url(0);
    let (source, target) = (open(&url).await, open(&in_database(&url, "other")).await);
    run(
        &source,
        "CREATE TABLE a (n int); CREATE TABLE b (n int); CREATE PUBLICATION p FOR TABLE a, b",
    )
    .await;
    run(&target, "CREATE TABLE a (n int); GRANT ALL ON a TO keeper; GRANT ALL ON SCHEMA public TO keeper; SET ROLE keeper;
        CREATE TABLE b (n int) PARTITION BY LIST (n); CREATE TABLE b1 PARTITION OF b DEFAULT; CREATE TABLE seen (who text);
        CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO public.seen VALUES (current_user); RETURN NULL; END';
        CREATE TRIGGER note AFTER TRUNCATE ON b1 EXECUTE FUNCTION note(); ALTER TABLE b1 ENABLE ALWAYS TRIGGER note; RESET ROLE").await;
    run(&target, &format!("CREATE SUBSCRIPTION s CONNECTION '{url}' PUBLICATION p")).await;
    are_copied(&target).await;

    let seen = async || rows(&target, "TABLE seen").await.concat();
    let fails_with = async |text: &str| {
        let sql = format!("SELECT count(*) FROM sharddb.jobs WHERE error ~ '{text}'");
        eventually(text, async || value(&target, &sql).await == "1").await;
    };
    run(&target, "CREATE TRIGGER note AFTER TRUNCATE ON a EXECUTE FUNCTION note(); ALTER TABLE a ENABLE ALWAYS TRIGGER note").await;
    run(&source, "TRUNCATE a, b").await;
    fails_with("several owners").await;
    run(&target, "DROP TRIGGER note ON a").await;
    eventually("the trigger", async || !seen().await.is_empty()).await;
    assert_eq!(seen().await, ["keeper"]);

    // The commit would call the function for the subscription's owner.
    run(&target, "CREATE FUNCTION same(int) RETURNS int IMMUTABLE RETURN $1; ALTER TABLE b1 ADD EXCLUDE (same(n) WITH =) DEFERRABLE").await;
    run(&source, "INSERT INTO b VALUES (1)").await;
    fails_with("security-restricted").await;
}
