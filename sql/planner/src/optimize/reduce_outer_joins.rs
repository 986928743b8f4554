//! Outer joins that give fewer padded rows, or none, because conditions above them let none pass:
//!
//! ```text
//! a LEFT JOIN b ON a.id = b.a WHERE b.x > 3              a JOIN b ON a.id = b.a WHERE b.x > 3
//! a FULL JOIN b ON a.id = b.a WHERE b.x > 3              a RIGHT JOIN b ON a.id = b.a WHERE b.x > 3
//! (a LEFT JOIN b ON a.id = b.a) JOIN c ON c.id = b.x     (a JOIN b ON a.id = b.a) JOIN c ON c.id = b.x
//! ```

use plan::expr::{ColId, Expr};
use plan::logical::{JoinKind, LogicalPlan};
use plan::simplify::nulls::rejects_nulls;
use plan::walk::deep;
use std::collections::BTreeSet;

/// The kind of join that is enough below these conditions.
pub(super) fn reduced_kind(
    kind: JoinKind,
    left: &BTreeSet<ColId>,
    right: &BTreeSet<ColId>,
    conditions: &[Expr],
) -> JoinKind {
    let needs = |side: &BTreeSet<ColId>| conditions.iter().any(|part| rejects_nulls(part, side));
    match kind {
        JoinKind::Left if needs(right) => JoinKind::Inner,
        JoinKind::Right if needs(left) => JoinKind::Inner,
        JoinKind::Full => match (needs(left), needs(right)) {
            (true, true) => JoinKind::Inner,
            (true, false) => JoinKind::Left,
            (false, true) => JoinKind::Right,
            (false, false) => JoinKind::Full,
        },
        kind => kind,
    }
}

/// Reduces the outer joins in an input of a join, of which the join's conditions see all rows.
pub(super) fn reduce_outer_joins(rel: LogicalPlan, conditions: &[Expr]) -> LogicalPlan {
    deep(|| match rel {
        LogicalPlan::Join { kind, left, right, on, lateral } => {
            let kind = reduced_kind(kind, &left.column_set(), &right.column_set(), conditions);

            // A side that is padded also gives rows that the conditions do not see.
            let is_whole = |side: JoinKind| kind == JoinKind::Inner || kind == side;
            let left = if is_whole(JoinKind::Left) {
                reduce_outer_joins(*left, conditions)
            } else {
                *left
            };
            let right = if is_whole(JoinKind::Right) {
                reduce_outer_joins(*right, conditions)
            } else {
                *right
            };
            LogicalPlan::Join { kind, left: Box::new(left), right: Box::new(right), on, lateral }
        }
        LogicalPlan::Filter { input, predicate } => LogicalPlan::Filter {
            input: Box::new(reduce_outer_joins(*input, conditions)),
            predicate,
        },
        other => other,
    })
}
