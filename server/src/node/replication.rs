//! Replication in this process: starts the Raft loop and the applier on their threads, creates the
//! first range of a new cluster, and the meta group.

use super::applier::{ApplySignals, SharedApplier};
use super::control::Identity;
use super::outbox::PeerOutbox;
use super::peers::Peers;
use super::threads::{Notify, Poller, Round};
use crate::exit::Failure;
use base::placement::REPLICATION_FACTOR;
use base::{Clock, RangeDescriptor, RangeId};
use meta::{MetaConfig, MetaMachine, MetaService};
use shard::Store;
use shard::raft::{RaftHandle, RaftLoop, RaftNotify, RaftStoreConfig};
use std::sync::Arc;
use std::time::Duration;
use storage::Engine;

/// Time limit for a stopping node to transfer its leaders.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(5);

/// The parts that replication needs.
pub(super) struct Parts<'a> {
    pub(super) disk: Engine,
    pub(super) store: Arc<Store>,
    pub(super) clock: Arc<dyn Clock>,
    pub(super) peers: Arc<Peers>,
    pub(super) identity: &'a Identity,
    pub(super) is_meta: bool,
}

/// The replication threads of a node, and the interfaces through which others use them.
pub(crate) struct Replication {
    /// The interface of the Raft loop.
    pub(crate) handle: RaftHandle,
    /// The meta service, if this node has that role. It may be no member of the group yet.
    pub(crate) meta: Option<Arc<MetaService>>,
    threads: Vec<Poller>,
}

impl Replication {
    /// Opens the node's replicas and starts the threads.
    pub(super) fn start(parts: Parts<'_>) -> Result<Replication, Failure> {
        let raft_notify = Arc::new(Notify::default());
        let apply_signals = Arc::new(ApplySignals::default());

        let config = RaftStoreConfig::new(parts.identity.node, rand::random());
        let (handle, raft_loop, applier) = shard::raft::open(
            parts.disk,
            parts.store,
            parts.clock.now(),
            config,
            Arc::new(PeerOutbox(parts.peers.clone())),
            callbacks(&raft_notify, &apply_signals, parts.clock.clone()),
        )
        .map_err(|e| Failure::new(e.to_string()))?;

        // A refused connection shows that a node's process has exited: its groups elect new leaders
        // at once.
        let raft = handle.clone();
        parts.peers.on_refused(Arc::new(move |node| raft.node_exited(node)));

        let meta = parts.is_meta.then(|| start_meta(&handle, parts.identity, parts.clock.clone()));

        // Does nothing if the range exists already, as after every restart.
        let first = first_range(parts.identity);
        if first.replica_on(parts.identity.node).is_some() {
            handle.bootstrap(first);
        }

        let applier = SharedApplier::new(applier, apply_signals, parts.clock.clone());
        let threads = start_threads(raft_loop, applier, raft_notify, &parts.clock)?;
        Ok(Replication { handle, meta, threads })
    }

    /// Transfers leadership to other nodes, as far as they accept it.
    pub(super) async fn drain(&self, store: &Store) {
        // Without other running nodes there is no successor: stop after the time limit.
        let _ = tokio::time::timeout(DRAIN_TIMEOUT, store.hand_over_all()).await;

        // Meta, and what is left or is won later, goes without row locks.
        let _ = tokio::time::timeout(DRAIN_TIMEOUT, self.handle.drain()).await;
    }

    /// Ends the threads, and returns when they have ended.
    pub(super) fn stop(&mut self) {
        self.threads.iter_mut().for_each(Poller::stop);
    }
}

/// The first range of a new cluster, with replicas on its first members.
fn first_range(identity: &Identity) -> RangeDescriptor {
    let mut nodes = identity.member_ids();
    nodes.truncate(REPLICATION_FACTOR.default as usize);
    RangeDescriptor::first(&nodes)
}

/// The functions with which the Raft loop and the applier notify each other, and use other threads.
fn callbacks(raft: &Arc<Notify>, apply: &Arc<ApplySignals>, clock: Arc<dyn Clock>) -> RaftNotify {
    let (raft, apply) = (raft.clone(), apply.clone());
    RaftNotify {
        raft: Arc::new(move || raft.notify()),
        apply: Arc::new(move || apply.note_tasks()),
        background: Arc::new(move |job| clock.compute(job)),
    }
}

/// Starts one thread for the Raft loop and one for the applier.
fn start_threads(
    mut raft_loop: RaftLoop,
    applier: SharedApplier,
    raft_notify: Arc<Notify>,
    clock: &Arc<dyn Clock>,
) -> Result<Vec<Poller>, Failure> {
    // On a thread of its own: a large command must not delay Raft's heartbeats.
    let own = applier.clone();
    let apply = Poller::start("apply", applier.thread_notify(), clock.clone(), move || own.poll());

    let raft_clock = clock.clone();
    let raft = Poller::start("raft", raft_notify, clock.clone(), move || {
        let poll = raft_loop.poll(|| raft_clock.now()).map_err(|e| e.to_string())?;
        applier.start_new_tasks()?;
        Ok(Round { did_work: poll.did_work, next_wake: poll.next_wake })
    });

    [raft, apply]
        .into_iter()
        .map(|thread| thread.map_err(|e| Failure::new(format!("cannot start threads: {e}"))))
        .collect()
}

fn start_meta(handle: &RaftHandle, identity: &Identity, clock: Arc<dyn Clock>) -> Arc<MetaService> {
    let members = identity.member_ids();
    let descriptor = RangeDescriptor::bootstrap(RangeId::META, &members);
    let machine = MetaMachine::new();
    let view = machine.view();
    let group = handle.add_state_machine(RangeId::META, descriptor, Box::new(machine));

    // Nodes that join later get ids above those of the first members.
    let first_nodes = members.iter().map(|node| node.0).max().unwrap_or(0);
    let config = MetaConfig { first_nodes, ..MetaConfig::new(identity.cluster) };
    MetaService::new(group, view, clock, config)
}
