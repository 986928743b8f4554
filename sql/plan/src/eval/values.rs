//! Small questions about values, which many operators ask.

use std::sync::Arc;
use types::{Array, Datum, Oid, SqlType, oid};

/// Whether one of the values is NULL.
#[inline]
pub fn has_null(values: &[Datum]) -> bool {
    values.iter().any(|value| matches!(value, Datum::Null))
}

/// True for integers of all widths.
pub fn is_integer(ty: Oid) -> bool {
    matches!(ty, oid::INT2 | oid::INT4 | oid::INT8)
}

/// An integer of any width as a wide one; `None` for other values.
#[inline]
pub fn integer(value: &Datum) -> Option<i64> {
    match value {
        Datum::Int2(n) => Some(i64::from(*n)),
        Datum::Int4(n) => Some(i64::from(*n)),
        Datum::Int8(n) => Some(*n),
        _ => None,
    }
}

/// An array of one dimension.
pub fn flat_array(element: Oid, values: Vec<Datum>) -> Datum {
    Datum::Array(Arc::new(Array::one_dimensional(element, values)))
}

/// A value as the column's type; `None` when the column cannot hold it (then nothing equals it).
pub fn as_key_value(value: &Datum, ty: SqlType) -> Option<Datum> {
    // `a = NULL` is never true.
    if matches!(value, Datum::Null) {
        return None;
    }
    let Some(wide) = integer(value) else {
        return match value {
            Datum::Float4(value) if types::base_oid(ty.oid) == oid::FLOAT8 => {
                Some(Datum::Float8(f64::from(*value)))
            }
            Datum::Float8(value) if types::base_oid(ty.oid) == oid::FLOAT4 => {
                let narrow = *value as f32;
                (f64::from(narrow) == *value || value.is_nan()).then_some(Datum::Float4(narrow))
            }
            _ => Some(value.clone()),
        };
    };

    match types::base_oid(ty.oid) {
        // No smallint equals 100000, so there is no key to look for.
        oid::INT2 => i16::try_from(wide).ok().map(Datum::Int2),
        oid::INT4 => i32::try_from(wide).ok().map(Datum::Int4),
        oid::INT8 => Some(Datum::Int8(wide)),
        _ => Some(value.clone()),
    }
}
