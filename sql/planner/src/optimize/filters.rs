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
//! partitioned by), set-returning functions and set operations. An outer join keeps a condition on its padded side above it, and
//! becomes an inner one if the condition refuses NULLs.
//!
//! It does not hold for volatile conditions, which count how often they are asked; for those that would become very
//! large; for those that split a group (`grouping_keys`); for a LIMIT, which would let other rows pass; and for EXCEPT:
//! values that are equal there may differ for the condition (`1.0` and `1.00` as text).

use super::barrier::push_barrier;
use super::grouping_keys::{splits_groups, splits_keys, splits_set};
use super::implied_constants::on_merged_columns;
use super::join_guards::guard_keys;
use super::ors::restriction;
use super::reduce_outer_joins::{reduce_outer_joins, reduced_kind};
use plan::expr::parts::{replace, stays_small};
use plan::expr::{ColId, Expr, ExprKind, SubqueryKind};
use plan::logical::{Aggregation, Cte, JoinKind, LogicalPlan, SetOp, SetOpKind, WindowCall};
use plan::volatility::has_effect;
use plan::walk::deep;
use std::collections::{BTreeMap, BTreeSet};

/// Pushes `predicates` (and the filters met on the way) into a plan.
pub(crate) fn push(rel: LogicalPlan, predicates: Vec<Expr>) -> LogicalPlan {
    deep(|| push_inner(rel, predicates))
}

fn push_inner(rel: LogicalPlan, mut predicates: Vec<Expr>) -> LogicalPlan {
    match rel {
        LogicalPlan::Filter { input, predicate } => {
            // The inner conditions come first, as they may keep rows from the outer ones.
            let mut all = predicate.into_conjuncts();
            all.append(&mut predicates);
            push(*input, all)
        }
        LogicalPlan::Project { input, exprs } => {
            let (down, up) = split_below(predicates, &exprs, can_substitute);
            let project = LogicalPlan::Project { input: Box::new(push(*input, down)), exprs };
            project.filter(Expr::and(up))
        }
        LogicalPlan::Extend { input, exprs } => {
            let (down, up) = split_below(predicates, &exprs, can_substitute);
            let extend = LogicalPlan::Extend { input: Box::new(push(*input, down)), exprs };
            extend.filter(Expr::and(up))
        }
        LogicalPlan::Join { kind, left, right, on, lateral } => {
            push_join(kind, *left, *right, on, lateral, predicates)
        }
        LogicalPlan::Aggregate(aggregation) => push_aggregate(aggregation, predicates),
        LogicalPlan::Barrier { input } => push_barrier(*input, predicates),
        LogicalPlan::Sort { input, keys } => {
            LogicalPlan::Sort { input: Box::new(push(*input, predicates)), keys }
        }
        LogicalPlan::Lock { input, targets, lock } => {
            LogicalPlan::Lock { input: Box::new(push(*input, predicates)), targets, lock }
        }
        LogicalPlan::Distinct { input, on } => push_distinct(*input, on, predicates),
        LogicalPlan::Window { input, calls } => push_window(*input, calls, predicates),
        LogicalPlan::ProjectSet { input, calls } => {
            let sets: BTreeSet<ColId> = calls.iter().map(|call| call.0).collect();
            let (down, up) = split(predicates, |p| {
                let columns = p.columns();
                !p.has_volatile() && !columns.is_empty() && columns.is_disjoint(&sets)
            });
            LogicalPlan::ProjectSet { input: Box::new(push(*input, down)), calls }
                .filter(Expr::and(up))
        }
        LogicalPlan::SetOp(op) => push_set(op, predicates),
        LogicalPlan::With { ctes, body } => push_with(ctes, *body, predicates),
        // For example, a condition below a LIMIT would let other rows pass.
        mut other => {
            other.inputs_mut(&mut |input| *input = push(input.take(), Vec::new()));
            other.filter(Expr::and(predicates))
        }
    }
}

fn push_aggregate(mut aggregation: Aggregation, predicates: Vec<Expr>) -> LogicalPlan {
    // With GROUPING SETS a column is NULL in the groups that leave it out. A condition has
    // to see that.
    let is_in_all = |at: &usize| aggregation.sets.iter().flatten().all(|set| set.contains(at));
    let common: BTreeSet<ColId> = (0..aggregation.groups.len())
        .filter(is_in_all)
        .map(|at| aggregation.groups[at].0)
        .collect();
    let (down, up) = split_below(predicates, &aggregation.groups, |p, groups| {
        p.reads_only(&common) && can_substitute(p, groups) && !splits_groups(p, &aggregation)
    });
    *aggregation.input = push(aggregation.input.take(), down);
    LogicalPlan::Aggregate(aggregation).filter(Expr::and(up))
}

fn push_distinct(input: LogicalPlan, on: Vec<ColId>, predicates: Vec<Expr>) -> LogicalPlan {
    // `DISTINCT ON (a)` keeps one row for each `a`. A condition on `b` below it could make
    // that another row.
    let (down, up) = split(predicates, |p| {
        !p.has_volatile() && p.columns().iter().all(|c| on.contains(c)) && !splits_keys(p)
    });
    let distinct = LogicalPlan::Distinct { input: Box::new(push(input, down)), on };
    distinct.filter(Expr::and(up))
}

fn push_window(input: LogicalPlan, calls: Vec<WindowCall>, predicates: Vec<Expr>) -> LogicalPlan {
    let (down, up) = split(predicates, |p| {
        !p.has_volatile() && !p.has_subquery() && is_of_whole_partitions(p, &calls)
    });
    let window = LogicalPlan::Window { input: Box::new(push(input, down)), calls };
    window.filter(Expr::and(up))
}

fn push_with(mut ctes: Vec<Cte>, body: LogicalPlan, predicates: Vec<Expr>) -> LogicalPlan {
    for cte in &mut ctes {
        cte.rel = push(cte.rel.take(), Vec::new());
    }
    LogicalPlan::With { ctes, body: Box::new(push(body, predicates)) }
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
    !columns.is_empty() && columns.iter().all(is_partitioned_by) && !splits_keys(predicate)
}

/// May the columns of a condition be replaced by what computes them?
fn can_substitute(predicate: &Expr, map: &BTreeMap<ColId, &Expr>) -> bool {
    let is_plain = |e: &Expr| !e.has_subquery() && !e.has_volatile();
    let columns = predicate.columns();
    can_move(predicate)
        && columns.iter().all(|c| map.get(c).is_none_or(|e| is_plain(e)))
        && stays_small(predicate, &|id| map.get(&id).copied())
}

/// It is not volatile, and its subqueries are values that depend on no row: they are as good as constants.
fn can_move(predicate: &Expr) -> bool {
    let stays = |e: &Expr| match &e.kind {
        ExprKind::Subquery(sub) => {
            !matches!(sub.kind, SubqueryKind::Scalar | SubqueryKind::Array)
                || !sub.rel.free_columns().is_empty()
        }
        _ => false,
    };
    (!predicate.has_volatile() || predicate.sample_size().is_some()) && !predicate.any(&stays)
}

fn push_set(mut op: SetOp, predicates: Vec<Expr>) -> LogicalPlan {
    let (down, up) = split(predicates, |p| {
        // The copies of a subquery share one run.
        can_move(p)
            && (!p.columns().is_empty() || p.sample_size().is_some())
            && op.kind != SetOpKind::Except
            && !splits_set(p, &op)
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
    LogicalPlan::SetOp(op).filter(Expr::and(up))
}

// Conditions on joins, and those above them, move into the inputs.

fn push_join(
    kind: JoinKind,
    left: LogicalPlan,
    right: LogicalPlan,
    on: Expr,
    lateral: bool,
    predicates: Vec<Expr>,
) -> LogicalPlan {
    let left_columns = left.column_set();
    let right_columns = right.column_set();
    // An outer join whose padded rows no condition lets pass is an inner one.
    let kind = reduced_kind(kind, &left_columns, &right_columns, &predicates);

    // With its sides exchanged it is a left join, and the rest looks at those alone.
    if kind == JoinKind::Right && !lateral {
        return push_join(JoinKind::Left, right, left, on, false, predicates);
    }

    // The same holds for outer joins in the inputs, of which this join leaves out some rows.
    let mut parts = on.into_conjuncts();
    let (left, right) = reduced_inputs(kind, (left, right), &parts, &predicates);

    let mut sides = Sides { left_columns, right_columns, ..Sides::default() };
    guard_keys(&mut parts, &|expr| sides.used(expr) == (false, false));
    parts.into_iter().for_each(|part| sides.take_on(part, kind));
    predicates.into_iter().for_each(|part| sides.take_where(part, kind));
    LogicalPlan::Join {
        kind,
        left: Box::new(push(left, sides.left)),
        right: Box::new(push(right, sides.right)),
        on: Expr::and(sides.on),
        lateral,
    }
    .filter(Expr::and(sides.up))
}

fn reduced_inputs(
    kind: JoinKind,
    (left, right): (LogicalPlan, LogicalPlan),
    parts: &[Expr],
    predicates: &[Expr],
) -> (LogicalPlan, LogicalPlan) {
    match kind {
        JoinKind::Inner => {
            let all: Vec<Expr> = parts.iter().chain(predicates).cloned().collect();
            (reduce_outer_joins(left, &all), reduce_outer_joins(right, &all))
        }
        JoinKind::Semi => (reduce_outer_joins(left, parts), reduce_outer_joins(right, parts)),
        JoinKind::Left | JoinKind::Anti => (left, reduce_outer_joins(right, parts)),
        _ => (left, right),
    }
}

/// Where the conditions of a join and above it go.
#[derive(Default)]
struct Sides {
    left_columns: BTreeSet<ColId>,
    right_columns: BTreeSet<ColId>,
    /// Into the left input.
    left: Vec<Expr>,
    /// Into the right one.
    right: Vec<Expr>,
    /// They stay in the join.
    on: Vec<Expr>,
    /// They stay above it.
    up: Vec<Expr>,
}

impl Sides {
    /// Whether a condition uses columns of the left and of the right side.
    fn used(&self, condition: &Expr) -> (bool, bool) {
        let columns = condition.columns();
        let uses = |side: &BTreeSet<ColId>| columns.iter().any(|column| side.contains(column));
        (uses(&self.left_columns), uses(&self.right_columns))
    }

    /// False for `owner = me()`, whose one value may be a key.
    fn waits_for_left_row(&self, condition: &Expr) -> bool {
        let varies = |part: &Expr| {
            matches!(part.kind, ExprKind::Host(..) | ExprKind::Subquery(_))
                && (has_effect(part) || self.used(part).0)
        };
        condition.waits_for_each_row() && condition.any(&varies)
    }

    /// What a condition over both sides asks of one of them.
    fn restriction(&self, condition: &Expr, side: (bool, bool)) -> Option<Expr> {
        restriction(condition, &|part| self.used(part) == side)
    }

    /// A part of ON. It removes no left row of a LEFT JOIN: a row without partner comes with NULLs.
    fn take_on(&mut self, part: Expr, kind: JoinKind) {
        let used = self.used(&part);
        if used == (true, true) && kind != JoinKind::Full {
            self.right.extend(self.restriction(&part, (false, true)));
            if matches!(kind, JoinKind::Inner | JoinKind::Semi) {
                self.left.extend(self.restriction(&part, (true, false)));
            }
        }

        match (kind, used) {
            (JoinKind::Inner | JoinKind::Semi, (true, false)) => self.left.push(part),
            (JoinKind::Full, _) => self.on.push(part),
            // A right row that fails its own condition finds no partner, so it need not reach the
            // join.
            (_, (false, true)) => self.right.push(part),
            _ => self.on.push(part),
        }
    }

    /// A part of WHERE. It sees these NULLs, so what it says of the right side of a LEFT JOIN stays
    /// above the join.
    fn take_where(&mut self, part: Expr, kind: JoinKind) {
        let used = self.used(&part);
        if used == (true, true) && kind != JoinKind::Full {
            self.left.extend(self.restriction(&part, (true, false)));
            if kind == JoinKind::Inner {
                self.right.extend(self.restriction(&part, (false, true)));
            }
        }

        match (kind, used) {
            (JoinKind::Full, _) => {
                if let Some([a, b]) = on_merged_columns(&part, &self.on) {
                    let (left, right) = if self.used(&a).0 { (a, b) } else { (b, a) };
                    if (self.used(&left), self.used(&right)) == ((true, false), (false, true)) {
                        self.left.push(left);
                        self.right.push(right);
                    }
                }
                self.up.push(part);
            }
            // A subquery that runs for every row had better see the few that the join leaves.
            (JoinKind::Semi | JoinKind::Anti, _) if self.waits_for_left_row(&part) => {
                self.up.push(part);
            }
            (_, (true, false)) => self.left.push(part),
            (JoinKind::Inner, (false, true)) => self.right.push(part),
            (JoinKind::Inner, (true, true)) => self.on.push(part),
            _ => self.up.push(part),
        }
    }
}
