//! What is computed late, for fewer rows or in a better order: volatile expressions above a sort, so that `nextval`
//! counts in the order of the result; with a LIMIT the whole select list; and subqueries above the joins and
//! conditions that do not read them.
//!
//! ```text
//! Sort (day)                                   Project (nextval('s'), day)
//!   Project (nextval('s'), day)                  Sort (day)
//! ```
//!
//! It does not hold for an expression that is sorted by, nor for one that an outer join pads with NULL.

use plan::expr::parts::read_by;
use plan::expr::{ColId, Expr, ExprKind};
use plan::logical::{JoinKind, LogicalPlan, SortKey};
use plan::volatility::is_pure;
use plan::walk::deep;

/// Moves such expressions up throughout a plan.
pub(super) fn postpone(mut rel: LogicalPlan) -> LogicalPlan {
    lift_subqueries(&mut rel);
    above_sorts(rel)
}

fn above_sorts(rel: LogicalPlan) -> LogicalPlan {
    deep(|| {
        let mut rel = match rel {
            LogicalPlan::Limit { input, limit, offset, ties } => match *input {
                // Above the limit, only the wanted rows are computed.
                LogicalPlan::Sort { input, keys } => {
                    let (sorted, outputs) = sort(*input, keys, true);
                    let input = Box::new(sorted);
                    shown(LogicalPlan::Limit { input, limit, offset, ties }, outputs)
                }
                other => LogicalPlan::Limit { input: Box::new(other), limit, offset, ties },
            },
            // Volatile expressions are computed in the order of the result.
            LogicalPlan::Sort { input, keys } => {
                let (sorted, outputs) = sort(*input, keys, false);
                shown(sorted, outputs)
            }
            other => other,
        };

        rel.inputs_mut(&mut |input| *input = above_sorts(input.take()));
        rel
    })
}

/// The outputs of a projection.
type Outputs = Vec<(ColId, Expr)>;

/// A sort, and the projection that has to follow where some expressions are late.
fn sort(
    input: LogicalPlan,
    keys: Vec<SortKey>,
    is_limited: bool,
) -> (LogicalPlan, Option<Outputs>) {
    let LogicalPlan::Project { input, exprs } = input else {
        return (LogicalPlan::Sort { input: Box::new(input), keys }, None);
    };

    // What the rows are sorted by is needed before the sort.
    let used = read_by(keys.iter().map(|key| &key.expr));
    let is_late = |(column, expr): &(ColId, Expr)| {
        !used.contains(column)
            && (expr.has_volatile() || (is_limited && (expr.waits() || expr.price() > 0)))
    };
    if !exprs.iter().any(is_late) {
        return (
            LogicalPlan::Sort { input: Box::new(LogicalPlan::Project { input, exprs }), keys },
            None,
        );
    }

    let mut early = Vec::new();
    let mut outputs = Vec::with_capacity(exprs.len());
    for output in exprs {
        if is_late(&output) {
            outputs.push(output);
        } else {
            let (column, expr) = output;
            outputs.push((column, Expr::column(column, expr.ty)));
            early.push((column, expr));
        }
    }

    // The expressions above the sort read columns of the input, so these stay in sight.
    let input = Box::new(LogicalPlan::Extend { input, exprs: early });
    (LogicalPlan::Sort { input, keys }, Some(outputs))
}

fn shown(rel: LogicalPlan, outputs: Option<Outputs>) -> LogicalPlan {
    match outputs {
        Some(exprs) => LogicalPlan::Project { input: Box::new(rel), exprs },
        None => rel,
    }
}

// Subqueries above joins.

fn lift_subqueries(rel: &mut LogicalPlan) {
    deep(|| rel.inputs_mut(&mut lift_subqueries));
    let mut late = Outputs::new();
    match rel {
        LogicalPlan::Join { kind, left, right, on, lateral } if kind.starts_from_left_rows() => {
            let mut used = on.columns();
            if *lateral {
                used.extend(right.free_columns());
            }
            late.extend(take_subqueries(left, &|id| !used.contains(&id)));
            if *kind == JoinKind::Inner {
                late.extend(take_subqueries(right, &|id| !used.contains(&id)));
            }
        }
        LogicalPlan::Filter { input, predicate } => {
            let used = predicate.columns();
            late = take_subqueries(input, &|id| !used.contains(&id));
        }
        // A projection that only hands them on computes them itself, so that they can pass a sort above it.
        LogicalPlan::Project { input, exprs } if matches!(**input, LogicalPlan::Extend { .. }) => {
            let used = read_by(
                exprs.iter().map(|(_, expr)| expr).filter(|expr| expr.as_column().is_none()),
            );
            for (id, subquery) in take_subqueries(input, &|id| !used.contains(&id)) {
                let copies = exprs.iter_mut().filter(|(_, expr)| expr.as_column() == Some(id));
                copies.for_each(|(_, expr)| *expr = subquery.clone());
            }
        }
        _ => {}
    }
    if !late.is_empty() {
        *rel = LogicalPlan::Extend { input: Box::new(rel.take()), exprs: late };
    }
}

/// Takes the outputs with subqueries out of a projection, where they `may_wait`. What they read stays in sight.
fn take_subqueries(rel: &mut LogicalPlan, may_wait: &dyn Fn(ColId) -> bool) -> Outputs {
    let (LogicalPlan::Project { input, exprs } | LogicalPlan::Extend { input, exprs }) = rel else {
        return Outputs::new();
    };
    let has_effect = |e: &Expr| matches!(&e.kind, ExprKind::Subquery(sub) if !is_pure(&sub.rel));
    let is_late = |(id, expr): &mut (ColId, Expr)| {
        expr.has_subquery()
            && expr.waits_for_each_row()
            && !expr.has_volatile()
            && !expr.any(&has_effect)
            && may_wait(*id)
    };

    let late: Outputs = exprs.extract_if(.., is_late).collect();
    if !late.is_empty() {
        exprs.retain(|(id, expr)| expr.as_column() != Some(*id));
        *rel = LogicalPlan::Extend { input: Box::new(input.take()), exprs: std::mem::take(exprs) };
    }
    late
}
