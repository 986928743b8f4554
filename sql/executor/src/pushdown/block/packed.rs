//! Integers as their distances from the least one, in as few bytes as the greatest needs.

use std::ops::RangeInclusive;

pub(in crate::pushdown) struct Packed {
    pub(super) min: i64,
    pub(super) max: i64,
    offsets: Offsets,
}

enum Offsets {
    U8(Box<[u8]>),
    U16(Box<[u16]>),
    U32(Box<[u32]>),
    U64(Box<[u64]>),
}

/// Runs the same code for each width.
macro_rules! with_offsets {
    ($packed:expr, $offsets:ident => $body:expr) => {
        match &$packed.offsets {
            Offsets::U8($offsets) => $body,
            Offsets::U16($offsets) => $body,
            Offsets::U32($offsets) => $body,
            Offsets::U64($offsets) => $body,
        }
    };
}

impl Packed {
    /// A NULL is stored as the least value.
    pub(super) fn new(values: impl Iterator<Item = Option<i64>> + Clone) -> Packed {
        let (min, max) = values
            .clone()
            .flatten()
            .fold((i64::MAX, i64::MIN), |(min, max), x| (min.min(x), max.max(x)));
        let (min, max) = if min <= max { (min, max) } else { (0, 0) };

        let offsets = values.map(|value| value.unwrap_or(min).abs_diff(min));
        let offsets = match max.abs_diff(min) {
            0..=0xff => Offsets::U8(offsets.map(|offset| offset as u8).collect()),
            0x100..=0xffff => Offsets::U16(offsets.map(|offset| offset as u16).collect()),
            0x1_0000..=0xffff_ffff => Offsets::U32(offsets.map(|offset| offset as u32).collect()),
            _ => Offsets::U64(offsets.collect()),
        };
        Packed { min, max, offsets }
    }

    pub(super) fn bytes(&self) -> usize {
        with_offsets!(self, offsets => size_of_val(&**offsets))
    }

    /// The values of some rows, which ascend.
    pub(super) fn gather<T>(&self, rows: &[u32], make: impl Fn(i64) -> T) -> Vec<T> {
        with_offsets!(self, offsets => gather(offsets, rows, |offset| make(self.min.wrapping_add_unsigned(offset))))
    }

    /// Leaves the rows whose values lie within bounds, which are between the least and the greatest one.
    pub(super) fn keep_within(&self, bounds: &RangeInclusive<i64>, rows: &mut Vec<u32>) {
        let (low, width) =
            (bounds.start().abs_diff(self.min), bounds.end().abs_diff(*bounds.start()));
        with_offsets!(self, offsets => keep(offsets, rows, |offset| offset.wrapping_sub(low) <= width));
    }
}

fn gather<O: Copy + Into<u64>, T>(offsets: &[O], rows: &[u32], make: impl Fn(u64) -> T) -> Vec<T> {
    match rows.len() == offsets.len() {
        true => offsets.iter().map(|offset| make((*offset).into())).collect(),
        false => rows.iter().map(|row| make(offsets[*row as usize].into())).collect(),
    }
}

/// Without a branch, which the processor could not predict.
pub(super) fn keep<O: Copy + Into<u64>>(
    offsets: &[O],
    rows: &mut Vec<u32>,
    passes: impl Fn(u64) -> bool,
) {
    let (places, mut kept) = (&mut rows[..], 0_usize);
    for at in 0..places.len() {
        let row = places[at];
        places[kept] = row;
        kept = kept.wrapping_add(usize::from(passes(offsets[row as usize].into())));
    }
    rows.truncate(kept);
}
