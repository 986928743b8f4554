//! Hashes of values that consist of others.

use super::bytes::{hash_bytes, hash_word};
use super::{hash_numeric, hash_value};
use ::types::jsonb::{Node, View};
use ::types::{Datum, Range, SqlResult};

/// Turns both halves one bit to the left: the lower one is the plain hash.
fn rotate(hash: u64) -> u64 {
    let (high, low) = ((hash >> 32) as u32, hash as u32);
    u64::from(high.rotate_left(1)) << 32 | u64::from(low.rotate_left(1))
}

/// The hashes of values in their order.
pub(super) fn hash_list(
    start: u64,
    hashes: impl Iterator<Item = SqlResult<u64>>,
) -> SqlResult<u64> {
    let mut whole = start;
    for hash in hashes {
        whole = whole.wrapping_mul(31).wrapping_add(hash?);
    }
    Ok(whole)
}

/// The kinds of the bounds, then the bounds.
pub(super) fn hash_range(range: &Range, seed: u64) -> SqlResult<u64> {
    // The flags in PostgreSQL's form of a range. For each bound: inclusive, infinite.
    const EMPTY: u32 = 0x01;
    const LOWER: [u32; 2] = [0x02, 0x08];
    const UPPER: [u32; 2] = [0x04, 0x10];

    let subtype = ::types::subtype_of(range.type_oid).unwrap_or(0);
    let Some((lower, upper)) = &range.bounds else {
        return Ok(rotate(hash_word(EMPTY, seed)));
    };

    let mut flags = 0;
    for (bound, [inclusive, infinite]) in [(lower, LOWER), (upper, UPPER)] {
        if bound.is_infinite() {
            flags |= infinite;
        } else if bound.is_inclusive {
            flags |= inclusive;
        }
    }

    // An infinite bound is NULL, whose hash is 0.
    let hash = hash_word(flags, seed) ^ hash_value(subtype, &lower.value, seed)?;
    Ok(rotate(hash) ^ hash_value(subtype, &upper.value, seed)?)
}

pub(super) fn hash_ranges(ranges: &[Datum], seed: u64) -> SqlResult<u64> {
    hash_list(1, ranges.iter().map(|range| hash_value(0, range, seed)))
}

pub(super) fn hash_jsonb(value: Node<'_>, seed: u64) -> u64 {
    // PostgreSQL looks into a document only if there is something in it.
    if value.is_container() && value.count() == 0 {
        return seed;
    }

    // A single value counts as an array of one.
    let mut hash = if value.is_container() { 0 } else { ARRAY };
    add_jsonb(value, seed, &mut hash);
    hash
}

const ARRAY: u64 = 0x4000_0000 << 32 | 0x4000_0000;
const OBJECT: u64 = 0x2000_0000 << 32 | 0x2000_0000;

fn add_jsonb(value: Node<'_>, seed: u64, hash: &mut u64) {
    let found = match value.view() {
        View::Array(values) => {
            // First the flag that PostgreSQL has for the kind of container, then the parts.
            *hash ^= ARRAY;
            return values.for_each(|value| add_jsonb(value, seed, hash));
        }
        View::Object(members) => {
            *hash ^= OBJECT;
            for (key, value) in members {
                // The hash so far is rotated, so that the order of the members counts.
                *hash = rotate(*hash) ^ hash_bytes(key.as_bytes(), seed);
                add_jsonb(value, seed, hash);
            }
            return;
        }
        View::Null => seed.wrapping_add(1),
        // With a seed PostgreSQL hashes a boolean; without one it uses fixed numbers.
        View::Bool(value) if seed != 0 => hash_word(u32::from(value), seed),
        View::Bool(value) => {
            if value {
                2
            } else {
                4
            }
        }
        View::Number(value) => hash_numeric(&value, seed),
        View::String(text) => hash_bytes(text.as_bytes(), seed),
    };

    *hash = rotate(*hash) ^ found;
}
