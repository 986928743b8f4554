//! Small questions about values and rows that several parts of the session ask.

use std::sync::Arc;
use types::{Array, ArrayDimension, Datum, Oid, SqlType};

/// The first value of the first row; NULL without one.
pub(crate) fn first_value(rows: impl IntoIterator<Item = Vec<Datum>>) -> Datum {
    rows.into_iter().next().and_then(|row| row.into_iter().next()).unwrap_or(Datum::Null)
}

pub(crate) fn has_null(values: &[Datum]) -> bool {
    values.iter().any(|value| matches!(value, Datum::Null))
}

/// True when values of one type are values of the other as they are.
pub(crate) fn needs_no_cast(from: SqlType, to: SqlType) -> bool {
    // A `varchar(5)` is no `varchar(3)`, so the lengths are compared, too.
    from.oid == to.oid && (to.typmod < 0 || from.typmod == to.typmod)
}

/// A value of `int2vector` or `oidvector`: their subscripts start at 0.
pub fn vector(element: Oid, values: Vec<Datum>) -> Datum {
    let dimension = ArrayDimension { length: values.len() as i32, lower_bound: 0 };
    Datum::Array(Arc::new(Array { element_oid: element, dimensions: vec![dimension], values }))
}
