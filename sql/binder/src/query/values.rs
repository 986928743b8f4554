//! VALUES as a query.

use super::BoundQuery;
use super::clause::Clause;
use super::select_list::all_fields_of;
use crate::Binder;
use crate::columns::column_ids;
use crate::deparse::tree::Body;
use crate::dml::{for_each_given, given_items};
use crate::errors::unequal_lists;
use crate::scope::Scope;
use grammar::ast::{self, Span, Spanned};
use plan::OutputColumn;
use plan::expr::{ColId, Expr};
use plan::logical::LogicalPlan;
use types::{SqlResult, SqlType};

impl Binder<'_> {
    /// VALUES as a query.
    pub(super) fn values(
        &mut self,
        values: &ast::Values,
        scope: &Scope<'_>,
    ) -> SqlResult<BoundQuery> {
        // In the action of a rule it is run for each row.
        let given = self.given.take();
        let items = given_items(given.as_ref());
        self.push_level(Clause::Values);
        let inner = Scope { items, ..self.level_scope(scope) };
        let scope = if given.is_some() { &inner } else { scope };
        let bound = self.value_rows(&self.spelled_out(values, scope), scope);
        self.levels.pop();
        let mut rows = bound?;

        // The rows are turned into columns and back: each column has one type for all rows.
        let output = self.unified_columns(&mut rows)?;

        self.record_body(|| Body::Values(rows.clone(), column_ids(&output)));
        let columns = column_ids(&output);
        let rel = for_each_given(given, LogicalPlan::Values { columns, rows });
        Ok(BoundQuery { rel, output })
    }

    /// Brings the values of each column to one type.
    fn unified_columns(&mut self, rows: &mut [Vec<Expr>]) -> SqlResult<Vec<(ColId, OutputColumn)>> {
        let width = rows.first().map_or(0, Vec::len);
        let mut output = Vec::with_capacity(width);
        for i in 0..width {
            let mut column = Vec::with_capacity(rows.len());
            for row in &mut *rows {
                column.push(std::mem::replace(&mut row[i], Expr::null(SqlType::UNKNOWN)));
            }
            let (column, ty) = self.unify(column, "VALUES")?;
            for (row, value) in rows.iter_mut().zip(column) {
                row[i] = value;
            }

            let (id, column) = self.new_output(&format!("column{}", i + 1), ty);

            output.push((id, column));
        }
        Ok(output)
    }

    fn value_rows(&mut self, values: &ast::Values, scope: &Scope<'_>) -> SqlResult<Vec<Vec<Expr>>> {
        let mut rows: Vec<Vec<Expr>> = Vec::with_capacity(values.rows.len());
        for row in &values.rows {
            let bound = self.value_row(&row.content, scope)?;

            // For example `VALUES (1, 2), (3)`.
            if rows.first().is_some_and(|first| first.len() != bound.len()) {
                let span = row.content.first().map_or(Span::empty(), |e| e.span());
                return Err(self.place(unequal_lists(), span));
            }

            rows.push(bound);
        }

        Ok(rows)
    }

    fn value_row(&mut self, row: &[ast::Expr], scope: &Scope<'_>) -> SqlResult<Vec<Expr>> {
        let mut values = Vec::with_capacity(row.len());
        for value in row {
            match all_fields_of(value) {
                // `(record).*` gives a value for each field.
                Some(record) => values.extend(self.field_values(&record, value.span(), scope)?),
                None => values.push(self.expr(value, scope)?),
            }
        }
        Ok(values)
    }
}
