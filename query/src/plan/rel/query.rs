//! Set operations and WITH queries.

use super::Rel;
use crate::plan::expr::ColId;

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
    pub left: Box<Rel>,
    pub left_columns: Vec<ColId>,
    pub right: Box<Rel>,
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
    pub base: Rel,
    pub base_columns: Vec<ColId>,
    /// One round.
    pub step: Rel,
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
    pub rel: Rel,
    /// Its output columns.
    pub columns: Vec<ColId>,
    /// AS MATERIALIZED: the conditions of its reader stay outside.
    pub is_materialized: bool,
}
