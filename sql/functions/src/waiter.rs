//! The statement that waits for the work of this thread.
//!
//! Constants are folded and fragments run without a session ([`NoEnv`](crate::NoEnv)), because their
//! results must not depend on one. Yet a session may wait for them, and its client may cancel the
//! statement. So the session names itself for the time of such work:
//!
//! ```text
//! with_waiter(session, || plan(…))    →    NoEnv.interrupted()    →    session.interrupted()
//! ```

use std::cell::RefCell;
use std::sync::Arc;
use types::{SqlError, SqlResult};

/// Work for another thread, with all that it needs. [`offload`](crate::offload) makes one.
pub type BoxedCall = Box<dyn FnOnce() + Send>;

/// A session whose statement may be interrupted.
pub trait Waiter: Send + Sync {
    /// The error to end with once the statement should end.
    fn interrupted(&self) -> Option<SqlError>;
    /// Runs a call that has no pauses, and stops waiting for it once the statement should end.
    fn offload(&self, call: BoxedCall) -> SqlResult<()>;
}

thread_local! {
    static WAITER: RefCell<Option<Arc<dyn Waiter>>> = const { RefCell::new(None) };
}

/// Runs `work`. Expressions in it that have no session ask `waiter` whether they should end.
/// If the thread has a waiter already, that one stays.
pub fn with_waiter<T>(waiter: Arc<dyn Waiter>, work: impl FnOnce() -> T) -> T {
    if WAITER.with_borrow(Option::is_some) {
        return work();
    }

    WAITER.set(Some(waiter));
    let _reset = Reset;
    work()
}

/// The waiter of this thread. A shard that works for another node has none.
pub(crate) fn current() -> Option<Arc<dyn Waiter>> {
    WAITER.with_borrow(Option::clone)
}

/// The error of the waiter, once it has one, or that of the memory budget. Loops ask often, so nothing is cloned here.
pub fn waiter_interrupted() -> Option<SqlError> {
    WAITER.with_borrow(|waiter| match waiter {
        Some(waiter) => waiter.interrupted(),
        None => types::memory::check().err().map(SqlError::from),
    })
}

/// Removes the waiter, also after a panic.
struct Reset;

impl Drop for Reset {
    fn drop(&mut self) {
        WAITER.set(None);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{FunctionEnv, NoEnv};

    struct Cancelled;

    impl Waiter for Cancelled {
        fn interrupted(&self) -> Option<SqlError> {
            Some(SqlError::internal("cancelled"))
        }

        fn offload(&self, _: BoxedCall) -> SqlResult<()> {
            Err(SqlError::internal("cancelled"))
        }
    }

    #[test]
    fn work_without_a_session_ends_with_its_waiter_and_with_no_other() {
        let call = || NoEnv.offload(Box::new(|| ()));

        with_waiter(Arc::new(Cancelled), || {
            assert!(NoEnv.interrupted().is_some());
            assert!(call().is_err());
        });

        assert!(NoEnv.interrupted().is_none());
        assert!(call().is_ok());
    }
}
