//! `pg_timezone_names`: the time zones that there are.

use super::{Args, Context};
use crate::{Function, SetRows};
use types::datetime::zones_at;
use types::oid::*;
use types::{Datum, Interval, SqlResult};

fn names(_: Args<'_>, context: Context<'_, '_>) -> SqlResult<SetRows> {
    let rows = zones_at(context.settings.transaction_timestamp).map(|zone| {
        let micros = i64::from(zone.seconds_east) * 1_000_000;
        Ok(vec![
            Datum::Text(zone.name.into()),
            Datum::Text(zone.abbreviation.into()),
            Datum::Interval(Interval::new(0, 0, micros)),
            Datum::Bool(zone.is_summer),
        ])
    });
    Ok(Box::new(rows))
}

pub(super) const FUNCTIONS: &[Function] = &[Function::set("pg_timezone_names", &[], RECORD, names)
    .stable()
    .columns(&[("name", TEXT), ("abbrev", TEXT), ("utc_offset", INTERVAL), ("is_dst", BOOL)])];
