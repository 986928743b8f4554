//! Conditions move down to where their columns come from: fewer rows are left for what stands above.
//!
//! ```text
//! Filter (a.x = 1 AND b.y = 2)          Join (a.id = b.id)
//!   Join (a.id = b.id)                    Filter (a.x = 1)
//!     a                                     a
//!     b                                   Filter (b.y = 2)
//!                                           b
//! ```
//!
//! They go through projections (whose columns are replaced by what computes them), sorts, groups (if
//! they are over what is grouped by), DISTINCT, windows (if they are over what all of them are
//! partitioned by) and set operations. An outer join keeps a condition on its padded side above it, and
//! becomes an inner one if the condition refuses NULLs.
//!
//! It does not hold for volatile conditions, which count how often they are asked; for those that would become very
//! large; for a LIMIT, which would let other rows pass; and for EXCEPT: values that are equal there may differ for the
//! condition (`1.0` and `1.00` as text).

use super::join_filters::push_join;
use super::leaks::is_silent;
use crate::plan::expr::{ColId, Expr, ExprKind};
use crate::plan::rel::{Aggregation, Cte, Rel, SetOp, SetOpKind, WindowCall};
use crate::plan::replace::{replace, stays_small};
use crate::plan::walk::deep;
use std::collections::BTreeMap;

/// Pushes `predicates` (and the filters met on the way) into a plan.
pub(super) fn push(rel: Rel, predicates: Vec<Expr>) -> Rel {
    deep(|| push_inner(rel, predicates))
}

fn push_inner(rel: Rel, mut predicates: Vec<Expr>) -> Rel {
    match rel {
        Rel::Filter { input, predicate } => {
            // The inner conditions come first, as they may keep rows from the outer ones.
            let mut all = predicate.into_conjuncts();
            all.append(&mut predicates);
            push(*input, all)
        }
        Rel::Project { input, exprs } => {
            let (down, up) = split_below(predicates, &exprs, can_substitute);
            let project = Rel::Project { input: Box::new(push(*input, down)), exprs };
            project.filter(Expr::and(up))
        }
        Rel::Extend { input, exprs } => {
            let (down, up) = split_below(predicates, &exprs, can_substitute);
            let extend = Rel::Extend { input: Box::new(push(*input, down)), exprs };
            extend.filter(Expr::and(up))
        }
        Rel::Join { kind, left, right, on, lateral } => {
            push_join(kind, *left, *right, on, lateral, predicates)
        }
        Rel::Aggregate(aggregation) => push_aggregate(aggregation, predicates),
        Rel::Barrier { input } => push_barrier(*input, predicates),
        Rel::Sort { input, keys } => Rel::Sort { input: Box::new(push(*input, predicates)), keys },
        Rel::Lock { input, targets, lock } => {
            Rel::Lock { input: Box::new(push(*input, predicates)), targets, lock }
        }
        Rel::Distinct { input, on } => push_distinct(*input, on, predicates),
        Rel::Window { input, calls } => push_window(*input, calls, predicates),
        Rel::SetOp(op) => push_set(op, predicates),
        Rel::With { ctes, body } => push_with(ctes, *body, predicates),
        // For example, a condition below a LIMIT would let other rows pass.
        mut other => {
            other.inputs_mut(&mut |input| *input = push(input.take(), Vec::new()));
            other.filter(Expr::and(predicates))
        }
    }
}

fn push_aggregate(mut aggregation: Aggregation, predicates: Vec<Expr>) -> Rel {
    // With GROUPING SETS a column is NULL in the groups that leave it out. A condition has
    // to see that.
    let plain = aggregation.sets.is_none();
    let (down, up) = split_below(predicates, &aggregation.groups, |p, groups| {
        plain && uses_only(p, groups) && can_substitute(p, groups)
    });
    *aggregation.input = push(aggregation.input.take(), down);
    Rel::Aggregate(aggregation).filter(Expr::and(up))
}

/// The plan needs the barrier no more: what may not pass it stands above now.
fn push_barrier(input: Rel, predicates: Vec<Expr>) -> Rel {
    let (down, up) = split(predicates, is_silent);
    push(input, down).filter(Expr::and(up))
}

fn push_distinct(input: Rel, on: Vec<ColId>, predicates: Vec<Expr>) -> Rel {
    // `DISTINCT ON (a)` keeps one row for each `a`. A condition on `b` below it could make
    // that another row.
    let (down, up) =
        split(predicates, |p| !p.has_volatile() && p.columns().iter().all(|c| on.contains(c)));
    let distinct = Rel::Distinct { input: Box::new(push(input, down)), on };
    distinct.filter(Expr::and(up))
}

fn push_window(input: Rel, calls: Vec<WindowCall>, predicates: Vec<Expr>) -> Rel {
    let (down, up) = split(predicates, |p| {
        !p.has_volatile() && !p.has_subquery() && is_of_whole_partitions(p, &calls)
    });
    let window = Rel::Window { input: Box::new(push(input, down)), calls };
    window.filter(Expr::and(up))
}

fn push_with(mut ctes: Vec<Cte>, body: Rel, predicates: Vec<Expr>) -> Rel {
    for cte in &mut ctes {
        cte.rel = push(cte.rel.take(), Vec::new());
    }
    Rel::With { ctes, body: Box::new(push(body, predicates)) }
}

fn split(predicates: Vec<Expr>, test: impl Fn(&Expr) -> bool) -> (Vec<Expr>, Vec<Expr>) {
    predicates.into_iter().partition(test)
}

/// Splits conditions over computed columns. Below, a condition reads what these are made of.
fn split_below(
    predicates: Vec<Expr>,
    computed: &[(ColId, Expr)],
    test: impl Fn(&Expr, &BTreeMap<ColId, &Expr>) -> bool,
) -> (Vec<Expr>, Vec<Expr>) {
    let map: BTreeMap<ColId, &Expr> = computed.iter().map(|(c, e)| (*c, e)).collect();
    let (mut down, up) = split(predicates, |p| test(p, &map));
    down.iter_mut().for_each(|p| replace(p, &|id| map.get(&id).copied()));
    (down, up)
}

/// It keeps or drops a partition as a whole, of all window functions: what they compute for the rows
/// that stay is the same.
fn is_of_whole_partitions(predicate: &Expr, calls: &[WindowCall]) -> bool {
    let is_partitioned_by =
        |column: &ColId| calls.iter().all(|call| call.is_partitioned_by(*column));
    let columns = predicate.columns();
    !columns.is_empty() && columns.iter().all(is_partitioned_by)
}

fn uses_only(predicate: &Expr, map: &BTreeMap<ColId, &Expr>) -> bool {
    let columns = predicate.columns();
    !columns.is_empty() && columns.iter().all(|c| map.contains_key(c))
}

/// May the columns of a condition be replaced by what computes them?
fn can_substitute(predicate: &Expr, map: &BTreeMap<ColId, &Expr>) -> bool {
    let is_plain = |e: &Expr| !e.has_subquery() && !e.has_volatile();
    let columns = predicate.columns();
    is_plain(predicate)
        && columns.iter().all(|c| map.get(c).is_none_or(|e| is_plain(e)))
        && stays_small(predicate, &|id| map.get(&id).copied())
}

fn push_set(mut op: SetOp, predicates: Vec<Expr>) -> Rel {
    let (down, up) = split(predicates, |p| {
        let is_plain = !p.has_subquery() && !p.has_volatile() && !p.columns().is_empty();
        is_plain && op.kind != SetOpKind::Except
    });
    let side = |columns: &[ColId]| -> Vec<Expr> {
        // Each side has its own numbers for the columns.
        let types: BTreeMap<ColId, ColId> =
            op.columns.iter().copied().zip(columns.iter().copied()).collect();
        let rename = |p: &Expr| {
            let mut p = p.clone();
            p.rewrite(&mut |e| {
                if let ExprKind::Column(id, position) = e.kind
                    && let Some(to) = types.get(&id)
                {
                    e.kind = ExprKind::Column(*to, position);
                }
            });
            p
        };
        down.iter().map(rename).collect()
    };

    let (left_down, right_down) = (side(&op.left_columns), side(&op.right_columns));
    *op.left = push(op.left.take(), left_down);
    *op.right = push(op.right.take(), right_down);

    // All other conditions stay above the set operation.
    Rel::SetOp(op).filter(Expr::and(up))
}
