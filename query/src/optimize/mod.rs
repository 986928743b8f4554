//! Rewrites of logical plans: constants, WITH queries, subqueries, predicates, join order.

mod constants;
pub mod cte;
mod cte_reads;
mod distinct;
mod estimate;
mod filters;
mod fold;
mod free;
mod groups;
mod implied;
mod join_filters;
mod join_order;
mod join_size;
mod joins;
mod late;
mod leaks;
mod narrow;
pub mod nulls;
mod ors;
mod selectivity;
mod unnest;
mod unread;

pub use constants::constant_error;
pub use cte::{each_rel, is_pure, is_volatile};
pub use estimate::{estimate, selectivity, table_rows, whole_rows};
pub use fold::fold_expr;
pub use fold::{is_immutable, is_stable_cast};
pub use implied::follows;
pub use leaks::{cannot_fail, is_silent};
pub use selectivity::{share_of_restrictions, share_of_rows};
pub use unnest::untied;

use crate::bind::{CatalogView, ColumnMeta};
use crate::plan::expr::Expr;
use crate::plan::rel::Rel;
use crate::plan::walk::deep;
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
    pub fn optimize(&mut self, rel: Rel) -> SqlResult<Rel> {
        // WITH queries come first, so that all other rewrites reach what they read.
        let mut rel = cte::inline(rel, &self.columns);
        self.fold(&mut rel);
        self.go_on()?;

        ors::take_out(&mut rel);
        unread::take_out(&mut rel);
        let rel = unnest::unnest(rel);
        self.go_on()?;
        Ok(settle(rel))
    }

    /// Fails once the statement should end: large plans take a while.
    fn go_on(&self) -> SqlResult<()> {
        self.catalog.interrupted().map_or(Ok(()), Err)
    }

    fn fold(&self, rel: &mut Rel) {
        rel.rewrite_exprs(&mut |expr| fold::fold_node(expr, self.settings));
    }
}

/// Moves conditions down, orders joins and computes late what can wait, in a plan and in the subqueries of its expressions.
fn settle(rel: Rel) -> Rel {
    let mut rel = late::compute(joins::reorder(filters::push(rel, Vec::new())));
    settle_expressions(&mut rel);
    rel
}

fn settle_expressions(rel: &mut Rel) {
    deep(|| {
        rel.own_exprs_mut(&mut settle_subqueries);
        rel.inputs_mut(&mut settle_expressions);
    });
}

fn settle_subqueries(expr: &mut Expr) {
    expr.subqueries_mut(&mut |sub| sub.rel = settle(sub.rel.take()));
}
