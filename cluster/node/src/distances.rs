//! Measures the round trips to the other nodes of a cluster with regions. Distance is no fault, so leases and flow control
//! allow for it (`docs/design/placement.md#regions`).

use crate::reach::probe;
use crate::{Node, Reporter};
use base::NodeId;
use base::meta_api::NodeStatus;
use futures::future::join_all;
use parking_lot::Mutex;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

const ROUND: Duration = Duration::from_millis(500);

/// In a large cluster the nodes take turns.
const PROBES_MAX: usize = 8;

/// The usual round trip is the median of so many.
const SAMPLES: usize = 5;

/// No longer one is put up with.
const DISTANCE_MAX: Duration = Duration::from_millis(400);

/// The other live nodes, if the cluster has regions.
#[derive(Default)]
pub(crate) struct Distances(Mutex<BTreeMap<NodeId, Peer>>);

#[derive(Default)]
struct Peer {
    is_abroad: bool,
    is_read_region: bool,
    samples: VecDeque<Duration>,
}

impl Peer {
    fn usual(&self) -> Option<Duration> {
        let mut sorted: Vec<Duration> = self.samples.iter().copied().collect();
        sorted.sort_unstable();
        sorted.get(sorted.len() / 2).copied()
    }
}

impl Distances {
    /// Meta has listed the nodes.
    pub(crate) fn see_nodes(&self, own: NodeId, nodes: &[NodeStatus]) {
        let own = nodes.iter().find(|node| node.descriptor.node == own);
        let Some(own) = own.filter(|own| !own.region().is_empty()) else { return };

        let mut peers = self.0.lock();
        let mut known = std::mem::take(&mut *peers);
        for node in
            nodes.iter().filter(|node| node.is_live && node.descriptor.node != own.descriptor.node)
        {
            let id = node.descriptor.node;
            let samples = known.remove(&id).map(|peer| peer.samples).unwrap_or_default();
            let (is_abroad, is_read_region) =
                (node.region() != own.region(), node.condition.0.is_read_region.0);
            peers.insert(id, Peer { is_abroad, is_read_region, samples });
        }
    }

    /// The usual round trip to each node that has answered.
    pub(crate) fn all(&self) -> BTreeMap<NodeId, Duration> {
        self.of(|_| true, Duration::MAX)
    }

    fn of(&self, is_meant: impl Fn(&Peer) -> bool, most: Duration) -> BTreeMap<NodeId, Duration> {
        let peers = self.0.lock();
        let meant = peers.iter().filter(|(_, peer)| is_meant(peer));
        meant.filter_map(|(node, peer)| Some((*node, peer.usual()?.min(most)))).collect()
    }

    fn add(&self, node: NodeId, round_trip: Duration) {
        if let Some(peer) = self.0.lock().get_mut(&node) {
            peer.samples.push_front(round_trip);
            peer.samples.truncate(SAMPLES);
        }
    }
}

pub(crate) async fn run(node: Arc<Node>, reporter: Reporter) {
    let (distances, clock) = (&node.distances, &node.clock);
    for round in 0..=usize::MAX {
        let peers: Vec<NodeId> = distances.0.lock().keys().copied().collect();
        let due = peers.chunks(PROBES_MAX).nth(round % peers.len().div_ceil(PROBES_MAX).max(1));
        let probes = due.unwrap_or_default().iter().map(|other| async {
            let sent = clock.now();
            if probe(&*node.host, *other, 2 * DISTANCE_MAX).await {
                distances.add(*other, clock.now().since(sent));
            }
        });
        futures::join!(join_all(probes), clock.sleep(ROUND));

        node.store.set_distances(distances.of(|peer| peer.is_abroad, DISTANCE_MAX));
        node.raft.set_read_distances(
            distances.of(|peer| peer.is_abroad && peer.is_read_region, DISTANCE_MAX),
        );
        reporter.succeed();
    }
}
