//! Non-voting replicas, on a node that is there just for reads.

use crate::bank::Bank;
use crate::common::{Cluster, fails, http, json_of, one_line, succeeds, value};
use crate::placement::{PLACES, wait_for};
use std::time::Duration;
use tokio_postgres::Client;

/// Reads all accounts until a condition holds for each of their ranges.
async fn read_until(reader: &Client, admin: &Client, condition: &str) {
    let work = async {
        loop {
            let sql = "SELECT sum(balance) FROM accounts WHERE id = ANY (ARRAY(SELECT generate_series(0, 89)))";
            assert_eq!(value(reader, sql).await, "9000");
            tokio::time::sleep(Duration::from_millis(2)).await;
        }
    };
    let all = format!("bool_and({condition}) FROM sharddb.ranges WHERE table_name = 'accounts'");
    tokio::select! {
        () = work => {}
        () = wait_for(admin, &all) => {}
    }
}

async fn with_reader() -> Cluster {
    let mut cluster = Cluster::plan(&[None; 3]);
    (0..3).for_each(|i| cluster.restart_with(i, &[PLACES]));
    for i in 0..3 {
        cluster.client(i).await;
    }
    let fourth = cluster.plan_another(Some("reader"));
    cluster.restart_with(fourth, &[PLACES]);
    cluster
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_reader_gets_replicas_that_last_and_never_vote() {
    let mut cluster = with_reader().await;
    let (bank, admin) = (Bank::open(&cluster, 0).await, cluster.client(0).await);
    read_until(&cluster.client(3).await, &admin, "non_voters = '{4}'").await;
    let own = "FROM sharddb.nodes WHERE node_id = 4";
    assert_eq!(value(&admin, &format!("SELECT roles {own}")).await, "proxy,reader");
    for call in ["transfer_leader(range_id, 4)", "move_range(range_id, 4)"] {
        let sql = format!("SELECT sharddb.{call} FROM sharddb.leader_of('accounts', 70)");
        admin.batch_execute(&sql).await.expect_err(call);
    }

    // It is no stand-in for a voter, and two of four replicas go on.
    cluster.kill(2);
    wait_for(
        &admin,
        "array_agg(node_id) = '{4}' FROM sharddb.nodes WHERE may_stop AND node_id <> 3",
    )
    .await;
    cluster.kill(3);
    value(&admin, "SELECT sharddb.split_table('accounts', 75)").await;
    bank.goes_on().await;
    (2..4).for_each(|i| cluster.restart_with(i, &[PLACES]));
    cluster.client(2).await;
    read_until(&cluster.client(3).await, &admin, "non_voters = '{4}'").await;
    bank.close().await;
    assert_eq!(json_of(&["check", "--url", &cluster.url(0)]).1["problems"], serde_json::json!([]));

    succeeds(&["cluster", "--join", &cluster.rpc_address(0), "remove", "4"]);
    assert_eq!(value(&admin, "SELECT max(cardinality(non_voters)) FROM sharddb.ranges").await, "0");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn non_voters_go_with_the_setting_and_with_their_reads() {
    let cluster = with_reader().await;
    let (admin, reader) = (cluster.client(0).await, cluster.client(3).await);
    Bank::open(&cluster, 0).await.close().await;
    for (setting, nodes) in [("on", "{4}"), ("off", "{}"), ("default", "{4}")] {
        value(&admin, &format!("SELECT sharddb.set_setting('range.read_leases', '{setting}')"))
            .await;
        read_until(&reader, &admin, &format!("non_voters = '{nodes}'")).await;
    }

    // Writes take over, and become the limit. Many writers reach its rate on a slow machine too.
    value(&admin, "SELECT sharddb.set_setting('placement.window_ms', '500')").await;
    let write = async |id: u32| {
        let client = cluster.client(3).await;
        loop {
            let sql = format!("UPDATE accounts SET moves = moves + 1 WHERE id = {id}");
            client.batch_execute(&sql).await.expect("updates");
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    };
    let work = async {
        let _: Vec<()> = futures::future::join_all((60..90).map(&write)).await;
    };

    let checks = async {
        let hot = "JOIN sharddb.leader_of('accounts', 70) USING (range_id)";
        wait_for(&admin, &format!("non_voters = '{{}}' FROM sharddb.ranges {hot}")).await;
        let settings = "SELECT sharddb.set_setting('placement.mode', 'off'), sharddb.set_setting('range.max_load', '10')";
        admin.batch_execute(settings).await.expect("sets");
        wait_for(&admin, &format!("resource = 'leader_writes' FROM sharddb.bottleneck {hot}"))
            .await;

        let gauge = "sharddb_bottleneck{role=\"meta\",resource=\"leader_writes\"} 1";
        let shows = |i: usize| {
            http(cluster.nodes[i].http, "GET /metrics", "").expect("answers").1.contains(gauge)
        };
        crate::common::eventually("the gauge", async || (0..3).any(shows)).await;
    };
    tokio::select! {
        () = work => {}
        () = checks => {}
    }
}

#[test]
fn a_reader_has_no_role_that_votes() {
    one_line(&fails(&["start", "--roles", "reader,shard"]).1, "a reader never votes");
}
