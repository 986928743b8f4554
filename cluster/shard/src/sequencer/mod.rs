//! Admits requests to keys: latches and timestamp cache behind one mutex.
//!
//! **A read holds no latch while it reads.** When it is admitted, two things happen in one step
//! under the mutex: it is certain that no write at or below the read's timestamp is running on its
//! keys, and the read is recorded in the timestamp cache. From then on
//!
//! * a write that was applied before is visible in every engine snapshot that is pinned later;
//! * a write that takes its latch later finds the read in the cache and takes a higher timestamp.
//!
//! So a snapshot that is pinned after admission shows everything that will ever exist at or below
//! the timestamp.
//!
//! Only a read that conflicts with a running write takes a latch, to keep its place in the queue.
//!
//! A read of many keys is admitted like a scan from its first key to its last, unless a write is running in between. That
//! takes one step, and pushes no other reads out of the timestamp cache.

pub mod latches;
pub mod ts_cache;

use crate::replica::is_row_key;
use crate::sequencer::latches::{Access, LatchId, LatchSpans, Latched, Latches};
use crate::sequencer::ts_cache::TsCache;
use base::layout::INDEX_PREFIX_LEN;
use base::zoo::Bug;
use base::{Key, Span, Timestamp, TxnId};
use futures::channel::oneshot;
use parking_lot::Mutex;
use std::sync::Arc;

/// From so many keys and spans on, a read is admitted by its [`hulls`].
const HULLED_MIN: usize = 128;

/// Admits the requests of one range.
pub(crate) struct Sequencer {
    state: Mutex<State>,
}

struct State {
    latches: Latches,
    ts_cache: TsCache,
}

impl Sequencer {
    /// Creates a sequencer without requests. Earlier reads may have been served at or below
    /// `low_water`.
    pub(crate) fn new(low_water: Timestamp, ts_cache_bytes: usize) -> Arc<Sequencer> {
        let ts_cache = TsCache::new(low_water, ts_cache_bytes);
        Arc::new(Sequencer { state: Mutex::new(State { latches: Latches::default(), ts_cache }) })
    }

    /// Starts the term of a new leader: every key counts as read at `low_water`.
    pub(crate) fn reset(&self, low_water: Timestamp) {
        self.state.lock().ts_cache.reset(low_water);
    }

    /// Keeps later writes of rows above `target`. Returns the timestamp up to which all writes are applied.
    pub(crate) fn close(&self, target: Timestamp) -> Timestamp {
        let closed = self.state.lock().latches.close(target);
        if Bug::ClosedAboveWrite.is_planted() { target } else { closed }
    }

    /// The highest such target.
    pub(crate) fn closed(&self) -> Timestamp {
        self.state.lock().closed()
    }

    /// The approximate size of the timestamp cache.
    pub(crate) fn cache_bytes(&self) -> usize {
        self.state.lock().ts_cache.bytes()
    }

    /// Forgets the older reads. Writes have to lie above all of them then.
    pub(crate) fn trim_cache(&self) {
        self.state.lock().ts_cache.rotate();
    }

    /// Admits and records a read if it need not wait. Returns false otherwise.
    pub(crate) fn try_read(
        &self,
        latch_spans: LatchSpans<'_>,
        at: Timestamp,
        owner: Option<TxnId>,
    ) -> bool {
        let is_many = latch_spans.keys.len() + latch_spans.spans.len() >= HULLED_MIN;
        let hulls = is_many.then(|| hulls(latch_spans));
        let mut choices = hulls.as_deref().map(LatchSpans::spans).into_iter().chain([latch_spans]);

        let mut state = self.state.lock();
        let free = choices.find(|choice| !state.latches.blocks_read(*choice, at));
        free.inspect(|free| state.record(*free, at, owner)).is_some()
    }

    /// Waits until the earlier writes are done, and then admits and records a read.
    pub(crate) async fn read(
        self: &Arc<Self>,
        latch_spans: LatchSpans<'_>,
        at: Timestamp,
        owner: Option<TxnId>,
    ) {
        if self.try_read(latch_spans, at, owner) {
            return;
        }
        let latch = self.latch(latch_spans, Access::Read(at)).await;
        self.state.lock().record(latch_spans, at, owner);
        drop(latch);
    }

    /// Waits until the running writes at or below `at` are done, but records nothing. For reads
    /// whose result COMMIT checks again, so that later writes need not take a higher timestamp.
    pub(crate) async fn settle(self: &Arc<Self>, latch_spans: LatchSpans<'_>, at: Timestamp) {
        if self.state.lock().latches.blocks_read(latch_spans, at) {
            drop(self.latch(latch_spans, Access::Read(at)).await);
        }
    }

    /// True if an access would have to wait.
    pub(crate) fn blocks(&self, latch_spans: LatchSpans<'_>, access: Access) -> bool {
        self.state.lock().latches.blocks(latch_spans, access)
    }

    /// Waits until the requests that block an access now are done.
    pub(crate) async fn drain(self: &Arc<Self>, latch_spans: LatchSpans<'_>, access: Access) {
        if self.blocks(latch_spans, access) {
            drop(self.latch(latch_spans, access).await);
        }
    }

    /// See [`Latches::oldest_write`].
    pub(crate) fn oldest_write(&self, latch_spans: LatchSpans<'_>) -> Timestamp {
        self.state.lock().latches.oldest_write(latch_spans)
    }

    /// True while a write to these keys is running, or waits for its latch.
    pub(crate) fn is_being_written(&self, latch_spans: LatchSpans<'_>) -> bool {
        self.state.lock().latches.blocks_read(latch_spans, Timestamp::MAX)
    }

    /// Takes a write latch. Waits for all earlier requests that it conflicts with.
    pub(crate) async fn write(
        self: &Arc<Self>,
        latch_spans: LatchSpans<'_>,
        min_ts: Timestamp,
    ) -> LatchGuard {
        self.latch(latch_spans, Access::Write(min_ts)).await
    }

    /// Takes two latches in one step. If another request could come in between, it might wait
    /// for the first while the second waits for it.
    pub(crate) async fn latch_both(
        self: &Arc<Self>,
        both: [(LatchSpans<'_>, Access); 2],
    ) -> (LatchGuard, LatchGuard) {
        let latched = self.state.lock().latches.acquire_both(both);
        let [a, b] = latched.map(|latched| self.guard(latched));
        (a.held().await, b.held().await)
    }

    /// The timestamp that a write of `txn` to these keys must exceed. While the caller holds a
    /// write latch on them, no read raises it above the latch's `min_ts`.
    pub(crate) fn floor<'a>(
        &self,
        keys: impl IntoIterator<Item = &'a Key>,
        txn: Option<TxnId>,
    ) -> Timestamp {
        let state = self.state.lock();
        let floor = state.ts_cache.low_water().prev();
        // A record may commit below the closed timestamp: holders see its intents. So closing starves no commit.
        let closed = |key| if is_row_key(key) { state.closed() } else { floor };
        keys.into_iter()
            .map(|key| state.ts_cache.floor(key, txn).max(closed(key)))
            .fold(floor, Timestamp::max)
    }

    /// The same for a write that is to take the timestamp `wanted`. If nothing at all was read at or
    /// above it, the keys need not be looked up: the answer may then be too high, but lies below it.
    pub(crate) fn floor_below<'a>(
        &self,
        wanted: Timestamp,
        keys: impl IntoIterator<Item = &'a Key>,
        txn: Option<TxnId>,
    ) -> Timestamp {
        let latest = self.state.lock().latest();
        if latest < wanted { latest } else { self.floor(keys, txn) }
    }

    /// The same for all keys of a span.
    pub(crate) fn span_floor(&self, wanted: Timestamp, span: &Span) -> Timestamp {
        let state = self.state.lock();
        if state.latest() < wanted {
            state.latest()
        } else {
            state.ts_cache.span_floor(span).max(state.closed())
        }
    }

    /// Records reads without waiting. The caller holds the latches on the keys.
    pub(crate) fn record<'a>(&self, keys: impl IntoIterator<Item = &'a Key>, at: Timestamp) {
        let mut state = self.state.lock();
        keys.into_iter().for_each(|key| state.ts_cache.read_key(key, at, None));
    }

    /// Takes a latch, and waits until all earlier conflicting requests have released theirs.
    async fn latch(self: &Arc<Self>, latch_spans: LatchSpans<'_>, access: Access) -> LatchGuard {
        let latched = self.state.lock().latches.acquire(latch_spans, access);
        self.guard(latched).held().await
    }

    fn guard(self: &Arc<Self>, latched: Latched) -> Pending {
        let (id, receiver) = match latched {
            Latched::Held(id) => (id, None),
            Latched::Waiting(id, receiver) => (id, Some(receiver)),
        };
        Pending { guard: LatchGuard { sequencer: Arc::clone(self), id }, receiver }
    }

    fn release(&self, id: LatchId) {
        let wakers = self.state.lock().latches.release(id);
        for waker in wakers {
            let _ = waker.send(());
        }
    }
}

impl State {
    fn closed(&self) -> Timestamp {
        if Bug::WriteBelowClosed.is_planted() { Timestamp::ZERO } else { self.latches.closed() }
    }

    fn latest(&self) -> Timestamp {
        self.ts_cache.latest().max(self.closed())
    }

    fn record(&mut self, latch_spans: LatchSpans<'_>, at: Timestamp, owner: Option<TxnId>) {
        if Bug::ReadsNotRecorded.is_planted() {
            return;
        }
        latch_spans.keys.iter().for_each(|key| self.ts_cache.read_key(key, at, owner));
        latch_spans.spans.iter().for_each(|span| self.ts_cache.read_span(span, at, owner));
    }
}

/// Spans that cover some keys and spans, one for the neighbours of each index. Between two indexes lie the rows of others.
fn hulls(LatchSpans { keys, spans }: LatchSpans<'_>) -> Vec<Span> {
    let share_index = |a: &Key, b: &Key| {
        a.first_chunk::<INDEX_PREFIX_LEN>() == b.first_chunk::<INDEX_PREFIX_LEN>()
    };
    let of_keys = keys
        .chunk_by(share_index)
        .filter_map(|run| Some(Span::new(run.iter().min()?.clone(), run.iter().max()?.after())));
    let of_spans = spans.chunk_by(|a, b| share_index(&a.start, &b.start)).filter_map(|run| {
        let start = run.iter().map(|span| &span.start).min()?;
        Some(Span::new(start.clone(), run.iter().map(|span| &span.end).max()?.clone()))
    });
    of_keys.chain(of_spans).collect()
}

/// A latch that is perhaps not granted yet. Dropping it gives up the place in the queue.
struct Pending {
    guard: LatchGuard,
    receiver: Option<oneshot::Receiver<()>>,
}

impl Pending {
    async fn held(self) -> LatchGuard {
        if let Some(receiver) = self.receiver {
            // This cannot fail: the sender stays in the queue as long as the guard exists.
            let _ = receiver.await;
        }
        self.guard
    }
}

/// A latch, or a place in the queue for one. Dropping it releases both.
#[must_use]
pub(crate) struct LatchGuard {
    sequencer: Arc<Sequencer>,
    id: LatchId,
}

impl Drop for LatchGuard {
    fn drop(&mut self) {
        self.sequencer.release(self.id);
    }
}

#[cfg(test)]
mod tests;
