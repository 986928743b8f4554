//! Statements inside a statement: a function that a query calls reads and writes in the same
//! transaction. What a volatile one runs sees all changes so far, those of the calling query included; the
//! query itself goes on with its own snapshot and sees nothing of what the function has written.

use crate::txn::{Isolation, Txn};
use crate::view::View;
use crate::view_scope::SuspendedView;

/// What the calling statement sees, kept until its function returns.
pub(crate) struct Caller {
    pub(crate) view: Option<View>,
    suspended: Option<SuspendedView>,
    /// Changes were hidden from it.
    was_hiding: bool,
}

impl Txn {
    /// See [`crate::ViewScope::function`].
    pub(crate) fn enter_function(&mut self, fresh: bool) -> Caller {
        self.is_alone = false;
        let is_fresh = fresh && self.isolation == Isolation::ReadCommitted;

        // A function that is not volatile sees what its caller sees, and nothing of what the statement has done.
        let was_hiding = self.buffer.enter();
        if !fresh && was_hiding {
            self.buffer.see_as_caller();
        }
        Caller {
            view: is_fresh.then(|| std::mem::take(&mut self.view)),
            suspended: self.suspended.take(),
            was_hiding,
        }
    }

    /// How many functions are running, one called by the other.
    pub fn running_functions(&self) -> usize {
        self.buffer.callers()
    }

    /// The next statement of a function begins.
    pub fn next_in_function(&mut self, fresh: bool) {
        self.keeps_hidden = !fresh;
        if fresh {
            self.buffer.hide(false);
        }
        if fresh && self.isolation == Isolation::ReadCommitted {
            self.view = View::Open;
        }
    }

    /// The function has returned.
    pub(crate) fn leave_function(&mut self, caller: Caller) {
        if let Some(view) = caller.view {
            self.view = view;
        }
        self.suspended = caller.suspended;
        self.keeps_hidden = false;
        self.buffer.leave(caller.was_hiding);
    }
}
