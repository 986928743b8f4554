//! Rolling upgrades. With `version_max` a node takes part as the program of that version does.

use crate::bank::Bank;
use crate::common::{
    Cluster, connect_to, eventually, fails, http, one_line, rows, succeeds, value,
};
use crate::past::run;
use tokio_postgres::Client;

const FLOOR: u8 = base::Version::FLOOR.0;
const LATEST: u8 = base::Version::LATEST.0;

fn format(cluster: &Cluster, i: usize) -> String {
    let marker = std::fs::read_to_string(cluster.nodes[i].dir.join("FORMAT")).expect("a marker");
    marker.lines().nth(1).expect("a format").to_owned()
}

pub(crate) async fn wait_for_version(cluster: &Cluster, version: u8) {
    let line = format!("sharddb_cluster_version{{role=\"node\"}} {version}");
    for (i, node) in cluster.nodes.iter().enumerate() {
        let has_line = |(_, text): (u16, String)| text.contains(&line);
        eventually(&line, async || http(node.http, "GET /metrics", "").is_ok_and(has_line)).await;
        assert_eq!(format(cluster, i), format!("format {version}"));
    }
}

pub(crate) async fn cluster_of_the_previous_release(count: usize) -> Cluster {
    let mut cluster = Cluster::plan(&vec![None; count]);
    (0..count)
        .for_each(|i| cluster.restart_with(i, &[("SHARDDB_VERSION_MAX", &FLOOR.to_string())]));
    for i in 0..count {
        cluster.client(i).await;
    }
    cluster
}

#[tokio::test]
async fn every_founder_has_the_latest_version_before_its_first_statement() {
    for _ in 0..3 {
        let mut cluster = Cluster::plan(&[None; 3]);
        (0..3).for_each(|i| cluster.restart(i));

        let first_statement = async |i: usize| {
            cluster
                .client(i)
                .await
                .batch_execute("SELECT pg_reload_conf()")
                .await
                .expect("a form of version 10");
        };
        tokio::join!(first_statement(0), first_statement(1), first_statement(2));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn three_nodes_go_forth_back_and_forth_under_load() {
    let number = FLOOR.to_string();
    let old: &[(&str, &str)] = &[("SHARDDB_VERSION_MAX", &number)];
    let mut cluster = cluster_of_the_previous_release(3).await;
    let fourth = cluster.add(Some("proxy")).await;
    let bank = Bank::open(&cluster, fourth).await;
    let address = cluster.rpc_address(fourth);
    let command = |action: &[&'static str]| [&["cluster", "--join", &address], action].concat();

    for program in [&[], old, &[]] {
        for i in 0..3 {
            if program.is_empty() {
                let refusal = format!("stays at version {FLOOR} because of node");
                one_line(&fails(&command(&["upgrade"])).1, &refusal);
            }
            cluster.roll(i, program).await;
            bank.goes_on().await;
        }
        wait_for_version(&cluster, FLOOR).await;
    }
    assert!(
        succeeds(&["status", "--join", &address]).contains(&format!("all nodes know {LATEST}"))
    );

    one_line(&succeeds(&command(&["upgrade"])), &format!("at version {LATEST}"));
    one_line(&succeeds(&command(&["upgrade"])), &format!("at version {LATEST} already"));
    wait_for_version(&cluster, LATEST).await;
    bank.goes_on().await;
    assert_eq!(bank.close().await, [""; 0]);

    // The way back is closed, for a directory and for a newcomer.
    cluster.kill(0);
    let newcomer = cluster.plan_another(Some("proxy"));
    for (i, reason) in
        [(0, format!("has format {LATEST}")), (newcomer, format!("version {LATEST} is needed"))]
    {
        cluster.restart_with(i, old);
        assert!(!cluster.ended(i).await.success());
        assert!(cluster.nodes[i].log().contains(&reason));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_version_rises_by_itself_after_the_delay() {
    let mut cluster = cluster_of_the_previous_release(3).await;
    for i in 0..3 {
        wait_for_version(&cluster, FLOOR).await;
        cluster.roll(i, &[("SHARDDB_UPGRADE_AFTER_S", "1")]).await;
    }
    wait_for_version(&cluster, LATEST).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_version_max_below_the_floor_is_refused() {
    let mut cluster = Cluster::plan(&[None]);
    cluster.restart_with(0, &[("SHARDDB_VERSION_MAX", &(FLOOR - 1).to_string())]);
    assert!(!cluster.ended(0).await.success());
    one_line(&cluster.nodes[0].log(), &format!("the lowest version is {FLOOR}"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_cluster_has_the_latest_version() {
    let cluster = Cluster::start(3).await;
    wait_for_version(&cluster, LATEST).await;

    let sql = "SELECT name FROM sharddb.settings WHERE name LIKE '.%'";
    assert!(rows(&cluster.client(0).await, sql).await.is_empty());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_comments_of_an_older_database_include_those_on_large_objects() {
    const COMMENTS: &str = "SELECT count(*) FROM pg_description WHERE description = 'scan'";
    let reads = async |client: &Client| {
        run(client, &format!("SELECT sharddb.reset_statements(0, 0, 0); {COMMENTS}")).await;
        let of_query = "query LIKE 'SELECT count(*) FROM pg_description%'";
        value(
            client,
            &format!("SELECT local_reads + remote_reads FROM sharddb.statements WHERE {of_query}"),
        )
        .await
    };
    let to_commented = async |cluster: &Cluster| {
        let url = format!("{}commented", cluster.url(0).trim_end_matches("postgres"));
        connect_to(&url).await.expect("connects")
    };

    // A node of the previous release may make a comment at any time, and leaves no note of it.
    let mut cluster = cluster_of_the_previous_release(1).await;
    let client = cluster.client(0).await;
    assert_ne!(reads(&client).await, "0");
    run(&client, "CREATE DATABASE commented").await;
    let commented = to_commented(&cluster).await;
    run(&commented, "SELECT lo_create(7); COMMENT ON LARGE OBJECT 7 IS 'scan'").await;
    assert_eq!(value(&commented, COMMENTS).await, "1");

    cluster.roll(0, &[]).await;
    succeeds(&["cluster", "--join", &cluster.rpc_address(0), "upgrade"]);
    wait_for_version(&cluster, LATEST).await;
    cluster.roll(0, &[]).await;
    let client = cluster.client(0).await;
    eventually("a database without comments is noted", async || reads(&client).await == "0").await;
    assert_eq!(value(&to_commented(&cluster).await, COMMENTS).await, "1");
}
