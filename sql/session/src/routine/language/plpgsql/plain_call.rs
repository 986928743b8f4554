//! Calls that an expression makes by itself, without waiting for the session.
//!
//! In `SELECT sum(fee(total)) FROM orders` the body of `fee` is a few operators, and entering a function costs several times
//! as much. So the evaluator first tries the call with nothing but a [`Machine`] and a frame on the stack.
//!
//! **A plain call has no effect.** So it may give up at any point: at a statement of SQL, a volatile function, an expression
//! that has no plan yet, an error, or after too many rounds. The session then makes the call from its start, and only that
//! call plans, checks privileges and reports errors.

use super::control::LOOK_EVERY;
use super::frame::Frame;
use super::instruction::RETURNED;
use super::machine::{Machine, Stop};
use super::returns::{ResultType, result_of};
use super::session_program::{Resolved, Scope};
use crate::common::values::has_null;
use crate::resolve::statement_context::StatementContext;
use crate::routine::language::cache::function_view;
use crate::transaction::Transaction;
use executor::TxnOwner;
use executor::host::SessionCalls;
use functions::FunctionEnv;
use plan::eval::PlainCalls;
use plan::physical::Awaited;
use plan::{HostFunction, Plan};
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicU8, AtomicU32};
use std::sync::{Arc, OnceLock, Weak};
use types::{Datum, Settings};

/// Rounds and calls of a query's plain call. Beside more of them the session's entry costs little, and it keeps the result for
/// equal arguments.
const QUERY_FUEL: u32 = 256;

/// The same for one that code makes: about a time slice.
const CODE_FUEL: u32 = 16 << 10;

const DEPTH_MAX: u32 = 200;

/// Most calls in a row that are left to the session because earlier ones have given up.
const SKIPPED_MAX: u8 = 63;

/// What computing code is given by whoever runs it.
#[derive(Clone, Copy)]
pub(super) struct Caller<'a> {
    pub scope: &'a Scope,
    pub settings: &'a Settings,
    /// How many rounds may still run. Only one thread uses it.
    pub fuel: &'a AtomicU32,
    /// How many plain calls are running.
    pub depth: u32,
    pub allows_effects: bool,
}

impl<'a> Caller<'a> {
    /// Counts a round. False if it was the last.
    #[inline]
    pub(super) fn spend(&self) -> bool {
        let left = self.fuel.load(Relaxed).saturating_sub(1);
        self.fuel.store(left, Relaxed);
        left > 0 && (!left.is_multiple_of(LOOK_EVERY) || self.may_go_on())
    }

    /// A round may take long. A trial can neither pause nor fail, so it leaves both to the session.
    #[cold]
    fn may_go_on(&self) -> bool {
        let shared = &self.scope.view.shared;
        !shared.is_time_slice_over() && shared.interrupted().is_none()
    }

    pub(super) fn functions(&self) -> &'a dyn FunctionEnv {
        &*self.scope.view
    }

    /// The calls of one expression.
    pub(super) fn at(&'a self, sites: &'a [CallSite]) -> CodeCalls<'a> {
        CodeCalls { caller: self, sites }
    }
}

/// A place in a plan where a function is called.
pub(super) struct CallSite {
    function: Arc<HostFunction>,
    /// Weak, because functions may call each other.
    callee: OnceLock<Weak<Resolved>>,
    /// How many calls are still left to the session, and how many were after the last one that gave up.
    skipping: AtomicU8,
    skipped: AtomicU8,
}

impl CallSite {
    /// `None` if each call of the function needs the session.
    pub(super) fn of(function: &Arc<HostFunction>) -> Option<CallSite> {
        let code = function.code.as_ref()?;
        let changes_session =
            code.acts_for.is_some() || !code.settings.is_empty() || code.search_path.is_some();
        let is_plain = code.language == "plpgsql"
            && !changes_session
            && !code.is_procedure
            && !function.returns_set
            && !function.is_elementwise
            && function.quantifier.is_none();
        is_plain.then(|| CallSite {
            function: function.clone(),
            callee: OnceLock::new(),
            skipping: AtomicU8::new(0),
            skipped: AtomicU8::new(0),
        })
    }

    /// A call that no plain one encloses. The work of those that give up is lost, so after each, twice as many are not tried.
    fn call_outermost(
        &self,
        args: &mut [Datum],
        (scope, settings): (&Scope, &Settings),
        fuel: &AtomicU32,
    ) -> Option<Datum> {
        if let Some(left) = self.skipping.load(Relaxed).checked_sub(1) {
            self.skipping.store(left, Relaxed);
            return None;
        }

        let is_in_trial = &scope.view.shared.domain_checks.is_in_trial;
        is_in_trial.store(true, Relaxed);
        let value =
            self.call(args, &Caller { scope, settings, fuel, depth: 0, allows_effects: false });
        is_in_trial.store(false, Relaxed);

        let skipped = match value {
            Some(_) => 0,
            None => (self.skipped.load(Relaxed) * 2 + 1).min(SKIPPED_MAX),
        };
        self.skipped.store(skipped, Relaxed);
        self.skipping.store(skipped, Relaxed);
        value
    }

    fn call(&self, args: &mut [Datum], caller: &Caller<'_>) -> Option<Datum> {
        let function = &*self.function;
        if function.strict && has_null(args) {
            return Some(Datum::Null);
        }
        if caller.depth >= DEPTH_MAX || !caller.spend() || plan::walk::is_deep() {
            return None;
        }
        if self.callee.get().is_none() {
            _ = self.callee.set(caller.scope.find(function)?);
        }
        let resolved = self.callee.get()?.upgrade()?;
        let program = &*resolved.program;

        let mut frame = Frame::unfilled(&program.variables);
        frame.fill();
        for (variable, value) in program.inputs.iter().zip(args) {
            std::mem::swap(&mut frame.values[*variable], value);
        }
        let wanted = ResultType::of(function);
        let caller = Caller { depth: caller.depth + 1, ..*caller };
        let mut machine =
            Machine { resolved: &resolved, frame: &mut frame, caller, wanted: &wanted };
        let mut at = 0;
        if machine.run(&mut at, &(0..program.instructions.list.len())).ok()? != Stop::Left {
            return None;
        }

        let result = result_of(program, &mut frame, at == RETURNED, &wanted, caller.settings);
        Some(result?.ok()?.into_value(function))
    }
}

/// The calls of an expression in code.
pub(super) struct CodeCalls<'a> {
    caller: &'a Caller<'a>,
    sites: &'a [CallSite],
}

impl PlainCalls for CodeCalls<'_> {
    fn call(&self, at: usize, args: &mut [Datum]) -> Option<Datum> {
        let (site, caller) = (self.sites.get(at)?, self.caller);
        if caller.depth > 0 {
            return site.call(args, caller);
        }

        // The code that makes the call pauses after as many rounds as if they were its own.
        let fuel = AtomicU32::new(CODE_FUEL);
        let value = site.call_outermost(args, (caller.scope, caller.settings), &fuel);
        let left = caller.fuel.load(Relaxed).saturating_sub(CODE_FUEL - fuel.into_inner());
        caller.fuel.store(left, Relaxed);
        value
    }
}

/// The calls of a plan that runs.
struct QueryCalls {
    sites: Vec<Option<CallSite>>,
    scope: Scope,
    settings: Settings,
    /// The versions of the session's parameters and of the transaction's own DDL that these follow from. DDL of other sessions
    /// does not reach a running query in PostgreSQL either.
    versions: (u64, u64),
}

/// `view`: that of the plan's run.
pub(crate) fn plain_calls(
    view: &StatementContext,
    plan: &Plan,
    txn: &mut dyn TxnOwner,
) -> Option<Box<dyn SessionCalls>> {
    let (shared, transaction) = (&view.shared, Transaction::behind(txn)?);
    let site = |awaited: &Awaited| match awaited {
        Awaited::Call(function) => CallSite::of(function),
        Awaited::Query(_) => None,
    };
    let sites: Vec<_> = plan.awaited.iter().map(site).collect();
    if view.lent.is_some() || !sites.is_empty() && sites.iter().all(Option::is_none) {
        return None;
    }

    // A function that is not volatile keeps the definitions of its caller's snapshot.
    let current = function_view(shared, transaction).clone();
    if current.catalog.id() != view.catalog.id() {
        return None;
    }
    let scope = Scope::new(&mut transaction.functions, current);
    let versions = (shared.guc.lock().version(), transaction.changes_version);
    let names = Some(types::Names(scope.view.clone()));
    let settings = Settings { names, ..shared.settings() };
    Some(Box::new(QueryCalls { sites, scope, settings, versions }))
}

impl PlainCalls for QueryCalls {
    fn call(&self, at: usize, args: &mut [Datum]) -> Option<Datum> {
        let site = self.sites.get(at)?.as_ref()?;
        site.call_outermost(args, (&self.scope, &self.settings), &AtomicU32::new(QUERY_FUEL))
    }
}

impl SessionCalls for QueryCalls {
    fn is_current(&self, txn: &mut dyn TxnOwner) -> bool {
        Transaction::behind(txn).is_some_and(|transaction| {
            let parameters = self.scope.view.shared.guc.lock().version();
            self.versions == (parameters, transaction.changes_version)
        })
    }
}
