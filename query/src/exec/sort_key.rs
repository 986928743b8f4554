//! Sort keys: comparing their bytes compares the values.

use super::batch::Batch;
use super::large_key;
use crate::plan::physical::SortSlot;
use base::codec::{self, Direction};
use functions::vector::Vector;
use types::compare::is_folded;
use types::{Datum, SqlResult, SqlType};

/// Before a value that is not NULL: between the marks of NULL.
const PRESENT: u8 = 0x80;

/// Appends the key of a value for this order.
pub(super) fn put(
    value: &Datum,
    ty: SqlType,
    desc: bool,
    nulls_first: bool,
    out: &mut Vec<u8>,
) -> SqlResult<()> {
    // The direction does not change this mark: NULLS FIRST holds for ASC and DESC alike.
    if matches!(value, Datum::Null) {
        out.push(if nulls_first { 0x00 } else { 0xff });
        return Ok(());
    }
    out.push(PRESENT);
    large_key::put(value, out, move |value, out| types::key::put(value, ty, direction(desc), out))
}

/// Appends the key that a row of a batch has in one slot: the same bytes as [`put`], mostly without
/// making a datum.
pub(super) fn put_slot(
    batch: &Batch,
    row: usize,
    slot: &SortSlot,
    out: &mut Vec<u8>,
) -> SqlResult<()> {
    let column = &*batch.columns[slot.slot];
    if column.is_null(row) {
        return put(&Datum::Null, slot.ty, slot.desc, slot.nulls_first, out);
    }
    let direction = direction(slot.desc);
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
        Vector::Text(v) if !is_folded(slot.ty.oid) => {
            let text = v.get(row).unwrap_or_default();
            codec::put_present(out, direction, |out| codec::put_bytes(out, text.as_bytes()));
            large_key::go_on_after(text.len())?;
        }
        // Other types are encoded from a datum, mark included.
        other => {
            out.truncate(before);
            put(&other.get(row), slot.ty, slot.desc, slot.nulls_first, out)?;
        }
    }
    Ok(())
}

/// Appends the key of a row for all of these slots.
#[inline]
pub(super) fn put_row(
    batch: &Batch,
    row: usize,
    slots: &[SortSlot],
    out: &mut Vec<u8>,
) -> SqlResult<()> {
    slots.iter().try_for_each(|slot| put_slot(batch, row, slot, out))
}

fn direction(desc: bool) -> Direction {
    if desc { Direction::Desc } else { Direction::Asc }
}
