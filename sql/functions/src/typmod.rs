//! The functions that encode and print the modifiers of types: `numerictypmodin('{5,2}')`, `varchartypmodout(14)`.

use crate::errors::invalid_parameter;
use crate::native::{array_of, int4_of, text as text_result, text_of};
use crate::{EvalContext, Function};
use types::datetime::field::{ALL, DAY, HOUR, MINUTE, MONTH, SECOND, YEAR};
use types::oid::*;
use types::{Datum, Settings, SqlError, SqlResult, SqlType, sqlstate, text, typmod};

/// The ranges of fields that an interval may be declared with.
const RANGES: [i32; 14] = [
    ALL,
    YEAR,
    MONTH,
    DAY,
    HOUR,
    MINUTE,
    SECOND,
    YEAR | MONTH,
    DAY | HOUR,
    DAY | HOUR | MINUTE,
    DAY | HOUR | MINUTE | SECOND,
    HOUR | MINUTE,
    HOUR | MINUTE | SECOND,
    MINUTE | SECOND,
];

/// The highest precision of times.
const PRECISION_MAX: i32 = 6;

fn numbers(written: &Datum) -> SqlResult<Vec<i32>> {
    let array = array_of(written)?;
    if array.dimensions.len() != 1 {
        let message = "typmod array must be one-dimensional";
        return Err(SqlError::new(sqlstate::ARRAY_SUBSCRIPT_ERROR, message));
    }
    if array.values.iter().any(|value| matches!(value, Datum::Null)) {
        let message = "typmod array must not contain nulls";
        return Err(SqlError::new(sqlstate::NULL_VALUE_NOT_ALLOWED, message));
    }

    let number =
        |value| int4_of(&text::parse(SqlType::INT4, text_of(value)?, &Settings::default())?);
    array.values.iter().map(number).collect()
}

fn encode<const TYPE: Oid>(args: &[Datum], _: &EvalContext<'_>) -> SqlResult<Datum> {
    typmod::encode(TYPE, &numbers(&args[0])?).map(Datum::Int4)
}

/// The first number is the range of fields.
fn encode_interval(args: &[Datum], _: &EvalContext<'_>) -> SqlResult<Datum> {
    Ok(Datum::Int4(match numbers(&args[0])?[..] {
        [ALL] => -1,
        [range] if RANGES.contains(&range) => typmod::encode_interval(range, None),
        [range, precision] if RANGES.contains(&range) => {
            typmod::encode(INTERVAL, &[precision])?;
            typmod::encode_interval(range, Some(precision.min(PRECISION_MAX)))
        }
        _ => return Err(invalid_parameter("invalid INTERVAL type modifier")),
    }))
}

fn print<const TYPE: Oid>(args: &[Datum], _: &EvalContext<'_>) -> SqlResult<Datum> {
    let modifier = int4_of(&args[0])?;
    text_result(match typmod::display(TYPE, modifier) {
        // No string has the length zero.
        _ if matches!(TYPE, VARCHAR | BPCHAR) && modifier == 4 => String::new(),
        Some((numbers, words)) => format!("{numbers}{words}"),
        None => typmod::display(TYPE, 0).map_or("", |(_, words)| words).to_owned(),
    })
}

pub(crate) static FUNCTIONS: &[Function] = &[
    Function::new("bittypmodin", &[CSTRING_ARRAY], INT4, encode::<BIT>),
    Function::new("bittypmodout", &[INT4], CSTRING, print::<BIT>),
    Function::new("varbittypmodin", &[CSTRING_ARRAY], INT4, encode::<VARBIT>),
    Function::new("varbittypmodout", &[INT4], CSTRING, print::<VARBIT>),
    Function::new("bpchartypmodin", &[CSTRING_ARRAY], INT4, encode::<BPCHAR>),
    Function::new("bpchartypmodout", &[INT4], CSTRING, print::<BPCHAR>),
    Function::new("varchartypmodin", &[CSTRING_ARRAY], INT4, encode::<VARCHAR>),
    Function::new("varchartypmodout", &[INT4], CSTRING, print::<VARCHAR>),
    Function::new("numerictypmodin", &[CSTRING_ARRAY], INT4, encode::<NUMERIC>),
    Function::new("numerictypmodout", &[INT4], CSTRING, print::<NUMERIC>),
    Function::new("timetypmodin", &[CSTRING_ARRAY], INT4, encode::<TIME>),
    Function::new("timetypmodout", &[INT4], CSTRING, print::<TIME>),
    Function::new("timetztypmodin", &[CSTRING_ARRAY], INT4, encode::<TIMETZ>),
    Function::new("timetztypmodout", &[INT4], CSTRING, print::<TIMETZ>),
    Function::new("timestamptypmodin", &[CSTRING_ARRAY], INT4, encode::<TIMESTAMP>),
    Function::new("timestamptypmodout", &[INT4], CSTRING, print::<TIMESTAMP>),
    Function::new("timestamptztypmodin", &[CSTRING_ARRAY], INT4, encode::<TIMESTAMPTZ>),
    Function::new("timestamptztypmodout", &[INT4], CSTRING, print::<TIMESTAMPTZ>),
    Function::new("intervaltypmodin", &[CSTRING_ARRAY], INT4, encode_interval),
    Function::new("intervaltypmodout", &[INT4], CSTRING, print::<INTERVAL>),
];
