//! `sharddb.as_of`: its conditions go into the query of the past, which finds the indexes of that time.

use super::{NeededColumns, PhysicalPlanner, only_needed, place, with_read};
use crate::optimize::estimate;
use plan::expr::parts::conjuncts_of;
use plan::expr::{Expr, ExprKind};
use plan::logical::{FunctionScan, LogicalPlan};
use plan::physical::{Op, PastScan, PhysicalPlan};
use plan::volatility::has_effect;
use types::{SqlError, SqlResult};

/// To begin that query once more takes as long as to read so many rows.
const ROWS_PER_RUN: f64 = 20.0;

impl PhysicalPlanner<'_> {
    /// The scan, and a filter for the conditions that it cannot take.
    pub(super) fn past_scan(
        &mut self,
        mut scan: FunctionScan,
        parts: Vec<Expr>,
        needed: &NeededColumns,
        rows: f64,
    ) -> SqlResult<PhysicalPlan> {
        let (Some(get), Some(time)) = (scan.as_present(), scan.args.pop()) else {
            return Err(SqlError::internal("a scan of the past without a table or a time"));
        };
        let (ids, columns) = only_needed(get.columns, &with_read(needed, &parts));
        let (mut conditions, above): (Vec<_>, Vec<_>) = parts.into_iter().partition(is_plain);

        let mut operands = Vec::new();
        for condition in &mut conditions {
            condition.rewrite(&mut |expr| {
                expr.kind = match expr.kind {
                    ExprKind::Column(id, _) if let Some(slot) = place(&ids, id) => {
                        ExprKind::Slot(slot)
                    }
                    ExprKind::Column(..) | ExprKind::Param(_) => {
                        operands.push(expr.clone());
                        ExprKind::Param(operands.len() - 1)
                    }
                    _ => return,
                }
            });
        }

        let (time, operands) = (self.expr(time, &[])?, self.exprs(operands, &[])?);
        let (table, alias) = (get.table, get.alias);
        let scan = PastScan { table, alias, time, columns, conditions, operands };
        let node = self.node(Op::PastScan(Box::new(scan)), ids, rows);
        if above.is_empty() { Ok(node) } else { self.filter_node(node, above, rows) }
    }

    /// The right side of a join with the join's conditions on it, if it is a past that is better searched for each left row.
    pub(super) fn past_for_each(
        &self,
        left: &LogicalPlan,
        right: &LogicalPlan,
        on: &[Expr],
    ) -> Option<LogicalPlan> {
        let (past @ LogicalPlan::Function(scan), filter) = right.below_filter() else {
            return None;
        };
        let read = scan.as_present()?.own_columns();
        let all: Vec<Expr> = conjuncts_of(filter).into_iter().chain(on.iter().cloned()).collect();

        // All runs must see the same moment.
        let is_steady = scan.args.iter().chain(&all).all(|expr| !has_effect(expr));
        let searched = past.clone().filter(Expr::and(all));
        let cost = estimate(left) * (ROWS_PER_RUN + self.cost(&searched, &read));
        (is_steady && cost < self.cost(right, &read)).then_some(searched)
    }
}

/// Subqueries and functions of users read the present.
fn is_plain(condition: &Expr) -> bool {
    !condition.waits() && !condition.has_volatile()
}
