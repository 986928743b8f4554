//! Rewrites of logical plans: constants, WITH queries, subqueries, predicates, join order.

mod barrier;
mod constant_keys;
mod constants;
pub mod cte;
mod decorrelate;
mod distinct;
mod estimate;
mod filters;
mod grouping_keys;
mod implied_constants;
mod indexed_expressions;
mod join_guards;
mod join_order;
mod large_subqueries;
mod lateral_calls;
mod leakproof;
mod nested_exists;
mod ors;
mod partial_columns;
mod postpone_projection;
mod prune_columns;
mod reduce_outer_joins;
mod restrict;
mod run_condition;
mod selectivity;
mod shared_join;
mod shared_subqueries;
mod transitive;
mod unnest;
mod window_aggregates;

pub(crate) use barrier::{is_guarded, is_indexed};
pub use constants::constant_error;
pub(crate) use distinct::groups;
pub use estimate::{default_selectivity, estimate, expected_rows, table_rows, whole_rows};
pub(crate) use estimate::{is_analyzed, partners};
pub(crate) use filters::push as push_filters;
pub(crate) use implied_constants::implied_constants;
pub(crate) use join_order::orders_by_start;
pub(crate) use leakproof::may_go_first;
pub use leakproof::{is_leakproof, leaks};
pub(crate) use restrict::{over_copied_columns, restrict};
pub(crate) use run_condition::run_condition;
pub(crate) use selectivity::{has_frequent_keys, search_selectivity};
pub use selectivity::{is_skewed, restriction_selectivity, selectivity};
pub use shared_subqueries::share_between_writes;
pub(crate) use transitive::derive_conditions;
pub use unnest::decorrelate_lateral;

use crate::check::Checker;
use plan::expr::Expr;
use plan::logical::LogicalPlan;
use plan::simplify::fold;
use plan::walk::deep;
use plan::{CatalogView, ColumnMeta};
use std::collections::BTreeMap;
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
    pub fn optimize(&mut self, mut rel: LogicalPlan) -> SqlResult<LogicalPlan> {
        window_aggregates::move_into_windows(&mut rel, &mut self.columns);
        let checker = Checker::new(&rel, &self.columns);

        // WITH queries come first, so that all other rewrites reach what they read.
        let mut rel = cte::inline(rel, &self.columns);
        checker.after("inline", &rel);
        let (whole, partial) = indexed_expressions::collect(&mut rel);
        let has_hidden_columns = !whole.is_empty() || !partial.is_empty();
        indexed_expressions::substitute(&mut rel, &whole, &mut self.columns);
        checker.after("indexed_expressions", &rel);
        self.fold(&mut rel);
        constant_keys::remove(&mut rel);
        checker.after("fold", &rel);
        self.go_on()?;

        ors::take_out(&mut rel);
        checker.after("ors", &rel);
        partial_columns::substitute(&mut rel, partial, &mut self.columns, self.settings);
        checker.after("partial_columns", &rel);
        prune_columns::prune(&mut rel);
        checker.after("prune_columns", &rel);

        let rel = unnest::unnest(rel);
        checker.after("unnest", &rel);
        let rel = large_subqueries::extract(rel);
        checker.after("large_subqueries", &rel);
        self.go_on()?;

        let mut rel = settle(rel, &checker);
        if has_hidden_columns {
            indexed_expressions::substitute_at_scans(&mut rel, self.settings);
            checker.after("indexed_expressions at scans", &rel);
        }
        Ok(rel)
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
fn settle(rel: LogicalPlan, checker: &Checker) -> LogicalPlan {
    let mut rel = filters::push(rel, Vec::new());
    checker.after("filters", &rel);
    lateral_calls::share(&mut rel);
    checker.after("lateral_calls", &rel);
    cte::note_sizes(&mut rel, &mut BTreeMap::new());
    let mut rel = join_order::reorder(rel);
    checker.after("join_order", &rel);
    run_condition::limit_windows(&mut rel);
    checker.after("run_condition", &rel);

    let mut rel = postpone_projection::postpone(rel);
    checker.after("postpone_projection", &rel);
    decorrelate::decorrelate_indexed(&mut rel);
    checker.after("decorrelate", &rel);
    settle_expressions(&mut rel);
    checker.after("subqueries", &rel);
    rel
}

fn settle_expressions(rel: &mut LogicalPlan) {
    deep(|| {
        rel.own_exprs_mut(&mut settle_subqueries);
        rel.inputs_mut(&mut settle_expressions);
    });
}

fn settle_subqueries(expr: &mut Expr) {
    // They are checked with the plan around them.
    expr.subqueries_mut(&mut |sub| sub.rel = settle(sub.rel.take(), &Checker::default()));
}
