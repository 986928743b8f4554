//! A large range moves as table files, and its transfer survives the receiver.

use crate::common::{Cluster, eventually, value};
use crate::http::metric;
use crate::space::{create, load};

const RECEIVED: &str = "sharddb_raft_snapshot_received_bytes_total";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_killed_receiver_goes_on_from_its_checkpoint() {
    let mut cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    create(&client, "t").await;
    let range = value(&client, "SELECT sharddb.split_table('t', 0)").await;
    load(&client, "t", 120).await.expect("loads");
    let digest = "SELECT count(*) || ' ' || sum(hashtext(id || md5(pad))) FROM t";
    let before = value(&client, digest).await;

    // The first checkpoint lies at 67.1 MB, and no more than 5 MB wait in memory.
    cluster.add(None).await;
    let (port, sql) = (cluster.nodes[1].http, format!("SELECT sharddb.move_range({range}, 1, 2)"));
    let interrupt = async {
        eventually("a segment is written", async || metric(port, RECEIVED) > 74e6).await;
        cluster.kill(1);
        cluster.restart(1);
        cluster.client(1).await
    };
    let (_, receiver) = tokio::join!(value(&client, &sql), interrupt);
    assert_eq!(value(&receiver, digest).await, before);

    // If the kill came after the last part, the start has installed the files.
    let (bytes, files) =
        (metric(port, RECEIVED), metric(port, "sharddb_raft_snapshot_files_ingested_total"));
    assert!(bytes < 54e6 && (files == 2.0 || bytes == 0.0), "{bytes} bytes, {files} files");
    let folder = |name: &str| std::fs::read_dir(cluster.nodes[1].dir.join(name)).expect("a folder");
    eventually("the files are gone", async || folder("raft-snapshots").count() == 0).await;
}
