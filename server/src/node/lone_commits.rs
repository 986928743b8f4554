//! The only writer of a single node does the rounds of the Raft loop itself, so that its commit passes no other thread
//! (`docs/design/replication.md#lone-commits`).
//!
//! A round waits for the disk, and meanwhile another client may connect or send a query. So **rounds run only inside of
//! `block_in_place`**, for which Tokio promises to hand the thread's other tasks to another thread.

use super::threads::Notify;
use std::cell::{Cell, RefCell};
use std::future::poll_fn;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::Ordering::{Relaxed, SeqCst};
use std::sync::atomic::{AtomicBool, AtomicU8, AtomicU64};
use std::task::{Context, Poll, Wake, Waker};
use tokio::runtime::Handle;

/// A session is the only writer once it has woken the loop so many times in a row.
const STREAK_MIN: u64 = 4;

/// After so many rounds a session returns to the runtime, and leaves the rest to the loop's thread.
const ROUNDS_MAX: usize = 24;

/// The session that has woken the loop last, and how often in a row.
static LAST: AtomicU64 = AtomicU64::new(0);
static STREAK: AtomicU64 = AtomicU64::new(0);

static HAS_PEERS: AtomicBool = AtomicBool::new(false);

thread_local! {
    /// The session that runs here, and whether it is the only writer.
    static SESSION: Cell<Option<(u64, bool)>> = const { Cell::new(None) };

    /// The threads whose next rounds it owes, the first one last.
    static BORROWED: RefCell<Vec<Arc<Notify>>> = const { RefCell::new(Vec::new()) };
}

/// In a cluster no session waits inside a sync: if the disk stalls, it has to go on with another leader.
pub(crate) fn note_peer() {
    if !HAS_PEERS.load(Relaxed) {
        HAS_PEERS.store(true, Relaxed);
    }
}

/// True if the calling session does the next round of this thread, which then need not be woken.
pub(super) fn borrow(thread: &Arc<Notify>) -> bool {
    let Some((session, is_lone)) = SESSION.get().filter(|_| !HAS_PEERS.load(Relaxed)) else {
        return false;
    };
    if LAST.swap(session, Relaxed) != session {
        STREAK.store(0, Relaxed);
        return false;
    }
    STREAK.fetch_add(1, Relaxed);

    // Long work goes on beside its proposals.
    let borrows = is_lone && !crate::time_slices::is_own_thread();
    if borrows {
        owe(thread);
    }
    borrows
}

fn owe(thread: &Arc<Notify>) {
    BORROWED.with_borrow_mut(|all| {
        if !all.iter().any(|own| Arc::ptr_eq(own, thread)) {
            all.insert(0, thread.clone());
        }
    });
}

/// Wakes the threads whose rounds the calling session has not done.
pub(crate) fn give_back() {
    BORROWED.with_borrow_mut(|all| all.drain(..).for_each(|thread| thread.notify()));
}

const FREE: u8 = 0;
const HELD: u8 = 1;
const WOKEN: u8 = 2;

/// Holds back the wake-up of a session that is doing a round: the runtime would wake another thread for it.
struct Relay {
    state: AtomicU8,
    task: Waker,
}

impl Relay {
    fn to(task: &Waker) -> Arc<Relay> {
        Arc::new(Relay { state: AtomicU8::new(FREE), task: task.clone() })
    }
}

impl Wake for Relay {
    fn wake(self: Arc<Self>) {
        self.wake_by_ref();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        if self.state.compare_exchange(HELD, WOKEN, SeqCst, SeqCst) == Err(FREE) {
            self.task.wake_by_ref();
        }
    }
}

/// One poll of a session. Also after a panic, no round stays owed.
struct Turn;

impl Drop for Turn {
    fn drop(&mut self) {
        if let Some((_, true)) = SESSION.take() {
            give_back();
        }
    }
}

/// Runs the messages of the session with this id.
pub(crate) async fn session<F: Future>(id: u64, session: F) -> F::Output {
    let (mut relay, mut session) = (Relay::to(Waker::noop()), pin!(session));
    let has_other_thread = Handle::current().metrics().num_workers() > 1;

    poll_fn(|cx| {
        let is_lone = has_other_thread
            && LAST.load(Relaxed) == id
            && STREAK.load(Relaxed) >= STREAK_MIN
            && !HAS_PEERS.load(Relaxed);
        SESSION.set(Some((id, is_lone)));
        let _turn = Turn;
        if !is_lone {
            return session.as_mut().poll(cx);
        }

        // Only the waker of the latest poll is sure to wake the task.
        if !relay.task.will_wake(cx.waker()) {
            relay = Relay::to(cx.waker());
        }
        let waker = Waker::from(relay.clone());
        let cx = &mut Context::from_waker(&waker);
        let polled = session.as_mut().poll(cx);
        if polled.is_ready() || BORROWED.with_borrow(Vec::is_empty) {
            return polled;
        }

        crate::time_slices::blocking(|| {
            // A second writer is served by the loop's own thread.
            for _ in (0..ROUNDS_MAX).take_while(|_| LAST.load(Relaxed) == id) {
                let Some(thread) = BORROWED.with_borrow_mut(Vec::pop) else { break };
                relay.state.store(HELD, SeqCst);
                if thread.run_borrowed() {
                    owe(&thread);
                }
                if relay.state.swap(FREE, SeqCst) == WOKEN
                    && let Poll::Ready(output) = session.as_mut().poll(cx)
                {
                    return Poll::Ready(output);
                }
            }
            Poll::Pending
        })
    })
    .await
}

#[cfg(test)]
mod tests {
    use super::super::threads::Poller;
    use super::*;
    use parking_lot::Mutex;
    use tokio::sync::oneshot;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn only_a_lone_writer_does_the_rounds_itself() {
        let (notify, proposal) =
            (Arc::new(Notify::default()), Arc::new(Mutex::new(None::<oneshot::Sender<bool>>)));
        let waiting = proposal.clone();
        let round = move |_: &dyn base::Clock| {
            // A round may block its thread until another task has run.
            let (done, has_run) = std::sync::mpsc::channel();
            tokio::spawn(async move { done.send(()) });
            has_run.recv_timeout(std::time::Duration::from_secs(60)).expect("another thread");

            let answered = waiting.lock().take().map(|answer| answer.send(SESSION.get().is_some()));
            Ok(shard::raft::Poll { did_work: answered.is_some(), next_wake: None })
        };
        let clock = Arc::new(crate::node::clock::RealClock::new(Handle::current()));
        let mut poller = Poller::start("raft", notify.clone(), clock, round).unwrap();

        let own_rounds = async |id: u64, commits: usize| {
            let (notify, proposal) = (notify.clone(), proposal.clone());
            let work = async move {
                let mut own = 0;
                for _ in 0..commits {
                    let (answer, answered) = oneshot::channel();
                    *proposal.lock() = Some(answer);
                    notify.notify_or_lend();
                    own += usize::from(answered.await.unwrap());
                    tokio::time::sleep(std::time::Duration::from_millis(2)).await;
                }
                own
            };
            tokio::spawn(session(id, work)).await.unwrap()
        };
        assert!(own_rounds(1, 50).await > 0);
        for id in [2, 1, 2, 1, 2, 1] {
            assert_eq!(own_rounds(id, 1).await, 0);
        }
        note_peer();
        assert_eq!(own_rounds(1, 50).await, 0);
        poller.stop();
    }
}
