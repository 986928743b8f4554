//! What a function in SQL returns, made of the rows of its last statement.

use super::Call;
use crate::session::values::needs_no_cast;
use catalog::Oid;
use grammar::plpgsql::is_row;
use std::sync::Arc;
use types::{Datum, Record, RowType, Settings, SqlError, SqlResult, SqlType, cast, oid, sqlstate};

/// What the function returns, made of the rows of its last statement.
pub(super) fn result_of(
    call: &Call<'_>,
    types: &[SqlType],
    mut rows: Vec<Vec<Datum>>,
) -> SqlResult<Vec<Vec<Datum>>> {
    // Without a result the rows of the last statement mean nothing.
    if call.function.returns.oid == oid::VOID || types.is_empty() {
        let count = if call.function.returns_set { 0 } else { 1 };
        return Ok(vec![vec![Datum::Null]; count]);
    }

    let returns = call.function.returns;
    let fields = types::fields_of(types::base_oid(returns.oid));
    let is_row = |types: &[SqlType]| matches!(types, [only] if only.oid == returns.oid);

    // `SELECT 1, 'a'` gives the fields of a row one by one, `SELECT t FROM t` the whole row.
    let wanted: Vec<SqlType> = match (call.function.columns.as_slice(), fields) {
        ([], Some(row)) if !is_row(types) => row.fields.iter().map(|field| field.ty).collect(),
        ([], _) => vec![returns],
        (columns, _) => columns.iter().map(|(_, ty)| *ty).collect(),
    };

    // Without SETOF the first row is the result. Without one the caller takes NULL.
    if !call.function.returns_set {
        rows.truncate(1);
        if rows.is_empty() {
            return Ok(rows);
        }
    }

    // A single column may hold the whole row.
    let is_whole = is_whole_row(types, returns.oid);
    if call.function.columns.is_empty() && returns.oid == oid::RECORD && !is_whole {
        return Ok(as_records(types, rows));
    }
    if is_whole && !call.function.columns.is_empty() {
        return rows.into_iter().map(|row| spread(row, &call.function.columns)).collect();
    }
    if types.len() != wanted.len() || types == wanted {
        return Ok(rows);
    }

    cast_rows(rows, types, &wanted, &call.shared.settings())
}

/// Each row as one value. Nothing but the query says what the record is made of.
fn as_records(types: &[SqlType], rows: Vec<Vec<Datum>>) -> Vec<Vec<Datum>> {
    let names = (1..=types.len()).map(|at| format!("column{at}"));
    let fields = names.zip(types).map(|(name, ty)| types::Field { name: name.into(), ty: *ty });
    let row_type = Arc::new(RowType { fields: fields.collect() });
    let record = |values| Record { row_type: row_type.clone(), values };
    let records = rows.into_iter().map(|row| vec![Datum::Record(Arc::new(record(row)))]);
    records.collect()
}

fn cast_rows(
    rows: Vec<Vec<Datum>>,
    types: &[SqlType],
    wanted: &[SqlType],
    settings: &Settings,
) -> SqlResult<Vec<Vec<Datum>>> {
    let convert = |(value, (from, to)): (Datum, (&SqlType, &SqlType))| -> SqlResult<Datum> {
        match needs_no_cast(*from, *to) || to.oid == oid::RECORD {
            true => Ok(value),
            false => cast::cast(value, *from, *to, false, settings),
        }
    };

    let rows = rows.into_iter().map(|row| {
        row.into_iter().zip(types.iter().zip(wanted)).map(convert).collect::<SqlResult<Vec<_>>>()
    });
    rows.collect()
}

/// Whether the only column of the last statement holds the whole row that the function returns.
fn is_whole_row(types: &[SqlType], returns: Oid) -> bool {
    let is_record = |ty: SqlType| ty.oid == oid::RECORD || returns == oid::RECORD && is_row(ty);
    matches!(types, [only] if only.oid == returns || is_record(*only))
}

/// The values of a row that came as one value.
fn spread(row: Vec<Datum>, columns: &[(String, SqlType)]) -> SqlResult<Vec<Datum>> {
    let [Datum::Record(record)] = row.as_slice() else { return Ok(row) };
    let refuse = |detail: String| {
        let message = "function return row and query-specified return row do not match";
        Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message).with_detail(detail))
    };

    // `SELECT * FROM f() AS t(a integer)` says what the query expects.
    let fields = &record.row_type.fields;
    if fields.len() != columns.len() {
        let (found, wanted) = (fields.len(), columns.len());
        let unit = if found == 1 { "attribute" } else { "attributes" };
        return refuse(format!(
            "Returned row contains {found} {unit}, but query expects {wanted}."
        ));
    }

    let mut pairs = fields.iter().zip(columns).zip(1..);
    let is_other = |((field, (_, ty)), _): &((&types::Field, &(String, SqlType)), i32)| {
        field.ty.oid != ty.oid && field.ty.oid != oid::UNKNOWN
    };
    if let Some(((field, (_, ty)), place)) = pairs.find(is_other) {
        let (found, wanted) = (types::sql_name(field.ty.oid), types::sql_name(ty.oid));
        return refuse(format!(
            "Returned type {found} at ordinal position {place}, but query expects {wanted}."
        ));
    }
    Ok(record.values.clone())
}
