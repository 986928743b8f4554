//! What the planner is told of a table beside its columns: the expressions of its indexes and statistics.

use crate::Binder;
use crate::scope::{Item, Scope};
use plan::expr::{ColId, Expr};
use plan::logical::Get;
use schema::descriptor::Table;
use std::sync::Arc;
use types::SqlResult;

impl Binder<'_> {
    /// The scan of a table. `columns`: all that are not dropped, with their positions.
    pub(crate) fn table_scan(
        &mut self,
        table: &Arc<Table>,
        alias: &str,
        columns: Vec<(ColId, usize)>,
    ) -> SqlResult<Get> {
        Ok(Get {
            acts_for: self.accesses.get_mut().acts_for,
            statistics: self.context.catalog.statistics(table),
            predicates: self.uncalled(|binder| binder.index_predicates(table, &columns))?,
            computed: self.uncalled(|binder| binder.indexed_expressions(table, &columns))?,
            ..Get::new(table.clone(), alias.to_owned(), columns)
        })
    }

    fn indexed_expressions(
        &mut self,
        table: &Table,
        columns: &[(ColId, usize)],
    ) -> SqlResult<Vec<(ColId, Expr)>> {
        // A text that is only kept or printed needs no index.
        if self.is_kept() {
            return Ok(Vec::new());
        }

        // An indexed expression has a hidden column, which holds its value.
        // Rows have it for certain only where an index on it may be read.
        let is_read =
            |id| table.indexes.iter().any(|index| index.is_readable() && index.has_column(id));
        let mut out = Vec::new();
        for computed in table.computed_columns().filter(|computed| is_read(computed.id)) {
            let found = columns.iter().find(|(_, at)| table.columns[*at].id == computed.id);
            let (Some((column, _)), Some(text)) = (found, &computed.generated) else { continue };
            let scope = Scope::of(vec![Item::of_table(table, columns)]);
            out.push((*column, self.table_expression(text, &scope)?));
        }
        Ok(out)
    }

    /// The expressions of the table's statistics objects, by which conditions on them are recognised.
    pub(crate) fn analysed_expressions(&mut self, table: &Table, item: &Item) -> Vec<Expr> {
        if self.is_only_described() {
            return Vec::new();
        }
        let scope = Scope::of(vec![item.clone()]);
        let texts = table.statistics.iter().flat_map(|object| &object.expressions);
        let bound = texts.map(|expression| {
            let mut expr =
                self.uncalled(|binder| binder.table_expression(&expression.text, &scope))?;
            plan::simplify::fold_expr(&mut expr, self.context.settings);
            Ok(expr)
        });

        // Without them the estimate is another one, and the query runs all the same.
        bound.collect::<SqlResult<_>>().unwrap_or_default()
    }
}
