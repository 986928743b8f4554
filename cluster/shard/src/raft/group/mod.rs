//! A Raft group in the Raft loop: the group itself and everything that waits for it.

pub(crate) mod catch_up;
pub(crate) mod committed;
pub(crate) mod hibernate;
pub(crate) mod lease;
pub(crate) mod proposals;
mod read_lease;
pub(crate) mod reads;
pub(crate) mod replica;
pub(crate) mod retention;
pub(crate) mod room;
pub(crate) mod shared;
pub(crate) mod successor;
pub(crate) mod truncate;
pub(crate) mod waiter;

use crate::raft::config::RaftStoreConfig;
use crate::raft::group::proposals::Proposals;
use crate::raft::group::reads::Reads;
use crate::raft::group::shared::ReplicaShared;
use crate::raft::group::successor::Succession;
use crate::raft::group::waiter::ProposalWaiter;
use crate::raft::members::job::ChangeJob;
use crate::raft::members::removal_notices::RemovalNotices;
use crate::raft::members::transfer::TransferJob;
use crate::raft::snapshot::send::SnapshotSend;
use crate::raft::stats::GroupView;
use crate::raft::sync::Unsynced;
use base::{KvError, MonoTime, NodeId, ReplicaId};
use bytes::Bytes;
use consensus::{Group, GroupConfig, HardState};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

/// The state of one replica in the Raft loop.
pub(crate) struct Slot {
    pub(crate) shared: Arc<ReplicaShared>,
    pub(crate) group: Group,
    /// True if the replica has a descriptor and data. A new one gets both with its first snapshot.
    pub(crate) is_known: bool,
    /// Commands that were taken from the inbox and are not appended yet.
    pub(crate) inbound: Vec<(u64, Bytes, ProposalWaiter)>,
    pub(crate) proposals: Proposals,
    pub(crate) reads: Reads,
    read_lease: Option<read_lease::PublishedLease>,
    pub(crate) change: Option<ChangeJob>,
    pub(crate) removal_notices: RemovalNotices,
    pub(crate) transfer: Option<TransferJob>,
    pub(crate) succession: Succession,
    /// Snapshots that this replica is sending.
    pub(crate) sends: BTreeMap<ReplicaId, SnapshotSend>,
    /// How often one has had to wait for a place.
    pub(crate) snapshot_waits: u64,
    /// The followers that lag.
    pub(crate) catch_ups: BTreeMap<u64, catch_up::CatchUp>,
    /// A leader's commit index at its last two samples, the older one first.
    pub(crate) commit_samples: [u64; 2],
    /// Bytes of commands that it may still take in this tick, if a learner sets a limit.
    pub(crate) quota: Option<i64>,
    /// The nodes of replicas. This includes some that the descriptor does not name, known from
    /// their messages.
    pub(crate) addresses: BTreeMap<u64, NodeId>,
    /// Changes of members that were passed to the applier and are not applied in the group yet.
    pub(crate) open_changes: BTreeSet<u64>,
    /// The last term in which this replica leads and has passed an entry of its own to the applier;
    /// 0 for none.
    pub(crate) begun: u64,
    /// The last term in which the evaluation of requests was started; 0 for none.
    pub(crate) announced: u64,
    /// Last entry on disk.
    pub(crate) last_written: u64,
    /// The newest hard state of this run, and the last one that was written.
    pub(crate) hard_state: HardState,
    pub(crate) written_hard_state: HardState,
    /// What waits for syncs, oldest first.
    pub(crate) unsynced: VecDeque<Unsynced>,
    /// About how many bytes the log holds.
    pub(crate) log_bytes: u64,
    /// When the log was found on the disk, unless it has had its usual size since. It may have been retained for a voter.
    pub(crate) log_inherited: Option<MonoTime>,
    /// Number of idle ticks.
    pub(crate) idle_ticks: u64,
    /// The tick at which a statement has last used it.
    pub(crate) used_at: Option<u64>,
    /// For this many ticks the replica keeps starting elections while there is no leader.
    pub(crate) eager_ticks: u64,
    /// Until this tick no snapshots are sent. The group was created by a split, and followers
    /// create their replicas when they apply it.
    pub(crate) young_until: u64,
    /// The tick of the last message from another replica.
    pub(crate) heard_at: u64,
    refusals: room::Refusals,
    /// The tick at which leadership was lost while proposals were open.
    pub(crate) lost_at: Option<u64>,
}

impl Slot {
    /// Creates the state for a group.
    pub(crate) fn new(shared: Arc<ReplicaShared>, group: Group, is_known: bool) -> Slot {
        // At the start, everything in the log is on disk.
        let last_written = group.status().last;
        let mut slot = Slot {
            shared,
            group,
            is_known,
            inbound: Vec::new(),
            proposals: Proposals::default(),
            reads: Reads::default(),
            read_lease: None,
            change: None,
            removal_notices: RemovalNotices::default(),
            transfer: None,
            succession: Succession::default(),
            sends: BTreeMap::new(),
            snapshot_waits: 0,
            catch_ups: BTreeMap::new(),
            commit_samples: [0; 2],
            quota: None,
            addresses: BTreeMap::new(),
            open_changes: BTreeSet::new(),
            begun: 0,
            announced: 0,
            last_written,
            hard_state: HardState::default(),
            written_hard_state: HardState::default(),
            unsynced: VecDeque::new(),
            log_bytes: 0,
            log_inherited: None,
            idle_ticks: 0,
            used_at: None,
            eager_ticks: 0,
            young_until: 0,
            heard_at: 0,
            refusals: room::Refusals::default(),
            lost_at: None,
        };

        slot.remember_addresses();
        slot
    }

    /// Saves the addresses of all members, for the time after a change has removed them from the
    /// descriptor.
    pub(crate) fn remember_addresses(&mut self) {
        for replica in &self.shared.descriptor().replicas {
            self.addresses.insert(replica.replica.0, replica.node);
        }
    }

    /// The node of a replica of this group.
    pub(crate) fn node_of(&self, replica: u64) -> Option<NodeId> {
        let descriptor = self.shared.descriptor();
        descriptor.node_of(ReplicaId(replica)).or_else(|| self.addresses.get(&replica).copied())
    }

    /// Publishes role, term and lease in [`ReplicaShared`].
    pub(crate) fn publish(&self) {
        let status = self.group.status();
        self.shared.publish(
            status.term,
            self.group.is_leader(),
            status.leader.unwrap_or(0),
            self.group.lease(),
        );
    }

    /// Passes the applied index to the group. Stops before a change of members that the group has
    /// not applied: otherwise it could start an election with outdated members.
    pub(crate) fn sync_applied(&mut self) {
        let before_change = self.open_changes.first().map_or(u64::MAX, |index| index - 1);
        self.group.applied(self.shared.applied().min(before_change));
    }

    /// True if the replica leads and has not passed an entry of this term to the applier yet.
    pub(crate) fn is_beginning(&self) -> bool {
        self.group.is_leader() && self.begun != self.group.term()
    }

    /// Answers all requests that have not begun with an error: reads, and commands that are not in
    /// the log.
    pub(crate) fn refuse_waiting(&mut self, error: impl Fn() -> KvError) {
        self.reads.fail(&error);
        for (_, _, waiter) in self.inbound.drain(..) {
            waiter.finish(Err(error()));
        }
    }

    /// True if no request or operation of this group is open.
    pub(crate) fn is_calm(&self) -> bool {
        self.proposals.is_empty()
            && self.inbound.is_empty()
            && self.unsynced.is_empty()
            && self.reads.is_empty()
            && self.change.is_none()
            && self.removal_notices.is_empty()
            && !self.leads_from_outside()
            && self.transfer.is_none()
            && self.sends.is_empty()
            && self.eager_ticks == 0
            // If its merge has happened without it, it has to ask.
            && !self.shared.descriptor().is_frozen()
    }

    /// The state of the group for views and metrics.
    pub(crate) fn view(&self) -> GroupView {
        let status = self.group.status();
        GroupView {
            range: self.shared.range,
            replica: self.shared.replica,
            is_leader: self.group.is_leader(),
            is_hibernating: self.group.is_hibernating(),
            term: status.term,
            commit: status.commit,
            applied: self.shared.applied(),
            last: status.last,
        }
    }
}

/// The settings of one group. Each replica has a different seed, so that election timeouts differ.
pub(crate) fn group_config(
    config: &RaftStoreConfig,
    range: base::RangeId,
    replica: ReplicaId,
) -> GroupConfig {
    // Neighbouring ids alone would give nearly equal seeds.
    let spread = |n: u64, by: u64| n.wrapping_mul(by).rotate_left(23);
    let seed = config.seed
        ^ spread(config.node.0, 0x9e37_79b9_7f4a_7c15)
        ^ spread(range.0, 0xc2b2_ae3d_27d4_eb4f)
        ^ spread(replica.0, 0x1656_67b1_9e37_79f9);

    GroupConfig {
        election_ticks: config.election_ticks,
        heartbeat_ticks: config.heartbeat_ticks,
        lease: config.lease,
        message_bytes_max: config.message_bytes_max,
        delays_commit_notices: range != base::RangeId::META,
        grants_read_leases: range != base::RangeId::META,
        ..GroupConfig::new(replica.0, seed)
    }
}
