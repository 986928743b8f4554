//! Values that the functions about objects are called with, and what they answer.

use catalog::Oid;
use types::Datum;

pub(in crate::views) fn oid_of(value: Option<&Datum>) -> Oid {
    match value {
        Some(Datum::Oid(oid)) => *oid,
        Some(Datum::Int4(n)) => *n as Oid,
        Some(Datum::Int8(n)) => *n as Oid,
        _ => 0,
    }
}

pub(in crate::views) fn is_set(value: Option<&Datum>) -> bool {
    matches!(value, Some(Datum::Bool(true)))
}

pub(in crate::views) fn int_of(value: Option<&Datum>) -> Option<i64> {
    match value? {
        Datum::Int2(n) => Some(i64::from(*n)),
        Datum::Int4(n) => Some(i64::from(*n)),
        Datum::Int8(n) => Some(*n),
        _ => None,
    }
}

pub(in crate::views) fn text_of(value: Option<&Datum>) -> &str {
    value.and_then(as_text).unwrap_or_default()
}

/// `None` for NULL and for values of other types.
pub(in crate::views) fn as_text(value: &Datum) -> Option<&str> {
    match value {
        Datum::Text(text) => Some(text),
        _ => None,
    }
}

pub(in crate::views) fn property(value: Option<bool>) -> Datum {
    value.map_or(Datum::Null, Datum::Bool)
}
