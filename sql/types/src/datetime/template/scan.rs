//! Finds the fields of a template in a text.

use super::reader::Reader;
use super::tokens::{Field, Token};
use crate::locale::FormatLocale;
use crate::{SqlError, SqlResult, TimeZone, sqlstate};

/// The values of the template's fields. Zero is a field that the text does not have.
#[derive(Default)]
pub(super) struct FieldValues {
    pub(super) year: i64,
    /// Digits that the template's year has.
    pub(super) year_digits: u32,
    pub(super) century: i64,
    pub(super) month: i64,
    pub(super) day: i64,
    pub(super) day_of_year: i64,
    pub(super) week: i64,
    pub(super) week_of_month: i64,
    /// 1 is Sunday.
    pub(super) weekday: i64,
    pub(super) julian: i64,
    /// Whether year, week and day of the year are those of ISO 8601. `None` until one was read.
    calendar: Option<bool>,
    pub(super) hour: i64,
    pub(super) minute: i64,
    pub(super) second: i64,
    pub(super) second_of_day: i64,
    pub(super) millis: i64,
    pub(super) micros: i64,
    /// Digits after the point of a second to which the result is rounded.
    pub(super) precision: Option<u32>,
    pub(super) twelve_hours: bool,
    pub(super) afternoon: bool,
    pub(super) before_christ: bool,
    /// 1 is east of Greenwich, -1 west.
    pub(super) zone_sign: i64,
    pub(super) zone_hour: i64,
    pub(super) zone_minute: i64,
    /// That of an abbreviation.
    pub(super) zone: Option<TimeZone>,
}

impl FieldValues {
    pub(super) fn is_iso(&self) -> bool {
        self.calendar == Some(true)
    }
}

pub(super) fn field_range(input: &str) -> SqlError {
    SqlError::new(
        sqlstate::DATETIME_FIELD_OVERFLOW,
        format!("date/time field value out of range: \"{input}\""),
    )
}

/// Reads a text by a template. What the text does not reach keeps its default.
///
/// A strict template must fit exactly. Only white space in front of fields is free.
pub(super) fn scan(
    input: &str,
    tokens: &[Token],
    is_strict: bool,
    settings: &crate::Settings,
) -> SqlResult<FieldValues> {
    let mut found = FieldValues::default();
    let mut rest = input;
    // Separators of the text that the template has not accounted for.
    let mut surplus = 0;
    let mut is_fixed = false;

    for (at, token) in tokens.iter().enumerate() {
        // A short text is no error: `to_date('2024', 'YYYY-MM-DD')` is January 1.
        if rest.is_empty() {
            if is_strict {
                return Err(misfit("input string is too short for datetime format"));
            }
            break;
        }

        let is_text = is_text(token);
        is_fixed |= *token == Token::Fixed;
        if !is_fixed && (at == 0 || matches!(token, Token::Field { .. })) {
            surplus += skip_spaces(&mut rest);
        }

        match token {
            Token::Literal(c) | Token::Separator(c) if is_strict => {
                rest = behind(rest, *c, is_text)?;
                surplus = 0;
            }
            Token::Fixed => {}
            Token::Literal(_) | Token::Separator(_) if is_fixed => rest = skip_one(rest),
            // The text may already have been skipped together with separators.
            _ if is_text && surplus > 0 => surplus -= 1,
            _ if is_text => rest = skip_one(rest),
            Token::Literal(_) | Token::Separator(_) => match rest.starts_with(is_separator) {
                true => rest = skip_one(rest),
                false => surplus -= 1,
            },
            Token::Field { field, name, fill, is_translated, ordinal, .. } => {
                let exact = !fill && ordinal.is_none() && starts_with_digit(tokens.get(at + 1));
                // A minus sign that was taken for one separator too many belongs to the zone.
                let after_minus = surplus > 0 && input[..input.len() - rest.len()].ends_with('-');
                let locale =
                    if *is_translated { settings.lc_time } else { FormatLocale::default() };
                let reader = Reader { rest, name, exact, after_minus, locale, settings };
                rest = behind_field(reader, *field, ordinal.is_some(), &mut found)?;
                surplus = if is_strict || is_fixed { 0 } else { skip_spaces(&mut rest) };
            }
        }
    }

    if is_strict && !rest.trim_start().is_empty() {
        return Err(misfit("trailing characters remain in input string after datetime format"));
    }
    Ok(found)
}

/// Whether the text must have a character of its own for this one.
fn is_text(token: &Token) -> bool {
    match token {
        Token::Literal(_) => true,
        Token::Separator(c) => !is_separator(*c),
        Token::Field { .. } | Token::Fixed => false,
    }
}

/// What follows a character that a strict template demands.
fn behind(text: &str, c: char, is_text: bool) -> SqlResult<&str> {
    let kind = if is_text { "character" } else { "separator" };
    text.strip_prefix(c).ok_or_else(|| misfit(format!("unmatched format {kind} \"{c}\"")))
}

/// Reads a field and returns the text behind it.
fn behind_field<'a>(
    mut reader: Reader<'a>,
    field: Field,
    has_ending: bool,
    found: &mut FieldValues,
) -> SqlResult<&'a str> {
    check_calendar(field, found)?;
    reader.field(field, found)?;

    // `DDth` skips the two letters of the ending.
    Ok(if has_ending { reader.rest.get(2..).unwrap_or("") } else { reader.rest })
}

pub(super) fn misfit(message: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::INVALID_DATETIME_FORMAT, message)
}

fn is_separator(c: char) -> bool {
    c.is_ascii_whitespace() || c.is_ascii_punctuation()
}

/// Skips white space and returns how much there was.
fn skip_spaces(rest: &mut &str) -> i32 {
    let trimmed = rest.trim_start();
    let skipped = rest.len() - trimmed.len();
    *rest = trimmed;
    skipped as i32
}

fn skip_one(text: &str) -> &str {
    text.chars().next().map_or("", |c| &text[c.len_utf8()..])
}

/// Whether digits follow directly. Then a number ends where its field does.
fn starts_with_digit(next: Option<&Token>) -> bool {
    match next {
        // The fields that begin with a letter or a sign.
        Some(Token::Field { field, .. }) => !matches!(
            field,
            Field::Meridian { .. }
                | Field::Era { .. }
                | Field::MonthName
                | Field::MonthShort
                | Field::MonthRoman
                | Field::DayName
                | Field::DayShort
                | Field::ZoneName
                | Field::ZoneHour
                | Field::ZoneOffset
        ),
        Some(Token::Literal(c) | Token::Separator(c)) => c.is_ascii_digit(),
        Some(Token::Fixed) | None => false,
    }
}

/// ISO 8601 weeks and the usual calendar do not go together.
fn check_calendar(field: Field, found: &mut FieldValues) -> SqlResult<()> {
    let is_iso = match field {
        // `IYYY`, `IDDD`, `ID` and `IW`.
        Field::IsoYear(_) | Field::IsoDayOfYear | Field::IsoDayOfWeek | Field::IsoWeek => true,
        Field::YearComma
        | Field::Year(_)
        | Field::Century
        | Field::MonthName
        | Field::MonthShort
        | Field::MonthRoman
        | Field::Month
        | Field::Day
        | Field::DayOfYear
        | Field::DayOfWeek
        | Field::Week
        | Field::WeekOfMonth => false,
        // Fields such as the time or the name of a day go with both calendars.
        _ => return Ok(()),
    };

    if found.calendar.is_some_and(|before| before != is_iso) {
        return Err(misfit("invalid combination of date conventions").with_hint(
            "Do not mix Gregorian and ISO week date conventions in a formatting template.",
        ));
    }
    found.calendar = Some(is_iso);
    Ok(())
}
