//! SKIP LOCKED under a LIMIT: one request locks the first free rows among some candidates.
//!
//! **Candidates are tried in order, and no lock stays beyond the limit.** A repeated request may find other rows free than
//! the first one did, so after an unknown outcome all candidates are released.

use crate::meta_client::mismatch;
use crate::sender::{Attempt, Failed, SendOptions};
use crate::shortcuts::Shortcut;
use crate::txn::{Isolation, Txn, TxnLocked};
use base::api::local::LockMode;
use base::api::lock::{LockRequest, LockStrength, LockWait, LockedValue};
use base::api::{RangeOp, RangeResponse};
use base::codec::Since;
use base::zoo::Bug;
use base::{BoxFuture, Key, KvError, KvResult};

impl Txn {
    #[inline(never)]
    pub(crate) fn lock_first_rows(
        &mut self,
        mut keys: Vec<Key>,
        mode: LockMode,
        limit: usize,
    ) -> BoxFuture<'_, KvResult<Vec<TxnLocked>>> {
        Box::pin(async move {
            let route = keys.first().and_then(|key| self.core.router.cached(key));
            let Some(route) = route.filter(|_| self.can_limit_locks(mode)) else {
                return Ok(Vec::new());
            };
            let is_plain = |key: &&Key| route.descriptor.contains(key) && self.is_untouched(key);
            keys.truncate(keys.iter().take_while(is_plain).count());
            if keys.len() <= limit {
                return Ok(Vec::new());
            }

            self.core.prefetch_commit_ids();
            let id = self.ensure_id().await?;
            self.count_as_running(id);
            let leased = self.enter_tables(keys.iter());
            self.revoke_leases(leased).await?;
            self.locks.suspect(keys.iter().cloned());

            let mut is_repeated = false;
            let make = |attempt| {
                is_repeated |= attempt == Attempt::Retry;
                let request = LockRequest::new(keys.clone(), mode, LockWait::Skip);
                RangeOp::Lock(LockRequest { limit: Since(limit as u32), ..request })
            };
            let sent = match self
                .core
                .send(route, SendOptions::new(Some(id), self.lock_wait()), make)
                .await
            {
                Ok(sent) if !is_repeated || Bug::RepeatedLimitKeepsLocks.is_planted() => sent,
                Err(Failed::Error { error: KvError::Cancelled, .. }) => {
                    return Err(KvError::TxnAborted { txn: id });
                }
                Err(Failed::Error { error, .. }) => return Err(error),
                _ => {
                    let undone = self.locks.undo_to(self.locks.mark());
                    self.give_back(undone).await;
                    return Ok(Vec::new());
                }
            };

            let RangeResponse::Lock(response) = sent.response else {
                return Err(mismatch("a locking read"));
            };
            self.touched.add(sent.range, sent.node);
            self.note_range(id, &sent.spans);
            keys.iter().for_each(|key| self.locks.settle(key));
            self.note_locks(&keys, &response.values, mode.strength, response.since, false);
            keys.iter()
                .zip(response.values)
                .map(|(key, found)| self.answer_candidate(key, found))
                .collect()
        })
    }

    /// At a higher isolation level, a deleted candidate is an error.
    fn can_limit_locks(&mut self, mode: LockMode) -> bool {
        self.isolation == Isolation::ReadCommitted
            && mode.strength != LockStrength::KeyShared
            && self.try_prepare_view().is_some()
            && self.allows(Shortcut::LockingRead)
    }

    fn answer_candidate(&self, key: &Key, found: LockedValue) -> KvResult<TxnLocked> {
        let LockedValue::Held { value, observed } = found else { return Ok(TxnLocked::Skipped) };
        Ok(TxnLocked::Held {
            value: value.map(|value| value.0),
            changed: self.has_changed(key, observed)?,
        })
    }
}
