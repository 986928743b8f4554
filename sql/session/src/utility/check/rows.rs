//! Checks what each row has to satisfy by itself.

use super::conditions::Condition;
use super::report::{Problem, row_text};
use super::{Check, is_about_data, is_denied};
use base::Key;
use catalog::layout::{RowReader, is_stored_alike, row_key};
use catalog::{Column, Index, Oid, Table};
use executor::RowExpr;
use std::collections::BTreeSet;
use types::{Datum, SqlError, SqlResult};

/// What the rows of one table are checked with.
pub(super) struct RowCheck {
    pub(super) reader: RowReader,
    /// The indexed expressions by the positions of their columns, with the predicates of partial ones.
    computed: Vec<(usize, RowExpr, Option<RowExpr>)>,
    conditions: Vec<Condition>,
    /// Indexes with a problem, which may have let duplicates in.
    pub(super) suspects: BTreeSet<Oid>,
}

fn indexes_with<'t>(table: &'t Table, column: &'t Column) -> impl Iterator<Item = &'t Index> {
    table.indexes.iter().filter(|index| index.is_valid() && index.needs(column.id))
}

impl Check {
    pub(super) fn row_check(&mut self, table: &Table) -> SqlResult<RowCheck> {
        let mut computed = Vec::new();
        for column in table.filled_columns().filter(|own| !own.is_unstored) {
            let expr = self.view.computed_expression(table, column);
            match (expr, self.predicate(table, table.predicate_of(column))) {
                (Ok(expr), Ok(predicate)) => {
                    computed.extend(table.position(column.id).map(|at| (at, expr, predicate)));
                }
                (Err(error), _) | (_, Err(error)) => {
                    self.expression_failed(table, column, &error)?
                }
            }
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
        if self.report.unless_failed(None, row_key(table, &row))?.is_some_and(|own| own != *key) {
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
            let reason = match self.is_current(expr, predicate, &row, *position).await {
                Ok(true) => continue,
                Ok(false) => String::new(),
                Err(error) if is_denied(&error) => {
                    self.expression_failed(table, column, &error)?;
                    continue;
                }
                Err(error) if is_about_data(&error) => format!(": {}", error.message),
                Err(error) => return Err(error),
            };
            for index in indexes_with(table, column) {
                check.suspects.insert(index.oid);
                self.report.add(Problem::StaleExpression, Some(&index.name), || text() + &reason);
            }
        }
        Ok(Some(row))
    }

    /// True if a row holds what an indexed expression gives now.
    async fn is_current(
        &mut self,
        expr: &mut RowExpr,
        predicate: &mut Option<RowExpr>,
        row: &[Datum],
        position: usize,
    ) -> SqlResult<bool> {
        Ok(match self.evaluate(expr, row).await? {
            value if is_stored_alike(&value, &row[position]) => true,
            // Rows outside of the predicate may hold values from when a whole index shared the column.
            Datum::Null => !self.satisfies(predicate, row).await?,
            _ => false,
        })
    }

    /// The entries of its indexes are still compared with the values that the rows store.
    fn expression_failed(
        &mut self,
        table: &Table,
        column: &Column,
        error: &SqlError,
    ) -> SqlResult<()> {
        indexes_with(table, column).try_for_each(|index| {
            self.report.unless_failed::<()>(Some(&index.name), Err(error.clone())).map(drop)
        })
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
