//! Transaction ids. Meta allocates them in blocks, so that most transactions need no request for
//! one.

use crate::backoff::{Backoff, within};
use crate::client::TxnEnv;
use crate::meta_client::{MetaClient, mismatch};
use base::meta_api::{IdKind, MetaRequest, MetaResponse};
use base::{BoxFuture, KvError, KvResult, TxnId};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::SeqCst};

/// The ids that this process may still use.
pub(crate) struct TxnIds {
    meta: Arc<MetaClient>,
    block_size: u64,
    /// The rest of the block. Both only grow.
    next: AtomicU64,
    end: AtomicU64,
    /// Held while a caller fetches the next block, so that only one does.
    refill: futures::lock::Mutex<()>,
}

impl TxnIds {
    pub(crate) fn new(meta: Arc<MetaClient>, block_size: u64) -> TxnIds {
        TxnIds { meta, block_size, next: 0.into(), end: 0.into(), refill: Default::default() }
    }

    /// [`TxnIds::next`], unless a block has to be fetched.
    pub(crate) fn try_next(&self, env: &TxnEnv) -> Option<TxnId> {
        let advance = |next| (next < self.end.load(SeqCst)).then_some(next + 1);
        let unique = self.next.try_update(SeqCst, SeqCst, advance).ok()?;
        Some(TxnId::new(env.transport.local_node(), unique))
    }

    /// Returns an id that no other transaction has.
    pub(crate) async fn next(&self, env: &TxnEnv) -> KvResult<TxnId> {
        loop {
            if let Some(id) = self.try_next(env) {
                return Ok(id);
            }

            // One caller fetches a block. The others wait for it instead of fetching one each. That time
            // counts towards their own limit: otherwise an outage would last for each of them in turn.
            let mut backoff = Backoff::since(env.clock.now());
            let silent = || KvError::Unavailable("meta does not answer".into());

            // The lock is not fair: later callers may pass this one again and again.
            let refill = within(&*env.clock, env.config.outage, Box::pin(self.refill.lock())).await;
            let _refill = refill.ok_or_else(silent)?;

            // Another caller may have fetched a block while this one waited.
            if self.next.load(SeqCst) >= self.end.load(SeqCst) {
                backoff.wait(env, true, &silent()).await?;
                let first = allocate(&self.meta, backoff, IdKind::Txn, self.block_size).await?;
                // In the other order the ids between the blocks would be free for a moment.
                self.next.store(first, SeqCst);
                self.end.store(first + self.block_size, SeqCst);
            }
        }
    }
}

/// Allocates consecutive ids and returns the first.
#[inline(never)]
pub(crate) fn allocate(
    meta: &MetaClient,
    backoff: Backoff,
    kind: IdKind,
    count: u64,
) -> BoxFuture<'_, KvResult<u64>> {
    Box::pin(async move {
        match meta.call_with(backoff, MetaRequest::AllocateIds { kind, count }).await? {
            MetaResponse::Ids { first } => Ok(first),
            _ => Err(mismatch("an allocation of ids")),
        }
    })
}
