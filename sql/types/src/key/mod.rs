//! The key form of values: comparing the bytes compares the values, equal values have equal bytes,
//! and no form is a prefix of another one.
//!
//! Equal values share their bytes, so some of them look different when they are read back: `1.50`
//! becomes `1.5`, an interval of 24 hours becomes a day, and `-0` becomes `0`. [`is_lossy`] tells
//! for which types this can happen. A caller that needs such a value as it was written must read it
//! from the row.

mod decode;

pub use decode::read;

use crate::collation::{self, Rules};
use crate::oid::{self, Oid};
use crate::{Array, Datum, Direction, Range, Record, SqlType, compare, jsonb, numeric};
use primitives::codec::{put_bytes, put_f64, put_i16, put_i32, put_i64, put_null, put_present};

/// Markers within arrays and records. The end is lower than all elements, and NULL is higher.
const END: u8 = 0x00;
const ELEMENT: u8 = 0x01;
const NULL_ELEMENT: u8 = 0x02;

/// Markers of the bounds of ranges.
const LOWEST: u8 = 0x00;
const BOUNDED: u8 = 0x01;
const HIGHEST: u8 = 0x02;

/// True if a value that is read back from a key may look different from the one that was written.
pub fn is_lossy(type_oid: Oid) -> bool {
    let type_oid = crate::base_oid(type_oid);
    if matches!(type_oid, oid::OIDVECTOR | oid::OIDVECTOR_ARRAY) {
        return true;
    }

    // An array, a range or a multirange is lossy if its elements are.
    let scalar = crate::element_of(type_oid).map_or(type_oid, crate::base_oid);
    let scalar = crate::range_of(scalar).unwrap_or(scalar);
    let scalar = crate::subtype_of(scalar).unwrap_or(scalar);
    // The key of a record does not say of which types its fields are.
    crate::fields_of(scalar).is_some()
        || matches!(
            scalar,
            oid::NUMERIC
                | oid::INTERVAL
                | oid::FLOAT4
                | oid::FLOAT8
                | oid::JSONB
                | oid::RECORD
                | oid::BPCHAR
                | oid::CITEXT
                | oid::UNICODE_CITEXT
                | oid::VECTOR
                | oid::HALFVEC
                | oid::CUBE
        )
}

/// True for `xid8`, whose keys are those of signed numbers: the upper half of its values comes first.
#[inline]
pub fn is_wrapped(ty: SqlType) -> bool {
    crate::base_oid(ty.oid) == oid::XID8
}

/// Appends a column of a key.
pub fn put(value: &Datum, ty: SqlType, direction: Direction, out: &mut Vec<u8>) {
    if matches!(value, Datum::Null) {
        put_null(out, direction);
    } else if let Some(rules) = Rules::of(ty.oid) {
        put_present(out, direction, |out| put_collated(value, rules, out));
    } else {
        put_present(out, direction, |out| put_value(value, crate::base_oid(ty.oid), out));
    }
}

fn put_value(value: &Datum, type_oid: Oid, out: &mut Vec<u8>) {
    match value {
        Datum::Null => {}
        Datum::Bool(value) => out.push(u8::from(*value)),
        Datum::Int2(value) => put_i16(out, *value),
        Datum::Int4(value) | Datum::Date(value) => put_i32(out, *value),
        Datum::Int8(value)
        | Datum::Time(value)
        | Datum::Timestamp(value)
        | Datum::Timestamptz(value) => put_i64(out, *value),
        Datum::Float4(value) => put_f64(out, f64::from(*value)),
        Datum::Float8(value) => put_f64(out, *value),
        Datum::Numeric(value) => numeric::put_key(value, out),
        // Padding does not count in comparisons, so the key has none.
        Datum::Text(value) if type_oid == oid::BPCHAR => {
            put_bytes(out, compare::trim_pad(value).as_bytes());
        }
        // Neither does case in `citext`.
        Datum::Text(value) if type_oid == oid::CITEXT => {
            put_bytes(out, value.to_ascii_lowercase().as_bytes());
        }
        Datum::Text(value) if type_oid == oid::UNICODE_CITEXT => {
            put_bytes(out, collation::simple_lowercase(value).as_bytes());
        }
        Datum::Text(path) if type_oid == oid::LTREE => {
            put_bytes(out, &crate::extension::ltree::key_bytes(path).collect::<Vec<_>>());
        }
        Datum::Text(value) => put_bytes(out, value.as_bytes()),
        Datum::Bytea(value)
            if let Some(numbers) = crate::extension::numbers_of(value, type_oid) =>
        {
            numbers
                .into_iter()
                .for_each(|number| put_element(&Datum::Float8(number), oid::FLOAT8, out));
            out.push(END);
        }
        Datum::Bytea(value) => put_bytes(out, value),
        // By its length: one month equals 30 days.
        Datum::Interval(value) => put_i128(out, value.span_micros()),
        Datum::Uuid(value) => out.extend_from_slice(value),
        Datum::Jsonb(value) => jsonb::put_key(value.root(), true, out),
        Datum::Oid(value) => out.extend_from_slice(&value.to_be_bytes()),
        Datum::Char(value) => out.push(*value),
        // A vector that was cast from an array keeps its bounds, but they do not count.
        Datum::Array(value) if type_oid == oid::OIDVECTOR => {
            let mut vector = Array::clone(value);
            vector.dimensions.iter_mut().for_each(|dimension| dimension.lower_bound = 0);
            put_array(&vector, type_oid, out);
        }
        Datum::Array(value) => put_array(value, type_oid, out),
        Datum::Range(range) => put_range(range, out),
        Datum::Record(record) => put_record(record, out),
    }
}

/// A text, or the texts within a value, by the rules of a locale.
fn put_collated(value: &Datum, rules: Rules, out: &mut Vec<u8>) {
    let mut part = |value: &Datum, type_oid: Oid| {
        let has_texts = crate::is_row_type(crate::element_of(type_oid).unwrap_or(type_oid))
            || crate::type_by_oid(type_oid)
                .is_some_and(|info| info.collation == collation::DEFAULT);
        match value {
            Datum::Jsonb(_) if rules.is_deterministic() => {
                out.push(ELEMENT);
                put_collated(value, rules, out);
            }
            Datum::Text(_) | Datum::Array(_) | Datum::Record(_) if has_texts => {
                out.push(ELEMENT);
                put_collated(value, rules.for_type(type_oid), out);
            }
            _ => put_element(value, type_oid, out),
        }
    };

    match value {
        Datum::Text(text) => rules.put_key(text, out),
        Datum::Jsonb(value) => {
            jsonb::put_key_by(value.root(), true, &|text, out| rules.put_key(text, out), out)
        }
        Datum::Array(array) => {
            let element = crate::base_oid(array.element_oid);
            let element = if element == oid::NAME { oid::TEXT } else { element };
            array.values.iter().for_each(|value| part(value, element));
            put_dimensions(array, out);
        }
        Datum::Record(record) => {
            record.fields().for_each(|(field, value)| part(value, crate::base_oid(field.ty.oid)));
            out.push(END);
        }
        other => put_value(other, oid::UNKNOWN, out),
    }
}

fn put_i128(out: &mut Vec<u8>, value: i128) {
    // With the highest bit inverted, negative numbers are lower than positive ones.
    out.extend_from_slice(&((value as u128) ^ (1 << 127)).to_be_bytes());
}

fn put_array(array: &Array, type_oid: Oid, out: &mut Vec<u8>) {
    let element = crate::base_oid(crate::element_of(type_oid).unwrap_or(array.element_oid));
    for value in &array.values {
        put_element(value, element, out);
    }

    put_dimensions(array, out);
}

/// The dimensions decide only between arrays with equal elements.
fn put_dimensions(array: &Array, out: &mut Vec<u8>) {
    out.push(END);
    out.push(array.dimensions.len() as u8);
    array.dimensions.iter().for_each(|dimension| put_i32(out, dimension.length));
    array.dimensions.iter().for_each(|dimension| put_i32(out, dimension.lower_bound));
}

/// The empty range is lower than all others. A missing lower bound is lower than all bounds, and a
/// missing upper one is higher.
fn put_range(range: &Range, out: &mut Vec<u8>) {
    let Some((lower, upper)) = &range.bounds else { return out.push(END) };

    out.push(ELEMENT);
    let subtype = crate::subtype_of(range.type_oid).unwrap_or(oid::TEXT);

    for (bound, infinite) in [(lower, LOWEST), (upper, HIGHEST)] {
        if bound.is_infinite() {
            out.push(infinite);
            continue;
        }

        out.push(BOUNDED);
        put_value(&bound.value, subtype, out);
        // An exclusive lower bound is above its value, an exclusive upper one below.
        out.push(u8::from(bound.is_inclusive == (infinite == HIGHEST)));
    }
}

fn put_record(record: &Record, out: &mut Vec<u8>) {
    for (field, value) in record.fields() {
        put_element(value, crate::base_oid(field.ty.oid), out);
    }
    out.push(END);
}

fn put_element(value: &Datum, type_oid: Oid, out: &mut Vec<u8>) {
    if matches!(value, Datum::Null) {
        return out.push(NULL_ELEMENT);
    }
    out.push(ELEMENT);
    put_value(value, type_oid, out);
}
