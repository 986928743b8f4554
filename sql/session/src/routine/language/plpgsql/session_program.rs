//! A program with its plans as one session has checked them, so that a call takes no lock of the process.

use super::context::compiling;
use super::formula::Formula;
use super::program::{Prepared, Program};
use crate::prepare::planning::CachedPlan;
use crate::resolve::statement_context::StatementContext;
use crate::routine::language::Cache;
use crate::routine::language::cache::SharedCode;
use catalog::{Function, Oid};
use grammar::plpgsql::{Sql, SqlKind};
use plan::HostFunction;
use std::sync::{Arc, OnceLock, Weak};
use types::{Datum, RowType, SqlResult, SqlType};

pub(crate) struct SessionProgram {
    pub(super) resolved: Arc<Resolved>,
    /// By the numbers of the pieces of SQL.
    pub(super) plans: Vec<Option<(Arc<Prepared>, Arc<CachedPlan>)>>,
    /// Room for the parameters of one of them.
    pub(super) params: Vec<Datum>,
    /// Of a trigger: the fields of its last rows, and the type that these have in its view.
    pub(super) type_of_rows: Option<(Option<Arc<RowType>>, Option<SqlType>)>,
}

/// What all calls of a program in one scope share, also those that call each other.
pub(crate) struct Resolved {
    pub(super) program: Arc<Program>,
    pub(super) scope: Scope,
    /// By the numbers of the pieces of SQL, as far as these were planned.
    formulas: Box<[OnceLock<Option<Box<Formula>>>]>,
    /// `None` for code that runs once, or has begun in another scope.
    origin: Option<Origin>,
}

/// All that the meaning of code depends on.
pub(super) struct Scope {
    pub view: Arc<StatementContext>,
    /// The settings that constants are read under.
    types_key: u64,
    /// Where the functions that it calls are found.
    code: Weak<SharedCode>,
}

/// What a program was found for.
struct Origin {
    function: Arc<Function>,
    /// That of a trigger.
    table: Oid,
    args: Vec<Oid>,
    returns: Oid,
    collation: Oid,
}

/// The types of a call.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Signature<'a> {
    args: &'a [Oid],
    returns: Oid,
    collation: Oid,
}

impl<'a> Signature<'a> {
    fn of(called: &'a HostFunction) -> Signature<'a> {
        Signature { args: &called.args, returns: called.returns.oid, collation: called.collation }
    }
}

impl Origin {
    fn signature(&self) -> Signature<'_> {
        Signature { args: &self.args, returns: self.returns, collation: self.collation }
    }
}

fn types_key(view: &StatementContext) -> u64 {
    view.shared.guc.lock().derived().types_key
}

impl Scope {
    pub(super) fn new(cache: &mut Cache, view: Arc<StatementContext>) -> Scope {
        Scope { types_key: types_key(&view), view, code: Arc::downgrade(cache.shared_code()) }
    }

    /// Whether the session is still in it. `view`: its present one.
    pub(super) fn holds(&self, view: &Arc<StatementContext>) -> bool {
        Arc::ptr_eq(&self.view, view) && self.types_key == types_key(view)
    }

    /// The code of a function that the session has called in this scope.
    pub(super) fn find(&self, called: &HostFunction) -> Option<Weak<Resolved>> {
        let code = self.code.upgrade()?;
        let code = code.lock();
        let mut all = code.resolved.get(&(called.oid, 0))?.iter();
        let found = all.find(|known| {
            Arc::ptr_eq(&known.scope.view, &self.view)
                && known.scope.types_key == self.types_key
                && known.origin.as_ref().is_some_and(|own| own.signature() == Signature::of(called))
        });
        found.map(Arc::downgrade)
    }
}

impl Resolved {
    fn new(program: Arc<Program>, scope: Scope, origin: Option<Origin>) -> Arc<Resolved> {
        let formulas = program.plans.iter().map(|_| OnceLock::new()).collect();
        Arc::new(Resolved { program, scope, formulas, origin })
    }

    /// The program of code that goes on in another scope, or that no function has.
    pub(super) fn apart(program: Arc<Program>, scope: Scope) -> Arc<Resolved> {
        Resolved::new(program, scope, None)
    }

    #[inline]
    pub(super) fn formula(&self, sql: &Sql) -> Option<&Formula> {
        self.formulas[sql.number].get()?.as_deref()
    }

    /// An expression has a plan.
    pub(super) fn note_plan(&self, sql: &Sql, prepared: &Arc<Prepared>, planned: &CachedPlan) {
        if sql.kind != SqlKind::Statement && Arc::ptr_eq(&planned.view, &self.scope.view) {
            let formula = || Formula::of(&self.program, prepared, planned).map(Box::new);
            self.formulas[sql.number].get_or_init(|| plan::walk::deep(formula));
        }
    }
}

impl SessionProgram {
    pub(super) fn new(resolved: Arc<Resolved>) -> Box<SessionProgram> {
        let plans = vec![None; resolved.formulas.len()];
        Box::new(SessionProgram { resolved, plans, params: Vec::new(), type_of_rows: None })
    }

    /// The program of a function for one call. `view` is that of the cache. `table`: that of a trigger.
    pub(super) fn take(
        cache: &mut Cache,
        view: &Arc<StatementContext>,
        called: &HostFunction,
        function: &Arc<Function>,
        table: Oid,
    ) -> SqlResult<Box<SessionProgram>> {
        let (key, signature, types_key) =
            ((function.oid, table), Signature::of(called), types_key(view));
        let has_types = |known: &Resolved| {
            known.origin.as_ref().is_some_and(|origin| origin.signature() == signature)
        };
        let fits = |known: &Resolved| {
            Arc::ptr_eq(&known.scope.view, view)
                && known.scope.types_key == types_key
                && known.origin.as_ref().is_some_and(|own| Arc::ptr_eq(&own.function, function))
                && has_types(known)
        };

        let mut code = cache.code();
        if let Some(known) = code.programs.remove(&key).filter(|known| fits(&known.resolved)) {
            return Ok(known);
        }
        if let Some(known) = code.resolved.get(&key).and_then(|all| all.iter().find(|it| fits(it)))
        {
            return Ok(SessionProgram::new(known.clone()));
        }
        drop(code);

        let program = view.shared.engine.programs().of(view, called, function, table);
        let program = program.map_err(|error| compiling(error, &function.body, &function.name))?;
        cache.make_room(program.bytes());
        let origin = Origin {
            function: function.clone(),
            table,
            args: called.args.clone(),
            returns: signature.returns,
            collation: signature.collation,
        };
        let resolved = Resolved::new(program, Scope::new(cache, view.clone()), Some(origin));

        // The server's own functions have no descriptor, and need not have an OID.
        if cache.has_view(view) && view.catalog.function(function.oid).is_some() {
            let mut code = cache.code();
            let all = code.resolved.entry(key).or_default();
            all.retain(|known| !has_types(known));
            all.push(resolved.clone());
        }
        Ok(SessionProgram::new(resolved))
    }

    /// The call has ended.
    pub(super) fn give_back(self: Box<Self>, cache: &mut Cache) {
        if let Some(origin) = &self.resolved.origin
            && cache.has_view(&self.resolved.scope.view)
        {
            cache.code().programs.insert((origin.function.oid, origin.table), self);
        }
    }
}
