//! The groups of a node, and which of them need attention. Most groups of a node are idle, so the
//! loop looks only at those that something has happened to.

use crate::raft::group::Slot;
use base::peer_api::RaftEnvelope;
use base::{RangeId, ReplicaId};
use std::collections::{BTreeMap, BTreeSet};

/// The groups by range.
#[derive(Default)]
pub(crate) struct Groups {
    slots: BTreeMap<RangeId, Slot>,
    /// Groups that get ticks. The others hibernate.
    awake: BTreeSet<RangeId>,
    /// Groups that may have entries to write, messages to send or commands to apply.
    dirty: BTreeSet<RangeId>,
    /// Groups with new proposals or reads.
    asked: BTreeSet<RangeId>,
}

impl Groups {
    pub(crate) fn get(&self, range: RangeId) -> Option<&Slot> {
        self.slots.get(&range)
    }

    pub(crate) fn get_mut(&mut self, range: RangeId) -> Option<&mut Slot> {
        self.slots.get_mut(&range)
    }

    pub(crate) fn len(&self) -> usize {
        self.slots.len()
    }

    pub(crate) fn contains(&self, range: RangeId) -> bool {
        self.slots.contains_key(&range)
    }

    /// Adds a group, which gets attention at once.
    pub(crate) fn insert(&mut self, range: RangeId, slot: Slot) {
        self.slots.insert(range, slot);
        self.touch(range);
    }

    pub(crate) fn remove(&mut self, range: RangeId) -> Option<Slot> {
        self.awake.remove(&range);
        self.slots.remove(&range)
    }

    /// The ranges, in order.
    pub(crate) fn ranges(&self) -> Vec<RangeId> {
        self.slots.keys().copied().collect()
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (RangeId, &Slot)> {
        self.slots.iter().map(|(range, slot)| (*range, slot))
    }

    /// Marks a group as active: it may have work, and gets ticks.
    pub(crate) fn touch(&mut self, range: RangeId) {
        self.dirty.insert(range);
        if self.slots.get(&range).is_some_and(|slot| !slot.group.is_hibernating()) {
            self.awake.insert(range);
        }
    }

    /// Lets the next round look at a group.
    pub(crate) fn look_at(&mut self, range: RangeId) {
        self.dirty.insert(range);
    }

    /// Ends the ticks of a group.
    pub(crate) fn let_sleep(&mut self, range: RangeId) {
        self.awake.remove(&range);
    }

    /// Notes that a group has new proposals or reads.
    pub(crate) fn ask(&mut self, range: RangeId) {
        self.asked.insert(range);
    }

    /// The groups that get ticks.
    pub(crate) fn awake(&self) -> &BTreeSet<RangeId> {
        &self.awake
    }

    /// Takes a group that the next round must look at.
    pub(crate) fn pop_dirty(&mut self) -> Option<RangeId> {
        self.dirty.pop_first()
    }

    /// Takes a group with new proposals or reads.
    pub(crate) fn pop_asked(&mut self) -> Option<RangeId> {
        self.asked.pop_first()
    }
}

/// Ranges of which this node has no working replica, although it has or had something of one.
#[derive(Default)]
pub(crate) struct Absent {
    /// The applier is creating an empty replica.
    pub(crate) creating: BTreeSet<RangeId>,
    /// A candidate has first asked for the vote of the missing replica at this tick.
    pub(crate) wanted: BTreeMap<RangeId, u64>,
    /// The latest of those requests. It is answered if a split makes the replica.
    pub(crate) early_votes: BTreeMap<RangeId, RaftEnvelope>,
    /// The applier is removing the replica with this id.
    pub(crate) destroying: BTreeMap<RangeId, ReplicaId>,
    /// The replica with this id is damaged and takes no part any more.
    pub(crate) damaged: BTreeMap<RangeId, ReplicaId>,
    /// This node was given meta's state machine, so a leader may add it to that group.
    pub(crate) has_machine: bool,
}

impl Absent {
    /// True if messages for the range must be ignored.
    pub(crate) fn is_deaf(&self, range: RangeId) -> bool {
        self.destroying.contains_key(&range) || self.damaged.contains_key(&range)
    }

    pub(crate) fn contains(&self, range: RangeId) -> bool {
        self.is_deaf(range) || self.creating.contains(&range)
    }
}
