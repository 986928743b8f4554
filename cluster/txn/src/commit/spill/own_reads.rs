//! A statement does not see its own writes after they have spilled either, and still knows which rows it has written.

use crate::txn::Txn;
use crate::view_scope::ViewScope;
use base::api::ReadAt;
use base::api::local::LockMode;
use base::api::lock::{LockRequest, LockStrength, LockWait};
use base::api::spill::WriteStamp;
use base::{BoxFuture, Key, KvResult, Timestamp};
use std::sync::Arc;

impl Txn {
    /// What a request has to say so that it reads a snapshot as the statement sees it.
    pub fn read_at(&self, ts: Timestamp) -> ReadAt {
        let own = self.spilled_horizon().filter(|_| !self.reads_newest());
        match own.or(self.reads_before.as_deref().copied()) {
            Some(sequence) => ReadAt::Before { ts, sequence },
            None => ReadAt::Snapshot(ts),
        }
    }

    /// Whether the newest version under a key is one that this transaction has put there.
    pub async fn has_written(&mut self, key: &Key) -> KvResult<bool> {
        if let Some(slot) = self.buffer.get(key) {
            return Ok(slot.change.value().is_some());
        }
        if !self.spilled.as_ref().is_some_and(|own| own.cover.contains(key)) {
            return Ok(false);
        }

        // Only the range knows its intents: the key is read with and without them.
        let mut txn = ViewScope::latest(self).await?;
        let newest = txn.get_one(key).await?;
        let before = txn.reads_before.replace(Arc::new(0));
        let committed = txn.get_one(key).await;
        txn.reads_before = before;
        Ok(newest.is_some() && newest != committed?)
    }

    /// The statement's horizon, if writes beyond it have spilled.
    fn spilled_horizon(&self) -> Option<u64> {
        let spilled = self.spilled.as_ref()?;
        self.buffer.horizon().filter(|horizon| spilled.newest >= *horizon)
    }

    /// Notes what a range has told of own intents when it locked these keys.
    pub(crate) fn note_stamps(&mut self, keys: &[Key], stamps: &[(Key, WriteStamp)]) {
        if self.spilled_horizon().is_some() {
            let unwritten = keys.iter().map(|key| (key.clone(), WriteStamp::default()));
            for (key, stamp) in unwritten.chain(stamps.iter().cloned()) {
                self.buffer.note_stamp(key, stamp);
            }
        }
    }

    /// Makes [`Txn::is_hidden`] right for rows that the statement has locked to write them, if there was a spill since.
    /// `None` if it is right already.
    pub fn recall(
        &mut self,
        keys: &mut dyn Iterator<Item = Key>,
    ) -> Option<BoxFuture<'_, KvResult<()>>> {
        self.spilled_horizon()?;
        let cover = &self.spilled.as_ref()?.cover;

        // A spill takes the locks of its keys with it. So a lock that has found no own intent still proves that there is none.
        let is_unwritten =
            |key: &Key| self.locks.get(key).is_some_and(|held| held.observed > Timestamp::ZERO);
        let is_unknown =
            |key: &Key| cover.contains(key) && !self.buffer.knows_stamp(key) && !is_unwritten(key);
        let keys: Vec<Key> = keys.filter(is_unknown).collect();
        if keys.is_empty() {
            return None;
        }

        let (strength, wait) = (LockStrength::NoKeyExclusive, LockWait::Block);
        let request = LockRequest::new(keys, LockMode::rows(strength), wait);
        Some(Box::pin(async move { self.send_lock(request).await.map(drop) }))
    }
}
