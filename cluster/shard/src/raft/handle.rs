//! The interface of the Raft loop for other threads.

use crate::raft::config::RaftStoreConfig;
use crate::raft::events::LoopInput;
use crate::raft::group::replica::MachineReplica;
use crate::raft::group::waiter::reply;
use crate::raft::inbox::Inbox;
use crate::raft::stats::{GroupView, RaftStats, StatsBoard};
use base::peer_api::PeerMessage;
use base::{BoxFuture, KvResult, NodeId, RangeDescriptor, RangeId};
use consensus::{MetaGroup, StateMachine};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use storage::Engine;

/// The state that all handles share.
pub(crate) struct HandleCore {
    pub(crate) engine: Engine,
    pub(crate) inbox: Inbox<LoopInput>,
    pub(crate) stats: Arc<StatsBoard>,
    pub(crate) command_bytes_max: usize,
    pub(crate) proposals_max: usize,
    pub(crate) proposal_bytes_max: usize,
    /// True while the applier waits because the disk is full.
    pub(crate) applier_stalled: AtomicBool,
}

impl HandleCore {
    /// `notify` is called when there is new input for the Raft loop.
    pub(crate) fn new(
        engine: Engine,
        config: &RaftStoreConfig,
        notify: Arc<dyn Fn() + Send + Sync>,
    ) -> HandleCore {
        HandleCore {
            engine,
            inbox: Inbox::new(notify),
            stats: Arc::default(),
            command_bytes_max: config.command_bytes_max,
            proposals_max: config.proposals_max,
            proposal_bytes_max: config.proposal_bytes_max,
            applier_stalled: AtomicBool::new(false),
        }
    }
}

/// Sends inputs to the [`crate::raft::RaftLoop`] of this node. Cheap to clone.
#[derive(Clone)]
pub struct RaftHandle {
    pub(crate) core: Arc<HandleCore>,
}

impl RaftHandle {
    /// Creates this node's replica of a range at the first start of a cluster. Does nothing if the
    /// node has or had a replica of it. All nodes of the descriptor must get the same one.
    pub fn bootstrap(&self, descriptor: RangeDescriptor) {
        self.core.inbox.push(LoopInput::Bootstrap(descriptor));
    }

    /// Passes on messages of another node.
    pub fn receive(&self, from: NodeId, messages: Vec<PeerMessage>) {
        self.core.inbox.push(LoopInput::Peer { from, messages });
    }

    /// Reports that the process of another node has exited: its address refuses connections. Its
    /// groups then elect new leaders at once, without waiting for its silence.
    pub fn node_exited(&self, node: NodeId) {
        self.core.inbox.push(LoopInput::NodeExited(node));
    }

    /// Starts a group that replicates a state machine. At the first start it has the given members;
    /// later it continues from the data on disk. On any other node it waits to become a member.
    pub fn add_state_machine(
        &self,
        range: RangeId,
        mut descriptor: RangeDescriptor,
        machine: Box<dyn StateMachine>,
    ) -> Arc<dyn MetaGroup> {
        descriptor.range = range;

        let slot = Arc::default();
        let replica = MachineReplica { core: self.core.clone(), slot: Arc::clone(&slot) };
        self.core.inbox.push(LoopInput::AddMachine { descriptor, machine, slot });
        Arc::new(replica)
    }

    /// Transfers the leadership of all groups, and of groups that this node wins later. Completes
    /// when no other node could take more, or when none accepts.
    pub fn drain(&self) -> BoxFuture<'static, KvResult<()>> {
        let (reply, future) = reply();
        self.core.inbox.push(LoopInput::Drain { reply });
        future
    }

    /// Counters since the start, for metrics.
    pub fn stats(&self) -> RaftStats {
        self.core.stats.counters()
    }

    /// How many elections this node has won. Unlike the above, it costs nothing.
    pub fn elections_won(&self) -> u64 {
        self.core.stats.elections_won.load(std::sync::atomic::Ordering::Relaxed)
    }

    /// The state of all groups of this node, at most a second old.
    pub fn groups(&self) -> Vec<GroupView> {
        self.core.stats.groups()
    }
}
