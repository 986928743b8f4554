//! Casts of dates, times and intervals.

use super::text::other_form;
use crate::{Datum, Interval, Settings, SqlResult, SqlType, datetime, oid};

/// Casts of moments. All other values take the way through their text.
pub(super) fn from_moment(
    value: &Datum,
    from: SqlType,
    to: SqlType,
    settings: &Settings,
) -> SqlResult<Datum> {
    Ok(match (value, to.oid) {
        (Datum::Date(v), oid::TIMESTAMP) => Datum::Timestamp(datetime::date_to_timestamp(*v)?),
        (Datum::Date(v), oid::TIMESTAMPTZ) => {
            Datum::Timestamptz(datetime::date_to_timestamptz(*v, settings)?)
        }
        (Datum::Time(v), oid::INTERVAL) => Datum::Interval(Interval::new(0, 0, *v)),
        (Datum::Interval(v), oid::TIME) => Datum::Time(datetime::interval_to_time(*v)?),
        (Datum::Timestamp(v), oid::DATE) => Datum::Date(datetime::timestamp_to_date(*v)),
        // An infinite moment has no time of day, so the result may be NULL.
        (Datum::Timestamp(v), oid::TIME) => return time_of(*v),
        (Datum::Timestamp(v), oid::TIMESTAMPTZ) => {
            Datum::Timestamptz(datetime::timestamp_to_timestamptz(*v, settings)?)
        }
        (Datum::Timestamptz(v), oid::DATE) => Datum::Date(datetime::timestamp_to_date(
            datetime::timestamptz_to_timestamp(*v, settings)?,
        )),
        (Datum::Timestamptz(v), oid::TIME) => {
            return time_of(datetime::timestamptz_to_timestamp(*v, settings)?);
        }
        (Datum::Timestamptz(v), oid::TIMESTAMP) => {
            Datum::Timestamp(datetime::timestamptz_to_timestamp(*v, settings)?)
        }
        _ => return other_form(value, from, to, settings),
    })
}

fn time_of(timestamp: i64) -> SqlResult<Datum> {
    Ok(datetime::timestamp_to_time(timestamp).map_or(Datum::Null, Datum::Time))
}
