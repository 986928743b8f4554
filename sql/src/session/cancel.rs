//! How a running statement is told to end: by a cancel request, by its timeout, by shutdown.

use super::errors::{cancelled_by_user, terminated_by_administrator};
use super::shared::Shared;
use base::{Clock, MonoTime};
use functions::with_waiter;
use futures::task::AtomicWaker;
use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, AtomicU64, Ordering};
use std::task::Poll;
use std::time::Duration;
use types::{Severity, SqlError, SqlResult, sqlstate};

const RUNNING: u8 = 0;
const CANCEL: u8 = 1;
const TERMINATE: u8 = 2;

/// Shared between a session and all that may interrupt it.
#[derive(Default)]
pub struct CancelToken {
    request: AtomicU8,
    /// Nanoseconds of [`MonoTime`] when the statement times out; 0 for never.
    deadline: AtomicU64,
    waker: AtomicWaker,
}

impl CancelToken {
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
    pub(super) fn begin_message(&self) {
        let _ = self.request.compare_exchange(CANCEL, RUNNING, Ordering::AcqRel, Ordering::Acquire);
        self.clear_deadline();
    }

    /// Sets the time at which the statement times out. An earlier call counts: the timeout of a
    /// long text begins before it is parsed.
    pub(super) fn begin_timeout(&self, deadline: MonoTime) {
        if self.deadline.load(Ordering::Relaxed) == 0 {
            self.deadline.store(deadline.0.max(1), Ordering::Relaxed);
        }
    }

    /// The next statement has a timeout of its own.
    pub(super) fn clear_deadline(&self) {
        self.deadline.store(0, Ordering::Relaxed);
    }

    /// True if a cancel request has come during this message.
    pub(super) fn is_cancelled(&self) -> bool {
        self.request.load(Ordering::Acquire) == CANCEL
    }

    /// The error to end with, once there is a reason.
    pub(super) fn interrupted(&self, clock: &dyn Clock) -> Option<SqlError> {
        match self.request.load(Ordering::Acquire) {
            CANCEL => return Some(cancelled_by_user()),
            TERMINATE => return Some(terminated_by_administrator().with_severity(Severity::Fatal)),
            _ => {}
        }

        // A deadline of 0 means that the statement has none.
        let deadline = self.deadline.load(Ordering::Relaxed);
        (deadline != 0 && clock.now().0 >= deadline).then(timed_out)
    }

    fn left(&self, clock: &dyn Clock) -> Option<Duration> {
        match self.deadline.load(Ordering::Relaxed) {
            0 => None,
            deadline => Some(MonoTime(deadline).since(clock.now())),
        }
    }
}

/// Runs the work of a statement until it ends or there is a reason to interrupt it.
pub(super) async fn run_statement<T>(
    shared: &Arc<Shared>,
    mut work: Pin<&mut impl Future<Output = SqlResult<T>>>,
) -> SqlResult<T> {
    // A range on this node runs fragments in this task, and they do not know the session.
    let work = poll_fn(|cx| with_waiter(shared.clone(), || work.as_mut().poll(cx)));
    interruptible(&shared.cancel, shared.engine.clock(), work).await
}

/// Runs a future until it ends or there is a reason to interrupt it.
pub(super) async fn interruptible<T>(
    token: &CancelToken,
    clock: &Arc<dyn Clock>,
    work: impl Future<Output = SqlResult<T>>,
) -> SqlResult<T> {
    let mut work = pin!(work);
    let mut timer = token.left(&**clock).map(|left| clock.sleep(left));
    poll_fn(|cx| {
        // The task is registered before the token is checked: a request that comes in between wakes
        // it.
        token.waker.register(cx.waker());
        if let Some(timer) = &mut timer {
            // Only to be woken: the deadline itself is checked below.
            let _ = Pin::new(timer).poll(cx);
        }
        if let Some(error) = token.interrupted(&**clock) {
            return Poll::Ready(Err(error));
        }
        work.as_mut().poll(cx)
    })
    .await
}

/// Ends when there is a reason to interrupt the statement.
pub(super) async fn interruption(token: &CancelToken, clock: &Arc<dyn Clock>) {
    // The caller asks for the reason itself when it gives up.
    let _ = interruptible(token, clock, std::future::pending::<SqlResult<()>>()).await;
}

fn timed_out() -> SqlError {
    SqlError::new(sqlstate::QUERY_CANCELED, "canceling statement due to statement timeout")
}
