//! The trace of key checks, which store nothing under their rows (`docs/design/transactions.md#lost-locks`).
//!
//! **A key check that this node has evaluated after a lock was granted has left a slot at or above that lock's `since`.**
//! Keys share slots, so the trace only counts against a lock that was lost.

use crate::replica::Replica;
use crate::replica::key_slots::KeySlots;
use base::Timestamp;
use std::sync::atomic::Ordering;

/// For the keys of each hash, the newest timestamp that their range had seen at a check.
pub(crate) type CheckedKeys = KeySlots<65_536>;

impl Replica {
    /// The caller leads, and holds the key's latch.
    pub(crate) fn note_key_check(&self, key: &[u8]) {
        let seen = self.seen().max(self.safe_point());
        self.env.checked_keys.of(key).fetch_max(seen.0, Ordering::AcqRel);
    }

    pub(crate) fn may_have_key_check(&self, key: &[u8], since: Timestamp) -> bool {
        self.env.checked_keys.of(key).load(Ordering::Acquire) >= since.0
    }
}
