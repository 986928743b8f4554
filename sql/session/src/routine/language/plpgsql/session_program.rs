//! A program with its plans as one session has checked them, so that a call takes no lock of the process.

use super::context::compiling;
use super::program::{Prepared, Program};
use crate::prepare::planning::CachedPlan;
use crate::resolve::statement_context::StatementContext;
use crate::routine::language::Cache;
use catalog::{Function, Oid};
use plan::HostFunction;
use std::sync::Arc;
use types::{Datum, SqlResult};

pub(crate) struct SessionProgram {
    pub(super) program: Arc<Program>,
    /// By the numbers of the pieces of SQL.
    pub(super) plans: Vec<Option<(Arc<Prepared>, Arc<CachedPlan>)>>,
    /// Room for the parameters of one of them.
    pub(super) params: Vec<Datum>,
    /// `None` for code that runs once.
    origin: Option<Origin>,
}

/// What a program was found for.
struct Origin {
    key: (Oid, Oid),
    view: Arc<StatementContext>,
    function: Arc<Function>,
    args: Vec<Oid>,
    /// The type of the result, the collation, and the settings that constants are read under.
    surroundings: (Oid, Oid, u64),
}

impl SessionProgram {
    pub(super) fn new(program: Arc<Program>) -> Box<SessionProgram> {
        let plans = vec![None; program.plans.len()];
        Box::new(SessionProgram { program, plans, params: Vec::new(), origin: None })
    }

    /// The program of a function for one call. `view` is that of the cache. `table`: that of a trigger.
    pub(super) fn take(
        cache: &mut Cache,
        view: &Arc<StatementContext>,
        called: &HostFunction,
        function: &Arc<Function>,
        table: Oid,
    ) -> SqlResult<Box<SessionProgram>> {
        let key = (function.oid, table);
        let surroundings =
            (called.returns.oid, called.collation, view.shared.guc.lock().derived().types_key);
        let fits = |origin: &Origin| {
            Arc::ptr_eq(&origin.view, view)
                && Arc::ptr_eq(&origin.function, function)
                && origin.args == called.args
                && origin.surroundings == surroundings
        };
        if let Some(known) = cache
            .code()
            .programs
            .remove(&key)
            .filter(|known| known.origin.as_ref().is_some_and(fits))
        {
            return Ok(known);
        }

        let program = view.shared.engine.programs().of(view, called, function, table);
        let mut own = SessionProgram::new(
            program.map_err(|error| compiling(error, &function.body, &function.name))?,
        );
        cache.make_room(own.program.bytes());
        let (view, function, args) = (view.clone(), function.clone(), called.args.clone());
        own.origin = Some(Origin { key, view, function, args, surroundings });
        Ok(own)
    }

    /// The call has ended.
    pub(super) fn give_back(self: Box<Self>, cache: &mut Cache) {
        if let Some(key) =
            self.origin.as_ref().filter(|own| cache.has_view(&own.view)).map(|own| own.key)
        {
            cache.code().programs.insert(key, self);
        }
    }
}
