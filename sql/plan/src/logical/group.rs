//! Groups and window functions.

use super::{LogicalPlan, SortKey};
use crate::HostFunction;
use crate::expr::{ColId, Expr};
use functions::Aggregate;
use grammar::ast::Exclusion;
use std::sync::Arc;
use types::SqlType;

/// Groups and aggregates.
#[derive(Clone, Debug)]
pub struct Aggregation {
    /// Where rows come from.
    pub input: Box<LogicalPlan>,
    /// Grouping expressions.
    pub groups: Vec<(ColId, Expr)>,
    /// Aggregates.
    pub calls: Vec<(ColId, AggregateCall)>,
    /// Grouping sets: indexes into `groups`; one set of all without GROUPING SETS.
    pub sets: Option<Vec<Vec<usize>>>,
    /// `grouping(…)`: a value for each grouping set.
    pub marks: Vec<(ColId, Vec<i32>)>,
}

impl Aggregation {
    pub(super) fn columns(&self) -> Vec<ColId> {
        let groups = self.groups.iter().map(|(c, _)| *c);
        let calls = self.calls.iter().map(|(c, _)| *c);
        groups.chain(calls).chain(self.marks.iter().map(|(c, _)| *c)).collect()
    }
}

/// One aggregate.
#[derive(Clone, Debug)]
pub struct AggregateCall {
    /// Which.
    pub function: &'static Aggregate,
    /// Its arguments.
    pub args: Vec<Expr>,
    /// How many of them stand in front of WITHIN GROUP: they have one value for the whole group.
    pub direct: usize,
    /// Grouping sets whose result of this call is never read.
    pub unused_sets: Vec<usize>,
    /// DISTINCT.
    pub distinct: bool,
    /// ORDER BY within the call.
    pub order: Vec<SortKey>,
    /// FILTER (WHERE …).
    pub filter: Option<Expr>,
    /// Its result.
    pub ty: SqlType,
}

impl AggregateCall {
    /// Its arguments, sort keys and filter.
    pub fn exprs(&self) -> impl Iterator<Item = &Expr> {
        let keys = self.order.iter().map(|key| &key.expr);
        self.args.iter().chain(keys).chain(&self.filter)
    }

    /// The same, to be changed.
    pub fn exprs_mut(&mut self) -> impl Iterator<Item = &mut Expr> {
        let keys = self.order.iter_mut().map(|key| &mut key.expr);
        self.args.iter_mut().chain(keys).chain(&mut self.filter)
    }
}

/// A window function.
#[derive(Clone, Debug)]
pub struct WindowCall {
    /// Output column.
    pub column: ColId,
    /// What is computed.
    pub function: WindowFunction,
    /// With this, `function` only gathers the rows for it.
    pub user_aggregate: Option<Arc<HostFunction>>,
    /// Arguments.
    pub args: Vec<Expr>,
    /// FILTER, for aggregates.
    pub filter: Option<Expr>,
    /// PARTITION BY.
    pub partition: Vec<Expr>,
    /// ORDER BY.
    pub order: Vec<SortKey>,
    /// The frame.
    pub frame: Frame,
    /// Its result.
    pub ty: SqlType,
}

impl WindowCall {
    /// Its expressions, except for the offsets of the frame.
    pub fn operands(&self) -> impl Iterator<Item = &Expr> {
        let keys = self.order.iter().map(|key| &key.expr);
        self.args.iter().chain(&self.partition).chain(&self.filter).chain(keys)
    }

    /// Whether PARTITION BY names this column as it is.
    pub fn is_partitioned_by(&self, column: ColId) -> bool {
        self.partition.iter().any(|expr| expr.as_column() == Some(column))
    }
}

/// What a window call computes.
#[derive(Clone, Copy, Debug)]
pub enum WindowFunction {
    /// An aggregate over the frame.
    Aggregate(&'static Aggregate),
    RowNumber,
    Rank,
    DenseRank,
    PercentRank,
    CumeDist,
    Ntile,
    Lag,
    Lead,
    FirstValue,
    LastValue,
    NthValue,
}

/// A window frame.
#[derive(Clone, Debug)]
pub struct Frame {
    /// ROWS, RANGE or GROUPS.
    pub unit: FrameUnit,
    /// Where it starts.
    pub start: FrameBound,
    /// Where it ends.
    pub end: FrameBound,
    /// Rows in between that do not belong to it.
    pub exclude: Option<Exclusion>,
}

/// What frame offsets count.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FrameUnit {
    Rows,
    Range,
    Groups,
}

/// One end of a frame.
#[derive(Clone, Debug)]
pub enum FrameBound {
    UnboundedPreceding,
    Preceding(Expr),
    CurrentRow,
    Following(Expr),
    UnboundedFollowing,
}

impl FrameBound {
    /// The `5` of `5 PRECEDING` or `5 FOLLOWING`.
    pub fn offset(&self) -> Option<&Expr> {
        match self {
            FrameBound::Preceding(offset) | FrameBound::Following(offset) => Some(offset),
            _ => None,
        }
    }

    /// The same, to be changed.
    pub fn offset_mut(&mut self) -> Option<&mut Expr> {
        match self {
            FrameBound::Preceding(offset) | FrameBound::Following(offset) => Some(offset),
            _ => None,
        }
    }
}
