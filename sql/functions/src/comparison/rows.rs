//! Compares records: by their fields, or by their bytes in memory.

use super::Comparator;
use crate::EvalContext;
use crate::native::mismatch;
use std::cmp::Ordering;
use types::{Datum, Oid, SqlError, SqlResult, SqlType, compare, sqlstate};

/// Records: their fields must be of the same types.
pub(super) struct Rows;

impl Comparator for Rows {
    fn cmp(a: &Datum, b: &Datum, _: &EvalContext<'_>) -> SqlResult<Ordering> {
        compare_fields(a, b, compare::cmp_as)
    }
}

/// Records byte by byte: whatever looks different is different.
pub(super) struct Images;

impl Comparator for Images {
    fn cmp(a: &Datum, b: &Datum, _: &EvalContext<'_>) -> SqlResult<Ordering> {
        compare_fields(a, b, |_, x, y| image(x).cmp(&image(y)))
    }
}

/// Compares two records column by column. `compare` is given the columns' type.
fn compare_fields(
    a: &Datum,
    b: &Datum,
    compare: impl Fn(Oid, &Datum, &Datum) -> Ordering,
) -> SqlResult<Ordering> {
    let (Datum::Record(a), Datum::Record(b)) = (a, b) else {
        return Err(mismatch("record", a));
    };
    let problem = |message| Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message));

    // Types are checked column by column, so a difference in front of a wrong type still decides.
    for (at, ((field, x), (other, y))) in a.fields().zip(b.fields()).enumerate() {
        if field.ty.oid != other.ty.oid {
            let (left, right) = (SqlType::new(field.ty.oid), SqlType::new(other.ty.oid));
            return problem(format!(
                "cannot compare dissimilar column types {left} and {right} at record column {}",
                at + 1
            ));
        }
        let order = compare(field.ty.oid, x, y);
        if order.is_ne() {
            return Ok(order);
        }
    }

    // Checked last: PostgreSQL first compares the columns that both have.
    if a.values.len() != b.values.len() {
        let message = "cannot compare record types with different numbers of columns";
        return problem(message.to_owned());
    }
    Ok(Ordering::Equal)
}

/// What a value looks like in memory: a word without sign, or bytes. NULL comes last.
fn image(datum: &Datum) -> (bool, u64, Vec<u8>) {
    let word = match datum {
        Datum::Null => return (true, 0, Vec::new()),
        Datum::Bool(value) => u64::from(*value),
        // The sign becomes the highest bit, so -1 comes behind all numbers from 0 on.
        Datum::Int2(value) => i64::from(*value) as u64,
        Datum::Int4(value) => i64::from(*value) as u64,
        Datum::Int8(value) => *value as u64,
        Datum::Text(text) => return (false, 0, text.as_bytes().to_vec()),
        other => {
            let mut bytes = Vec::new();
            types::tuple::put_value(&mut bytes, other);
            return (false, 0, bytes);
        }
    };
    (false, word, Vec::new())
}
