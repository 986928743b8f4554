//! Compares dates and timestamps, with and without a zone.

use super::Comparator;
use crate::EvalContext;
use crate::native::mismatch;
use std::cmp::Ordering;
use types::{Datum, SqlResult, datetime};

/// Dates and timestamps: the date is midnight.
pub(super) struct Moments;
/// Moments of which one is without a zone: it is taken in the session's zone.
pub(super) struct ZonedMoments;

/// Microseconds of a local moment; dates beyond the range of timestamps stay apart.
fn local_micros(datum: &Datum) -> SqlResult<i128> {
    match datum {
        // Infinite dates and infinite timestamps are equal, though their numbers are not.
        Datum::Date(i32::MAX) | Datum::Timestamp(i64::MAX) => Ok(i128::MAX),
        Datum::Date(i32::MIN) | Datum::Timestamp(i64::MIN) => Ok(i128::MIN),
        Datum::Date(days) => Ok(i128::from(*days) * 86_400_000_000),
        Datum::Timestamp(micros) => Ok(i128::from(*micros)),
        other => Err(mismatch("date or timestamp", other)),
    }
}

impl Comparator for Moments {
    fn cmp(a: &Datum, b: &Datum, _: &EvalContext<'_>) -> SqlResult<Ordering> {
        Ok(local_micros(a)?.cmp(&local_micros(b)?))
    }
}

/// What lies beyond the range of `timestamptz` is before or behind all others, but for the infinite ones.
fn utc_micros(datum: &Datum, context: &EvalContext<'_>) -> SqlResult<i128> {
    let beyond = |value: i64| i128::from(if value < 0 { i64::MIN } else { i64::MAX });
    let known = |micros: i64| match micros {
        i64::MAX => i128::MAX,
        i64::MIN => i128::MIN,
        finite => i128::from(finite),
    };
    match datum {
        Datum::Timestamptz(micros) => Ok(known(*micros)),
        Datum::Timestamp(micros) => {
            Ok(datetime::timestamp_to_timestamptz(*micros, context.settings)
                .map_or_else(|_| beyond(*micros), known))
        }
        Datum::Date(days) => Ok(datetime::date_to_timestamptz(*days, context.settings)
            .map_or_else(|_| beyond(i64::from(*days)), known)),
        other => Err(mismatch("moment", other)),
    }
}

impl Comparator for ZonedMoments {
    fn cmp(a: &Datum, b: &Datum, context: &EvalContext<'_>) -> SqlResult<Ordering> {
        Ok(utc_micros(a, context)?.cmp(&utc_micros(b, context)?))
    }
}
