//! Time slices: limits how long one task may compute while others wait.
//!
//! Tasks share a few threads. A task that computes for long delays all others, and the handling of
//! sockets. So work of unknown length runs in time slices:
//!
//! 1. Its first time slices are short. Long loops ask `Clock::is_time_slice_over` and let the other tasks run
//!    first.
//! 2. After computing for [`SHORT_WORK_MAX`] in total it counts as long work. Then it runs on
//!    threads of its own (`block_in_place`), and the operating system shares the processors fairly.
//! 3. If it only waits from then on, it counts as short work again. On a busy machine any work may seem
//!    to compute for long, because its thread got no processor for a while.
//! 4. The long work of statements takes turns, in the queue of [`admission`].
//!
//! Most statements are done in their first time slice, which costs nothing but writing a number.
//!
//! A single call that computes for long, like one that builds a huge value, may still block one of the
//! shared threads. The other threads do the rest of the work, as long as one of them polls the sockets;
//! [`keep_watch`] makes sure of that.

mod admission;
mod long_scans;
mod watchdog;

pub(crate) use admission::{AdmissionMetrics, set_slots};
pub(crate) use long_scans::{LongScans, PageStart};
pub(crate) use watchdog::{EVENT_INTERVAL, keep_watch};

use admission::{QUEUE, Ticket};
use std::cell::Cell;
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::task::{Context, Poll};
use std::time::{Duration, Instant};

/// Work that has computed for longer than this moves to a thread of its own.
const SHORT_WORK_MAX: Duration = Duration::from_millis(1);

/// A statement that has computed for longer than this needs a slot for each further time slice.
const UNQUEUED_MAX: Duration = Duration::from_millis(10);

/// Most time slices on threads of their own at the same time. Further long work uses the shared threads, in
/// short time slices: with more threads each of them would only get less of the processors, and threads need
/// memory.
const OWN_THREADS_MAX: usize = 64;

/// Length of a time slice on a thread that other tasks share.
const SHORT_SLICE: Duration = Duration::from_millis(1);

/// Length of a time slice on a thread of its own. It has an end so that the task can check timers and the
/// client.
const LONG_SLICE: Duration = Duration::from_millis(20);

thread_local! {
    /// The end of the present time slice of the task on this thread.
    static END: Cell<Option<Instant>> = const { Cell::new(None) };

    /// Whether that task has been told to pause.
    static PAUSE: Cell<Pause> = const { Cell::new(Pause::None) };

    /// True while that task has the thread for itself.
    static IS_OWN_THREAD: Cell<bool> = const { Cell::new(false) };
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Pause {
    None,
    /// It was told in this time slice.
    Due,
    /// It was told in the last one, and is on its way back to that place since then.
    Ending(Instant),
}

/// True when the running task should let the others run first.
pub(crate) fn is_over() -> bool {
    END.get().is_some() && is_over_at(Instant::now())
}

fn is_over_at(now: Instant) -> bool {
    let Some(end) = END.get() else { return false };

    // In a deep plan the way back may take longer than a time slice, and the work would never go on.
    if let Pause::Ending(begun) = PAUSE.get() {
        END.set(Some(end.max(now + 2 * (now - begun))));
        PAUSE.set(Pause::None);
        return false;
    }
    if now >= end {
        PAUSE.set(Pause::Due);
    }
    now >= end
}

/// True when the running task may wait for a disk: no other task needs its thread.
pub(crate) fn is_own_thread() -> bool {
    IS_OWN_THREAD.get()
}

/// The time slices of some work.
pub(crate) struct TimeSlices {
    /// The time that the work has computed, since it last did nothing but wait.
    computed: Duration,
    /// The work is long, whatever its time slices look like.
    is_known_long: bool,
    /// It may have to wait for admission.
    queues: bool,
    /// Its last time slice was used up.
    has_paused: bool,
    ticket: Option<Ticket>,
}

impl TimeSlices {
    /// The time slices of work that is probably short.
    pub(crate) fn new() -> TimeSlices {
        TimeSlices {
            computed: Duration::ZERO,
            is_known_long: false,
            queues: true,
            has_paused: false,
            ticket: None,
        }
    }

    /// The time slices of work that is known to be long.
    pub(crate) fn long() -> TimeSlices {
        TimeSlices { is_known_long: true, ..TimeSlices::new() }
    }

    /// From now on the work does not wait for admission.
    pub(crate) fn exempt(&mut self) {
        (self.queues, self.ticket) = (false, None);
    }

    /// True if its next time slice needs a slot. One within another has it already.
    pub(crate) fn needs_slot(&self) -> bool {
        (self.is_known_long || self.computed >= UNQUEUED_MAX) && self.queues && END.get().is_none()
    }

    fn is_long(&self) -> bool {
        self.is_known_long || self.computed >= SHORT_WORK_MAX
    }

    /// Polls the work for one time slice, which begins at `now`.
    pub(crate) fn poll<F: Future + ?Sized>(
        &mut self,
        work: Pin<&mut F>,
        cx: &mut Context<'_>,
        now: Instant,
    ) -> Poll<F::Output> {
        // Work that is refused for its memory only has to free that, and the holders of the slots may be waiting for it.
        if self.needs_slot()
            && !crate::memory::is_refused()
            && self.ticket.get_or_insert_with(|| QUEUE.enter(now)).must_wait(cx.waker())
        {
            return Poll::Pending;
        }
        let _slot = self.ticket.take();

        if self.queues || self.is_long() {
            watchdog::rouse();
        }

        let own_thread = if self.is_long() { OwnThread::take() } else { None };
        let end = now + if own_thread.is_some() { LONG_SLICE } else { SHORT_SLICE };

        let is_own = IS_OWN_THREAD.replace(own_thread.is_some());
        let pause = PAUSE.replace(if self.has_paused { Pause::Ending(now) } else { Pause::None });
        let _outer = Outer(END.replace(Some(end)), is_own, pause);

        // Count this time slice before the check below: `end` waits for all time slices that were counted.
        let _counted = Counted::new();
        if ENDED.load(Ordering::SeqCst) {
            return Poll::Pending;
        }
        let polled = match own_thread {
            Some(_) => tokio::task::block_in_place(|| work.poll(cx)),
            None => work.poll(cx),
        };

        // Completed work needs no further time slice, so the time need not be read.
        if polled.is_pending() {
            self.has_paused = PAUSE.get() == Pause::Due;
            self.note(now.elapsed());
        }
        polled
    }

    /// Takes the length of a time slice into account, after which the work waits.
    fn note(&mut self, slice: Duration) {
        if self.is_long() && slice < SHORT_SLICE {
            self.computed = Duration::ZERO;
        } else {
            self.computed += slice;
        }
    }
}

/// Number of time slices on threads of their own.
static OWN_THREADS: AtomicUsize = AtomicUsize::new(0);

/// The right to a thread of its own for one time slice.
struct OwnThread;

impl OwnThread {
    /// `None` if there are too many.
    fn take() -> Option<OwnThread> {
        let more = |count| (count < OWN_THREADS_MAX).then_some(count + 1);
        let taken = OWN_THREADS.try_update(Ordering::Relaxed, Ordering::Relaxed, more);

        // `then_some` would make the value in both cases, and dropping it gives back a thread.
        taken.is_ok().then(|| OwnThread)
    }
}

impl Drop for OwnThread {
    fn drop(&mut self) {
        OWN_THREADS.fetch_sub(1, Ordering::Relaxed);
    }
}

/// Restores what holds for the surrounding time slice when it is dropped, even after a panic.
struct Outer(Option<Instant>, bool, Pause);

impl Drop for Outer {
    fn drop(&mut self) {
        END.set(self.0);
        IS_OWN_THREAD.set(self.1);
        PAUSE.set(self.2);
    }
}

/// Number of time slices that are running now.
static RUNNING: AtomicU64 = AtomicU64::new(0);

/// True when the process ends: then no time slice begins any more.
static ENDED: AtomicBool = AtomicBool::new(false);

/// Lets no more time slices begin, and waits for the running ones, at most for this time. The threads must
/// not be stopped earlier: work in a time slice would find their timers gone, and panic.
pub(crate) fn end(limit: Duration) {
    ENDED.store(true, Ordering::SeqCst);
    let begun = Instant::now();
    while RUNNING.load(Ordering::SeqCst) > 0 && begun.elapsed() < limit {
        std::thread::sleep(SHORT_SLICE);
    }
}

/// Counts a time slice in [`RUNNING`] until it is dropped.
struct Counted;

impl Counted {
    fn new() -> Counted {
        RUNNING.fetch_add(1, Ordering::SeqCst);
        Counted
    }
}

impl Drop for Counted {
    fn drop(&mut self) {
        RUNNING.fetch_sub(1, Ordering::Relaxed);
    }
}

/// Runs the cluster's own work of unknown length in time slices. It never waits for admission.
pub(crate) async fn in_time_slices<F: Future>(work: F) -> F::Output {
    run(work, TimeSlices { queues: false, ..TimeSlices::new() }).await
}

/// Runs a statement in time slices.
pub(crate) async fn in_statement_slices<F: Future>(work: F) -> F::Output {
    run(work, TimeSlices::new()).await
}

/// The same for work that is known to be long.
pub(crate) async fn in_long_time_slices<F: Future>(work: F) -> F::Output {
    run(work, TimeSlices::long()).await
}

/// Makes a call that may compute for long without a pause, beside the threads of the tasks.
pub(crate) fn beside_tasks<T>(call: impl FnOnce() -> T) -> T {
    crate::node::lone_commits::give_back();
    blocking(call)
}

/// Makes a call that blocks its thread, whose other tasks move to another one. [`end`] waits for it.
pub(crate) fn blocking<T>(call: impl FnOnce() -> T) -> T {
    let _counted = Counted::new();
    watchdog::rouse();
    tokio::task::block_in_place(call)
}

async fn run<F: Future>(work: F, mut slices: TimeSlices) -> F::Output {
    let mut work = std::pin::pin!(work);
    std::future::poll_fn(|cx| slices.poll(work.as_mut(), cx, Instant::now())).await
}

#[cfg(test)]
mod tests;
