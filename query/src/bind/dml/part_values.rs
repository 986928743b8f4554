//! A single row of VALUES for parts of columns: `INSERT INTO t (a[1], c.x) VALUES (1, 2)`.

use super::insert_source::Places;
use super::part_rows::check_part_value;
use super::rule_rows::{given_items, given_rows};
use super::written::Written;
use crate::bind::Binder;
use crate::bind::query::Clause;
use crate::bind::scope::Scope;
use crate::plan::expr::Expr;
use crate::plan::rel::Rel;
use sqlparser::ast::{self, Spanned};
use types::{SqlResult, SqlType};

impl Binder<'_> {
    /// A single row of VALUES for parts of columns: literals take the types of the parts.
    pub(super) fn insert_part_row(
        &mut self,
        insert: &ast::Insert,
        values: &ast::Values,
        written: &Written,
        places: Places<'_>,
        scope: &Scope<'_>,
    ) -> SqlResult<(Rel, Vec<Expr>)> {
        let row = values.rows.first().map_or(&[][..], |row| row.content.as_slice());
        self.check_width(row.len(), places.0.len(), &insert.columns, || values.span())?;

        let rows_given = self.given.take();
        let inner = Scope { items: given_items(rows_given.as_ref()), ..*scope };

        let given = self.in_level(Clause::Values, |binder| {
            binder.part_values(insert.overriding, row, written, places, &inner)
        })?;

        let (positions, exprs): (Vec<usize>, Vec<Expr>) = given.into_iter().unzip();
        self.note_written(written, &positions, true);
        let values = self.row_values(insert.overriding, written, &positions, exprs)?;
        Ok((given_rows(rows_given), values))
    }

    /// The values of a row that go to columns and parts of them, by position.
    pub(super) fn part_values(
        &mut self,
        overriding: Option<ast::InsertOverriding>,
        row: &[ast::Expr],
        written: &Written,
        (columns, targets): Places<'_>,
        scope: &Scope<'_>,
    ) -> SqlResult<Vec<(usize, Expr)>> {
        let table = &written.table;
        let mut given = Vec::with_capacity(row.len());
        for (value, (&position, (ident, steps))) in row.iter().zip(columns.iter().zip(targets)) {
            if steps.is_empty() {
                let value = self.insert_value(overriding, value, written, position, scope)?;
                given.push((position, value));
                continue;
            }
            self.check_generated(overriding, table, position)?;
            check_part_value(value, steps)?;
            let value = self.expr(value, scope)?;

            // In `(a[1], a[2]) VALUES (5, 6)` both parts go into one array.
            let before = taken(&mut given, position, table.columns[position].ty);
            given.push((position, self.with_part(before, steps, value, ident, scope)?));
        }

        Ok(given)
    }
}

/// What a column was given before, taken out; NULL if nothing.
pub(super) fn taken(given: &mut Vec<(usize, Expr)>, position: usize, ty: SqlType) -> Expr {
    let earlier = given.iter().position(|(known, _)| *known == position);
    earlier.map_or_else(|| Expr::null(ty), |at| given.remove(at).1)
}
