//! What others may see of the transaction that a session runs: its id, and for whom it waits. For
//! `pg_blocking_pids`, `pg_locks` and `pg_stat_activity`.

use crate::client::TxnClient;
use crate::costs::OPEN_REQUESTS;
use crate::lock_order::LockOrder;
use crate::sender::{Attempt, SendOptions};
use base::api::lock::BlockersRequest;
use base::api::{RangeOp, RangeResponse};
use base::{Key, KvResult, MonoTime, Span, TxnId};
use parking_lot::Mutex;
use std::future::poll_fn;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

/// The watch of one session, which it gives to each of its transactions.
#[derive(Debug, Default)]
pub struct TxnWatch {
    state: Mutex<WatchState>,
    awaits_request: AtomicBool,
    pub(crate) order: Mutex<LockOrder>,
    observations: AtomicU64,
}

#[derive(Debug, Default)]
struct WatchState {
    txn: Option<TxnId>,
    /// The keys of the lock request that is under way, and when it began.
    wanted: Option<(MonoTime, Vec<Key>)>,
    /// Cover the spilled writes that the transaction waits for. They may wait for locks.
    spilling: Vec<Span>,
}

impl TxnWatch {
    /// How often the session may have learnt what other sessions have done. Sequence values that it has fetched before that
    /// may be lower than theirs.
    pub fn observations(&self) -> u64 {
        self.observations.load(Ordering::Relaxed)
    }

    /// Transactions count their snapshots and row locks themselves.
    pub fn note_observation(&self) {
        self.observations.fetch_add(1, Ordering::Relaxed);
    }

    /// The id of the running transaction, once it has one.
    pub fn txn(&self) -> Option<TxnId> {
        self.state.lock().txn
    }

    /// The beginning of the lock request that is under way, and its first key.
    pub fn wanted(&self) -> Option<(MonoTime, Key)> {
        let state = self.state.lock();
        let (since, keys) = state.wanted.as_ref()?;
        Some((*since, keys.first()?.clone()))
    }

    /// True while the observed statement is suspended with a request to a range or to meta under way.
    pub fn awaits_request(&self) -> bool {
        self.awaits_request.load(Ordering::Relaxed)
    }

    /// Runs a statement of the session, for [`Self::awaits_request`].
    pub fn observe<T>(
        &self,
        mut statement: Pin<&mut impl Future<Output = T>>,
    ) -> impl Future<Output = T> {
        let mut open = 0;
        poll_fn(move |cx| {
            self.awaits_request.store(false, Ordering::Relaxed);
            let before = OPEN_REQUESTS.get();
            let polled = statement.as_mut().poll(cx);
            open += OPEN_REQUESTS.get() - before;
            self.awaits_request.store(polled.is_pending() && open > 0, Ordering::Relaxed);
            polled
        })
    }

    /// The transaction has got its id.
    pub(crate) fn has_id(&self, txn: TxnId) {
        self.state.lock().txn = Some(txn);
    }

    /// The transaction with this id has ended.
    pub(crate) fn ended(&self, txn: TxnId) {
        let mut state = self.state.lock();
        if state.txn == Some(txn) {
            state.txn = None;
        }
    }

    /// A request for locks begins. It ends when the answer is dropped.
    pub(crate) fn want(self: &Arc<Self>, keys: &[Key], now: MonoTime) -> LockWaitGuard {
        self.state.lock().wanted = Some((now, keys.to_vec()));
        LockWaitGuard(self.clone())
    }

    /// The same for a wait for spilled writes.
    pub(crate) fn await_spill(self: &Arc<Self>, spans: Vec<Span>) -> LockWaitGuard {
        self.state.lock().spilling = spans;
        LockWaitGuard(self.clone())
    }
}

/// A request for locks that is under way.
pub(crate) struct LockWaitGuard(Arc<TxnWatch>);

impl Drop for LockWaitGuard {
    fn drop(&mut self) {
        let mut state = self.0.state.lock();
        state.wanted = None;
        state.spilling.clear();
    }
}

impl TxnClient {
    /// The transactions for whose locks the watched one waits, sorted. Empty if it does not wait.
    pub async fn blockers(&self, watch: &TxnWatch) -> KvResult<Vec<TxnId>> {
        let (txn, mut keys, spans) = {
            let state = watch.state.lock();
            let Some(txn) = state.txn else { return Ok(Vec::new()) };
            let keys = state.wanted.as_ref().map(|(_, keys)| keys.clone());
            (txn, keys.unwrap_or_default(), state.spilling.clone())
        };
        for span in &spans {
            let routes = self.core.router.ranges(span).await?;
            keys.extend(routes.iter().map(|route| route.descriptor.start().clone()));
        }

        // Each range knows only its own locks, and the wanted keys may lie in several.
        let sending = SendOptions::new(None, self.core.env.config.meta_attempt);
        let make = |_: &[Key], _: Attempt| RangeOp::Blockers(BlockersRequest { txn });
        let mut found = Vec::new();
        for (_, sent) in self.core.scatter(keys, sending, make).await.complete()? {
            if let RangeResponse::Blockers(response) = sent.response {
                found.extend(response.txns);
            }
        }

        // One transaction may hold wanted locks in several ranges.
        found.sort_unstable();
        found.dedup();
        Ok(found)
    }
}

impl crate::Txn {
    pub(crate) fn note_observation(&self) {
        if let Some(watch) = &self.watch {
            watch.note_observation();
        }
    }
}
