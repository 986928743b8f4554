//! `pg_timezone_abbrevs`: the abbreviations of time zones that input accepts.

use crate::cell::{text, yes};
use crate::source::{Items, source};
use types::datetime::{ZoneAt, abbreviations_at};
use types::{Datum, Interval};

source! {
    "pg_timezone_abbrevs",
    Items::Now(|view, _| abbreviations_at(view.shared.now_micros()).collect()),
    |zone: ZoneAt, view| {
        abbrev => text(&zone.abbreviation),
        utc_offset => Datum::Interval(Interval::new(0, 0, i64::from(zone.seconds_east) * 1_000_000)),
        is_dst => yes(zone.is_summer),
    }
}
