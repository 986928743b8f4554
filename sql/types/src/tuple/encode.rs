//! Rows from values.

use super::payload::{is_variable, put_payload, tag, tag_of, width};
use super::varint::put_varint;
use super::{FIRST_ID, NARROW, WIDE};
use crate::Datum;

/// Encodes a row. Ids ascend, from 1 on.
pub fn encode<'a>(columns: impl Iterator<Item = (u32, &'a Datum)> + Clone) -> Vec<u8> {
    let mut encoder = Encoder::default();
    encoder.encode(columns);
    encoder.row
}

/// Encodes one row after the other in the same memory.
#[derive(Default)]
pub struct Encoder {
    shape: Vec<u8>,
    row: Vec<u8>,
}

impl Encoder {
    /// Encodes a row. Ids ascend, from 1 on.
    pub fn encode<'a>(&mut self, columns: impl Iterator<Item = (u32, &'a Datum)> + Clone) -> &[u8] {
        let Encoder { shape, row } = self;
        shape.clear();
        put_shape(shape, columns.clone());
        let values = columns.map(|(_, value)| value);

        // Few rows are so long that an end does not fit 16 bits; those are written again.
        let narrow = |end| Some(u16::try_from(end).ok()?.to_le_bytes());
        if put_row(row, shape, values.clone(), narrow).is_none() {
            let _ = put_row(row, shape, values, |end| Some((end as u32).to_le_bytes()));
        }
        row
    }

    /// The last row, without a copy.
    pub fn take(&mut self) -> Vec<u8> {
        std::mem::take(&mut self.row)
    }
}

fn put_shape<'a>(out: &mut Vec<u8>, columns: impl Iterator<Item = (u32, &'a Datum)>) {
    let mut next = FIRST_ID;
    for (id, value) in columns {
        debug_assert!(id >= next, "column ids ascend");
        // Ids without a column are counted, not listed.
        if id > next {
            out.push(tag::SKIP);
            put_varint(out, u64::from(id - next));
        }
        out.push(tag_of(value));
        next = id + 1;
    }
}

/// Writes a row whose ends take `N` bytes; `None` when one does not fit.
fn put_row<'a, const N: usize>(
    out: &mut Vec<u8>,
    shape: &[u8],
    values: impl Iterator<Item = &'a Datum> + Clone,
    end_bytes: impl Fn(usize) -> Option<[u8; N]>,
) -> Option<()> {
    out.clear();
    out.reserve(8 + shape.len() * 12);
    out.push(if N == 2 { NARROW } else { WIDE });
    put_varint(out, shape.len() as u64);
    out.extend_from_slice(shape);

    // The fixed part, with room for the ends.
    let fixed_start = out.len();
    for value in values.clone() {
        if is_variable(tag_of(value)) {
            out.extend_from_slice(&[0; N]);
        } else {
            put_payload(out, value);
        }
    }

    // The variable part.
    let variable_start = out.len();
    let mut at = fixed_start;
    for value in values {
        let tag = tag_of(value);
        if !is_variable(tag) {
            at += width(tag);
            continue;
        }

        put_payload(out, value);

        // If the end does not fit, the caller tries again with wider ones.
        let end = end_bytes(out.len() - variable_start)?;
        out[at..at + N].copy_from_slice(&end);
        at += N;
    }
    Some(())
}
