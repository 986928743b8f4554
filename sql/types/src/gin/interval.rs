//! Ranges and networks in GiST and SP-GiST indexes.
//!
//! A value is an interval of numbers. Its key is the order of magnitude of its length, and then its start. One that
//! meets a given interval starts in it, or at most its own length before it: a span of keys for each magnitude.

use super::{Class, Search};
use crate::inet::Inet;
use crate::{Datum, Oid, Range, SqlType, oid};
use std::net::IpAddr;

pub(super) struct Intervals;

/// Bits of length between one magnitude and the next.
pub(super) const STEP: u32 = 4;
pub(super) const LEVEL_MAX: u8 = 16;

/// The key of the empty range.
const EMPTY: u8 = 0xff;

/// The lowest level whose lengths reach so far.
pub(super) fn level_of(length: u64) -> u8 {
    (u64::BITS - length.leading_zeros()).div_ceil(STEP) as u8
}

/// The largest length of a level.
pub(super) fn reach(level: u8) -> u64 {
    1u64.checked_shl(u32::from(level) * STEP).map_or(u64::MAX, |end| end - 1)
}

/// Floats as numbers in their order.
fn ordered(value: f64) -> u64 {
    let bits = if value.is_nan() { f64::NAN.abs() } else { value + 0.0 }.to_bits();
    if bits >> 63 == 0 { bits | 1 << 63 } else { !bits }
}

/// A number that does not fall when the value rises; `None` for types without one.
fn number(value: &Datum) -> Option<u64> {
    let signed = |value: i64| (value as u64) ^ (1 << 63);
    Some(match value {
        Datum::Int2(value) => signed(i64::from(*value)),
        Datum::Int4(value) | Datum::Date(value) => signed(i64::from(*value)),
        Datum::Int8(value)
        | Datum::Time(value)
        | Datum::Timestamp(value)
        | Datum::Timestamptz(value) => signed(*value),

        Datum::Float4(value) => ordered(f64::from(*value)),
        Datum::Float8(value) => ordered(*value),
        Datum::Numeric(value) => ordered(
            crate::text::to_string(
                &Datum::Numeric(value.clone()),
                SqlType::NUMERIC,
                &Default::default(),
            )
            .parse()
            .ok()?,
        ),
        _ => return None,
    })
}

fn of_range(range: &Range) -> Option<(u64, u64)> {
    let (lower, upper) = range.bounds.as_ref()?;
    Some((number(&lower.value).unwrap_or(0), number(&upper.value).unwrap_or(u64::MAX)))
}

/// Those of a value; none if it is empty.
fn intervals(value: &Datum, ty: SqlType) -> Vec<(u64, u64)> {
    match value {
        Datum::Range(range) => of_range(range).into_iter().collect(),
        Datum::Array(ranges) => {
            ranges.values.iter().flat_map(|range| intervals(range, ty)).collect()
        }

        Datum::Bytea(bytes)
            if is_network(ty.oid)
                && let Some(inet) = Inet::from_bytes(bytes) =>
        {
            let (address, width) = match inet.address {
                IpAddr::V4(address) => (u64::from(address.to_bits()), 32u8),
                IpAddr::V6(address) => ((address.to_bits() >> 64) as u64, 64),
            };
            let hosts =
                u64::MAX.checked_shr(u32::from(64 - width.saturating_sub(inet.bits))).unwrap_or(0);
            vec![(address & !hosts, address | hosts)]
        }
        element => vec![number(element).map_or((0, u64::MAX), |at| (at, at))],
    }
}

pub(super) fn is_network(ty: Oid) -> bool {
    matches!(crate::base_oid(ty), oid::INET | oid::CIDR)
}

fn key(level: u8, start: u64) -> Vec<u8> {
    [&[level][..], &start.to_be_bytes()].concat()
}

impl Class for Intervals {
    fn finds(&self, operator: &str, column: Oid, operand: Oid) -> bool {
        match is_network(column) {
            true => {
                is_network(operand) && matches!(operator, "=" | "&&" | "<<" | "<<=" | ">>" | ">>=")
            }
            false => {
                matches!(operator, "=" | "&&" | "@>" | "<@" | "-|-" | "<<" | ">>" | "&<" | "&>")
            }
        }
    }

    fn has_levels(&self) -> bool {
        true
    }

    fn keys(&self, value: &Datum, ty: SqlType, out: &mut Vec<Vec<u8>>) {
        let all = intervals(value, ty);
        out.extend(all.is_empty().then(|| vec![EMPTY]));
        out.extend(all.into_iter().map(|(low, high)| key(level_of(high.saturating_sub(low)), low)));
    }

    fn search(&self, operator: &str, operands: &[Datum], ty: SqlType) -> Search {
        let all = intervals(&operands[0], ty);
        let empty = matches!(operator, "=" | "<@").then(|| Search::Key(vec![EMPTY]));
        let (Some(&(low, first_end)), Some(&(_, high))) = (all.first(), all.last()) else {
            // Every range contains the empty one.
            return if operator == "@>" { Search::Everything } else { Search::any(empty) };
        };

        let (low, high) = match operator {
            "=" => return Search::Key(key(level_of(first_end.saturating_sub(low)), low)),
            "<<" if !is_network(ty.oid) => (0, low),
            "&<" => (0, high),
            // Ranges of a type without numbers all reach from 0 to the end.
            ">>" if !is_network(ty.oid) => (if high == u64::MAX { low } else { high }, u64::MAX),
            "&>" => (low, u64::MAX),
            "@>" | ">>" | ">>=" => (low, low),
            _ => (low, high),
        };
        // Adjacent ranges share a bound, which either may leave out.
        let starts = |level| {
            Search::Range(key(level, low.saturating_sub(reach(level))), Some(key(level, high)))
        };
        Search::Some(1, (0..=LEVEL_MAX).map(starts).chain(empty).collect())
    }
}
