//! Upper bounds for the newest version of each key, so that a write without a condition need not read.
//!
//! **No version lies above both its key's slot and its replica's floor.** A command raises the slots before it is
//! proposed, under its latches. Versions of any other origin raise the floor.

use crate::command::proposal::Plan;
use crate::replica::Replica;
use crate::replica::key_slots::KeySlots;
use base::Timestamp;
use std::sync::atomic::Ordering;

/// The highest timestamp written under the keys of each hash, in all ranges that the node leads.
pub(crate) type WriteSlots = KeySlots<16_384>;

impl Replica {
    /// Notes the versions of a command that is about to be proposed.
    pub(crate) fn note_versions(&self, plan: &Plan) {
        for key in plan.effects.version_keys() {
            self.env.write_slots.of(key).fetch_max(plan.max_ts.0, Ordering::AcqRel);
        }
        if plan.trigger.is_some() {
            self.versions_floor.fetch_max(plan.max_ts.0, Ordering::AcqRel);
        }
    }

    /// Records that other leaders or ranges may have written any key up to this timestamp.
    pub(crate) fn inherit_versions(&self, ts: Timestamp) {
        self.versions_floor.fetch_max(ts.0, Ordering::AcqRel);
        self.saw(ts);
    }

    /// No version of the key is newer. The caller leads, and holds its latch.
    pub(crate) fn version_bound(&self, key: &[u8]) -> Timestamp {
        let slot = self.env.write_slots.of(key).load(Ordering::Acquire);
        Timestamp(slot.max(self.versions_floor.load(Ordering::Acquire))).min(self.seen())
    }
}
