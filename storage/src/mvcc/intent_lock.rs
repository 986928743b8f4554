//! Intents as row locks (`docs/decisions/0046-intents-keep-their-strength.md`).
//!
//! A key has one intent, but transactions with compatible locks may each have a *part* in it. **At most one part
//! writes, and it is the intent's owner.** So readers need not know of the others.

use super::locks::Intent;
use base::api::lock::LockStrength;
use base::api::{TxnAnchor, WriteOp};
use base::codec::Since;
use base::{Timestamp, TxnId};
use bincode::{Decode, Encode};

/// The row lock that an intent stands for.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct IntentLock {
    strength: LockStrength,
    sharers: Vec<Sharer>,
}

/// A transaction that has checked the row beside the intent's owner.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
struct Sharer {
    anchor: TxnAnchor,
    ts: Timestamp,
    strength: LockStrength,
}

impl IntentLock {
    pub(super) fn is_shared(&self) -> bool {
        !self.sharers.is_empty()
    }
}

impl Intent {
    /// An intent that records no lock, and so keeps all others out.
    pub fn new(anchor: TxnAnchor, ts: Timestamp, op: WriteOp) -> Intent {
        Intent { anchor, ts, lock: Since(None), op }
    }

    /// The owner's part alone, as a lock of this strength.
    pub fn with_strength(self, strength: LockStrength) -> Intent {
        Intent { lock: Since(Some(IntentLock { strength, sharers: Vec::new() })), ..self }
    }

    /// False for the intents of an ordinary commit, which are gone in a moment.
    pub fn has_strength(&self) -> bool {
        self.lock.0.is_some()
    }

    /// The strength of the owner's lock.
    pub fn strength(&self) -> LockStrength {
        self.lock.0.as_ref().map_or(LockStrength::Exclusive, |lock| lock.strength)
    }

    /// The part of each transaction as an intent of its own, the owner's first.
    pub fn parts(&self) -> impl Iterator<Item = Intent> + use<> {
        let mut owner = self.clone();
        let sharers = owner.lock.0.as_mut().map(|lock| std::mem::take(&mut lock.sharers));
        let part = |Sharer { anchor, ts, strength }| {
            Intent::new(anchor, ts, WriteOp::Check).with_strength(strength)
        };
        std::iter::once(owner).chain(sharers.into_iter().flatten().map(part))
    }

    /// The part of one transaction.
    pub fn part_of(&self, txn: TxnId) -> Option<Intent> {
        self.parts().find(|part| part.anchor.txn == txn)
    }

    /// What is left without a transaction's part.
    pub fn without(&self, txn: TxnId) -> Option<Intent> {
        self.parts().filter(|part| part.anchor.txn != txn).reduce(Intent::join)
    }

    /// Adds a part that is compatible with the others, or replaces that of its transaction.
    pub fn with(&self, part: Intent) -> Intent {
        match self.without(part.anchor.txn) {
            Some(others) if part.op == WriteOp::Check => others.join(part),
            Some(others) => others.parts().fold(part, Intent::join),
            None => part,
        }
    }

    fn join(mut self, part: Intent) -> Intent {
        let strength = part.strength();
        assert!(
            part.op == WriteOp::Check && !strength.conflicts_with(self.strength()),
            "conflicting locks share an intent"
        );
        if let Some(lock) = &mut self.lock.0 {
            lock.sharers.push(Sharer { anchor: part.anchor, ts: part.ts, strength });
        }
        self
    }
}
