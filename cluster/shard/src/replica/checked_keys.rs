//! The trace of key checks, which store nothing under their rows (`docs/design/transactions.md#lost-locks`).
//!
//! **After a key check, its slot or the replica's floor is at or above the `since` of each lock that was granted before.**
//! Keys share slots, so the trace only counts against a lock that was lost.

use crate::command::KeyChecks;
use crate::replica::Replica;
use crate::replica::key_slots::KeySlots;
use base::Timestamp;
use base::api::{Write, WriteCondition};
use base::zoo::Bug;
use std::sync::atomic::Ordering;

/// For the keys of each hash, the newest timestamp that their range had seen at a check.
pub(crate) type CheckedKeys = KeySlots<65_536>;

/// FNV-1a, folded. Logs have the result, so it must never change.
fn slot(key: &[u8]) -> u16 {
    let step = |hash: u32, byte: &u8| (hash ^ u32::from(*byte)).wrapping_mul(0x0100_0193);
    let hash = key.iter().fold(0x811c_9dc5, step);
    (hash >> 16 ^ hash) as u16
}

impl Replica {
    /// The caller leads, and holds the key's latch.
    pub(crate) fn note_key_check(&self, key: &[u8]) {
        self.raise_slot(slot(key), self.seen().max(self.safe_point()));
    }

    /// What the command of these writes tells the other replicas.
    pub(crate) fn trace_of<'a>(&self, writes: impl IntoIterator<Item = &'a Write>) -> KeyChecks {
        let checks = writes.into_iter().filter(|write| write.condition == WriteCondition::Present);
        let slots: Vec<u16> = checks.map(|write| slot(&write.key)).collect();
        if slots.is_empty() || Bug::KeyChecksNotReplicated.is_planted() {
            return KeyChecks::default();
        }
        KeyChecks { seen: self.seen().max(self.safe_point()), slots }
    }

    /// Called for each applied command.
    pub(super) fn follow_key_checks(&self, checks: &KeyChecks) {
        checks.slots.iter().for_each(|slot| self.raise_slot(*slot, checks.seen));
    }

    /// Any key may have been checked up to this timestamp.
    pub(super) fn miss_key_checks(&self, ts: Timestamp) {
        if !Bug::MissedKeyChecksIgnored.is_planted() {
            self.checks_floor.fetch_max(ts.0, Ordering::AcqRel);
        }
    }

    pub(crate) fn may_have_key_check(&self, key: &[u8], since: Timestamp) -> bool {
        let noted = self.env.checked_keys.at(slot(key).into()).load(Ordering::Acquire);
        noted.max(self.checks_floor.load(Ordering::Acquire)) >= since.0
    }

    fn raise_slot(&self, slot: u16, seen: Timestamp) {
        self.env.checked_keys.at(slot.into()).fetch_max(seen.0, Ordering::AcqRel);
    }
}
