//! What is computed late, for fewer rows or in a better order: volatile expressions above a sort, so that `nextval`
//! counts in the order of the result; with a LIMIT the whole select list; and the columns of views and subqueries
//! above joins and conditions, or inside the CASE that reads them: they may fail for rows that never get there.
//!
//! ```text
//! Sort (day)                                   Project (nextval('s'), day)
//!   Project (nextval('s'), day)                  Sort (day)
//! ```
//!
//! It does not hold for an expression that is sorted by, nor for one that an outer join pads with NULL, unless it is strict.

use super::leakproof::cannot_fail;
use plan::expr::parts::{nodes_of, read_by, replace};
use plan::expr::{ColId, Expr, ExprKind};
use plan::logical::{JoinKind, LogicalPlan, SortKey};
use plan::volatility::has_effect;
use plan::walk::deep;
use std::collections::BTreeSet;

/// A larger expression is not copied into its readers: it could double with each level of views.
const COPIED_NODES_MAX: usize = 500;

/// Moves such expressions up throughout a plan.
pub(super) fn postpone(mut rel: LogicalPlan) -> LogicalPlan {
    lift(&mut rel);
    above_sorts(rel)
}

fn above_sorts(rel: LogicalPlan) -> LogicalPlan {
    deep(|| {
        let mut rel = match rel {
            LogicalPlan::Limit { input, limit, offset, ties } => match *input {
                // Above the limit, only the wanted rows are computed.
                LogicalPlan::Sort { input, keys } => {
                    let (sorted, outputs) = sort(*input, keys, true);
                    let is_volatile = outputs.iter().flatten().any(|(_, expr)| expr.has_volatile());

                    // Effects also happen for the rows that OFFSET passes, and for the first that is no tie.
                    let (sorted, outputs) = if is_volatile && (offset.is_some() || ties > 0) {
                        (shown(sorted, outputs), None)
                    } else {
                        (sorted, outputs)
                    };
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
            // And only for the rows that DISTINCT ON leaves.
            LogicalPlan::Distinct { input, on } => {
                let is_key = |keys: &[SortKey], id: &ColId| {
                    keys.iter().any(|key| key.expr.as_column() == Some(*id))
                };
                let (input, outputs) = match *input {
                    LogicalPlan::Sort { input, keys } if on.iter().all(|id| is_key(&keys, id)) => {
                        sort(*input, keys, false)
                    }
                    other => (other, None),
                };
                shown(LogicalPlan::Distinct { input: Box::new(input), on }, outputs)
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

// Columns of views and subqueries move up to their readers.

fn lift(rel: &mut LogicalPlan) {
    deep(|| rel.inputs_mut(&mut lift));
    if let LogicalPlan::ProjectSet { input, .. } = rel {
        let late = take_unsorted(input);
        extend(input, late);
    }
    if !has_computed_input(rel) {
        return;
    }
    let mut readers = Readers::default();
    rel.own_exprs(&mut |expr| readers.add(expr));

    // The parts of a condition are computed in any order.
    readers.is_conditional &= !matches!(rel, LogicalPlan::Join { .. } | LogicalPlan::Filter { .. });
    let late = match rel {
        LogicalPlan::Join { kind, left, right, on, lateral } => {
            readers
                .fixed
                .extend(read_by(on.and_parts().iter().filter(|part| part.as_equality().is_some())));
            if *lateral {
                readers.fixed.extend(right.free_columns());
            }

            let mut late = take(left, &readers, matches!(kind, JoinKind::Right | JoinKind::Full));
            let of_right = take(right, &readers, matches!(kind, JoinKind::Left | JoinKind::Full));
            substitute(on, &late);
            substitute(on, &of_right);
            if !matches!(kind, JoinKind::Semi | JoinKind::Anti) {
                late.extend(of_right);
            }
            late
        }
        LogicalPlan::Filter { input, predicate } => {
            let late = take(input, &readers, false);
            substitute(predicate, &late);
            late
        }
        _ => return lift_into(rel, readers),
    };
    extend(rel, late);
}

/// Takes the columns of views from among the keys of the sort that comes before set-returning functions.
fn take_unsorted(rel: &mut LogicalPlan) -> Outputs {
    match rel {
        LogicalPlan::Distinct { input, .. } => take_unsorted(input),
        LogicalPlan::Sort { input, keys } => {
            let LogicalPlan::Extend { exprs, .. } = &mut **input else { return Outputs::new() };
            let used = read_by(keys.iter().map(|key| &key.expr));
            exprs.extract_if(.., |(id, expr)| !used.contains(&*id) && !has_effect(expr)).collect()
        }
        _ => Outputs::new(),
    }
}

/// An operator computes columns of its input itself, where it reads them.
fn lift_into(rel: &mut LogicalPlan, mut readers: Readers) {
    let late = match rel {
        LogicalPlan::Project { input, exprs } => {
            // Subqueries that it only hands on come too, so that they can pass a sort above it.
            readers.all = read_by(
                exprs.iter().map(|(_, expr)| expr).filter(|expr| expr.as_column().is_none()),
            );
            take(input, &readers, false)
        }
        LogicalPlan::Extend { input, exprs } => {
            let late = take(input, &readers, false);
            exprs.extend(late.iter().cloned());
            late
        }
        LogicalPlan::Aggregate(aggregation)
            if readers.is_conditional
                || aggregation.calls.iter().any(|(_, call)| call.filter.is_some()) =>
        {
            readers
                .fixed
                .extend(aggregation.groups.iter().filter_map(|(_, expr)| expr.as_column()));
            take(&mut aggregation.input, &readers, false)
        }
        LogicalPlan::Window { input, calls } => {
            let keys = calls.iter().flat_map(|call| {
                call.partition.iter().chain(call.order.iter().map(|key| &key.expr))
            });
            readers.fixed.extend(read_by(keys));
            take(input, &readers, false)
        }
        LogicalPlan::ProjectSet { input, .. } => take(input, &readers, false),
        LogicalPlan::Update(update) if readers.is_conditional => copy(&mut update.input, &readers),
        LogicalPlan::Merge(merge) => copy(&mut merge.input, &readers),
        _ => return,
    };

    rel.own_exprs_mut(&mut |expr| substitute(expr, &late));
    if matches!(rel, LogicalPlan::Window { .. } | LogicalPlan::ProjectSet { .. }) {
        extend(rel, late);
    }
}

/// How the expressions of an operator read the columns of its input.
#[derive(Default)]
struct Readers {
    all: BTreeSet<ColId>,
    /// Those that have to stay columns.
    fixed: BTreeSet<ColId>,
    in_subqueries: BTreeSet<ColId>,
    /// Some part is not computed for every row.
    is_conditional: bool,
}

impl Readers {
    fn add(&mut self, expr: &Expr) {
        expr.free_columns(&mut self.all);
        expr.visit(&mut |part| match &part.kind {
            ExprKind::Subquery(sub) => self.in_subqueries.extend(sub.rel.free_columns()),
            ExprKind::Case { .. } | ExprKind::Coalesce(_) | ExprKind::Or(_) | ExprKind::And(_) => {
                self.is_conditional = true
            }
            _ => {}
        });
    }

    fn can_take(&self, id: ColId, expr: &Expr) -> bool {
        // With subqueries a copy may cost much, and only pays where it may be passed over.
        let is_cheap = match self.in_subqueries.contains(&id) {
            true => self.is_conditional && !expr.waits(),
            false => self.is_conditional || !expr.has_subquery(),
        };
        let can_copy = || is_cheap && nodes_of(expr) <= COPIED_NODES_MAX;
        !self.fixed.contains(&id) && (!self.all.contains(&id) || can_copy())
    }
}

fn has_computed_input(rel: &LogicalPlan) -> bool {
    let mut found = false;
    rel.inputs(&mut |input| {
        if let LogicalPlan::Project { exprs, .. } | LogicalPlan::Extend { exprs, .. } = input {
            found |= exprs.iter().any(|(_, expr)| !cannot_fail(expr));
        }
    });
    found
}

/// Takes the outputs that may fail or are costly out of a projection. What they read stays in sight.
fn take(rel: &mut LogicalPlan, readers: &Readers, is_padded: bool) -> Outputs {
    let is_project = matches!(rel, LogicalPlan::Project { .. });
    let (LogicalPlan::Project { input, exprs } | LogicalPlan::Extend { input, exprs }) = rel else {
        return Outputs::new();
    };

    // PostgreSQL does not merge these subqueries into the query around them.
    let is_fence = matches!(**input, LogicalPlan::Aggregate(_))
        || exprs.iter().any(|(_, expr)| has_effect(expr));
    let below = input.column_set();
    let is_late = |(id, expr): &mut (ColId, Expr)| {
        let gains = match expr.has_subquery() && expr.waits_for_each_row() {
            true => !has_effect(expr),
            false => !is_fence && !cannot_fail(expr) && !expr.columns().is_disjoint(&below),
        };
        gains
            && !below.contains(id)
            && (!is_padded || is_strict(expr, &below))
            && readers.can_take(*id, expr)
    };
    let late: Outputs = exprs.extract_if(.., is_late).collect();

    if is_project {
        let mut shown: BTreeSet<ColId> = exprs.iter().map(|(id, _)| *id).collect();
        let read = late.iter().flat_map(|(_, expr)| expr.typed_columns());
        let missing = read.filter(|(id, _)| below.contains(id) && shown.insert(*id));
        exprs.extend(missing.map(|(id, ty)| (id, Expr::column(id, ty))));
    } else if exprs.is_empty() {
        *rel = input.take();
    }
    late
}

/// The same for an operator that hands the columns of its input on. They are only computed if something still reads them.
fn copy(rel: &mut LogicalPlan, readers: &Readers) -> Outputs {
    let late = take(rel, readers, false);
    extend(rel, late.clone());
    late
}

fn extend(rel: &mut LogicalPlan, exprs: Outputs) {
    if !exprs.is_empty() {
        *rel = LogicalPlan::Extend { input: Box::new(rel.take()), exprs };
    }
}

fn substitute(expr: &mut Expr, outputs: &Outputs) {
    if !outputs.is_empty() {
        replace(expr, &|id| outputs.iter().find(|(own, _)| *own == id).map(|(_, expr)| expr));
    }
}

/// Whether an expression is NULL if all of these columns are, without computing anything for that row.
fn is_strict(expr: &Expr, columns: &BTreeSet<ColId>) -> bool {
    let passes_null = |part: &Expr| match &part.kind {
        ExprKind::Const(_) | ExprKind::Param(_) | ExprKind::Field(..) => true,
        ExprKind::Column(id, _) => columns.contains(id),
        ExprKind::Call(callee, _) => callee.is_strict(),
        ExprKind::Host(function, _) => function.strict,
        // A domain may refuse NULL.
        ExprKind::Cast { .. } => types::base_oid(part.ty.oid) == part.ty.oid,
        _ => false,
    };
    expr.reads_only(columns) && !expr.any(&|part| !passes_null(part))
}
