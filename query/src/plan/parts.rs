//! What expressions are made of: their operands, the columns that they read, their subqueries.

use super::expr::{Callee, ColId, Expr, ExprKind, Subquery};
use super::walk::deep;
use crate::optimize::is_volatile;
use functions::Operator;
use std::collections::BTreeSet;
use types::{Datum, SqlType};

impl Expr {
    /// The column, if the expression is nothing else.
    pub fn as_column(&self) -> Option<ColId> {
        match self.kind {
            ExprKind::Column(id, _) => Some(id),
            _ => None,
        }
    }

    /// The slot, if the expression is nothing else.
    pub fn as_slot(&self) -> Option<usize> {
        match self.kind {
            ExprKind::Slot(at) => Some(at),
            _ => None,
        }
    }

    /// The value of a constant.
    pub fn as_const(&self) -> Option<&Datum> {
        match &self.kind {
            ExprKind::Const(value) => Some(value),
            _ => None,
        }
    }

    /// The operator and the operands of `left operator right`.
    pub fn as_binary(&self) -> Option<(&'static Operator, &Expr, &Expr)> {
        let ExprKind::Call(Callee::Operator(op), args) = &self.kind else { return None };
        let [left, right] = args.as_slice() else { return None };
        Some((op, left, right))
    }

    /// The operands of `left = right`.
    pub fn as_equality(&self) -> Option<(&Expr, &Expr)> {
        let (op, left, right) = self.as_binary()?;
        (op.symbol == "=").then_some((left, right))
    }

    /// The operands of an AND. Any other condition is its own only part.
    pub fn and_parts(&self) -> &[Expr] {
        match &self.kind {
            ExprKind::And(parts) => parts,
            _ => std::slice::from_ref(self),
        }
    }

    /// True when it may give another value each time: the result shows how often it is evaluated.
    pub fn has_volatile(&self) -> bool {
        self.any(&is_volatile)
    }

    /// True when it reads some of these columns, and no others.
    pub fn reads_only(&self, columns: &BTreeSet<ColId>) -> bool {
        let used = self.columns();
        !used.is_empty() && used.is_subset(columns)
    }

    /// The columns that it names, with their types, as often as it names them.
    pub fn typed_columns(&self) -> Vec<(ColId, SqlType)> {
        let mut out = Vec::new();
        self.visit(&mut |part| out.extend(part.as_column().map(|id| (id, part.ty))));
        out
    }

    /// Calls `f` on its subqueries, operands first. The plans of the subqueries are not entered.
    pub fn subqueries_mut(&mut self, f: &mut dyn FnMut(&mut Subquery)) {
        deep(|| {
            self.children_mut(&mut |child| child.subqueries_mut(f));
            if let ExprKind::Subquery(sub) = &mut self.kind {
                f(sub);
            }
        });
    }
}

/// The columns that expressions read.
pub fn read_by<'e>(exprs: impl IntoIterator<Item = &'e Expr>) -> BTreeSet<ColId> {
    let mut columns = BTreeSet::new();
    exprs.into_iter().for_each(|expr| expr.free_columns(&mut columns));
    columns
}

/// Copies of the conjuncts of a condition that may be missing.
pub(super) fn conjuncts_of(condition: Option<&Expr>) -> Vec<Expr> {
    condition.cloned().map(Expr::into_conjuncts).unwrap_or_default()
}
