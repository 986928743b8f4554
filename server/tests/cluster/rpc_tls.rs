//! Who gets in at the RPC port: certificates, the changeover to them, and removed nodes.

use crate::bank::Bank;
use crate::common::{Cluster, eventually, fails, http, one_line, sharddb, succeeds, value};
use std::path::Path;

const NO_CERTIFICATE: &str = "a node's certificate is required";

/// Makes a node's certificate in a folder of its own, by the authority in `ca`.
fn certificate(root: &Path, ca: &str, name: &str) -> String {
    let [ca, out] = [ca, name].map(|name| root.join(name).display().to_string());
    succeeds(&["cert", "create", "--dir", &ca, "--out", &out, "--host", "127.0.0.1"]);
    out
}

fn with(dir: &str) -> [(&str, &str); 1] {
    [("SHARDDB_TLS_DIR", dir)]
}

/// Starts a node that has to give up, and returns what it has said.
async fn refused(cluster: &mut Cluster, i: usize, env: &[(&str, &str)]) -> String {
    cluster.restart_with(i, env);
    assert!(!cluster.ended(i).await.success());
    cluster.nodes[i].log().lines().last().expect("a complaint").to_owned()
}

async fn wait_for_log(cluster: &Cluster, text: &str) {
    eventually(text, async || cluster.nodes.iter().any(|node| node.log().contains(text))).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn without_a_certificate_nobody_gets_in_and_a_removed_node_stays_out() {
    let root = tempfile::tempdir().expect("a folder");
    let [shared, own] = ["shared", "own"].map(|name| certificate(root.path(), "ca", name));
    let mut cluster = Cluster::plan(&[None; 3]);
    (0..3).for_each(|i| cluster.restart_with(i, &with(&shared)));
    let client = cluster.client(0).await;
    let address = cluster.rpc_address(0);

    one_line(&fails(&["status", "--join", &address]).1, NO_CERTIFICATE);
    let foreign = certificate(root.path(), "other-ca", "foreign");
    one_line(&fails(&["status", "--join", &address, "--tls-dir", &foreign]).1, "certificate");
    let proxy = cluster.plan_another(Some("proxy"));
    assert!(refused(&mut cluster, proxy, &[]).await.contains(NO_CERTIFICATE));
    wait_for_log(&cluster, "RPC connection refused").await;

    cluster.restart_with(proxy, &with(&own));
    let removed = cluster.client(proxy).await;
    wait_for_log(&cluster, "node 4 has joined").await;
    let sharing = cluster.plan_another(Some("proxy"));
    cluster.restart_with(sharing, &with(&shared));
    cluster.client(sharing).await;

    let command = ["cluster", "--join", &address, "--tls-dir", &shared];
    let remove = |node| [&command[..], &["remove", node]].concat();
    succeeds(&[&command[..], &["upgrade"]].concat());
    one_line(&fails(&remove("2")).1, "needs 3 other nodes with the role meta");
    one_line(&fails(&remove("17")).1, "there is no node 17");
    assert_eq!(crate::common::json_of(&remove("4")).1["is_removed"], true);
    succeeds(&remove("5"));
    assert_eq!(value(&client, "SELECT count(*) FROM sharddb.nodes").await, "3");
    removed.batch_execute("CREATE TABLE late ()").await.expect_err("it has no lease");

    // The others know it after a restart, too. Under another id, its own certificate gives it away.
    [0, 1, 2, proxy, sharing].into_iter().for_each(|i| cluster.kill(i));
    (0..3).for_each(|i| cluster.restart_with(i, &with(&shared)));
    assert!(refused(&mut cluster, sharing, &with(&shared)).await.contains("node 5 was removed"));
    std::fs::remove_dir_all(&cluster.nodes[proxy].dir).expect("removes");
    assert!(refused(&mut cluster, proxy, &with(&own)).await.contains("that of node 4"));
    cluster.restart_with(proxy, &with(&shared));
    assert_eq!(
        value(&cluster.client(proxy).await, "SELECT max(node_id) FROM sharddb.nodes").await,
        "6"
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_removed_certificate_stays_out_after_a_recovery_from_an_older_meta() {
    let root = tempfile::tempdir().expect("a folder");
    let [shared, own] = ["shared", "own"].map(|name| certificate(root.path(), "ca", name));
    let mut cluster = Cluster::plan(&[None; 3]);
    (0..3).for_each(|i| cluster.restart_with(i, &with(&shared)));
    cluster.client(2).await;
    for dir in [&own, &shared] {
        let proxy = cluster.plan_another(Some("proxy"));
        cluster.restart_with(proxy, &with(dir));
        cluster.client(proxy).await;
    }

    let [lagging, proxy] = [2, 4].map(|i| cluster.rpc_address(i));
    let run = |join: &str, dir: &str, action: &[&str]| {
        let output = sharddb()
            .args(["cluster", "--join", join, "--tls-dir", dir])
            .args(action)
            .output()
            .expect("runs");
        String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned()
    };
    let refuses = |join: &str| run(join, &own, &["nodes"]).contains("that of node 4");
    let command = ["cluster", "--join", &proxy, "--tls-dir", &shared];
    succeeds(&[&command[..], &["upgrade"]].concat());
    cluster.kill(2);
    succeeds(&[&command[..], &["remove", "4"]].concat());
    eventually("the other proxy knows", async || refuses(&proxy)).await;

    [0, 1, 3].into_iter().for_each(|i| cluster.kill(i));
    cluster.restart_with(2, &with(&shared));
    eventually("both answer", async || {
        run(&proxy, &shared, &["recover"]).contains("surviving nodes: 3, 5")
    })
    .await;
    succeeds(&[&command[..], &["recover", "--accept-loss"]].concat());
    eventually("both know", async || refuses(&lagging) && refuses(&proxy)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_running_cluster_changes_over_node_by_node() {
    let root = tempfile::tempdir().expect("a folder");
    let tls = certificate(root.path(), "ca", "node");
    let mut cluster = Cluster::start(3).await;
    let fourth = cluster.add(Some("proxy")).await;
    let bank = Bank::open(&cluster, fourth).await;

    for i in 0..3 {
        cluster.roll(i, &with(&tls)).await;
        bank.goes_on().await;
        one_line(&fails(&["status", "--join", &cluster.rpc_address(i)]).1, NO_CERTIFICATE);
    }
    assert_eq!(bank.close().await, [""; 0]);

    // Until the last node has its certificate, it may start without one.
    cluster.roll(fourth, &[]).await;
    cluster.roll(fourth, &with(&tls)).await;
    for node in &cluster.nodes {
        eventually("the end", async || node.log().contains("RPC needs TLS from now on")).await;
    }

    cluster.roll(0, &with(&tls)).await;
    assert_eq!(cluster.nodes[0].log().matches("takes nodes in clear").count(), 1);
    cluster.kill(fourth);
    assert!(refused(&mut cluster, fourth, &[]).await.contains(NO_CERTIFICATE));
}

#[tokio::test]
async fn a_port_on_loopback_causes_no_warning() {
    let cluster = Cluster::start(1).await;
    let metrics = http(cluster.nodes[0].http, "GET /metrics", "").expect("answers").1;
    assert!(metrics.contains("sharddb_rpc_insecure{role=\"node\"} 0"));
    assert!(!succeeds(&["status", "--join", &cluster.rpc_address(0)]).contains("warning"));
}
