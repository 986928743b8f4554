//! `min` and `max` read the ends of indexes.
//!
//! ```text
//! SELECT min(a), max(b) FROM t      SELECT min(a), max(b) FROM (
//!                                     (SELECT * FROM t WHERE a IS NOT NULL ORDER BY a LIMIT 1) UNION ALL
//!                                     (SELECT * FROM t WHERE b IS NOT NULL ORDER BY b DESC LIMIT 1))
//! ```
//!
//! It does not hold beside other aggregates or groups, nor over rows that differ each time they are read.

use super::cost::columns_read;
use super::dynamic_plan::choice;
use super::foreign_scan::is_remote_sort;
use super::restrictions::column_of;
use super::set_op::union_all;
use super::{NeededColumns, PhysicalPlanner};
use crate::optimize::restrict;
use plan::expr::{ColId, Expr, ExprKind};
use plan::logical::{AggregateCall, LogicalPlan, SortKey};
use plan::volatility::is_pure;
use types::collation::Rules;
use types::{Datum, SqlType};

impl PhysicalPlanner<'_> {
    /// A few rows of the input among which are the extremes, if they are cheaper than all. `needed`: the columns that
    /// the calls read.
    pub(super) fn extremes(
        &self,
        input: &LogicalPlan,
        calls: &[(ColId, AggregateCall)],
        needed: &NeededColumns,
    ) -> Option<LogicalPlan> {
        // The kept rows of a small table have no index.
        if let (LogicalPlan::Get(get), Some(filter)) = input.below_filter()
            && self.split_tied(get, filter.and_parts(), needed).is_some()
        {
            return None;
        }

        let own = input.column_set();
        let keys =
            calls.iter().map(|(_, call)| self.end_of(call).filter(|key| key.expr.reads_only(&own)));
        let keys: Vec<SortKey> = keys.collect::<Option<_>>().filter(|_| is_pure(input))?;

        let sorts = keys.into_iter().map(|key| {
            let is_present =
                Expr::new(ExprKind::IsNull(Box::new(key.expr.clone()), true), SqlType::BOOL);
            let input = Box::new(restrict(input.clone(), vec![is_present]));
            LogicalPlan::Sort { input, keys: vec![key] }
        });
        let (sorts, columns) = (Vec::from_iter(sorts), Vec::from_iter(needed.iter().copied()));
        if sorts.iter().all(is_remote_sort) {
            return first_rows(sorts, &columns);
        }

        let found: Option<(Vec<LogicalPlan>, Vec<f64>)> =
            sorts.iter().map(|sort| self.pipeline_for(sort, 1.0, needed)).collect();
        if let Some((pipelines, costs)) = found
            && costs.iter().sum::<f64>() < self.cost(input, &columns_read(input, needed))
        {
            return first_rows(pipelines, &columns);
        }

        // All sorts have the same bounds, and so the same test.
        let (mut tests, pipelines): (Vec<Expr>, Vec<LogicalPlan>) = sorts
            .iter()
            .map(|sort| self.dynamic_pipeline(sort, 1.0, needed))
            .collect::<Option<_>>()?;
        Some(choice(tests.pop()?, [first_rows(pipelines, &columns)?, input.clone()], &columns))
    }

    /// The order in which the first row has the result of a call.
    fn end_of(&self, call: &AggregateCall) -> Option<SortKey> {
        let desc = match call.function.name {
            "min" | "collation.min" => false,
            "max" | "collation.max" => true,
            _ => return None,
        };
        let ([arg, more @ ..], None, []) = (&call.args[..], &call.filter, &call.order[..]) else {
            return None;
        };
        let column = column_of(arg)?;
        let rules = more
            .first()
            .and_then(Expr::as_const)
            .and_then(|rules| if let Datum::Oid(oid) = rules { Rules::of(*oid) } else { None });

        // A row with a NULL among its fields is no NULL to an aggregate.
        let expr = Expr::column(column, self.ty(column));
        (!types::is_row_type(types::base_oid(expr.ty.oid))).then_some(SortKey {
            expr,
            desc,
            nulls_first: desc,
            rules,
        })
    }
}

/// The first row of each plan.
fn first_rows(plans: Vec<LogicalPlan>, columns: &[ColId]) -> Option<LogicalPlan> {
    let firsts = plans.into_iter().map(|plan| {
        let limit = Some(Expr::constant(Datum::Int8(1), SqlType::INT8));
        LogicalPlan::Limit { input: Box::new(plan), limit, offset: None, ties: 0 }
    });
    firsts.reduce(|left, right| union_all(left, right, columns))
}
