//! Stamps: what an UPDATE leaves in a row so that its `xmin` and its `ctid` change, whatever becomes of its values.
//!
//! No table lists the column ([`STAMP`]). A scan that has to read it gets a copy of its table that does.

use crate::Binder;
use crate::make::{add_columns, function_call, oid_constant};
use crate::scope::Item;
use plan::expr::{ColId, Expr};
use plan::logical::LogicalPlan;
use schema::descriptor::Column;
use schema::layout::STAMP;
use std::sync::Arc;
use types::{Oid, SqlType};

/// Where the stamps of a table reference come from.
#[derive(Clone, Debug)]
pub(crate) enum Stamp {
    /// From its scan.
    Stored,
    Given(Expr),
}

impl Stamp {
    /// Rows that the statement writes have one if `told` is `updated`.
    pub(crate) fn written(told: Expr, updated: Oid) -> Stamp {
        let args = vec![told, oid_constant(updated)];
        Stamp::Given(function_call(&functions::UPDATE_STAMP, args, SqlType::INT4))
    }
}

impl Binder<'_> {
    pub(crate) fn note_stamp(&mut self, item: &Item, stamp: Stamp) {
        // Any may be the first: a partition's row is seen in its parent's order.
        self.facts.stamps.push((item.columns.iter().map(|column| column.id).collect(), stamp));
    }

    /// The stamp of a row of the table reference with this first column; NULL if it was never updated.
    pub(crate) fn stamp(&mut self, first: ColId) -> Expr {
        match self.facts.stamps.iter().find(|(own, _)| own.contains(&first)) {
            Some((_, Stamp::Given(stamp))) => stamp.clone(),
            Some((_, Stamp::Stored)) => {
                let column = self.stamp_mark(first);
                self.column_expr(column)
            }
            None => Expr::null(SqlType::INT4),
        }
    }

    /// True for a row that is read neither by a scan nor by RETURNING.
    pub(crate) fn is_given_row(&self, first: ColId) -> bool {
        let is_stored = |(own, stamp): &(Vec<ColId>, Stamp)| {
            own.contains(&first) && matches!(stamp, Stamp::Stored)
        };
        self.clause() != crate::query::Clause::Returning && !self.facts.stamps.iter().any(is_stored)
    }

    /// Has the rows of one table reference hand out their stamps as `column`.
    pub(crate) fn add_stamp(&mut self, rel: &mut LogicalPlan, column: ColId) {
        match rel {
            LogicalPlan::Get(get) => {
                get.columns.push((column, get.table.columns.len()));
                let stamp = Column::new(STAMP, -2, "xmin", SqlType::INT4);
                Arc::make_mut(&mut get.table).columns.push(stamp);
            }
            LogicalPlan::Filter { input, .. }
            | LogicalPlan::Extend { input, .. }
            | LogicalPlan::Sort { input, .. }
            | LogicalPlan::Limit { input, .. }
            | LogicalPlan::Barrier { input } => self.add_stamp(input, column),

            // Partitions, and tables that inherit.
            LogicalPlan::Project { input, exprs } => {
                let below = self.new_stamp(input);
                exprs.push((column, self.column_expr(below)));
            }
            LogicalPlan::SetOp(op) => {
                op.left_columns.push(self.new_stamp(&mut op.left));
                op.right_columns.push(self.new_stamp(&mut op.right));
                op.columns.push(column);
            }
            _ => add_columns(rel, vec![(column, Expr::null(SqlType::INT4))]),
        }
    }

    pub(crate) fn new_stamp(&mut self, rel: &mut LogicalPlan) -> ColId {
        let column = self.new_column("xmin", SqlType::INT4);
        self.add_stamp(rel, column);
        column
    }
}
