//! `to_char`, `to_date` and `to_timestamp` of dates and times.

use super::{interval_of, micros_of};
use crate::native::{text as text_result, text_of};
use crate::{Call, EvalContext, Function, Value};
use types::datetime::{is_infinite, template};
use types::oid::*;
use types::{Datum, SqlResult};

fn timestamp_to_char(Call { args, context, out }: Call<'_>) -> SqlResult<Value<'_>> {
    let (moment, pattern) = (args.datum(0), args.text(1)?);
    let value = micros_of(&moment)?;
    if pattern.is_empty() || is_infinite(value) {
        // PostgreSQL shows no infinite moment by a template.
        return Ok(Value::NULL);
    }

    match *moment {
        Datum::Timestamp(_) => template::to_char_timestamp(value, pattern, context.settings, out)?,
        _ => template::to_char_timestamptz(value, pattern, context.settings, out)?,
    }
    Ok(Value::Text(out))
}

fn interval_to_char(args: &[Datum], _: &EvalContext<'_>) -> SqlResult<Datum> {
    let pattern = text_of(&args[1])?;
    if pattern.is_empty() || interval_of(&args[0])?.is_infinite() {
        return Ok(Datum::Null);
    }
    text_result(template::to_char_interval(interval_of(&args[0])?, pattern)?)
}

fn to_date(args: &[Datum], context: &EvalContext<'_>) -> SqlResult<Datum> {
    template::to_date(text_of(&args[0])?, text_of(&args[1])?, context.settings).map(Datum::Date)
}

fn to_timestamp(args: &[Datum], context: &EvalContext<'_>) -> SqlResult<Datum> {
    template::to_timestamp(text_of(&args[0])?, text_of(&args[1])?, context.settings)
        .map(Datum::Timestamptz)
}

pub(super) const FUNCTIONS: &[Function] = &[
    Function::borrowing("to_char", &[TIMESTAMP, TEXT], TEXT, timestamp_to_char).stable(),
    Function::borrowing("to_char", &[TIMESTAMPTZ, TEXT], TEXT, timestamp_to_char).stable(),
    Function::new("to_char", &[INTERVAL, TEXT], TEXT, interval_to_char).stable(),
    Function::new("to_date", &[TEXT, TEXT], DATE, to_date).stable(),
    Function::new("to_timestamp", &[TEXT, TEXT], TIMESTAMPTZ, to_timestamp).stable(),
];
