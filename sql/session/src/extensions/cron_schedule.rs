//! The schedules of `pg_cron`: crontab's five fields, its `@` words, or a number of seconds.

use std::ops::RangeInclusive;
use types::TimeZone;
use types::datetime::calendar::{civil_of, day_of_week, days_in_month};

const DAY_MINUTES: i64 = 24 * 60;

/// Days from 1970 to 2000.
const EPOCH_DAYS: i64 = 10_957;

/// No search goes further back.
const SEARCH_MINUTES: i64 = 7 * DAY_MINUTES;

/// No zone sets its clocks back by more.
const SHIFT_MINUTES: i64 = 180;

const MONTHS: &str = "jan feb mar apr may jun jul aug sep oct nov dec";
const WEEKDAYS: &str = "sun mon tue wed thu fri sat";

/// When a job runs.
#[derive(Debug, PartialEq)]
pub enum Schedule {
    Calendar(Calendar),
    Seconds(i64),
    Reboot,
}

/// The five fields.
#[derive(Debug, PartialEq)]
pub struct Calendar {
    minutes: Field,
    hours: Field,
    /// Day 0 is the last of the month, `$`.
    days: Field,
    months: Field,
    weekdays: Field,
}

#[derive(Debug, PartialEq)]
struct Field {
    /// A bit for each value.
    values: u64,
    /// It begins with `*`.
    is_wildcard: bool,
}

impl Schedule {
    /// `None` if it is invalid.
    pub fn parse(text: &str) -> Option<Schedule> {
        let is_unit = |word: &str| matches!(&*word.to_ascii_lowercase(), "second" | "seconds");
        match text.split_ascii_whitespace().collect::<Vec<_>>()[..] {
            ["@reboot" | "@restart", ..] => Some(Schedule::Reboot),
            ["@yearly" | "@annually", ..] => Schedule::parse("0 0 1 1 *"),
            ["@monthly", ..] => Schedule::parse("0 0 1 * *"),
            ["@weekly", ..] => Schedule::parse("0 0 * * 0"),
            ["@daily" | "@midnight", ..] => Schedule::parse("0 0 * * *"),
            ["@hourly", ..] => Schedule::parse("0 * * * *"),
            [count, unit] if is_unit(unit) => {
                count.parse().ok().filter(|count| (1..60).contains(count)).map(Schedule::Seconds)
            }

            // In a crontab the command follows, so `pg_cron` ignores the rest.
            [minutes, hours, days, months, weekdays, ..] => Some(Schedule::Calendar(Calendar {
                minutes: Field::parse(minutes, 0..=59, "")?,
                hours: Field::parse(hours, 0..=23, "")?,
                days: match days {
                    "$" => Field { values: 1, is_wildcard: false },
                    _ => Field::parse(days, 1..=31, "")?,
                },
                months: Field::parse(months, 1..=12, MONTHS)?,
                weekdays: Field::parse(weekdays, 0..=7, WEEKDAYS)?,
            })),
            _ => None,
        }
    }
}

impl Field {
    fn parse(text: &str, bounds: RangeInclusive<usize>, names: &str) -> Option<Field> {
        let value = |word: &str| {
            let named = names.split_whitespace().position(|name| name.eq_ignore_ascii_case(word));
            let number = word.parse().ok().filter(|_| !word.starts_with('+'));
            named.map(|at| at + bounds.start()).or(number).filter(|value| bounds.contains(value))
        };

        let mut values = 0;
        for item in text.split(',') {
            let (range, step) = item.split_once('/').unwrap_or((item, "1"));
            let range = match range.split_once('-') {
                Some((first, last)) => value(first)?..=value(last)?,
                None if range == "*" => bounds.clone(),
                None => value(item)?..=value(item)?,
            };
            let step: usize = step.parse().ok().filter(|step| *step > 0)?;
            range.step_by(step).for_each(|value| values |= 1_u64 << value);
        }
        Some(Field { values, is_wildcard: text.starts_with('*') })
    }

    fn has(&self, value: i64) -> bool {
        self.values & (1 << value) != 0
    }
}

impl Calendar {
    /// True if a run is due after `since` and up to `now`, in seconds since 1970. If not, `since` advances.
    pub fn seek(&self, since: &mut i64, now: i64, zone: &TimeZone) -> bool {
        let first = (*since / 60 + 1).max(now / 60 - SEARCH_MINUTES);
        let is_due = (first..=now / 60).any(|minute| self.fires(minute, zone));
        if !is_due {
            *since = now.max(*since);
        }
        is_due
    }

    /// As in cron, a fixed time of day runs once, even if the zone skips or repeats it.
    fn fires(&self, minute: i64, zone: &TimeZone) -> bool {
        let offset = |minute: i64| i64::from(zone.seconds_east_at(minute * 60)) / 60;
        let local = minute + offset(minute);
        if self.minutes.is_wildcard || self.hours.is_wildcard {
            return self.matches(local);
        }

        let earlier = offset(minute - SHIFT_MINUTES);
        let is_repeated = earlier > offset(minute) && offset(local - earlier) == earlier;
        !is_repeated && (minute + offset(minute - 1)..=local).any(|local| self.matches(local))
    }

    /// For a minute of local time since 1970.
    fn matches(&self, local: i64) -> bool {
        let (days, minute) =
            (local.div_euclid(DAY_MINUTES) - EPOCH_DAYS, local.rem_euclid(DAY_MINUTES));
        let (date, weekday) = (civil_of(days), day_of_week(days));
        let is_last = date.day == days_in_month(date.year, date.month);
        let by_date = self.days.has(date.day.into()) || is_last && self.days.has(0);
        let by_weekday = self.weekdays.has(weekday) || weekday == 0 && self.weekdays.has(7);

        let is_day = match self.days.is_wildcard || self.weekdays.is_wildcard {
            true => by_date && by_weekday,
            false => by_date || by_weekday,
        };
        is_day
            && self.months.has(date.month.into())
            && self.hours.has(minute / 60)
            && self.minutes.has(minute % 60)
    }
}
