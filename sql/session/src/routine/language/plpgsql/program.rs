//! Code that was read, with the plans of its SQL. All sessions of the process share it.

use super::array_change::ArrayChange;
use super::compile;
use super::instruction::Instructions;
use crate::prepare::planning::PlannedStatement;
use crate::resolve::plan_dependencies::PlanDependencies;
use crate::resolve::statement_context::StatementContext;
use crate::routine::language::columns::Columns;
use base::cache::{Cache, SharedCache};
use base::memory::Meter;
use catalog::{Function, Oid};
use grammar::plpgsql::{Code, Conflict, Cursor, Misread, Variable};
use parking_lot::RwLock;
use plan::HostFunction;
use std::hash::{Hash, Hasher};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use types::{RowType, SqlError, SqlResult, SqlType};

const PROGRAMS_MAX: usize = 1024;

/// They take at most the memory budget divided by this.
const BUDGET_SHARE: usize = 16;

/// Code that can run.
pub(crate) struct Program {
    /// All variables, parameters first.
    pub(super) variables: Vec<Variable>,
    pub(super) instructions: Instructions,
    /// These three are as in [`Code`].
    pub(super) on_conflict: Option<Conflict>,
    pub(super) prints_strict_params: Option<bool>,
    pub(super) shadowing: Vec<(String, u32)>,
    /// The function's signature, for CONTEXT; `None` for DO.
    pub name: Option<String>,
    /// Where each input of a call goes.
    pub inputs: Vec<usize>,
    /// The variables that hold the result, of functions with parameters that they write to.
    pub outputs: Vec<usize>,
    /// Plans by the numbers of the pieces of SQL.
    pub plans: Vec<RwLock<Option<Arc<Prepared>>>>,
    /// For `TG_OP` and each of its kin, false if it is certain that the code does not name it.
    pub may_name_trigger: [bool; compile::TRIGGER_VARIABLES.len()],
    /// The same for all system columns.
    pub may_name_system_columns: bool,
    /// What it was made from.
    pub(super) function: Option<Arc<Function>>,
    uses: PlanDependencies,
    /// The catalog in which `uses` were last found unchanged.
    checked: AtomicU64,
    /// `None` for code that runs once.
    cached_as: Option<ProgramKey>,
    /// The memory of the code and its plans.
    bytes: AtomicUsize,
}

/// A planned piece of SQL.
pub(crate) struct Prepared {
    pub planned: Arc<PlannedStatement>,
    /// `None` for a write without RETURNING.
    pub(super) columns: Option<Columns>,
    /// What its parameters are.
    pub variables: Vec<VariableUse>,
    /// The line of CONTEXT that names it. Expressions that read no table are told by their statement
    /// alone.
    pub context: Option<Arc<str>>,
    /// It reads nothing: its value needs no run.
    pub is_simple: bool,
    /// The plan gives the operands of this change, not the value that is assigned.
    pub array_change: Option<ArrayChange>,
}

/// A variable, or a field of one, that SQL names, as it was when that was planned.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct VariableUse {
    pub variable: usize,
    pub field: Option<String>,
    pub ty: SqlType,
    pub row_type: Option<Arc<RowType>>,
}

/// What a program is found by.
#[derive(Clone, PartialEq, Eq, Hash)]
struct ProgramKey {
    function: Oid,
    args: Vec<Oid>,
    returns: Oid,
    collation: Oid,
    /// The table that a trigger belongs to.
    table: Oid,
    /// Settings and search path.
    surroundings: u64,
}

/// The programs of the process.
pub(crate) struct Programs(SharedCache<ProgramKey, Arc<Program>>);

impl Default for Programs {
    fn default() -> Programs {
        Programs(Cache::new(base::memory::share(BUDGET_SHARE), PROGRAMS_MAX).shared())
    }
}

impl Program {
    pub(super) fn new(
        code: Code,
        name: Option<String>,
        function: Option<Arc<Function>>,
        view: &StatementContext,
    ) -> Program {
        let Code { mut variables, body, on_conflict, prints_strict_params, shadowing, sql_count } =
            code;
        let instructions = Instructions::of(body, &mut variables);
        let body = function.as_ref().map(|function| function.body.to_ascii_lowercase());

        Program {
            may_name_system_columns: body
                .as_deref()
                .is_some_and(plan::physical::names_system_columns),
            may_name_trigger: compile::TRIGGER_VARIABLES.map(|(name, _)| {
                body.as_ref().is_some_and(|body| body.contains(name) || body.contains("u&"))
            }),
            plans: (0..sql_count).map(|_| RwLock::new(None)).collect(),
            variables,
            instructions,
            on_conflict,
            prints_strict_params,
            shadowing,
            name,
            inputs: Vec::new(),
            outputs: Vec::new(),
            function,
            cached_as: None,
            bytes: AtomicUsize::new(0),
            uses: view.uses(),
            checked: AtomicU64::new(view.catalog.id()),
        }
    }

    pub(super) fn bytes(&self) -> usize {
        self.bytes.load(Ordering::Relaxed)
    }

    /// What the declaration of a cursor variable says.
    pub(super) fn cursor(&self, variable: usize) -> SqlResult<&Cursor> {
        let cursor = self.variables[variable].cursor.as_ref();
        cursor.ok_or_else(|| SqlError::internal("a cursor without a query"))
    }

    /// Whether it would be the same if it were made now.
    fn holds(&self, function: &Arc<Function>, view: &StatementContext) -> bool {
        // A function that was replaced by one of the same text goes on with its program.
        let is_same = self.function.as_ref().is_some_and(|known| {
            Arc::ptr_eq(known, function)
                || (known.body == function.body
                    && known.parameters == function.parameters
                    && known.name == function.name)
        });
        let id = view.catalog.id();
        if !is_same || self.checked.load(Ordering::Acquire) == id {
            return is_same;
        }

        // The catalog has changed, but perhaps nothing that the code uses.
        let holds = self.uses.hold(&view.catalog, &|table| view.statistics_mark(table));

        // A catalog with changes of an open transaction counts for that transaction only.
        if holds && !view.catalog.is_private() {
            self.checked.store(id, Ordering::Release);
        }
        holds
    }
}

impl Programs {
    /// The program of a function for the types of a call. A trigger has one for each table.
    pub(crate) fn of(
        &self,
        view: &Arc<StatementContext>,
        called: &HostFunction,
        function: &Arc<Function>,
        table: Oid,
    ) -> Result<Arc<Program>, Misread> {
        // What code means depends on these, too: settings, the search path, and the role.
        let mut hasher = rustc_hash::FxHasher::default();
        view.shared.guc.lock().derived().types_key.hash(&mut hasher);
        (&view.path, view.role).hash(&mut hasher);
        let key = ProgramKey {
            function: function.oid,
            args: called.args.clone(),
            returns: called.returns.oid,
            collation: called.collation,
            table,
            surroundings: hasher.finish(),
        };

        let known = self.0.get(&key);
        if let Some(known) = known.filter(|known| known.holds(function, view)) {
            return Ok(known);
        }

        let meter = Meter::start();
        let compiled = compile::function(view, called, function)?;
        let bytes = meter.bytes();
        let fresh =
            Arc::new(Program { cached_as: Some(key.clone()), bytes: bytes.into(), ..compiled });
        self.0.insert(key, fresh.clone(), bytes);
        Ok(fresh)
    }

    /// Gives a piece of a program's SQL its plan, for all sessions.
    pub(super) fn set_plan(&self, program: &Program, number: usize, prepared: Arc<Prepared>) {
        program.bytes.fetch_add(prepared.planned.bytes, Ordering::Relaxed);
        let former = program.plans[number].write().replace(prepared);
        program.bytes.fetch_sub(former.map_or(0, |former| former.planned.bytes), Ordering::Relaxed);
        if let Some(key) = &program.cached_as {
            self.0.reweigh(key, program.bytes());
        }
    }
}
