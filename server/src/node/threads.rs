//! The replication threads.
//!
//! They sleep until they are notified or their next timer is due. If one fails, the state on
//! disk is unknown. Then the process ends at once: nothing is acknowledged any more, and
//! acknowledged data is safe on a majority.

use base::{Clock, MonoTime};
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
    /// The thread's work, until it has ended.
    rounds: Mutex<Option<Rounds>>,
}

type PollFn = Box<dyn FnMut(&dyn Clock) -> Result<Poll, RaftError> + Send>;

struct Rounds {
    poll: PollFn,
    clock: Arc<dyn Clock>,
    /// Sending a message may open a connection, which needs it.
    runtime: Handle,
    /// When the thread wakes by itself.
    wakes_at: MonoTime,
}

impl Rounds {
    /// Does one. Returns the time of the next, unless that is due at once.
    fn run(&mut self) -> Option<MonoTime> {
        let _ends_process = EndsProcess("a replication thread");
        let round = (self.poll)(&*self.clock).unwrap_or_else(|error| die(&error.to_string()));
        (!round.did_work).then(|| round.next_wake.unwrap_or(MonoTime(u64::MAX)))
    }
}

impl Notify {
    /// Wakes the thread.
    pub(crate) fn notify(&self) {
        // The lock is free by then, or the thread would wake only to wait for it.
        if !std::mem::replace(&mut *self.is_notified.lock(), true) {
            self.condition.notify_one();
        }
    }

    /// The same, unless the calling session does the thread's next rounds itself.
    pub(super) fn notify_or_lend(self: &Arc<Self>) {
        if !super::lone_commits::borrow(self) {
            self.notify();
        }
    }

    /// Does a round on the calling thread, or has the own one do it. True if another has to follow.
    pub(super) fn run_borrowed(&self) -> bool {
        let mut rounds = self.rounds.try_lock();
        if let Some(rounds) = rounds.as_deref_mut().and_then(Option::as_mut) {
            let runtime = rounds.runtime.clone();
            let _runtime = runtime.enter();
            let Some(next) = rounds.run() else { return true };
            if next >= rounds.wakes_at {
                return false;
            }
        }
        drop(rounds);
        self.notify();
        false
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
        poll: impl FnMut(&dyn Clock) -> Result<Poll, RaftError> + Send + 'static,
    ) -> std::io::Result<Poller> {
        let stop = Arc::new(AtomicBool::new(false));
        let (stopped, own_notify) = (stop.clone(), notify.clone());

        let runtime = Handle::current();
        *notify.rounds.lock() = Some(Rounds {
            poll: Box::new(poll),
            clock,
            runtime: runtime.clone(),
            wakes_at: MonoTime(0),
        });

        let thread = std::thread::Builder::new().name(name.to_owned()).spawn(move || {
            let _runtime = runtime.enter();
            while !stopped.load(Ordering::Acquire) {
                let nap = own_notify.rounds.lock().as_mut().and_then(|rounds| {
                    let (next, now) = (rounds.run()?, rounds.clock.now());
                    rounds.wakes_at = next.min(now + NAP_MAX);
                    Some(rounds.wakes_at.since(now))
                });
                if let Some(nap) = nap {
                    own_notify.wait(nap);
                }
            }
            own_notify.rounds.lock().take();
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
