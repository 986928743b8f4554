//! Values as tag and payload.

use super::nested::{
    put_array, put_composite, put_range, put_record, take_composite, take_datum_array, take_range,
    take_record,
};
use super::varint::{put_framed, put_varint, take, take_array, take_sized, take_varint};
use crate::registry::composite_of;
use crate::{Datum, Interval, Jsonb, Numeric};
use bytes::Bytes;
use primitives::codec::CodecError;
use std::sync::Arc;
use tag::*;

/// What a payload is. Numbers on disk: never reused. The high three bits say how many bytes the
/// payload takes, so that a reader gets past kinds of values that it does not know.
pub(super) mod tag {
    pub(in crate::tuple) const NULL: u8 = 0x00;

    pub(in crate::tuple) const BOOL: u8 = 0x20;
    pub(in crate::tuple) const CHAR: u8 = 0x21;
    /// Its payload is 1 for `-infinity`. Since cluster version 7.
    pub(in crate::tuple) const INFINITE_INTERVAL: u8 = 0x22;

    pub(in crate::tuple) const INT2: u8 = 0x40;

    pub(in crate::tuple) const INT4: u8 = 0x60;
    pub(in crate::tuple) const DATE: u8 = 0x61;
    pub(in crate::tuple) const OID: u8 = 0x62;
    pub(in crate::tuple) const FLOAT4: u8 = 0x63;

    pub(in crate::tuple) const INT8: u8 = 0x80;
    pub(in crate::tuple) const FLOAT8: u8 = 0x81;
    pub(in crate::tuple) const TIME: u8 = 0x82;
    pub(in crate::tuple) const TIMESTAMP: u8 = 0x83;
    pub(in crate::tuple) const TIMESTAMPTZ: u8 = 0x84;

    /// A numeric whose coefficient fits 64 bits, which is nearly every one.
    pub(in crate::tuple) const DECIMAL: u8 = 0xa0;

    pub(in crate::tuple) const UUID: u8 = 0xc0;
    pub(in crate::tuple) const INTERVAL: u8 = 0xc1;

    pub(in crate::tuple) const TEXT: u8 = 0xe0;
    pub(in crate::tuple) const BYTEA: u8 = 0xe1;
    pub(in crate::tuple) const NUMERIC: u8 = 0xe2;
    pub(in crate::tuple) const JSONB: u8 = 0xe3;
    pub(in crate::tuple) const ARRAY: u8 = 0xe4;
    pub(in crate::tuple) const RECORD: u8 = 0xe5;
    pub(in crate::tuple) const RANGE: u8 = 0xe6;
    pub(in crate::tuple) const COMPOSITE: u8 = 0xe7;
    /// Stands for a value that is stored out of line. Since cluster version 8.
    pub(in crate::tuple) const REFERENCE: u8 = 0xe8;

    /// In the shape of a row: no column, but a number of ids that the row has no column for.
    pub(in crate::tuple) const SKIP: u8 = 0xff;
}

/// Bytes of a payload by the high bits of its tag; the last group is of those whose values have a
/// length of their own.
pub(super) const WIDTHS: [u8; 8] = [0, 1, 2, 4, 8, 9, 16, 0];

/// True when every value of this kind has a length of its own.
#[inline]
pub(super) const fn is_variable(tag: u8) -> bool {
    tag >> 5 == 7
}

/// Bytes of a payload that is not variable.
#[inline]
pub(super) const fn width(tag: u8) -> usize {
    WIDTHS[(tag >> 5) as usize] as usize
}

pub(super) fn tag_of(value: &Datum) -> u8 {
    match value {
        Datum::Null => NULL,
        Datum::Bool(_) => BOOL,
        Datum::Int2(_) => INT2,
        Datum::Int4(_) => INT4,
        Datum::Int8(_) => INT8,
        Datum::Float4(_) => FLOAT4,
        Datum::Float8(_) => FLOAT8,
        // Most numbers fit 64 bits. They get a form of fixed length.
        Datum::Numeric(value) if short_decimal(value).is_some() => DECIMAL,
        Datum::Numeric(_) => NUMERIC,
        Datum::Text(_) => TEXT,
        Datum::Bytea(_) => BYTEA,
        Datum::Date(_) => DATE,
        Datum::Time(_) => TIME,
        Datum::Timestamp(_) => TIMESTAMP,
        Datum::Timestamptz(_) => TIMESTAMPTZ,
        Datum::Interval(value) if value.is_infinite() => INFINITE_INTERVAL,
        Datum::Interval(_) => INTERVAL,
        Datum::Uuid(_) => UUID,
        Datum::Jsonb(_) => JSONB,
        Datum::Oid(_) => OID,
        Datum::Char(_) => CHAR,
        Datum::Array(_) => ARRAY,
        Datum::Range(_) => RANGE,
        // A declared row type is stored by its number. Any other one is stored with the value.
        Datum::Record(record) if composite_of(&record.row_type).is_some() => COMPOSITE,
        Datum::Record(_) => RECORD,
    }
}

/// Coefficient and scale of a numeric that fits a [`DECIMAL`].
fn short_decimal(value: &Numeric) -> Option<(i64, u8)> {
    let (coefficient, scale) = value.small_parts()?;
    Some((i64::try_from(coefficient).ok()?, u8::try_from(scale).ok()?))
}

/// A value by itself: an array's element, a record's field, an aggregate's state. It is the tag, the
/// length of the payload if the tag does not tell it, and the payload.
pub fn put_value(out: &mut Vec<u8>, value: &Datum) {
    let tag = tag_of(value);
    out.push(tag);
    if is_variable(tag) {
        put_framed(out, |out| put_payload(out, value));
    } else {
        put_payload(out, value);
    }
}

/// Reads what [`put_value`] wrote and moves the slice behind it.
pub fn take_value(rest: &mut &[u8]) -> Result<Datum, CodecError> {
    take_nested(rest, 0)
}

/// Deepest nesting of arrays and records that is read back.
pub const DEPTH_MAX: u32 = 256;

/// False for a value that nests too deep to be read back.
pub fn is_readable(value: &Datum) -> bool {
    fn fits(value: &Datum, levels: u32) -> bool {
        let part_fits = |part: &Datum| levels > 0 && fits(part, levels - 1);
        match value {
            Datum::Array(array) => array.values.iter().all(part_fits),
            Datum::Record(record) => record.values.iter().all(part_fits),
            Datum::Range(range) => range
                .bounds
                .iter()
                .all(|(low, high)| part_fits(&low.value) && part_fits(&high.value)),
            _ => true,
        }
    }
    fits(value, DEPTH_MAX)
}

pub(super) fn take_nested(rest: &mut &[u8], depth: u32) -> Result<Datum, CodecError> {
    if depth > DEPTH_MAX {
        return Err(CodecError("row: nested too deep"));
    }

    let tag = take(rest, 1)?[0];
    let payload = if is_variable(tag) { take_sized(rest)? } else { take(rest, width(tag))? };
    read_payload(tag, payload, depth)
}

pub(super) const NOT_UTF8: CodecError = CodecError("row text: not UTF-8");

/// Appends a value without tag and length.
pub(super) fn put_payload(out: &mut Vec<u8>, value: &Datum) {
    match value {
        Datum::Null => {}
        Datum::Bool(value) => out.push(u8::from(*value)),
        Datum::Char(value) => out.push(*value),
        // Rows are not sorted by their bytes, so numbers have the byte order of the processor.
        Datum::Int2(value) => out.extend_from_slice(&value.to_le_bytes()),
        Datum::Int4(value) | Datum::Date(value) => out.extend_from_slice(&value.to_le_bytes()),
        Datum::Oid(value) => out.extend_from_slice(&value.to_le_bytes()),
        Datum::Int8(value)
        | Datum::Time(value)
        | Datum::Timestamp(value)
        | Datum::Timestamptz(value) => out.extend_from_slice(&value.to_le_bytes()),
        Datum::Float4(value) => out.extend_from_slice(&value.to_le_bytes()),
        Datum::Float8(value) => out.extend_from_slice(&value.to_le_bytes()),
        Datum::Numeric(value) => match short_decimal(value) {
            Some((coefficient, scale)) => {
                out.extend_from_slice(&coefficient.to_le_bytes());
                out.push(scale);
            }
            None => put_numeric(out, value),
        },
        Datum::Interval(value) if value.is_infinite() => out.push(u8::from(value.is_negative())),
        Datum::Interval(value) => {
            out.extend_from_slice(&value.micros.to_le_bytes());
            out.extend_from_slice(&value.days.to_le_bytes());
            out.extend_from_slice(&value.months.to_le_bytes());
        }
        Datum::Uuid(value) => out.extend_from_slice(value),
        Datum::Text(value) => out.extend_from_slice(value.as_bytes()),
        Datum::Bytea(value) => out.extend_from_slice(value),
        Datum::Jsonb(value) => out.extend_from_slice(value.stored()),
        Datum::Array(value) => put_array(out, value),
        Datum::Range(range) => put_range(out, range),
        // The fields of a declared type are stored by their numbers, because the type may change
        // later.
        Datum::Record(record) => match composite_of(&record.row_type) {
            Some((type_oid, composite)) => put_composite(out, type_oid, &composite, record),
            None => put_record(out, record),
        },
    }
}

/// Reads a whole payload.
pub(super) fn read_payload(tag: u8, payload: &[u8], depth: u32) -> Result<Datum, CodecError> {
    let rest = &mut &payload[..];
    let value = match tag {
        NULL => Datum::Null,
        BOOL => Datum::Bool(take(rest, 1)?[0] != 0),
        CHAR => Datum::Char(take(rest, 1)?[0]),
        INT2 => Datum::Int2(i16::from_le_bytes(take_array(rest)?)),
        INT4 => Datum::Int4(i32::from_le_bytes(take_array(rest)?)),
        DATE => Datum::Date(i32::from_le_bytes(take_array(rest)?)),
        OID => Datum::Oid(u32::from_le_bytes(take_array(rest)?)),
        FLOAT4 => Datum::Float4(f32::from_le_bytes(take_array(rest)?)),
        INT8 => Datum::Int8(i64::from_le_bytes(take_array(rest)?)),
        FLOAT8 => Datum::Float8(f64::from_le_bytes(take_array(rest)?)),
        TIME => Datum::Time(i64::from_le_bytes(take_array(rest)?)),
        TIMESTAMP => Datum::Timestamp(i64::from_le_bytes(take_array(rest)?)),
        TIMESTAMPTZ => Datum::Timestamptz(i64::from_le_bytes(take_array(rest)?)),
        // A number whose coefficient fits 64 bits.
        DECIMAL => {
            let coefficient = i64::from_le_bytes(take_array(rest)?);
            let scale = u16::from(take(rest, 1)?[0]);
            Datum::Numeric(Arc::new(Numeric::from_parts(i128::from(coefficient), scale)))
        }
        UUID => Datum::Uuid(take_array(rest)?),
        INTERVAL => {
            let (micros, days) =
                (i64::from_le_bytes(take_array(rest)?), i32::from_le_bytes(take_array(rest)?));
            Datum::Interval(Interval::new(i32::from_le_bytes(take_array(rest)?), days, micros))
        }
        INFINITE_INTERVAL => Datum::Interval(Interval::infinity(take(rest, 1)?[0] != 0)),
        // Text and bytes take the whole payload, so nothing can be left over.
        TEXT => {
            let text = std::str::from_utf8(payload);
            return Ok(Datum::Text(text.map_err(|_| NOT_UTF8)?.into()));
        }
        BYTEA => return Ok(Datum::Bytea(Bytes::copy_from_slice(payload))),
        NUMERIC => return Ok(Datum::Numeric(Arc::new(read_numeric(payload)?))),
        JSONB => return Ok(Datum::Jsonb(Jsonb::from_stored(payload)?)),
        ARRAY => Datum::Array(Arc::new(take_datum_array(rest, depth)?)),
        RANGE => Datum::Range(Arc::new(take_range(rest, depth)?)),
        COMPOSITE => Datum::Record(Arc::new(take_composite(rest, depth)?)),
        RECORD => Datum::Record(Arc::new(take_record(rest, depth)?)),
        REFERENCE => return Err(primitives::references::UNRESOLVED),
        _ => return Err(CodecError("row column tag")),
    };

    // Bytes that are left mean that the row is damaged.
    if rest.is_empty() { Ok(value) } else { Err(CodecError("row value: its length")) }
}

pub(crate) fn put_numeric(out: &mut Vec<u8>, value: &Numeric) {
    match value {
        Numeric::NaN => out.push(1),
        Numeric::Infinity => out.push(2),
        Numeric::NegInfinity => out.push(3),
        Numeric::Finite(decimal) => {
            out.push(0);
            put_varint(out, value.scale() as u64);
            decimal.put_mantissa(out);
        }
    }
}

#[inline]
pub(crate) fn read_numeric(mut payload: &[u8]) -> Result<Numeric, CodecError> {
    Ok(match take(&mut payload, 1)?[0] {
        0 => {
            let scale = take_varint(&mut payload)?;
            let scale = u16::try_from(scale).map_err(|_| CodecError("row numeric scale"))?;
            Numeric::Finite(crate::numeric::Decimal::from_tuple(scale, payload))
        }
        1 => Numeric::NaN,
        2 => Numeric::Infinity,
        3 => Numeric::NegInfinity,
        _ => return Err(CodecError("row numeric class")),
    })
}
