//! Values for variables that hold rows.

use super::frame::converted;
use crate::routine::language::columns::{self, Columns};
use std::sync::Arc;
use types::{Datum, Record, RowType, Settings, SqlError, SqlResult, SqlType, cast, oid};

/// The columns of a query as a value for a variable that holds rows.
pub(super) fn whole_row(
    ty: SqlType,
    columns: &Columns,
    row: Option<Vec<Datum>>,
    settings: &Settings,
) -> SqlResult<(Datum, SqlType)> {
    let base = types::base_type(ty);

    // A variable of type RECORD takes its fields from the columns.
    let Some(row_type) = types::fields_of(base.oid) else {
        let record = record_of(columns, row);
        return Ok((Datum::Record(Arc::new(record)), SqlType::RECORD));
    };

    // Without a row all fields are NULL.
    let Some(row) = row else {
        return Ok((Datum::Record(Arc::new(nulls(row_type.clone()))), base));
    };

    // Columns go to fields by their places. Fields without a column are NULL.
    let mut values = row.into_iter().zip(columns.iter());
    let fields = row_type.fields.iter().map(|field| match values.next() {
        Some((value, (_, from))) => converted(value, *from, field.ty, settings),
        None => Ok(Datum::Null),
    });
    let values = fields.collect::<Result<Vec<_>, _>>()?;
    Ok((Datum::Record(Arc::new(Record { row_type: row_type.clone(), values })), base))
}

/// A record with the columns as its fields.
fn record_of(columns: &Columns, row: Option<Vec<Datum>>) -> Record {
    let row_type = columns.row_type();
    match row {
        Some(values) => Record { row_type, values },
        None => nulls(row_type),
    }
}

pub(super) fn nulls(row_type: Arc<RowType>) -> Record {
    Record { values: vec![Datum::Null; row_type.fields.len()], row_type }
}

/// A value for a variable that holds rows.
pub(super) fn row_value(
    value: Datum,
    from: SqlType,
    to: SqlType,
    settings: &Settings,
) -> SqlResult<Datum> {
    let Datum::Record(record) = value else {
        if matches!(value, Datum::Null) {
            // The domain may refuse NULL.
            return match types::domain_of(to.oid) {
                Some(_) => cast::cast(value, types::base_type(to), to, false, settings),
                None => Ok(Datum::Null),
            };
        }
        if to.oid == oid::RECORD {
            let message = "input of anonymous composite types is not implemented";
            return Err(SqlError::not_supported(message));
        }
        return cast::cast(value, from, to, false, settings);
    };

    // A RECORD takes any row as it is.
    if to.oid == oid::RECORD || to.oid == from.oid {
        return Ok(Datum::Record(record));
    }

    // Another row type takes the values by their places.
    let columns = columns::of_row(&record.row_type);
    let values = Some(record.values.clone());
    let (value, base) = whole_row(types::base_type(to), &columns, values, settings)?;
    match types::domain_of(to.oid) {
        Some(_) => cast::cast(value, base, to, false, settings),
        None => Ok(value),
    }
}
