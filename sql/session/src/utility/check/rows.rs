//! Checks what each row has to satisfy by itself.

use super::conditions::Condition;
use super::report::{Problem, row_text};
use super::{Check, is_about_data};
use base::Key;
use catalog::layout::{RowReader, is_stored_alike, row_key};
use catalog::{Oid, Table};
use executor::RowExpr;
use std::collections::BTreeSet;
use types::{Datum, SqlResult};

/// What the rows of one table are checked with.
pub(super) struct RowCheck {
    pub(super) reader: RowReader,
    /// The indexed expressions by the positions of their columns, with the predicates of partial ones.
    computed: Vec<(usize, RowExpr, Option<RowExpr>)>,
    conditions: Vec<Condition>,
    /// Indexes with a problem, which may have let duplicates in.
    pub(super) suspects: BTreeSet<Oid>,
}

impl Check {
    pub(super) fn row_check(&self, table: &Table) -> SqlResult<RowCheck> {
        let view = &self.view;
        let mut computed = Vec::new();
        for column in table.filled_columns().filter(|own| !own.is_unstored) {
            let expr = view.computed_expression(table, column)?;
            let predicate = self.predicate(table, table.predicate_of(column))?;
            computed.extend(table.position(column.id).map(|position| (position, expr, predicate)));
        }

        let (reader, conditions) = (RowReader::new(table)?, self.conditions(table)?);
        Ok(RowCheck { reader, computed, conditions, suspects: BTreeSet::new() })
    }

    /// Checks a stored row; its values, if they can be read.
    pub(super) async fn row(
        &mut self,
        table: &Table,
        check: &mut RowCheck,
        key: &Key,
        value: &[u8],
    ) -> SqlResult<Option<Vec<Datum>>> {
        let Some(row) = self.read_row(table, &check.reader, value).await? else {
            self.report.add(Problem::UnreadableRow, None, || format!("key {key}"));
            return Ok(None);
        };
        let text = || row_text(table, &row);
        if row_key(table, &row)? != *key {
            self.report.add(Problem::WrongRowKey, None, || format!("{} under key {key}", text()));
        }

        for (column, value) in table.columns.iter().zip(&row) {
            if column.is_always_stored() && column.is_visible() && matches!(value, Datum::Null) {
                self.report.add(Problem::NullValue, Some(&column.name), text);
            }
        }
        self.test_conditions(table, &mut check.conditions, &row).await?;

        for (position, expr, predicate) in &mut check.computed {
            let column = &table.columns[*position];
            let reason = match self.evaluate(expr, &row).await {
                Ok(value) if is_stored_alike(&value, &row[*position]) => continue,
                // Rows outside of the predicate may hold values from when a whole index shared the column.
                Ok(Datum::Null) if !self.satisfies(predicate, &row).await? => continue,
                Ok(_) => String::new(),
                Err(error) if is_about_data(&error) => format!(": {}", error.message),
                Err(error) => return Err(error),
            };
            for index in &table.indexes {
                if index.is_valid() && index.has_column(column.id) {
                    check.suspects.insert(index.oid);
                    self.report
                        .add(Problem::StaleExpression, Some(&index.name), || text() + &reason);
                }
            }
        }
        Ok(Some(row))
    }

    /// Plans the predicate of an index, if it has one.
    pub(super) fn predicate(
        &self,
        table: &Table,
        stored: Option<&str>,
    ) -> SqlResult<Option<RowExpr>> {
        stored.map(|stored| self.view.stored_expression(table, stored)).transpose()
    }

    pub(super) async fn satisfies(
        &mut self,
        predicate: &mut Option<RowExpr>,
        row: &[Datum],
    ) -> SqlResult<bool> {
        let Some(predicate) = predicate else { return Ok(true) };
        Ok(matches!(self.evaluate(predicate, row).await?, Datum::Bool(true)))
    }

    pub(super) async fn evaluate(&mut self, expr: &mut RowExpr, row: &[Datum]) -> SqlResult<Datum> {
        let value = expr.value(row, &mut *self.tx).await;
        value.map_err(|error| self.failed(error))
    }
}
