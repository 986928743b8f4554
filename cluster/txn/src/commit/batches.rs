//! Gathers the cleanup of this process's transactions, so that a range gets one command for many.
//!
//! No request waits for the cleanup of an announced commit. So it is sent in rounds, with pauses that leave the logs and
//! the latches to commits. **A batch is only a short cut**: whatever it has not done is sent again, or left to garbage
//! collection.

use crate::backoff::within;
use crate::client::{Core, TxnClient};
use crate::router::Route;
use crate::run_to_end::RunToEnd;
use crate::sender::{SendOptions, Sent};
use base::RangeId;
use base::api::cleanup::{CleanupRequest, CleanupStep};
use base::api::{RangeOp, RangeResponse, TxnStatus};
use futures::channel::oneshot;
use futures::future::join_all;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// Most steps in one request.
const STEPS_MAX: usize = 128;

/// A pause is so many times as long as the last round took, within these bounds. The upper one is far below the time
/// after which others recover a transaction.
const PAUSE_FACTOR: u32 = 8;
const PAUSE_MIN: Duration = Duration::from_millis(10);
const PAUSE_MAX: Duration = Duration::from_millis(500);

/// The steps for the next round.
#[derive(Default)]
pub(crate) struct Batches(Mutex<State>);

#[derive(Default)]
struct State {
    /// By range and epoch.
    batches: BTreeMap<(RangeId, u64), Vec<Batch>>,
    is_running: bool,
    /// The process is about to end.
    is_draining: bool,
}

struct Batch {
    route: Arc<Route>,
    steps: Vec<CleanupStep>,
    waiters: Vec<oneshot::Sender<TxnStatus>>,
}

/// Sends a step with the next round. The answer is the state of its transaction, and is dropped if the step was not done.
pub(super) fn send(
    core: &Arc<Core>,
    route: Arc<Route>,
    step: CleanupStep,
) -> oneshot::Receiver<TxnStatus> {
    let (waiter, answer) = oneshot::channel();
    let mut state = core.batches.0.lock();
    let batches =
        state.batches.entry((route.descriptor.range, route.descriptor.epoch)).or_default();
    match batches.last_mut().filter(|batch| batch.steps.len() < STEPS_MAX) {
        Some(batch) => {
            batch.route = route;
            batch.steps.push(step);
            batch.waiters.push(waiter);
        }
        None => batches.push(Batch { route, steps: vec![step], waiters: vec![waiter] }),
    }

    if !std::mem::replace(&mut state.is_running, true) {
        drop(state);
        core.env.clock.spawn(Box::pin(run_rounds(core.clone())));
    }
    answer
}

/// Runs until a pause has brought no step.
async fn run_rounds(core: Arc<Core>) {
    let (clock, mut pause) = (&core.env.clock, PAUSE_MIN);
    loop {
        clock.sleep(pause).await;
        let batches = {
            let mut state = core.batches.0.lock();
            state.is_running = !state.batches.is_empty();
            std::mem::take(&mut state.batches)
        };
        if batches.is_empty() {
            return;
        }

        // One task sends them all, so that they share messages. A range in trouble does not hold up the next round.
        let sends: Vec<_> =
            batches.into_values().flatten().map(|batch| send_batch(core.clone(), batch)).collect();
        let (round, begun) = (RunToEnd::new(clock.clone(), Box::pin(join_all(sends))), clock.now());
        within(&**clock, PAUSE_MAX / PAUSE_FACTOR, Box::pin(round)).await;

        pause = match core.batches.0.lock().is_draining {
            true => PAUSE_MIN,
            false => (clock.now().since(begun) * PAUSE_FACTOR).clamp(PAUSE_MIN, PAUSE_MAX),
        };
    }
}

async fn send_batch(core: Arc<Core>, batch: Batch) {
    let Batch { route, steps, waiters } = batch;
    let make = |_| RangeOp::Cleanup(CleanupRequest { steps: steps.clone() });
    let sent = core.send(route, SendOptions::new(None, core.env.config.outage), make).await;
    let Ok(Sent { response: RangeResponse::Cleanup(response), .. }) = sent else { return };
    for (waiter, status) in waiters.into_iter().zip(response.statuses) {
        if let Some(status) = status {
            // The task that waits ends only with the process.
            let _ = waiter.send(status);
        }
    }
}

impl TxnClient {
    /// For a process that stops: waits until its commits are cleaned up. Others would have to wait until they expire.
    pub async fn drain_cleanup(&self) {
        self.core.batches.0.lock().is_draining = true;
        while !self.core.unresolved.lock().is_empty() {
            self.core.env.clock.sleep(PAUSE_MIN).await;
        }
    }
}
