//! Logical plans: what the binder makes and the optimiser rewrites. Columns are named by
//! [`ColId`]; a subtree that uses a column which nothing below it produces is correlated.

mod group;
mod merge;
mod query;
mod source;
mod write;

use super::expr::{ColId, Expr};
use crate::bind::OutputColumn;
use catalog::descriptor::Table;
use std::collections::BTreeSet;
use std::sync::Arc;

pub use group::{AggregateCall, Aggregation, Bound, Frame, FrameUnit, WindowCall, WindowFunction};
pub use merge::{Merge, MergeAction, MergeHolders, MergePolicies, MergeWhen, SpreadWrite};
pub use query::{Cte, Recursive, SetOp, SetOpKind};
pub use source::{FunctionScan, FunctionSource, Get, HostRows, RowLock};
pub use write::{Conflict, ConflictUpdate, Delete, Insert, PolicyCheck, Target, Triggers, Update};

/// A relational operator with its inputs.
#[derive(Clone, Debug)]
pub enum Rel {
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
    /// A reference to a WITH query that is computed once.
    CteRef { cte: usize, name: String, columns: Vec<(ColId, usize)> },
    /// Rows for which the condition is true.
    Filter { input: Box<Rel>, predicate: Expr },
    /// Exactly these columns.
    Project { input: Box<Rel>, exprs: Vec<(ColId, Expr)> },
    /// The input's columns and computed ones.
    Extend { input: Box<Rel>, exprs: Vec<(ColId, Expr)> },
    /// Groups and aggregates.
    Aggregate(Aggregation),
    /// The input's columns and window functions over them.
    Window { input: Box<Rel>, calls: Vec<WindowCall> },
    /// The input's columns and set-returning functions beside them, row by row.
    ProjectSet { input: Box<Rel>, calls: Vec<(ColId, FunctionSource, Vec<Expr>)> },
    /// A join. `lateral`: the right side uses columns of the left.
    Join { kind: JoinKind, left: Box<Rel>, right: Box<Rel>, on: Expr, lateral: bool },
    /// The input's rows. Conditions that might tell a user of rows that the input leaves out stay
    /// above.
    Barrier { input: Box<Rel> },
    /// ORDER BY.
    Sort { input: Box<Rel>, keys: Vec<SortKey> },
    /// LIMIT and OFFSET.
    Limit { input: Box<Rel>, limit: Option<Expr>, offset: Option<Expr>, ties: usize },
    /// One row for each combination of these columns (the first in input order).
    Distinct { input: Box<Rel>, on: Vec<ColId> },
    /// UNION, INTERSECT, EXCEPT.
    SetOp(SetOp),
    /// WITH RECURSIVE.
    Recursive(Box<Recursive>),
    /// SELECT … FOR UPDATE.
    Lock { input: Box<Rel>, targets: Vec<(Arc<Table>, ColId)>, lock: RowLock },
    /// WITH queries that are computed once, and the query that uses them.
    With { ctes: Vec<Cte>, body: Box<Rel> },
    /// What rules make of a statement: statements that run one after the other, each over the result of the
    /// former ones. `shown`: the one whose rows and count are those of the whole. `told`: those whose
    /// rows a client may see besides.
    Steps { steps: Vec<Rel>, shown: Option<usize>, told: Vec<Told> },
    /// INSERT; its columns are those of the new rows.
    Insert(Box<Insert>),
    /// UPDATE; its columns are those of the new rows, then the input's.
    Update(Box<Update>),
    /// DELETE; its columns are the input's.
    Delete(Box<Delete>),
    /// MERGE. Gives no rows.
    Merge(Box<Merge>),
    /// UPDATE or DELETE of rows that several tables hold, with the triggers for the whole statement.
    Spread(Box<SpreadWrite>),
}

/// A query among the steps of a statement with rules.
#[derive(Clone, Debug)]
pub struct Told {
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
}

impl Rel {
    /// Output columns.
    pub fn columns(&self) -> Vec<ColId> {
        let firsts = |list: &[(ColId, usize)]| list.iter().map(|(c, _)| *c).collect::<Vec<_>>();

        match self {
            Rel::Unit => Vec::new(),
            // UPDATE and DELETE, for example, find the row again by its key.
            Rel::Get(get) => get.columns.iter().map(|(c, _)| *c).chain(get.row_key).collect(),
            Rel::Rows(rows) => firsts(&rows.columns),
            Rel::Values { columns, .. } => columns.clone(),
            Rel::Function(f) => f.columns.iter().copied().chain(f.ordinality).collect(),
            Rel::CteRef { columns, .. } => firsts(columns),
            Rel::Filter { input, .. }
            | Rel::Barrier { input }
            | Rel::Sort { input, .. }
            | Rel::Limit { input, .. }
            | Rel::Distinct { input, .. }
            | Rel::Lock { input, .. } => input.columns(),
            Rel::Project { exprs, .. } => exprs.iter().map(|(c, _)| *c).collect(),
            Rel::Extend { input, exprs } => plus(input, exprs.iter().map(|(c, _)| *c)),
            Rel::Aggregate(aggregation) => aggregation.columns(),
            Rel::Window { input, calls } => plus(input, calls.iter().map(|c| c.column)),
            Rel::ProjectSet { input, calls } => plus(input, calls.iter().map(|c| c.0)),
            // These joins only test whether there is a row on the right side.
            Rel::Join { kind: JoinKind::Semi | JoinKind::Anti, left, .. } => left.columns(),
            Rel::Join { left, right, .. } => plus(left, right.columns().into_iter()),
            Rel::SetOp(op) => op.columns.clone(),
            Rel::Recursive(r) => r.columns.clone(),
            Rel::With { body, .. } => body.columns(),
            // Rules may add statements, but the client sees the rows of one of them.
            Rel::Steps { steps, shown, .. } => {
                shown.and_then(|at| steps.get(at)).map_or_else(Vec::new, Rel::columns)
            }
            Rel::Insert(insert) => insert.columns(),
            Rel::Update(update) => update.columns(),
            // RETURNING reads the old row, which comes from the input.
            Rel::Delete(delete) => delete.input.columns(),
            // MERGE has no RETURNING in PostgreSQL 15.
            Rel::Merge(_) => Vec::new(),
            Rel::Spread(spread) => spread.input.columns(),
        }
    }

    /// Output columns, without their order.
    pub fn column_set(&self) -> BTreeSet<ColId> {
        self.columns().into_iter().collect()
    }

    /// Takes the plan out, and leaves [`Rel::Unit`] in its place.
    pub fn take(&mut self) -> Rel {
        std::mem::replace(self, Rel::Unit)
    }

    /// A join whose right side reads no columns of the left one.
    pub fn plain_join(kind: JoinKind, left: Rel, right: Rel, on: Expr) -> Rel {
        Rel::Join { kind, left: Box::new(left), right: Box::new(right), on, lateral: false }
    }

    /// A filter, unless the condition is TRUE.
    pub fn filter(self, predicate: Expr) -> Rel {
        if predicate.is_true_const() {
            return self;
        }
        Rel::Filter { input: Box::new(self), predicate }
    }

    /// The input and the condition of a filter. Any other plan comes back without a condition.
    pub fn below_filter(&self) -> (&Rel, Option<&Expr>) {
        match self {
            Rel::Filter { input, predicate } => (input, Some(predicate)),
            _ => (self, None),
        }
    }
}

fn plus(input: &Rel, more: impl Iterator<Item = ColId>) -> Vec<ColId> {
    let mut out = input.columns();
    out.extend(more);
    out
}
