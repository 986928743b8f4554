//! Column batches as bytes.

use super::expr_codec::take_byte;
use base::codec::CodecError;
use bytes::Bytes;
use functions::vector::{Decimals, Strings, Typed, Vector};
use plan::Batch;
use std::borrow::Borrow;
use std::sync::Arc;
use types::Datum;
use types::tuple::{put_sized, put_value, put_varint, take_sized, take_value, take_varint};

/// Version of the encoding.
const VERSION: u8 = 1;

const INT4: u8 = 1;
const INT8: u8 = 2;
const FLOAT8: u8 = 3;
const BOOL: u8 = 4;
const ANY: u8 = 5;
const DATE: u8 = 6;
const TIMESTAMP: u8 = 7;
const TIMESTAMPTZ: u8 = 8;
const DECIMAL: u8 = 9;
const TEXT: u8 = 10;
/// The states of aggregates, and keys of rows.
const BYTES: u8 = 11;

/// Encodes a batch.
pub(crate) fn encode_batch(columns: &[impl Borrow<Vector>], rows: usize) -> Vec<u8> {
    let mut out = Vec::with_capacity(16 + rows * columns.len() * 8);
    out.push(VERSION);
    put_varint(&mut out, columns.len() as u64);
    put_varint(&mut out, rows as u64);
    for column in columns {
        put_column(&mut out, column.borrow(), rows);
    }

    out
}

fn put_column(out: &mut Vec<u8>, column: &Vector, rows: usize) {
    match column {
        Vector::Int4(v) => put_typed(out, INT4, v, |x| x.to_le_bytes()),
        Vector::Int8(v) => put_typed(out, INT8, v, |x| x.to_le_bytes()),
        Vector::Float8(v) => put_typed(out, FLOAT8, v, |x| x.to_le_bytes()),
        Vector::Bool(v) => put_typed(out, BOOL, v, |x| [u8::from(x)]),
        Vector::Date(v) => put_typed(out, DATE, v, |x| x.to_le_bytes()),
        Vector::Timestamp(v) => put_typed(out, TIMESTAMP, v, |x| x.to_le_bytes()),
        Vector::Timestamptz(v) => put_typed(out, TIMESTAMPTZ, v, |x| x.to_le_bytes()),
        Vector::Decimal(v) => {
            put_typed(out, DECIMAL, &v.values, |x| x.to_le_bytes());
            out.push(v.scale);
        }
        // All strings are sent as one text, with the place where each of them ends.
        Vector::Text(v) => {
            out.push(TEXT);
            put_nulls(out, v.nulls());
            put_sized(out, v.text().as_bytes());
            put_all(out, v.ends(), |end| (end as u32).to_le_bytes());
        }
        Vector::Any(values) if let Some(bytes) = all_bytes(values) => {
            out.push(BYTES);
            put_bytes(out, &bytes);
        }
        Vector::Any(values) => {
            out.push(ANY);
            values.iter().for_each(|v| put_value(out, v));
        }
        // The decoder knows no constant columns, so the value is repeated.
        Vector::Const(value, _) => {
            out.push(ANY);
            (0..rows).for_each(|_| put_value(out, value));
        }
    }
}

fn put_typed<T: Copy, const N: usize>(
    out: &mut Vec<u8>,
    tag: u8,
    column: &Typed<T>,
    bytes: impl Fn(T) -> [u8; N],
) {
    out.push(tag);
    put_nulls(out, column.nulls.as_deref());
    put_all(out, &column.values, bytes);
}

/// Appends values that take the same number of bytes each.
fn put_all<T: Copy, const N: usize>(out: &mut Vec<u8>, values: &[T], bytes: impl Fn(T) -> [u8; N]) {
    // With the room made first, the loop copies and does nothing else.
    let start = out.len();
    out.resize(start + values.len() * N, 0);
    for (place, value) in out[start..].as_chunks_mut::<N>().0.iter_mut().zip(values) {
        place.copy_from_slice(&bytes(*value));
    }
}

/// The values of a column if all of them are bytea.
fn all_bytes(values: &[Datum]) -> Option<Vec<&[u8]>> {
    let bytes = values.iter().map(|value| match value {
        Datum::Bytea(bytes) => Some(&bytes[..]),
        _ => None,
    });
    bytes.collect()
}

/// Appends where each value ends, and the values one behind the other.
fn put_bytes(out: &mut Vec<u8>, values: &[&[u8]]) {
    let mut end = 0;
    for value in values {
        end += value.len();
        out.extend_from_slice(&(end as u32).to_le_bytes());
    }
    values.iter().for_each(|value| out.extend_from_slice(value));
}

fn put_nulls(out: &mut Vec<u8>, nulls: Option<&[bool]>) {
    out.push(u8::from(nulls.is_some()));
    out.extend(nulls.into_iter().flatten().map(|is_null| u8::from(*is_null)));
}

/// Decodes a batch.
pub fn decode_batch(bytes: &[u8]) -> Result<Batch, CodecError> {
    let rest = &mut &bytes[..];
    if take_byte(rest)? != VERSION {
        return Err(CodecError("batch version"));
    }
    let count = take_varint(rest)? as usize;
    let rows = take_varint(rest)? as usize;
    // Every column and every value takes at least a byte: a damaged length allocates nothing.
    if count.saturating_mul(rows.max(1)) > rest.len() {
        return Err(CodecError("batch length"));
    }
    let mut columns = Vec::with_capacity(count);
    for _ in 0..count {
        columns.push(Arc::new(take_column(rest, rows)?));
    }
    Ok(Batch::new(columns, rows))
}

fn take_column(rest: &mut &[u8], rows: usize) -> Result<Vector, CodecError> {
    Ok(match take_byte(rest)? {
        INT4 => Vector::Int4(take_typed(rest, rows, i32::from_le_bytes)?),
        INT8 => Vector::Int8(take_typed(rest, rows, i64::from_le_bytes)?),
        FLOAT8 => Vector::Float8(take_typed(rest, rows, f64::from_le_bytes)?),
        BOOL => Vector::Bool(take_typed(rest, rows, |b: [u8; 1]| b[0] != 0)?),
        DATE => Vector::Date(take_typed(rest, rows, i32::from_le_bytes)?),
        TIMESTAMP => Vector::Timestamp(take_typed(rest, rows, i64::from_le_bytes)?),
        TIMESTAMPTZ => Vector::Timestamptz(take_typed(rest, rows, i64::from_le_bytes)?),
        DECIMAL => {
            let values = take_typed(rest, rows, i64::from_le_bytes)?;
            Vector::Decimal(Decimals { values, scale: take_byte(rest)? })
        }
        TEXT => Vector::Text(take_strings(rest, rows)?),
        BYTES => Vector::Any(take_bytes(rest, rows)?),
        ANY => {
            let values: Result<Vec<Datum>, CodecError> =
                (0..rows).map(|_| take_value(rest)).collect();
            Vector::Any(values?)
        }
        // A newer node may send kinds of columns that this one does not know.
        _ => return Err(CodecError("batch column")),
    })
}

fn take_typed<T: Copy + Default, const N: usize>(
    rest: &mut &[u8],
    rows: usize,
    value: impl Fn([u8; N]) -> T,
) -> Result<Typed<T>, CodecError> {
    let nulls = take_nulls(rest, rows)?;

    // A damaged number of rows must end in an error, and not in an overflow.
    let bytes = take(rest, rows.saturating_mul(N))?;
    let values = bytes.as_chunks::<N>().0.iter().copied().map(value).collect();
    Ok(Typed { values, nulls })
}

fn take_nulls(rest: &mut &[u8], rows: usize) -> Result<Option<Vec<bool>>, CodecError> {
    if take_byte(rest)? == 0 {
        return Ok(None);
    }
    Ok(Some(take(rest, rows)?.iter().map(|byte| *byte != 0).collect()))
}

fn take_strings(rest: &mut &[u8], rows: usize) -> Result<Strings, CodecError> {
    let nulls = take_nulls(rest, rows)?;
    let text = String::from_utf8(take_sized(rest)?.to_vec());
    let (ends, _) = take(rest, rows.saturating_mul(4))?.as_chunks::<4>();
    let ends = ends.iter().map(|end| u32::from_le_bytes(*end) as usize);
    let strings = text.ok().and_then(|text| Strings::from_parts(text, ends.collect(), nulls));
    strings.ok_or(CodecError("batch texts"))
}

fn take_bytes(rest: &mut &[u8], rows: usize) -> Result<Vec<Datum>, CodecError> {
    let (ends, _) = take(rest, rows.saturating_mul(4))?.as_chunks::<4>();
    let end = |end: &[u8; 4]| u32::from_le_bytes(*end) as usize;

    // All values are parts of one piece of memory.
    let all = Bytes::copy_from_slice(take(rest, ends.last().map_or(0, end))?);
    let mut start = 0;
    let mut values = Vec::with_capacity(rows);
    for end in ends.iter().map(end) {
        if end < start || end > all.len() {
            return Err(CodecError("batch bytes"));
        }
        values.push(Datum::Bytea(all.slice(start..end)));
        start = end;
    }
    Ok(values)
}

fn take<'a>(rest: &mut &'a [u8], len: usize) -> Result<&'a [u8], CodecError> {
    let (head, tail) = rest.split_at_checked(len).ok_or(CodecError("batch: it ends early"))?;
    *rest = tail;
    Ok(head)
}

#[cfg(test)]
mod tests {
    use super::*;
    use types::{Numeric, oid};

    #[test]
    fn a_damaged_length_is_an_error() {
        let mut bytes = vec![VERSION];
        put_varint(&mut bytes, u64::MAX);
        put_varint(&mut bytes, 0);
        assert!(decode_batch(&bytes).is_err());
    }

    #[test]
    fn columns_of_all_forms_travel() {
        let text = |text: &str| Datum::Text(text.into());
        let number = |digits| Datum::Numeric(Arc::new(Numeric::from_parts(digits, 2)));
        let columns = [
            (oid::BOOL, [Datum::Bool(true), Datum::Null]),
            (oid::INT4, [Datum::Int4(-1), Datum::Int4(7)]),
            (oid::INT8, [Datum::Null, Datum::Int8(i64::MAX)]),
            (oid::FLOAT8, [Datum::Float8(0.5), Datum::Null]),
            (oid::DATE, [Datum::Date(1), Datum::Date(-1)]),
            (oid::TIMESTAMP, [Datum::Timestamp(1), Datum::Null]),
            (oid::TIMESTAMPTZ, [Datum::Null, Datum::Timestamptz(1)]),
            (oid::NUMERIC, [number(12345), number(-5)]),
            (oid::TEXT, [text("é"), Datum::Null]),
            (oid::UUID, [Datum::Uuid([1; 16]), Datum::Null]),
            (oid::BYTEA, [Datum::Bytea(vec![1, 2].into()), Datum::Bytea(Bytes::new())]),
        ];

        let mut vectors = Vec::new();
        for (ty, values) in &columns {
            let mut vector = Vector::for_type(*ty, 2);
            values.iter().for_each(|value| vector.push(value.clone()));
            vectors.push(vector);
        }

        let batch = decode_batch(&encode_batch(&vectors, 2)).expect("own batch");
        for (at, (_, values)) in columns.iter().enumerate() {
            assert_eq!(format!("{:?}", batch.columns[at].get(0)), format!("{:?}", values[0]));
            assert_eq!(format!("{:?}", batch.columns[at].get(1)), format!("{:?}", values[1]));
        }
    }
}
