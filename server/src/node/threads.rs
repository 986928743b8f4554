//! The replication threads.
//!
//! They sleep until they are notified or their next timer is due. If one fails, the state on
//! disk is unknown. Then the process ends at once: nothing is acknowledged any more, and
//! acknowledged data is safe on a majority.

use base::Clock;
use parking_lot::{Condvar, Mutex};
use shard::raft::{Poll, RaftError};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;
use std::time::Duration;
use tokio::runtime::Handle;

/// Longest sleep of a thread that has no timer.
const NAP_MAX: Duration = Duration::from_secs(1);

/// Wakes a sleeping thread. Several notifications before it wakes count as one.
#[derive(Default)]
pub(crate) struct Notify {
    is_notified: Mutex<bool>,
    condition: Condvar,
}

impl Notify {
    /// Wakes the thread.
    pub(crate) fn notify(&self) {
        // The lock is free by then, or the thread would wake only to wait for it.
        if !std::mem::replace(&mut *self.is_notified.lock(), true) {
            self.condition.notify_one();
        }
    }

    /// Sleeps until notified, but at most this long.
    fn wait(&self, at_most: Duration) {
        let mut is_notified = self.is_notified.lock();
        if !*is_notified {
            self.condition.wait_for(&mut is_notified, at_most);
        }
        *is_notified = false;
    }
}

/// A thread that repeats rounds of work until it is stopped.
pub(crate) struct Poller {
    stop: Arc<AtomicBool>,
    notify: Arc<Notify>,
    thread: Option<JoinHandle<()>>,
}

impl Poller {
    /// Starts the thread.
    pub(crate) fn start(
        name: &str,
        notify: Arc<Notify>,
        clock: Arc<dyn Clock>,
        mut poll: impl FnMut(&dyn Clock) -> Result<Poll, RaftError> + Send + 'static,
    ) -> std::io::Result<Poller> {
        let stop = Arc::new(AtomicBool::new(false));
        let (stopped, own_notify) = (stop.clone(), notify.clone());

        let runtime = Handle::current();

        let thread = std::thread::Builder::new().name(name.to_owned()).spawn(move || {
            let _ends_process = EndsProcess("a replication thread");
            // Sending a message may open a connection, which needs the runtime.
            let _runtime = runtime.enter();

            while !stopped.load(Ordering::Acquire) {
                match poll(&*clock) {
                    Ok(round) if round.did_work => {}
                    Ok(round) => {
                        let nap = round.next_wake.map_or(NAP_MAX, |at| at.since(clock.now()));
                        own_notify.wait(nap.min(NAP_MAX));
                    }
                    Err(error) => die(&error.to_string()),
                }
            }
        })?;
        Ok(Poller { stop, notify, thread: Some(thread) })
    }

    /// Ends the thread after its current round.
    pub(crate) fn stop(&mut self) {
        self.stop.store(true, Ordering::Release);
        self.notify.notify();
        if let Some(thread) = self.thread.take() {
            // Joining fails if the thread has panicked; then the process is ending anyway.
            let _ = thread.join();
        }
    }
}

/// Ends the process if its thread panics. Without the thread this node could not do its work,
/// but other nodes would still treat it as alive and wait for it.
pub(crate) struct EndsProcess(pub(crate) &'static str);

impl Drop for EndsProcess {
    fn drop(&mut self) {
        if std::thread::panicking() {
            die(&format!("{} panicked", self.0));
        }
    }
}

/// Runs the accept loop of a port. It owns the socket and the connections, so it cannot start again: a panic ends the process.
pub(crate) async fn accepting<F: Future>(serve: F) -> F::Output {
    let _ends_process = EndsProcess("a listener");
    serve.await
}

/// Ends the process without any cleanup: nothing more may be written or acknowledged.
pub(super) fn die(error: &str) -> ! {
    tracing::error!("fatal: {error}");
    crate::exit::print_error(&format!("fatal: {error}"));
    std::process::exit(1)
}
