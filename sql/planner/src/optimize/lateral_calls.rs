//! A volatile item of FROM runs once for a row of the items that it reads, and not again for each row of others in between.
//!
//! ```text
//! FROM b, unnest(b.x) m, send(b.x) s       FROM b, LATERAL (WITH s AS (SELECT * FROM send(b.x))
//!                                                           SELECT * FROM unnest(b.x) m, s)
//! ```
//!
//! A WITH query runs when it is first read, so a row of `b` that has no `m` causes no call. It does not hold for a table that
//! a condition joins to `b` and none to `s`: as in PostgreSQL, the item runs for each row of that join.

use super::barrier::is_indexed;
use super::estimate::estimate;
use plan::expr::{ColId, Expr};
use plan::logical::{Cte, JoinKind, LogicalPlan};
use plan::volatility::is_pure;
use plan::walk::deep;
use std::collections::BTreeSet;

/// Between the numbers that the binder gives to WITH queries, and those of shared subqueries.
const FIRST_CTE: usize = usize::MAX / 2;

/// A larger input is joined again for each row only by an index.
const ROWS_MAX: f64 = 10_000.0;

/// Rewrites throughout a plan whose conditions have moved down.
pub(super) fn share(rel: &mut LogicalPlan) {
    share_here(rel);
    deep(|| rel.inputs_mut(&mut share));
}

fn share_here(rel: &mut LogicalPlan) {
    let LogicalPlan::Join {
        kind: JoinKind::Inner | JoinKind::Left,
        left,
        right,
        on,
        lateral: true,
    } = rel
    else {
        return;
    };
    if is_pure(right) || has_target(right) {
        return;
    }
    let columns = right.columns();
    let Some(number) = columns.first().map(|first| FIRST_CTE + first.0 as usize) else { return };
    let Some(place) = source(left, (&right.free_columns(), &on.columns())) else { return };

    // The joins above that place go on to read its row, which now comes from outside.
    let outer = std::mem::replace(place, LogicalPlan::Unit);
    let name = "lateral_rows".to_owned();
    let kept = LogicalPlan::CteRef {
        cte: number,
        name: name.clone(),
        columns: columns.iter().copied().zip(0..).collect(),
        rows: None,
        group: None,
    };
    let called = std::mem::replace(&mut **right, kept);
    let cte = Cte { cte: number, name, rel: called, columns, is_materialized: true };
    let inner = LogicalPlan::With { ctes: vec![cte], body: Box::new(rel.take()) };

    *rel = match outer {
        LogicalPlan::Unit => inner,
        outer => LogicalPlan::Join {
            kind: JoinKind::Inner,
            left: Box::new(outer),
            right: Box::new(inner),
            on: Expr::bool(true),
            lateral: true,
        },
    };
}

/// The columns that the item reads, and those with which its join pairs its rows.
type Used<'a> = (&'a BTreeSet<ColId>, &'a BTreeSet<ColId>);

/// The part of some joins that the item reads, if other items repeat its rows.
fn source<'a>(rel: &'a mut LogicalPlan, used: Used<'_>) -> Option<&'a mut LogicalPlan> {
    let steps = steps_to_source(rel, used, true)?;
    let mut place = rel;
    for _ in 0..steps {
        place = match place {
            LogicalPlan::Filter { input, .. }
            | LogicalPlan::Extend { input, .. }
            | LogicalPlan::Join { left: input, .. } => input,
            _ => return None,
        };
    }
    Some(place)
}

/// How many first inputs lead there. A cross join may get its sides exchanged.
/// `is_unjoined`: no condition above can turn a cross join into another one.
fn steps_to_source(rel: &mut LogicalPlan, used: Used<'_>, is_unjoined: bool) -> Option<usize> {
    let (read, paired) = used;
    let is_unread = |side: &LogicalPlan| side.column_set().is_disjoint(read) && !has_target(side);
    let below = deep(|| match rel {
        LogicalPlan::Filter { input, .. } => steps_to_source(input, used, is_unjoined),
        LogicalPlan::Extend { input, exprs } if exprs.iter().all(|(id, _)| !read.contains(id)) => {
            steps_to_source(input, used, is_unjoined)
        }
        LogicalPlan::Join { left, right, lateral: true, .. } if is_unread(right) => {
            steps_to_source(left, used, is_unjoined).or(Some(0))
        }

        LogicalPlan::Join { kind: JoinKind::Inner, left, right, on, lateral: false }
            if is_unjoined && on.is_true_const() =>
        {
            let is_spare = |side: &LogicalPlan| is_unread(side) && may_run_again(side);
            if !is_spare(right) && is_spare(left) {
                std::mem::swap(left, right);
            }
            is_spare(right).then(|| steps_to_source(left, used, true).unwrap_or(0))
        }
        LogicalPlan::Join { kind: JoinKind::Inner | JoinKind::Left, left, right, on, .. }
            if is_unread(right) && may_run_again(right) && is_cheap_to_join(right, on) =>
        {
            let is_paired = !right.column_set().is_disjoint(paired);
            steps_to_source(left, used, false).or(is_paired.then_some(0))
        }
        _ => None,
    });
    below.map(|steps| steps + 1)
}

/// A function is called again only if its arguments depend on the row.
fn may_run_again(rel: &LogicalPlan) -> bool {
    is_pure(rel) || matches!(rel, LogicalPlan::Function(_)) && rel.free_columns().is_empty()
}

fn is_cheap_to_join(rel: &LogicalPlan, on: &Expr) -> bool {
    estimate(rel) <= ROWS_MAX || on.columns().into_iter().any(|column| is_indexed(rel, column))
}

/// Whether it may read rows that the statement locks or writes. Their rechecks rely on the joins as they are.
fn has_target(rel: &LogicalPlan) -> bool {
    let mut found = false;
    rel.visit(&mut |rel| {
        found |=
            matches!(rel, LogicalPlan::Get(get) if get.row_key.is_some() || get.lock.is_some());
    });
    found
}
