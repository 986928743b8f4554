//! The key of a row with one small integer as a number, without loss and in the order of the keys. Clients keep these
//! numbers, so this is a format.
//!
//! ```text
//! quarter (2 bits) | storage | is the integer wide (1 bit) | integer (30, 25 or 20 bits, by the quarter)
//! ```

use super::QUARTER_BITS;
use primitives::codec::{PRESENT, put_i32, put_i64};

/// The first byte of a row's key, and the lowest storage id of a user's table, as `base::layout` has them.
const TABLE_DATA: u8 = 0x08;
const FIRST_STORAGE: u32 = 16384;

/// The numbers of so many storages stay unused, so low pages are never keys.
const SKIPPED: u32 = 64;

/// The first storage id of each quarter, and the bits that are left for the integer.
const QUARTERS: [(u32, u32); 3] = [
    (FIRST_STORAGE - SKIPPED, 30),
    (FIRST_STORAGE - SKIPPED + (1 << 13), 25),
    (FIRST_STORAGE - SKIPPED + (1 << 13) + (1 << 18), 20),
];

pub(super) fn pack(key: &[u8]) -> Option<u64> {
    let [TABLE_DATA, a, b, c, d, 0, 1, PRESENT, ref integer @ ..] = *key else { return None };
    let (is_wide, value) = match *integer {
        [e, f, g, h] => (0, u64::from(u32::from_be_bytes([e, f, g, h]) ^ (1 << 31))),
        _ => (1, u64::from_be_bytes(integer.try_into().ok()?) ^ (1 << 63)),
    };

    let storage = Some(u32::from_be_bytes([a, b, c, d])).filter(|id| *id >= FIRST_STORAGE)?;
    let quarter = QUARTERS.iter().rposition(|(first, _)| *first <= storage)?;
    let (first, bits) = QUARTERS[quarter];
    let number = ((u64::from(storage - first) * 2 + is_wide) << bits) | value;
    (value >> bits == 0 && number >> QUARTER_BITS == 0)
        .then_some(((quarter as u64) << QUARTER_BITS) | number)
}

pub(super) fn unpack(number: u64) -> Option<Vec<u8>> {
    let (first, bits) = *QUARTERS.get((number >> QUARTER_BITS) as usize)?;
    let (head, value) = ((number % (1 << QUARTER_BITS)) >> bits, number % (1 << bits));
    let [a, b, c, d] =
        Some(first + (head / 2) as u32).filter(|id| *id >= FIRST_STORAGE)?.to_be_bytes();

    let mut key = vec![TABLE_DATA, a, b, c, d, 0, 1, PRESENT];
    match head % 2 {
        0 => put_i32(&mut key, value as i32),
        _ => put_i64(&mut key, value as i64),
    }
    Some(key)
}
