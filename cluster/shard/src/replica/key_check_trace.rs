//! The trace of key checks, by which a leader of the previous release judges an exclusive lock that was lost. Such a leader
//! may follow this one until [`Version::RECLAIMED_LOCKS`] is active.

use crate::command::KeyChecks;
use crate::replica::Replica;
use base::Version;
use base::api::Write;

/// FNV-1a, folded, as that release has it.
fn slot(key: &[u8]) -> u16 {
    let step = |hash: u32, byte: &u8| (hash ^ u32::from(*byte)).wrapping_mul(0x0100_0193);
    let hash = key.iter().fold(0x811c_9dc5, step);
    (hash >> 16 ^ hash) as u16
}

impl Replica {
    /// What the command of these writes tells the other replicas.
    pub(crate) fn trace_of<'a>(&self, writes: impl IntoIterator<Item = &'a Write>) -> KeyChecks {
        if self.env.peers.active_version() >= Version::RECLAIMED_LOCKS {
            return KeyChecks::default();
        }
        let checks = writes.into_iter().filter(|write| write.is_key_check());
        let slots: Vec<u16> = checks.map(|write| slot(&write.key)).collect();
        if slots.is_empty() {
            return KeyChecks::default();
        }
        KeyChecks { seen: self.seen().max(self.safe_point()), slots }
    }
}
