//! Which side of a join a condition reads.

use super::restrictions::is_integer;
use crate::plan::expr::{ColId, Expr};
use crate::plan::physical::*;
use crate::plan::rel::{JoinKind, Rel};
use functions::Operator;
use functions::postgres::is_hashable_operator;
use std::collections::BTreeSet;

/// Columns of both sides of a join.
pub(super) struct Sides {
    left: BTreeSet<ColId>,
    right: BTreeSet<ColId>,
}

impl Sides {
    pub(super) fn new(left: &Rel, right: &Rel) -> Sides {
        Sides { left: left.column_set(), right: right.column_set() }
    }

    pub(super) fn is_left(&self, expr: &Expr) -> bool {
        expr.columns().iter().any(|c| self.left.contains(c))
    }

    fn is_right(&self, expr: &Expr) -> bool {
        expr.columns().iter().any(|c| self.right.contains(c))
    }

    /// `left expression = right expression` that a hash table can decide.
    pub(super) fn is_equality(&self, part: &Expr) -> bool {
        let Some((op, a, b)) = part.as_binary() else { return false };
        let apart = (self.is_left(a) && !self.is_right(a) && self.is_right(b) && !self.is_left(b))
            || (self.is_right(a) && !self.is_left(a) && self.is_left(b) && !self.is_right(b));
        op.symbol == "=" && apart && is_hashable(op)
    }

    /// The conditions that a hash table can decide, and all others.
    pub(super) fn split_equalities(&self, parts: Vec<Expr>) -> (Vec<Expr>, Vec<Expr>) {
        parts.into_iter().partition(|part| self.is_equality(part))
    }
}

/// Equal values have equal hashes: operands of one type, or integers. `<>` asks the same of its
/// equality.
pub(super) fn is_hashable(op: &Operator) -> bool {
    let is_one = op.left == op.right || (is_integer(op.left) && is_integer(op.right));

    // Two boxes are equal when their areas are, and such types cannot be hashed.
    is_one && functions::operator("=", op.left, op.right).is_some_and(is_hashable_operator)
}

pub(super) fn joined_columns(left: &Node, right: &Node) -> Vec<ColId> {
    left.columns.iter().chain(&right.columns).copied().collect()
}

pub(super) fn output_columns(kind: JoinKind, left: &Node, both: Vec<ColId>) -> Vec<ColId> {
    match kind {
        JoinKind::Semi | JoinKind::Anti => left.columns.clone(),
        _ => both,
    }
}
