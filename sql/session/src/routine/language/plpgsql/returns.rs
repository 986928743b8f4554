//! RETURN, RETURN NEXT and RETURN QUERY, and what the caller gets.

use super::Interpreter;
use super::context::added;
use super::frame::{Frame, converted};
use super::machine::Machine;
use super::program::Program;
use super::run::{StatementResult, statement_line};
use crate::routine::language::{columns, is_procedure, value_of_row};
use grammar::plpgsql::{Query, is_row};
use plan::HostFunction;
use std::sync::Arc;
use types::{Datum, Oid, Record, Settings, SqlError, SqlResult, SqlType, oid, sqlstate};

/// A value with its type, as RETURN gives it.
pub(super) type Returned = (Datum, SqlType);

/// The type of the result, and for rows that of each column.
pub(super) struct ResultType<'a> {
    pub ty: SqlType,
    columns: &'a [(String, SqlType)],
    is_procedure: bool,
}

impl<'a> ResultType<'a> {
    pub(super) fn of(function: &'a HostFunction) -> ResultType<'a> {
        let is_procedure = is_procedure(function);
        ResultType { ty: function.returns, columns: &function.columns, is_procedure }
    }

    /// That of code which no expression calls.
    pub(super) fn only(ty: Oid) -> ResultType<'a> {
        ResultType { ty: SqlType::new(ty), columns: &[], is_procedure: false }
    }
}

/// What a function without SETOF gives.
pub(super) enum CallResult {
    Value(Datum),
    Outputs(Vec<Datum>),
}

impl CallResult {
    pub(super) fn into_row(self) -> Vec<Datum> {
        match self {
            CallResult::Value(value) => vec![value],
            CallResult::Outputs(values) => values,
        }
    }

    /// As an expression sees it.
    #[inline]
    pub(super) fn into_value(self, function: &HostFunction) -> Datum {
        match self {
            CallResult::Value(value) if function.columns.is_empty() => value,
            other => value_of_row(function, other.into_row()),
        }
    }
}

impl Machine<'_, '_> {
    /// RETURN NEXT without an expression: the row is made of the OUT parameters.
    pub(super) fn return_outputs(&mut self) {
        let (outputs, width) =
            (outputs(&self.resolved.program, self.frame), self.wanted.columns.len());

        // The columns of a function with a single one are the fields of that.
        self.frame.next_rows.push_back(match outputs.as_slice() {
            [Datum::Record(record)] if width > 0 => record.values.clone(),
            [Datum::Null] if width > 0 => vec![Datum::Null; width],
            _ => outputs,
        });
    }

    /// RETURN NEXT with a value.
    pub(super) fn return_next(&mut self, value: Datum, from: SqlType) -> SqlResult<()> {
        let wanted = self.wanted;
        self.frame.next_rows.push_back(match value {
            value if wanted.columns.is_empty() => {
                vec![converted(value, from, wanted.ty, self.caller.settings)?]
            }
            // NULL as a row has NULL in every column.
            Datum::Null => vec![Datum::Null; wanted.columns.len()],
            Datum::Record(record) => {
                let fields = record.row_type.fields.iter().map(|field| field.ty);
                check(fields, wanted.columns, "wrong record type supplied in RETURN NEXT")?;
                record.values.clone()
            }
            _ => return Err(not_composite()),
        });
        Ok(())
    }
}

impl Interpreter<'_> {
    /// Adds the rows of RETURN NEXT so far to the result, and then these.
    pub(super) async fn add_rows(&mut self, rows: Vec<Vec<Datum>>) -> SqlResult<()> {
        // One by one, because a handler may catch a cancel that comes between two of them.
        let (shared, waiting) = (self.shared, &mut self.frame.next_rows);
        self.rows
            .extend(std::iter::from_fn(|| waiting.pop_front()).chain(rows), || shared.limits())
            .await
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
        let wanted = match self.wanted.columns {
            [] => &single[..],
            columns => columns,
        };
        let what = "structure of query does not match function result type";
        check(columns.iter().map(|(_, ty)| *ty), wanted, what)
            .map_err(|error| added(error, &statement_line(shown)))?;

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

    /// What the caller gets once the code of a function without SETOF has ended.
    pub(super) fn result(&mut self, has_returned: bool) -> SqlResult<CallResult> {
        let result =
            result_of(self.program, &mut self.frame, has_returned, &self.wanted, &self.settings);
        let Some(result) = result else { return Err(self.no_return("function")) };
        (self.line, self.doing) = (0, "while casting return value to function's return type");
        result.map_err(|error| self.told(error))
    }

    /// The error for code that has ended without RETURN. `kind`: what the message calls the code.
    pub(super) fn no_return(&mut self, kind: &str) -> SqlError {
        let message = format!("control reached end of {kind} without RETURN");
        let code = sqlstate::S_R_E_FUNCTION_EXECUTED_NO_RETURN_STATEMENT;

        // PostgreSQL names no line for this error.
        (self.line, self.doing) = (0, "");
        self.told(SqlError::new(code, message))
    }
}

/// The result of code that has ended; `None` if it needed a RETURN, and has not come to one.
#[inline]
pub(super) fn result_of(
    program: &Program,
    frame: &mut Frame<'_>,
    has_returned: bool,
    wanted: &ResultType<'_>,
    settings: &Settings,
) -> Option<SqlResult<CallResult>> {
    // With OUT parameters, RETURN has no value.
    let value = if !program.outputs.is_empty() {
        return Some(Ok(CallResult::Outputs(outputs(program, frame))));
    } else if wanted.is_procedure {
        Ok(Datum::Null)
    } else if wanted.ty.oid == oid::VOID {
        // PostgreSQL shows the result of a void function as an empty text.
        Ok(Datum::Text("".into()))
    } else if has_returned {
        match std::mem::replace(&mut frame.returned.0, Datum::Null) {
            Datum::Record(record) => final_row(record, frame.returned.1, wanted, settings),
            value => converted(value, frame.returned.1, wanted.ty, settings),
        }
    } else {
        return None;
    };
    Some(value.map(CallResult::Value))
}

fn final_row(
    record: Arc<Record>,
    from: SqlType,
    wanted: &ResultType<'_>,
    settings: &Settings,
) -> SqlResult<Datum> {
    // A domain over a composite type has conditions for the whole row.
    if !is_row(wanted.ty) || types::domain_of(wanted.ty.oid).is_some() {
        return converted(Datum::Record(record), from, wanted.ty, settings);
    }

    // A row of the declared type has the right fields.
    if wanted.columns.is_empty() || from.oid == wanted.ty.oid && from.oid != oid::RECORD {
        return Ok(Datum::Record(record));
    }

    let what = "returned record type does not match expected record type";
    check(record.row_type.fields.iter().map(|field| field.ty), wanted.columns, what)?;
    let row_type = columns::row_type(wanted.columns);
    let record = Record { row_type: Arc::new(row_type), values: record.values.clone() };
    Ok(Datum::Record(Arc::new(record)))
}

/// The values of the parameters that the code writes to.
fn outputs(program: &Program, frame: &Frame<'_>) -> Vec<Datum> {
    program.outputs.iter().map(|variable| frame.value(*variable).clone()).collect()
}

pub(super) fn not_composite() -> SqlError {
    let message = "cannot return non-composite value from function returning composite type";
    SqlError::new(sqlstate::DATATYPE_MISMATCH, message)
}

/// The columns that there are against those of the function.
fn check(
    found: impl ExactSizeIterator<Item = SqlType>,
    wanted: &[(String, SqlType)],
    message: &str,
) -> SqlResult<()> {
    let mismatch =
        |detail: String| SqlError::new(sqlstate::DATATYPE_MISMATCH, message).with_detail(detail);
    if found.len() != wanted.len() {
        return Err(mismatch(other_width(found.len(), wanted.len())));
    }

    for (at, (found, (_, wanted))) in (1..).zip(found.zip(wanted)) {
        // A column `numeric` takes a `numeric(10, 2)`, but not the other way round.
        let is_same = found.oid == wanted.oid
            && (wanted.typmod < 0 || found.typmod == wanted.typmod || found.oid == oid::RECORD);
        if !is_same {
            return Err(mismatch(other_type(found, *wanted, at)));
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
