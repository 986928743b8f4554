//! Indexes on expressions. What such an index holds is a hidden column of the table; a query that
//! filters or sorts by the expression reads that column, so that the planner finds the index.

use crate::Binder;
use crate::scope::{Item, Scope};
use plan::computed::{ComputedColumn, use_computed};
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
            self.partial_columns.extend(computed.is_partial.then_some(*column));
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

    /// Reads the columns in place of the expressions. Returns the partial ones, about which the planner decides.
    pub(crate) fn use_computed(&self, rel: &mut LogicalPlan) -> Vec<ComputedColumn> {
        let (partial, whole): (Vec<_>, Vec<_>) = self
            .computed
            .iter()
            .cloned()
            .partition(|(_, column)| self.partial_columns.contains(column));
        use_computed(rel, &whole);
        partial
    }
}
