//! Rust types that stand for SQL types in the code of functions.

use super::text::too_long;
use bytes::Bytes;
use std::sync::Arc;
use types::jsonb::{Node, Writer};
use types::text::BYTES_MAX;
use types::{Array, Datum, Interval, Jsonb, Numeric, Oid, Record, SqlError, SqlResult};

/// A plain value in a datum and back.
pub(super) trait Native: Sized {
    fn get(datum: &Datum) -> SqlResult<Self>;
    fn put(self) -> Datum;
}

/// The caller gave an argument of a type that the signature does not have.
#[cold]
pub(super) fn mismatch(wanted: &str, found: &Datum) -> SqlError {
    SqlError::internal(format!(
        "function expected {wanted}, got a value of type {}",
        types::format_type(types::compare::natural_oid(found), -1)
    ))
}

macro_rules! native {
    ($($type:ty = $variant:ident),* $(,)?) => {
        $(impl Native for $type {
            #[inline]
            fn get(datum: &Datum) -> SqlResult<Self> {
                match datum {
                    Datum::$variant(value) => Ok(value.clone()),
                    other => Err(mismatch(stringify!($variant), other)),
                }
            }
            fn put(self) -> Datum {
                Datum::$variant(self)
            }
        })*
    };
}

native! {
    bool = Bool,
    i16 = Int2,
    i32 = Int4,
    i64 = Int8,
    f32 = Float4,
    f64 = Float8,
    Arc<Numeric> = Numeric,
    Arc<str> = Text,
    Bytes = Bytea,
    Interval = Interval,
    Arc<Array> = Array,
    [u8; 16] = Uuid,
}

/// The text of a text argument.
#[inline]
pub(super) fn text_of(datum: &Datum) -> SqlResult<&str> {
    match datum {
        Datum::Text(text) => Ok(text),
        other => Err(mismatch("text", other)),
    }
}

/// The text of a text argument that may be NULL.
pub(super) fn optional_text(datum: &Datum) -> SqlResult<Option<&str>> {
    if matches!(datum, Datum::Null) { Ok(None) } else { text_of(datum).map(Some) }
}

/// The texts of an array, `None` for those that are NULL.
pub(super) fn texts(datum: &Datum) -> SqlResult<Vec<Option<&str>>> {
    array_of(datum)?.values.iter().map(optional_text).collect()
}

/// The texts of an array without its NULLs.
pub(super) fn present_texts(datum: &Datum) -> SqlResult<Vec<&str>> {
    let present = array_of(datum)?.values.iter().filter(|value| !matches!(value, Datum::Null));
    present.map(text_of).collect()
}

/// The numeric of a numeric argument.
#[inline]
pub(super) fn numeric_of(datum: &Datum) -> SqlResult<&Numeric> {
    match datum {
        Datum::Numeric(value) => Ok(value),
        other => Err(mismatch("numeric", other)),
    }
}

/// The bytes of a bytea argument.
#[inline]
pub(super) fn bytes_of(datum: &Datum) -> SqlResult<&Bytes> {
    match datum {
        Datum::Bytea(value) => Ok(value),
        other => Err(mismatch("bytea", other)),
    }
}

/// The value of a jsonb argument.
#[inline]
pub(super) fn jsonb_of(datum: &Datum) -> SqlResult<Node<'_>> {
    match datum {
        Datum::Jsonb(value) => Ok(value.root()),
        other => Err(mismatch("jsonb", other)),
    }
}

/// The array of an array argument.
#[inline]
pub(super) fn array_of(datum: &Datum) -> SqlResult<&Array> {
    match datum {
        Datum::Array(value) => Ok(value),
        other => Err(mismatch("array", other)),
    }
}

/// Any integer type.
#[inline]
pub(super) fn integer_of(datum: &Datum) -> SqlResult<i64> {
    match datum {
        Datum::Int2(value) => Ok(i64::from(*value)),
        Datum::Int4(value) => Ok(i64::from(*value)),
        Datum::Int8(value) => Ok(*value),
        other => Err(mismatch("integer", other)),
    }
}

/// Either float type.
pub(super) fn float_of(datum: &Datum) -> SqlResult<f64> {
    match datum {
        Datum::Float4(value) => Ok(f64::from(*value)),
        Datum::Float8(value) => Ok(*value),
        other => Err(mismatch("float", other)),
    }
}

/// Whether one of the values is NULL.
pub(super) fn has_null(values: &[Datum]) -> bool {
    values.iter().any(|value| matches!(value, Datum::Null))
}

/// An int4 argument.
#[inline]
pub(super) fn int4_of(datum: &Datum) -> SqlResult<i32> {
    i32::get(datum)
}

/// A text result.
pub(super) fn text(value: impl AsRef<str> + Into<Arc<str>>) -> SqlResult<Datum> {
    if value.as_ref().len() > BYTES_MAX {
        return Err(too_long());
    }
    types::memory::need(value.as_ref().len())?;
    Ok(Datum::Text(value.into()))
}

/// A numeric result.
pub(super) fn numeric(value: Numeric) -> SqlResult<Datum> {
    Ok(Datum::Numeric(Arc::new(value)))
}

/// An array of one dimension, with subscripts from 1.
pub(super) fn plain_array(element_oid: Oid, values: Vec<Datum>) -> Datum {
    Datum::Array(Arc::new(Array::one_dimensional(element_oid, values)))
}

/// A record whose fields are all NULL; `None` for a type that has no fields.
pub(super) fn record_of_nulls(type_oid: Oid) -> Option<Arc<Record>> {
    let row_type = types::fields_of(type_oid)?;
    let values = vec![Datum::Null; row_type.fields.len()];
    Some(Arc::new(Record { row_type: row_type.clone(), values }))
}

/// A jsonb result: the value that `write` appends.
pub(super) fn jsonb(write: impl FnOnce(&mut Writer) -> SqlResult<()>) -> SqlResult<Datum> {
    Jsonb::build(write).map(Datum::Jsonb)
}
