//! Small questions about values, which many operators ask.

use std::sync::Arc;
use types::{Array, Datum, Oid, oid};

/// Whether one of the values is NULL.
#[inline]
pub(super) fn has_null(values: &[Datum]) -> bool {
    values.iter().any(|value| matches!(value, Datum::Null))
}

/// True for integers of all widths.
pub(super) fn is_integer(ty: Oid) -> bool {
    matches!(ty, oid::INT2 | oid::INT4 | oid::INT8)
}

/// An integer of any width as a wide one; `None` for other values.
#[inline]
pub(super) fn integer(value: &Datum) -> Option<i64> {
    match value {
        Datum::Int2(n) => Some(i64::from(*n)),
        Datum::Int4(n) => Some(i64::from(*n)),
        Datum::Int8(n) => Some(*n),
        _ => None,
    }
}

/// An array of one dimension.
pub(super) fn flat_array(element: Oid, values: Vec<Datum>) -> Datum {
    Datum::Array(Arc::new(Array::one_dimensional(element, values)))
}
