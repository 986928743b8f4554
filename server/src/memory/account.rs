//! What one session or request holds, and whether it has to give it back.

use super::pool::Pool;
use base::memory::SMALL_BYTES;
use futures::task::AtomicWaker;
use std::sync::atomic::Ordering::{Relaxed, SeqCst};
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize};
use std::sync::{Arc, Mutex, PoisonError};
use std::task::Waker;
use std::time::{Duration, Instant};

/// How long an idle session may be the largest taker before it is ended. If it is only between two statements, the
/// next one gets the error instead.
const GRACE: Duration = Duration::from_millis(250);

/// The transaction of an evicted session is rolled back by another task. For so long it may still hold its writes.
const ROLLBACK_TIME: Duration = Duration::from_secs(5);

pub(super) struct Account {
    pub(super) pool: &'static Pool,
    /// The allocator takes this lock, so nothing is allocated or freed under it.
    ledger: Mutex<Ledger>,
    /// [`Ledger::size`], for checks without the lock.
    size: AtomicUsize,
    /// Its size when it was chosen to give its memory back; 0 if it was not.
    verdict: AtomicUsize,
    /// How many messages have ended with a verdict.
    epoch: AtomicU64,
    /// A check has failed during this message.
    is_told: AtomicBool,
    is_busy: AtomicBool,
    is_evicted: AtomicBool,
    waker: AtomicWaker,
}

#[derive(Default)]
struct Ledger {
    /// Bytes that are allocated.
    held: usize,
    /// Bytes that are reserved on top of `base`.
    reserved: usize,
    base: usize,
    /// The most that was held since the last reservation began.
    peak: usize,
    /// The part that belongs to jobs of earlier messages, and goes with them.
    leftover: usize,
    jobs: usize,
    has_new_job: bool,
    /// Since when it is among the largest takers of a process that is over its budget.
    chosen: Option<Instant>,
    /// When the owner was evicted, and began to free its memory.
    left: Option<Instant>,
    is_closed: bool,
}

impl Ledger {
    /// What counts against the budget.
    fn charge(&self) -> usize {
        if self.reserved == 0 { self.held } else { self.held.max(self.base + self.reserved) }
    }

    /// What a verdict would free.
    fn size(&self) -> usize {
        if self.is_closed { 0 } else { self.charge() - self.leftover }
    }
}

/// An account as the pool judges it.
pub(super) struct Standing {
    /// Bytes that a verdict would free.
    pub(super) size: usize,
    /// Bytes that are on their way back.
    pub(super) leaving: usize,
    /// All others. Those of a closed account have no owner that could free them.
    pub(super) staying: usize,
}

/// Reserved bytes, until this is dropped.
pub(super) struct Reserved {
    account: Arc<Account>,
    bytes: usize,
}

impl Drop for Reserved {
    fn drop(&mut self) {
        let (reserved, taken) = self.account.change(|ledger| {
            let reserved = ledger.reserved;
            ledger.reserved -= self.bytes;
            (reserved, ledger.peak.saturating_sub(ledger.base))
        });
        if taken > reserved + SMALL_BYTES {
            tracing::debug!(reserved, taken, "a step took more memory than it had reserved");
        }
    }
}

impl Account {
    pub(super) fn new(pool: &'static Pool) -> Account {
        Account {
            pool,
            ledger: Mutex::default(),
            size: AtomicUsize::new(0),
            verdict: AtomicUsize::new(0),
            epoch: AtomicU64::new(0),
            is_told: AtomicBool::new(false),
            is_busy: AtomicBool::new(false),
            is_evicted: AtomicBool::new(false),
            waker: AtomicWaker::new(),
        }
    }

    /// Changes the ledger, and the sums of the pool with it.
    fn change<T>(&self, change: impl FnOnce(&mut Ledger) -> T) -> T {
        let mut ledger = self.ledger.lock().unwrap_or_else(PoisonError::into_inner);
        let (held, charge) = (ledger.held, ledger.charge());
        let changed = change(&mut ledger);

        ledger.leftover = if ledger.jobs == 0 { 0 } else { ledger.leftover.min(ledger.charge()) };
        self.size.store(ledger.size(), Relaxed);
        self.pool.book(ledger.held.wrapping_sub(held), ledger.charge().wrapping_sub(charge));
        changed
    }

    pub(super) fn size(&self) -> usize {
        self.size.load(Relaxed)
    }

    /// Work of this epoch has allocated bytes.
    pub(super) fn add(&self, bytes: usize, epoch: Option<u64>) {
        let is_leftover = self.is_past(epoch);
        self.change(|ledger| {
            ledger.held += bytes;
            ledger.peak = ledger.peak.max(ledger.held);
            ledger.leftover += if is_leftover { bytes } else { 0 };
        });
    }

    pub(super) fn subtract(&self, bytes: usize) {
        self.change(|ledger| ledger.held = ledger.held.saturating_sub(bytes));
    }

    pub(super) fn reserve(self: &Arc<Self>, bytes: usize) -> Reserved {
        self.change(|ledger| {
            // An outer step may have allocated more than it has reserved.
            ledger.base = ledger.charge() - ledger.reserved;
            if ledger.reserved == 0 {
                ledger.peak = ledger.held;
            }
            ledger.reserved += bytes;
        });
        Reserved { account: self.clone(), bytes }
    }

    /// True for a job whose statement was refused.
    fn is_past(&self, epoch: Option<u64>) -> bool {
        epoch.is_some_and(|epoch| epoch < self.epoch.load(Relaxed))
    }

    /// If work of this epoch has to end: the bytes that it is refused for.
    #[inline]
    pub(super) fn verdict(&self, epoch: Option<u64>) -> Option<usize> {
        match self.verdict.load(SeqCst) {
            0 => self.is_past(epoch).then(|| self.size()),
            size => Some(size),
        }
    }

    /// False if this refusal was counted already: a message has one at most.
    pub(super) fn tell(&self, epoch: Option<u64>) -> bool {
        !(self.is_past(epoch) || self.is_busy.load(Relaxed) && self.is_told.swap(true, Relaxed))
    }

    pub(super) fn standing(&self) -> Standing {
        self.change(|ledger| {
            let is_refused = self.is_busy.load(Relaxed) && self.verdict.load(Relaxed) != 0;
            let is_leaving = |left: Instant| !ledger.is_closed || left.elapsed() < ROLLBACK_TIME;
            let is_ending = is_refused || ledger.left.is_some_and(is_leaving);
            let (size, leaving) =
                if is_ending { (0, ledger.charge()) } else { (ledger.size(), ledger.leftover) };
            Standing { size, leaving, staying: ledger.charge() - leaving }
        })
    }

    /// Ends the present message, as a verdict of the pool does.
    pub(super) fn refuse(&self, needed: usize, epoch: Option<u64>) {
        self.change(|_| {
            if self.is_busy.load(Relaxed) && !self.is_past(epoch) {
                self.verdict.store(needed.max(1), SeqCst);
            }
        });
    }

    /// Tells the owner to give its memory back. An idle one is evicted if this goes on for long enough.
    pub(super) fn choose(&self, now: Instant) {
        self.change(|ledger| {
            // The message may have ended since the pool looked.
            if ledger.size() == 0 {
                return;
            }
            self.verdict.store(ledger.size(), SeqCst);
            let is_overdue = now.duration_since(*ledger.chosen.get_or_insert(now)) >= GRACE;
            self.is_evicted.store(is_overdue && !self.is_busy.load(Relaxed), SeqCst);
        });
        self.waker.wake();
    }

    /// Takes a verdict back, unless a statement may have heard it.
    pub(super) fn spare(&self) {
        self.change(|ledger| {
            ledger.chosen = None;
            if !self.is_busy.load(Relaxed) {
                self.verdict.store(0, SeqCst);
                self.is_evicted.store(false, SeqCst);
            }
        });

        // The owner may have begun to wait just as its verdict came.
        if self.verdict.load(Relaxed) != 0 && !self.is_told.load(Relaxed) {
            self.waker.wake();
        }
    }

    pub(super) fn is_evicted(&self) -> bool {
        self.is_evicted.load(SeqCst) && !self.is_busy.load(Relaxed)
    }

    /// The owner has heard of its eviction. Nobody else is to blame for what it holds until it has ended.
    pub(super) fn leave(&self) {
        self.change(|ledger| ledger.left = Some(Instant::now()));
    }

    /// A session that waits, for a lock or for its client, has to hear a verdict too.
    pub(super) fn wake_on_verdict(&self, waker: &Waker) {
        self.waker.register(waker);
    }

    pub(super) fn begin_message(&self) {
        self.is_busy.store(true, Relaxed);

        // The message may be the one that frees the memory. Otherwise its first check brings the verdict again.
        if self.verdict.load(Relaxed) != 0 {
            self.verdict.store(0, SeqCst);
            self.is_evicted.store(false, SeqCst);
        }
    }

    pub(super) fn end_message(&self) {
        if self.size() < SMALL_BYTES && self.verdict.load(Relaxed) == 0 {
            self.is_busy.store(false, Relaxed);
            return;
        }

        self.change(|ledger| {
            // The next statement is not to blame for what the jobs of this one have not freed yet.
            if std::mem::take(&mut ledger.has_new_job) {
                ledger.leftover = ledger.charge();
            }
            if self.verdict.load(Relaxed) != 0 {
                self.epoch.fetch_add(1, SeqCst);
                self.verdict.store(0, SeqCst);
            }
            if self.is_told.swap(false, Relaxed) {
                ledger.chosen = None;
            }
            self.is_busy.store(false, Relaxed);
        });
    }

    /// Returns the epoch of the job.
    pub(super) fn begin_job(&self) -> u64 {
        self.change(|ledger| {
            ledger.jobs += 1;
            ledger.has_new_job = true;
        });
        self.epoch.load(Relaxed)
    }

    pub(super) fn end_job(&self) {
        self.change(|ledger| ledger.jobs -= 1);
    }

    /// The owner has ended, and so should its jobs. What it has allocated counts until it is freed.
    pub(super) fn close(&self) {
        self.epoch.fetch_add(1, SeqCst);
        self.change(|ledger| {
            ledger.is_closed = true;
            ledger.leftover = ledger.charge();
        });
        drop(self.waker.take());
    }
}
