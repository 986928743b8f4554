//! Casts of arrays and records, element by element.

use super::convert::cast;
use crate::{
    Array, Datum, Field, Record, RowType, Settings, SqlError, SqlResult, SqlType, element_of,
    fields_of, oid, sqlstate,
};
use std::sync::Arc;

pub(super) fn cast_array(
    array: &Array,
    to: SqlType,
    explicit: bool,
    settings: &Settings,
) -> SqlResult<Datum> {
    // The elements take the modifier of the array type.
    let element = SqlType::with_typmod(element_of(to.oid).unwrap_or(array.element_oid), to.typmod);
    let from = SqlType::new(array.element_oid);
    let values = array
        .values
        .iter()
        .map(|value| {
            // Padding makes megabytes of a letter.
            crate::memory::check()?;
            cast(value.clone(), from, element, explicit, settings)
        })
        .collect::<SqlResult<Vec<_>>>()?;

    // A vector has one dimension and no NULL.
    let dimensions = array.dimensions.clone();
    if matches!(to.oid, oid::INT2VECTOR | oid::OIDVECTOR)
        && (dimensions.len() > 1 || values.iter().any(|value| matches!(value, Datum::Null)))
    {
        let message = format!("array is not a valid {to}");
        return Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message));
    }
    Ok(Datum::Array(Arc::new(Array { element_oid: element.oid, dimensions, values })))
}

/// What a row of a table has for one above it, which may have fewer columns, in another order.
fn named_fields(record: &Record, to: SqlType) -> Option<Record> {
    let row_type = fields_of(to.oid)?;
    let wanted = row_type.fields.iter();
    let named = |wanted: &Field| match record.fields().find(|(own, _)| own.name == wanted.name) {
        Some((field, value)) => Some((field.clone(), value.clone())),
        // A system relation has other columns in each version of PostgreSQL.
        None => (to.oid <= crate::BUILT_IN_MAX).then(|| (wanted.clone(), Datum::Null)),
    };
    let (fields, values) = wanted.map(named).collect::<Option<Vec<_>>>()?.into_iter().unzip();
    Some(Record { row_type: Arc::new(RowType { fields }), values })
}

/// A record becomes a row of a composite type field by field.
pub(super) fn cast_record(
    record: &Record,
    from: SqlType,
    to: SqlType,
    explicit: bool,
    settings: &Settings,
) -> SqlResult<Datum> {
    let chosen = if from.oid == oid::RECORD { None } else { named_fields(record, to) };
    let record = chosen.as_ref().unwrap_or(record);

    let Some(row_type) = fields_of(to.oid) else { return Err(SqlError::internal("no row type")) };
    if record.values.len() != row_type.fields.len() {
        let few = record.values.len() < row_type.fields.len();
        return Err(SqlError::new(
            sqlstate::CANNOT_COERCE,
            format!("cannot cast type record to {}", SqlType::new(to.oid)),
        )
        .with_detail(format!("Input has too {} columns.", if few { "few" } else { "many" })));
    }

    // Fields meet by their places. Their names do not matter.
    let values = record
        .fields()
        .zip(&row_type.fields)
        .map(|((from, value), to)| cast(value.clone(), from.ty, to.ty, explicit, settings))
        .collect::<SqlResult<Vec<_>>>()?;
    Ok(Datum::Record(Arc::new(Record { row_type: row_type.clone(), values })))
}
