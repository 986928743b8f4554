//! Time zones that say themselves what they are: `UTC+3`, `<+03>-03`, `CST6CDT,M3.2.0,M11.1.0`.

use super::calendar::{Civil, EPOCH_DAYS, civil_of, day_of_week, days_of};

const DAY: i64 = 86_400;
/// When clocks change if a zone with summer time does not say it: as in the United States.
const USUAL_RULES: [Rule; 2] = [
    Rule { month: 3, week: 2, weekday: 0, time: 7200 },
    Rule { month: 11, week: 1, weekday: 0, time: 7200 },
];
/// Largest offset, in hours.
const HOURS_MAX: i32 = 167;

/// A POSIX specification. Unlike in its text, offsets are positive east of Greenwich.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PosixZone {
    /// The specification as it was written.
    pub name: String,
    standard: Clock,
    summer: Option<Summer>,
}

/// What clocks show.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Clock {
    seconds_east: i32,
    abbreviation: String,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Summer {
    clock: Clock,
    /// It begins and ends.
    rules: [Rule; 2],
}

/// `M3.2.0/2`: the second Sunday in March, at two o'clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Rule {
    month: u8,
    /// 5 is the last one of the month.
    week: i64,
    weekday: i64,
    /// Seconds of the day.
    time: i64,
}

impl PosixZone {
    /// Reads a specification.
    pub(crate) fn parse(text: &str) -> Option<PosixZone> {
        let mut rest = text;
        let abbreviation = take_name(&mut rest)?;
        // The letters may be missing, but then it must not look like a plain number.
        if abbreviation.is_empty() && !text.starts_with(['+', '-', '<']) && !text.contains(':') {
            return None;
        }
        let standard = Clock { seconds_east: -take_offset(&mut rest)?, abbreviation };
        let summer = if rest.is_empty() { None } else { Some(take_summer(rest, &standard)?) };
        Some(PosixZone { name: text.to_owned(), standard, summer })
    }

    /// The offset in seconds east of UTC, and the abbreviation, at a moment in seconds since 1970.
    pub(crate) fn at(&self, unix_seconds: i64) -> (i32, &str) {
        let Some(summer) = &self.summer else {
            return (self.standard.seconds_east, &self.standard.abbreviation);
        };

        let local = unix_seconds + i64::from(self.standard.seconds_east);
        let year = civil_of(local.div_euclid(DAY) - EPOCH_DAYS).year;

        // Summer time begins by the standard clock and ends by the summer clock.
        let [start, end] = summer.rules.map(|rule| rule.local_seconds(year));
        let start = start - i64::from(self.standard.seconds_east);
        let end = end - i64::from(summer.clock.seconds_east);

        // South of the equator, summer time begins late in a year and ends early in the next one.
        let is_summer = match start <= end {
            true => (start..end).contains(&unix_seconds),
            false => !(end..start).contains(&unix_seconds),
        };

        let clock = if is_summer { &summer.clock } else { &self.standard };
        (clock.seconds_east, &clock.abbreviation)
    }
}

impl Rule {
    /// The local time of the change in a year, in seconds since 1970.
    fn local_seconds(&self, year: i64) -> i64 {
        let first = days_of(Civil { year, month: self.month.into(), day: 1 });
        let next_month = match self.month {
            12 => days_of(Civil { year: year + 1, month: 1, day: 1 }),
            month => days_of(Civil { year, month: (month + 1).into(), day: 1 }),
        };

        let to_weekday = (self.weekday - day_of_week(first)).rem_euclid(7);
        let mut day = first + to_weekday + 7 * (self.week - 1);
        // Week 5 means the last one of the month.
        while day >= next_month {
            day -= 7;
        }
        (day + EPOCH_DAYS) * DAY + self.time
    }
}

/// `CST` or `<+03>`; empty if there is none.
fn take_name(rest: &mut &str) -> Option<String> {
    let (name, behind) = match rest.strip_prefix('<') {
        Some(quoted) => quoted.split_once('>')?,
        None => rest.split_at(rest.find(|c: char| !c.is_ascii_alphabetic()).unwrap_or(rest.len())),
    };
    *rest = behind;
    Some(name.to_ascii_uppercase())
}

/// `-03:30` in seconds, as it is written.
fn take_offset(rest: &mut &str) -> Option<i32> {
    let (sign, digits) = match rest.strip_prefix('-') {
        Some(digits) => (-1, digits),
        None => (1, rest.strip_prefix('+').unwrap_or(rest)),
    };

    let end = digits.find(|c: char| !c.is_ascii_digit() && c != ':').unwrap_or(digits.len());
    let (time, behind) = digits.split_at(end);
    *rest = behind;

    let mut seconds = 0;
    let mut parts = time.split(':');
    // Minutes and seconds may be missing.
    for unit in [3600, 60, 1] {
        match parts.next() {
            // A part of 16 bits cannot make the sum overflow.
            Some(part) => seconds += part.parse::<u16>().ok().map(i32::from)? * unit,
            None => break,
        }
    }
    (parts.next().is_none() && seconds <= HOURS_MAX * 3600).then_some(sign * seconds)
}

/// The summer clock, which is an hour ahead unless it says otherwise, and its rules.
fn take_summer(text: &str, standard: &Clock) -> Option<Summer> {
    let mut rest = text;
    let abbreviation = take_name(&mut rest).filter(|name| !name.is_empty())?;
    let seconds_east = match rest.starts_with(',') || rest.is_empty() {
        true => standard.seconds_east + 3600,
        // POSIX counts west of Greenwich as positive.
        false => -take_offset(&mut rest)?,
    };

    let rules = match rest.strip_prefix(',') {
        // PostgreSQL then takes the rules of the United States.
        None if rest.is_empty() => USUAL_RULES,
        None => return None,
        Some(rules) => {
            let (start, end) = rules.split_once(',')?;
            [rule(start)?, rule(end)?]
        }
    };
    Some(Summer { clock: Clock { seconds_east, abbreviation }, rules })
}

fn rule(text: &str) -> Option<Rule> {
    let (date, time) = match text.split_once('/') {
        Some((date, mut time)) => (date, take_offset(&mut time).filter(|_| time.is_empty())?),
        // Without a time the clock changes at two.
        None => (text, 7200),
    };

    let mut numbers = date.strip_prefix('M')?.split('.').map(|part| part.parse::<u8>().ok());
    let (month, week, weekday) = (numbers.next()??, numbers.next()??, numbers.next()??);
    let is_valid = (1..=12).contains(&month) && (1..=5).contains(&week) && weekday < 7;
    (is_valid && numbers.next().is_none()).then_some(Rule {
        month,
        week: week.into(),
        weekday: weekday.into(),
        time: time.into(),
    })
}
