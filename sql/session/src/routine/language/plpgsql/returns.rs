//! RETURN, RETURN NEXT and RETURN QUERY, and what the caller gets.

use super::Interpreter;
use super::context::added;
use super::frame::converted;
use super::run::{StatementResult, statement_line};
use crate::routine::language::{columns, is_procedure};
use grammar::plpgsql::{Query, Sql, is_row};
use plan::HostFunction;
use std::sync::Arc;
use types::{Datum, Record, SqlError, SqlResult, SqlType, oid, sqlstate};

/// A value with its type, as RETURN gives it.
pub(super) type Returned = (Datum, SqlType);

impl Interpreter<'_> {
    /// The value of RETURN.
    pub(super) async fn returned(&mut self, value: Option<&Sql>) -> SqlResult<Returned> {
        let Some(sql) = value else { return Ok((Datum::Null, SqlType::UNKNOWN)) };
        let value = self.value(sql).await?;
        let (value, from) = self.cast_by_user(value, self.wanted.ty).await?;
        let wants_row = is_row(self.wanted.ty) && !matches!(value, Datum::Null);
        if wants_row && !is_row(from) {
            return Err(not_composite());
        }
        Ok((value, from))
    }

    /// RETURN NEXT.
    pub(super) async fn next_row(&mut self, value: Option<&Sql>) -> SqlResult<()> {
        // Without an expression the row is made of the OUT parameters.
        let Some(sql) = value else {
            let (outputs, width) = (self.outputs(), self.wanted.columns.len());

            // The columns of a function with a single one are the fields of that.
            let row = match outputs.as_slice() {
                [Datum::Record(record)] if width > 0 => record.values.clone(),
                [Datum::Null] if width > 0 => vec![Datum::Null; width],
                _ => outputs,
            };
            return self.add_rows([row]).await;
        };

        let value = self.value(sql).await?;
        let (value, from) = self.cast_by_user(value, self.wanted.ty).await?;
        let row = match value {
            value if self.wanted.columns.is_empty() => {
                vec![converted(value, from, self.wanted.ty, &self.settings)?]
            }
            // NULL as a row has NULL in every column.
            Datum::Null => vec![Datum::Null; self.wanted.columns.len()],
            Datum::Record(record) => {
                let what = "wrong record type supplied in RETURN NEXT";
                check(&columns::of_row(&record.row_type), &self.wanted.columns, what)?;
                record.values.clone()
            }
            _ => return Err(not_composite()),
        };

        self.add_rows([row]).await
    }

    async fn add_rows(
        &mut self,
        rows: impl IntoIterator<Item = Vec<Datum>, IntoIter: Send>,
    ) -> SqlResult<()> {
        let shared = self.shared;
        self.rows.extend(rows, || shared.limits()).await
    }

    /// RETURN QUERY. If a handler catches its error, the rows before that stay in the result, as in PostgreSQL.
    pub(super) async fn returned_rows(&mut self, query: &Query) -> SqlResult<()> {
        let (answer, shown) = match query {
            Query::Static(sql) => {
                self.expect_returned_rows();
                (self.run_sql(sql, usize::MAX).await, sql.text.clone())
            }
            Query::Dynamic { text, using } => {
                let (text, types, params) = self.dynamic(text, using).await?;
                self.expect_returned_rows();
                (self.run_text(&text, &types, params, usize::MAX).await, text)
            }
        };
        self.may_spill = false;

        match (answer, self.before_error.take()) {
            (Err(error), Some(before)) if before.later.count() > 0 => {
                self.add_result(*before, &shown).await?;
                Err(error)
            }
            (answer, _) => {
                let count = self.add_result(answer?, &shown).await?;
                self.note_count(count);
                Ok(())
            }
        }
    }

    fn expect_returned_rows(&mut self) {
        self.may_spill = true;
        self.before_error = (self.transaction.guards > self.outer_guards).then(Box::default);
    }

    /// Adds the rows of the query with this text to the result, and counts them.
    async fn add_result(&mut self, result: StatementResult, shown: &str) -> SqlResult<u64> {
        let StatementResult { columns: Some(columns), mut rows, mut later, .. } = result else {
            let message = "query is not a SELECT";
            return Err(SqlError::new(sqlstate::SYNTAX_ERROR, message));
        };

        // A function without columns returns values: rows of a single column.
        let single = [(String::new(), self.wanted.ty)];
        let wanted = match self.wanted.columns.as_slice() {
            [] => &single[..],
            columns => columns,
        };
        let what = "structure of query does not match function result type";
        check(&columns, wanted, what).map_err(|error| added(error, &statement_line(shown)))?;

        let count = rows.len() + later.count();
        loop {
            self.add_rows(rows).await?;
            rows = later.take_part().await?;
            self.check_interrupted()?;
            if rows.is_empty() {
                return Ok(count as u64);
            }
            base::yield_if_due(|| self.shared.is_time_slice_over()).await;
        }
    }

    /// The row that the caller gets once the code of a function without SETOF has ended.
    pub(super) fn result(
        &mut self,
        returned: Option<Returned>,
        function: &HostFunction,
    ) -> SqlResult<Vec<Vec<Datum>>> {
        // With OUT parameters, RETURN has no value.
        if !self.program.outputs.is_empty() {
            return Ok(vec![self.outputs()]);
        }
        if is_procedure(function) {
            return Ok(vec![vec![Datum::Null]]);
        }

        // PostgreSQL shows the result of a void function as an empty text.
        if self.wanted.ty.oid == oid::VOID {
            return Ok(vec![vec![Datum::Text("".into())]]);
        }
        let Some((value, from)) = returned else {
            return Err(self.no_return("function"));
        };

        (self.line, self.doing) = (0, "while casting return value to function's return type");
        let value = self.final_value(value, from).map_err(|error| self.told(error))?;
        Ok(vec![vec![value]])
    }

    /// The error for code that has ended without RETURN. `kind`: what the message calls the code.
    pub(super) fn no_return(&mut self, kind: &str) -> SqlError {
        let message = format!("control reached end of {kind} without RETURN");
        let code = sqlstate::S_R_E_FUNCTION_EXECUTED_NO_RETURN_STATEMENT;

        // PostgreSQL names no line for this error.
        (self.line, self.doing) = (0, "");
        self.told(SqlError::new(code, message))
    }

    fn final_value(&self, value: Datum, from: SqlType) -> SqlResult<Datum> {
        let Datum::Record(record) = &value else {
            return converted(value, from, self.wanted.ty, &self.settings);
        };

        // A domain over a composite type has conditions for the whole row.
        if !is_row(self.wanted.ty) || types::domain_of(self.wanted.ty.oid).is_some() {
            return converted(value, from, self.wanted.ty, &self.settings);
        }

        // A row of the declared type has the right fields.
        if self.wanted.columns.is_empty()
            || from.oid == self.wanted.ty.oid && from.oid != oid::RECORD
        {
            return Ok(value);
        }

        let what = "returned record type does not match expected record type";
        check(&columns::of_row(&record.row_type), &self.wanted.columns, what)?;
        let row_type = columns::row_type(&self.wanted.columns);
        let record = Record { row_type: Arc::new(row_type), values: record.values.clone() };
        Ok(Datum::Record(Arc::new(record)))
    }

    /// The values of the parameters that the code writes to.
    fn outputs(&self) -> Vec<Datum> {
        self.program.outputs.iter().map(|variable| self.frame.value(*variable).clone()).collect()
    }
}

fn not_composite() -> SqlError {
    let message = "cannot return non-composite value from function returning composite type";
    SqlError::new(sqlstate::DATATYPE_MISMATCH, message)
}

/// The columns that there are against those of the function.
fn check(
    found: &[(String, SqlType)],
    wanted: &[(String, SqlType)],
    message: &str,
) -> SqlResult<()> {
    let mismatch =
        |detail: String| SqlError::new(sqlstate::DATATYPE_MISMATCH, message).with_detail(detail);
    if found.len() != wanted.len() {
        return Err(mismatch(other_width(found.len(), wanted.len())));
    }

    for (at, ((_, found), (_, wanted))) in (1..).zip(found.iter().zip(wanted)) {
        // A column `numeric` takes a `numeric(10, 2)`, but not the other way round.
        let is_same = found.oid == wanted.oid
            && (wanted.typmod < 0 || found.typmod == wanted.typmod || found.oid == oid::RECORD);
        if !is_same {
            return Err(mismatch(other_type(*found, *wanted, at)));
        }
    }
    Ok(())
}

/// The detail of the error for a row with too few or too many columns.
pub(super) fn other_width(found: usize, wanted: usize) -> String {
    format!("Number of returned columns ({found}) does not match expected column count ({wanted}).")
}

/// The detail of the error for a column of a wrong type. Columns count from 1.
pub(super) fn other_type(found: SqlType, wanted: SqlType, column: usize) -> String {
    format!("Returned type {found} does not match expected type {wanted} in column {column}.")
}
