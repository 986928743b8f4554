//! Sort keys: comparing their bytes compares the values.

use base::codec::{self, Direction};
use functions::vector::Vector;
use plan::batch::Batch;
use plan::eval::large_key;
use plan::physical::SortSlot;
use types::compare::is_folded;
use types::size_limits::HUGE_BYTES;
use types::{Datum, SqlResult, SqlType};

/// Before a value that is not NULL: between the marks of NULL.
const PRESENT: u8 = 0x80;

/// Appends the key of a value for this order.
pub(crate) fn put(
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
    if let Datum::Int8(value) = value {
        codec::put_present(out, direction(desc), |out| codec::put_i64(out, signed(*value, ty)));
        return Ok(());
    }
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
        Vector::Int8(v) => {
            let value = signed(v.values[row], slot.ty);
            codec::put_present(out, direction, |out| codec::put_i64(out, value));
        }
        Vector::Timestamp(v) | Vector::Timestamptz(v) => {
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
pub(crate) fn put_row(
    batch: &Batch,
    row: usize,
    slots: &[SortSlot],
    out: &mut Vec<u8>,
) -> SqlResult<()> {
    slots.iter().try_for_each(|slot| put_slot(batch, row, slot, out))
}

/// A number that sorts as the value does: an `xid8` has no sign.
#[inline]
fn signed(value: i64, ty: SqlType) -> i64 {
    if ty.oid != types::oid::INT8 && types::key::is_wrapped(ty) { value ^ i64::MIN } else { value }
}

fn direction(desc: bool) -> Direction {
    if desc { Direction::Desc } else { Direction::Asc }
}

// The sort keys of the rows of one batch.
//
// They share one allocation. With one for each key, a cancelled sort would have to free millions
// of them before it could answer.

/// Keys, each with the number of its row.
#[derive(Default)]
pub(super) struct KeyArena {
    /// All keys, one behind the other.
    bytes: Vec<u8>,
    /// Where each key ends, and its row.
    entries: Vec<(usize, u32)>,
}

impl KeyArena {
    pub(super) fn push(&mut self, key: &[u8], row: u32) {
        self.bytes.extend_from_slice(key);
        self.entries.push((self.bytes.len(), row));
    }

    /// Lets `append` write a key in place, so that a huge one is not copied. The key is kept if
    /// `append` returns true. After an error the keys must not be used.
    #[inline]
    pub(super) fn push_with(
        &mut self,
        row: u32,
        append: impl FnOnce(&mut Vec<u8>) -> SqlResult<bool>,
    ) -> SqlResult<()> {
        let start = self.bytes.len();
        match append(&mut self.bytes)? {
            true => self.entries.push((self.bytes.len(), row)),
            false => self.bytes.truncate(start),
        }
        Ok(())
    }

    /// How many keys there are.
    pub(super) fn len(&self) -> usize {
        self.entries.len()
    }

    /// The length of all keys together.
    pub(super) fn bytes(&self) -> usize {
        self.bytes.len()
    }

    /// Frees the room for further keys. That may copy them, so huge ones stay where they are.
    pub(super) fn shrink(&mut self) {
        if self.bytes.len() < HUGE_BYTES {
            self.bytes.shrink_to_fit();
        }
    }

    /// Each key with its row.
    pub(super) fn iter(&self) -> impl Iterator<Item = (&[u8], u32)> {
        let mut start = 0;
        self.entries.iter().map(move |&(end, row)| {
            let key = &self.bytes[start..end];
            start = end;
            (key, row)
        })
    }

    /// Numbers the rows from 0 on, for a batch that has only these. Returns their old numbers.
    pub(super) fn renumber(&mut self) -> Vec<u32> {
        let places = self.entries.iter_mut().zip(0..);
        places.map(|((_, row), place)| std::mem::replace(row, place)).collect()
    }
}
