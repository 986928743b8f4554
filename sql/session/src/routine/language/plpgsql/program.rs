//! Code that was read, with the plans of its SQL. All sessions of the process share it.

use super::array_change::ArrayChange;
use super::compile;
use crate::prepare::planning::PlannedStatement;
use crate::resolve::plan_dependencies::PlanDependencies;
use crate::resolve::statement_context::StatementContext;
use crate::routine::language::columns::Columns;
use catalog::{Function, Oid};
use grammar::plpgsql::{Code, Cursor, Misread};
use parking_lot::RwLock;
use plan::HostFunction;
use rustc_hash::FxHashMap;
use std::hash::{Hash, Hasher};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use types::{RowType, SqlError, SqlResult, SqlType};

/// Programs that are kept at least; as many again may be.
const KEPT: usize = 512;

/// Code that can run.
pub(crate) struct Program {
    pub code: Code,
    /// The function's signature, for CONTEXT; `None` for DO.
    pub name: Option<String>,
    /// Where each input of a call goes.
    pub inputs: Vec<usize>,
    /// The variables that hold the result, of functions with parameters that they write to.
    pub outputs: Vec<usize>,
    /// Plans by the numbers of the pieces of SQL.
    pub plans: Vec<RwLock<Option<Arc<Prepared>>>>,
    /// False if it is certain that the code names none of `TG_OP` and its kin.
    pub may_name_trigger: bool,
    /// What it was made from.
    pub(super) function: Option<Arc<Function>>,
    uses: PlanDependencies,
    /// The catalog in which `uses` were last found unchanged.
    checked: AtomicU64,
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

/// The programs of the process. Those used last are young; when there are too many, the others go.
#[derive(Default)]
pub(crate) struct Programs {
    kept: RwLock<[FxHashMap<ProgramKey, Arc<Program>>; 2]>,
}

impl Program {
    pub(super) fn new(
        code: Code,
        name: Option<String>,
        function: Option<Arc<Function>>,
        view: &StatementContext,
    ) -> Program {
        let body = function.as_ref().map(|function| function.body.to_ascii_lowercase());

        Program {
            may_name_trigger: body.is_some_and(|body| body.contains("tg_") || body.contains("u&")),
            plans: (0..code.sql_count).map(|_| RwLock::new(None)).collect(),
            code,
            name,
            inputs: Vec::new(),
            outputs: Vec::new(),
            function,
            uses: view.uses(),
            checked: AtomicU64::new(view.catalog.id()),
        }
    }

    /// What the declaration of a cursor variable says.
    pub(super) fn cursor(&self, variable: usize) -> SqlResult<&Cursor> {
        let cursor = self.code.variables[variable].cursor.as_ref();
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

        let known = self.find(&key);
        if let Some(known) = known.filter(|known| known.holds(function, view)) {
            return Ok(known);
        }
        let fresh = Arc::new(compile::function(view, called, function)?);

        // When the young programs are too many, the old ones go, and the young ones take their
        // place.
        let [young, old] = &mut *self.kept.write();
        if young.len() >= KEPT {
            *old = std::mem::take(young);
        }
        young.insert(key, fresh.clone());
        Ok(fresh)
    }

    fn find(&self, key: &ProgramKey) -> Option<Arc<Program>> {
        if let Some(known) = self.kept.read()[0].get(key) {
            return Some(known.clone());
        }
        let [young, old] = &mut *self.kept.write();
        let known = old.remove(key)?;
        young.insert(key.clone(), known.clone());
        Some(known)
    }
}
