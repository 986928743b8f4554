//! PostgreSQL 18's casts between integers and `bytea`. They are not in the table of casts, since users may have their own.

use crate::oid::{BYTEA, INT2, INT4, INT8, Oid};
use crate::{Datum, SqlError, SqlResult, SqlType, element_of, plain_type, sql_name};

/// True for these casts, also between arrays or domains.
pub fn has_integer_bytes(from: SqlType, to: SqlType) -> bool {
    let (from, to) = (plain_type(from).oid, plain_type(to).oid);
    match element_of(from).zip(element_of(to)) {
        Some((from, to)) => has_integer_bytes(SqlType::new(from), SqlType::new(to)),
        None => is_integer_bytes(from, to),
    }
}

pub fn is_integer_bytes(from: Oid, to: Oid) -> bool {
    matches!((from, to), (INT2 | INT4 | INT8, BYTEA) | (BYTEA, INT2 | INT4 | INT8))
}

/// The most significant byte comes first.
pub(super) fn convert(value: &Datum, to: Oid) -> SqlResult<Datum> {
    let bytea = |bytes: &[u8]| Datum::Bytea(bytes.to_vec().into());
    let number = |bytes: &[u8]| bytes.iter().fold(0u64, |all, byte| (all << 8) | u64::from(*byte));
    Ok(match (value, to) {
        (Datum::Int2(value), _) => bytea(&value.to_be_bytes()),
        (Datum::Int4(value), _) => bytea(&value.to_be_bytes()),
        (Datum::Int8(value), _) => bytea(&value.to_be_bytes()),
        (Datum::Bytea(bytes), INT2) if bytes.len() <= 2 => Datum::Int2(number(bytes) as i16),
        (Datum::Bytea(bytes), INT4) if bytes.len() <= 4 => Datum::Int4(number(bytes) as i32),
        (Datum::Bytea(bytes), INT8) if bytes.len() <= 8 => Datum::Int8(number(bytes) as i64),
        _ => return Err(SqlError::out_of_range(&sql_name(to))),
    })
}
