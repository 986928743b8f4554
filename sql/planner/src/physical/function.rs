//! Functions in FROM, set-returning functions in a select list, and VALUES.

use super::{NeededColumns, PhysicalPlanner};
use plan::expr::{ColId, Expr};
use plan::logical::{FunctionScan, FunctionSource, LogicalPlan};
use plan::physical::{Op, PhysicalPlan};
use types::SqlResult;

impl PhysicalPlanner<'_> {
    /// A function in FROM.
    pub(super) fn function_scan(
        &mut self,
        scan: FunctionScan,
        rows: f64,
    ) -> SqlResult<PhysicalPlan> {
        let args = self.exprs(scan.args, &[])?;
        let mut columns = scan.columns;
        columns.extend(scan.ordinality);

        // A function of the session may write.
        if matches!(scan.source, FunctionSource::Host(_)) {
            self.is_read_only = false;
        }

        let op = Op::Function {
            source: scan.source,
            args,
            alias: scan.alias,
            ordinality: scan.ordinality.is_some(),
        };
        Ok(self.node(op, columns, rows))
    }

    /// PostgreSQL computes a select list together with its set-returning functions, unless it computes with their values.
    /// Volatile outputs show that.
    pub(super) fn move_beside_sets(
        &mut self,
        input: &mut LogicalPlan,
        outputs: &mut [(ColId, Expr)],
    ) {
        let LogicalPlan::ProjectSet { calls, .. } = input else { return };
        let sets: NeededColumns = calls.iter().map(|call| call.0).collect();
        if outputs
            .iter()
            .any(|(_, expr)| expr.as_column().is_none() && !expr.columns().is_disjoint(&sets))
        {
            return;
        }

        let count = calls.len();
        for (_, expr) in outputs.iter_mut().filter(|(_, expr)| expr.has_volatile()) {
            let column = self.new_column("?column?", expr.ty);
            let value = std::mem::replace(expr, Expr::column(column, expr.ty));
            calls.push((column, FunctionSource::Scalar, vec![value]));
        }
        if calls.len() > count {
            calls.sort_by_cached_key(|call| {
                outputs.iter().position(|(_, expr)| expr.as_column() == Some(call.0))
            });
        }
    }

    /// Set-returning functions beside the columns of each input row.
    pub(super) fn project_set(
        &mut self,
        input: LogicalPlan,
        calls: Vec<(ColId, FunctionSource, Vec<Expr>)>,
        needed: &NeededColumns,
        rows: f64,
    ) -> SqlResult<PhysicalPlan> {
        let mut below = self.below(&input, needed);
        calls.iter().flat_map(|c| &c.2).for_each(|e| e.free_columns(&mut below));

        let input = self.rel(input, &below)?;
        let mut columns = input.columns.clone();
        let mut lowered = Vec::with_capacity(calls.len());
        for (column, function, args) in calls {
            // A function of the session may write.
            self.is_read_only &= !matches!(function, FunctionSource::Host(_));
            lowered.push((function, self.exprs(args, &input.columns)?));
            columns.push(column);
        }
        let op = Op::ProjectSet { input: Box::new(input), calls: lowered };
        Ok(self.node(op, columns, rows))
    }

    pub(super) fn values(
        &mut self,
        columns: Vec<ColId>,
        values: Vec<Vec<Expr>>,
        rows: f64,
    ) -> SqlResult<PhysicalPlan> {
        let mut lowered = Vec::with_capacity(values.len());
        for row in values {
            self.count_step()?;

            // VALUES has no input whose columns it could read.
            lowered.push(self.exprs(row, &[])?);
        }
        Ok(self.node(Op::Values { rows: lowered }, columns, rows))
    }
}
