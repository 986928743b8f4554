//! A node does not start beside a peer below the floor. The peer here is only the RPC port of one.

use super::fixture::{address, expect_answers, unpack};
use crate::common::Cluster;
use crate::migrate::contents;
use base::api::{RangeRequest, RangeResponse};
use base::meta_api::{MetaRequest, MetaResponse};
use base::peer_api::PeerMessage;
use base::{BoxFuture, ClusterId, KvResult, NodeId, Version, Versions};
use rpc::{Caller, Handler, LocalIdentity, Policy, RpcConfig};
use std::future::pending;
use std::sync::Arc;
use storage::{Engine, EngineOptions};
use tokio::net::TcpListener;

const FIXTURE: &str = "format-8-definitions";
const ADVICE: &str =
    "node 2 runs at cluster version 8, and a rolling upgrade needs 9: stop all nodes";

/// What the peer's program knows. The second is release 0.3.1, in a cluster whose version was never raised.
const PROGRAMS: [Version; 2] = [Version(8), Version(9)];

/// It takes part in handshakes, and answers nothing.
struct Silent;

impl Handler for Silent {
    fn range(&self, _: RangeRequest) -> BoxFuture<'static, KvResult<RangeResponse>> {
        Box::pin(pending())
    }

    fn meta(&self, _: MetaRequest) -> BoxFuture<'static, KvResult<MetaResponse>> {
        Box::pin(pending())
    }

    fn peer(&self, _: NodeId, _: Vec<PeerMessage>) {}

    fn control(&self, _: Caller, _: Vec<u8>) -> BoxFuture<'static, Vec<u8>> {
        Box::pin(pending())
    }
}

/// Serves node 2 of the fixture's cluster, with a directory of format 8 and a program that knows `max`. Returns its address.
async fn serve_old_peer(max: Version) -> String {
    let policy = Arc::new(Policy::default());
    policy.change(|terms| terms.versions = Versions { min: Version(8), max });
    let identity = LocalIdentity::unknown(policy);
    identity.set(cluster_id(), NodeId(2));

    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let address = listener.local_addr().expect("an address").to_string();
    tokio::spawn(rpc::serve(listener, Arc::new(identity), Arc::new(Silent), RpcConfig::default()));
    address
}

fn cluster_id() -> ClusterId {
    let folder = unpack(FIXTURE);
    let engine = Engine::open(&folder.path().join("n1"), &EngineOptions::default()).expect("opens");
    storage::Identity::load(&engine).expect("reads").expect("an identity").cluster
}

/// Starts the node beside the peer, and expects it to end with the advice.
async fn is_refused(cluster: &mut Cluster, max: Version) {
    let join = vec![serve_old_peer(max).await];
    cluster.nodes[0].set_join(join);
    cluster.restart(0);
    assert!(!cluster.ended(0).await.success());
    let log = cluster.nodes[0].log();
    assert!(log.lines().last().is_some_and(|line| line.contains(ADVICE)), "{log}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_old_directory_stays_untouched_until_the_peer_is_gone() {
    let (folder, mut cluster) = (unpack(FIXTURE), Cluster::plan(&[None]));
    let dir = cluster.nodes[0].dir.clone();
    std::fs::rename(folder.path().join("n1"), &dir).expect("moves");
    let before = contents(&dir);

    for max in PROGRAMS {
        is_refused(&mut cluster, max).await;
        assert!(contents(&dir) == before, "the directory has changed");
    }

    cluster.nodes[0].set_join(Vec::new());
    cluster.restart(0);
    cluster.client(0).await;
    let format = std::fs::read_to_string(dir.join("FORMAT")).expect("a marker");
    assert!(format.ends_with(&format!("format {}\n", Version::FLOOR)), "{format}");
    expect_answers(FIXTURE, &address(&cluster)).await;

    // A peer that starts later with the old program gets the node to say the same.
    cluster.kill(0);
    for max in PROGRAMS {
        is_refused(&mut cluster, max).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_newcomer_is_told_the_same() {
    for max in PROGRAMS {
        is_refused(&mut Cluster::plan(&[None]), max).await;
    }
}
