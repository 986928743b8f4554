//! A query as it was written, with every expression bound.

mod action;
mod from;

use crate::plan::expr::{ColId, Expr};
use crate::plan::rel::{AggregateCall, FunctionSource, SetOpKind, SortKey, WindowCall};
use rustc_hash::FxHashMap;
use std::sync::Arc;
use types::{RowType, SqlType};

pub(crate) use action::{Action, Conflict, ConflictTarget, Inserted};
pub(crate) use from::{
    FromItem, Join, JoinAlias, OwnColumn, Reference, RowSource, Sample, Source, Using,
};

/// What the binder records for the printer besides a query's own structure.
#[derive(Debug, Default)]
pub(crate) struct Written {
    /// Columns that stand for an expression with a form of its own.
    pub(crate) forms: FxHashMap<ColId, Form>,
    /// Subqueries in expressions, by their first output column.
    pub(crate) queries: FxHashMap<ColId, Query>,
    /// The row types of records, by their number.
    pub(crate) row_types: Vec<Arc<RowType>>,
    /// In the body of a function: its name and those of its parameters, empty where there are none.
    pub(crate) function: String,
    pub(crate) parameters: Vec<String>,
}

/// How an expression was written where its bound form does not tell.
#[derive(Clone, Debug)]
pub(crate) enum Form {
    Aggregate {
        call: AggregateCall,
        /// WITHIN GROUP.
        is_ordered_set: bool,
    },
    Window {
        call: WindowCall,
        name: String,
        /// `OVER w`.
        window: Option<String>,
        frame: FrameForm,
    },
    /// A set-returning function.
    Set(FunctionSource, Vec<Expr>),
    /// `grouping(a, b)`.
    Grouping(Vec<Expr>),
    /// A call with a syntax of its own.
    Special(Special, Vec<Expr>),
    /// `CURRENT_DATE` and its kin.
    Word(String),
    /// `CASE operand WHEN value THEN result`.
    Case { operand: Expr, whens: Vec<(Expr, Expr)>, otherwise: Expr },
    /// `a COLLATE "C"`.
    Collate(Expr, String),
    /// `a IS [NOT] UNKNOWN`.
    Unknown { arg: Expr, negated: bool },
    /// An operator of a user, which is a call in the plan.
    Operator(String, Vec<Expr>),
    /// `(a, b) < (c, d)`.
    Rows { symbol: String, left: Vec<Expr>, right: Vec<Expr> },
    /// The column that FULL JOIN USING makes of two.
    Merged(String),
    /// The column that another join makes of two of different types: it shows this one.
    Same(ColId),
    /// All columns of a table reference as one value, by one of them.
    Row(ColId, SqlType),
}

/// Calls with a syntax of their own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Special {
    AtTimeZone,
    Extract,
    Overlay,
    Position,
    Substring,
    /// TRIM with BOTH, LEADING or TRAILING.
    Trim(&'static str),
}

/// How a frame was written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FrameForm {
    /// Not at all.
    Default,
    /// Only where it starts.
    Start,
    Between,
}

/// A query with its WITH, ORDER BY and LIMIT.
#[derive(Clone, Debug)]
pub(crate) struct Query {
    pub(crate) ctes: Vec<Cte>,
    pub(crate) is_recursive: bool,
    pub(crate) body: Body,
    pub(crate) order: Vec<SortKey>,
    pub(crate) limit: Option<Expr>,
    pub(crate) offset: Option<Expr>,
    pub(crate) with_ties: bool,
    /// FOR UPDATE and the like, in words.
    pub(crate) locks: Vec<String>,
}

impl Query {
    /// How many columns it has.
    pub(crate) fn width(&self) -> usize {
        match &self.body {
            Body::Select(select) => select.outputs.len(),
            Body::Values(rows) => rows.first().map_or(0, Vec::len),
            Body::SetOp { columns, .. } => columns.len(),
        }
    }
}

/// A WITH query.
#[derive(Clone, Debug)]
pub(crate) struct Cte {
    pub(crate) name: String,
    /// The names behind it.
    pub(crate) columns: Vec<String>,
    pub(crate) is_materialized: Option<bool>,
    pub(crate) query: Query,
    /// SEARCH and CYCLE.
    pub(crate) behind: Vec<Behind>,
}

/// A part of what stands behind a WITH query.
#[derive(Clone, Debug)]
pub(crate) enum Behind {
    Words(String),
    Value(Expr),
}

/// What a query is without its WITH, ORDER BY and LIMIT.
#[derive(Clone, Debug)]
pub(crate) enum Body {
    Select(Box<Select>),
    Values(Vec<Vec<Expr>>),
    SetOp { kind: SetOpKind, all: bool, left: Box<Query>, right: Box<Query>, columns: Vec<ColId> },
}

#[derive(Clone, Debug)]
pub(crate) struct Select {
    pub(crate) distinct: Distinct,
    pub(crate) outputs: Vec<(String, Expr)>,
    pub(crate) from: Vec<FromItem>,
    pub(crate) filter: Option<Expr>,
    pub(crate) groups: Vec<Group>,
    pub(crate) having: Option<Expr>,
    /// Named windows, with a call over each.
    pub(crate) windows: Vec<(String, ColId)>,
}

#[derive(Clone, Debug)]
pub(crate) enum Distinct {
    No,
    Yes,
    On(Vec<Expr>),
}

/// An item of GROUP BY.
#[derive(Clone, Debug)]
pub(crate) enum Group {
    One(Expr),
    /// GROUPING SETS, ROLLUP or CUBE: its words up to the parenthesis, and what stands in it.
    Sets(&'static str, Vec<Vec<Expr>>),
}
