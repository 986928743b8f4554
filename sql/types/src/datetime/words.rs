//! The words of date, time and interval text.

/// The meaning of a word in the text of a date or time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum DateWord {
    Ad,
    Bc,
    Am,
    Pm,
    Month(i32),
    Weekday,
    /// `at`, `on`: no meaning.
    Ignored,
    /// `dst`: summer time of the zone before it.
    DaylightModifier,
    /// `t`: an ISO time follows.
    IsoTime,
    /// `j`, `jd`, `julian`: a Julian day follows.
    Julian,
    /// `y`, `m`, `d`, `h`, `mm`, `s` in front of a number.
    Unit(Unit),
    Now,
    Today,
    Tomorrow,
    Yesterday,
    AllBalls,
    Epoch,
    Infinity,
    NegInfinity,
}

/// A unit of time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unit {
    Microsecond,
    Millisecond,
    Second,
    Minute,
    Hour,
    Day,
    Week,
    Month,
    Quarter,
    Year,
    Decade,
    Century,
    Millennium,
}

/// Whether a word names the hour or a smaller unit: `hours`, `MS`.
pub fn is_hour_or_less(word: &str) -> bool {
    use Unit::{Hour, Microsecond, Millisecond, Minute, Second};
    let found = unit(&word.to_ascii_lowercase());
    matches!(found, Some(Microsecond | Millisecond | Second | Minute | Hour))
}

/// Only the first ten letters of a word count.
const WORD_LENGTH: usize = 10;

fn cut(word: &str) -> &str {
    word.get(..WORD_LENGTH).unwrap_or(word)
}

/// True if the letters have a meaning in the text of a date.
pub(super) fn is_date_word(word: &str) -> bool {
    date_word(word).is_some() || matches!(cut(word), "dow" | "doy" | "isodow" | "isoyear")
}

/// The meaning of a word in lower case.
pub(super) fn date_word(word: &str) -> Option<DateWord> {
    Some(match cut(word) {
        "ad" => DateWord::Ad,
        "bc" => DateWord::Bc,
        "am" => DateWord::Am,
        "pm" => DateWord::Pm,
        "jan" | "january" => DateWord::Month(1),
        "feb" | "february" => DateWord::Month(2),
        "mar" | "march" => DateWord::Month(3),
        "apr" | "april" => DateWord::Month(4),
        "may" => DateWord::Month(5),
        "jun" | "june" => DateWord::Month(6),
        "jul" | "july" => DateWord::Month(7),
        "aug" | "august" => DateWord::Month(8),
        "sep" | "sept" | "september" => DateWord::Month(9),
        "oct" | "october" => DateWord::Month(10),
        "nov" | "november" => DateWord::Month(11),
        "dec" | "december" => DateWord::Month(12),
        "sun" | "sunday" | "mon" | "monday" | "tue" | "tues" | "tuesday" | "wed" | "weds"
        | "wednesday" | "thu" | "thur" | "thurs" | "thursday" | "fri" | "friday" | "sat"
        | "saturday" => DateWord::Weekday,
        // `2024-02-03 at 10:00`.
        "at" | "on" => DateWord::Ignored,
        "dst" => DateWord::DaylightModifier,
        // As in `2024-02-03T10:00`.
        "t" => DateWord::IsoTime,
        "j" | "jd" | "julian" => DateWord::Julian,
        // Units of a date: `y2024m2d3`.
        "y" => DateWord::Unit(Unit::Year),
        "m" => DateWord::Unit(Unit::Month),
        "d" => DateWord::Unit(Unit::Day),
        "h" => DateWord::Unit(Unit::Hour),
        "mm" => DateWord::Unit(Unit::Minute),
        "s" => DateWord::Unit(Unit::Second),
        "now" => DateWord::Now,
        "today" => DateWord::Today,
        "tomorrow" => DateWord::Tomorrow,
        "yesterday" => DateWord::Yesterday,
        "allballs" => DateWord::AllBalls,
        "epoch" => DateWord::Epoch,
        "infinity" | "+infinity" => DateWord::Infinity,
        "-infinity" => DateWord::NegInfinity,
        _ => return None,
    })
}

/// The unit that a word of interval text names, in lower case.
pub(crate) fn unit(word: &str) -> Option<Unit> {
    Some(match cut(word) {
        // Words are cut to ten characters: `microsecond` is `microsecon` here.
        "us" | "usec" | "usecond" | "useconds" | "usecs" | "microsecon" => Unit::Microsecond,
        "ms" | "msec" | "msecond" | "mseconds" | "msecs" | "millisecon" => Unit::Millisecond,
        "s" | "sec" | "second" | "seconds" | "secs" => Unit::Second,
        // In the text of a date, `m` is a month instead.
        "m" | "min" | "mins" | "minute" | "minutes" => Unit::Minute,
        "h" | "hour" | "hours" | "hr" | "hrs" => Unit::Hour,
        "d" | "day" | "days" => Unit::Day,
        "w" | "week" | "weeks" => Unit::Week,
        "mon" | "mons" | "month" | "months" => Unit::Month,
        "qtr" | "quarter" => Unit::Quarter,
        "y" | "year" | "years" | "yr" | "yrs" => Unit::Year,
        "dec" | "decade" | "decades" | "decs" => Unit::Decade,
        "c" | "cent" | "centuries" | "century" => Unit::Century,
        "mil" | "millennia" | "millennium" | "mils" => Unit::Millennium,
        _ => return None,
    })
}
