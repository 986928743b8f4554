//! Resolves the intents of finished transactions in all ranges.

use crate::call::near_part;
use crate::conflict::dispatch::Dispatch;
use crate::conflict::dispatch::retry::{Retry, is_transient};
use base::api::resolve::ResolveRequest;
use base::api::{RangeOp, TxnStatus};
use base::{Key, KvResult, Span, Timestamp, TxnId};
use std::collections::btree_map::Entry;

/// Most keys that are queued for a background task which resolves their intents.
const MET_MAX: usize = 16_384;

impl Dispatch {
    /// Resolves the intents of a finished transaction under these keys, which may lie in several
    /// ranges.
    pub(crate) async fn resolve(
        &self,
        txn: TxnId,
        status: TxnStatus,
        mut keys: Vec<Key>,
    ) -> KvResult<()> {
        keys.sort_unstable();
        keys.dedup();
        let make = |keys| RangeOp::Resolve(ResolveRequest { txn, status, keys, spans: Vec::new() });
        self.send_each(keys, make, |_| Ok(true)).await
    }

    /// Resolves all intents of a finished transaction in a span, range by range.
    pub(crate) async fn resolve_span(
        &self,
        txn: TxnId,
        status: TxnStatus,
        mut span: Span,
    ) -> KvResult<()> {
        let mut retry = Retry::default();
        while !span.is_empty() {
            match self.resolve_first(txn, status, &span).await {
                Ok(end) => {
                    span.start = end;

                    // After an answer the next failure gets a new series of short pauses.
                    retry = Retry::default();
                }
                Err(error) if is_transient(&error) => retry.pause(self, error).await?,
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    /// Resolves the intents in the first range of a span. Returns where the next one begins.
    async fn resolve_first(&self, txn: TxnId, status: TxnStatus, span: &Span) -> KvResult<Key> {
        let target = self.locate(&span.start).await?;

        // The span may go on in the next range.
        let part = near_part(&target.descriptor, span, false)?;
        let (keys, spans) = (Vec::new(), vec![part.clone()]);
        let body = RangeOp::Resolve(ResolveRequest { txn, status, keys, spans });
        self.attempt(&target, body).await.map(|_| part.end)
    }

    /// Other reads of this node need not ask about a committed transaction for a moment.
    pub(crate) fn remember(&self, txn: TxnId, ts: Timestamp) {
        self.env.commits.learn(txn, ts, self.env.clock.now());
    }

    /// Like [`Dispatch::resolve`], but in the background. Each transaction has at most one such
    /// task. Requests that find more of its intents add their keys to it.
    pub(crate) fn resolve_later(&self, txn: TxnId, status: TxnStatus, keys: Vec<Key>) {
        match self.env.resolving.lock().entry(txn) {
            Entry::Vacant(entry) => drop(entry.insert(keys)),
            Entry::Occupied(mut entry) => {
                // Further keys are left out. The next request that finds their intents asks again.
                if entry.get().len() < MET_MAX {
                    entry.get_mut().extend(keys);
                }
                return;
            }
        }

        let detached = self.detached();
        self.env.clock.spawn(Box::pin(async move {
            while let Some(keys) = detached.next_to_resolve(txn) {
                if let Err(error) = detached.detached().resolve(txn, status, keys).await {
                    // The next request that finds the intents asks again.
                    tracing::debug!(%txn, %error, "left intents of a finished transaction");
                    detached.env.resolving.lock().remove(&txn);
                }
            }
        }));
    }

    /// Takes the keys that were added since the last call. `None` ends the task.
    fn next_to_resolve(&self, txn: TxnId) -> Option<Vec<Key>> {
        let mut resolving = self.env.resolving.lock();
        let keys = std::mem::take(resolving.get_mut(&txn)?);
        if keys.is_empty() {
            resolving.remove(&txn);
            return None;
        }
        Some(keys)
    }
}
