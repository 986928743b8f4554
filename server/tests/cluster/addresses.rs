//! A cluster starts after all its addresses have changed.

use crate::common::{Cluster, eventually, free_ports, rows, value};
use crate::past::run;

/// Every node writes, and meta lists the new addresses.
async fn check_serves(cluster: &Cluster, addresses: &[String], round: usize) {
    for i in 0..3 {
        run(&cluster.client(i).await, "UPDATE t SET n = n + 1").await;
    }
    let client = cluster.client(0).await;
    assert_eq!(value(&client, "TABLE t").await, (3 * round).to_string());
    let mut listed = rows(&client, "SELECT rpc_address FROM sharddb.nodes").await.concat();
    listed.retain(|address| !addresses.contains(address));
    assert_eq!(listed, [""; 0]);
}

fn stop_and_move(cluster: &mut Cluster, ports: [u16; 3], host: fn(usize) -> String) -> Vec<String> {
    let addresses: Vec<String> = (0..3).map(|i| format!("{}:{}", host(i), ports[i])).collect();
    for (i, port) in ports.into_iter().enumerate() {
        cluster.kill(i);
        cluster.nodes[i].rpc = port;
        cluster.nodes[i].set_join(addresses.clone());
    }
    addresses
}

fn loopback(_: usize) -> String {
    "127.0.0.1".to_owned()
}

async fn filled() -> Cluster {
    let cluster = Cluster::start(3).await;
    run(&cluster.client(0).await, "CREATE TABLE t AS SELECT 0 AS n").await;
    cluster
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn new_and_swapped_addresses_are_found_by_the_list() {
    let ports = free_ports();
    let mut cluster = filled().await;
    for (round, ports) in [(1, ports), (2, [ports[1], ports[2], ports[0]])] {
        let addresses = stop_and_move(&mut cluster, ports, loopback);
        (0..3).for_each(|i| cluster.restart(i));
        check_serves(&cluster, &addresses, round).await;
    }
}

/// Each node has a mount namespace with the test's own hosts file and no DNS, which needs root.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_name_that_resolves_late_is_enough() {
    let mut cluster = filled().await;
    let (client, joined) = (
        cluster.client(0).await,
        "SELECT count(*) FROM sharddb.events WHERE action LIKE '% joined'",
    );
    eventually("the cluster has its version", async || value(&client, joined).await == "3").await;

    let dir = tempfile::tempdir().expect("a directory");
    std::fs::write(dir.path().join("hosts"), "").expect("writes");
    std::fs::write(dir.path().join("nsswitch.conf"), "hosts: files\n").expect("writes");
    let script =
        r#"for f in hosts nsswitch.conf; do mount --bind "$0/$f" /etc/$f || exit; done; exec "$@""#;
    let wrapper = ["unshare", "--mount", "sh", "-c", script, dir.path().to_str().expect("UTF-8")];

    let addresses = stop_and_move(&mut cluster, free_ports(), |i| format!("db-{i}.test"));
    for (i, address) in addresses.iter().enumerate() {
        cluster.nodes[i].wrapper = wrapper.map(str::to_owned).to_vec();
        cluster.nodes[i].set_join(addresses[..1].to_vec());
        cluster.restart_with(i, &[("SHARDDB_ADVERTISE_RPC", address)]);
    }
    cluster.logs(2, "waiting for a node of the --join list (db-0.test").await;

    std::fs::write(dir.path().join("hosts"), "127.0.0.1 db-0.test\n").expect("writes");
    eventually("both announce themselves", async || {
        cluster.nodes[0].log().matches("has a new address").count() == 2
    })
    .await;
    std::fs::write(dir.path().join("hosts"), "127.0.0.1 db-0.test db-1.test db-2.test\n")
        .expect("writes");
    check_serves(&cluster, &addresses, 1).await;

    let (client, moved) = (cluster.client(0).await, joined.replace("joined", "changed address"));
    eventually("the events", async || value(&client, &moved).await == "3").await;
}
