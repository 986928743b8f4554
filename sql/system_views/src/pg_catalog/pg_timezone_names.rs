//! `pg_timezone_names`: the time zones that `SET TimeZone` takes.

use crate::cell::{text, yes};
use crate::source::{Items, source};
use types::datetime::{ZoneAt, zones_at};
use types::{Datum, Interval};

source! {
    "pg_timezone_names", Items::Now(|view, _| zones_at(view.shared.now_micros()).collect()),
    |zone: ZoneAt, view| {
        name => text(zone.name),
        abbrev => text(&zone.abbreviation),
        utc_offset => Datum::Interval(Interval::new(0, 0, i64::from(zone.seconds_east) * 1_000_000)),
        is_dst => yes(zone.is_summer),
    }
}
