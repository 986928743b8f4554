//! The fields of dates for `to_char`.

use super::tokens::{Case, Field};
use super::write::{Moment, Piece, in_case, name, number};
use crate::datetime::calendar::{
    EPOCH_JULIAN, MONTHS, WEEKDAYS, day_of_week, day_of_year, iso_week, iso_week_start,
};
use crate::locale::FormatLocale;

pub(super) const ROMAN: [&str; 12] =
    ["I", "II", "III", "IV", "V", "VI", "VII", "VIII", "IX", "X", "XI", "XII"];

/// The year as it is shown: years before 1 count backward from 1 BC.
fn shown_year(year: i64) -> i64 {
    if year > 0 { year } else { 1 - year }
}

pub(super) fn year(year: i64, digits: u32, fill: bool) -> Piece {
    match digits {
        4 => number(year, 4, fill),
        _ if fill => (year % 10i64.pow(digits)).to_string().into(),
        _ => format!("{:0width$}", year % 10i64.pow(digits), width = digits as usize).into(),
    }
}

pub(super) fn render_date(moment: &Moment, field: Field, case: Case, fill: bool) -> Piece {
    let date = moment.date;
    let days = moment.days;
    let month = (date.month - 1) as usize;
    let weekday = day_of_week(days);
    match field {
        Field::YearComma => {
            let shown = shown_year(date.year);
            format!("{},{:03}", shown / 1000, shown % 1000).into()
        }
        Field::Year(digits) => year(shown_year(date.year), digits, fill),
        Field::IsoYear(digits) => year(shown_year(iso_week(days).0), digits, fill),
        Field::Era { points } => in_case(era(date.year, points), case).into(),
        Field::MonthName => name(MONTHS[month], case, 9, fill),
        Field::MonthShort => in_case(&MONTHS[month][..3], case).into(),
        Field::Month => number(i64::from(date.month), 2, fill),
        Field::MonthRoman => name(ROMAN[month], case, 4, fill),
        Field::DayName => name(WEEKDAYS[weekday as usize], case, 9, fill),
        Field::DayShort => in_case(&WEEKDAYS[weekday as usize][..3], case).into(),
        Field::DayOfYear => number(day_of_year(date), 3, fill),
        Field::IsoDayOfYear => {
            let (year, _) = iso_week(days);
            number(days - iso_week_start(year, 1) + 1, 3, fill)
        }
        Field::Day => number(i64::from(date.day), 2, fill),
        // Sunday is 1 here, and 7 in `ID`.
        Field::DayOfWeek => (weekday + 1).to_string().into(),
        Field::IsoDayOfWeek => ((weekday + 6) % 7 + 1).to_string().into(),
        // Week 1 begins on January 1, on any weekday.
        Field::Week => number((day_of_year(date) - 1) / 7 + 1, 2, fill),
        Field::IsoWeek => number(iso_week(days).1, 2, fill),
        Field::WeekOfMonth => ((date.day - 1) / 7 + 1).to_string().into(),
        Field::Century => number(century(date.year), 2, fill),
        Field::Julian => (days + EPOCH_JULIAN).to_string().into(),
        Field::Quarter => (month / 3 + 1).to_string().into(),
        // Clock and zone were rendered before.
        _ => String::new().into(),
    }
}

/// The name of a month or day in a locale, without padding. `None` for other fields.
pub(super) fn translated(
    moment: &Moment,
    field: Field,
    case: Case,
    locale: FormatLocale,
) -> Option<String> {
    let name = match field {
        Field::MonthName | Field::MonthShort => {
            locale.months(field == Field::MonthShort).get(moment.date.month as usize - 1)?
        }
        Field::DayName | Field::DayShort => {
            locale.weekdays(field == Field::DayShort).get(day_of_week(moment.days) as usize)?
        }
        _ => return None,
    };

    let capitalized = |word: &str| {
        let (first, rest) = word.split_at(word.chars().next().map_or(0, char::len_utf8));
        first.to_uppercase() + &rest.to_lowercase()
    };
    let words = name.split_inclusive(|c: char| !c.is_alphanumeric());
    Some(if case == Case::Title { words.map(capitalized).collect() } else { in_case(name, case) })
}

fn era(year: i64, points: bool) -> &'static str {
    match (year <= 0, points) {
        (true, true) => "B.C.",
        (true, false) => "BC",
        (false, true) => "A.D.",
        (false, false) => "AD",
    }
}

fn century(year: i64) -> i64 {
    // No century has the number 0: the years from 100 BC to 1 BC are century -1.
    if year > 0 { (year - 1) / 100 + 1 } else { year / 100 - 1 }
}
