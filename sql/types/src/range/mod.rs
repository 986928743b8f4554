//! Ranges: all values of a subtype between two bounds.

mod multi;
mod operate;
mod text;

pub(crate) use multi::parse as parse_multi;
pub(crate) use multi::{decode as decode_multi, encode as encode_multi, format as format_multi};
pub use multi::{from_ranges, gaps, ranges_of};
pub(crate) use text::{decode, encode, format, parse};

use crate::oid::{self, Oid};
use crate::{Datum, SqlError, SqlResult, compare, datetime, sqlstate, subtype_of};
use std::cmp::Ordering;

/// A range value.
#[derive(Clone, Debug)]
pub struct Range {
    /// The range type.
    pub type_oid: Oid,
    /// Lower and upper bound; `None`: no value is in it.
    pub bounds: Option<(Bound, Bound)>,
}

/// One end of a range.
#[derive(Clone, Debug)]
pub struct Bound {
    /// NULL: there is no bound on this side.
    pub value: Datum,
    /// The value itself is in the range.
    pub is_inclusive: bool,
}

impl Bound {
    /// No bound.
    pub const INFINITE: Bound = Bound { value: Datum::Null, is_inclusive: false };

    /// A bound at a value, or none where it is NULL.
    pub fn new(value: Datum, is_inclusive: bool) -> Bound {
        Bound { is_inclusive: is_inclusive && !matches!(value, Datum::Null), value }
    }

    /// There is no bound on this side.
    pub fn is_infinite(&self) -> bool {
        matches!(self.value, Datum::Null)
    }

    /// The bound of the part next to this one: what is in there is not in here.
    fn opposite(&self) -> Bound {
        Bound::new(self.value.clone(), !self.is_inclusive)
    }
}

/// Which end of a range a bound is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Side {
    Lower,
    Upper,
}

/// Orders two bounds by where they lie; of a lower and an upper one too.
fn cmp_bounds(a: &Bound, a_side: Side, b: &Bound, b_side: Side) -> Ordering {
    match (a.is_infinite(), b.is_infinite()) {
        (true, true) if a_side == b_side => return Ordering::Equal,
        (true, _) if a_side == Side::Lower => return Ordering::Less,
        (true, _) => return Ordering::Greater,
        (_, true) if b_side == Side::Lower => return Ordering::Greater,
        (_, true) => return Ordering::Less,
        _ => {}
    }
    // An exclusive bound lies beside its value: above it below a range, below it above one.
    let offset = |bound: &Bound, side: Side| match (bound.is_inclusive, side) {
        (true, _) => 0,
        (false, Side::Lower) => 1,
        (false, Side::Upper) => -1,
    };
    compare::cmp(&a.value, &b.value).then_with(|| offset(a, a_side).cmp(&offset(b, b_side)))
}

fn cmp_lower(a: &Bound, b: &Bound) -> Ordering {
    cmp_bounds(a, Side::Lower, b, Side::Lower)
}

fn cmp_upper(a: &Bound, b: &Bound) -> Ordering {
    cmp_bounds(a, Side::Upper, b, Side::Upper)
}

/// Orders two ranges: the empty one first, then by the lower bound, then by the upper one.
pub(crate) fn cmp(a: &Range, b: &Range) -> Ordering {
    match (&a.bounds, &b.bounds) {
        (Some((low, high)), Some((other_low, other_high))) => {
            cmp_lower(low, other_low).then_with(|| cmp_upper(high, other_high))
        }
        (a, b) => a.is_some().cmp(&b.is_some()),
    }
}

impl Range {
    /// The range with no value in it.
    pub fn empty(type_oid: Oid) -> Range {
        Range { type_oid, bounds: None }
    }

    /// A range between two bounds, in the form that all equal ranges of a type share.
    pub fn new(type_oid: Oid, lower: Bound, upper: Bound) -> SqlResult<Range> {
        if !lower.is_infinite()
            && !upper.is_infinite()
            && compare::cmp(&lower.value, &upper.value).is_gt()
        {
            return Err(SqlError::new(
                sqlstate::DATA_EXCEPTION,
                "range lower bound must be less than or equal to range upper bound",
            ));
        }
        Range::between(type_oid, lower, upper)
    }

    /// The same where a lower bound above the upper one means that nothing is between them.
    fn between(type_oid: Oid, lower: Bound, upper: Bound) -> SqlResult<Range> {
        if is_void(&lower, &upper) {
            return Ok(Range::empty(type_oid));
        }
        let (lower, upper) = canonical(type_oid, lower, upper)?;

        // `(1,2)` over integers is `[2,2)` now, and holds nothing.
        match is_void(&lower, &upper) {
            true => Ok(Range::empty(type_oid)),
            false => Ok(Range { type_oid, bounds: Some((lower, upper)) }),
        }
    }

    /// No value is in it.
    pub fn is_empty(&self) -> bool {
        self.bounds.is_none()
    }
}

/// Whether no value lies between two bounds.
fn is_void(lower: &Bound, upper: &Bound) -> bool {
    if lower.is_infinite() || upper.is_infinite() {
        return false;
    }
    match compare::cmp(&lower.value, &upper.value) {
        Ordering::Less => false,
        // `[1,1]` holds 1, but `[1,1)` holds nothing.
        Ordering::Equal => !(lower.is_inclusive && upper.is_inclusive),
        Ordering::Greater => true,
    }
}

/// Ranges over whole numbers and days include their lower bound and not their upper one.
fn canonical(type_oid: Oid, lower: Bound, upper: Bound) -> SqlResult<(Bound, Bound)> {
    if !matches!(type_oid, oid::INT4RANGE | oid::INT8RANGE | oid::DATERANGE) {
        return Ok((lower, upper));
    }

    let lower = match lower.is_inclusive || lower.is_infinite() {
        true => lower,
        false => next_of(lower, true)?,
    };
    let upper = if upper.is_inclusive { next_of(upper, false)? } else { upper };
    Ok((lower, upper))
}

/// The bound at the next value.
fn next_of(bound: Bound, is_inclusive: bool) -> SqlResult<Bound> {
    let value = match bound.value {
        Datum::Int4(value) => value
            .checked_add(1)
            .map(Datum::Int4)
            .ok_or_else(|| SqlError::out_of_range("integer"))?,
        Datum::Int8(value) => {
            value.checked_add(1).map(Datum::Int8).ok_or_else(|| SqlError::out_of_range("bigint"))?
        }
        // Infinity has no next day.
        Datum::Date(i32::MIN | i32::MAX) => return Ok(bound),
        Datum::Date(value) => Datum::Date(datetime::check_date(value + 1)?),
        _ => return Ok(bound),
    };
    Ok(Bound { value, is_inclusive })
}

/// The subtype of a range type; only values of range types get here.
fn subtype(type_oid: Oid) -> SqlResult<Oid> {
    subtype_of(type_oid).ok_or_else(|| {
        SqlError::internal(format!("{} is no range type", crate::format_type(type_oid, -1)))
    })
}
