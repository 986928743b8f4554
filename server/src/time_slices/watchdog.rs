//! The thread that makes sure that sockets are polled while time slices run.
//!
//! A thread that polls the sockets and gets a single event runs the task of that event without waking
//! another thread. While that task computes, no thread polls, and new messages and timers wait.
//!
//! On an idle node its looks would be a quarter of all work. So it rests until a statement or long work rouses it.

use super::RUNNING;
use super::admission::QUEUE;
use crate::timers;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU8, Ordering::Relaxed};
use std::task::Poll;
use std::thread::{self, Thread};
use std::time::{Duration, Instant};
use tokio::runtime::Handle;

/// Pause between two checks whether a time slice is running.
pub(super) const LOOK_EVERY: Duration = Duration::from_millis(10);

/// It rests after a round of so many looks in which nothing has roused it, and then looks once a round.
const ROUND_LOOKS: u32 = 10;

const RESTING: u8 = 0;
const QUIET: u8 = 1;
const ROUSED: u8 = 2;

static STATE: AtomicU8 = AtomicU8::new(RESTING);
static THREAD: OnceLock<Thread> = OnceLock::new();

/// Called before work that may block a thread. On a busy node it only reads a byte.
#[inline]
pub(super) fn rouse() {
    if STATE.load(Relaxed) != ROUSED && STATE.swap(ROUSED, Relaxed) == RESTING {
        THREAD.get().inspect(|thread| thread.unpark());
    }
}

/// Watches the runtimes of the node and of its sessions until the process ends.
pub(crate) fn keep_watch(node: Handle, sessions: Handle) -> std::io::Result<()> {
    let watch = move || {
        loop {
            thread::park_timeout(LOOK_EVERY * ROUND_LOOKS);
            QUEUE.expire(Instant::now());
            if STATE.load(Relaxed) == RESTING && RUNNING.load(Relaxed) == 0 {
                continue;
            }

            let timer = timers::keep_one_due(&sessions);
            watch_until_quiet([&node, &sessions]);
            timer.abort();
        }
    };
    let started = thread::Builder::new().name("watch".into()).spawn(watch)?;
    THREAD.get_or_init(|| started.thread().clone());
    Ok(())
}

fn watch_until_quiet(runtimes: [&Handle; 2]) {
    loop {
        STATE.store(QUIET, Relaxed);
        for _ in 0..ROUND_LOOKS {
            thread::sleep(LOOK_EVERY);
            QUEUE.expire(Instant::now());
            if RUNNING.load(Relaxed) > 0 {
                STATE.store(ROUSED, Relaxed);
                runtimes.into_iter().for_each(poll_sockets);
            }
        }
        if STATE.compare_exchange(QUIET, RESTING, Relaxed, Relaxed).is_ok() {
            return;
        }
    }
}

/// A thread of a runtime looks at sockets and timers after so many polls of tasks. It is Tokio's default.
pub(crate) const EVENT_INTERVAL: u32 = 61;

/// Gives a free thread of the runtime so many polls that it must look at the sockets, as [`Builder::event_interval`] promises.
///
/// [`Builder::event_interval`]: tokio::runtime::Builder::event_interval
fn poll_sockets(runtime: &Handle) {
    let mut polls = 0..EVENT_INTERVAL;
    runtime.spawn(std::future::poll_fn(move |cx| match polls.next() {
        Some(_) => {
            cx.waker().wake_by_ref();
            Poll::Pending
        }
        None => Poll::Ready(()),
    }));
}
