//! Columns by their names and types, and the other forms that they come in.

use crate::common::sink::Field;
use types::{RowType, SqlType};

/// Names and types.
pub(super) type Columns = Vec<(String, SqlType)>;

/// The columns of a result.
pub(super) fn of_fields(fields: &[Field]) -> Columns {
    fields.iter().map(|field| (field.name.clone(), field.ty)).collect()
}

/// The fields of a record as columns.
pub(super) fn of_row(row_type: &RowType) -> Columns {
    row_type.fields.iter().map(|field| (field.name.to_string(), field.ty)).collect()
}

/// The type of records that have these columns as their fields.
pub(super) fn row_type(columns: &[(String, SqlType)]) -> RowType {
    let field =
        |(name, ty): &(String, SqlType)| types::Field { name: name.as_str().into(), ty: *ty };
    RowType { fields: columns.iter().map(field).collect() }
}
