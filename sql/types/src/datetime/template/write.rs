//! `to_char` for moments and intervals.

use super::tokens::{Case, Field, Token, tokens_of};
use super::write_date::{ROMAN, render_date, translated, year};
use crate::datetime::calendar::{Civil, EPOCH_JULIAN, civil_of, iso_week, iso_week_start};
use crate::datetime::timestamp::split;
use crate::datetime::{Interval, zone};
use crate::locale::FormatLocale;
use crate::{Settings, SqlError, SqlResult, sqlstate};

/// The values for a template's fields.
pub(super) struct Moment {
    pub(super) days: i64,
    pub(super) date: Civil,
    hour: i64,
    minute: i64,
    second: i64,
    micros: i64,
    /// Seconds east and abbreviation.
    zone: Option<(i32, String)>,
    interval: bool,
}

impl Moment {
    fn of_local(local: i64, zone: Option<(i32, String)>) -> Moment {
        let (days, clock) = split(local);
        let seconds = clock / 1_000_000;
        Moment {
            days,
            date: civil_of(days),
            hour: seconds / 3600,
            minute: seconds / 60 % 60,
            second: seconds % 60,
            micros: clock % 1_000_000,
            zone,
            interval: false,
        }
    }
}

/// Appends a timestamp by a template.
pub fn to_char_timestamp(
    local: i64,
    template: &str,
    settings: &Settings,
    out: &mut String,
) -> SqlResult<()> {
    fill(&Moment::of_local(local, None), template, settings.lc_time, out)
}

/// Appends a timestamp with time zone by a template, in the session's zone.
pub fn to_char_timestamptz(
    utc: i64,
    template: &str,
    settings: &Settings,
    out: &mut String,
) -> SqlResult<()> {
    let (seconds_east, abbreviation) = zone::offset_at(utc, &settings.time_zone);
    let local = utc.saturating_add(i64::from(seconds_east) * 1_000_000);
    fill(
        &Moment::of_local(local, Some((seconds_east, abbreviation))),
        template,
        settings.lc_time,
        out,
    )
}

/// An interval by a template.
pub fn to_char_interval(span: Interval, template: &str) -> SqlResult<String> {
    let seconds = span.micros / 1_000_000;
    let moment = Moment {
        // PostgreSQL counts 30 days for a month here.
        days: i64::from(span.months) * 30 + i64::from(span.days),
        date: Civil { year: i64::from(span.months / 12), month: span.months % 12, day: span.days },
        hour: seconds / 3600,
        minute: seconds / 60 % 60,
        second: seconds % 60,
        micros: span.micros % 1_000_000,
        zone: None,
        interval: true,
    };
    let mut out = String::new();
    fill(&moment, template, FormatLocale::default(), &mut out)?;
    Ok(out)
}

fn fill(moment: &Moment, template: &str, locale: FormatLocale, out: &mut String) -> SqlResult<()> {
    out.reserve(template.len() + 8);
    for token in tokens_of(template).iter() {
        match *token {
            Token::Literal(c) | Token::Separator(c) => out.push(c),
            Token::Fixed => {}
            Token::Field { field, case, fill, is_translated, ordinal, .. } => {
                let start = out.len();
                let name = (is_translated && !moment.interval)
                    .then(|| translated(moment, field, case, locale).map(Piece::Text));
                name.flatten().map_or_else(|| render(moment, field, case, fill), Ok)?.write(out);

                // `DDth` gives `01st`, `02nd` and so on.
                if let Some(ordinal_case) = ordinal {
                    let suffix = ordinal_suffix(&out[start..], ordinal_case);
                    out.push_str(&suffix);
                }
            }
        }
    }
    Ok(())
}

/// The ending of an ordinal number: st, nd, rd or th.
fn ordinal_suffix(number: &str, case: Case) -> String {
    let digits: Vec<u8> = number.bytes().filter(u8::is_ascii_digit).collect();
    // 11, 12 and 13 end with `th`.
    let teens = digits.len() > 1 && digits[digits.len() - 2] == b'1';

    let suffix = match digits.last() {
        Some(b'1') if !teens => "ST",
        Some(b'2') if !teens => "ND",
        Some(b'3') if !teens => "RD",
        _ => "TH",
    };

    if case == Case::Upper { suffix.to_owned() } else { suffix.to_ascii_lowercase() }
}

fn no_calendar() -> SqlError {
    SqlError::new(
        sqlstate::INVALID_DATETIME_FORMAT,
        "invalid format specification for an interval value",
    )
    .with_hint("Intervals are not tied to specific calendar dates.")
}

/// What a field shows. Most are numbers, which need no text of their own.
pub(super) enum Piece {
    /// With at least so many digits.
    Number(i64, usize),
    Text(String),
}

impl Piece {
    fn write(self, out: &mut String) {
        match self {
            Piece::Text(text) => out.push_str(&text),
            Piece::Number(value, width) => {
                // The sign does not count as a digit.
                out.push_str(if value < 0 { "-" } else { "" });
                let digits = value.unsigned_abs().checked_ilog10().unwrap_or(0) as usize + 1;
                (digits..width).for_each(|_| out.push('0'));
                crate::int::format(value.abs(), out);
            }
        }
    }
}

impl From<String> for Piece {
    fn from(text: String) -> Piece {
        Piece::Text(text)
    }
}

/// A number with at least `width` digits, unless the template turns padding off.
pub(super) fn number(value: i64, width: usize, fill: bool) -> Piece {
    Piece::Number(value, if fill { 0 } else { width })
}

pub(super) fn in_case(text: &str, case: Case) -> String {
    match case {
        Case::Upper => text.to_uppercase(),
        Case::Lower => text.to_lowercase(),
        Case::Title => text.to_owned(),
    }
}

/// A name, padded with spaces to the length of the longest one.
pub(super) fn name(text: &str, case: Case, width: usize, fill: bool) -> Piece {
    let text = in_case(text, case);
    Piece::Text(if fill { text } else { format!("{text:width$}") })
}

fn render(moment: &Moment, field: Field, case: Case, fill: bool) -> SqlResult<Piece> {
    Ok(match field {
        Field::Hour24 => number(moment.hour, 2, fill),
        Field::Hour12 => {
            let hour = moment.hour % 12;
            // The sign of an interval has its place even if noon does not show it.
            let width = if moment.hour < 0 && hour == 0 { 3 } else { 2 };
            number(if hour == 0 { 12 } else { hour }, width, fill)
        }
        Field::Minute => number(moment.minute, 2, fill),
        Field::Second => number(moment.second, 2, fill),
        Field::Fraction(digits) => {
            // The zeros stay even with `FM`: without them the digits would mean another fraction.
            let value = moment.micros / 10i64.pow(6 - digits);
            number(value, digits as usize, false)
        }
        Field::SecondOfDay => {
            (moment.hour * 3600 + moment.minute * 60 + moment.second).to_string().into()
        }
        Field::Meridian { points } => {
            // An interval may have more than 24 hours, or fewer than none.
            let late = moment.hour % 24 >= 12;
            let word = match (late, points) {
                (true, true) => "P.M.",
                (true, false) => "PM",
                (false, true) => "A.M.",
                (false, false) => "AM",
            };
            in_case(word, case).into()
        }
        // An interval has no date, so few of the other fields have a meaning for it.
        _ if moment.interval => return render_interval(moment, field, case, fill),
        Field::ZoneName | Field::ZoneHour | Field::ZoneMinute | Field::ZoneOffset => {
            render_zone(moment, field, case, fill)?.into()
        }
        _ => render_date(moment, field, case, fill),
    })
}

fn render_interval(moment: &Moment, field: Field, case: Case, fill: bool) -> SqlResult<Piece> {
    let date = moment.date;
    // The day that the parts would name as a date; month and day may be zero there.
    let calendar_day = loose_julian(date) - EPOCH_JULIAN;
    Ok(match field {
        Field::YearComma => format!("{},{:03}", date.year / 1000, date.year % 1000).into(),
        Field::Year(digits) => year(date.year, digits, fill),
        Field::Month => number(i64::from(date.month), 2, fill),
        Field::Day if fill => date.day.to_string().into(),
        Field::Day => format!("{:02}", date.day).into(),
        Field::DayOfYear => number(moment.days, 3, fill),
        Field::Week => number((moment.days - 1) / 7 + 1, 2, fill),
        Field::WeekOfMonth => ((date.day - 1) / 7 + 1).to_string().into(),
        Field::IsoWeek => number(iso_week(calendar_day).1, 2, fill),
        Field::IsoDayOfYear => {
            let (year, _) = iso_week(calendar_day);
            number(calendar_day - iso_week_start(year, 1) + 1, 3, fill)
        }
        Field::IsoYear(digits) => year(iso_week(calendar_day).0, digits, fill),
        // An interval without months has no quarter.
        Field::Quarter if date.month == 0 => String::new().into(),
        Field::Quarter => number(i64::from((date.month - 1) / 3 + 1), 1, fill),
        Field::Century => number(date.year / 100, 2, fill),
        Field::Julian => (calendar_day + EPOCH_JULIAN).to_string().into(),
        Field::MonthRoman if date.month == 0 && date.year == 0 => String::new().into(),
        Field::MonthRoman => name(ROMAN[roman_month(date)], case, 4, fill),
        _ => return Err(no_calendar()),
    })
}

/// Months before zero count back from XII. A whole year is its last month.
fn roman_month(date: Civil) -> usize {
    match date.month {
        0 if date.year > 0 => 11,
        0 => 0,
        month => ((month + 12 - i32::from(month > 0)) % 12) as usize,
    }
}

/// The Julian day of a date whose month and day may be invalid.
fn loose_julian(date: Civil) -> i64 {
    let month = i64::from(date.month);
    let (year, month) =
        if month > 2 { (date.year + 4800, month + 1) } else { (date.year + 4799, month + 13) };
    let century = year / 100;
    year * 365 - 32_167 + year / 4 - century
        + century / 4
        + 7834 * month / 256
        + i64::from(date.day)
}

fn render_zone(moment: &Moment, field: Field, case: Case, fill: bool) -> SqlResult<String> {
    // A value without a zone is shown as if it were in UTC, but without the zone's name.
    let Some((seconds_east, abbreviation)) = &moment.zone else {
        return Ok(match field {
            Field::ZoneName => String::new(),
            Field::ZoneHour | Field::ZoneOffset => "+00".to_owned(),
            _ => "00".to_owned(),
        });
    };

    let sign = if *seconds_east < 0 { '-' } else { '+' };
    let seconds = seconds_east.unsigned_abs();
    let (hours, minutes) = (seconds / 3600, seconds / 60 % 60);

    Ok(match field {
        Field::ZoneName => in_case(abbreviation, case),
        Field::ZoneHour => format!("{sign}{hours:02}"),
        Field::ZoneMinute => format!("{minutes:02}"),
        // `OF` shows minutes only where there are some: `+05:30`.
        _ => {
            let width = if fill { 0 } else { 2 };
            let minutes = if minutes == 0 { String::new() } else { format!(":{minutes:02}") };
            format!("{sign}{hours:0width$}{minutes}")
        }
    })
}
