//! Keys of hash tables: equal values have equal bytes, whatever the width of an integer.

use super::batch::Batch;
use super::values::integer;
use crate::plan::physical::SortSlot;
use base::codec::{self, Direction};
use functions::vector::Vector;
use rustc_hash::FxHasher;
use std::hash::Hasher;
use types::compare::{is_folded, trim_pad};
use types::{Datum, SqlType, oid};

/// In a sort key, before a value that is not NULL: between the marks of NULL.
const PRESENT: u8 = 0x80;

/// Appends a value.
pub fn put(value: &Datum, ty: SqlType, out: &mut Vec<u8>) {
    // `int4 = int8` may join columns of two widths, so all integers are written as int8.
    match integer(value) {
        Some(wide) => put_wide(wide, out),
        None => types::key::put(value, ty, Direction::Asc, out),
    }
}

/// Appends the value of a column's row: the same bytes as [`put`], mostly without making a datum.
pub fn put_cell(column: &Vector, row: usize, ty: SqlType, out: &mut Vec<u8>) {
    if column.is_null(row) {
        return put(&Datum::Null, ty, out);
    }
    match column {
        Vector::Int4(v) => put_wide(i64::from(v.values[row]), out),
        Vector::Int8(v) | Vector::Timestamp(v) | Vector::Timestamptz(v) => {
            put_wide(v.values[row], out);
        }
        Vector::Date(v) => {
            codec::put_present(out, Direction::Asc, |out| codec::put_i32(out, v.values[row]));
        }
        Vector::Text(v) => {
            let text = v.get(row).unwrap_or_default();
            let counted = match ty.oid {
                oid::TEXT | oid::VARCHAR => text,
                // The blanks that fill up a `char(n)` do not count.
                oid::BPCHAR => trim_pad(text),
                _ => return put(&column.get(row), ty, out),
            };
            codec::put_present(out, Direction::Asc, |out| {
                codec::put_bytes(out, counted.as_bytes());
            });
        }
        other => put(&other.get(row), ty, out),
    }
}

fn put_wide(value: i64, out: &mut Vec<u8>) {
    codec::put_present(out, Direction::Asc, |out| codec::put_i64(out, value));
}

/// Appends the sort key of a column's row: the same bytes as [`put_sorted`], mostly without making a
/// datum.
pub fn put_sorted_cell(
    column: &Vector,
    row: usize,
    ty: SqlType,
    desc: bool,
    nulls_first: bool,
    out: &mut Vec<u8>,
) {
    if column.is_null(row) {
        return put_sorted(&Datum::Null, ty, desc, nulls_first, out);
    }
    let direction = direction(desc);
    let before = out.len();
    out.push(PRESENT);

    // These types need no datum.
    match column {
        Vector::Int4(v) | Vector::Date(v) => {
            codec::put_present(out, direction, |out| codec::put_i32(out, v.values[row]));
        }
        Vector::Int8(v) | Vector::Timestamp(v) | Vector::Timestamptz(v) => {
            codec::put_present(out, direction, |out| codec::put_i64(out, v.values[row]));
        }
        Vector::Float8(v) => {
            codec::put_present(out, direction, |out| codec::put_f64(out, v.values[row]));
        }
        Vector::Text(v) if !is_folded(ty.oid) => {
            let text = v.get(row).unwrap_or_default();
            codec::put_present(out, direction, |out| codec::put_bytes(out, text.as_bytes()));
        }
        // Other types are encoded from a datum, mark included.
        other => {
            out.truncate(before);
            put_sorted(&other.get(row), ty, desc, nulls_first, out);
        }
    }
}

/// Appends the sort key that a row of a batch has in one slot.
#[inline]
pub(super) fn put_sorted_slot(batch: &Batch, row: usize, slot: &SortSlot, out: &mut Vec<u8>) {
    put_sorted_cell(&batch.columns[slot.slot], row, slot.ty, slot.desc, slot.nulls_first, out);
}

/// Appends a sort key: comparing the bytes compares the values in this order.
pub fn put_sorted(value: &Datum, ty: SqlType, desc: bool, nulls_first: bool, out: &mut Vec<u8>) {
    // The direction does not change this mark: NULLS FIRST holds for ASC and DESC alike.
    if matches!(value, Datum::Null) {
        out.push(if nulls_first { 0x00 } else { 0xff });
        return;
    }
    out.push(PRESENT);
    types::key::put(value, ty, direction(desc), out);
}

fn direction(desc: bool) -> Direction {
    if desc { Direction::Desc } else { Direction::Asc }
}

/// A hash of the bytes of a key.
#[inline]
pub(super) fn hash(key: &[u8]) -> u64 {
    let mut hasher = FxHasher::default();
    hasher.write(key);
    hasher.finish()
}

/// One of several keys that stand one behind the other. `ends` tells where each ends.
#[inline]
pub(super) fn nth<'k>(keys: &'k [u8], ends: &[usize], at: usize) -> &'k [u8] {
    let start = if at == 0 { 0 } else { ends[at - 1] };
    &keys[start..ends[at]]
}
