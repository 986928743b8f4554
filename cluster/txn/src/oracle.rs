//! Draws timestamps from the oracle. Concurrent callers share requests.
//!
//! ```text
//!   caller a ──► request 1 ──────────► answer
//!   caller b        │ waits ├──► request 2 (for b and c) ──► answer
//!   caller c          │ waits │
//! ```
//!
//! **A caller is served only by a request that was sent after its call.** A timestamp that was
//! drawn earlier might lie below a commit that the caller already knows of. So a caller that comes
//! while a request is on its way waits for the next one. One of the waiting callers sends it; there
//! is no separate task. If that caller stops waiting, another one takes over.
//!
//! That wait costs up to a round trip, so several requests may be on their way to a distant oracle.
//! One in this process needs no request.
//!
//! While meta does not answer, every caller waits as long as it would alone: its time limit counts
//! from its own call.

use crate::backoff::Backoff;
use crate::client::TxnEnv;
use crate::costs::{Costs, RoundTrip};
use crate::meta_client::{MetaClient, mismatch};
use base::meta_api::{MetaRequest, MetaResponse};
use base::{KvError, KvResult, MonoTime, Striped, Timestamp};
use futures::channel::oneshot;
use parking_lot::Mutex;
use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// One more request may be on its way for each such part of the round trip, up to a limit.
const SPACING: Duration = Duration::from_millis(2);
const REQUESTS_MAX: u32 = 16;

/// The oracle as the transactions of this process see it.
pub(crate) struct Oracle {
    queues: Vec<Arc<Shared>>,
    /// Since the last heartbeat.
    draws: Striped<AtomicU64>,
    last_drawn: AtomicU64,
}

struct Shared {
    env: Arc<TxnEnv>,
    meta: Arc<MetaClient>,
    queue: Mutex<Queue>,
}

#[derive(Default)]
struct Queue {
    drivers: u32,
    /// The shortest of the recent round trips.
    round_trip: Duration,
    waiting: VecDeque<Waiter>,
}

impl Queue {
    fn has_room(&self) -> bool {
        self.drivers < REQUESTS_MAX && SPACING * self.drivers <= self.round_trip
    }

    /// It rises step by step: one slow answer says nothing of the distance.
    fn note_round_trip(&mut self, took: Duration) {
        self.round_trip = took.min(self.round_trip * 2 + SPACING / 2);
    }
}

/// A caller that waits for a timestamp.
struct Waiter {
    since: MonoTime,
    wakeup: oneshot::Sender<Wakeup>,
}

/// The message to a waiting caller.
enum Wakeup {
    /// The timestamp that was drawn for the caller.
    Drawn(KvResult<Timestamp>),
    /// The caller must send the next request, for itself and all others that wait.
    Drive(Driver),
}

impl Oracle {
    pub(crate) fn new(env: Arc<TxnEnv>, meta: Arc<MetaClient>) -> Oracle {
        let queue =
            |_| Arc::new(Shared { env: env.clone(), meta: meta.clone(), queue: Mutex::default() });
        let queues = (0..env.config.oracle_queues.max(1)).map(queue).collect();
        Oracle { queues, draws: Striped::default(), last_drawn: AtomicU64::new(0) }
    }

    /// Draws a timestamp greater than all that were used before the call.
    pub(crate) async fn now(&self) -> KvResult<Timestamp> {
        if let Some(ts) = self.try_now() {
            return Ok(ts);
        }

        self.count_draw();
        let ts = self.queues[base::thread_number() % self.queues.len()].draw().await?;
        self.last_drawn.fetch_max(ts.0, Ordering::AcqRel);
        Ok(ts)
    }

    /// The same if it needs no waiting.
    pub(crate) fn try_now(&self) -> Option<Timestamp> {
        let Shared { env, meta, .. } = &*self.queues[0];
        if meta.is_remote() {
            return None;
        }

        let ts = env.transport.draw_now()?;
        self.count_draw();
        self.last_drawn.fetch_max(ts.0, Ordering::AcqRel);
        Some(ts)
    }

    fn count_draw(&self) {
        Costs::note_draw();
        self.draws.local().fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn last_drawn(&self) -> Timestamp {
        Timestamp(self.last_drawn.load(Ordering::Acquire))
    }

    /// The number of draws since the last call.
    pub(crate) fn take_draws(&self) -> u64 {
        self.draws.iter().map(|draws| draws.swap(0, Ordering::Relaxed)).sum()
    }
}

impl Shared {
    #[inline(never)]
    fn draw(self: &Arc<Self>) -> base::BoxFuture<'_, KvResult<Timestamp>> {
        Box::pin(async move {
            let since = self.env.clock.now();
            let Some(wakeup) = self.enqueue(since) else {
                return Driver::new(self).draw(since).await;
            };

            let trip = RoundTrip::begin();
            match wakeup.await {
                Ok(Wakeup::Drawn(result)) => {
                    trip.end(self.meta.is_remote());
                    result
                }
                Ok(Wakeup::Drive(driver)) => driver.draw(since).await,
                Err(_) => Err(KvError::Shutdown),
            }
        })
    }

    /// Joins the queue. `None` if there is room for a request: then the caller must send it.
    fn enqueue(&self, since: MonoTime) -> Option<oneshot::Receiver<Wakeup>> {
        let mut queue = self.queue.lock();
        if queue.has_room() {
            queue.drivers += 1;
            return None;
        }
        let (wakeup, receiver) = oneshot::channel();
        queue.waiting.push_back(Waiter { since, wakeup });
        Some(receiver)
    }
}

/// The duty to send the next request. Dropping it passes the duty on, even if the caller stops in
/// the middle of a request.
struct Driver {
    shared: Arc<Shared>,
    batch: VecDeque<Waiter>,
}

impl Driver {
    fn new(shared: &Arc<Shared>) -> Driver {
        Driver { shared: shared.clone(), batch: VecDeque::new() }
    }

    /// Sends one request for this caller, which has waited since `since`, and for all that wait
    /// now.
    async fn draw(mut self, since: MonoTime) -> KvResult<Timestamp> {
        self.batch = std::mem::take(&mut self.shared.queue.lock().waiting);

        // One timestamp for each waiting caller, and one for this one.
        let count = self.batch.len() as u32 + 1;
        let (request, sent) = (MetaRequest::Timestamps { count }, self.shared.env.clock.now());
        let first = match self.shared.meta.call_with(Backoff::since(since), request).await {
            Ok(MetaResponse::Timestamps { first, count: drawn }) if drawn >= count => first,
            Ok(_) => return Err(self.fail(mismatch("a draw of timestamps"))),
            Err(error) => return Err(self.fail(error)),
        };

        let took = self.shared.env.clock.now().since(sent);
        self.shared.queue.lock().note_round_trip(took);
        for (i, waiting) in self.batch.drain(..).enumerate() {
            // Sending fails if the caller has stopped waiting. Its timestamp is lost, which does no
            // harm.
            let _ = waiting.wakeup.send(Wakeup::Drawn(Ok(Timestamp(first.0 + i as u64 + 1))));
        }
        Ok(first)
    }

    /// Handles a failed request. During an outage only callers that have waited long enough get the
    /// error. The others stay in the queue.
    fn fail(&mut self, error: KvError) -> KvError {
        let (now, outage) = (self.shared.env.clock.now(), self.shared.env.config.outage);
        let is_outage = matches!(error, KvError::Unavailable(_));
        for waiting in std::mem::take(&mut self.batch) {
            if is_outage && now.since(waiting.since) < outage {
                self.batch.push_back(waiting);
            } else {
                let _ = waiting.wakeup.send(Wakeup::Drawn(Err(error.clone())));
            }
        }
        error
    }
}

impl Drop for Driver {
    fn drop(&mut self) {
        let next = {
            let mut queue = self.shared.queue.lock();

            // Callers without an answer go back to the front of the queue, in their old order.
            while let Some(unanswered) = self.batch.pop_back() {
                queue.waiting.push_front(unanswered);
            }
            queue.waiting.retain(|waiting| !waiting.wakeup.is_canceled());
            queue.drivers -= 1;
            let next = if queue.has_room() { queue.waiting.pop_front() } else { None };
            queue.drivers += u32::from(next.is_some());
            next
        };

        if let Some(next) = next {
            // If the chosen caller has stopped waiting, the message is dropped with the driver in
            // it, which passes the duty on again.
            let _ = next.wakeup.send(Wakeup::Drive(Driver::new(&self.shared)));
        }
    }
}
