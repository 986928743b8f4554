//! Transaction ids. Meta allocates them in blocks, so that most transactions need no request for
//! one.

use crate::backoff::{Backoff, within};
use crate::client::TxnEnv;
use crate::meta_client::{MetaClient, mismatch};
use base::meta_api::{IdKind, MetaRequest, MetaResponse};
use base::{BoxFuture, KvError, KvResult, TxnId};
use parking_lot::Mutex;
use std::ops::Range;
use std::sync::Arc;

/// The ids that this process may still use.
pub(crate) struct TxnIds {
    meta: Arc<MetaClient>,
    block_size: u64,
    block: Mutex<Range<u64>>,
    /// Held while a caller fetches the next block, so that only one does.
    refill: futures::lock::Mutex<()>,
}

impl TxnIds {
    pub(crate) fn new(meta: Arc<MetaClient>, block_size: u64) -> TxnIds {
        TxnIds { meta, block_size, block: Mutex::new(0..0), refill: Default::default() }
    }

    /// Returns an id that no other transaction has.
    pub(crate) async fn next(&self, env: &TxnEnv) -> KvResult<TxnId> {
        loop {
            if let Some(unique) = self.block.lock().next() {
                return Ok(TxnId::new(env.transport.local_node(), unique));
            }

            // One caller fetches a block. The others wait for it instead of fetching one each. That time
            // counts towards their own limit: otherwise an outage would last for each of them in turn.
            let mut backoff = Backoff::since(env.clock.now());
            let silent = || KvError::Unavailable("meta does not answer".into());

            // The lock is not fair: later callers may pass this one again and again.
            let refill = within(&*env.clock, env.config.outage, Box::pin(self.refill.lock())).await;
            let _refill = refill.ok_or_else(silent)?;

            // Another caller may have fetched a block while this one waited.
            if self.block.lock().is_empty() {
                backoff.wait(env, true, &silent()).await?;
                let first = allocate(&self.meta, backoff, IdKind::Txn, self.block_size).await?;
                *self.block.lock() = first..first + self.block_size;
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
