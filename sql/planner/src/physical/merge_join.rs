//! Merge joins. Both sides are sorts in the logical plan, and an index may save these.

use super::equality::hash_keys;
use super::goal::{ascending, driven_fraction};
use super::join::{Sides, joined_columns, output_columns};
use super::nearest::has_open_search;
use super::order::sort_slots;
use super::{NeededColumns, PhysicalPlanner, column_of, with_read};
use crate::optimize::{estimate, is_analyzed};
use plan::eval::values::is_integer;
use plan::expr::parts::read_by;
use plan::expr::{ColId, Expr};
use plan::logical::{JoinKind, LogicalPlan, SortKey};
use plan::physical::{MergeJoin, Op, PhysicalPlan};
use plan::volatility::is_pure;
use types::SqlResult;

/// It takes less time to compare so many pairs than to sort their rows.
const PAIRS_MAX: f64 = 20_000.0;
/// The same where sizes are guessed: tables that were never analysed are mostly small.
const GUESSED_PAIRS_MAX: f64 = 2_000_000.0;

/// The left and the right column of an equality, if they have the same sort keys.
pub(super) fn merged_columns(sides: &Sides, part: &Expr) -> Option<(ColId, ColId)> {
    let (op, a, b) = part.as_binary().filter(|_| sides.is_equality(part))?;
    let (a, b) = if sides.is_left(a) { (a, b) } else { (b, a) };
    let is_alike = op.left == op.right || is_integer(op.left) && is_integer(op.right);
    column_of(a).zip(column_of(b)).filter(|_| is_alike)
}

fn sort_keys(rel: &LogicalPlan) -> &[SortKey] {
    if let LogicalPlan::Sort { keys, .. } = rel { keys } else { &[] }
}

/// Whether the search for a pipeline has sorted both sides by the join's keys.
pub(super) fn is_merge_pipeline(
    kind: JoinKind,
    left: &LogicalPlan,
    right: &LogicalPlan,
    on: &Expr,
) -> bool {
    let (left_keys, right_keys) = (sort_keys(left), sort_keys(right));
    if left_keys.is_empty() || left_keys.len() != right_keys.len() {
        return false;
    }

    let sides = Sides::new(left, right);
    let is_joined = |(a, b): (&SortKey, &SortKey)| {
        (a.desc, a.nulls_first, a.rules) == (b.desc, b.nulls_first, b.rules)
            && on.and_parts().iter().any(|part| equates(&sides, part, (a, b)))
    };
    let is_driven = |side: &LogicalPlan| driven_fraction(side).is_some();
    left_keys.iter().zip(right_keys).all(is_joined)
        && (is_driven(right) || kind == JoinKind::Full && is_driven(left))
}

fn equates(sides: &Sides, part: &Expr, (left, right): (&SortKey, &SortKey)) -> bool {
    merged_columns(sides, part)
        .is_some_and(|pair| left.expr.as_column().zip(right.expr.as_column()) == Some(pair))
}

/// Whether sorting both sides beats comparing all pairs. It reads all left rows, which must not show.
pub(super) fn is_worth_sorting(left: &LogicalPlan, right: &LogicalPlan) -> bool {
    let most = if is_analyzed(left) && is_analyzed(right) { PAIRS_MAX } else { GUESSED_PAIRS_MAX };

    // A search for nearest values belongs to the next sort above it.
    let mut has_order = has_open_search(left) || has_open_search(right);
    left.visit(&mut |rel| has_order |= matches!(rel, LogicalPlan::Sort { .. }));

    // Queries count on the order of a sorted subquery.
    estimate(left) * estimate(right) > most
        && is_pure(left)
        && !has_order
        && driven_fraction(left).is_none()
}

impl PhysicalPlanner<'_> {
    /// Sorts both sides by the operands of these equalities, and merges them.
    pub(super) fn sort_and_merge(
        &mut self,
        kind: JoinKind,
        (left, right): (LogicalPlan, LogicalPlan),
        (keys, residual): (Vec<Expr>, Vec<Expr>),
        needed: &NeededColumns,
        rows: f64,
    ) -> SqlResult<PhysicalPlan> {
        let sides = Sides::new(&left, &right);
        let pairs = keys.iter().filter_map(Expr::as_binary).map(|(op, a, b)| hash_keys(op, a, b));
        let (left_keys, right_keys) =
            pairs.map(|(a, b)| if sides.is_left(&a) { (a, b) } else { (b, a) }).unzip();

        let sorted = (self.sorted_side(left, left_keys), self.sorted_side(right, right_keys));
        self.merge_join(kind, sorted, residual, needed, rows)
    }

    fn sorted_side(&mut self, side: LogicalPlan, mut keys: Vec<Expr>) -> LogicalPlan {
        let computed = keys.iter_mut().filter(|key| key.as_column().is_none());
        let input = Box::new(self.compute_below(side, computed));
        LogicalPlan::Sort { input, keys: keys.into_iter().map(ascending).collect() }
    }

    /// Joins two sorts by their keys, and by these conditions.
    pub(super) fn merge_join(
        &mut self,
        kind: JoinKind,
        (left, right): (LogicalPlan, LogicalPlan),
        mut on: Vec<Expr>,
        needed: &NeededColumns,
        rows: f64,
    ) -> SqlResult<PhysicalPlan> {
        let sides = Sides::new(&left, &right);
        let (left_keys, right_keys) = (sort_keys(&left).to_vec(), sort_keys(&right).to_vec());
        on.retain(|part| {
            !left_keys.iter().zip(&right_keys).any(|keys| equates(&sides, part, keys))
        });
        on.sort_by_cached_key(|part| (part.waits(), part.price()));

        let used =
            with_read(&read_by(&on), left_keys.iter().chain(&right_keys).map(|key| &key.expr));
        let left = self.rel_side(left, needed, &used)?;
        let right = self.rel_side(right, needed, &used)?;
        let left_keys = sort_slots(&left_keys, &left.columns)?;
        let right_keys = sort_slots(&right_keys, &right.columns)?;

        let both = joined_columns(&left, &right);
        self.input_rows = left.rows;
        let residual = self.residual(on, &both)?;
        let columns = output_columns(kind, &left, both);
        let join = MergeJoin { kind, left, right, left_keys, right_keys, residual, order: None };
        Ok(self.node(Op::MergeJoin(Box::new(join)), columns, rows))
    }
}
