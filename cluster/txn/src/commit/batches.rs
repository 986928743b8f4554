//! Gathers the cleanup of this process's transactions, so that a range gets one command for many.
//!
//! One request to a range is under way at a time, and what arrives meanwhile goes with the next. The removal of a
//! record holds nobody up, so it waits for such a request. **A batch is only a short cut**: whatever it has not done is
//! sent by itself, or left to garbage collection.

use crate::client::Core;
use crate::router::Route;
use crate::sender::{SendOptions, Sent};
use base::api::cleanup::{CleanupRequest, CleanupStep};
use base::api::{RangeOp, RangeResponse, TxnStatus};
use base::codec::Needs;
use base::{RangeId, Span};
use futures::channel::oneshot;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// Most steps in one request.
const STEPS_MAX: usize = 128;

/// How long a step that is not urgent waits for others.
const LINGER: Duration = Duration::from_millis(200);

/// The state of the step's transaction, and the keys of the range that has done it.
pub(super) type StepAnswer = oneshot::Receiver<(TxnStatus, Span)>;

/// The waiting steps by range.
#[derive(Default)]
pub(crate) struct Batches(Mutex<BTreeMap<RangeId, Queue>>);

struct Queue {
    route: Arc<Route>,
    steps: Vec<(CleanupStep, Option<oneshot::Sender<(TxnStatus, Span)>>)>,
    is_sending: bool,
    has_timer: bool,
}

/// Sends a step as soon as possible. If it was not done, the answer is dropped.
pub(super) fn send(core: &Arc<Core>, route: Arc<Route>, step: CleanupStep) -> StepAnswer {
    let (sender, answer) = oneshot::channel();
    let range = route.descriptor.range;
    let is_sending = with_queue(core, route, |queue| {
        queue.steps.push((step, Some(sender)));
        std::mem::replace(&mut queue.is_sending, true)
    });
    if !is_sending {
        core.env.clock.spawn(Box::pin(send_all(core.clone(), range)));
    }
    answer
}

/// Sends a step with the next one that is urgent, or after a while.
pub(super) fn send_later(core: &Arc<Core>, route: Arc<Route>, step: CleanupStep) {
    let range = route.descriptor.range;
    let has_timer = with_queue(core, route, |queue| {
        queue.steps.push((step, None));
        std::mem::replace(&mut queue.has_timer, true)
    });
    if !has_timer {
        core.env.clock.spawn(Box::pin(linger(core.clone(), range)));
    }
}

fn with_queue<T>(core: &Core, route: Arc<Route>, change: impl FnOnce(&mut Queue) -> T) -> T {
    let mut queues = core.batches.0.lock();
    let new =
        || Queue { route: route.clone(), steps: Vec::new(), is_sending: false, has_timer: false };
    let queue = queues.entry(route.descriptor.range).or_insert_with(new);
    queue.route = route;
    change(queue)
}

/// Sends what is still there after a while.
async fn linger(core: Arc<Core>, range: RangeId) {
    loop {
        core.env.clock.sleep(LINGER).await;
        let mut queues = core.batches.0.lock();
        if let Some(queue) = queues.get_mut(&range).filter(|queue| !queue.is_sending) {
            (queue.has_timer, queue.is_sending) = (false, true);
            break;
        }
    }
    send_all(core, range).await;
}

/// Sends requests until no step is urgent. The caller has marked the queue as sending.
async fn send_all(core: Arc<Core>, range: RangeId) {
    loop {
        let (route, steps, waiters): (_, Vec<_>, Vec<_>) = {
            let mut queues = core.batches.0.lock();
            let Some(queue) = queues.get_mut(&range) else { return };
            let is_due = !queue.has_timer || queue.steps.iter().any(|(_, waiter)| waiter.is_some());
            if queue.steps.is_empty() || !is_due {
                queue.is_sending = false;
                if !queue.has_timer {
                    queues.remove(&range);
                }
                return;
            }
            let (steps, waiters) = queue.steps.drain(..queue.steps.len().min(STEPS_MAX)).unzip();
            (queue.route.clone(), steps, waiters)
        };

        let make = |_| RangeOp::Cleanup(CleanupRequest { steps: steps.clone(), needs: Needs });
        let sent = core.send(route, SendOptions::new(None, core.env.config.outage), make).await;
        let Ok(Sent { response: RangeResponse::Cleanup(response), span, .. }) = sent else {
            continue;
        };
        for (waiter, status) in
            waiters.into_iter().zip(response.statuses).filter_map(|(w, s)| w.zip(s))
        {
            // The task that waits ends only with the process.
            let _ = waiter.send((status, span.clone()));
        }
    }
}
