//! A column may change between `timestamp` and `timestamptz`, or get a wider integer type, while its rows stay. So the
//! reader's type counts, not the tag.

use super::payload::tag::{TIMESTAMP, TIMESTAMPTZ};
use crate::{Datum, SqlType, oid};

/// True if a payload with one tag may be read as one with another.
#[inline]
pub(super) fn reads_as(stored: u8, wanted: u8) -> bool {
    stored == wanted
        || matches!((stored, wanted), (TIMESTAMP, TIMESTAMPTZ) | (TIMESTAMPTZ, TIMESTAMP))
}

/// Makes a decoded value one of its column's type.
pub fn retag(value: &mut Datum, ty: SqlType) {
    *value = match (&*value, ty.oid) {
        (&Datum::Timestamp(micros), oid::TIMESTAMPTZ) => Datum::Timestamptz(micros),
        (&Datum::Timestamptz(micros), oid::TIMESTAMP) => Datum::Timestamp(micros),
        (&Datum::Int2(number), oid::INT4) => Datum::Int4(number.into()),
        (&Datum::Int2(number), oid::INT8) => Datum::Int8(number.into()),
        (&Datum::Int4(number), oid::INT8) => Datum::Int8(number.into()),
        _ => return,
    };
}
