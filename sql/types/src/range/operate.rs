//! What is asked of ranges and what is made of them.

use super::{Bound, Range, Side, cmp_bounds, cmp_lower, cmp_upper, next_of};
use crate::{Datum, SqlError, SqlResult, compare, oid, sqlstate};
use std::cmp::Ordering;

impl Range {
    /// `@>` with a value.
    pub fn contains_value(&self, value: &Datum) -> bool {
        let Some((lower, upper)) = &self.bounds else { return false };
        let is_above = lower.is_infinite()
            || match compare::cmp(&lower.value, value) {
                Ordering::Less => true,
                // `[1,5)` holds 1, but not 5.
                Ordering::Equal => lower.is_inclusive,
                Ordering::Greater => false,
            };
        let is_below = upper.is_infinite()
            || match compare::cmp(value, &upper.value) {
                Ordering::Less => true,
                Ordering::Equal => upper.is_inclusive,
                Ordering::Greater => false,
            };
        is_above && is_below
    }

    /// `@>`: every value of the other one is in this one.
    pub fn contains(&self, other: &Range) -> bool {
        match (&self.bounds, &other.bounds) {
            (_, None) => true,
            (None, _) => false,
            (Some((low, high)), Some((other_low, other_high))) => {
                cmp_lower(low, other_low).is_le() && cmp_upper(high, other_high).is_ge()
            }
        }
    }

    /// `&&`: some value is in both.
    pub fn overlaps(&self, other: &Range) -> bool {
        let (Some((low, high)), Some((other_low, other_high))) = (&self.bounds, &other.bounds)
        else {
            return false;
        };
        cmp_bounds(low, Side::Lower, other_high, Side::Upper).is_le()
            && cmp_bounds(other_low, Side::Lower, high, Side::Upper).is_le()
    }

    /// `<<`: all of it lies before the other one.
    pub fn is_before(&self, other: &Range) -> bool {
        match (&self.bounds, &other.bounds) {
            (Some((_, high)), Some((low, _))) => {
                cmp_bounds(high, Side::Upper, low, Side::Lower).is_lt()
            }
            _ => false,
        }
    }

    /// `&<`: it does not go beyond the end of the other one.
    pub fn ends_within(&self, other: &Range) -> bool {
        match (&self.bounds, &other.bounds) {
            (Some((_, high)), Some((_, other_high))) => cmp_upper(high, other_high).is_le(),
            _ => false,
        }
    }

    /// `&>`: it does not begin before the other one.
    pub fn begins_within(&self, other: &Range) -> bool {
        match (&self.bounds, &other.bounds) {
            (Some((low, _)), Some((other_low, _))) => cmp_lower(low, other_low).is_ge(),
            _ => false,
        }
    }

    /// `-|-`: nothing is between them and nothing in both.
    pub fn is_adjacent(&self, other: &Range) -> bool {
        match (&self.bounds, &other.bounds) {
            (Some((low, high)), Some((other_low, other_high))) => {
                touch(self.type_oid, high, other_low) || touch(self.type_oid, other_high, low)
            }
            _ => false,
        }
    }

    /// The smallest range that holds both.
    pub fn merge(&self, other: &Range) -> Range {
        let (Some((low, high)), Some((other_low, other_high))) = (&self.bounds, &other.bounds)
        else {
            return if self.is_empty() { other.clone() } else { self.clone() };
        };

        // Equal bounds can look different, like `1.0` and `1.00`. PostgreSQL takes the second one.
        let low = if cmp_lower(low, other_low).is_lt() { low } else { other_low };
        let high = if cmp_upper(high, other_high).is_gt() { high } else { other_high };
        Range { type_oid: self.type_oid, bounds: Some((low.clone(), high.clone())) }
    }

    /// `+`.
    pub fn union(&self, other: &Range) -> SqlResult<Range> {
        let is_whole =
            self.is_empty() || other.is_empty() || self.overlaps(other) || self.is_adjacent(other);
        match is_whole {
            true => Ok(self.merge(other)),
            false => {
                let message = "result of range union would not be contiguous";
                Err(SqlError::new(sqlstate::DATA_EXCEPTION, message))
            }
        }
    }

    /// `*`.
    pub fn intersect(&self, other: &Range) -> Range {
        let (Some((low, high)), Some((other_low, other_high))) = (&self.bounds, &other.bounds)
        else {
            return Range::empty(self.type_oid);
        };
        if !self.overlaps(other) {
            return Range::empty(self.type_oid);
        }

        let low = if cmp_lower(low, other_low).is_ge() { low } else { other_low };
        let high = if cmp_upper(high, other_high).is_le() { high } else { other_high };
        Range { type_oid: self.type_oid, bounds: Some((low.clone(), high.clone())) }
    }

    /// What is left without the other one: no, one or two parts.
    pub fn without(&self, other: &Range) -> SqlResult<Vec<Range>> {
        let (Some((low, high)), Some((other_low, other_high))) = (&self.bounds, &other.bounds)
        else {
            // An empty range takes nothing away.
            return Ok(if self.is_empty() { Vec::new() } else { vec![self.clone()] });
        };
        if !self.overlaps(other) {
            return Ok(vec![self.clone()]);
        }

        let mut parts = Vec::new();

        // The part in front ends where the other range begins: `[1,9)` without `[5,7)` has `[1,5)`.
        if cmp_lower(low, other_low).is_lt() {
            parts.push(Range::between(self.type_oid, low.clone(), other_low.opposite())?);
        }
        if cmp_upper(high, other_high).is_gt() {
            parts.push(Range::between(self.type_oid, other_high.opposite(), high.clone())?);
        }
        parts.retain(|part| !part.is_empty());
        Ok(parts)
    }

    /// `-`.
    pub fn minus(&self, other: &Range) -> SqlResult<Range> {
        let mut parts = self.without(other)?;
        if parts.len() > 1 {
            let message = "result of range difference would not be contiguous";
            return Err(SqlError::new(sqlstate::DATA_EXCEPTION, message));
        }
        Ok(parts.pop().unwrap_or_else(|| Range::empty(self.type_oid)))
    }
}

/// Whether an upper bound and the lower bound of another range meet.
fn touch(type_oid: u32, upper: &Bound, lower: &Bound) -> bool {
    if upper.is_infinite() || lower.is_infinite() {
        return false;
    }
    match compare::cmp(&upper.value, &lower.value) {
        Ordering::Equal => upper.is_inclusive != lower.is_inclusive,
        // Between whole numbers there may be nothing: `(,1]` and `[2,)`.
        Ordering::Less if upper.is_inclusive && lower.is_inclusive => {
            matches!(type_oid, oid::INT4RANGE | oid::INT8RANGE | oid::DATERANGE)
                && next_of(upper.clone(), true)
                    .is_ok_and(|next| compare::eq(&next.value, &lower.value))
        }
        _ => false,
    }
}
