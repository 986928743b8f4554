//! Methods that convert a value to a type: `.integer()`, `.decimal(6, 2)`, `.timestamp_tz()`.

use super::method::misfit;
use super::{Item, Search, moment, problem};
use types::datetime::template::Moment;
use types::datetime::{self, ZonedTime, round_time, round_timestamp};
use types::jsonb::{Node, View};
use types::jsonpath::Conversion;
use types::sqlstate::{
    INVALID_ARGUMENT_FOR_SQL_JSON_DATETIME_FUNCTION as NO_MOMENT,
    NON_NUMERIC_SQL_JSON_ITEM as NO_NUMBER,
};
use types::{
    Datum, Jsonb, Numeric, Settings, SqlError, SqlResult, SqlState, SqlType, numeric, oid, typmod,
};

impl<'a> Search<'a> {
    pub(super) fn converted(
        &self,
        item: &Item<'a>,
        method: Conversion,
        modifiers: &[Numeric],
    ) -> SqlResult<Item<'a>> {
        Ok(Item::Made(match method {
            Conversion::String => Jsonb::string(&string(item)?),
            Conversion::Boolean => Node::of_bool(boolean(item)?).into(),
            Conversion::Integer => Jsonb::number(&integer(item, method, SqlType::INT4)?),
            Conversion::Bigint => Jsonb::number(&integer(item, method, SqlType::INT8)?),
            Conversion::Number | Conversion::Decimal => {
                Jsonb::number(&decimal(item, method, modifiers)?)
            }
            _ => return self.moment(item, method, modifiers.first()).map(Item::Moment),
        }))
    }

    fn moment(
        &self,
        item: &Item<'a>,
        method: Conversion,
        precision: Option<&Numeric>,
    ) -> SqlResult<Moment> {
        let Some(View::String(text)) = item.json() else {
            return Err(misfit(NO_MOMENT, method.name(), "a string"));
        };
        let digits = precision
            .map_or(Ok(6), |own| modifier(own, "time precision", method, NO_MOMENT))?
            .min(6);
        let unknown = || {
            problem(NO_MOMENT, format!("{} format is not recognized: \"{text}\"", method.name()))
        };
        let read = moment::read_iso(text, &moment::NEWER_ZONES).ok_or_else(unknown)?;

        Ok(match self.cast(read, method)?.ok_or_else(unknown)? {
            date @ Moment::Date(_) => date,
            Moment::Time(micros) => Moment::Time(round_time(micros, digits)),
            Moment::ZonedTime(time) => {
                Moment::ZonedTime(ZonedTime { micros: round_time(time.micros, digits), ..time })
            }
            Moment::Timestamp(micros) => Moment::Timestamp(round_timestamp(micros, digits)),
            Moment::ZonedTimestamp { utc, seconds_east } => {
                Moment::ZonedTimestamp { utc: round_timestamp(utc, digits), seconds_east }
            }
        })
    }

    /// `None` if there is no such cast.
    fn cast(&self, value: Moment, to: Conversion) -> SqlResult<Option<Moment>> {
        let session = |from: &str, to: &str| self.session.ok_or_else(|| moment::no_zone(from, to));
        let zoned = |local: i64, from: &str| -> SqlResult<Moment> {
            let utc = datetime::timestamp_to_timestamptz(local, session(from, "timestamptz")?)?;
            Ok(Moment::ZonedTimestamp { utc, seconds_east: ((local - utc) / 1_000_000) as i32 })
        };

        Ok(Some(match (value, to) {
            (Moment::Date(_), Conversion::Date)
            | (Moment::Time(_), Conversion::Time)
            | (Moment::ZonedTime(_), Conversion::TimeTz)
            | (Moment::Timestamp(_), Conversion::Timestamp)
            | (Moment::ZonedTimestamp { .. }, Conversion::TimestampTz) => value,
            (Moment::Date(day), Conversion::Timestamp) => {
                Moment::Timestamp(datetime::date_to_timestamp(day)?)
            }
            (Moment::Date(day), Conversion::TimestampTz) => {
                zoned(datetime::date_to_timestamp(day)?, "date")?
            }
            (Moment::Time(micros), Conversion::TimeTz) => {
                Moment::ZonedTime(datetime::time_to_timetz(micros, session("time", "timetz")?)?)
            }
            (Moment::ZonedTime(time), Conversion::Time) => {
                session("timetz", "time").map(|_| Moment::Time(time.micros))?
            }
            (Moment::Timestamp(local), Conversion::Date) => {
                Moment::Date(datetime::timestamp_to_date(local))
            }
            (Moment::Timestamp(local), Conversion::Time) => {
                return Ok(datetime::timestamp_to_time(local).map(Moment::Time));
            }
            (Moment::Timestamp(local), Conversion::TimestampTz) => zoned(local, "timestamp")?,

            // PostgreSQL reads the session's zone here even in an immutable function, which would spoil an index.
            (Moment::ZonedTimestamp { utc, .. }, Conversion::TimeTz) => {
                let settings = session("timestamptz", "timetz")?;
                Moment::ZonedTime(datetime::timestamptz_to_timetz(utc, settings)?)
            }
            (Moment::ZonedTimestamp { utc, .. }, _) => {
                let local =
                    datetime::timestamptz_to_timestamp(utc, session("timestamptz", to.name())?)?;
                return self.cast(Moment::Timestamp(local), to);
            }
            _ => return Ok(None),
        }))
    }
}

fn string(item: &Item<'_>) -> SqlResult<String> {
    match (item, item.json()) {
        (Item::Moment(value), _) => Ok(moment::text(*value)),
        (_, Some(View::String(text))) => Ok(text.to_string()),
        (_, Some(View::Number(number))) => Ok(number.to_string()),
        (_, Some(View::Bool(truth))) => Ok(truth.to_string()),
        _ => Err(misfit(NO_NUMBER, "string", "a boolean, string, numeric, or datetime value")),
    }
}

fn boolean(item: &Item<'_>) -> SqlResult<bool> {
    let found = match item.json() {
        Some(View::Bool(truth)) => Some(truth),
        Some(View::Number(number)) => number.to_string().parse::<i32>().ok().map(|own| own != 0),
        Some(View::String(text)) => {
            let read = parsed(text, SqlType::BOOL).filter(|_| text.trim().len() == text.len());
            read.map(|truth| matches!(truth, Datum::Bool(true)))
        }
        _ => return Err(misfit(NO_NUMBER, "boolean", "a boolean, string, or numeric value")),
    };
    found.ok_or_else(|| invalid(item, Conversion::Boolean, "boolean"))
}

/// A number is rounded, but a text must be an integer.
fn integer(item: &Item<'_>, method: Conversion, ty: SqlType) -> SqlResult<Numeric> {
    let found = match item.json() {
        Some(View::Number(number)) => parsed(&numeric::round(&number, 0)?.to_string(), ty),
        Some(View::String(text)) => parsed(text, ty),
        _ => return Err(misfit(NO_NUMBER, method.name(), "a string or numeric value")),
    };
    crate::native::integer_of(&found.ok_or_else(|| invalid(item, method, method.name()))?)
        .map(Numeric::from)
}

fn decimal(item: &Item<'_>, method: Conversion, modifiers: &[Numeric]) -> SqlResult<Numeric> {
    let number = match item.json() {
        Some(View::Number(number)) => number,
        Some(View::String(text)) => {
            numeric::parse(text).map_err(|_| invalid(item, method, "numeric"))?
        }
        _ => return Err(misfit(NO_NUMBER, method.name(), "a string or numeric value")),
    };
    if !number.is_finite() {
        let message =
            format!("NaN or Infinity is not allowed for jsonpath item method .{}()", method.name());
        return Err(problem(NO_NUMBER, message));
    }

    let named = modifiers.iter().zip(["precision", "scale"]);
    let modifiers: SqlResult<Vec<i32>> =
        named.map(|(own, what)| modifier(own, what, method, NO_NUMBER)).collect();
    numeric::apply_typmod(&number, typmod::encode(oid::NUMERIC, &modifiers?)?)
        .map_err(|_| invalid(item, method, "numeric"))
}

fn parsed(text: &str, ty: SqlType) -> Option<Datum> {
    types::text::parse(ty, text, &Settings::default()).ok()
}

fn modifier(value: &Numeric, what: &str, method: Conversion, code: SqlState) -> SqlResult<i32> {
    let name = method.name();
    let message =
        || format!("{what} of jsonpath item method .{name}() is out of range for type integer");
    numeric::to_i32(value).map_err(|_| problem(code, message()))
}

fn invalid(item: &Item<'_>, method: Conversion, ty: &str) -> SqlError {
    let (shown, name) = (string(item).unwrap_or_default(), method.name());
    problem(
        NO_NUMBER,
        format!("argument \"{shown}\" of jsonpath item method .{name}() is invalid for type {ty}"),
    )
}
