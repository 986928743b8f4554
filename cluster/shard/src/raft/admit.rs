//! Decides which messages reach a replica of this node. Creates missing replicas, and stops damaged
//! ones.

use crate::raft::error::RaftError;
use crate::raft::events::ApplyTask;
use crate::raft::group::Slot;
use crate::raft::raft_loop::RaftLoop;
use base::{KvError, MonoTime, NodeId, RangeId, ReplicaId};

impl RaftLoop {
    /// Decides whether a message may reach this node's replica. Creates the replica if it is
    /// missing and the message proves that it should exist.
    pub(crate) fn admit(
        &mut self,
        range: RangeId,
        from: (NodeId, ReplicaId),
        to: ReplicaId,
        can_create: bool,
        asked: u64,
    ) -> bool {
        // The replica is damaged, or its data is being removed.
        if self.absent.is_deaf(range) {
            return false;
        }

        let Some(slot) = self.groups.get(range) else {
            if can_create {
                self.create_empty(range, to);
            }
            return false;
        };

        // The sender was removed from the range and does not know it yet.
        let own = slot.shared.replica;
        if slot.has_removed(from.1) {
            self.answer_removed(range, from, asked);
            return false;
        }

        if to > own {
            // The range has removed this replica and added a new one on this node.
            self.destroy(range, from);
        }
        to == own
    }

    /// Notes a request for a vote. True if the replica has been missing for an election timeout.
    ///
    /// A node that catches up by a snapshot never applies the splits before it. Without its vote, the
    /// new ranges would not survive the loss of another node. The vote is safe: a replica that has
    /// never existed has acknowledged nothing, and a removed one has left a tombstone.
    pub(super) fn has_missed_split(&mut self, range: RangeId) -> bool {
        if range == RangeId::META || self.groups.contains(range) {
            return false;
        }
        let since = *self.absent.wanted.entry(range).or_insert(self.ticks);
        self.ticks >= since + self.config.election_ticks as u64
    }

    /// Creates an empty replica, because a member has sent a message to it. The applier does it, as
    /// only it knows whether a split is about to create the same replica. The message is lost, but
    /// Raft sends it again.
    fn create_empty(&mut self, range: RangeId, replica: ReplicaId) {
        let can_hold = range != RangeId::META || self.absent.has_machine;
        if can_hold && self.absent.creating.insert(range) {
            self.tasks.push(ApplyTask::Create { range, replica });
        }
    }

    /// The applier has created the replica, or has found that it exists.
    pub(super) fn on_created(
        &mut self,
        range: RangeId,
        replica: ReplicaId,
        is_new: bool,
        now: MonoTime,
    ) -> Result<(), RaftError> {
        self.absent.creating.remove(&range);
        self.absent.wanted.remove(&range);
        self.absent.early_votes.remove(&range);
        if is_new && !self.groups.contains(range) {
            let slot = self.empty_slot(range, replica, now)?;
            self.groups.insert(range, slot);
            self.list_replica(range);
        }
        Ok(())
    }

    /// Stops a replica whose log has lost entries that it had acknowledged. Other nodes have the
    /// data. An operator must move the replica.
    pub(super) fn quarantine(&mut self, range: RangeId, why: &str) {
        tracing::error!(%range, why, "replica is damaged and stops");
        self.engine.report_damage(&format!("{range}: {why}"));
        if let Some(mut slot) = self.groups.remove(range) {
            slot.shared.set_destroyed();
            slot.proposals.give_up("the replica is damaged");
            slot.refuse_waiting(|| KvError::RangeNotFound(range));
            // From now on it accepts only the message that it was removed. No other message may
            // create a new replica in its place.
            self.absent.damaged.insert(range, slot.shared.replica);
            self.list_replica(range);
            self.views.is_stale = true;
            self.tasks.push(ApplyTask::Follow { range, leader: None });
        }
    }
}

impl Slot {
    /// True if the range has removed this replica, as far as this node knows.
    fn has_removed(&self, replica: ReplicaId) -> bool {
        let descriptor = self.shared.descriptor();
        self.is_known
            && replica < descriptor.next_replica
            && descriptor.node_of(replica).is_none()
            && !self.group.membership().contains(replica.0)
    }
}
