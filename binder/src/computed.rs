//! Indexes on expressions. What such an index holds is a hidden column of the table; a query that
//! filters or sorts by the expression reads that column, so that the planner finds the index.

use crate::Binder;
use crate::scope::{Item, Scope};
use plan::expr::equal::same_expr;
use plan::expr::{ColId, Expr};
use plan::logical::{Aggregation, JoinKind, LogicalPlan};
use plan::simplify::nulls::null_in_null_out;
use schema::descriptor::Table;
use types::SqlResult;

impl Binder<'_> {
    /// Notes the expressions of a table reference that have a column. `columns`: what the reference
    /// reads, with positions in the table.
    pub(crate) fn note_computed(
        &mut self,
        table: &Table,
        item: &Item,
        columns: &[(ColId, usize)],
    ) -> SqlResult<()> {
        // Notes and records are about the text of the query alone, which is not run.
        if self.is_only_described() {
            return Ok(());
        }

        // An indexed expression has a hidden column, which holds its value.
        // Rows have it for certain only where an index on it may be read.
        let is_read =
            |id| table.indexes.iter().any(|index| index.is_readable() && index.has_column(id));
        for computed in table.computed_columns().filter(|computed| is_read(computed.id)) {
            let Some(position) = table.position(computed.id) else { continue };
            let found = columns.iter().find(|(_, at)| *at == position);
            let (Some((column, _)), Some(text)) = (found, &computed.generated) else { continue };
            let scope = Scope::of(vec![item.clone()]);
            let expr = self.table_expression(text, &scope)?;
            self.computed.push((expr, *column));
        }
        Ok(())
    }

    /// The expressions of the table's statistics objects, by which conditions on them are recognised.
    pub(crate) fn analysed_expressions(&mut self, table: &Table, item: &Item) -> Vec<Expr> {
        if self.is_only_described() {
            return Vec::new();
        }
        let scope = Scope::of(vec![item.clone()]);
        let texts = table.statistics.iter().flat_map(|object| &object.expressions);
        let bound = texts.map(|expression| {
            let mut expr = self.table_expression(&expression.text, &scope)?;
            plan::simplify::fold_expr(&mut expr, self.context.settings);
            Ok(expr)
        });

        // Without them the estimate is another one, and the query runs all the same.
        bound.collect::<SqlResult<_>>().unwrap_or_default()
    }

    /// Reads the columns in place of the expressions, wherever rows are chosen, sorted or grouped by them.
    pub(crate) fn use_computed(&self, rel: &mut LogicalPlan) {
        if !self.computed.is_empty() {
            plan::walk::each_rel(rel, &mut |rel| self.use_computed_in(rel));
        }
    }

    fn use_computed_in(&self, rel: &mut LogicalPlan) {
        match rel {
            LogicalPlan::Filter { input, predicate } => self.replace_computed(predicate, &[input]),
            LogicalPlan::Join { left, right, on, .. } => self.replace_computed(on, &[left, right]),
            LogicalPlan::Aggregate(Aggregation { input, groups, calls, .. }) => {
                let args = calls.iter_mut().flat_map(|(_, call)| &mut call.args);
                let exprs = groups.iter_mut().map(|(_, group)| group).chain(args);
                exprs.for_each(|expr| self.replace_computed(expr, &[input]));
            }
            // A sort key is a column of the projection below.
            LogicalPlan::Sort { input, keys } => {
                let LogicalPlan::Project { input, exprs } = &mut **input else { return };
                let is_key = |id: ColId| keys.iter().any(|key| key.expr.as_column() == Some(id));
                for (_, expr) in exprs.iter_mut().filter(|(id, _)| is_key(*id)) {
                    self.replace_computed(expr, &[input]);
                }
            }
            _ => {}
        }
    }

    fn replace_computed(&self, expr: &mut Expr, inputs: &[&LogicalPlan]) {
        let is_same = |(known, column): &&(Expr, ColId)| {
            same_expr(known, expr) && inputs.iter().any(|input| has_value(input, *column, known))
        };
        match self.computed.iter().find(is_same) {
            Some((_, column)) => *expr = Expr::column(*column, expr.ty),
            None => expr.children_mut(&mut |child| self.replace_computed(child, inputs)),
        }
    }
}

/// Whether a hidden column comes out of a plan with the value of its expression. An outer join pads it with NULL,
/// which `coalesce(a, 0)` is not.
fn has_value(rel: &LogicalPlan, column: ColId, expr: &Expr) -> bool {
    let mut is_padded = false;
    rel.visit(&mut |rel| {
        let LogicalPlan::Join { kind, left, right, .. } = rel else { return };
        let has = |side: &LogicalPlan| side.columns().contains(&column);
        is_padded |= matches!(kind, JoinKind::Left | JoinKind::Full) && has(right);
        is_padded |= matches!(kind, JoinKind::Right | JoinKind::Full) && has(left);
    });
    rel.columns().contains(&column) && (!is_padded || null_in_null_out(expr, &expr.columns()))
}
