//! Calls that the role of a statement may not make.
//!
//! PostgreSQL asks for EXECUTE only on the calls that are left in a plan, and for the tables of a function's body only when that
//! runs. So a role that may neither call `salary_of` nor read its table can still run this:
//!
//! ```text
//! SELECT name FROM (SELECT name, salary_of(id) FROM staff) s
//! ```
//!
//! The binder therefore refuses nothing. It inlines a body only if the role may run all of it, and otherwise leaves the call, whose
//! statements are checked when they begin. A call without EXECUTE becomes a [denied call](HostFunction::denied). The session refuses a
//! plan in which the planner has left one. **A denied call has no code, so no rewrite can fold it, ship it or match it with an index.**

use crate::Binder;
use crate::access::AccessMark;
use crate::query::Clause;
use plan::HostFunction;
use std::sync::Arc;
use types::Oid;

impl Binder<'_> {
    /// The expressions of a table must match each other and its indexes. Their functions need EXECUTE wherever they are computed.
    fn asks_rights(&self) -> bool {
        !(self.ignores_rights || self.is_stored || self.checks_immutability || self.is_kept())
    }

    /// Binds something in the same way for all roles.
    pub(crate) fn ignoring_rights<T>(&mut self, bind: impl FnOnce(&mut Self) -> T) -> T {
        let before = std::mem::replace(&mut self.ignores_rights, true);
        let bound = bind(self);
        self.ignores_rights = before;
        bound
    }

    /// Notes the call of a function. False if it has to be bound as a denied call.
    pub(crate) fn admit_call(&mut self, function: Oid, returns_set: bool) -> bool {
        // Sets and functions in FROM are operators of the plan, which run whether or not their columns are read.
        let is_denied = !returns_set
            && self.clause() != Clause::CallInFrom
            && self.asks_rights()
            && !self.context.runner.permits(&[], &[function]);
        match is_denied {
            true => self.accesses.get_mut().denied_calls += 1,
            false => self.note_called(function),
        }
        !is_denied
    }

    /// The same for a function that the session runs. Answers what the plan calls.
    pub(crate) fn admitted(&mut self, function: Arc<HostFunction>) -> Arc<HostFunction> {
        match self.admit_call(function.oid, function.returns_set) {
            true => function,
            false => Arc::new(function.denied()),
        }
    }

    /// True if the role may run all that was bound since the mark.
    pub(crate) fn is_permitted_since(&self, mark: AccessMark) -> bool {
        let accesses = self.accesses.borrow();
        let (relations, functions) =
            (&accesses.list[mark.relations..], &accesses.functions[mark.functions..]);

        !self.asks_rights()
            || accesses.denied_calls == mark.denied_calls
                && self.context.runner.permits(relations, functions)
    }
}
