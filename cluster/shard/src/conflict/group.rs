//! Blocking intents, grouped by transaction.

use base::api::TxnAnchor;
use base::{Key, Timestamp, TxnId};
use storage::mvcc::Intent;

/// The blocking intents of one transaction.
pub(super) struct Group {
    pub(super) anchor: TxnAnchor,
    pub(super) lowest_ts: Timestamp,
    pub(super) keys: Vec<Key>,
}

/// A transaction that is still running, and the key of its intent.
pub(crate) struct Alive {
    pub(crate) txn: TxnId,
    pub(crate) key: Key,
    /// No coordinator runs it, and yet it has not ended.
    pub(crate) is_prepared: bool,
}

impl Group {
    pub(super) fn alive(self) -> Alive {
        Alive {
            txn: self.anchor.txn,
            key: self.keys.into_iter().next().unwrap_or_default(),
            is_prepared: false,
        }
    }
}

/// Groups intents by transaction, in the order in which they were found.
pub(super) fn by_txn(blocked: Vec<(Key, Intent)>) -> Vec<Group> {
    let mut groups: Vec<Group> = Vec::new();
    for (key, intent) in blocked {
        match groups.iter_mut().find(|group| group.anchor.txn == intent.anchor.txn) {
            Some(group) => {
                group.lowest_ts = group.lowest_ts.min(intent.ts);
                group.keys.push(key);
            }
            None => {
                groups.push(Group { anchor: intent.anchor, lowest_ts: intent.ts, keys: vec![key] })
            }
        }
    }
    groups
}
