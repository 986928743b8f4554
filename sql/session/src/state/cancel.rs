//! How a running statement is told to end: by a cancel request, by its timeout, by shutdown,
//! by the memory budget, or because its client has disconnected.
//!
//! An interrupt drops the future of the statement, which is right for all that a rollback undoes. It is wrong for a
//! commit: the writes may be on their way to a range, and the client would hear 57014 of a transaction that commits a
//! moment later. So whatever cannot be taken back runs under the guard [`Irreversible`]
//! (`docs/design/transactions.md#interrupts`).

use super::errors::{cancelled_by_user, terminated_by_administrator};
use super::guc::Guc;
use super::session_state::SessionState;
use base::zoo::Bug;
use base::{Clock, MonoTime};
use functions::with_waiter;
use futures::future::{Either, select};
use futures::task::AtomicWaker;
use std::future::{pending, poll_fn};
use std::pin::{Pin, pin};
use std::sync::atomic::{AtomicU8, AtomicU32, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::task::{Poll, Waker};
use std::time::Duration;
use types::{Severity, SqlError, SqlResult, SqlState, sqlstate};

const RUNNING: u8 = 0;
const CANCEL: u8 = 1;
const TERMINATE: u8 = 2;
const CLIENT_LOST: u8 = 3;
const TRANSACTION_TIMED_OUT: u8 = 4;

/// PostgreSQL has this code since version 17.
const TRANSACTION_TIMEOUT: SqlState = SqlState("25P04");

/// Interval of the checks whether the client of a running statement is still connected.
pub const CLIENT_CHECK_INTERVAL: Duration = Duration::from_millis(10);
/// So many intervals pass before the first check: a client that only closes its sending side still gets
/// the answer to a short statement. They are counted, so that a stall of the process uses up only one.
pub const CLIENT_GRACE_INTERVALS: u8 = 7;

/// Shared between a session and all that may interrupt it.
#[derive(Default)]
pub struct CancelToken {
    request: AtomicU8,
    /// Nanoseconds of [`MonoTime`] when the statement times out; 0 for never.
    deadline: AtomicU64,
    /// The same for the transaction, whose timeout ends the session.
    transaction_deadline: AtomicU64,
    waker: AtomicWaker,
    /// Tells whether the client has disconnected.
    is_client_gone: OnceLock<Box<dyn Fn() -> bool + Send + Sync>>,
    /// Nanoseconds of [`MonoTime`] when it is asked next; 0 at the start of a message.
    next_client_check: AtomicU64,
    /// The intervals of grace that this message has begun.
    grace_used: AtomicU8,
    /// How many open blocks of code handle 57014.
    catchers: AtomicU32,
    /// How many [`Irreversible`] guards live.
    guards: AtomicU32,
    /// A request holds for all later messages too.
    is_sticky: bool,
}

impl CancelToken {
    /// That of a shadow session, whose messages are all one request.
    pub(crate) fn sticky() -> CancelToken {
        CancelToken { is_sticky: true, ..CancelToken::default() }
    }

    /// Ends the statement that is running now, if any, with 57014.
    pub fn cancel(&self) {
        let _ = self.request.compare_exchange(RUNNING, CANCEL, Ordering::AcqRel, Ordering::Acquire);
        self.waker.wake();
    }

    /// Ends the session with 57P01: the running statement now, or the next one.
    pub fn terminate(&self) {
        self.request.store(TERMINATE, Ordering::Release);
        self.waker.wake();
    }

    /// Ends the running statement with 08006.
    pub fn lose_client(&self) {
        let _ = self.request.compare_exchange(
            RUNNING,
            CLIENT_LOST,
            Ordering::AcqRel,
            Ordering::Acquire,
        );
        self.waker.wake();
    }

    /// True if the statement would end as soon as it went on. Otherwise a later request wakes the task.
    pub fn is_interrupted(&self, now: MonoTime, waker: &Waker) -> bool {
        self.waker.register(waker);
        let has_passed =
            |deadline: &AtomicU64| (1..=now.0).contains(&deadline.load(Ordering::Relaxed));
        self.request.load(Ordering::Acquire) != RUNNING
            || has_passed(&self.deadline)
            || has_passed(&self.transaction_deadline)
    }

    /// True if the client was found gone during this message.
    pub fn is_client_lost(&self) -> bool {
        self.request.load(Ordering::Acquire) == CLIENT_LOST
    }

    /// Lets statements that compute without a pause find out that their client has disconnected.
    /// The first call counts.
    pub fn watch_client(&self, is_gone: impl Fn() -> bool + Send + Sync + 'static) {
        self.is_client_gone.get_or_init(|| Box::new(is_gone));
    }

    /// Cancels the statement if its client is gone. Short statements never ask the socket.
    fn check_client(&self, clock: &dyn Clock) {
        let Some(is_gone) = self.is_client_gone.get() else { return };
        let (now, next) = (clock.now(), self.next_client_check.load(Ordering::Relaxed));
        if now.0 < next {
            return;
        }

        self.next_client_check.store((now + CLIENT_CHECK_INTERVAL).0, Ordering::Relaxed);
        let used = if next == 0 { 0 } else { self.grace_used.load(Ordering::Relaxed) };
        if used < CLIENT_GRACE_INTERVALS {
            self.grace_used.store(used + 1, Ordering::Relaxed);
        } else if is_gone() {
            self.lose_client();
        }
    }

    /// True once [`CancelToken::terminate`] was called: the connection should close.
    pub fn is_terminated(&self) -> bool {
        self.request.load(Ordering::Acquire) == TERMINATE
    }

    /// Ends once [`CancelToken::terminate`] was called. For a session between statements.
    pub async fn terminated(&self) {
        poll_fn(|cx| {
            self.waker.register(cx.waker());
            if self.is_terminated() { Poll::Ready(()) } else { Poll::Pending }
        })
        .await
    }

    /// A message of the client begins: an earlier cancel request came too late. A later one holds for
    /// the whole message, also if it comes between two statements of a query string.
    pub(crate) fn begin_message(&self) {
        let forget = |request| {
            (matches!(request, CANCEL | CLIENT_LOST) && !self.is_sticky).then_some(RUNNING)
        };
        let _ = self.request.try_update(Ordering::AcqRel, Ordering::Acquire, forget);
        self.clear_deadline();
        self.next_client_check.store(0, Ordering::Relaxed);
    }

    /// A handler has caught the cancel request or the timeout. Each comes only once.
    pub(crate) fn caught(&self, clock: &dyn Clock) {
        let _ = self.request.compare_exchange(CANCEL, RUNNING, Ordering::AcqRel, Ordering::Acquire);
        if self.deadline.load(Ordering::Relaxed) <= clock.now().0 {
            self.clear_deadline();
        }
    }

    /// The session is over. What has ended its last statement must not end its clean-up.
    pub(crate) fn begin_close(&self) {
        self.request.store(RUNNING, Ordering::Release);
        self.set_transaction_deadline(None);
        self.clear_deadline();
    }

    /// Sets the time at which the statement times out. An earlier call counts: the timeout of a
    /// long text begins before it is parsed.
    pub(crate) fn begin_timeout(&self, deadline: MonoTime) {
        if self.deadline.load(Ordering::Relaxed) == 0 {
            self.deadline.store(deadline.0.max(1), Ordering::Relaxed);
        }
    }

    /// The next statement has a timeout of its own.
    pub(crate) fn clear_deadline(&self) {
        self.deadline.store(0, Ordering::Relaxed);
    }

    /// Runs work whose time does not count for the statement's timeout.
    pub(crate) async fn untimed<T>(&self, clock: &dyn Clock, work: impl Future<Output = T>) -> T {
        let deadline = MonoTime(self.deadline.load(Ordering::Relaxed));
        let left = (deadline.0 != 0).then(|| deadline.since(clock.now()));
        self.clear_deadline();
        let done = work.await;
        left.into_iter().for_each(|left| self.begin_timeout(clock.now() + left));
        done
    }

    pub(crate) fn transaction_deadline(&self) -> Option<MonoTime> {
        Some(MonoTime(self.transaction_deadline.load(Ordering::Relaxed))).filter(|at| at.0 != 0)
    }

    pub(crate) fn set_transaction_deadline(&self, deadline: Option<MonoTime>) {
        self.transaction_deadline.store(deadline.map_or(0, |at| at.0), Ordering::Relaxed);
    }

    /// True once a statement has met `transaction_timeout`: the connection should close.
    pub fn has_transaction_timed_out(&self) -> bool {
        self.request.load(Ordering::Acquire) == TRANSACTION_TIMED_OUT
    }

    /// Fails from the transaction's deadline on, for the rest of the session.
    pub(crate) fn check_transaction(&self, clock: &dyn Clock) -> SqlResult<()> {
        if self.transaction_deadline().is_some_and(|deadline| clock.now() >= deadline) {
            self.request.store(TRANSACTION_TIMED_OUT, Ordering::Release);
        }
        if self.has_transaction_timed_out() { Err(transaction_timed_out()) } else { Ok(()) }
    }

    /// Fails if a cancel request has come during this message, or the client was lost.
    pub(crate) fn check_cancelled(&self) -> SqlResult<()> {
        match self.request.load(Ordering::Acquire) {
            CANCEL => Err(cancelled_by_user()),
            CLIENT_LOST => Err(client_lost()),
            _ => Ok(()),
        }
    }

    /// The error to end with, once there is a reason. There is none under an [`Irreversible`] guard.
    pub(crate) fn interrupted(&self, clock: &dyn Clock) -> Option<SqlError> {
        if self.guards() > 0 { None } else { self.pending(clock) }
    }

    fn guards(&self) -> u32 {
        if Bug::InterruptPassesGuard.is_planted() { 0 } else { self.guards.load(Ordering::Relaxed) }
    }

    /// The error of an interrupt that has come, even if a guard holds it off.
    pub(crate) fn pending(&self, clock: &dyn Clock) -> Option<SqlError> {
        if let Err(error) = self.check_transaction(clock) {
            return Some(error);
        }

        self.check_client(clock);
        match self.request.load(Ordering::Acquire) {
            CANCEL => return Some(cancelled_by_user()),
            CLIENT_LOST => return Some(client_lost()),
            TERMINATE => return Some(terminated()),
            _ => {}
        }

        // A deadline of 0 means that the statement has none.
        let deadline = self.deadline.load(Ordering::Relaxed);
        (deadline != 0 && clock.now().0 >= deadline).then(timed_out)
    }

    fn left(&self, clock: &dyn Clock) -> Option<Duration> {
        let statement =
            Some(MonoTime(self.deadline.load(Ordering::Relaxed))).filter(|at| at.0 != 0);
        let first = statement.into_iter().chain(self.transaction_deadline()).min();
        first.map(|deadline| deadline.since(clock.now()))
    }
}

impl SessionState {
    /// Follows `transaction_timeout` in a transaction. As in PostgreSQL, a running timer is stopped by 0 and changed by no
    /// other value. A shadow is timed by its gateway, and a subscriber not at all.
    pub(crate) fn time_transaction(&self, guc: &Guc) {
        let timeout = guc
            .derived()
            .transaction_timeout
            .filter(|_| self.shadow.is_none() && !self.is_subscriber());
        let deadline = timeout.map(|timeout| {
            self.cancel
                .transaction_deadline()
                .unwrap_or_else(|| self.engine.clock().now() + timeout)
        });
        self.cancel.set_transaction_deadline(deadline);
    }

    /// The transaction has committed: its timer stops, and SET LOCAL ends.
    pub(crate) fn commit_settings(&self) {
        self.cancel.set_transaction_deadline(None);
        self.guc.lock().commit();
        self.remotes.end_transaction();
    }

    /// The transaction was rolled back: its timer stops, and what it has set is undone.
    pub(crate) fn roll_back_settings(&self) {
        self.cancel.set_transaction_deadline(None);
        self.guc.lock().rollback();
        self.remotes.end_transaction();
    }
}

/// Runs the work of a statement until it ends or there is a reason to interrupt it.
pub(crate) async fn run_statement<T>(
    shared: &Arc<SessionState>,
    mut work: Pin<&mut impl Future<Output = SqlResult<T>>>,
) -> SqlResult<T> {
    // A range on this node runs fragments in this task, and they do not know the session.
    let work = poll_fn(|cx| with_waiter(shared.clone(), || work.as_mut().poll(cx)));
    interruptible(&shared.cancel, shared.engine.clock(), work).await
}

/// Runs a future until it ends or there is a reason to interrupt it.
pub(crate) async fn interruptible<T>(
    token: &CancelToken,
    clock: &Arc<dyn Clock>,
    work: impl Future<Output = SqlResult<T>>,
) -> SqlResult<T> {
    // The server wakes the task of a session that has to give its memory back.
    let mut work = pin!(work);
    let work = poll_fn(|cx| match out_of_memory().filter(|_| token.guards() == 0) {
        Some(error) => Poll::Ready(Err(error)),
        None => work.as_mut().poll(cx),
    });
    until_cancelled(token, clock, 0, work).await
}

/// Runs code whose handler catches 57014. A cancel request or a timeout ends this code, and not the whole statement.
pub(crate) async fn catchable<T>(
    shared: &SessionState,
    work: impl Future<Output = SqlResult<T>>,
) -> SqlResult<T> {
    struct Catcher<'a>(&'a AtomicU32);
    impl Drop for Catcher<'_> {
        fn drop(&mut self) {
            self.0.fetch_sub(1, Ordering::Relaxed);
        }
    }

    // A shadow is cancelled when it declines, and its gateway keeps the time.
    debug_assert!(shared.shadow.is_none());
    shared.cancel.catchers.fetch_add(1, Ordering::Relaxed);
    let _catcher = Catcher(&shared.cancel.catchers);
    until_cancelled(&shared.cancel, shared.engine.clock(), 0, work).await
}

/// Holds off all interrupts of a session, during a step that no rollback can undo. They are heard once it is dropped.
///
/// What runs under the guard must end by itself, as requests to ranges do after an outage. If the step is the last one
/// of its statement, an error afterwards would deny its effect: then the guard goes into `Transaction::last_step`.
#[must_use]
pub struct Irreversible(Arc<CancelToken>);

impl Irreversible {
    /// This is the last moment at which the step can be stopped, so it fails if an interrupt has come.
    pub fn begin(shared: &SessionState) -> SqlResult<Irreversible> {
        shared.cancel.interrupted(&**shared.engine.clock()).map_or(Ok(()), Err)?;
        shared.cancel.guards.fetch_add(1, Ordering::Relaxed);
        Ok(Irreversible(shared.cancel.clone()))
    }

    /// Ends when an interrupt comes that no other guard holds off. The store can still stop a commit that it has not sent.
    pub(crate) async fn interruption(&self, clock: &Arc<dyn Clock>) {
        let _ = until_cancelled(&self.0, clock, 1, pending::<SqlResult<()>>()).await;
    }
}

impl Drop for Irreversible {
    fn drop(&mut self) {
        self.0.guards.fetch_sub(1, Ordering::Relaxed);
    }
}

/// Runs code of a user that may follow the last step of a statement. It need not end by itself, so
/// `pg_terminate_backend` ends it even under a guard.
pub(crate) async fn terminable<T>(
    shared: &SessionState,
    work: impl Future<Output = SqlResult<T>>,
) -> SqlResult<T> {
    match select(pin!(work), pin!(shared.cancel.terminated())).await {
        Either::Left((done, _)) => done,
        Either::Right(_) => Err(terminated()),
    }
}

/// The error of a statement that is the largest taker of a process without memory.
pub(super) fn out_of_memory() -> Option<SqlError> {
    types::memory::check().err().map(SqlError::from)
}

/// Runs a future until it ends or the token interrupts it. `own_guards` of the living guards do not hold that off.
async fn until_cancelled<T>(
    token: &CancelToken,
    clock: &Arc<dyn Clock>,
    own_guards: u32,
    work: impl Future<Output = SqlResult<T>>,
) -> SqlResult<T> {
    let mut work = pin!(work);
    let both = || (token.transaction_deadline(), token.deadline.load(Ordering::Relaxed));
    let (mut deadlines, catchers) = (both(), token.catchers.load(Ordering::Relaxed));
    let mut timer = token.left(&**clock).map(|left| clock.sleep(left));
    poll_fn(|cx| {
        // The task is registered before the token is checked: a request that comes in between wakes
        // it.
        token.waker.register(cx.waker());
        // Only to be woken: the deadline itself is checked below.
        timer.take_if(|timer| Pin::new(timer).poll(cx).is_ready());
        let is_held_off = token.guards() > own_guards;
        if !is_held_off
            && let Some(error) = token.pending(&**clock)
            && (error.code != sqlstate::QUERY_CANCELED
                || token.catchers.load(Ordering::Relaxed) <= catchers)
        {
            return Poll::Ready(Err(error));
        }
        let polled = work.as_mut().poll(cx);

        // A function may have set a timeout or caught one, and a procedure may have begun another transaction.
        if polled.is_pending() && deadlines != both() {
            deadlines = both();
            timer = token.left(&**clock).map(|left| clock.sleep(left));
            cx.waker().wake_by_ref();
        }
        // An interrupt that came under a guard wakes the task no second time.
        if polled.is_pending() && is_held_off && token.guards() <= own_guards {
            cx.waker().wake_by_ref();
        }
        polled
    })
    .await
}

/// Ends when there is a reason to interrupt work that another node does. Memory is none.
pub(crate) async fn interruption(token: &CancelToken, clock: &Arc<dyn Clock>) {
    // The caller asks for the reason itself when it gives up.
    let _ = until_cancelled(token, clock, 0, pending::<SqlResult<()>>()).await;
}

fn terminated() -> SqlError {
    terminated_by_administrator().with_severity(Severity::Fatal)
}

fn client_lost() -> SqlError {
    SqlError::new(sqlstate::CONNECTION_FAILURE, "connection to client lost")
        .with_severity(Severity::Fatal)
}

/// The error with which `transaction_timeout` ends a session.
pub fn transaction_timed_out() -> SqlError {
    SqlError::new(TRANSACTION_TIMEOUT, "terminating connection due to transaction timeout")
        .with_severity(Severity::Fatal)
}

fn timed_out() -> SqlError {
    SqlError::new(sqlstate::QUERY_CANCELED, "canceling statement due to statement timeout")
}

/// Time between two looks whether a statement should end that waits for one of its functions.
pub(super) const LOOK_EVERY: Duration = Duration::from_millis(10);
