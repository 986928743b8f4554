//! RETURN, RETURN NEXT and RETURN QUERY, and what the caller gets.

use super::Interpreter;
use super::context::added;
use super::frame::converted;
use super::run::{Answer, Columns};
use grammar::plpgsql::{Query, Sql, is_row};
use query::bind::HostFunction;
use std::sync::Arc;
use types::{Datum, Field, Record, RowType, SqlError, SqlResult, SqlType, oid, sqlstate};

/// A value with its type, as RETURN gives it.
pub(super) type Returned = (Datum, SqlType);

impl Interpreter<'_> {
    /// The value of RETURN.
    pub(super) async fn returned(&mut self, value: Option<&Sql>) -> SqlResult<Returned> {
        let Some(sql) = value else { return Ok((Datum::Null, SqlType::UNKNOWN)) };
        let (value, from) = self.value(sql).await?;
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
            let outputs = self.program.outputs.clone();
            let row = self.outputs(&outputs)?;
            self.rows.push(row);
            return Ok(());
        };

        let (value, from) = self.value(sql).await?;
        let row = match value {
            value if self.wanted.columns.is_empty() => {
                vec![converted(value, from, self.wanted.ty, &self.settings)?]
            }
            // NULL as a row has NULL in every column.
            Datum::Null => vec![Datum::Null; self.wanted.columns.len()],
            Datum::Record(record) => {
                let what = "wrong record type supplied in RETURN NEXT";
                check(&fields_of(&record), &self.wanted.columns, what)?;
                record.values.clone()
            }
            _ => return Err(not_composite()),
        };

        self.rows.push(row);
        Ok(())
    }

    /// RETURN QUERY.
    pub(super) async fn returned_rows(&mut self, query: &Query) -> SqlResult<()> {
        let (answer, shown) = match query {
            Query::Static(sql) => (self.run_sql(sql, usize::MAX).await?, sql.text.clone()),
            Query::Dynamic { text, using } => {
                let (text, types, params) = self.dynamic(text, using).await?;
                (self.run_text(&text, &types, params, usize::MAX).await?, text)
            }
        };

        let Answer { columns: Some(columns), rows, .. } = answer else {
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
        check(&columns, wanted, what)
            .map_err(|error| added(error, &format!("SQL statement \"{shown}\"")))?;

        self.note_count(rows.len() as u64);
        self.rows.extend(rows);
        Ok(())
    }

    /// The rows that the caller gets once the code has ended.
    pub(super) fn result(
        mut self,
        returned: Option<Returned>,
        function: &HostFunction,
    ) -> SqlResult<Vec<Vec<Datum>>> {
        // RETURN NEXT and RETURN QUERY have gathered these rows.
        if function.returns_set {
            return Ok(self.rows);
        }

        // With OUT parameters, RETURN has no value.
        let outputs = self.program.outputs.clone();
        if !outputs.is_empty() {
            return Ok(vec![self.outputs(&outputs)?]);
        }
        let is_procedure = function.code.as_ref().is_some_and(|code| code.is_procedure);
        if is_procedure {
            return Ok(vec![vec![Datum::Null]]);
        }

        // PostgreSQL shows the result of a void function as an empty text.
        if self.wanted.ty.oid == oid::VOID {
            return Ok(vec![vec![Datum::Text("".into())]]);
        }
        let Some((value, from)) = returned else {
            let message = "control reached end of function without RETURN";
            let code = sqlstate::S_R_E_FUNCTION_EXECUTED_NO_RETURN_STATEMENT;

            // PostgreSQL names no line for this error.
            (self.line, self.doing) = (0, "");
            return Err(self.told(SqlError::new(code, message)));
        };

        (self.line, self.doing) = (0, "while casting return value to function's return type");
        let value = self.final_value(value, from).map_err(|error| self.told(error))?;
        Ok(vec![vec![value]])
    }

    fn final_value(&self, value: Datum, from: SqlType) -> SqlResult<Datum> {
        let Datum::Record(record) = &value else {
            return converted(value, from, self.wanted.ty, &self.settings);
        };

        if !is_row(self.wanted.ty) {
            return converted(value, from, self.wanted.ty, &self.settings);
        }

        // A row of the declared type has the right fields.
        if self.wanted.columns.is_empty()
            || from.oid == self.wanted.ty.oid && from.oid != oid::RECORD
        {
            return Ok(value);
        }

        let what = "returned record type does not match expected record type";
        check(&fields_of(record), &self.wanted.columns, what)?;
        let field = |(name, ty): &(String, SqlType)| Field { name: name.as_str().into(), ty: *ty };
        let row_type = RowType { fields: self.wanted.columns.iter().map(field).collect() };
        let record = Record { row_type: Arc::new(row_type), values: record.values.clone() };
        Ok(Datum::Record(Arc::new(record)))
    }

    /// The values of the parameters that the code writes to.
    fn outputs(&mut self, outputs: &[usize]) -> SqlResult<Vec<Datum>> {
        let slots = outputs.iter().map(|variable| self.frame.slots[*variable].clone());
        Ok(slots.map(|slot| slot.value).collect())
    }
}

fn fields_of(record: &Record) -> Columns {
    record.row_type.fields.iter().map(|field| (field.name.to_string(), field.ty)).collect()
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
        return Err(mismatch(format!(
            "Number of returned columns ({}) does not match expected column count ({}).",
            found.len(),
            wanted.len()
        )));
    }

    for (at, ((_, found), (_, wanted))) in (1..).zip(found.iter().zip(wanted)) {
        // A column `numeric` takes a `numeric(10, 2)`, but not the other way round.
        let is_same = found.oid == wanted.oid
            && (wanted.typmod < 0 || found.typmod == wanted.typmod || found.oid == oid::RECORD);
        if !is_same {
            return Err(mismatch(format!(
                "Returned type {found} does not match expected type {wanted} in column {at}."
            )));
        }
    }
    Ok(())
}
