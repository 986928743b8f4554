//! Looks at the locks of other transactions, and waits for them without keeping a lock.

use crate::meta_client::mismatch;
use crate::refresh::send_spans;
use crate::sender::SendOptions;
use crate::txn::Txn;
use base::api::local::LockMode;
use base::api::lock::{ListedLock, LockRequest, LockStrength, LockWait};
use base::api::{RangeOp, RangeResponse};
use base::{BoxFuture, Key, KvResult, Span};
use std::collections::BTreeSet;

impl Txn {
    /// The exclusive locks of others in sorted spans.
    pub(crate) async fn list_locks(&self, spans: Vec<Span>) -> KvResult<Vec<ListedLock>> {
        let sending = SendOptions::new(self.id, self.core.env.config.outage);
        let mut all = Vec::new();
        for answer in
            send_spans(&self.core, sending, spans, &|spans| RangeOp::ListLocks(spans)).await?
        {
            let RangeResponse::Locks(locks) = answer else {
                return Err(mismatch("a list of locks"));
            };
            all.extend(locks);
        }
        Ok(all)
    }

    /// Those of these sorted keys that another transaction may have written.
    pub(crate) async fn written_by_others(&self, keys: &[Key]) -> KvResult<BTreeSet<Key>> {
        let locks = self.list_locks(keys.iter().cloned().map(Span::point).collect()).await?;
        Ok(locks.into_iter().filter(|lock| lock.is_writer).map(|lock| lock.key).collect())
    }

    /// Waits for the transaction that is changing or deleting a row. False if there is none.
    #[inline(never)]
    pub fn await_writer(&mut self, row: Key) -> BoxFuture<'_, KvResult<bool>> {
        Box::pin(async move {
            if self.buffer.contains(&row)
                || self.written_by_others(std::slice::from_ref(&row)).await?.is_empty()
            {
                return Ok(false);
            }
            self.await_unlock(row).await.map(|()| true)
        })
    }

    /// Waits for the exclusive holder of a key, but not for its queue: a range serves this mode first.
    #[inline(never)]
    pub(crate) fn await_unlock(&mut self, key: Key) -> BoxFuture<'_, KvResult<()>> {
        Box::pin(async move {
            let mark = self.locks.mark();
            let mode = LockMode { is_lock_only: true, ..LockMode::keys(LockStrength::Shared) };
            self.send_lock(LockRequest::new(vec![key], mode, LockWait::Block)).await?;
            self.unlock_since(mark, &|_| true).await;
            Ok(())
        })
    }
}
