//! Expressions: columns become slots; subqueries and calls into the session become values that the
//! execution waits for, each with a plan of its own.

use super::defer::counts_bytes;
use super::{PhysicalPlanner, place};
use crate::optimize::constant_error;
use functions::Volatility;
use plan::catalog_view::HostFunction;
use plan::expr::{ColId, Expr, ExprKind};
use plan::logical::LogicalPlan;
use plan::physical::Awaited;
use plan::volatility::is_volatile;
use std::sync::Arc;
use types::{SqlError, SqlResult};

impl PhysicalPlanner<'_> {
    /// Lowers an expression over a layout.
    pub(crate) fn expr(&mut self, mut expr: Expr, layout: &[ColId]) -> SqlResult<Expr> {
        self.lower_in_place(&mut expr, layout)?;
        plan::simplify::fold_expr(&mut expr, self.planner.settings);
        self.has_large_constant |= expr.any(&is_large_constant);

        // Only the first error is reported.
        if self.fails.is_none() {
            self.fails = constant_error(&expr, self.planner.settings);
        }
        Ok(expr)
    }

    /// Lowers several.
    pub(crate) fn exprs(&mut self, exprs: Vec<Expr>, layout: &[ColId]) -> SqlResult<Vec<Expr>> {
        exprs.into_iter().map(|e| self.expr(e, layout)).collect()
    }

    /// Lowers one that may be missing.
    pub(super) fn optional_expr(
        &mut self,
        expr: Option<Expr>,
        layout: &[ColId],
    ) -> SqlResult<Option<Expr>> {
        expr.map(|e| self.expr(e, layout)).transpose()
    }

    pub(super) fn lower_in_place(&mut self, expr: &mut Expr, layout: &[ColId]) -> SqlResult<()> {
        plan::walk::deep(|| {
            if let ExprKind::Column(id, _) = expr.kind {
                expr.kind = self.column(id, layout)?;
                return Ok(());
            }
            if matches!(expr.kind, ExprKind::Subquery(_)) {
                return self.subquery(expr, layout);
            }

            // A cast, such as from `varchar`, would need the value whose length its reference has.
            if let ExprKind::Call(callee, args) = &mut expr.kind
                && self.reads_large_values
                && counts_bytes(callee)
            {
                args[0] = args[0].uncast().clone();
            }

            // Operands.
            let mut result = Ok(());
            expr.children_mut(&mut |child| {
                if result.is_ok() {
                    result = self.lower_in_place(child, layout);
                }
            });
            result?;

            if let ExprKind::Host(function, args) = &mut expr.kind {
                // The argument of a denied call may be the forbidden call itself. Nothing of it stays that could run.
                if function.is_denied() {
                    args.clear();
                }
                expr.kind = self.host_call(function.clone(), std::mem::take(args));
            }
            Ok(())
        })
    }

    /// A call of a function of the session. `args`: lowered already.
    fn host_call(&mut self, mut function: Arc<HostFunction>, args: Vec<Expr>) -> ExprKind {
        // Answers are kept by their arguments, and the expression is computed anew with them. An
        // argument that is another one each time would never meet its answer: it is kept for the row.
        let changes = |e: &Expr| !matches!(e.kind, ExprKind::Awaited { .. }) && is_volatile(e);
        if function.volatility != Volatility::Volatile && args.iter().any(|arg| arg.any(&changes)) {
            let function = Arc::make_mut(&mut function);
            function.volatility = Volatility::Volatile;
            function.code.iter_mut().for_each(|code| Arc::make_mut(code).shares_snapshot = true);
        }
        self.is_read_only = false;

        // Copies of a call that reads no row share their answers, so a value that was computed ahead is not computed again.
        let address = Arc::as_ptr(&function).addr();
        let is_shared = function.volatility != Volatility::Volatile
            && !args.iter().any(|arg| arg.any(&|e| e.as_slot().is_some()));
        let known = self.shared_calls.get(&address).copied().filter(|_| is_shared);
        let at = known.unwrap_or_else(|| self.add_awaited(Awaited::Call(function)));
        self.shared_calls.extend(is_shared.then_some((address, at)));
        ExprKind::Awaited { at, args, once: false }
    }

    /// Adds something that expressions wait for, and returns its number.
    pub(super) fn add_awaited(&mut self, awaited: Awaited) -> usize {
        self.awaited.push(awaited);
        self.first_awaited + self.awaited.len() - 1
    }

    /// A column of the layout, or of the row around a correlated subquery.
    fn column(&self, id: ColId, layout: &[ColId]) -> SqlResult<ExprKind> {
        if let Some(slot) = place(layout, id) {
            return Ok(ExprKind::Slot(slot));
        }

        // The column belongs to a query around this one, which hands in its value.
        let outer = self.outer.get(&id).map(|outer| ExprKind::Outer(*outer));
        outer.ok_or_else(|| {
            let name = &self.columns[id.0 as usize].name;
            SqlError::internal(format!("column \"{name}\" ({}) is out of reach", id.0))
        })
    }

    /// Aggregates and window functions look at rows several times or in another order: what their
    /// expressions wait for is computed below them, row by row.
    pub(super) fn wait_below<'e>(
        &mut self,
        input: LogicalPlan,
        exprs: impl Iterator<Item = &'e mut Expr>,
    ) -> LogicalPlan {
        self.compute_below(input, exprs.filter(|expr| expr.waits()))
    }

    /// Replaces expressions by columns that are added to their input.
    pub(super) fn compute_below<'e>(
        &mut self,
        input: LogicalPlan,
        exprs: impl Iterator<Item = &'e mut Expr>,
    ) -> LogicalPlan {
        let mut computed = Vec::new();
        for expr in exprs {
            let column = self.new_column("?column?", expr.ty);
            let value = std::mem::replace(expr, Expr::column(column, expr.ty));
            computed.push((column, value));
        }
        if computed.is_empty() {
            return input;
        }
        LogicalPlan::Extend { input: Box::new(input), exprs: computed }
    }
}

fn is_large_constant(expr: &Expr) -> bool {
    matches!(&expr.kind, ExprKind::Const(value) if functions::is_large(value))
}
