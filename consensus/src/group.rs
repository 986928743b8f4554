//! One replica of one Raft group. The crate's documentation shows how it is driven.

mod handover;
mod hibernate;
mod last_resort;
mod outgoing;
mod propose;
mod read_leases;
mod receive;
mod status;
mod work;

pub use status::{GroupStatus, PeerProgress};

use crate::config::GroupConfig;
use crate::election::ElectionTimeout;
use crate::lease::Lease;
use crate::log::{GroupState, HardState, LogReader, SnapshotMeta};
use crate::log_cache::LogCache;
use crate::read_lease::grants::{Grants, Outbox};
use crate::{ConsensusError, LeaseId, Membership, ReadLease};
use base::MonoTime;
use raft::{RawNode, StateRole};
use std::collections::BTreeSet;

/// A replica of a Raft group. It does nothing by itself: the owner passes in time, messages and
/// proposals, and carries out the [`Ready`](crate::ready::Ready) that comes out.
pub struct Group {
    node: RawNode<LogCache>,
    config: GroupConfig,
    timeout: ElectionTimeout,
    lease: Lease,
    grants: Grants,
    /// A quorum has entries that wait for lease holders.
    is_commit_held: bool,
    read_lease: Option<ReadLease>,
    last_lease_id: LeaseId,
    lease_outbox: Outbox,
    membership: Membership,
    /// The log entry that `membership` reflects.
    membership_index: u64,
    /// The commit index at the last [`Group::announce_commit`].
    announced_commit: u64,
    is_hibernating: bool,
    /// Term and role at the last call of `observe`.
    seen: (u64, StateRole),
    /// The term in which this leader told a successor to take over.
    handed_over: Option<u64>,
    retry: Retry,
    /// Set if this replica avoids leading: the ticks for which it has delayed its candidacy.
    held_back: Option<usize>,
    /// The last term, vote and commit index given out to be persisted.
    promised: HardState,
}

/// Repeated candidacy after the leader's node has exited. If no replica answers, this one asks
/// again soon instead of waiting for the next election timeout.
#[derive(Clone, Copy, Debug, Default)]
struct Retry {
    /// Ticks between two attempts.
    every: usize,
    /// Attempts that remain before the usual election timeout applies again.
    left: u32,
}

impl Group {
    /// Starts a replica from its persisted state.
    pub fn new(
        config: GroupConfig,
        state: GroupState,
        reader: Box<dyn LogReader>,
        now: MonoTime,
    ) -> Result<Group, ConsensusError> {
        let state = checked(state)?;

        let raft_config = config.to_raft(state.applied)?;
        let (membership, promised) = (state.membership.clone(), state.hard_state);
        let applied = state.applied;
        let log = LogCache::open(state, reader)?;

        // The library demands a logger, but its messages are dropped.
        let logger = slog::Logger::root(slog::Discard, slog::o!());
        let node = RawNode::new(&raft_config, log, &logger)
            .map_err(|e| ConsensusError::Corrupt(e.to_string()))?;

        let timeout = ElectionTimeout::new(config.seed, config.election_ticks);
        let lease = Lease::new(config.lease, now);
        let seen = (node.raft.term, node.raft.state);
        Ok(Group {
            node,
            config,
            timeout,
            lease,
            grants: Grants::default(),
            is_commit_held: false,
            read_lease: None,
            last_lease_id: LeaseId::default(),
            lease_outbox: Outbox::new(),
            membership,
            membership_index: applied,
            announced_commit: 0,
            is_hibernating: false,
            seen,
            handed_over: None,
            retry: Retry::default(),
            held_back: None,
            promised,
        })
    }

    /// Advances the time by one tick: may start an election or send heartbeats.
    pub fn tick(&mut self, now: MonoTime) {
        // Idle groups must cost nothing, and a lone leader has no follower that waits for heartbeats.
        if self.is_hibernating || self.is_settled_alone() || self.would_lead_unsynced() {
            return;
        }

        // The library would draw its own random timeout, which a seed could not reproduce.
        self.node.raft.set_randomized_election_timeout(self.timeout.ticks());
        self.delay_candidacy();
        self.grants.commit_at_tick = self.node.raft.raft_log.committed;

        // A leader is known again: no repeated candidacy.
        if self.node.raft.leader_id != raft::INVALID_ID {
            self.retry.left = 0;
        }

        let has_campaigned = self.node.tick() && self.node.raft.state != StateRole::Leader;
        if has_campaigned {
            self.timeout.redraw();
        }

        self.observe(now);
        if has_campaigned {
            self.try_again_soon();
        }

        // The library gives up a slow transfer in its `tick`, so this is the place to notice it.
        self.finish_handover(now);
    }

    /// True for the leader of a group with one replica: it needs neither heartbeats nor elections.
    fn is_settled_alone(&self) -> bool {
        self.is_leader()
            && self.membership.is_lone(self.config.replica)
            && self.membership.learners.is_empty()
    }

    /// The only voter wins an election at once, and the library panics if its log is not on disk then.
    fn would_lead_unsynced(&self) -> bool {
        let log = &self.node.raft.raft_log;
        self.membership.is_lone(self.config.replica)
            && log.persisted < log.last_index()
            && (!self.is_leader() || self.handed_over.is_some())
    }

    /// Starts an election now.
    pub fn campaign(&mut self, now: MonoTime) {
        self.wake(now);
        if self.would_lead_unsynced() {
            return;
        }
        // The library refuses only if this replica leads already or may not vote.
        let _ = self.node.campaign();
        self.observe(now);
    }

    /// Drops the log up to this entry, but never beyond the last applied one. Returns index and
    /// term of the last dropped entry.
    pub fn compact(&mut self, index: u64) -> Result<(u64, u64), ConsensusError> {
        // The state machine still needs the entries that it has not applied.
        let index = index.min(self.node.raft.raft_log.applied());
        let log = self.node.mut_store();
        if index <= log.truncated().0 { Ok(log.truncated()) } else { log.compact(index) }
    }

    /// Confirms leadership with a quorum, so that a read may be served without a lease. The answer
    /// comes with a later `Ready`, marked with the context. Attempts can get lost: repeat with a
    /// new context.
    ///
    /// Refused while an older leader may still have a lease. That leader could serve reads at the
    /// same time, and the quorum's answer would not show it.
    pub fn read_index(&mut self, context: u64, now: MonoTime) -> Result<(), ConsensusError> {
        if !self.is_leader() {
            return Err(ConsensusError::NotLeader);
        }

        // Before its first own entry is committed, a new leader may not know the newest commit index.
        if !self.node.raft.commit_to_current_term() || !self.lease.is_settled(now) {
            return Err(ConsensusError::Busy);
        }

        self.wake(now);
        self.node.read_index(context.to_le_bytes().to_vec());
        Ok(())
    }

    /// Replicas that need a snapshot, because the log no longer holds the entries that they lack.
    pub fn take_snapshots_wanted(&mut self) -> BTreeSet<u64> {
        self.node.mut_store().take_wanted()
    }

    /// Announces a snapshot to a replica. The caller has pinned the snapshot's data.
    pub fn send_snapshot(&mut self, to: u64, snapshot: SnapshotMeta) {
        // Taking the snapshot took time: this replica may lead no more, or the receiver may have left.
        if !self.is_leader() || self.node.raft.prs().get(to).is_none() {
            return;
        }

        self.node.mut_store().prepare(to, snapshot);
        self.node.raft.send_append(to);
        // If the library needs no snapshot any more, it has not taken this one: remove it.
        self.node.mut_store().take_prepared(to);
    }

    /// Reports whether a replica has installed the announced snapshot.
    pub fn report_snapshot(&mut self, to: u64, is_done: bool) {
        let status =
            if is_done { raft::SnapshotStatus::Finish } else { raft::SnapshotStatus::Failure };
        self.node.report_snapshot(to, status);
    }

    /// Reports that a replica's node cannot be reached, so messages on their way to it are lost.
    pub fn report_unreachable(&mut self, replica: u64) {
        self.node.report_unreachable(replica);
    }
}

/// Decodes the context of a read, as `read_index` has encoded it.
fn context_of(bytes: &[u8]) -> Option<u64> {
    bytes.try_into().ok().map(u64::from_le_bytes)
}

/// The persisted state, unless the disk has lost a part of it.
fn checked(mut state: GroupState) -> Result<GroupState, ConsensusError> {
    // The disk has lost entries if the log ends before the applied entry, or begins behind it.
    if state.last.0 < state.applied || state.applied < state.truncated.0 {
        return Err(ConsensusError::Corrupt(format!(
            "log {}..={} does not reach the applied entry {}",
            state.truncated.0, state.last.0, state.applied
        )));
    }

    // The commit index may be older than the entries on disk, as it is not synced by itself.
    // Everything that was applied had been committed.
    state.hard_state.commit = state.hard_state.commit.clamp(state.applied, state.last.0);
    state.hard_state.term = state.hard_state.term.max(state.last.1);
    Ok(state)
}
