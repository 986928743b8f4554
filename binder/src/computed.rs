//! Indexes on expressions. What such an index holds is a hidden column of the table; a query that
//! filters or sorts by the expression reads that column, so that the planner finds the index.

use crate::Binder;
use crate::scope::{Item, Scope};
use plan::expr::equal::same_expr;
use plan::expr::{ColId, Expr};
use plan::logical::LogicalPlan;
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

    /// Reads the columns in place of the expressions, wherever rows are chosen or sorted by them.
    pub(crate) fn use_computed(&self, rel: &mut LogicalPlan) {
        if self.computed.is_empty() {
            return;
        }
        if let LogicalPlan::Filter { .. } | LogicalPlan::Join { .. } | LogicalPlan::Sort { .. } =
            rel
        {
            rel.own_exprs_mut(&mut |expr| self.replace_computed(expr));
        }
        rel.inputs_mut(&mut |input| self.use_computed(input));
    }

    fn replace_computed(&self, expr: &mut Expr) {
        match self.computed.iter().find(|(known, _)| same_expr(known, expr)) {
            Some((_, column)) => *expr = Expr::column(*column, expr.ty),
            None => expr.children_mut(&mut |child| self.replace_computed(child)),
        }
    }
}
