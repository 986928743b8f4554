//! A new cluster waits for a founder that stalls.

use crate::common::{Cluster, eventually};
use crate::past::run;
use rustix::process::Signal;
use std::time::Duration;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nobody_serves_at_the_oldest_version_while_the_founder_stalls() {
    let mut cluster = Cluster::plan(&[None; 3]);
    let founder = (0..3).min_by_key(|i| cluster.rpc_address(*i)).expect("a node");
    let other = (founder + 1) % 3;
    (0..3).for_each(|i| cluster.restart(i));

    // With their ids, the others are a majority.
    eventually("both have their ids", async || {
        cluster.nodes[founder].log().matches("has joined").count() >= 2
    })
    .await;
    cluster.signal(founder, Signal::STOP);

    let stall = async {
        // Long enough to count as dead.
        tokio::time::sleep(Duration::from_secs(8)).await;
        cluster.signal(founder, Signal::CONT);
    };
    let first_statement = async {
        let of_version_7 = "CREATE TABLE t (id int PRIMARY KEY WITH (buckets = 4))";
        run(&cluster.client(other).await, of_version_7).await;
    };
    tokio::join!(stall, first_statement);
}
