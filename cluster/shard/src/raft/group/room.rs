//! Keeps a follower from filling its disk (`docs/design/replication.md#unhealthy-disks`).
//!
//! To Raft, the entries that it refuses are lost messages. So safety does not depend on this.

use crate::raft::raft_loop::RaftLoop;
use base::zoo::Bug;
use base::{NodeId, RangeId};
use std::collections::BTreeSet;
use storage::Room;

impl RaftLoop {
    /// False if the replica leaves a leader's entries to the others. `lags`: more committed ones follow them.
    pub(crate) fn has_room_for_entries(&self, range: RangeId, lags: bool) -> bool {
        if range == RangeId::META
            || self.engine.check_room(Room::Log).is_ok()
            || Bug::FullFollowerGrows.is_planted()
        {
            return true;
        }

        // Deletes need a majority too. But a long backlog would take the last bytes, and the node would end.
        self.is_needed(range) && (!lags || self.engine.check_room(Room::CleanUp).is_ok())
    }

    /// True unless the other voters that have room are a majority.
    fn is_needed(&self, range: RangeId) -> bool {
        let Some(slot) = self.groups.get(range) else { return false };
        let with_room = self.core.nodes_with_room.lock();
        let counts = |node: NodeId| with_room.contains(&node) && !self.peers.is_lost(node);

        let needs_it = |voters: &BTreeSet<u64>| {
            let others = voters.iter().filter(|voter| slot.node_of(**voter).is_some_and(counts));
            voters.contains(&slot.shared.replica.0) && 2 * others.count() <= voters.len()
        };
        let members = slot.group.membership();
        needs_it(&members.voters) || needs_it(&members.outgoing)
    }
}
