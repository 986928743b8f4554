//! The term in which a replica serves requests.
//!
//! After an election the new leader first draws a timestamp from the oracle. Its timestamp cache
//! starts there, so that it covers every read that earlier leaders have served. Only then does it
//! serve requests:
//!
//! ```text
//!   begin(term) ──► draw a timestamp, count intents ──► serve(term) ──► requests ──► end()
//! ```

use futures::channel::oneshot;
use parking_lot::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};

/// Means "no term": terms start at 1.
const NONE: u64 = 0;

/// The leadership of one replica, for the evaluation of requests.
#[derive(Default)]
pub(crate) struct Leadership {
    serving: AtomicU64,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// The term in which this replica leads, even if it does not serve yet.
    leading: u64,
    waiters: Vec<oneshot::Sender<()>>,
}

impl Leadership {
    /// The term in which this replica serves requests, if it does.
    pub(crate) fn serving(&self) -> Option<u64> {
        match self.serving.load(Ordering::Acquire) {
            NONE => None,
            term => Some(term),
        }
    }

    /// Called when this replica has won an election: it prepares to serve.
    pub(crate) fn begin(&self, term: u64) {
        let mut state = self.state.lock();
        self.serving.store(NONE, Ordering::Release);
        state.leading = term;
    }

    /// The term in which this replica leads, even if it does not serve yet.
    pub(crate) fn leading(&self) -> Option<u64> {
        Some(self.state.lock().leading).filter(|term| *term != NONE)
    }

    /// True while this replica still leads in this term.
    pub(crate) fn is_leading(&self, term: u64) -> bool {
        self.state.lock().leading == term
    }

    /// Called when the preparations are done. If the replica still leads in this term, runs
    /// `prepare` and then admits requests.
    pub(crate) fn serve(&self, term: u64, prepare: impl FnOnce()) {
        let waiters = {
            let mut state = self.state.lock();

            // The leadership was lost during the preparations.
            if state.leading != term {
                return;
            }
            prepare();
            self.serving.store(term, Ordering::Release);
            std::mem::take(&mut state.waiters)
        };
        wake(waiters);
    }

    /// Called when leadership is lost.
    pub(crate) fn end(&self) {
        let waiters = {
            let mut state = self.state.lock();
            self.serving.store(NONE, Ordering::Release);
            state.leading = NONE;
            std::mem::take(&mut state.waiters)
        };
        wake(waiters);
    }

    /// Returns a receiver that completes at the next change.
    pub(crate) fn changed(&self) -> oneshot::Receiver<()> {
        let (sender, receiver) = oneshot::channel();
        let mut state = self.state.lock();
        state.waiters.retain(|waiter| !waiter.is_canceled());
        state.waiters.push(sender);
        receiver
    }
}

fn wake(waiters: Vec<oneshot::Sender<()>>) {
    for waiter in waiters {
        let _ = waiter.send(());
    }
}
