//! Values that hold others: arrays, ranges, records.

use super::payload::{put_value, take_nested};
use super::varint::{
    put_sized, put_varint, take, take_count, take_signed, take_str, take_varint, zigzag,
};
use crate::registry::{Composite, composite};
use crate::{Array, ArrayDimension, Bound, Datum, Field, Range, Record, RowType, SqlType};
use primitives::codec::CodecError;
use std::sync::Arc;

pub(super) fn put_array(out: &mut Vec<u8>, array: &Array) {
    put_varint(out, u64::from(array.element_oid));
    put_varint(out, array.dimensions.len() as u64);
    for dimension in &array.dimensions {
        put_varint(out, zigzag(i64::from(dimension.length)));

        // Subscripts may be negative, as in `'[-1:1]={7,8,9}'`.
        put_varint(out, zigzag(i64::from(dimension.lower_bound)));
    }
    put_varint(out, array.values.len() as u64);
    array.values.iter().for_each(|value| put_value(out, value));
}

pub(super) fn take_datum_array(rest: &mut &[u8], depth: u32) -> Result<Array, CodecError> {
    let element_oid = take_varint(rest)? as u32;
    let dimensions = (0..take_count(rest)?)
        .map(|_| {
            let length = take_signed(rest)? as i32;
            Ok(ArrayDimension { length, lower_bound: take_signed(rest)? as i32 })
        })
        .collect::<Result<Vec<_>, CodecError>>()?;

    let count = take_count(rest)?;
    let mut values = Vec::with_capacity(count);
    for _ in 0..count {
        values.push(take_nested(rest, depth + 1)?);
    }
    Ok(Array { element_oid, dimensions, values })
}

/// The range type, then for each bound its value and whether that is in the range; nothing more for
/// the empty range.
pub(super) fn put_range(out: &mut Vec<u8>, range: &Range) {
    put_varint(out, u64::from(range.type_oid));
    for bound in range.bounds.iter().flat_map(|(lower, upper)| [lower, upper]) {
        out.push(u8::from(bound.is_inclusive));
        put_value(out, &bound.value);
    }
}

pub(super) fn take_range(rest: &mut &[u8], depth: u32) -> Result<Range, CodecError> {
    let type_oid = take_varint(rest)? as u32;

    // The empty range has no bounds.
    if rest.is_empty() {
        return Ok(Range::empty(type_oid));
    }

    let mut bound = || {
        let is_inclusive = take(rest, 1)?[0] != 0;
        Ok::<_, CodecError>(Bound { is_inclusive, value: take_nested(rest, depth + 1)? })
    };
    Ok(Range { type_oid, bounds: Some((bound()?, bound()?)) })
}

/// A value of a composite type: the type, then each field's number and value.
pub(super) fn put_composite(
    out: &mut Vec<u8>,
    type_oid: u32,
    composite: &Composite,
    record: &Record,
) {
    put_varint(out, u64::from(type_oid));
    for (number, value) in composite.numbers.iter().zip(&record.values) {
        put_varint(out, u64::from(*number));
        put_value(out, value);
    }
}

/// Fields that the type has got since are NULL; those that it has lost are left out.
pub(super) fn take_composite(rest: &mut &[u8], depth: u32) -> Result<Record, CodecError> {
    let type_oid = take_varint(rest)? as u32;
    let composite = composite(type_oid).ok_or(CodecError("row: a type that is not known"))?;

    let mut values = vec![Datum::Null; composite.numbers.len()];
    while !rest.is_empty() {
        let number = take_varint(rest)?;
        let value = take_nested(rest, depth + 1)?;
        let place = composite.numbers.iter().position(|known| u64::from(*known) == number);

        // The type may have lost the field since the row was written.
        if let Some(place) = place {
            values[place] = value;
        }
    }
    Ok(Record { row_type: composite.row_type.clone(), values })
}

/// A record takes its row type along: each field is a name, a type and a value.
pub(super) fn put_record(out: &mut Vec<u8>, record: &Record) {
    put_row_type(out, &record.row_type);
    record.values.iter().for_each(|value| put_value(out, value));
}

pub(super) fn take_record(rest: &mut &[u8], depth: u32) -> Result<Record, CodecError> {
    let row_type = Arc::new(take_row_type(rest)?);
    let values = (0..row_type.fields.len())
        .map(|_| take_nested(rest, depth + 1))
        .collect::<Result<Vec<_>, _>>()?;
    Ok(Record { row_type, values })
}

/// Appends the names and types of a row type's fields.
pub fn put_row_type(out: &mut Vec<u8>, row_type: &RowType) {
    put_varint(out, row_type.fields.len() as u64);
    for field in &row_type.fields {
        put_sized(out, field.name.as_bytes());
        put_varint(out, u64::from(field.ty.oid));
        put_varint(out, zigzag(i64::from(field.ty.typmod)));
    }
}

/// Reads what [`put_row_type`] wrote.
pub fn take_row_type(rest: &mut &[u8]) -> Result<RowType, CodecError> {
    let count = take_count(rest)?;
    let field = |_| {
        let name = take_str(rest)?.into();
        let oid = take_varint(rest)? as u32;
        Ok(Field { name, ty: SqlType::with_typmod(oid, take_signed(rest)? as i32) })
    };
    Ok(RowType { fields: (0..count).map(field).collect::<Result<_, CodecError>>()? })
}
