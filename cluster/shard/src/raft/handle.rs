//! The interface of the Raft loop for other threads.

use crate::raft::RaftNotify;
use crate::raft::config::RaftStoreConfig;
use crate::raft::directory::Directory;
use crate::raft::events::LoopInput;
use crate::raft::group::replica::MachineReplica;
use crate::raft::group::retention::LogRetention;
use crate::raft::group::waiter::reply;
use crate::raft::inbox::Inbox;
use crate::raft::stats::{GroupView, RaftStats, StatsBoard};
use base::peer_api::PeerMessage;
use base::{BoxFuture, KvResult, MonoTime, NodeId, RangeDescriptor, RangeId};
use consensus::{MetaGroup, StateMachine};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::time::Duration;
use storage::Engine;

/// The state that all handles share.
pub(crate) struct HandleCore {
    pub(crate) engine: Engine,
    pub(crate) partitions: Vec<Partition>,
    pub(crate) directory: Directory,
    /// First replicas that no applier knows yet. Meanwhile no snapshot may take their keys.
    pub(crate) bootstraps: AtomicUsize,
    pub(crate) stats: Arc<StatsBoard>,
    /// See [`RaftHandle::note_mismatch`].
    pub(crate) mismatches: AtomicU64,
    /// See [`RaftHandle::shed_to`].
    pub(crate) successors: Mutex<Vec<NodeId>>,
    /// See [`RaftHandle::rely_on`].
    pub(crate) nodes_with_room: Mutex<Option<Vec<NodeId>>>,
    pub(crate) log_retention: Mutex<LogRetention>,
    /// See [`RaftHandle::set_read_distances`].
    pub(crate) read_distances: Mutex<BTreeMap<NodeId, Duration>>,
    pub(crate) command_bytes_max: usize,
    pub(crate) proposals_max: usize,
    pub(crate) proposal_bytes_max: usize,
}

/// What other threads see of one partition.
#[repr(align(128))]
pub(crate) struct Partition {
    pub(crate) inbox: Inbox<LoopInput>,
    /// The number of its last write that needs a sync, and of the last one that has had it.
    pub(crate) written: AtomicU64,
    pub(crate) synced: AtomicU64,
    /// True while the loop waits for the disk.
    pub(crate) loop_stalled: AtomicBool,
    /// True while the applier waits because the disk is full.
    pub(crate) applier_stalled: AtomicBool,
    pub(crate) log_writes: WriteCounter,
    pub(crate) data_writes: WriteCounter,
    pub(crate) apply_polls: WriteCounter,
    /// See [`crate::raft::apply_lag`].
    pub(crate) applier_lags: AtomicBool,
}

/// Counts the starts and the ends of one writer's writes, so it is odd during one.
#[derive(Default)]
pub(crate) struct WriteCounter(AtomicU64);

impl WriteCounter {
    pub(crate) fn count<T>(&self, write: impl FnOnce() -> T) -> T {
        let before = self.0.load(Ordering::Relaxed);
        self.0.store(before + 1, Ordering::Relaxed);
        let result = write();
        self.0.store(before + 2, Ordering::Relaxed);
        result
    }

    pub(crate) fn value(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }

    pub(crate) fn running(&self) -> Option<u64> {
        Some(self.value()).filter(|count| count % 2 == 1)
    }
}

impl HandleCore {
    pub(crate) fn new(
        engine: Engine,
        config: &RaftStoreConfig,
        notify: &[RaftNotify],
    ) -> HandleCore {
        let partition = |notify: &RaftNotify| Partition {
            inbox: Inbox::new(notify.raft.clone()),
            written: AtomicU64::new(0),
            synced: AtomicU64::new(0),
            loop_stalled: AtomicBool::new(false),
            applier_stalled: AtomicBool::new(false),
            log_writes: WriteCounter::default(),
            data_writes: WriteCounter::default(),
            apply_polls: WriteCounter::default(),
            applier_lags: AtomicBool::new(false),
        };

        HandleCore {
            engine,
            partitions: notify.iter().map(partition).collect(),
            directory: Directory::default(),
            bootstraps: AtomicUsize::new(0),
            stats: Arc::default(),
            mismatches: AtomicU64::new(0),
            successors: Mutex::default(),
            nodes_with_room: Mutex::default(),
            log_retention: Mutex::default(),
            read_distances: Mutex::default(),
            command_bytes_max: config.command_bytes_max,
            proposals_max: config.proposals_max,
            proposal_bytes_max: config.proposal_bytes_max,
        }
    }

    pub(crate) fn partition_of(&self, range: RangeId) -> usize {
        (range.0 % self.partitions.len() as u64) as usize
    }

    pub(crate) fn is_syncing(&self) -> bool {
        self.partitions
            .iter()
            .any(|own| own.synced.load(Ordering::Acquire) < own.written.load(Ordering::Acquire))
    }

    /// That of the range's loop.
    pub(crate) fn inbox(&self, range: RangeId) -> &Inbox<LoopInput> {
        &self.partitions[self.partition_of(range)].inbox
    }
}

/// Sends inputs to the [`crate::raft::RaftLoop`]s of this node. Cheap to clone.
#[derive(Clone)]
pub struct RaftHandle {
    pub(crate) core: Arc<HandleCore>,
}

impl RaftHandle {
    /// Creates this node's replica of a range at the first start of a cluster. Does nothing if the
    /// node has or had a replica of it. All nodes of the descriptor must get the same one.
    pub fn bootstrap(&self, descriptor: RangeDescriptor) {
        self.core.bootstraps.fetch_add(1, Ordering::SeqCst);
        self.core.inbox(descriptor.range).push(LoopInput::Bootstrap(descriptor));
    }

    /// Passes on messages of another node.
    pub fn receive(&self, from: NodeId, messages: Vec<PeerMessage>) {
        let core = &self.core;
        StatsBoard::add(&core.stats.messages_received, messages.len() as u64);
        let partition_of = |message: &PeerMessage| match message {
            PeerMessage::Raft(envelope) => Some(core.partition_of(envelope.range)),
            PeerMessage::SnapshotChunk(chunk) => Some(core.partition_of(chunk.range)),
            PeerMessage::Alive(_) => None,
        };

        // Nodes mostly have equally many partitions.
        if let Some(first) = messages.first().and_then(partition_of)
            && messages.iter().all(|message| partition_of(message) == Some(first))
        {
            return core.partitions[first].inbox.push(LoopInput::Peer { from, messages });
        }
        for (number, partition) in core.partitions.iter().enumerate() {
            let own = messages
                .iter()
                .filter(|message| partition_of(message).is_none_or(|own| own == number));
            let messages: Vec<PeerMessage> = own.cloned().collect();
            if !messages.is_empty() {
                partition.inbox.push(LoopInput::Peer { from, messages });
            }
        }
    }

    /// Reports that the process of another node has exited: its address refuses connections. Its
    /// groups then elect new leaders at once, without waiting for its silence.
    pub fn node_exited(&self, node: NodeId) {
        self.core.partitions.iter().for_each(|own| own.inbox.push(LoopInput::NodeExited(node)));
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
        self.core.inbox(range).push(LoopInput::AddMachine { descriptor, machine, slot });
        Arc::new(replica)
    }

    /// Transfers the leadership of all groups, and of groups that this node wins later. Completes
    /// when no other node could take more, or when none accepts.
    pub fn drain(&self) -> BoxFuture<'static, KvResult<()>> {
        let drains = futures::future::join_all(self.core.partitions.iter().map(|partition| {
            let (reply, future) = reply();
            partition.inbox.push(LoopInput::Drain { reply });
            future
        }));
        Box::pin(async move { drains.await.into_iter().collect() })
    }

    /// From now on this node avoids leading the groups in which one of these nodes votes.
    pub fn shed_to(&self, successors: Vec<NodeId>) {
        *self.core.successors.lock() = successors;
    }

    /// If its disk fills, this node takes no entries in the groups where these other nodes are a majority.
    pub fn rely_on(&self, nodes_with_room: Option<Vec<NodeId>>) {
        *self.core.nodes_with_room.lock() = nodes_with_room;
    }

    /// The usual round trips to the nodes in other regions that are meant to serve reads.
    pub fn set_read_distances(&self, distances: BTreeMap<NodeId, Duration>) {
        *self.core.read_distances.lock() = distances;
    }

    /// Sets the limits of the logs that are retained for absent voters.
    pub fn retain_logs(&self, limits: LogRetention) {
        *self.core.log_retention.lock() = limits;
    }

    /// For each user of the disk, the number of the write or sync that it waits for now.
    pub fn disk_waits(&self) -> Vec<Option<u64>> {
        let waits = self.core.partitions.iter().flat_map(|own| {
            let synced = own.synced.load(Ordering::Acquire);
            let sync = (synced < own.written.load(Ordering::Acquire)).then_some(synced);
            [sync, own.log_writes.running(), own.data_writes.running()]
        });
        waits.collect()
    }

    /// True while a Raft loop waits for a sync.
    pub fn is_syncing(&self) -> bool {
        self.core.is_syncing()
    }

    /// True while a Raft loop or an applier stands still because of the disk.
    pub fn is_stalled(&self) -> bool {
        self.core.partitions.iter().any(|own| {
            own.loop_stalled.load(Ordering::Relaxed) || own.applier_stalled.load(Ordering::Relaxed)
        })
    }

    /// When this process has last had a heartbeat of a node.
    pub fn last_heard(&self, node: NodeId) -> Option<MonoTime> {
        self.core.stats.heard.lock().get(&node).copied()
    }

    /// The voters that lag in the groups which this node leads. Sorted, and at most a second old.
    pub fn lagging_voters(&self) -> Vec<(RangeId, NodeId)> {
        let mut all: Vec<_> = self.core.stats.lagging.lock().values().flatten().copied().collect();
        all.sort_unstable();
        all
    }

    /// Counters since the start, for metrics.
    pub fn stats(&self) -> RaftStats {
        self.core.stats.counters()
    }

    /// How many elections this node has won. Unlike the above, it costs nothing.
    pub fn elections_won(&self) -> u64 {
        self.core.stats.elections_won.load(Ordering::Relaxed)
    }

    /// The state of all groups of this node, at most a second old.
    pub fn groups(&self) -> Vec<GroupView> {
        self.core.stats.groups()
    }
}
