//! INSERT … VALUES: each value gets its column's type on the spot.

use super::rule_rows::{for_each_given, given_items, given_rows};
use super::written::Written;
use crate::bind::Binder;
use crate::bind::errors::unequal_lists;
use crate::bind::query::Clause;
use crate::bind::scope::Scope;
use crate::bind::syntax::width_of;
use crate::plan::expr::{ColId, Expr};
use crate::plan::rel::Rel;
use catalog::Table;
use sqlparser::ast::{self, Spanned};
use sqlparser::tokenizer::Span;
use types::SqlResult;

impl Binder<'_> {
    /// VALUES: each value gets its column's type on the spot.
    pub(super) fn insert_values(
        &mut self,
        insert: &ast::Insert,
        values: &ast::Values,
        written: &Written,
        columns: &[usize],
        scope: &Scope<'_>,
    ) -> SqlResult<(Rel, Vec<Expr>)> {
        // The action of a rule may use its rows here: `INSERT INTO log VALUES (new.a)`.
        let rows_given = self.given.take();
        let inner = Scope { items: given_items(rows_given.as_ref()), ..*scope };
        let values = self.spelled_out(values, &inner);
        let width = width_of(&values);
        if insert.columns.is_empty() {
            written.check_first(width)?;
        }

        // The error points to the first value that has no column.
        let spare = |i: usize| values.rows[0].content.get(i).map_or(Span::empty(), |e| e.span());
        self.check_width(width, columns.len(), &insert.columns, || spare(columns.len()))?;

        let mut rows = self.typed_rows(insert, &values, written, columns, &inner)?;
        let given = &columns[..width];

        // The INSERT privilege is needed only for columns that get a value.
        self.note_written(written, given, true);
        if rows.len() == 1 {
            // One row: its expressions are the values, nothing has to flow.
            let row = rows.swap_remove(0);
            let input = given_rows(rows_given);
            return Ok((input, self.row_values(insert.overriding, written, given, row)?));
        }

        // Several rows flow through the plan: their values are columns of the input.
        let (ids, exprs) = self.fresh_columns(&written.table, given);

        // A rule inserts all of them for each row that it is run for.
        let input = for_each_given(rows_given, Rel::Values { columns: ids, rows });
        Ok((input, self.row_values(insert.overriding, written, given, exprs)?))
    }

    /// The rows of VALUES, each value of its column's type.
    fn typed_rows(
        &mut self,
        insert: &ast::Insert,
        values: &ast::Values,
        written: &Written,
        columns: &[usize],
        scope: &Scope<'_>,
    ) -> SqlResult<Vec<Vec<Expr>>> {
        let width = width_of(values);
        let mut rows = Vec::with_capacity(values.rows.len());
        for row in &values.rows {
            if row.content.len() != width {
                return Err(unequal_lists());
            }

            self.push_level(Clause::Values);
            let bound = row
                .content
                .iter()
                .zip(columns)
                .map(|(value, &position)| {
                    self.insert_value(insert.overriding, value, written, position, scope)
                })
                .collect::<Result<Vec<_>, _>>();
            self.levels.pop();
            rows.push(bound?);
        }
        Ok(rows)
    }

    /// Columns for values that go to these places of a table, and expressions that read them.
    fn fresh_columns(&mut self, table: &Table, places: &[usize]) -> (Vec<ColId>, Vec<Expr>) {
        let mut ids = Vec::with_capacity(places.len());
        let mut exprs = Vec::with_capacity(places.len());
        for &position in places {
            let column = &table.columns[position];
            let id = self.new_column(&column.name, column.ty);
            ids.push(id);
            exprs.push(Expr::column(id, column.ty));
        }
        (ids, exprs)
    }
}
