//! WHERE and other conditions on rows.

use super::goal::driven_fraction;
use super::{NeededColumns, PhysicalPlanner, place, with_read};
use crate::optimize::{expected_rows, run_condition};
use plan::catalog_view::HostFunction;
use plan::eval::values::integer;
use plan::expr::{ColId, Expr, ExprKind};
use plan::logical::{Get, LogicalPlan};
use plan::physical::{Op, PhysicalPlan};
use types::SqlResult;

impl PhysicalPlanner<'_> {
    pub(super) fn filter(
        &mut self,
        input: LogicalPlan,
        predicate: Expr,
        needed: &NeededColumns,
        rows: f64,
    ) -> SqlResult<PhysicalPlan> {
        // No row can pass, so the input need not run.
        let never_holds =
            |part: &Expr| part.as_const().is_some_and(|value| !plan::eval::is_true(value));
        if predicate.and_parts().iter().any(never_holds) {
            let columns = input.columns();
            return Ok(self.node(Op::Empty, columns, 0.0));
        }
        // What has to be waited for comes last, and what is cheap first: it often keeps the others from
        // rows that they cannot take, as in `1 / a > 0 AND a <> 0`.
        let mut parts = predicate.into_conjuncts();
        if !matches!(&input, LogicalPlan::Get(get) if get.is_guarded) {
            parts.sort_by_cached_key(|part| (part.waits(), part.price()));
        }

        if let LogicalPlan::Get(get) = input {
            return self.filtered_scan(get, parts, needed, rows);
        }

        let below = with_read(needed, &parts);
        let input = match input {
            LogicalPlan::Function(scan) if scan.past.is_some() => {
                return self.past_scan(scan, parts, needed, rows);
            }
            LogicalPlan::Rows(host) => self.host_rows(host, &parts, &below, rows)?,
            input => match run_condition(&input, &parts) {
                Some((column, bound)) => self.bounded_window(input, column, bound, &below)?,
                None => self.rel(input, &below)?,
            },
        };

        self.filter_node(input, parts, rows)
    }

    /// A window that stops once a column has passed a bound.
    fn bounded_window(
        &mut self,
        mut window: LogicalPlan,
        column: ColId,
        bound: Expr,
        needed: &NeededColumns,
    ) -> SqlResult<PhysicalPlan> {
        let rows = bound.as_const().and_then(integer).map(|rows| rows as f64);
        if let Some(rows) = rows.or_else(|| expected_rows(Some(&bound), None))
            && driven_fraction(&window).is_none()
        {
            window = self.for_first_rows(window, rows + 1.0, needed);
        }

        let mut node = self.rel(window, needed)?;
        if let (Op::Window { run_condition, .. }, Some(slot)) =
            (&mut node.op, place(&node.columns, column))
        {
            *run_condition = Some(Box::new((slot, self.expr(bound, &[])?)));
        }
        Ok(node)
    }

    /// Conditions on the rows of a stored table.
    fn filtered_scan(
        &mut self,
        get: Get,
        parts: Vec<Expr>,
        needed: &NeededColumns,
        rows: f64,
    ) -> SqlResult<PhysicalPlan> {
        if self.is_pruned(&get, &parts) {
            let columns = get.columns.iter().map(|(column, _)| *column);
            let columns = columns.chain(get.row_key).filter(|c| needed.contains(c)).collect();
            return Ok(self.node(Op::Empty, columns, 0.0));
        }

        // The table is small and would be read anew each time.
        if let Some((kept, tied)) = self.split_tied(&get, &parts, needed) {
            let input = self.rel(kept, &with_read(needed, &tied))?;
            return self.filter_node(input, tied, rows);
        }

        // A scan looks at many rows at once. Functions that see what was done to the rows before are
        // called above it.
        let is_target = get.row_key.is_some();
        let (seeing, rest): (Vec<Expr>, Vec<Expr>) =
            parts.into_iter().partition(|part| is_target && part.any(&sees_writes));
        if seeing.is_empty() {
            return self.scan(get, rest, needed);
        }
        let scan = self.scan(get, rest, &with_read(needed, &seeing))?;
        self.filter_node(scan, seeing, rows)
    }

    pub(super) fn filter_node(
        &mut self,
        input: PhysicalPlan,
        parts: Vec<Expr>,
        rows: f64,
    ) -> SqlResult<PhysicalPlan> {
        self.input_rows = input.rows;
        let predicate = self.expr(Expr::and(parts), &input.columns)?;
        let columns = input.columns.clone();
        Ok(self.node(Op::Filter { input: Box::new(input), predicate }, columns, rows))
    }
}

/// True for a call of a function that may look at what the statement has written.
fn sees_writes(expr: &Expr) -> bool {
    matches!(&expr.kind, ExprKind::Host(function, _) if may_see_writes(function))
}

/// True for a volatile function of a user: it may look at what the statement has written.
pub(super) fn may_see_writes(function: &HostFunction) -> bool {
    function.code.is_some() && function.takes_snapshots()
}
