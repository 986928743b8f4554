//! Reads the hidden columns of indexed expressions in place of these expressions, so that their indexes are found.

use crate::expr::equal::same_expr;
use crate::expr::{ColId, Expr};
use crate::logical::{Aggregation, JoinKind, LogicalPlan};
use crate::simplify::nulls::null_in_null_out;
use crate::walk::each_rel;

/// An expression, and the column that holds its value.
pub type ComputedColumn = (Expr, ColId);

/// Reads the columns wherever rows are chosen, sorted or grouped by their expressions.
pub fn use_computed(rel: &mut LogicalPlan, computed: &[ComputedColumn]) {
    if !computed.is_empty() {
        each_rel(rel, &mut |rel| use_in(rel, computed));
    }
}

fn use_in(rel: &mut LogicalPlan, computed: &[ComputedColumn]) {
    match rel {
        LogicalPlan::Filter { input, predicate } => replace(predicate, &[input], computed),
        LogicalPlan::Join { left, right, on, .. } => replace(on, &[left, right], computed),
        LogicalPlan::Aggregate(Aggregation { input, groups, calls, .. }) => {
            let args = calls.iter_mut().flat_map(|(_, call)| &mut call.args);
            let exprs = groups.iter_mut().map(|(_, group)| group).chain(args);
            exprs.for_each(|expr| replace(expr, &[input], computed));
        }

        // A sort key is a column of the projection below.
        LogicalPlan::Sort { input, keys } => {
            let LogicalPlan::Project { input, exprs } = &mut **input else { return };
            let is_key = |id: ColId| keys.iter().any(|key| key.expr.as_column() == Some(id));
            for (_, expr) in exprs.iter_mut().filter(|(id, _)| is_key(*id)) {
                replace(expr, &[input], computed);
            }
        }
        _ => {}
    }
}

fn replace(expr: &mut Expr, inputs: &[&LogicalPlan], computed: &[ComputedColumn]) {
    let is_same = |(known, column): &&ComputedColumn| {
        same_expr(known, expr) && inputs.iter().any(|input| has_value(input, *column, known))
    };

    // Of two columns for one expression the older one is stale.
    match computed.iter().rfind(is_same) {
        Some((_, column)) => *expr = Expr::column(*column, expr.ty),
        None => expr.children_mut(&mut |child| replace(child, inputs, computed)),
    }
}

/// Whether a hidden column comes out of a plan with the value of its expression. An outer join pads it with NULL,
/// which `coalesce(a, 0)` is not.
fn has_value(rel: &LogicalPlan, column: ColId, expr: &Expr) -> bool {
    let mut is_padded = false;
    rel.visit(&mut |rel| {
        let LogicalPlan::Join { kind, left, right, .. } = rel else { return };
        let has = |side: &LogicalPlan| side.columns().contains(&column);
        is_padded |= matches!(kind, JoinKind::Left | JoinKind::Full) && has(right);
        is_padded |= matches!(kind, JoinKind::Right | JoinKind::Full) && has(left);
    });
    rel.columns().contains(&column) && (!is_padded || null_in_null_out(expr, &expr.columns()))
}
