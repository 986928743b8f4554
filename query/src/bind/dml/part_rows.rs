//! VALUES with several rows for parts of columns: `INSERT INTO t (c.x, c.y) VALUES (1, 'a'), (2, 'b')`.

use super::insert_source::Places;
use super::is_default;
use super::rule_rows::{for_each_given, given_items};
use super::written::Written;
use crate::bind::columns::column_ids;
use crate::bind::errors::unequal_lists;
use crate::bind::query::{BoundQuery, Clause};
use crate::bind::scope::Scope;
use crate::bind::syntax::width_of;
use crate::bind::{Binder, OutputColumn};
use crate::plan::expr::{ColId, Expr};
use crate::plan::rel::Rel;
use grammar::node::Step;
use sqlparser::ast::{self, Spanned};
use sqlparser::tokenizer::Span;
use types::{SqlError, SqlResult, SqlType};

impl Binder<'_> {
    /// The rows, each value of the type of the part that it goes to.
    pub(super) fn part_rows(
        &mut self,
        insert: &ast::Insert,
        values: &ast::Values,
        written: &Written,
        (columns, targets): Places<'_>,
        scope: &Scope<'_>,
    ) -> SqlResult<BoundQuery> {
        // The action of a rule may use its rows in the values: `VALUES (new.a), (old.a)`.
        let rows_given = self.given.take();
        let inner = Scope { items: given_items(rows_given.as_ref()), ..*scope };
        let places = || columns.iter().zip(targets);
        let wanted: Vec<SqlType> = places()
            .map(|(column, (_, steps))| self.part_type(written.table.columns[*column].ty, steps))
            .collect();

        let mut rows = Vec::with_capacity(values.rows.len());
        for row in &values.rows {
            let first = width_of(values);
            if row.content.len() != first {
                return Err(unequal_lists());
            }
            let place = || row.content.first().map_or(Span::empty(), Spanned::span);
            self.check_width(first, columns.len(), &insert.columns, place)?;

            let bound = self.part_row(insert, &row.content, written, (columns, targets), &inner)?;
            rows.push(bound);
        }

        // The caller builds the values of whole columns from these parts.
        let output = self.part_columns(&wanted, written, columns);
        let columns = column_ids(&output);
        let rel = Rel::Values { columns, rows };

        // A rule inserts all of them once for each row that it is run for.
        Ok(BoundQuery { rel: for_each_given(rows_given, rel), output })
    }

    /// Columns for values of these types.
    fn part_columns(
        &mut self,
        wanted: &[SqlType],
        written: &Written,
        columns: &[usize],
    ) -> Vec<(ColId, OutputColumn)> {
        let mut output = Vec::with_capacity(wanted.len());
        for (ty, column) in wanted.iter().zip(columns) {
            output.push(self.new_output(&written.table.columns[*column].name, *ty));
        }
        output
    }

    /// The values of one row.
    fn part_row(
        &mut self,
        insert: &ast::Insert,
        row: &[ast::Expr],
        written: &Written,
        (columns, targets): Places<'_>,
        scope: &Scope<'_>,
    ) -> SqlResult<Vec<Expr>> {
        self.push_level(Clause::Values);
        let mut bound = Vec::with_capacity(row.len());
        for (value, (column, (ident, steps))) in row.iter().zip(columns.iter().zip(targets)) {
            // A whole column takes its value as in any INSERT, DEFAULT included.
            if steps.is_empty() {
                let overriding = insert.overriding;
                bound.push(self.insert_value(overriding, value, written, *column, scope)?);
                continue;
            }

            // A value for `a[1]` has the type of an element, one for `c.x` that of the field.
            check_part_value(value, steps)?;
            let wanted = self.part_type(written.table.columns[*column].ty, steps);
            let value = self.expr(value, scope)?;
            bound.push(self.assign(value, wanted, &ident.value)?);
        }
        self.levels.pop();
        Ok(bound)
    }
}

/// A part has no default of its own.
pub(super) fn check_part_value(value: &ast::Expr, steps: &[Step<'_>]) -> SqlResult<()> {
    if !is_default(value) {
        return Ok(());
    }
    let part = match steps.last() {
        Some(Step::Field(_)) => "a subfield",
        _ => "an array element",
    };
    Err(SqlError::not_supported(format!("cannot set {part} to DEFAULT")))
}
