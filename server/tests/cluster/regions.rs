//! Tablespaces as placement rules. The simulator has them under faults, and the demo's test with delays.

use crate::backup::in_database;
use crate::common::{Cluster, connect_to, eventually, value};
use crate::http::metric;
use crate::past::{failure, run};
use crate::placement::{PLACES, wait_for};
use crate::postgres::Postgres;
use std::process::Command;
use tokio_postgres::{Client, SimpleQueryMessage};

async fn start(regions: &[&str]) -> Cluster {
    let mut cluster = Cluster::plan(&vec![None; regions.len()]);
    for (i, region) in regions.iter().enumerate() {
        cluster.restart_with(i, &[PLACES, ("SHARDDB_REGION", region)]);
    }
    for i in 0..regions.len() {
        cluster.client(i).await;
    }
    let known = format!("count(*) = {} FROM sharddb.nodes WHERE region <> ''", regions.len());
    wait_for(&cluster.client(0).await, &known).await;
    cluster
}

fn has_on_disk(cluster: &Cluster, i: usize, text: &str) -> bool {
    let grep = Command::new("grep").args(["-rqsF", text]).arg(&cluster.nodes[i].dir).status();
    grep.unwrap().success()
}

/// The regions of the replicas of some ranges.
fn regions_of(condition: &str) -> String {
    format!(
        "(SELECT string_agg(DISTINCT region, ',' ORDER BY region) FROM sharddb.ranges r
          JOIN sharddb.nodes ON node_id = ANY (r.replicas || non_voters || learners) WHERE {condition})"
    )
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rows_stay_in_their_region() {
    let cluster = start(&["east", "west", "west", "west"]).await;
    let client = cluster.client(1).await;
    for refused in ["north", "east", "west,west"] {
        let create = format!("CREATE TABLESPACE s LOCATION '' WITH (regions = '{refused}')");
        assert_eq!(failure(&client, &create).await, "22023");
    }
    assert_eq!(failure(&client, "CREATE TABLE t () TABLESPACE s").await, "42704");
    run(&client, "ALTER TABLESPACE pg_default SET (regions = 'east,west')").await;
    run(&client, "CREATE TABLESPACE west LOCATION '' WITH (regions = 'west')").await;
    run(&client, "CREATE DATABASE western TABLESPACE west").await;
    wait_for(
        &client,
        "bool_and(region = 'east') FROM sharddb.nodes WHERE leads_meta OR leaders > 0",
    )
    .await;

    let (secret, public) = ("0f3a9c51d27be846", "7be19d04c6a2f358");
    let insert =
        format!("INSERT INTO pinned SELECT g, 0, '{secret}' FROM generate_series(1, 50) g");
    for statement in [
        &format!(
            "CREATE TABLE pinned (id int PRIMARY KEY, n int, v text) TABLESPACE west; {insert}"
        ),
        &format!("TRUNCATE pinned; {insert}"),
        "ALTER TABLE pinned ALTER n TYPE text",
        "CREATE INDEX CONCURRENTLY ON pinned (n) INCLUDE (v)",
        "CREATE TABLE copied TABLESPACE west AS TABLE pinned",
        "CREATE TABLE altered (LIKE pinned); ALTER TABLE altered SET TABLESPACE west; INSERT INTO altered TABLE pinned",
        "CREATE MATERIALIZED VIEW viewed TABLESPACE west AS TABLE pinned; REFRESH MATERIALIZED VIEW viewed",
        "SET temp_tablespaces = west; CREATE TEMP TABLE scratch AS TABLE pinned",
        "CREATE PUBLICATION everything FOR TABLE pinned; ANALYZE pinned",
        "SELECT pg_create_logical_replication_slot('reader', 'pgoutput')",
        "UPDATE pinned SET n = 'published'",
        &format!(
            "CREATE TABLE usual (id int PRIMARY KEY, v text); INSERT INTO usual VALUES (1, '{public}')"
        ),
    ] {
        run(&client, statement).await;
    }
    let western = connect_to(&in_database(&cluster.url(2), "western")).await.unwrap();
    run(&western, &format!("CREATE TABLE t AS SELECT '{secret}'::text v")).await;
    assert_eq!(value(&cluster.client(0).await, "SELECT count(v) FROM pinned").await, "50");

    eventually("east stores other rows", async || has_on_disk(&cluster, 0, public)).await;
    assert!(has_on_disk(&cluster, 1, secret) && !has_on_disk(&cluster, 0, secret));
    let away = "SELECT sharddb.move_range(range_id, r.replicas[1], node_id) FROM sharddb.ranges r, sharddb.nodes
        WHERE tablespace_name = 'west' AND region = 'east' LIMIT 1";
    assert!(client.batch_execute(away).await.is_err());
    assert_eq!(
        value(&client, &format!("SELECT {}", regions_of("tablespace_name = 'west'"))).await,
        "west"
    );
    assert_eq!(failure(&client, "DROP TABLESPACE west").await, "55000");

    // The log of these rows has stayed with them.
    let changes = "SELECT string_agg(chr(get_byte(data, 0)), '') FROM pg_logical_slot_get_binary_changes('reader', NULL, NULL,
        'proto_version', '1', 'publication_names', 'everything') WHERE chr(get_byte(data, 0)) IN ('T', 'I', 'U', 'D')";
    assert_eq!(value(&client, changes).await, "U".repeat(50));
    run(&client, "BEGIN; TRUNCATE pinned; INSERT INTO pinned VALUES (1), (2); COMMIT").await;
    assert_eq!(value(&client, changes).await, "TII");
    run(
        &client,
        "CREATE TABLE moved (id int PRIMARY KEY); ALTER PUBLICATION everything ADD TABLE moved",
    )
    .await;
    run(&client, "BEGIN; INSERT INTO moved VALUES (1); ALTER TABLE moved SET TABLESPACE west; INSERT INTO moved VALUES (2); COMMIT").await;
    assert_eq!(value(&client, changes).await, "II");

    // Chunks in several places keep their order, also when they have spilled, and outlast their storage.
    run(&client, "ALTER PUBLICATION everything ADD TABLE usual").await;
    let event =
        format!("INSERT INTO pinned VALUES (3, '', '{secret}'); DELETE FROM pinned WHERE id = 3");
    let large =
        "INSERT INTO pinned SELECT g, '', repeat('x', 10000) FROM generate_series(10, 1009) g";
    run(&client, &format!(
        "BEGIN; {event}; UPDATE usual SET v = v; {large}; SAVEPOINT s; DELETE FROM moved; UPDATE pinned SET n = 'undone';
        ROLLBACK TO s; DELETE FROM usual; TRUNCATE pinned; {event}; TRUNCATE pinned; COMMIT"
    )).await;
    assert_eq!(value(&client, changes).await, format!("IDU{}DTIDT", "I".repeat(1000)));
    assert!(!has_on_disk(&cluster, 0, secret));

    run(&client, "CREATE TABLESPACE later LOCATION ''").await;
    let early =
        "ALTER TABLESPACE later SET (regions = 'west'); CREATE TABLE early () TABLESPACE later";
    assert_eq!(failure(&client, early).await, "55000");
    run(&western, "BEGIN; CREATE TABLE late () TABLESPACE later").await;
    run(&client, "SET lock_timeout = '300ms'").await;
    assert_eq!(failure(&client, "DROP TABLESPACE later").await, "55P03");
    run(&western, "COMMIT").await;
    run(&client, "RESET lock_timeout").await;

    run(
        &client,
        "ALTER TABLE usual SET TABLESPACE west; ALTER TABLE pinned SET TABLESPACE pg_default",
    )
    .await;
    let moved = ["usual", "pinned"].map(|table| {
        regions_of(&format!("range_id = (SELECT range_id FROM sharddb.leader_of('{table}', 1))"))
    });
    wait_for(&client, &format!("{} = 'west' AND {} = 'east,west'", moved[0], moved[1])).await;
    eventually("no rule is broken", async || {
        metric(cluster.nodes[0].http, "sharddb_ranges_misplaced") < 1.0
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restore_says_what_to_do_without_the_regions() {
    let (folder, cluster) = (tempfile::tempdir().unwrap(), start(&["east", "west", "south"]).await);
    let (client, place) = (cluster.client(0).await, format!("file://{}", folder.path().display()));
    run(&client, "CREATE TABLESPACE wide LOCATION '' WITH (regions = 'west,south,east', read_regions = 'east')").await;
    run(&client, "CREATE TABLE t TABLESPACE wide AS SELECT 7 n").await;
    let led = "bool_and(region = 'west' AND survives = 'region') FROM sharddb.ranges JOIN sharddb.nodes ON node_id = leader WHERE tablespace_name = 'wide'";
    wait_for(&client, led).await;
    run(&client, &format!("SELECT sharddb.backup('{place}')")).await;

    let dump = Command::new("pg_dumpall").args(["-d", &cluster.url(0)]).output().unwrap();
    let dump = String::from_utf8(dump.stdout).unwrap();
    assert!(
        dump.contains("ALTER TABLESPACE wide SET (regions='west,south,east', read_regions='east')"),
        "{dump}"
    );
    assert!(dump.contains("SET default_tablespace = wide"), "{dump}");

    let restore =
        format!("SELECT sharddb.restore('{place}', database => 'postgres', new_name => 'copy')");
    let plain = Cluster::start(1).await;
    let other = plain.client(0).await;
    let refusal = format!("{:?}", other.batch_execute(&restore).await.unwrap_err());
    assert!(refusal.contains("run CREATE TABLESPACE"), "{refusal}");
    run(&other, "CREATE TABLESPACE wide LOCATION ''").await;
    run(&other, "CREATE DATABASE placed TABLESPACE wide").await;
    assert_eq!(failure(&other, &restore.replace("copy", "placed")).await, "55000");
    for (target, client) in [(&plain, &other), (&cluster, &client)] {
        run(client, &restore).await;
        let copy = connect_to(&in_database(&target.url(0), "copy")).await.unwrap();
        assert_eq!(
            value(&copy, "SELECT n || tablespace FROM t, pg_tables WHERE tablename = 't'").await,
            "7wide"
        );
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_promoted_standby_ignores_regions_that_it_has_never_had() {
    let (folder, cluster) = (tempfile::tempdir().unwrap(), start(&["west"; 3]).await);
    let (client, place) = (cluster.client(0).await, format!("file://{}", folder.path().display()));
    run(&client, "CREATE TABLESPACE west LOCATION '' WITH (regions = 'west')").await;
    run(&client, "CREATE TABLE t TABLESPACE west AS SELECT 7 n").await;
    run(&client, &format!("SELECT sharddb.backup('{place}')")).await;

    for elsewhere in [start(&["north"]).await, Cluster::start(1).await] {
        let standby = elsewhere.client(0).await;
        run(&standby, &format!("SELECT sharddb.follow_backup('{place}')")).await;
        wait_for(&standby, "to_regclass('t') IS NOT NULL").await;
        run(&standby, "SELECT sharddb.promote_for_trial()").await;

        let promoted = elsewhere.client(0).await;
        run(&promoted, "CREATE TABLE copied TABLESPACE west AS TABLE t").await;
        run(&promoted, "TRUNCATE t; INSERT INTO t VALUES (1)").await;
        assert_eq!(value(&promoted, "SELECT t.n + copied.n FROM t, copied").await, "8");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_node_caches_a_table_whose_region_has_lost_its_nodes() {
    let mut cluster = start(&["east", "west", "west", "west"]).await;
    let client = cluster.client(0).await;
    run(&client, "CREATE TABLESPACE west LOCATION '' WITH (regions = 'west')").await;
    run(&client, "CREATE TABLE pinned (id int PRIMARY KEY) WITH (cached = on) TABLESPACE west")
        .await;
    for i in 1..4 {
        cluster.roll(i, &[PLACES, ("SHARDDB_REGION", "renamed")]).await;
    }
    wait_for(&client, "count(*) = 3 FROM sharddb.nodes WHERE region = 'renamed'").await;

    // A node takes its copies in the order of the tables.
    let copies = |table: &str| format!("FROM sharddb.cached_tables WHERE table_name = '{table}'");
    for table in ["first", "second"] {
        run(&client, &format!("CREATE TABLE {table} (id int PRIMARY KEY) WITH (cached = on)"))
            .await;
        wait_for(&client, &format!("count(*) = 4 {}", copies(table))).await;
    }
    assert_eq!(value(&client, &format!("SELECT count(*) {}", copies("pinned"))).await, "0");
}

/// Tablespaces belong to no database, so these statements cannot run beside the other scripts.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn tablespaces_are_as_in_postgresql() {
    async fn answer(client: &Client, sql: &str) -> Result<Vec<String>, String> {
        let messages = client
            .simple_query(sql)
            .await
            .map_err(|error| error.code().unwrap().code().to_owned())?;
        let values = |message: &SimpleQueryMessage| match message {
            SimpleQueryMessage::Row(row) => {
                Some(format!("{:?}", (0..row.len()).map(|at| row.get(at)).collect::<Vec<_>>()))
            }
            _ => None,
        };
        Ok(messages.iter().filter_map(values).collect())
    }

    let (postgres, cluster) = (Postgres::start().unwrap(), start(&["east", "west", "south"]).await);
    let (theirs, ours) = (connect_to(&postgres.url()).await.unwrap(), cluster.client(1).await);
    let mut differences = Vec::new();
    for sql in
        include_str!("../../../testdata/tablespaces.sql").lines().filter(|line| !line.is_empty())
    {
        let (expected, found) = (answer(&theirs, sql).await, answer(&ours, sql).await);
        if expected != found {
            differences.push(format!("{sql}\n  PostgreSQL: {expected:?}\n  ShardDB: {found:?}"));
        }
    }
    assert!(differences.is_empty(), "{}", differences.join("\n"));
}
