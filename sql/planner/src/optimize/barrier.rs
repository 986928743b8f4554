//! Which conditions pass a security barrier.
//!
//! **Whether something fails or is called never depends on a hidden row.** A comparison with a computed value, such as
//! `secret = 7 AND a = 1 / $1`, keeps to that in one of two ways. Where scans alone hide the rows, they check it last.
//! Elsewhere a one-time filter above the barrier computes the value before any row is read.

use super::filters::push;
use super::leakproof::{cannot_fail, is_leakproof_for};
use super::ors::restriction;
use functions::{EvalContext, Function, Volatility};
use plan::expr::{Callee, ColId, Expr, ExprKind, SubqueryKind};
use plan::logical::LogicalPlan;
use plan::simplify::{fold_expr, is_implied_by};
use plan::walk::deep;
use std::collections::{BTreeSet, VecDeque};
use types::{Datum, Settings, SqlResult, SqlType, oid};

/// True, whatever its argument is. It is only stable, so it is neither folded nor sent to another node.
static PRECOMPUTED: Function = Function {
    volatility: Volatility::Stable,
    ..Function::new("precomputed", &[oid::BOOL], oid::BOOL, always)
};

fn always(_: &[Datum], _: &EvalContext<'_>) -> SqlResult<Datum> {
    Ok(Datum::Bool(true))
}

/// The plan needs the barrier no more: what may not pass it stands above now.
pub(super) fn push_barrier(mut input: LogicalPlan, predicates: Vec<Expr>) -> LogicalPlan {
    let hidden = input.column_set();
    let is_plain = !predicates.iter().all(cannot_fail) && is_checked_by_scans(&input);
    let passes = |part: &Expr| match is_plain {
        true => is_leakproof_for(part, &hidden),
        false => cannot_fail(part),
    };

    let (mut down, mut up, mut one_time) = (Vec::new(), Vec::new(), Vec::new());
    for part in predicates {
        if passes(&part) {
            down.push(part);
        } else if let Some(values) = precomputed(&part, &input) {
            one_time.extend(values);
            down.push(part);
        } else {
            up.push(part);
        }
    }
    // `$1 <> 0` may keep a value from failing.
    if !one_time.is_empty() {
        up.extend(down.extract_if(.., |part| part.columns().is_disjoint(&hidden)));
    }
    down.extend(up.iter().filter_map(|part| restriction(part, &passes)));

    prove_partial_indexes(&mut input, &up);
    guard(&mut input);
    push(input, down).filter(Expr::and(one_time)).filter(Expr::and(up))
}

/// A condition that stays above the barrier may still choose a partial index: that runs it on no row.
fn prove_partial_indexes(input: &mut LogicalPlan, above: &[Expr]) {
    let mut has_partial = false;
    input.visit(&mut |rel| {
        has_partial |= matches!(rel, LogicalPlan::Get(get) if !get.predicates.is_empty())
    });
    if above.is_empty() || !has_partial || !is_checked_by_scans(input) {
        return;
    }

    // Such a plan has the same scans in the same order, wherever its conditions stand.
    let mut proven = VecDeque::new();
    implied_at_scans(&push(input.clone(), above.to_vec()), &[], &mut proven);
    note_proven(input, &mut proven);
}

fn implied_at_scans(rel: &LogicalPlan, parts: &[Expr], out: &mut VecDeque<Vec<u16>>) {
    deep(|| match rel {
        LogicalPlan::Get(get) => {
            let implied = get.predicates.iter().filter(|(_, holds)| {
                // A predicate is immutable, so any settings will do.
                let mut holds = holds.clone();
                fold_expr(&mut holds, &Settings::default());
                is_implied_by(&holds, parts)
            });
            out.push_back(implied.map(|(index, _)| *index).collect());
        }
        LogicalPlan::Filter { input, predicate } => {
            implied_at_scans(input, predicate.and_parts(), out)
        }
        _ => rel.inputs(&mut |input| implied_at_scans(input, &[], out)),
    });
}

fn note_proven(rel: &mut LogicalPlan, proven: &mut VecDeque<Vec<u16>>) {
    if let LogicalPlan::Get(get) = rel {
        get.proven.extend(proven.pop_front().into_iter().flatten());
    }
    deep(|| rel.inputs_mut(&mut |input| note_proven(input, proven)));
}

/// The barrier's own conditions get their final order, and all others stay behind them.
fn guard(rel: &mut LogicalPlan) {
    match rel {
        LogicalPlan::Get(get) => get.is_guarded = true,
        LogicalPlan::Filter { predicate: Expr { kind: ExprKind::And(parts), .. }, .. } => {
            parts.sort_by_cached_key(|part| (part.waits(), part.price()));
        }
        _ => {}
    }
    deep(|| rel.inputs_mut(&mut guard));
}

/// Whether a plan reads a table from behind a barrier.
pub(crate) fn is_guarded(rel: &LogicalPlan) -> bool {
    let mut found = false;
    rel.visit(&mut |rel| found |= matches!(rel, LogicalPlan::Get(get) if get.is_guarded));
    found
}

/// True if scans alone hide the rows behind a barrier.
fn is_checked_by_scans(input: &LogicalPlan) -> bool {
    let mut is_plain = true;
    input.visit(&mut |rel| {
        is_plain &= match rel {
            LogicalPlan::Get(_) | LogicalPlan::Project { .. } | LogicalPlan::Extend { .. } => true,
            LogicalPlan::Filter { predicate, .. } => !predicate.has_volatile(),
            LogicalPlan::SetOp(op) => op.is_union_all(),
            _ => false,
        };
    });

    if is_plain {
        push(input.clone(), Vec::new()).visit(&mut |rel| {
            if let LogicalPlan::Filter { input, .. } = rel {
                is_plain &= matches!(**input, LogicalPlan::Get(_));
            }
        });
    }
    is_plain
}

/// The one-time conditions behind which a condition on a plan can no longer fail. Only possible keys have them: for those
/// PostgreSQL too computes the values without a row.
pub(super) fn precomputed(condition: &Expr, rel: &LogicalPlan) -> Option<Vec<Expr>> {
    let (hidden, mut values) = (rel.column_set(), Vec::new());
    let is_key = is_leakproof_for(condition, &hidden)
        && condition.columns().intersection(&hidden).all(|column| is_indexed(rel, *column))
        && collect_values(condition, &hidden, &mut values);

    let one_time = |value: Expr| {
        let test = Expr::new(ExprKind::IsNull(Box::new(value), false), SqlType::BOOL);
        Expr::new(ExprKind::Call(Callee::Function(&PRECOMPUTED), vec![test]), SqlType::BOOL)
    };
    is_key.then(|| values.into_iter().map(one_time).collect())
}

/// Adds the operands of comparisons that may fail. False if something guards them, or if a copy of one would run again.
fn collect_values(condition: &Expr, hidden: &BTreeSet<ColId>, values: &mut Vec<Expr>) -> bool {
    let is_value = |expr: &Expr| expr.columns().is_disjoint(hidden);
    let runs_again = |expr: &Expr| match &expr.kind {
        ExprKind::Subquery(sub) => !matches!(sub.kind, SubqueryKind::Scalar | SubqueryKind::Array),
        _ => false,
    };

    match &condition.kind {
        _ if is_value(condition) => false,
        ExprKind::And(parts) | ExprKind::Or(parts) => {
            parts.iter().all(|part| deep(|| collect_values(part, hidden, values)))
        }
        ExprKind::Call(..) | ExprKind::InList { .. } | ExprKind::AnyAll { .. } => {
            let mut fits = true;
            condition.children(&mut |operand| {
                if !cannot_fail(operand) {
                    fits &= is_value(operand) && !operand.any(&runs_again);
                    values.push(operand.clone());
                }
            });
            fits
        }
        _ => cannot_fail(condition),
    }
}

/// Whether a column of a plan comes from one in an index or a partition key.
pub(crate) fn is_indexed(rel: &LogicalPlan, column: ColId) -> bool {
    let through = |input: &LogicalPlan, exprs: &[(ColId, Expr)]| {
        let source = exprs.iter().find(|(id, _)| *id == column);
        let source = source.map_or(Some(column), |(_, expr)| expr.uncast().as_column());
        source.is_some_and(|column| is_indexed(input, column))
    };

    deep(|| match rel {
        LogicalPlan::Get(get) => {
            let mut indexed = get.table.indexes.iter().flat_map(|index| &index.columns);
            let below = get.unexpanded.iter().flat_map(|own| &own.keys).flatten();
            let mut partitioned = get.partition.iter().flat_map(|level| &level.key).chain(below);
            get.row_key == Some(column)
                || get
                    .table_column(column)
                    .is_some_and(|own| indexed.any(|key| key.column == own.id))
                || partitioned.any(|key| key.uncast().as_column() == Some(column))
        }
        LogicalPlan::Project { input, exprs } | LogicalPlan::Extend { input, exprs } => {
            through(input, exprs)
        }
        LogicalPlan::Aggregate(aggregation) => through(&aggregation.input, &aggregation.groups),
        LogicalPlan::SetOp(op) => {
            op.columns.iter().position(|id| *id == column).is_some_and(|at| {
                is_indexed(&op.right, op.right_columns[at])
                    || is_indexed(&op.left, op.left_columns[at])
            })
        }
        _ => {
            let mut found = false;
            rel.inputs(&mut |input| found = found || is_indexed(input, column));
            found
        }
    })
}
