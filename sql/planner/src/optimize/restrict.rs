//! Adds conditions to a plan whose own ones have their places already, and moves them down to the tables.
//!
//! The plan's own conditions stay where they are: those above a security barrier must not pass it.

use super::barrier::{is_guarded, precomputed};
use super::grouping_keys::{splits_groups, splits_keys, splits_set};
use super::join_order::reorder;
use super::leakproof::cannot_fail;
use plan::expr::parts::replace;
use plan::expr::{ColId, Expr};
use plan::logical::{JoinKind, LogicalPlan, SetOpKind};
use plan::walk::deep;

/// The rows of a plan that satisfy conditions which only compare values.
pub(crate) fn restrict(mut rel: LogicalPlan, conditions: Vec<Expr>) -> LogicalPlan {
    let (own, is_hiding) = (rel.column_set(), hides_above_scans(&rel));
    let (mut one_time, mut above) = (Vec::new(), Vec::new());
    for condition in conditions {
        // What may fail must not see rows that the plan leaves out.
        let mut is_safe = true;
        condition.children(&mut |operand| {
            is_safe &= cannot_fail(operand) || operand.columns().is_disjoint(&own)
        });
        if is_safe && is_hiding && !cannot_fail(&condition) {
            let values = precomputed(&condition, &rel);
            is_safe = values.is_some();
            one_time.extend(values.into_iter().flatten());
        }

        match is_safe {
            true => add(&mut rel, condition),
            false => above.push(condition),
        }
    }
    reorder(rel).filter(Expr::and(one_time)).filter(Expr::and(above))
}

/// Whether a join or a condition above the scans may belong to a security barrier.
fn hides_above_scans(rel: &LogicalPlan) -> bool {
    let mut found = false;
    rel.visit(&mut |rel| {
        let drops_rows = match rel {
            LogicalPlan::Filter { input, .. } => !matches!(**input, LogicalPlan::Get(_)),
            other => matches!(other, LogicalPlan::Join { .. } | LogicalPlan::ProjectSet { .. }),
        };
        found = found || drops_rows && is_guarded(rel);
    });
    found
}

fn add(rel: &mut LogicalPlan, condition: Expr) {
    if deep(|| add_below(rel, &condition)).is_some() {
        return;
    }
    match rel {
        LogicalPlan::Filter { predicate, .. } => {
            let own = std::mem::replace(predicate, Expr::bool(true));
            *predicate = Expr::and(vec![own, condition]);
        }
        _ => *rel = rel.take().filter(condition),
    }
}

/// `None` if the condition cannot pass this operator.
fn add_below(rel: &mut LogicalPlan, condition: &Expr) -> Option<()> {
    let (own, mut columns) = (rel.column_set(), condition.columns());
    columns.retain(|column| own.contains(column));

    match rel {
        LogicalPlan::Filter { input, .. } if !is_table(input) => add(input, condition.clone()),
        LogicalPlan::Sort { input, .. } => add(input, condition.clone()),
        LogicalPlan::Project { input, exprs } | LogicalPlan::Extend { input, exprs } => {
            add(input, over_copied_columns(condition, exprs)?);
        }
        LogicalPlan::Aggregate(aggregation)
            if aggregation.sets.is_none() && !splits_groups(condition, aggregation) =>
        {
            let groups = &aggregation.groups;
            columns.iter().all(|column| groups.iter().any(|(id, _)| id == column)).then_some(())?;
            add(
                &mut aggregation.input,
                over_copied_columns(condition, groups).filter(|_| !groups.is_empty())?,
            );
        }
        LogicalPlan::ProjectSet { input, calls }
            if calls.iter().all(|call| !columns.contains(&call.0)) =>
        {
            add(input, condition.clone());
        }
        LogicalPlan::Distinct { input, on }
            if columns.iter().all(|column| on.contains(column)) && !splits_keys(condition) =>
        {
            add(input, condition.clone());
        }
        LogicalPlan::Window { input, calls }
            if calls
                .iter()
                .all(|call| columns.iter().all(|column| call.is_partitioned_by(*column)))
                && !splits_keys(condition) =>
        {
            add(input, condition.clone());
        }
        LogicalPlan::Join { kind, left, .. }
            if kind.starts_from_left_rows() && columns.is_subset(&left.column_set()) =>
        {
            add(left, condition.clone());
        }
        LogicalPlan::Join { kind: JoinKind::Inner, right, .. }
            if columns.is_subset(&right.column_set()) =>
        {
            add(right, condition.clone());
        }
        LogicalPlan::SetOp(op) if op.kind == SetOpKind::Union && !splits_set(condition, op) => {
            for (side, columns) in
                [(&mut op.left, &op.left_columns), (&mut op.right, &op.right_columns)]
            {
                let mut own = condition.clone();
                own.rewrite(&mut |expr| {
                    if let Some(at) = op.columns.iter().position(|id| Some(*id) == expr.as_column())
                    {
                        *expr = Expr::column(columns[at], expr.ty);
                    }
                });
                add(side, own);
            }
        }
        _ => return None,
    }
    Some(())
}

/// The scan of a table learns only the conditions of the filter right above it.
fn is_table(rel: &LogicalPlan) -> bool {
    match rel {
        LogicalPlan::Rows(host) => host.foreign_table().is_some(),
        other => matches!(other, LogicalPlan::Get(_)),
    }
}

/// A condition over what computes its columns; `None` unless these are mere copies or casts.
pub(crate) fn over_copied_columns(condition: &Expr, computed: &[(ColId, Expr)]) -> Option<Expr> {
    let made = |column: ColId| computed.iter().find(|(id, _)| *id == column).map(|(_, expr)| expr);
    let is_copy = |expr: &Expr| cannot_fail(expr) && expr.typed_columns().len() == 1;
    condition.columns().into_iter().filter_map(made).all(is_copy).then(|| {
        let mut condition = condition.clone();
        replace(&mut condition, &made);
        condition
    })
}
