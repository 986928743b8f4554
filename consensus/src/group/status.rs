//! The state of a group, for the replication loop, system views and metrics.

use super::*;
use crate::lease::LeaseView;
use crate::ready::Role;
use raft::ProgressState;

/// The state of a group as one replica knows it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct GroupStatus {
    /// The role of this replica.
    pub role: Role,
    /// The present term. It grows with every election.
    pub term: u64,
    /// The leader of the term, if known.
    pub leader: Option<u64>,
    /// Index of the last committed entry.
    pub commit: u64,
    /// Index of the last entry that the state machine has applied.
    pub applied: u64,
    /// Index of the last entry in the log.
    pub last: u64,
    /// Index of the first entry in the log.
    pub first: u64,
    /// The replica to which leadership is being transferred.
    pub transferee: Option<u64>,
}

/// The progress of another replica, as the leader knows it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PeerProgress {
    /// The replica.
    pub replica: u64,
    /// It holds all entries up to this index.
    pub matched: u64,
    /// It is receiving a snapshot.
    pub is_in_snapshot: bool,
    /// It receives new entries as they are appended.
    pub is_replicating: bool,
    /// It has answered recently.
    pub is_active: bool,
}

impl Group {
    /// The lease; empty when this replica does not lead.
    pub fn lease(&self) -> LeaseView {
        if self.is_leader() {
            self.lease.view(self.config.replica, &self.membership)
        } else {
            LeaseView::default()
        }
    }

    /// The time at which every lease of an earlier leader has ended. Meaningful on the leader.
    pub fn settled_at(&self) -> MonoTime {
        self.lease.settled_at()
    }

    /// True when this replica leads.
    pub fn is_leader(&self) -> bool {
        self.node.raft.state == StateRole::Leader
    }

    /// The present term.
    pub fn term(&self) -> u64 {
        self.node.raft.term
    }

    /// The last one that was given out to be persisted, or that of the start.
    pub fn hard_state(&self) -> HardState {
        self.promised
    }

    /// The own replica.
    pub fn replica(&self) -> u64 {
        self.config.replica
    }

    /// The members, as of the last applied change.
    pub fn membership(&self) -> &Membership {
        &self.membership
    }

    /// The state of the group.
    pub fn status(&self) -> GroupStatus {
        let raft = &self.node.raft;
        GroupStatus {
            role: match raft.state {
                StateRole::Leader => Role::Leader,
                StateRole::Follower => Role::Follower,
                StateRole::Candidate | StateRole::PreCandidate => Role::Candidate,
            },
            term: raft.term,
            leader: (raft.leader_id != 0).then_some(raft.leader_id),
            commit: raft.raft_log.committed,
            applied: raft.raft_log.applied(),
            last: raft.raft_log.last_index(),
            first: raft.raft_log.first_index(),
            transferee: raft.lead_transferee.or(self.grants.successor),
        }
    }

    /// The term of an entry of the log.
    pub fn term_of(&self, index: u64) -> Result<u64, ConsensusError> {
        self.node.store().term_of(index)
    }

    /// The progress of the other replicas, ordered by id. Meaningful on the leader.
    pub fn progress(&self) -> Vec<PeerProgress> {
        let mut peers: Vec<PeerProgress> = self
            .node
            .raft
            .prs()
            .iter()
            .filter(|(id, _)| **id != self.config.replica)
            .map(|(id, progress)| {
                // Counting an entry that does not exist as replicated would commit data that is
                // lost.
                assert!(
                    progress.matched < progress.next_idx
                        && progress.matched <= self.node.raft.raft_log.last_index(),
                    "progress of replica {id} is out of bounds: {progress:?}"
                );

                PeerProgress {
                    replica: *id,
                    matched: progress.matched,
                    is_in_snapshot: progress.state == ProgressState::Snapshot,
                    is_replicating: progress.state == ProgressState::Replicate,
                    is_active: progress.recent_active,
                }
            })
            .collect();

        peers.sort_unstable_by_key(|p| p.replica);
        peers
    }
}
