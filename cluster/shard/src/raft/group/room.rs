//! Keeps a follower from filling its disk (`docs/design/replication.md#unhealthy-disks`).
//!
//! To Raft, the entries that it refuses are lost messages. So safety does not depend on this.

use crate::raft::raft_loop::RaftLoop;
use base::zoo::Bug;
use base::{NodeId, RangeId};
use std::collections::BTreeSet;
use storage::Room;

/// After a commit has waited for it, a follower takes messages of at most this size for so many election timeouts.
const SMALL_BYTES: usize = 64 << 10;
const HELP_TIMEOUTS: u64 = 60;

/// The entries of a leader's message.
#[derive(Clone, Copy)]
pub(crate) struct Offer {
    pub(crate) last: u64,
    pub(crate) commit: u64,
    pub(crate) bytes: usize,
}

/// What a follower without room has seen of the others' progress.
#[derive(Default)]
pub(super) struct Refusals {
    /// An entry that it has refused before its commit, and the tick.
    awaited: Option<(u64, u64)>,
    helps_until: u64,
}

impl Refusals {
    /// True if the others do not commit without it. One of them may have room, and still lag or be cut off.
    fn is_awaited(&mut self, offer: Offer, ticks: u64, timeout: u64) -> bool {
        if offer.last <= offer.commit {
            return false;
        }
        match self.awaited.filter(|(index, _)| *index > offer.commit) {
            Some((_, since)) if ticks >= since + timeout / 2 => {
                self.helps_until = ticks + HELP_TIMEOUTS * timeout;
                return true;
            }
            Some(_) => {}
            None => self.awaited = Some((offer.last, ticks)),
        }
        ticks < self.helps_until && offer.bytes <= SMALL_BYTES
    }
}

impl RaftLoop {
    /// False if the replica leaves these entries to the others.
    pub(crate) fn has_room_for_entries(&mut self, range: RangeId, offer: Offer) -> bool {
        if range == RangeId::META
            || self.engine.check_room(Room::Log).is_ok()
            || Bug::FullFollowerGrows.is_planted()
        {
            return true;
        }

        // Deletes need a majority too. But a long backlog would take the last bytes, and the node would end.
        let has_last_reserve = self.engine.check_room(Room::CleanUp).is_ok();
        if self.is_needed(range) {
            return has_last_reserve || offer.last >= offer.commit;
        }

        let (ticks, timeout) = (self.ticks, self.config.election_ticks as u64);
        let Some(slot) = self.groups.get_mut(range) else { return false };
        has_last_reserve && slot.refusals.is_awaited(offer, ticks, timeout)
    }

    /// True unless the other voters that have room are a majority.
    fn is_needed(&self, range: RangeId) -> bool {
        let Some(slot) = self.groups.get(range) else { return false };

        // After a start the whole backlog is offered before meta has told of the others.
        let Some(with_room) = &*self.core.nodes_with_room.lock() else { return false };
        let counts = |node: NodeId| with_room.contains(&node) && !self.peers.is_lost(node);

        let needs_it = |voters: &BTreeSet<u64>| {
            let others = voters.iter().filter(|voter| slot.node_of(**voter).is_some_and(counts));
            voters.contains(&slot.shared.replica.0) && 2 * others.count() <= voters.len()
        };
        let members = slot.group.membership();
        needs_it(&members.voters) || needs_it(&members.outgoing)
    }
}
