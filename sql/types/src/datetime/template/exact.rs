//! Texts that must fit a template exactly: the method `.datetime()` of a `jsonpath`.

use super::read::{clock_of, day_of, offset_of};
use super::scan::{misfit, scan};
use super::tokens::{Field, Token, tokens_of};
use crate::SqlResult;
use crate::datetime::date::{DATE_END, DATE_MIN};
use crate::datetime::{ZonedTime, check_timestamp, out_of_range, round_time, round_timestamp};

/// What a text says; the template decides which of them it is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Moment {
    Date(i32),
    Time(i64),
    ZonedTime(ZonedTime),
    Timestamp(i64),
    /// The moment, and the offset of the zone that the text names.
    ZonedTimestamp {
        utc: i64,
        seconds_east: i32,
    },
}

/// Characters that may stand between fields.
const SEPARATORS: &str = "-./,':; ";

/// Reads a text.
pub fn parse_exactly(input: &str, template: &str) -> SqlResult<Moment> {
    let tokens = tokens_of(template);

    check_separators(&tokens)?;

    let found = scan(input, &tokens, true, &Default::default())?;
    let (day, clock) = (day_of(&found, input)?, clock_of(&found, input)?);
    let seconds_east = offset_of(&found, input)?.unwrap_or(0);

    // `FF3` in the template rounds the value to three digits.
    let digits = found.precision.map_or(6, |digits| digits as i32);

    let parts = |part| has_part(&tokens, part);

    // Computed only where the type has both parts: other types must not fail here.
    let local = || {
        let midnight = day.checked_mul(86_400_000_000);
        midnight.and_then(|at| at.checked_add(clock)).ok_or_else(|| out_of_range("timestamp"))
    };

    // The type follows from the template alone: all texts that fit it give the same type.
    match (parts(Part::Date), parts(Part::Time), parts(Part::Zone)) {
        (true, true, true) => {
            let utc = local()? - i64::from(seconds_east) * 1_000_000;
            let utc = check_timestamp(round_timestamp(utc, digits))?;
            Ok(Moment::ZonedTimestamp { utc, seconds_east })
        }
        (true, true, false) => {
            check_timestamp(round_timestamp(local()?, digits)).map(Moment::Timestamp)
        }
        (true, false, true) => Err(misfit("datetime format is zoned but not timed")),
        (true, false, false) if (DATE_MIN..DATE_END).contains(&day) => Ok(Moment::Date(day as i32)),
        (true, false, false) => Err(out_of_range("date")),
        (false, true, true) => {
            Ok(Moment::ZonedTime(ZonedTime { micros: round_time(clock, digits), seconds_east }))
        }
        (false, true, false) => Ok(Moment::Time(round_time(clock, digits))),
        (false, false, _) => Err(misfit("datetime format is not dated and not timed")),
    }
}

/// Whether the values of a template have a time zone.
pub fn has_zone(template: &str) -> bool {
    has_part(&tokens_of(template), Part::Zone)
}

fn has_part(tokens: &[Token], part: Part) -> bool {
    tokens
        .iter()
        .any(|token| matches!(token, Token::Field { field, .. } if part_of(*field) == part))
}

fn check_separators(tokens: &[Token]) -> SqlResult<()> {
    // Only `.datetime()` is so strict. `to_date` takes any separator.
    for token in tokens.iter() {
        if let Token::Separator(c) = token
            && !SEPARATORS.contains(*c)
        {
            return Err(misfit(format!("invalid datetime format separator: \"{c}\"")));
        }
    }
    Ok(())
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Part {
    Date,
    Time,
    Zone,
}

fn part_of(field: Field) -> Part {
    match field {
        Field::ZoneName | Field::ZoneHour | Field::ZoneMinute | Field::ZoneOffset => Part::Zone,
        Field::Hour24
        | Field::Hour12
        | Field::Minute
        | Field::Second
        | Field::SecondOfDay
        | Field::Fraction(_)
        | Field::Meridian { .. } => Part::Time,
        _ => Part::Date,
    }
}
