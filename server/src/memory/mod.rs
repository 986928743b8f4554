//! One memory budget for the process: see `docs/design/queries.md#memory-budget`.
//!
//! ```text
//! allocator ─charges─► account of the thread's work ─► pool ◄─measures─ system
//!                           ▲                           │
//!     base::memory::check ──┴──── verdict for the largest taker
//! ```
//!
//! A session has an account, and so has a request of another node that may take much. What they hand to other threads
//! is a [`Job`], which is charged to the same account.

mod account;
mod allocator;
mod caches;
mod huge_pages;
mod metrics;
mod pool;
mod requests;
mod system;

pub(crate) use allocator::Allocator;
pub(crate) use caches::{CacheSize, Caches, balance_caches};
pub(crate) use metrics::MemoryMetrics;
pub(crate) use requests::serve;

use crate::exit::Failure;
use crate::settings::Settings;
use account::Account;
use base::memory::{Budget, OutOfMemory, Reclaim, Reservation};
use pool::{Limits, Pool};
use std::cell::RefCell;
use std::future::poll_fn;
use std::mem::ManuallyDrop;
use std::pin::pin;
use std::sync::{Arc, OnceLock, Weak};
use std::task::Poll;

static POOL: OnceLock<Pool> = OnceLock::new();

thread_local! {
    /// The allocator reads it, so it must not have a destructor. [`Work::enter`] leaves nothing in it.
    static CURRENT: RefCell<ManuallyDrop<Option<Work>>> =
        const { RefCell::new(ManuallyDrop::new(None)) };
}

/// Gives the process its budget.
pub(crate) fn start(settings: &Settings) -> Result<(), Failure> {
    let limits = Limits::new(settings.memory_bytes, system::memory_limit());
    let pool = POOL.get_or_init(|| Pool::new(limits, system::usage));
    base::memory::set_budget(&ThreadBudget);

    let caches = Caches::of(settings);
    let caches =
        caches.block_bytes.saturating_add(caches.scan_bytes).saturating_add(caches.row_bytes);
    if caches > limits.budget / 4 * 3 {
        let budget = limits.budget;
        tracing::warn!(caches, budget, "the caches leave little memory");
    }

    // It frees cached plans, which may be as deep as any statement.
    let monitor =
        std::thread::Builder::new().name("memory".into()).stack_size(crate::STACK).spawn(|| {
            let _ends_process = crate::node::EndsProcess("the memory monitor");
            pool.monitor()
        });
    monitor.map(drop).map_err(|error| Failure::new(format!("cannot start threads: {error}")))
}

/// Bytes that count against the budget.
pub(crate) fn used() -> usize {
    POOL.get().map_or(0, Pool::used)
}

/// True if the work of this thread has been told to give its memory back.
pub(crate) fn is_refused() -> bool {
    with_current(|work| work.account.verdict(work.epoch).is_some()).unwrap_or(false)
}

/// What a thread is working for.
#[derive(Clone)]
struct Work {
    account: Arc<Account>,
    /// For a job: the account's number of refusals when it began. It ends with the next one.
    epoch: Option<u64>,
}

impl Work {
    /// Charges what this thread allocates to the work, until the result is dropped.
    fn enter(&self) -> Outer {
        Outer::replace(Some(self.clone()))
    }
}

/// Restores the thread's former work when it is dropped, even after a panic.
struct Outer(Option<Work>);

impl Outer {
    fn replace(work: Option<Work>) -> Outer {
        Outer(ManuallyDrop::into_inner(CURRENT.replace(ManuallyDrop::new(work))))
    }
}

impl Drop for Outer {
    fn drop(&mut self) {
        drop(ManuallyDrop::into_inner(CURRENT.replace(ManuallyDrop::new(self.0.take()))));
    }
}

/// `None` if the thread works for the process as a whole.
#[inline]
fn with_current<T>(look: impl FnOnce(&Work) -> T) -> Option<T> {
    CURRENT.with(|current| current.try_borrow().ok()?.as_ref().map(look))
}

/// The budget as the other crates see it.
struct ThreadBudget;

impl Budget for ThreadBudget {
    fn check(&self) -> Result<(), OutOfMemory> {
        with_current(|work| work.account.pool.check(work)).unwrap_or(Ok(()))
    }

    fn need(&self, bytes: usize) -> Result<(), OutOfMemory> {
        with_current(|work| work.account.pool.need(work, bytes)).unwrap_or(Ok(()))
    }

    fn reserve(&self, bytes: usize) -> Result<Reservation, OutOfMemory> {
        let reserved = with_current(|work| work.account.pool.reserve(work, bytes)).transpose()?;
        Ok(reserved.map_or_else(Reservation::default, Reservation::new))
    }

    fn is_short(&self) -> bool {
        POOL.get().is_some_and(Pool::is_short)
    }

    #[expect(unsafe_code, reason = "the crate offers this counter only as a pointer")]
    fn allocated_by_thread(&self) -> u64 {
        // SAFETY: the counter lives as long as its thread, and no thread-local destructor calls this.
        tikv_jemalloc_ctl::thread::allocatedp::read().map_or(0, |bytes| unsafe { bytes.get() })
    }

    #[expect(unsafe_code, reason = "the crate offers this counter only as a pointer")]
    fn freed_by_thread(&self) -> u64 {
        // SAFETY: as above.
        tikv_jemalloc_ctl::thread::deallocatedp::read().map_or(0, |bytes| unsafe { bytes.get() })
    }

    fn bytes(&self) -> usize {
        POOL.get().map_or(0, |pool| pool.limits.budget)
    }

    fn add_cache(&self, cache: Weak<dyn Reclaim>) {
        let _outer = Outer::replace(None);
        if let Some(pool) = POOL.get() {
            pool.add_cache(cache);
        }
    }

    fn uncharged(&self, work: &mut dyn FnMut()) {
        let _outer = Outer::replace(None);
        work();
    }
}

/// Closes an account when it is dropped.
struct Owner(Work);

impl Drop for Owner {
    fn drop(&mut self) {
        self.0.account.close();
    }
}

/// Runs a session with an account of its own. Between two [`Busy`] times it cannot be told to free its memory: if it
/// is the largest taker then, it is dropped.
pub(crate) async fn session<F: Future>(session: F) -> Result<F::Output, OutOfMemory> {
    let Some(pool) = POOL.get() else { return Ok(session.await) };
    let owner = Owner(Work { account: pool.open(), epoch: None });

    let mut session = pin!(Some(session));
    poll_fn(|cx| {
        let account = &owner.0.account;
        let _outer = owner.0.enter();
        let Some(running) = session.as_mut().as_pin_mut().filter(|_| !account.is_evicted()) else {
            // What another thread frees for it is a job of its account then. So nobody else is blamed meanwhile.
            let error = pool.note_eviction(account);
            session.set(None);
            return Poll::Ready(Err(error));
        };

        let polled = running.poll(cx);
        if polled.is_pending() {
            account.wake_on_verdict(cx.waker());
        }
        polled.map(Ok)
    })
    .await
}

/// Runs a statement of the node itself, or a request of another one, with an account of its own.
pub(crate) async fn statement<F: Future>(statement: F) -> F::Output {
    let Some(pool) = POOL.get() else { return statement.await };
    let owner = Owner(Work { account: pool.open(), epoch: None });
    let _busy = Busy::of(&owner.0);
    charged(&owner.0, statement).await
}

/// An account for several requests, which keep memory between them.
pub(crate) struct SharedAccount(Option<(Busy, Owner)>);

impl SharedAccount {
    pub(crate) fn open() -> SharedAccount {
        let owner = POOL.get().map(|pool| Owner(Work { account: pool.open(), epoch: None }));
        SharedAccount(owner.map(|owner| (Busy::of(&owner.0), owner)))
    }

    pub(crate) async fn run<F: Future>(&self, request: F) -> F::Output {
        match &self.0 {
            Some((_, owner)) => charged(&owner.0, request).await,
            None => request.await,
        }
    }
}

async fn charged<F: Future>(work: &Work, future: F) -> F::Output {
    let mut future = pin!(future);
    poll_fn(|cx| {
        let _outer = work.enter();
        future.as_mut().poll(cx)
    })
    .await
}

/// The time in which a session handles one message. A verdict holds to its end.
pub(crate) struct Busy(Arc<Account>);

impl Busy {
    /// For the session that this thread is working for.
    pub(crate) fn begin() -> Option<Busy> {
        with_current(Busy::of)
    }

    fn of(work: &Work) -> Busy {
        work.account.begin_message();
        Busy(work.account.clone())
    }
}

impl Drop for Busy {
    fn drop(&mut self) {
        self.0.end_message();
    }
}

/// Work that a statement hands to another thread or task. It may go on, or free memory, after the statement's end.
pub(crate) struct Job(Option<Work>);

impl Job {
    /// A job of the work that this thread is doing.
    pub(crate) fn new() -> Job {
        Job(with_current(|work| {
            let epoch = work.account.begin_job();
            Work { account: work.account.clone(), epoch: work.epoch.or(Some(epoch)) }
        }))
    }

    pub(crate) fn call(self, call: impl FnOnce()) {
        let _outer = self.0.as_ref().map(Work::enter);
        call();
    }

    pub(crate) async fn run<F: Future>(self, future: F) -> F::Output {
        match &self.0 {
            Some(work) => charged(work, future).await,
            None => future.await,
        }
    }
}

impl Drop for Job {
    fn drop(&mut self) {
        if let Some(work) = &self.0 {
            work.account.end_job();
        }
    }
}

#[cfg(test)]
mod tests;
