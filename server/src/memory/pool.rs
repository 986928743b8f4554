//! The budget, and who has to give memory back when the process is over it.
//!
//! The process uses what is charged to accounts, and a rest: caches, RocksDB, Raft, stacks. The allocator keeps the
//! first up to date, a thread measures the second. What the rest leaves of the budget is the accounts' *allowance*.

use super::Work;
use super::account::{Account, Reserved};
use super::huge_pages::HugePages;
use super::system::{Purge, Usage, resident};
use crate::time_slices::beside_tasks;
use base::Striped;
use base::memory::{OutOfMemory, Reclaim, SMALL_BYTES};
use parking_lot::Mutex;
use std::cmp::Reverse;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize};
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

/// The shortest and the usual pause between two measurements.
const MEASURE_EVERY: Duration = Duration::from_millis(10);
const MEASURE_IDLE_EVERY: Duration = Duration::from_millis(100);

/// The rest does not grow by so much within the usual pause.
const ROOM_BYTES: usize = 2 << 30;

/// With several times that room, it waits for up to so many usual pauses.
const PAUSES_MAX: usize = 10;

/// How long work waits for larger takers to free their memory. Then it is refused too.
const PATIENCE: Duration = Duration::from_secs(5);
/// About what the thread of such work takes: its stack, and its cache of the allocator.
const WAITER_BYTES: usize = 1 << 20;
/// Pause between two looks of such work.
const LOOK_EVERY: Duration = Duration::from_millis(2);

/// An evicted session may have freed everything between two judgements. For so long its pages may still be resident.
const PURGE_TIME: Duration = Duration::from_secs(2);

/// Sessions below this size never wait for memory: one sample of the allocator may be all that they are charged.
const TINY_BYTES: usize = SMALL_BYTES / 2;

/// No estimate counts for more, so that sums of them cannot overflow.
const BYTES_MAX: usize = usize::MAX >> 16;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Limits {
    /// What the whole process should use at most.
    pub(super) budget: usize,
    /// What it must not pass even if that leaves nothing for statements.
    ceiling: usize,
}

impl Limits {
    /// `setting`: the budget, or 0 for a share of `system`, at which the process would be killed.
    pub(super) fn new(setting: u64, system: Option<usize>) -> Limits {
        let system = system.unwrap_or(BYTES_MAX).min(BYTES_MAX);
        let budget = match usize::try_from(setting).unwrap_or(BYTES_MAX) {
            0 => system / 4 * 3,
            bytes => bytes.min(BYTES_MAX),
        };
        Limits { budget, ceiling: budget.max(system / 8 * 7) }
    }

    /// What accounts may hold beside so many other bytes. Large caches do not leave them with nothing.
    pub(super) fn allowance(self, rest: usize) -> usize {
        let left = self.budget.saturating_sub(rest);
        left.max(self.budget / 8).min(self.ceiling.saturating_sub(rest))
    }

    /// What small accounts may hold together and still be spared.
    fn exempt(self) -> usize {
        self.budget / 8
    }

    /// By how much the others may go on while the largest taker frees its memory.
    fn slack(self) -> usize {
        self.budget / 16
    }
}

pub(super) struct Pool {
    pub(super) limits: Limits,
    usage: fn(Purge) -> Usage,
    /// Bytes that accounts have allocated.
    held: AtomicUsize,
    /// The same with what they have reserved.
    charged: AtomicUsize,
    /// The other bytes of the process, as last measured.
    rest: AtomicUsize,
    allowance: AtomicUsize,
    /// When they were last judged, the small accounts held more than is exempt.
    is_crowded: AtomicBool,
    accounts: Striped<Mutex<Vec<Weak<Account>>>>,
    caches: Striped<Mutex<Vec<Weak<dyn Reclaim>>>>,
    /// When the accounts were last judged. One thread does so at a time.
    judged: Mutex<Option<Instant>>,
    /// How much work waits for room.
    waiters: AtomicUsize,
    /// When a session was last ended.
    evicted: Mutex<Option<Instant>>,
    /// Statements and requests that were refused.
    pub(super) refusals: AtomicU64,
    /// How often the caches were emptied.
    pub(super) reclaims: AtomicU64,
    /// Sessions that were ended.
    pub(super) evictions: AtomicU64,
}

impl Pool {
    /// `usage` measures the process.
    pub(super) fn new(limits: Limits, usage: fn(Purge) -> Usage) -> Pool {
        Pool {
            limits,
            usage,
            held: AtomicUsize::new(0),
            charged: AtomicUsize::new(0),
            rest: AtomicUsize::new(0),
            allowance: AtomicUsize::new(limits.budget),
            is_crowded: AtomicBool::new(false),
            accounts: Striped::default(),
            caches: Striped::default(),
            reclaims: AtomicU64::new(0),
            judged: Mutex::default(),
            waiters: AtomicUsize::new(0),
            evicted: Mutex::default(),
            refusals: AtomicU64::new(0),
            evictions: AtomicU64::new(0),
        }
    }

    pub(super) fn open(&'static self) -> Arc<Account> {
        let account = Arc::new(Account::new(self));
        self.accounts.local().lock().push(Arc::downgrade(&account));
        account
    }

    pub(super) fn add_cache(&self, cache: Weak<dyn Reclaim>) {
        let mut caches = self.caches.local().lock();
        if caches.len() == caches.capacity() {
            caches.retain(|cache| cache.strong_count() > 0);
            let live = caches.len();
            caches.reserve(live);
        }
        caches.push(cache);
    }

    /// Empties all caches.
    fn reclaim(&self) {
        self.reclaims.fetch_add(1, Relaxed);
        for stripe in self.caches.iter() {
            let caches: Vec<_> = stripe.lock().iter().filter_map(Weak::upgrade).collect();
            caches.iter().for_each(|cache| cache.reclaim());
        }
    }

    /// Adds the changes of an account, which wrap around if they are negative.
    pub(super) fn book(&self, held: usize, charged: usize) {
        self.held.fetch_add(held, Relaxed);
        self.charged.fetch_add(charged, Relaxed);
    }

    pub(super) fn charged(&self) -> usize {
        self.charged.load(Relaxed)
    }

    pub(super) fn used(&self) -> usize {
        self.charged() + self.rest.load(Relaxed)
    }

    /// By how much the accounts would be over their allowance with so many more bytes.
    #[inline]
    fn excess(&self, more: usize) -> usize {
        self.charged().saturating_add(more).saturating_sub(self.allowance.load(Relaxed))
    }

    /// Half of the allowance is kept for what cannot go to files.
    pub(super) fn is_short(&self) -> bool {
        self.charged() > self.allowance.load(Relaxed) / 2
    }

    #[inline]
    pub(super) fn check(&self, work: &Work) -> Result<(), OutOfMemory> {
        self.hear(work)?;

        if self.excess(0) == 0 {
            return Ok(());
        }

        // Small statements go on: an operator has to be able to look, and to end sessions.
        let least = if self.is_crowded.load(Relaxed) { TINY_BYTES } else { SMALL_BYTES };
        if work.account.size() < least { Ok(()) } else { self.make_room(work) }
    }

    pub(super) fn need(&self, work: &Work, bytes: usize) -> Result<(), OutOfMemory> {
        if self.excess(bytes) == 0 { self.hear(work) } else { self.reserve(work, bytes).map(drop) }
    }

    pub(super) fn reserve(&self, work: &Work, bytes: usize) -> Result<Reserved, OutOfMemory> {
        self.hear(work)?;

        // Nobody has to make room for what could never fit.
        let needed = work.account.size() + bytes.min(BYTES_MAX);
        if needed > self.limits.budget {
            return Err(self.refuse(work, needed));
        }

        let reserved = work.account.reserve(bytes);
        if self.excess(0) > 0 {
            self.judge(Duration::ZERO);
            self.make_room(work)?;
        }
        Ok(reserved)
    }

    /// Fails if the work has a verdict.
    #[inline]
    fn hear(&self, work: &Work) -> Result<(), OutOfMemory> {
        work.account.verdict(work.epoch).map_or(Ok(()), |needed| Err(self.refusal(work, needed)))
    }

    fn refuse(&self, work: &Work, needed: usize) -> OutOfMemory {
        work.account.refuse(needed, work.epoch);
        self.refusal(work, needed)
    }

    #[cold]
    fn refusal(&self, work: &Work, needed: usize) -> OutOfMemory {
        if work.account.tell(work.epoch) {
            self.refusals.fetch_add(1, Relaxed);
            tracing::warn!(needed, used = self.used(), "out of memory: a statement is refused");
        }
        OutOfMemory { needed, budget: self.limits.budget }
    }

    pub(super) fn note_eviction(&self, account: &Account) -> OutOfMemory {
        let needed = account.size();
        account.leave();
        *self.evicted.lock() = Some(Instant::now());
        self.evictions.fetch_add(1, Relaxed);
        tracing::warn!(needed, used = self.used(), "out of memory: an idle session is ended");
        OutOfMemory { needed, budget: self.limits.budget }
    }

    /// Has the largest takers told to end. If this work is none of them, it waits until they have made room.
    #[cold]
    fn make_room(&self, work: &Work) -> Result<(), OutOfMemory> {
        let may_go_on = || {
            self.judge(LOOK_EVERY);
            self.hear(work).map(|()| self.excess(0) <= self.limits.slack())
        };
        if may_go_on()? {
            return Ok(());
        }

        // The others need the threads of the tasks to end. Hundreds of further threads would only add to the excess.
        let is_surplus = self.waiters.fetch_add(1, Relaxed) >= self.limits.slack() / WAITER_BYTES;
        let begun = Instant::now();
        let wait = || {
            while !may_go_on()? {
                if is_surplus || begun.elapsed() > PATIENCE {
                    return Err(self.refuse(work, work.account.size()));
                }
                std::thread::sleep(LOOK_EVERY);
            }
            Ok(())
        };
        let outcome = if is_surplus { wait() } else { beside_tasks(wait) };
        self.waiters.fetch_sub(1, Relaxed);
        outcome
    }

    /// Measures the rest. Returns the part of it that is allocated, and not only resident.
    fn measure(&self, purge: Purge) -> usize {
        // A large block that comes or goes meanwhile must not count as the rest.
        let before = self.held.load(Relaxed);
        let usage = (self.usage)(purge);
        let held = before.max(self.held.load(Relaxed));

        let rest = usage.resident.max(usage.allocated).saturating_sub(held);
        self.rest.store(rest, Relaxed);
        self.allowance.store(self.limits.allowance(rest), Relaxed);
        usage.allocated.saturating_sub(held)
    }

    /// Gives verdicts to as many of the largest takers as have to go, unless that was done within `pause`.
    pub(super) fn judge(&self, pause: Duration) {
        let mut judged = self.judged.lock();
        if judged.is_some_and(|judged| judged.elapsed() < pause) {
            return;
        }
        let mut accounts: Vec<Arc<Account>> = Vec::new();
        self.accounts
            .iter()
            .for_each(|own| accounts.extend(own.lock().iter().filter_map(Weak::upgrade)));

        // The caches yield before any work does.
        let mut verdicts = self.verdicts(&accounts);
        if verdicts.iter().any(|(_, is_chosen)| *is_chosen) {
            self.reclaim();
            verdicts = self.verdicts(&accounts);
        }

        let now = Instant::now();
        for (account, is_chosen) in verdicts {
            if is_chosen { account.choose(now) } else { account.spare() }
        }
        *judged = Some(now);
    }

    /// Measures, and says of each account whether it has to give its memory back.
    fn verdicts<'a>(&self, accounts: &'a [Arc<Account>]) -> Vec<(&'a Arc<Account>, bool)> {
        // An account may free the last of its memory during the measurement, which then still counts the pages.
        let was_leaving: usize = accounts.iter().map(|one| one.standing().leaving).sum();
        let allocated = self.measure(Purge::Above(self.limits.slack() / 4));

        let mut takers: Vec<_> = accounts.iter().map(|one| (one.standing(), one)).collect();
        takers.sort_by_key(|(standing, _)| Reverse(standing.size));

        // Pages stay resident until the last block in them is freed. Nobody else is to blame for them meanwhile.
        let leaving: usize = takers.iter().map(|(standing, _)| standing.leaving).sum();
        let has_left = self.evicted.lock().is_some_and(|evicted| evicted.elapsed() < PURGE_TIME);
        let rest = if leaving.max(was_leaving) < SMALL_BYTES && !has_left {
            self.rest.load(Relaxed)
        } else {
            allocated
        };
        let all: usize = takers.iter().map(|(standing, _)| standing.staying).sum();
        let mut excess = all.saturating_sub(self.limits.allowance(rest));

        // A thousand small sessions can take more than the budget, so only a share of it is exempt.
        let sizes = takers.iter().map(|(standing, _)| standing.size);
        let small: usize = sizes.filter(|size| *size < SMALL_BYTES).sum();
        let mut beyond_exempt = small.saturating_sub(self.limits.exempt());
        self.is_crowded.store(beyond_exempt > 0, Relaxed);

        let verdicts = takers.into_iter().map(|(standing, account)| {
            let is_small = standing.size < SMALL_BYTES;
            let is_chosen = excess > 0 && (!is_small || beyond_exempt > 0);
            excess = excess.saturating_sub(standing.size);
            beyond_exempt = beyond_exempt.saturating_sub(if is_small { standing.size } else { 0 });
            (account, is_chosen)
        });
        verdicts.collect()
    }

    /// Waits until a measurement is due. At the fastest pace jemalloc's statistics take a twentieth of a core, whereas the
    /// resident size is cheap to watch.
    fn pause(&self, was_over: bool) {
        let budget = self.limits.budget;
        if self.used() < (budget / 8).max(budget.saturating_sub(ROOM_BYTES)) {
            let pauses = (budget.saturating_sub(self.used()) / ROOM_BYTES).clamp(1, PAUSES_MAX);
            return std::thread::sleep(MEASURE_IDLE_EVERY * pauses as u32);
        }

        let (begun, before) = (Instant::now(), resident());
        let has_changed =
            || before.zip(resident()).is_none_or(|(a, b)| a.abs_diff(b) > self.limits.slack() / 16);
        while begun.elapsed() < MEASURE_IDLE_EVERY {
            std::thread::sleep(MEASURE_EVERY);
            if was_over || self.excess(0) > 0 || has_changed() {
                return;
            }
        }
    }

    /// Measures and judges until the process ends: takers may be idle, and the rest may grow.
    pub(super) fn monitor(&self) {
        let (mut was_over, mut huge_pages) = (false, HugePages::of_process());
        loop {
            self.pause(was_over);
            for accounts in self.accounts.iter() {
                accounts.lock().retain(|account| account.strong_count() > 0);
            }

            // Freed pages make later allocations faster, as long as there is room for them.
            let is_tight = self.used() > self.limits.budget / 2;
            self.measure(if is_tight { Purge::Above(self.limits.slack()) } else { Purge::Never });
            huge_pages.adjust(self.rest.load(Relaxed), self.limits.budget);

            // One more round takes back the verdicts of idle sessions.
            let is_over = self.excess(0) > 0;
            if std::mem::replace(&mut was_over, is_over) || is_over {
                self.judge(LOOK_EVERY);
            }
        }
    }
}
