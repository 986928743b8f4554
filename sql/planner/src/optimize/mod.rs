//! Rewrites of logical plans: constants, WITH queries, subqueries, predicates, join order.

mod constants;
pub mod cte;
mod decorrelate;
mod distinct;
mod estimate;
mod filters;
mod join_order;
mod leakproof;
mod ors;
mod partial_columns;
mod postpone_projection;
mod prune_columns;
mod reduce_outer_joins;
mod restrict;
mod run_condition;
mod selectivity;
mod shared_effects;
mod unnest;

pub use constants::constant_error;
pub(crate) use distinct::groups;
pub use estimate::{default_selectivity, estimate, expected_rows, table_rows, whole_rows};
pub(crate) use join_order::orders_by_start;
pub use leakproof::{is_leakproof, leaks};
pub(crate) use restrict::restrict;
pub use selectivity::{is_skewed, restriction_selectivity, selectivity};
pub use unnest::decorrelate_lateral;

use plan::computed::ComputedColumn;
use plan::expr::Expr;
use plan::logical::LogicalPlan;
use plan::simplify::fold;
use plan::walk::deep;
use plan::{CatalogView, ColumnMeta};
use types::{Settings, SqlResult};

/// What rewrites need to know, and the columns of the statement, to which they add.
pub struct Optimizer<'a> {
    /// All columns of the statement.
    pub columns: Vec<ColumnMeta>,
    /// For folding constants.
    pub settings: &'a Settings,
    /// Tells when the statement should end.
    pub catalog: &'a dyn CatalogView,
}

impl Optimizer<'_> {
    /// All rewrites, in their order.
    pub fn optimize(
        &mut self,
        rel: LogicalPlan,
        partial: Vec<ComputedColumn>,
    ) -> SqlResult<LogicalPlan> {
        // WITH queries come first, so that all other rewrites reach what they read.
        let mut rel = cte::inline(rel, &self.columns);
        self.fold(&mut rel);
        self.go_on()?;

        ors::take_out(&mut rel);
        partial_columns::substitute(&mut rel, partial, self.settings);
        prune_columns::prune(&mut rel);
        shared_effects::share(&mut rel);
        let rel = unnest::unnest(rel);
        self.go_on()?;
        Ok(settle(rel))
    }

    /// Fails once the statement should end: large plans take a while.
    fn go_on(&self) -> SqlResult<()> {
        self.catalog.interrupted().map_or(Ok(()), Err)
    }

    fn fold(&self, rel: &mut LogicalPlan) {
        rel.rewrite_exprs(&mut |expr| fold::fold_node(expr, self.settings));
    }
}

/// Moves conditions down, orders joins and computes late what can wait, in a plan and in the subqueries of its expressions.
fn settle(rel: LogicalPlan) -> LogicalPlan {
    let mut rel = join_order::reorder(filters::push(rel, Vec::new()));
    run_condition::limit_windows(&mut rel);
    let mut rel = postpone_projection::postpone(rel);
    decorrelate::decorrelate_indexed(&mut rel);
    settle_expressions(&mut rel);
    rel
}

fn settle_expressions(rel: &mut LogicalPlan) {
    deep(|| {
        rel.own_exprs_mut(&mut settle_subqueries);
        rel.inputs_mut(&mut settle_expressions);
    });
}

fn settle_subqueries(expr: &mut Expr) {
    expr.subqueries_mut(&mut |sub| sub.rel = settle(sub.rel.take()));
}
