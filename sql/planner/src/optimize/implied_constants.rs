//! A constant on one side of a join's equality holds for the other side too.
//!
//! ```text
//! a JOIN b ON a.k = b.k WHERE a.k = 7             b.k = 7
//! a FULL JOIN b USING (k) WHERE k < 7             a.k < 7, b.k < 7
//! ```
//!
//! The first is derived only for a side that would be read as a whole, and after the order of joins is chosen. So no
//! estimate counts it twice, and lookups check nothing needless.

use super::leakproof::cannot_fail;
use crate::physical::{column_of, is_hashable};
use functions::Operator;
use plan::eval::values::is_integer;
use plan::expr::equal::same_expr;
use plan::expr::{Callee, ColId, Expr, ExprKind, turned};
use plan::logical::{JoinKind, LogicalPlan};
use plan::walk::deep;
use std::collections::BTreeMap;
use types::SqlType;

/// Columns that are NULL, or equal to a value by an operator.
type Constants<'a> = BTreeMap<ColId, (&'static Operator, &'a Expr)>;

/// New conditions on those rows of `to` that have a partner in `from`.
pub(crate) fn implied_constants(from: &LogicalPlan, to: &LogicalPlan, on: &[Expr]) -> Vec<Expr> {
    let mut known = Constants::new();
    collect(from, &mut known);
    if known.is_empty() {
        return Vec::new();
    }
    collect(to, &mut known);

    let own = to.column_set();
    let conditions = on.iter().filter_map(|part| {
        let (column, (_, value)) = passed_on(part, &known)?;
        let op = functions::operator("=", column.ty.oid, value.ty.oid)?;
        let kind = ExprKind::Call(Callee::Operator(op), vec![column.clone(), value.clone()]);
        column.reads_only(&own).then(|| Expr::new(kind, SqlType::BOOL))
    });
    conditions.collect()
}

fn collect<'a>(rel: &'a LogicalPlan, known: &mut Constants<'a>) {
    // The branches of a set operation may share the numbers of their columns.
    if !matches!(rel, LogicalPlan::SetOp(_)) {
        deep(|| rel.inputs(&mut |input| collect(input, known)));
    }

    let computed = match rel {
        LogicalPlan::Project { exprs, .. } | LogicalPlan::Extend { exprs, .. } => exprs,
        LogicalPlan::Aggregate(aggregation) => &aggregation.groups,
        LogicalPlan::Filter { predicate, .. }
        | LogicalPlan::Join { kind: JoinKind::Inner, on: predicate, .. } => {
            return add_equalities(rel, predicate, known);
        }
        _ => return,
    };
    for (id, expr) in computed {
        match column_of(expr).and_then(|source| known.get(&source).copied()) {
            Some(constant) => known.insert(*id, constant),
            None => known.remove(id),
        };
    }
}

fn add_equalities<'a>(rel: &LogicalPlan, condition: &'a Expr, known: &mut Constants<'a>) {
    for part in condition.and_parts() {
        let found = match part.as_binary().filter(|(op, ..)| op.symbol == "=") {
            Some((op, column, value) | (op, value, column)) if is_value(value) => {
                Some((column, (op, value)))
            }
            _ => passed_on(part, known),
        };

        // A condition in a lateral subquery says nothing of the rows around it.
        if let Some((column, constant)) = found
            && let Some(id) = column_of(column).filter(|id| rel.columns().contains(id))
        {
            known.insert(id, constant);
        }
    }
}

/// For an equality of a column that has a constant with one that has none: the latter, and the constant.
fn passed_on<'e, 'a>(
    part: &'e Expr,
    known: &Constants<'a>,
) -> Option<(&'e Expr, (&'static Operator, &'a Expr))> {
    let (op, a, b) = part.as_binary().filter(|(op, ..)| op.symbol == "=" && is_hashable(op))?;
    let (column, constant) = match (known.get(&column_of(a)?), known.get(&column_of(b)?)) {
        (Some(constant), None) => (b, *constant),
        (None, Some(constant)) => (a, *constant),
        _ => return None,
    };
    compare_alike(op, constant.0).then_some((column, constant))
}

fn is_value(expr: &Expr) -> bool {
    expr.columns().is_empty() && cannot_fail(expr) && !expr.has_volatile()
}

/// Comparisons across types may round, and then are not transitive.
fn compare_alike(a: &Operator, b: &Operator) -> bool {
    let types = [a.left, a.right, b.left, b.right];
    types.iter().all(|ty| *ty == a.left) || types.into_iter().all(is_integer)
}

/// A condition on `COALESCE(a, b)` above a full join on `a = b`, as conditions on `a` and on `b`.
pub(super) fn on_merged_columns(condition: &Expr, on: &[Expr]) -> Option<[Expr; 2]> {
    let (op, merged): (&Operator, &Expr) = match &condition.kind {
        ExprKind::InList { eq, arg, list, negated: false } if list.iter().all(is_value) => {
            (eq, arg)
        }
        ExprKind::AnyAll { op, arg, array, all: false } if is_value(array) => (op, arg),
        _ => match condition.as_binary()? {
            (op, merged, value) | (op, value, merged) if is_value(value) => (op, merged),
            _ => return None,
        },
    };
    let ExprKind::Coalesce(args) = &merged.uncast().kind else { return None };
    let [a, b] = &args[..] else { return None };
    turned(op.symbol).filter(|_| cannot_fail(merged))?;

    let is_same = |a: &Expr, b: &Expr| same_expr(a.uncast(), b.uncast());
    let (_, left, right) = on.iter().filter_map(Expr::as_binary).find(|(eq, x, y)| {
        eq.symbol == "="
            && is_hashable(eq)
            && compare_alike(eq, op)
            && (is_same(a, x) && is_same(b, y) || is_same(a, y) && is_same(b, x))
    })?;
    Some([left, right].map(|key| {
        let mut own = condition.clone();
        own.children_mut(&mut |operand| {
            if !is_value(operand) {
                *operand = key.clone();
            }
        });
        own
    }))
}
