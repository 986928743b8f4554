//! The binary form of arrays.

use super::{Array, ArrayDimension, DIMENSIONS_MAX, check_bound, check_size};
use crate::oid::{self, Oid};
use crate::{Datum, SqlError, SqlResult, SqlType, binary, sqlstate};

/// Appends the binary form.
pub(crate) fn encode(array: &Array, type_oid: Oid, out: &mut Vec<u8>) {
    let element_oid = crate::element_of(type_oid).unwrap_or(array.element_oid);
    let has_null = array.values.iter().any(|value| matches!(value, Datum::Null));

    out.extend_from_slice(&(array.dimensions.len() as i32).to_be_bytes());
    out.extend_from_slice(&i32::from(has_null).to_be_bytes());
    out.extend_from_slice(&element_oid.to_be_bytes());
    for dimension in &array.dimensions {
        out.extend_from_slice(&dimension.length.to_be_bytes());
        out.extend_from_slice(&dimension.lower_bound.to_be_bytes());
    }
    array.values.iter().for_each(|value| put_sized(value, element_oid, out));
}

/// Length, then the value's binary form; -1 alone is NULL.
pub(crate) fn put_sized(value: &Datum, type_oid: Oid, out: &mut Vec<u8>) {
    if matches!(value, Datum::Null) {
        return out.extend_from_slice(&(-1i32).to_be_bytes());
    }

    let start = out.len();
    // Room for the length, which is known when the value is written.
    out.extend_from_slice(&[0; 4]);
    binary::encode(value, SqlType::new(type_oid), out);
    let length = (out.len() - start - 4) as i32;
    out[start..start + 4].copy_from_slice(&length.to_be_bytes());
}

/// Reads the binary form.
pub(crate) fn decode(element: SqlType, input: &[u8]) -> SqlResult<Array> {
    let mut rest = input;
    let dimension_count = take_header(element, &mut rest)?;

    let mut dimensions = Vec::new();
    // An array without dimensions has no element.
    let mut count = i64::from(dimension_count > 0);
    for _ in 0..dimension_count {
        let dimension =
            ArrayDimension { length: take_i32(&mut rest)?, lower_bound: take_i32(&mut rest)? };
        count = count.saturating_mul(i64::from(dimension.length.max(0)));
        dimensions.push(check_bound(dimension)?);
    }

    // Every element takes four bytes at least: a false count cannot make us allocate.
    check_size(usize::try_from(count).unwrap_or(usize::MAX))?;
    if count > rest.len() as i64 / 4 {
        return Err(binary::short());
    }

    let values =
        (0..count).map(|_| take_sized(element, &mut rest)).collect::<SqlResult<Vec<_>>>()?;
    if !rest.is_empty() {
        return Err(SqlError::bad_binary("incorrect binary data format"));
    }

    // A dimension of length 0 makes the array empty, and an empty array has no dimension.
    if values.is_empty() {
        dimensions.clear();
    }
    Ok(Array { element_oid: element.oid, dimensions, values })
}

/// `int2vector` and `oidvector`, whose text can show neither bounds nor NULL.
pub(crate) fn decode_vector(ty: SqlType, input: &[u8]) -> SqlResult<Array> {
    let element = if ty.oid == oid::INT2VECTOR { oid::INT2 } else { oid::OID };
    let mut vector = decode(SqlType::new(element), input)?;
    if vector.values.is_empty() {
        vector.dimensions.push(ArrayDimension { length: 0, lower_bound: 0 });
    }

    let has_null = vector.values.iter().any(|value| matches!(value, Datum::Null));
    if has_null || !matches!(vector.dimensions[..], [ArrayDimension { lower_bound: 0, .. }]) {
        return Err(SqlError::bad_binary(format!("invalid {ty} data")));
    }
    Ok(vector)
}

/// The number of dimensions, after the type of the elements was checked.
fn take_header(element: SqlType, rest: &mut &[u8]) -> SqlResult<i32> {
    let dimension_count = take_i32(rest)?;
    let flags = take_i32(rest)?;
    let sent_oid = take_i32(rest)? as u32;

    if !(0..=DIMENSIONS_MAX as i32).contains(&dimension_count) {
        return Err(SqlError::bad_binary(format!(
            "invalid number of dimensions: {dimension_count}"
        )));
    }

    // Bit 0 says that there are NULLs. The elements say it too, so it is not used.
    if flags & !1 != 0 {
        return Err(SqlError::bad_binary("invalid array flags"));
    }

    // The elements do not show their type. Those of another one would be misread.
    if sent_oid != element.oid {
        return Err(SqlError::new(
            sqlstate::DATATYPE_MISMATCH,
            format!(
                "binary data has array element type {sent_oid} ({}) instead of expected {} ({})",
                crate::format_type(sent_oid, -1),
                element.oid,
                crate::format_type(element.oid, -1)
            ),
        ));
    }
    Ok(dimension_count)
}

pub(crate) fn take_i32(rest: &mut &[u8]) -> SqlResult<i32> {
    let (head, tail) = rest.split_first_chunk::<4>().ok_or_else(binary::short)?;
    *rest = tail;
    Ok(i32::from_be_bytes(*head))
}

/// Reads what [`put_sized`] wrote.
pub(crate) fn take_sized(ty: SqlType, rest: &mut &[u8]) -> SqlResult<Datum> {
    let length = take_i32(rest)?;
    if length == -1 {
        return Ok(Datum::Null);
    }
    let length = usize::try_from(length).map_err(|_| binary::short())?;
    let (head, tail) = rest.split_at_checked(length).ok_or_else(binary::short)?;
    *rest = tail;
    binary::decode(ty, head)
}
