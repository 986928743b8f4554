//! A value of one type as a bound of a column of another one, for the keys of indexes and partitions.

use crate::eval::values::{as_key_value, integer};
use std::cmp::Ordering;
use std::ops::Bound;
use types::datetime::{
    date_to_timestamp, date_to_timestamptz, is_infinite, timestamp_to_date,
    timestamp_to_timestamptz, timestamptz_to_timestamp,
};
use types::{Datum, Oid, Settings, SqlType, oid};

const MICROS_PER_DAY: i64 = 86_400_000_000;

/// True if a value of the second type has an exact place among those of the first.
pub fn key_compatible(column: Oid, value: Oid) -> bool {
    let family = |ty: Oid| match types::base_oid(ty) {
        oid::INT2 | oid::INT4 => oid::INT8,
        oid::FLOAT4 => oid::FLOAT8,
        oid::VARCHAR | oid::NAME => oid::TEXT,
        oid::REGCLASS => oid::OID,
        oid::CIDR => oid::INET,
        other => other,
    };
    family(column) == family(value)
}

/// Dates and timestamps. Between these types, bounds may let too many values pass.
pub fn is_time(ty: Oid) -> bool {
    matches!(types::base_oid(ty), oid::DATE | oid::TIMESTAMP | oid::TIMESTAMPTZ)
}

/// True for a date or timestamp that has not the column's type.
pub fn is_other_time(value: &Datum, column: SqlType) -> bool {
    let own = match value {
        Datum::Date(_) => oid::DATE,
        Datum::Timestamp(_) => oid::TIMESTAMP,
        Datum::Timestamptz(_) => oid::TIMESTAMPTZ,
        _ => return false,
    };
    own != types::base_oid(column.oid)
}

/// The values of the column that may be equal to such a one.
pub fn equal_times(value: &Datum, column: SqlType, settings: &Settings) -> Vec<Datum> {
    let ends = [true, false].map(|is_low| time_bound(value.clone(), column, is_low, settings));
    let mut all: Vec<Datum> = ends.into_iter().flatten().collect();
    all.dedup();
    all
}

/// A lower or upper bound in the column's type; `None` if no value can pass.
pub fn as_bound(
    value: Datum,
    is_inclusive: bool,
    column: SqlType,
    is_low: bool,
    settings: &Settings,
) -> Option<Bound<Datum>> {
    let bound = |value: Datum, is_inclusive: bool| match is_inclusive {
        true => Bound::Included(value),
        false => Bound::Excluded(value),
    };
    if is_other_time(&value, column) {
        let is_rounded =
            matches!(value, Datum::Timestamptz(_)) || types::base_oid(column.oid) == oid::DATE;
        let near = time_bound(value, column, is_low, settings);
        return Some(near.map_or(Bound::Unbounded, |near| bound(near, is_inclusive || is_rounded)));
    }

    match (as_key_value(&value, column), value) {
        (Some(same), _) => Some(bound(same, is_inclusive)),
        // No other `real` lies between a number and the nearest one.
        (None, Datum::Float8(wide)) => {
            let near = wide as f32;
            Some(bound(Datum::Float4(near), (f64::from(near) > wide) == is_low))
        }
        // NULL, or an integer beyond the column's range.
        (None, other) => ((integer(&other)? > 0) != is_low).then_some(Bound::Unbounded),
    }
}

/// A date or timestamp as a bound of a column that has another of these types: the lowest or highest value of the column
/// that may be equal to it. `None` if there is none. Other values stay as they are.
fn time_bound(value: Datum, column: SqlType, is_low: bool, settings: &Settings) -> Option<Datum> {
    // Around a change of the zone's offset, an instant stands for the local times of both offsets.
    let local = |instant: i64| {
        let at = |shift: i64| {
            timestamptz_to_timestamp(instant.checked_add(shift)?, settings).ok()?.checked_sub(shift)
        };
        let all = [-MICROS_PER_DAY, 0, MICROS_PER_DAY].into_iter().filter_map(at);
        if is_low { all.min() } else { all.max() }
    };
    let local = |instant: i64| if is_infinite(instant) { Some(instant) } else { local(instant) };

    Some(match (types::base_oid(column.oid), value) {
        (oid::DATE, Datum::Timestamp(value)) => Datum::Date(timestamp_to_date(value)),
        (oid::DATE, Datum::Timestamptz(value)) => Datum::Date(timestamp_to_date(local(value)?)),
        (oid::TIMESTAMP, Datum::Date(value)) => Datum::Timestamp(date_to_timestamp(value).ok()?),
        (oid::TIMESTAMP, Datum::Timestamptz(value)) => Datum::Timestamp(local(value)?),
        (oid::TIMESTAMPTZ, Datum::Date(value)) => {
            Datum::Timestamptz(date_to_timestamptz(value, settings).ok()?)
        }
        (oid::TIMESTAMPTZ, Datum::Timestamp(value)) => {
            Datum::Timestamptz(timestamp_to_timestamptz(value, settings).ok()?)
        }
        (_, value) => value,
    })
}

/// The one of two lower or upper bounds that lets fewer values pass.
pub fn tighter(a: Bound<Datum>, b: Bound<Datum>, ty: SqlType, is_low: bool) -> Bound<Datum> {
    let order = match (value_of(&a), value_of(&b)) {
        (None, _) => return b,
        (_, None) => return a,
        (Some(x), Some(y)) => types::compare::cmp_as(ty.oid, x, y),
    };

    // Of two lower bounds the higher one is tighter, of two upper bounds the lower one.
    let keeps_a = match order {
        // Of two equal bounds the one that leaves the value out is tighter.
        Ordering::Equal => matches!(a, Bound::Excluded(_)),
        Ordering::Less => !is_low,
        Ordering::Greater => is_low,
    };
    if keeps_a { a } else { b }
}

pub fn value_of(bound: &Bound<Datum>) -> Option<&Datum> {
    match bound {
        Bound::Included(v) | Bound::Excluded(v) => Some(v),
        Bound::Unbounded => None,
    }
}
