//! Subqueries in conditions become joins where they can: EXISTS and IN semi joins, NOT EXISTS anti
//! joins. All others stay in their expression, which waits for them.
//!
//! ```text
//! t WHERE EXISTS (SELECT 1 FROM x WHERE x.a = t.a AND x.b > 0)      t SEMI JOIN (x WHERE b > 0) ON x.a = t.a
//! ```
//!
//! It does not hold below OR, CASE and the like, where the subquery may not be asked at all, nor for NOT
//! IN: a NULL among its values leaves the answer open for all rows that equal none. Nor does it for a
//! subquery that still depends on the row around it, as one that counts may do: it would run for each row,
//! and in its expression it runs once for equal values.

use super::decorrelate::{Askers, decorrelate, may_join};
use super::estimate::estimate;
use super::nested_exists;
use plan::expr::{ColId, Expr, ExprKind, Subquery, SubqueryKind};
use plan::logical::{JoinKind, LogicalPlan};
use plan::volatility::is_pure;
use plan::walk::deep;
use std::collections::BTreeSet;
use types::{Datum, SqlType};

/// Unnests throughout a plan.
pub(super) fn unnest(mut rel: LogicalPlan) -> LogicalPlan {
    deep(|| {
        rel.inputs_mut(&mut |input| *input = unnest(input.take()));
        rel.own_exprs_mut(&mut unnest_inside);

        match rel {
            LogicalPlan::Filter { input, predicate } => unnest_filter(*input, predicate),
            LogicalPlan::Join { kind: JoinKind::Inner, left, right, on, lateral }
                if on.has_subquery() =>
            {
                // An inner join may check its conditions after the join, as WHERE does.
                let on_all = Expr::bool(true);
                let join =
                    LogicalPlan::Join { kind: JoinKind::Inner, left, right, on: on_all, lateral };
                unnest_filter(join, on)
            }
            // A LATERAL join may turn out to be a plain one.
            LogicalPlan::Join {
                kind: kind @ (JoinKind::Inner | JoinKind::Left),
                left,
                right,
                on,
                lateral,
            } if lateral => decorrelate_lateral(kind, left, right, on),
            mut other => {
                let mut has_subquery = false;
                other.own_exprs(&mut |expr| has_subquery |= expr.has_subquery());

                // To estimate takes a walk over all that stands below.
                if has_subquery {
                    let rows = input_rows(&other);
                    other.own_exprs_mut(&mut |expr| decorrelate(expr, Askers::Guessed(rows)));
                }
                other
            }
        }
    })
}

/// A join with a subquery that names columns of its left side (LATERAL). Conditions that do so move into
/// the join's, and it is a plain one if nothing else does.
pub fn decorrelate_lateral(
    kind: JoinKind,
    left: Box<LogicalPlan>,
    right: Box<LogicalPlan>,
    on: Expr,
) -> LogicalPlan {
    // `LATERAL (SELECT a + 1)` only adds columns.
    if let LogicalPlan::Project { input, exprs } = &*right
        && matches!(**input, LogicalPlan::Unit)
        && matches!(kind, JoinKind::Inner | JoinKind::Left)
        && on.is_true_const()
        && is_pure(&right)
    {
        return LogicalPlan::Extend { input: left, exprs: exprs.clone() };
    }

    let given = left.column_set();
    let outer = outer_columns(&right, &given);
    let mut conditions = vec![on];
    let plain = pull(LogicalPlan::clone(&right), &outer, &mut conditions);
    let is_tied = !plain.free_columns().is_disjoint(&given);

    // The right side still needs the left row, or has to run for each of them: then the join stays as it was
    // written.
    if is_tied || !is_pure(&right) || !conditions.iter().all(|part| may_join(part, &outer)) {
        let on = conditions.swap_remove(0);
        return LogicalPlan::Join { kind, left, right, on, lateral: true };
    }
    LogicalPlan::Join {
        kind,
        left,
        right: Box::new(plain),
        on: Expr::and(conditions),
        lateral: false,
    }
}

/// Those of the `given` columns of the other side that a plan reads.
fn outer_columns(rel: &LogicalPlan, given: &BTreeSet<ColId>) -> BTreeSet<ColId> {
    rel.free_columns().intersection(given).copied().collect()
}

/// Unnests within the subqueries of an expression.
fn unnest_inside(expr: &mut Expr) {
    expr.subqueries_mut(&mut |sub| sub.rel = unnest(sub.rel.take()));
}

fn unnest_filter(input: LogicalPlan, predicate: Expr) -> LogicalPlan {
    let mut rel = input;
    let mut rest = Vec::new();
    let mut joins = Vec::new();
    let given = rel.column_set();
    for part in predicate.into_conjuncts() {
        match semi_join(part, &given) {
            Ok(join) => joins.push(join),
            Err(part) => rest.push(part),
        }
    }

    // Plain conditions first: they leave fewer rows to the joins.
    let (plain, mut waiting): (Vec<_>, Vec<_>) = rest.into_iter().partition(|p| !p.waits());
    rel = rel.filter(Expr::and(plain));
    for SemiJoin { kind, right, on } in joins {
        rel = LogicalPlan::plain_join(kind, rel, right, on);
    }
    if !waiting.is_empty() {
        let rows = estimate(&rel);
        waiting.iter_mut().for_each(|part| decorrelate(part, Askers::Guessed(rows)));
    }
    rel.filter(Expr::and(waiting))
}

/// A condition as a join with these rows.
struct SemiJoin {
    kind: JoinKind,
    right: LogicalPlan,
    on: Expr,
}

/// `[NOT] EXISTS` or `IN` as a join. Conditions that tie the subquery to its surroundings move into
/// the join's condition; `None` if some cannot. `given` are the columns of the other side.
fn join_subquery(kind: JoinKind, sub: &Subquery, given: &BTreeSet<ColId>) -> Option<SemiJoin> {
    let (mut rel, test) = match &sub.kind {
        SubqueryKind::Any(test) => (sub.rel.clone(), Expr::clone(test)),
        _ => (without_output(sub.rel.clone()), Expr::bool(true)),
    };
    let outer = outer_columns(&rel, given);
    // What is volatile runs only for the rows that belong to the outer one.
    if !outer.is_empty() && !is_pure(&rel) {
        return None;
    }

    let mut pulled = Vec::new();
    let right = if outer.is_empty() {
        rel
    } else {
        nested_exists::flatten(&mut rel, &outer);
        pull(rel, &outer, &mut pulled)
    };

    pulled.push(test);
    let is_free = right.free_columns().is_disjoint(given);
    is_free.then(|| SemiJoin { kind, right, on: Expr::and(pulled) })
}

/// A conjunct that is EXISTS, NOT EXISTS or IN; `Err` gives it back.
fn semi_join(part: Expr, given: &BTreeSet<ColId>) -> Result<SemiJoin, Expr> {
    let is_tied = |sub: &Subquery| !sub.rel.free_columns().is_disjoint(given);

    let join = match &part.kind {
        ExprKind::Subquery(sub) => match &sub.kind {
            // Without outer values, EXISTS has one answer for all rows and needs no join.
            SubqueryKind::Exists if is_tied(sub) => join_subquery(JoinKind::Semi, sub, given),
            // The same holds for `$1 IN (…)`. A condition that comes out as NULL lets no row pass, like one that
            // is false.
            SubqueryKind::Any(test)
                if !test.waits()
                    && !test.has_volatile()
                    && (is_tied(sub) || !test.columns().is_disjoint(given)) =>
            {
                join_subquery(JoinKind::Semi, sub, given)
            }
            _ => None,
        },
        ExprKind::Not(inner) => match &inner.kind {
            ExprKind::Subquery(sub) if matches!(sub.kind, SubqueryKind::Exists) && is_tied(sub) => {
                join_subquery(JoinKind::Anti, sub, given)
            }
            _ => None,
        },
        _ => None,
    };
    join.ok_or(part)
}

/// Rows that the expressions of an operator are evaluated for.
fn input_rows(rel: &LogicalPlan) -> f64 {
    let mut rows = 1.0f64;
    rel.inputs(&mut |input| rows = rows.max(estimate(input)));
    rows
}

/// A query of which only the existence of rows counts: what it selects, its order and a limit of
/// one row or more do not.
pub(super) fn without_output(rel: LogicalPlan) -> LogicalPlan {
    match rel {
        // A subquery in FROM makes its calls all the same.
        LogicalPlan::Project { input, .. } if !is_pure(&input) => {
            LogicalPlan::Project { input, exprs: Vec::new() }
        }
        LogicalPlan::Project { input, .. }
        | LogicalPlan::Sort { input, .. }
        | LogicalPlan::Distinct { input, .. } => without_output(*input),
        // With LIMIT 0 or an OFFSET, the limit itself decides whether there is a row.
        LogicalPlan::Limit { input, limit: Some(limit), offset: None, .. } if matches!(limit.kind, ExprKind::Const(Datum::Int8(rows)) if rows > 0) => {
            without_output(*input)
        }
        other => other,
    }
}

/// Pulls conditions that use outer columns out of a subquery, as far down as filters, projections
/// and inner, semi and anti joins go. The columns that they use stay in sight.
pub(super) fn pull(
    rel: LogicalPlan,
    outer: &BTreeSet<ColId>,
    pulled: &mut Vec<Expr>,
) -> LogicalPlan {
    match rel {
        LogicalPlan::Filter { input, predicate } => {
            let own = pull_tied(predicate, outer, pulled);
            pull(*input, outer, pulled).filter(own)
        }
        LogicalPlan::Project { input, exprs }
            if exprs.iter().all(|(_, e)| e.columns().is_disjoint(outer)) =>
        {
            pull_project(*input, exprs, outer, pulled)
        }
        LogicalPlan::Join { kind: JoinKind::Inner, left, right, on, lateral: false } => {
            let own = pull_tied(on, outer, pulled);
            let left = pull(*left, outer, pulled);
            let right = pull(*right, outer, pulled);
            LogicalPlan::plain_join(JoinKind::Inner, left, right, own)
        }
        // A subquery within the subquery only filters the rows of the left side.
        LogicalPlan::Join {
            kind: kind @ (JoinKind::Semi | JoinKind::Anti),
            left,
            right,
            on,
            lateral: false,
        } => LogicalPlan::plain_join(kind, deep(|| pull(*left, outer, pulled)), *right, on),
        // For example, a condition cannot leave an outer join, whose NULLs depend on it.
        other => other,
    }
}

/// Moves the parts of a condition that use outer columns to `pulled`, and returns the rest.
fn pull_tied(condition: Expr, outer: &BTreeSet<ColId>, pulled: &mut Vec<Expr>) -> Expr {
    let is_own = |part: &Expr| part.columns().is_disjoint(outer);
    let mut parts = condition.into_conjuncts();
    if !parts.iter().all(is_own) {
        super::join_guards::guard_keys(&mut parts, &|expr| expr.columns().is_empty());
    }

    let (own, tied): (Vec<_>, Vec<_>) = parts.into_iter().partition(is_own);
    pulled.extend(tied);
    Expr::and(own)
}

fn pull_project(
    input: LogicalPlan,
    mut exprs: Vec<(ColId, Expr)>,
    outer: &BTreeSet<ColId>,
    pulled: &mut Vec<Expr>,
) -> LogicalPlan {
    let before = pulled.len();
    let input = pull(input, outer, pulled);

    // The join's condition reads these columns above the projection.
    let made = input.columns();
    for part in &pulled[before..] {
        for column in part.columns() {
            if made.contains(&column) && !exprs.iter().any(|(c, _)| *c == column) {
                let ty = type_of(part, column);
                exprs.push((column, Expr::column(column, ty)));
            }
        }
    }
    LogicalPlan::Project { input: Box::new(input), exprs }
}

fn type_of(expr: &Expr, column: ColId) -> SqlType {
    let found = expr.typed_columns().into_iter().rfind(|(id, _)| *id == column);
    found.map_or(SqlType::UNKNOWN, |(_, ty)| ty)
}
