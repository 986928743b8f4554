//! A new cluster is born at the version of its founder, even if that stalls.

use crate::common::{Cluster, eventually};
use crate::past::run;
use crate::upgrade::wait_for_version;
use rustix::process::Signal;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_others_serve_at_the_version_of_a_founder_that_stalls() {
    let mut cluster = Cluster::plan(&[None; 3]);
    let founder = (0..3).min_by_key(|i| cluster.rpc_address(*i)).expect("a node");
    let other = (founder + 1) % 3;
    (0..3).for_each(|i| cluster.restart(i));

    // With their ids, the others are a majority.
    eventually("both have their ids", async || {
        let latest = format!("format {}", base::Version::LATEST);
        let mut markers =
            cluster.nodes.iter().map(|node| std::fs::read_to_string(node.dir.join("FORMAT")));
        markers.all(|marker| marker.is_ok_and(|text| text.contains(&latest)))
    })
    .await;
    cluster.signal(founder, Signal::STOP);

    let of_version_7 = "CREATE TABLE t (id int PRIMARY KEY WITH (buckets = 4))";
    run(&cluster.client(other).await, of_version_7).await;
    cluster.signal(founder, Signal::CONT);
    wait_for_version(&cluster, base::Version::LATEST.0).await;
}
