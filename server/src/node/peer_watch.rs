//! Greets all other nodes, looks for those that have moved, and logs what changes
//! (`docs/design/replication.md#peer-discovery`).

use super::peers::Peers;
use crate::metrics::PeerMetrics;
use base::NodeId;
use base::codec::{from_message, to_message};
use cli::report::PeerReport;
use futures::future::join_all;
use node::control::{ControlRequest, ControlResponse};
use node::{Node, Reporter};
use rpc::Peer;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

/// Pause between two rounds, and the same while the node has no contact with meta.
const EVERY: Duration = Duration::from_secs(1);
const EVERY_WITHOUT_META: Duration = Duration::from_millis(300);

/// Time limit for an answer. It is longer than that for connecting, whose error says more.
const TIMEOUT: Duration = Duration::from_secs(3);

/// A shorter outage is not logged: nodes do not start at the same moment.
const QUIET: Duration = Duration::from_secs(3);
/// A lasting one is logged again this often.
const REMINDER: Duration = Duration::from_secs(60);

pub(super) struct PeerWatch {
    pub(super) node: Arc<Node>,
    pub(super) peers: Arc<Peers>,
    pub(super) published: PeerMetrics,
    pub(super) own_address: String,
    pub(super) join: Vec<String>,
}

/// Since when something is up or down, and what the log has said of it.
struct Contact {
    is_up: bool,
    since: Instant,
    logged: Option<Instant>,
}

/// What is to be logged.
enum News {
    Down,
    UpAgain,
}

impl Default for Contact {
    fn default() -> Contact {
        Contact { is_up: false, since: Instant::now(), logged: None }
    }
}

impl Contact {
    fn update(&mut self, is_up: bool) -> Option<News> {
        if is_up != self.is_up {
            (self.is_up, self.since) = (is_up, Instant::now());
            return self.logged.take().map(|_| News::UpAgain);
        }
        if is_up
            || self.since.elapsed() < QUIET
            || self.logged.is_some_and(|at| at.elapsed() < REMINDER)
        {
            return None;
        }

        self.logged = Some(Instant::now());
        Some(News::Down)
    }
}

/// What is kept of a peer between rounds.
#[derive(Default)]
struct Watched {
    contact: Contact,
    has_our_address: bool,
    /// The addresses that it knows.
    hints: Vec<String>,
}

impl PeerWatch {
    pub(super) async fn run(self: Arc<Self>, reporter: Reporter) {
        let (mut watched, mut meta) = (BTreeMap::<NodeId, Watched>::new(), Contact::default());
        loop {
            let nodes = self.peers.pool().nodes();
            watched = nodes
                .into_iter()
                .map(|node| (node, watched.remove(&node).unwrap_or_default()))
                .collect();
            let probes: Vec<_> =
                watched.iter_mut().map(|(node, own)| self.probe(*node, own)).collect();
            let reports: Vec<PeerReport> = join_all(probes).await.into_iter().flatten().collect();
            self.log_meta(&mut meta, &reports);
            self.published.set(reports.clone());

            if !meta.is_up || reports.iter().any(|peer| peer.error.is_some()) {
                let candidates = self.candidates(&watched, &reports);
                let visits: Vec<_> = candidates.iter().map(|address| self.visit(address)).collect();
                join_all(visits).await;
            }

            reporter.succeed();
            tokio::time::sleep(if meta.is_up { EVERY } else { EVERY_WITHOUT_META }).await;
        }
    }

    /// `None` if the node was just removed.
    async fn probe(&self, node: NodeId, watched: &mut Watched) -> Option<PeerReport> {
        let (peer, begun) = (self.peers.pool().peer(node)?, Instant::now());
        let greeted = self.greet(&peer, node).await;
        let round_trip_us = greeted.is_ok().then(|| begun.elapsed().as_micros() as u64);
        let error = greeted.map(|hints| watched.hints = hints).err();

        let news = watched.contact.update(error.is_none());
        let seconds = watched.contact.since.elapsed().as_secs();
        match news {
            Some(News::Down) => tracing::warn!(
                seconds,
                rpc_error = error.as_deref(),
                "node {} is unreachable",
                node.0
            ),
            Some(News::UpAgain) => {
                tracing::info!(target: "audit", "node {} is reachable again", node.0)
            }
            None => {}
        }

        watched.has_our_address =
            error.is_none() && (watched.has_our_address || self.announce(&peer).await);
        Some(PeerReport {
            node: node.0,
            address: peer.address().to_owned(),
            error,
            since_s: seconds,
            round_trip_us,
        })
    }

    /// Learns the address under which a node wants to be reached. Returns all that it knows.
    async fn greet(&self, peer: &Peer, node: NodeId) -> Result<Vec<String>, String> {
        let ControlResponse::Hello { cluster, nodes, .. } =
            ask(peer, ControlRequest::Hello).await?
        else {
            return Err(format!("{}: unexpected answer", peer.address()));
        };
        if cluster != self.peers.pool().local().cluster() {
            return Err(format!("{}: it belongs to another cluster", peer.address()));
        }

        if let Some((_, address)) = nodes.iter().find(|(id, _)| *id == node) {
            self.peers.learn(node, address);
        }
        Ok(nodes.into_iter().map(|(_, address)| address).collect())
    }

    /// Others may have no way to find this node. True if the peer has taken its address.
    async fn announce(&self, peer: &Peer) -> bool {
        let request = ControlRequest::Announce(self.own_address.clone());
        matches!(ask(peer, request).await, Ok(ControlResponse::Done))
    }

    /// Where a missing node may be. That includes the old address of another one.
    fn candidates(
        &self,
        watched: &BTreeMap<NodeId, Watched>,
        reports: &[PeerReport],
    ) -> BTreeSet<String> {
        let hints = watched
            .values()
            .flat_map(|own| &own.hints)
            .chain(reports.iter().map(|peer| &peer.address));
        let mut all: BTreeSet<String> =
            hints.chain(&self.join).cloned().chain(self.peers.listed()).collect();

        all.remove(&self.own_address);
        for reached in reports.iter().filter(|peer| peer.error.is_none()) {
            all.remove(&reached.address);
        }
        all
    }

    /// Greets whichever node is at an address. Mostly there is none.
    async fn visit(&self, address: &str) {
        let peer = Peer::any_node(address, self.peers.pool().local().clone(), Arc::default());
        if let Ok(node) = peer.server_node(TIMEOUT).await {
            let _ = self.greet(&peer, node).await;
        }
    }

    fn log_meta(&self, contact: &mut Contact, reports: &[PeerReport]) {
        match contact.update(self.node.reaches_meta()) {
            Some(News::Down) => {
                let voters = self.peers.meta_voters();
                let is_reached = |node: NodeId| {
                    node == self.node.id
                        || reports.iter().any(|peer| peer.node == node.0 && peer.error.is_none())
                };
                let (reached, all) =
                    (voters.iter().filter(|node| is_reached(**node)).count(), voters.len());
                tracing::warn!("waiting for meta; this node reaches {reached} of its {all} voters");
            }
            Some(News::UpAgain) => tracing::info!(target: "audit", "meta answers again"),
            None => {}
        }
    }
}

async fn ask(peer: &Peer, request: ControlRequest) -> Result<ControlResponse, String> {
    let answer = peer
        .call_control(&to_message(&request), TIMEOUT)
        .await
        .map_err(|error| error.to_string())?;
    from_message(&answer).map_err(|_| format!("{}: it speaks another version", peer.address()))
}
