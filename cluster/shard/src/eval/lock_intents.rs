//! The intents that a request for row locks meets (`docs/design/transactions.md#intents-as-locks`).
//!
//! **A write of another transaction is passed only as a read would pass it**: after that transaction was made to
//! commit above a fresh timestamp. So the answer misses no acknowledged commit.

use super::key_checks;
use crate::call::{Call, View};
use crate::conflict::group::Alive;
use crate::conflict::{Conflicts, IntentVisibility, Purpose};
use crate::locks::wait::Taken;
use base::api::WriteOp;
use base::api::local::LockMode;
use base::api::lock::{LockStrength, LockWait};
use base::api::spill::WriteStamp;
use base::{Key, KvError, KvResult, Timestamp, TxnId};
use storage::mvcc::{self, Intent};

/// The parts of the intents under some keys, each list sorted by key.
#[derive(Default)]
pub(super) struct FoundIntents {
    pub(super) own: Vec<(Key, Intent)>,
    /// Those of announced commits, with their timestamps. They count as versions.
    pub(super) committed: Vec<(Key, Intent, Timestamp)>,
    /// The request has to wait for the end of their transactions.
    pub(super) blocking: Vec<(Key, Intent)>,
    /// They are no obstacle unless they are committed: compatible updates, and inserts for a request that wants rows.
    passable: Vec<(Key, Intent)>,
}

impl FoundIntents {
    /// The own or committed intent under a key, with its timestamp. An own one has none yet.
    pub(super) fn newest(&self, key: &Key) -> Option<(&Intent, Timestamp)> {
        if let Ok(at) = self.own.binary_search_by(|(known, _)| known.cmp(key)) {
            return Some((&self.own[at].1, Timestamp::ZERO));
        }
        let at = self.committed.binary_search_by(|(known, ..)| known.cmp(key)).ok()?;
        Some((&self.committed[at].1, self.committed[at].2))
    }

    /// When the own writes were made. The intents of an ordinary commit do not say.
    pub(super) fn stamps(&self) -> Vec<(Key, WriteStamp)> {
        let written =
            self.own.iter().filter(|(_, own)| own.op != WriteOp::Check && own.stamp().sequence > 0);
        written.map(|(key, own)| (key.clone(), own.stamp())).collect()
    }

    /// True if only the ordinary commit of this transaction is in the way of a foreign key check. Its row locks are
    /// compatible, or the request would not have got its own.
    pub(super) fn is_compatible_commit(&self, txn: TxnId, strength: LockStrength) -> bool {
        let mut parts = self.blocking.iter().filter(|(_, part)| part.anchor.txn == txn);
        strength == LockStrength::KeyShared
            && parts.all(|(_, part)| !part.has_strength() && part.op != WriteOp::Delete)
    }

    pub(super) fn is_clear(&self) -> bool {
        self.blocking.is_empty() && self.passable.is_empty()
    }
}

/// What one request has learned about the intents of others.
pub(super) struct IntentCheck<'a> {
    call: &'a Call,
    mode: LockMode,
    conflicts: Conflicts,
    /// Transactions that were found uncommitted.
    passed: Vec<TxnId>,
}

impl<'a> IntentCheck<'a> {
    pub(super) fn new(call: &'a Call, mode: LockMode) -> IntentCheck<'a> {
        IntentCheck { call, mode, conflicts: Conflicts::default(), passed: Vec::new() }
    }

    pub(super) fn find(&self, view: &View, keys: &[Key]) -> KvResult<FoundIntents> {
        let mut found = self.find_ordinary(view, keys)?;
        if self.mode.strength == LockStrength::Exclusive {
            found.blocking.extend(key_checks::foreign(self.call, &view.snapshot, keys)?);
            found.blocking.sort_by(|a, b| a.0.cmp(&b.0));
        }
        Ok(found)
    }

    fn find_ordinary(&self, view: &View, keys: &[Key]) -> KvResult<FoundIntents> {
        // The leader counts the intents of its range, so most requests need not search for them.
        let mut found = FoundIntents::default();
        if view.is_free_of_intents {
            return Ok(found);
        }
        let mut sorted: smallvec::SmallVec<&Key, 8> = keys.iter().collect();
        sorted.sort_unstable();
        sorted.dedup();

        for (intent, key) in mvcc::intents_of(&view.snapshot, &sorted)?.into_iter().zip(sorted) {
            let env = &self.call.replica.env;
            let recorded = intent.as_ref().and_then(|intent| env.commits.commit_of(intent));
            for part in intent.iter().flat_map(Intent::parts) {
                if self.call.txn == Some(part.anchor.txn) {
                    found.own.push((key.clone(), part));
                } else if let Some(ts) = recorded.or_else(|| env.announced.commit_of(&part)) {
                    found.committed.push((key.clone(), part, ts));
                } else if self.is_blocking(view, key, &part)? {
                    found.blocking.push((key.clone(), part));
                } else if part.op != WriteOp::Check && !self.passed.contains(&part.anchor.txn) {
                    found.passable.push((key.clone(), part));
                }
            }
        }
        Ok(found)
    }

    fn is_blocking(&self, view: &View, key: &Key, part: &Intent) -> KvResult<bool> {
        let may_be_absent = self.mode.rows_only && part.has_strength();
        Ok(part.strength().conflicts_with(self.mode.strength)
            && (!may_be_absent || has_row(view, key)?))
    }

    /// Resolves the intents of transactions that have ended. Returns those that the request has to wait for, in the
    /// order of their keys.
    pub(super) async fn ask(&mut self, found: &mut FoundIntents) -> KvResult<Vec<Alive>> {
        self.pass(found).await?;
        let asked = self.conflicts.ask(self.call, found.blocking.clone(), Purpose::Write).await;

        // The next ones in the queues would ask the same, one after the other, and each wait through the outage.
        if let Err(outage @ (KvError::Unavailable(_) | KvError::RecordUnavailable { .. })) = &asked
        {
            let queues = found.blocking.iter().flat_map(|(key, part)| {
                let slot = |is_key_shared| queue_slot(key, part.anchor.txn, is_key_shared);
                [key.clone(), slot(false), slot(true)]
            });
            self.call.replica.locks().send_away(&queues.collect::<Vec<_>>(), outage);
        }
        asked
    }

    /// Pushes the transactions of the passable intents. Those that may have committed become blocking.
    async fn pass(&mut self, found: &mut FoundIntents) -> KvResult<()> {
        if found.passable.is_empty() {
            return Ok(());
        }
        let now = self.call.replica.env.oracle.now().await?;
        self.conflicts.ask(self.call, found.passable.clone(), Purpose::Read(now)).await?;

        for (key, part) in found.passable.drain(..) {
            let txn = part.anchor.txn;
            if self.conflicts.meaning(txn, Timestamp::ZERO, now, None) != IntentVisibility::Ignore {
                found.blocking.push((key, part));
            } else if !self.passed.contains(&txn) {
                self.passed.push(txn);
            }
        }
        found.blocking.sort_by(|a, b| a.0.cmp(&b.0));
        Ok(())
    }

    /// Waits until a transaction's intent is out of the way. Requests leave in the order of their arrival. But one whose
    /// transaction has a lock there already does not queue: the others may be waiting for that lock.
    /// The next request leaves when the result is dropped.
    pub(super) async fn wait(
        self,
        term: u64,
        owner: &Alive,
        found: &FoundIntents,
    ) -> KvResult<Taken> {
        let key = &owner.key;
        let (call, txn) = (&self.call.for_one_wait(), self.call.require_txn()?);
        let IntentCheck { mode, conflicts, passed, .. } = self;
        let mut check = IntentCheck { call, mode, conflicts, passed };
        let is_holder = found.own.iter().any(|(own, _)| own == key)
            || call.replica.locks().strength_of(key, txn).is_some();

        let mut turn = Taken::new(call, txn);
        if !is_holder {
            let slot = queue_slot(key, owner.txn, mode.strength == LockStrength::KeyShared);
            match turn.lock(call, &slot, LockStrength::Exclusive, LockWait::Block).await {
                Err(KvError::LockNotAvailable { .. }) => {
                    return Err(KvError::LockNotAvailable { key: key.clone() });
                }
                queued => queued?,
            };
        }

        loop {
            let view = call.pin(term).await?;
            let mut found = check.find(&view, std::slice::from_ref(key))?;
            drop(view);
            let running = check.ask(&mut found).await?;
            let Some(alive) = running.into_iter().find(|alive| alive.txn == owner.txn) else {
                return Ok(turn);
            };

            call.replica.locks().touch(txn, call.now());
            check.pause(alive).await?;
        }
    }

    /// Waits a moment for the intents of a transaction. A wait that takes too long is a lock timeout.
    pub(super) async fn pause(&mut self, alive: Alive) -> KvResult<()> {
        let key = alive.key.clone();
        match self.conflicts.wait(self.call, alive).await {
            Err(KvError::Unavailable(_)) => Err(KvError::LockNotAvailable { key }),
            waited => waited,
        }
    }
}

/// True if the newest committed version under the key is a row.
pub(super) fn has_row(view: &View, key: &Key) -> KvResult<bool> {
    Ok(mvcc::newest(&view.snapshot, key)?.is_some_and(|newest| newest.value.is_some()))
}

/// The key under which requests queue in the lock table for one part of a row's intent. Foreign key checks queue apart,
/// as a return to a savepoint may let them pass. No row key begins with 0xff.
fn queue_slot(key: &Key, owner: TxnId, is_key_shared: bool) -> Key {
    [&[0xff, u8::from(is_key_shared)][..], &base::codec::to_message(&owner)[..], &key[..]]
        .concat()
        .into()
}
