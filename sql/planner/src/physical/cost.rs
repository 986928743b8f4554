//! What it costs to get all rows of a plan, in rows that are read in their order.

use super::hinted::{DISABLE_COST, allows_access};
use super::join::Sides;
use super::probe::{Outer, POINT_ROWS, SPAN_ROWS};
use super::scan::best_access;
use super::{NeededColumns, PhysicalPlanner};
use crate::optimize::estimate;
use plan::expr::Expr;
use plan::hints::Methods;
use plan::logical::{Get, JoinKind, LogicalPlan};
use plan::walk::deep;

/// What it costs to compare a pair of rows in a nested loop.
pub(super) const PAIR_COST: f64 = 0.2;

/// The columns that a plan reads anywhere, and those that are needed of it.
pub(super) fn columns_read(rel: &LogicalPlan, needed: &NeededColumns) -> NeededColumns {
    let mut read = needed.clone();

    // An operator is visited before its inputs.
    rel.visit(&mut |rel| match rel {
        LogicalPlan::Project { exprs, .. } | LogicalPlan::Extend { exprs, .. } => {
            let wanted: Vec<&Expr> =
                exprs.iter().filter(|(id, _)| read.contains(id)).map(|(_, expr)| expr).collect();
            wanted.into_iter().for_each(|expr| expr.free_columns(&mut read));
        }
        LogicalPlan::SetOp(op) => {
            for (at, column) in op.columns.iter().enumerate() {
                if !op.is_union_all() || read.contains(column) {
                    read.extend([op.left_columns[at], op.right_columns[at]]);
                }
            }
        }
        LogicalPlan::Lock { targets, .. } => read.extend(targets.iter().map(|(_, key)| *key)),
        LogicalPlan::Distinct { on, .. } => read.extend(on),
        other => other.own_exprs(&mut |expr| expr.free_columns(&mut read)),
    });
    read
}

impl PhysicalPlanner<'_> {
    /// `read`: see [`columns_read`].
    pub(super) fn cost(&self, rel: &LogicalPlan, read: &NeededColumns) -> f64 {
        deep(|| match (rel, rel.below_filter()) {
            (_, (LogicalPlan::Get(get), filter)) => {
                self.table_cost(get, filter.map_or(&[], Expr::and_parts), read)
            }
            (_, (LogicalPlan::Function(scan), filter)) if let Some(get) = scan.as_present() => {
                self.table_cost(&get, filter.map_or(&[], Expr::and_parts), read)
            }
            (LogicalPlan::Join { kind, left, right, on, lateral }, _) => {
                let outer = Outer { rel: left, rows: estimate(left), kind: *kind };
                let forward =
                    self.cost(left, read) + self.inner_cost(outer, right, on, *lateral, read);

                // The planner would look the left rows up, if that is cheaper.
                let may_turn = matches!(kind, JoinKind::Inner | JoinKind::Semi) && !lateral;
                let outer = Outer { rel: right, rows: estimate(right), kind: JoinKind::Inner };
                let is_table = matches!(left.below_filter().0, LogicalPlan::Get(_));
                let back =
                    (may_turn && is_table).then(|| self.probe(outer, left, on.and_parts(), read));
                back.flatten()
                    .map_or(forward, |(_, cost)| forward.min(self.cost(right, read) + cost))
            }
            (LogicalPlan::Sort { input, .. }, _) => {
                self.cost(input, read) + estimate(input) + self.penalty(Methods::SORT)
            }
            (LogicalPlan::Distinct { input, .. } | LogicalPlan::Window { input, .. }, _) => {
                self.cost(input, read) + estimate(input)
            }
            (
                LogicalPlan::Rows(_)
                | LogicalPlan::Function(_)
                | LogicalPlan::Values { .. }
                | LogicalPlan::CteRef { .. },
                _,
            ) => estimate(rel),
            _ => {
                let mut sum = 0.0;
                rel.inputs(&mut |input| sum += self.cost(input, read));
                sum
            }
        })
    }

    fn table_cost(&self, get: &Get, parts: &[Expr], read: &NeededColumns) -> f64 {
        if self.is_pruned(get, parts) {
            return 0.0;
        }
        let mut get = get.clone();
        self.keep_usable(&mut get, parts);
        let best = best_access(&get, parts, read);
        let penalty = if allows_access(&get, &best) { 0.0 } else { DISABLE_COST };
        let (access, search) = best;
        penalty + POINT_ROWS + search.map_or_else(|| access.cost(), |search| search.cost)
    }

    /// What the right side of a join costs for these left rows.
    pub(super) fn inner_cost(
        &self,
        outer: Outer<'_>,
        right: &LogicalPlan,
        on: &Expr,
        is_lateral: bool,
        read: &NeededColumns,
    ) -> f64 {
        if is_lateral {
            return outer.rows * (SPAN_ROWS + self.cost(right, read));
        }
        if !on.waits()
            && let Some((_, cost)) = self.probe(outer, right, on.and_parts(), read)
        {
            return cost;
        }

        let (sides, rows) = (Sides::new(outer.rel, right), estimate(right));
        let is_hashed = on.and_parts().iter().any(|part| sides.is_equality(part));
        self.cost(right, read)
            + if is_hashed { outer.rows + rows } else { outer.rows * rows * PAIR_COST }
    }
}
