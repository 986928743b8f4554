//! Logical plans: what the binder makes and the optimiser rewrites. Columns are named by
//! [`ColId`]; a subtree that uses a column which nothing below it produces is correlated.

mod append;
mod equal;
mod group;
mod source;
mod write;

pub use append::{Branch, append, union_all};
pub use group::{
    AggregateCall, Aggregation, Frame, FrameBound, FrameUnit, WindowCall, WindowFunction,
};
pub use source::{
    FunctionScan, FunctionSource, Get, HostRows, PastTable, RowLock, ScanGoal, ScanOptions,
};
pub use write::{
    Conflict, ConflictUpdate, Delete, InheritedWrite, Insert, Merge, MergeAction, MergeHolders,
    MergeOutcome, MergePolicies, MergeWhen, PolicyCheck, Target, Triggers, Update,
};

use crate::expr::{ColId, Expr};
use crate::statement::OutputColumn;
use schema::descriptor::Table;
use std::collections::BTreeSet;
use std::sync::Arc;
use types::collation::Rules;

/// A relational operator with its inputs.
#[derive(Clone, Debug)]
pub enum LogicalPlan {
    /// One row without columns.
    Unit,
    /// Rows of a stored table.
    Get(Get),
    /// Rows that the session makes up: virtual tables, sequences.
    Rows(HostRows),
    /// VALUES.
    Values { columns: Vec<ColId>, rows: Vec<Vec<Expr>> },
    /// A function in FROM.
    Function(FunctionScan),
    /// A reference to a WITH query that is computed once. `rows`: the planner's estimate.
    /// `group`: only rows with this value in the first column, by which the query is sorted.
    CteRef {
        cte: usize,
        name: String,
        columns: Vec<(ColId, usize)>,
        rows: Option<f64>,
        group: Option<i32>,
    },
    /// Rows for which the condition is true.
    Filter { input: Box<LogicalPlan>, predicate: Expr },
    /// Exactly these columns.
    Project { input: Box<LogicalPlan>, exprs: Vec<(ColId, Expr)> },
    /// The input's columns and computed ones.
    Extend { input: Box<LogicalPlan>, exprs: Vec<(ColId, Expr)> },
    /// Groups and aggregates.
    Aggregate(Aggregation),
    /// The input's columns and window functions over them.
    Window { input: Box<LogicalPlan>, calls: Vec<WindowCall> },
    /// The input's columns and set-returning functions beside them, row by row.
    ProjectSet { input: Box<LogicalPlan>, calls: Vec<(ColId, FunctionSource, Vec<Expr>)> },
    /// A join. `lateral`: the right side uses columns of the left.
    Join {
        kind: JoinKind,
        left: Box<LogicalPlan>,
        right: Box<LogicalPlan>,
        on: Expr,
        lateral: bool,
    },
    /// The input's rows. Conditions that might tell a user of rows that the input leaves out stay
    /// above.
    Barrier { input: Box<LogicalPlan> },
    /// ORDER BY.
    Sort { input: Box<LogicalPlan>, keys: Vec<SortKey> },
    /// LIMIT and OFFSET.
    Limit { input: Box<LogicalPlan>, limit: Option<Expr>, offset: Option<Expr>, ties: usize },
    /// One row for each combination of these columns (the first in input order).
    Distinct { input: Box<LogicalPlan>, on: Vec<ColId> },
    /// UNION, INTERSECT, EXCEPT.
    SetOp(SetOp),
    /// WITH RECURSIVE.
    Recursive(Box<Recursive>),
    /// SELECT … FOR UPDATE.
    Lock { input: Box<LogicalPlan>, targets: Vec<(Arc<Table>, ColId)>, lock: RowLock },
    /// WITH queries that are computed once, and the query that uses them.
    With { ctes: Vec<Cte>, body: Box<LogicalPlan> },
    /// What rules make of a statement: statements that run one after the other, each over the result of the
    /// former ones. `shown`: the one whose rows are those of the whole. `counted`: the one whose count is in the
    /// command tag. `rule_queries`: those whose rows a client may see besides.
    Steps {
        steps: Vec<LogicalPlan>,
        shown: Option<usize>,
        counted: Option<usize>,
        rule_queries: Vec<RuleQuery>,
    },
    /// INSERT; its columns are those of the new rows.
    Insert(Box<Insert>),
    /// UPDATE; its columns are those of the new rows, then the input's.
    Update(Box<Update>),
    /// DELETE; its columns are the input's.
    Delete(Box<Delete>),
    /// MERGE.
    Merge(Box<Merge>),
    /// UPDATE or DELETE of rows that several tables hold, with the triggers for the whole statement.
    InheritedWrite(Box<InheritedWrite>),
}

/// A query among the steps of a statement with rules.
#[derive(Clone, Debug)]
pub struct RuleQuery {
    /// Its place among the steps.
    pub step: usize,
    /// What it returns.
    pub columns: Vec<(ColId, OutputColumn)>,
}

/// Kinds of joins.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum JoinKind {
    Inner,
    Left,
    Right,
    Full,
    /// Left rows that have a match.
    Semi,
    /// Left rows that have none.
    Anti,
}

impl JoinKind {
    /// Whether the join can find the right rows for one left row after the other: it returns no right
    /// row that has no partner.
    pub fn starts_from_left_rows(self) -> bool {
        matches!(self, JoinKind::Inner | JoinKind::Left | JoinKind::Semi | JoinKind::Anti)
    }
}

/// A sort key.
#[derive(Clone, Debug)]
pub struct SortKey {
    /// What is sorted by.
    pub expr: Expr,
    /// Descending.
    pub desc: bool,
    /// NULLs before all others.
    pub nulls_first: bool,
    /// The locale that orders its texts. Only [`LogicalPlan::Sort`] has one: elsewhere the type of `expr` tells it.
    pub rules: Option<Rules>,
}

impl LogicalPlan {
    /// Output columns.
    pub fn columns(&self) -> Vec<ColId> {
        let firsts = |list: &[(ColId, usize)]| list.iter().map(|(c, _)| *c).collect::<Vec<_>>();

        match self {
            LogicalPlan::Unit => Vec::new(),
            // UPDATE and DELETE, for example, find the row again by its key.
            LogicalPlan::Get(get) => {
                get.columns.iter().map(|(c, _)| *c).chain(get.row_key).collect()
            }
            LogicalPlan::Rows(rows) => firsts(&rows.columns),
            LogicalPlan::Values { columns, .. } => columns.clone(),
            LogicalPlan::Function(f) => f.columns.iter().copied().chain(f.ordinality).collect(),
            LogicalPlan::CteRef { columns, .. } => firsts(columns),
            LogicalPlan::Filter { input, .. }
            | LogicalPlan::Barrier { input }
            | LogicalPlan::Sort { input, .. }
            | LogicalPlan::Limit { input, .. }
            | LogicalPlan::Distinct { input, .. }
            | LogicalPlan::Lock { input, .. } => input.columns(),
            LogicalPlan::Project { exprs, .. } => exprs.iter().map(|(c, _)| *c).collect(),
            LogicalPlan::Extend { input, exprs } => plus(input, exprs.iter().map(|(c, _)| *c)),
            LogicalPlan::Aggregate(aggregation) => aggregation.columns(),
            LogicalPlan::Window { input, calls } => plus(input, calls.iter().map(|c| c.column)),
            LogicalPlan::ProjectSet { input, calls } => plus(input, calls.iter().map(|c| c.0)),
            // These joins only test whether there is a row on the right side.
            LogicalPlan::Join { kind: JoinKind::Semi | JoinKind::Anti, left, .. } => left.columns(),
            LogicalPlan::Join { left, right, .. } => plus(left, right.columns().into_iter()),
            LogicalPlan::SetOp(op) => op.columns.clone(),
            LogicalPlan::Recursive(r) => r.columns.clone(),
            LogicalPlan::With { body, .. } => body.columns(),
            // Rules may add statements, but the client sees the rows of one of them.
            LogicalPlan::Steps { steps, shown, .. } => {
                shown.and_then(|at| steps.get(at)).map_or_else(Vec::new, LogicalPlan::columns)
            }
            LogicalPlan::Insert(insert) => insert.columns(),
            LogicalPlan::Update(update) => update.columns(),
            // RETURNING reads the old row, which comes from the input.
            LogicalPlan::Delete(delete) => delete.input.columns(),
            LogicalPlan::Merge(merge) => merge.columns(),
            LogicalPlan::InheritedWrite(spread) => spread.input.columns(),
        }
    }

    /// Output columns, without their order.
    pub fn column_set(&self) -> BTreeSet<ColId> {
        self.columns().into_iter().collect()
    }

    /// Takes the plan out, and leaves [`LogicalPlan::Unit`] in its place.
    pub fn take(&mut self) -> LogicalPlan {
        std::mem::replace(self, LogicalPlan::Unit)
    }

    /// A join whose right side reads no columns of the left one.
    pub fn plain_join(
        kind: JoinKind,
        left: LogicalPlan,
        right: LogicalPlan,
        on: Expr,
    ) -> LogicalPlan {
        LogicalPlan::Join { kind, left: Box::new(left), right: Box::new(right), on, lateral: false }
    }

    /// A filter, unless the condition is TRUE.
    pub fn filter(self, predicate: Expr) -> LogicalPlan {
        if predicate.is_true_const() {
            return self;
        }
        LogicalPlan::Filter { input: Box::new(self), predicate }
    }

    /// The input and the condition of a filter. Any other plan comes back without a condition.
    pub fn below_filter(&self) -> (&LogicalPlan, Option<&Expr>) {
        match self {
            LogicalPlan::Filter { input, predicate } => (input, Some(predicate)),
            _ => (self, None),
        }
    }
}

fn plus(input: &LogicalPlan, more: impl Iterator<Item = ColId>) -> Vec<ColId> {
    let mut out = input.columns();
    out.extend(more);
    out
}

// Set operations and WITH queries.

/// UNION, INTERSECT, EXCEPT.
#[derive(Clone, Debug)]
pub struct SetOp {
    /// Which.
    pub kind: SetOpKind,
    /// ALL.
    pub all: bool,
    /// Output columns.
    pub columns: Vec<ColId>,
    /// Inputs and the columns that feed the output, already of the output's types.
    pub left: Box<LogicalPlan>,
    pub left_columns: Vec<ColId>,
    pub right: Box<LogicalPlan>,
    pub right_columns: Vec<ColId>,
}

impl SetOp {
    /// True for UNION ALL, which compares no rows.
    pub fn is_union_all(&self) -> bool {
        self.kind == SetOpKind::Union && self.all
    }
}

/// Which set operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SetOpKind {
    Union,
    Intersect,
    Except,
}

/// WITH RECURSIVE: `step` refers to `cte`, which holds the rows of the last round.
#[derive(Clone, Debug)]
pub struct Recursive {
    /// The number under which the step sees the last round's rows.
    pub cte: usize,
    /// Output columns.
    pub columns: Vec<ColId>,
    /// The start.
    pub base: LogicalPlan,
    pub base_columns: Vec<ColId>,
    /// One round.
    pub step: LogicalPlan,
    pub step_columns: Vec<ColId>,
    /// UNION instead of UNION ALL.
    pub distinct: bool,
}

/// A WITH query that is computed once.
#[derive(Clone, Debug)]
pub struct Cte {
    /// Its number.
    pub cte: usize,
    /// Its name.
    pub name: String,
    /// The query.
    pub rel: LogicalPlan,
    /// Its output columns.
    pub columns: Vec<ColId>,
    /// AS MATERIALIZED: the conditions of its reader stay outside.
    pub is_materialized: bool,
}

// What a plan writes to.

impl LogicalPlan {
    /// The tables that this operator itself writes to.
    pub fn targets(&self) -> Vec<&Target> {
        match self {
            LogicalPlan::Insert(insert) => vec![&insert.target],
            LogicalPlan::Update(update) => vec![&update.target],
            LogicalPlan::Delete(delete) => vec![&delete.target],
            LogicalPlan::Merge(merge) => {
                // The rows of the table may lie in its partitions, or in tables that inherit from it.
                let holders = merge.holders.iter().flat_map(|holders| &holders.targets);
                std::iter::once(&merge.target).chain(holders).collect()
            }
            // Operators below it write.
            LogicalPlan::InheritedWrite(_) => Vec::new(),
            LogicalPlan::Unit
            | LogicalPlan::Get(_)
            | LogicalPlan::Rows(_)
            | LogicalPlan::Values { .. }
            | LogicalPlan::Function(_)
            | LogicalPlan::CteRef { .. }
            | LogicalPlan::Filter { .. }
            | LogicalPlan::Project { .. }
            | LogicalPlan::Extend { .. }
            | LogicalPlan::Aggregate(_)
            | LogicalPlan::Window { .. }
            | LogicalPlan::ProjectSet { .. }
            | LogicalPlan::Join { .. }
            | LogicalPlan::Barrier { .. }
            | LogicalPlan::Sort { .. }
            | LogicalPlan::Limit { .. }
            | LogicalPlan::Distinct { .. }
            | LogicalPlan::SetOp(_)
            | LogicalPlan::Recursive(_)
            | LogicalPlan::Lock { .. }
            | LogicalPlan::Steps { .. }
            | LogicalPlan::With { .. } => Vec::new(),
        }
    }

    /// True when an operator of the tree writes.
    pub fn writes(&self) -> bool {
        let mut writes = false;
        self.visit(&mut |rel| writes |= !rel.targets().is_empty());
        writes
    }
}
