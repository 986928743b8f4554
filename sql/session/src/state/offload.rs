//! Work without pauses, on another thread. The session hears a cancel request meanwhile.
//!
//! Parsing and planning a long text is such work, and so is freeing its syntax trees.

use super::cancel::LOOK_EVERY;
use super::cancel::out_of_memory;
use super::errors::cancelled_by_user;
use super::session_state::SessionState;
use crate::common::tokens::parse_within_budget;
use base::Clock;
use functions::{BoxedCall, Waiter, with_waiter};
use std::ops::{Deref, DerefMut};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, RecvTimeoutError};
use types::{SqlError, SqlResult};

/// Shorter texts are read within a millisecond or two.
pub(crate) const LONG_TEXT_BYTES: usize = 64 << 10;

/// Runs `work` on another thread, for a caller that cannot await it.
pub(crate) fn run<T: Send + 'static>(
    shared: &SessionState,
    work: impl FnOnce() -> SqlResult<T> + Send + 'static,
) -> SqlResult<T> {
    // Work that is quicker than one wait below would never meet the check there.
    shared.interrupted().map_or(Ok(()), Err)?;
    let (sender, receiver) = mpsc::channel();

    // The other thread must see the types as the session's transaction has changed them.
    let drafts = shared.drafts.clone();
    let caller = Arc::new(Caller::default());
    let waiter = caller.clone();
    shared.engine.clock().compute(Box::new(move || {
        // A session that was interrupted does not wait.
        let _ = sender.send(with_waiter(waiter, || drafts.apply(work)));
    }));

    // The work may take long to notice it, but the session stops waiting at once.
    loop {
        match receiver.recv_timeout(LOOK_EVERY) {
            Ok(done) => return done,
            Err(RecvTimeoutError::Timeout) => {
                if let Some(error) = shared.interrupted() {
                    caller.is_gone.store(true, Ordering::Relaxed);
                    return Err(error);
                }
            }
            Err(RecvTimeoutError::Disconnected) => {
                return Err(SqlError::internal("a computation ended without a result"));
            }
        }
    }
}

/// The session as the other thread sees it. The session itself forgets a cancel request with its
/// next message, and the work must still stop then.
#[derive(Default)]
struct Caller {
    is_gone: AtomicBool,
}

impl Waiter for Caller {
    fn interrupted(&self) -> Option<SqlError> {
        self.is_gone.load(Ordering::Relaxed).then(cancelled_by_user).or_else(out_of_memory)
    }

    fn offload(&self, call: BoxedCall) -> SqlResult<()> {
        self.interrupted().map_or(Ok(()), Err)?;
        call();
        Ok(())
    }
}

impl Waiter for SessionState {
    fn interrupted(&self) -> Option<SqlError> {
        SessionState::interrupted(self)
    }

    fn offload(&self, call: BoxedCall) -> SqlResult<()> {
        run(self, move || {
            call();
            Ok(())
        })
    }
}

/// Parses a text, on another thread if it is long.
pub(crate) fn read<T: Send + 'static>(
    shared: &SessionState,
    text: &str,
    parse: fn(&str) -> SqlResult<T>,
) -> SqlResult<T> {
    if text.len() < LONG_TEXT_BYTES {
        return parse(text);
    }
    let text = text.to_owned();
    run(shared, move || parse_within_budget(&text, parse))
}

/// Holds syntax trees. Those of a long text are freed on another thread, so the client gets its
/// answer first.
pub struct Trees<T: Send + 'static> {
    /// `None` only while it is dropped.
    trees: Option<T>,
    /// `None` for a short text.
    clock: Option<Arc<dyn Clock>>,
}

impl<T: Send + 'static> Trees<T> {
    /// `bytes`: the length of their text.
    pub(crate) fn new(shared: &SessionState, bytes: usize, trees: T) -> Trees<T> {
        let clock = (bytes >= LONG_TEXT_BYTES).then(|| shared.engine.clock().clone());
        Trees { trees: Some(trees), clock }
    }

    /// Gives the trees to a caller that keeps them.
    pub(crate) fn into_inner(mut self) -> T {
        self.clock = None;
        self.trees.take().expect("the trees are there until the drop")
    }
}

impl<T: Send + 'static> Deref for Trees<T> {
    type Target = T;

    fn deref(&self) -> &T {
        self.trees.as_ref().expect("the trees are there until the drop")
    }
}

impl<T: Send + 'static> DerefMut for Trees<T> {
    fn deref_mut(&mut self) -> &mut T {
        self.trees.as_mut().expect("the trees are there until the drop")
    }
}

impl<T: Send + 'static> Drop for Trees<T> {
    fn drop(&mut self) {
        if let Some(clock) = &self.clock {
            let trees = self.trees.take();
            clock.compute(Box::new(move || drop(trees)));
        }
    }
}
