//! Type modifiers: what they mean, how they are applied to a value, how they are printed.

use crate::extension::{spatial, vector};
use crate::oid;
use crate::{
    Array, Datum, SqlError, SqlResult, SqlType, bits, datetime, numeric, sqlstate, string,
};
use bytes::Bytes;
use std::sync::Arc;

/// Enforces a modifier on a value of the type. `explicit` casts cut overlong strings silently;
/// assignment refuses them.
pub(crate) fn apply(value: Datum, ty: SqlType, explicit: bool) -> SqlResult<Datum> {
    // The type was declared without a modifier.
    if ty.typmod < 0 {
        return Ok(value);
    }

    match (value, ty.oid) {
        // The modifier of a string is its length plus the four bytes of PostgreSQL's header.
        (Datum::Text(text), oid::VARCHAR) => string::fit_varchar(text, ty.typmod - 4, explicit),
        (Datum::Text(text), oid::BPCHAR) => string::fit_bpchar(text, ty.typmod - 4, explicit),
        (Datum::Text(digits), oid::BIT | oid::VARBIT) => {
            bits::fit(digits, ty.oid, ty.typmod, explicit)
        }
        (Datum::Numeric(value), oid::NUMERIC) => {
            Ok(Datum::Numeric(Arc::new(numeric::apply_typmod(&value, ty.typmod)?)))
        }
        (Datum::Bytea(value), oid::TIMETZ) => Ok(Datum::Bytea(round_zoned(value, ty.typmod))),
        (Datum::Time(t), oid::TIME) => Ok(Datum::Time(datetime::round_time(t, ty.typmod))),
        (Datum::Timestamp(t), oid::TIMESTAMP) => {
            Ok(Datum::Timestamp(datetime::round_timestamp(t, ty.typmod)))
        }
        (Datum::Timestamptz(t), oid::TIMESTAMPTZ) => {
            Ok(Datum::Timestamptz(datetime::round_timestamp(t, ty.typmod)))
        }
        (Datum::Interval(i), oid::INTERVAL) => {
            Ok(Datum::Interval(datetime::apply_interval_typmod(i, ty.typmod)?))
        }
        (Datum::Bytea(value), own) if is_vector(own) => {
            vector::check_dimensions(&value, crate::code_of(own), ty.typmod)
                .map(|()| Datum::Bytea(value))
        }
        (Datum::Bytea(value), own) if has_words(own) => {
            spatial::code()?.fit(value, ty.typmod).map(Datum::Bytea)
        }
        (Datum::Array(array), _) => apply_to_elements(array, ty, explicit),
        (value, _) => Ok(value),
    }
}

fn round_zoned(value: Bytes, typmod: i32) -> Bytes {
    let Some(time) = datetime::ZonedTime::from_bytes(&value) else { return value };

    // Only the time is rounded. The offset has whole seconds.
    let micros = datetime::round_time(time.micros, typmod);
    datetime::ZonedTime { micros, ..time }.to_bytes().into()
}

fn apply_to_elements(array: Arc<Array>, ty: SqlType, explicit: bool) -> SqlResult<Datum> {
    let Some(element) = crate::element_of(ty.oid) else { return Ok(Datum::Array(array)) };

    // `varchar(3)[]` limits each of its elements.
    let element = SqlType::with_typmod(element, ty.typmod);
    let values = array
        .values
        .iter()
        .map(|value| apply(value.clone(), element, explicit))
        .collect::<SqlResult<Vec<_>>>()?;
    Ok(Datum::Array(Arc::new(array.with_values(values))))
}

fn invalid(message: String) -> SqlError {
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}

fn checked_length(name: &str, length: i32, max: i32) -> SqlResult<i32> {
    if length < 1 {
        return Err(invalid(format!("length for type {name} must be at least 1")));
    }
    if length > max {
        return Err(invalid(format!("length for type {name} cannot exceed {max}")));
    }
    Ok(length)
}

/// Encodes the modifiers of a type. For example, those of `numeric(10,2)` are `[10, 2]`. Without
/// modifiers the result is -1.
pub fn encode(type_oid: u32, arguments: &[i32]) -> SqlResult<i32> {
    if arguments.is_empty() {
        return Ok(-1);
    }

    match (type_oid, arguments) {
        _ if is_vector(type_oid) => vector::typmod(crate::code_of(type_oid), arguments),
        (oid::VARCHAR | oid::BPCHAR, [length]) => {
            // PostgreSQL's messages have these names, not `character varying`.
            let name = if type_oid == oid::VARCHAR { "varchar" } else { "char" };

            // PostgreSQL adds the four bytes of its header.
            Ok(checked_length(name, *length, 10_485_760)? + 4)
        }
        (oid::BIT | oid::VARBIT, [length]) => {
            checked_length(if type_oid == oid::BIT { "bit" } else { "varbit" }, *length, 83_886_080)
        }
        (oid::NUMERIC, [precision]) => numeric_typmod(*precision, 0),
        (oid::NUMERIC, [precision, scale]) => numeric_typmod(*precision, *scale),
        (oid::NUMERIC, _) => Err(invalid("invalid NUMERIC type modifier".to_owned())),
        (oid::TIME | oid::TIMETZ | oid::TIMESTAMP | oid::TIMESTAMPTZ, [precision]) => {
            clock_typmod(type_oid, *precision)
        }
        (oid::INTERVAL, [precision]) => interval_typmod(*precision),
        (oid::INTERVAL, [_, _, _, ..]) => Err(invalid("invalid INTERVAL type modifier".to_owned())),
        // More modifiers than the type has: `varchar(5, 6)`.
        (
            oid::VARCHAR
            | oid::BPCHAR
            | oid::BIT
            | oid::VARBIT
            | oid::TIME
            | oid::TIMETZ
            | oid::TIMESTAMP
            | oid::TIMESTAMPTZ,
            _,
        ) => Err(invalid("invalid type modifier".to_owned())),
        _ => {
            let name = crate::format_type(type_oid, -1);
            Err(SqlError::new(
                sqlstate::SYNTAX_ERROR,
                format!("type modifier is not allowed for type \"{name}\""),
            ))
        }
    }
}

fn clock_typmod(type_oid: u32, precision: i32) -> SqlResult<i32> {
    let (name, zone) = match type_oid {
        oid::TIME => ("TIME", ""),
        oid::TIMETZ => ("TIME", " WITH TIME ZONE"),
        oid::TIMESTAMP => ("TIMESTAMP", ""),
        _ => ("TIMESTAMP", " WITH TIME ZONE"),
    };
    if precision < 0 {
        return Err(invalid(format!("{name}({precision}){zone} precision must not be negative")));
    }
    // PostgreSQL also reduces a larger precision to 6.
    Ok(precision.min(6))
}

fn interval_typmod(precision: i32) -> SqlResult<i32> {
    if precision < 0 {
        return Err(invalid(format!("INTERVAL({precision}) precision must not be negative")));
    }

    // `interval(3)` allows all fields, unlike `interval day to second(3)`.
    Ok((0x7fff << 16) | precision.min(6))
}

/// The typmod of an interval with a field range (`interval day to second(3)`); `range` is the mask
/// of `datetime::interval_range`.
pub fn encode_interval(range: i32, precision: Option<i32>) -> i32 {
    (range << 16) | precision.unwrap_or(0xffff).min(0xffff)
}

fn numeric_typmod(precision: i32, scale: i32) -> SqlResult<i32> {
    if !(1..=1000).contains(&precision) {
        return Err(SqlError::new(
            sqlstate::INVALID_PARAMETER_VALUE,
            format!("NUMERIC precision {precision} must be between 1 and 1000"),
        ));
    }

    // Since PostgreSQL 15 the scale may be negative: `numeric(3,-2)` rounds to hundreds.
    if !(-1000..=1000).contains(&scale) {
        return Err(SqlError::new(
            sqlstate::INVALID_PARAMETER_VALUE,
            format!("NUMERIC scale {scale} must be between -1000 and 1000"),
        ));
    }

    // The scale has eleven bits, because it may be negative.
    Ok(((precision << 16) | (scale & 0x7ff)) + 4)
}

/// Precision and scale of a numeric modifier.
pub fn numeric_parts(typmod: i32) -> Option<(i32, i32)> {
    if typmod < 4 {
        return None;
    }
    let value = typmod - 4;
    Some((value >> 16 & 0xffff, ((value & 0x7ff) ^ 1024) - 1024))
}

/// The text of a modifier, and the part of the type's name that follows it.
pub fn display(type_oid: u32, typmod: i32) -> Option<(String, &'static str)> {
    if typmod < 0 {
        return None;
    }
    match type_oid {
        oid::VARCHAR | oid::BPCHAR if typmod >= 4 => Some((format!("({})", typmod - 4), "")),
        oid::NUMERIC => numeric_parts(typmod).map(|(p, s)| (format!("({p},{s})"), "")),
        // The modifier stands inside the name: `timestamp(3) without time zone`.
        oid::TIME | oid::TIMESTAMP => Some((format!("({typmod})"), " without time zone")),
        oid::TIMETZ | oid::TIMESTAMPTZ => Some((format!("({typmod})"), " with time zone")),
        oid::BIT | oid::VARBIT => Some((format!("({typmod})"), "")),
        _ if is_vector(type_oid) => Some((format!("({typmod})"), "")),
        _ if has_words(type_oid) => Some((spatial::installed()?.display(typmod), "")),
        oid::INTERVAL => Some((datetime::display_interval_typmod(typmod), "")),
        _ => None,
    }
}

fn is_vector(type_oid: u32) -> bool {
    matches!(crate::code_of(type_oid), oid::VECTOR | oid::HALFVEC)
}

/// True for a type whose modifiers are not all numbers: `geometry(Point, 4326)`.
pub fn has_words(type_oid: u32) -> bool {
    spatial::is_shape(crate::code_of(type_oid))
}

/// [`encode`] for such a type.
pub fn encode_words(type_oid: u32, words: &[String]) -> SqlResult<i32> {
    if words.is_empty() {
        return Ok(-1);
    }
    spatial::code()?.typmod(crate::code_of(type_oid), words)
}
