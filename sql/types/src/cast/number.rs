//! Casts between numbers.

use crate::jsonb::{Node, View};
use crate::{Datum, Numeric, SqlError, SqlResult, numeric, oid, sqlstate};
use std::sync::Arc;

pub(super) fn from_integer(value: &Datum, to: u32) -> SqlResult<Datum> {
    let (wide, from) = match value {
        Datum::Int2(v) => (i64::from(*v), oid::INT2),
        Datum::Int4(v) => (i64::from(*v), oid::INT4),
        Datum::Int8(v) => (*v, oid::INT8),
        _ => return Err(SqlError::internal("integer cast of no integer")),
    };
    Ok(match to {
        oid::INT2 => {
            Datum::Int2(i16::try_from(wide).map_err(|_| SqlError::out_of_range("smallint"))?)
        }
        oid::INT4 => {
            Datum::Int4(i32::try_from(wide).map_err(|_| SqlError::out_of_range("integer"))?)
        }
        oid::INT8 => Datum::Int8(wide),
        oid::FLOAT4 => Datum::Float4(wide as f32),
        oid::FLOAT8 => Datum::Float8(wide as f64),
        oid::NUMERIC => Datum::Numeric(Arc::new(Numeric::from(wide))),
        // The oid is the same 32 bits; only bigint is checked.
        _ if from == oid::INT8 => {
            Datum::Oid(u32::try_from(wide).map_err(|_| SqlError::out_of_range("OID"))?)
        }
        // -1 becomes 4294967295.
        _ => Datum::Oid(wide as i32 as u32),
    })
}

/// Rounds a double to an integer, halves to even, as C's rint does.
fn float_to_integer(value: f64, to: u32) -> SqlResult<Datum> {
    let rounded = value.round_ties_even();

    // The upper limit is exclusive: the highest `bigint` as a float would be 2^63.
    let within = |low: f64, high: f64| rounded >= low && rounded < high;
    match to {
        oid::INT2 if within(-32768.0, 32768.0) => Ok(Datum::Int2(rounded as i16)),
        oid::INT4 if within(-2_147_483_648.0, 2_147_483_648.0) => Ok(Datum::Int4(rounded as i32)),
        oid::INT8 if within(-9_223_372_036_854_775_808.0, 9_223_372_036_854_775_808.0) => {
            Ok(Datum::Int8(rounded as i64))
        }
        oid::INT2 => Err(SqlError::out_of_range("smallint")),
        oid::INT4 => Err(SqlError::out_of_range("integer")),
        _ => Err(SqlError::out_of_range("bigint")),
    }
}

pub(super) fn from_float4(value: f32, to: u32) -> SqlResult<Datum> {
    match to {
        oid::FLOAT8 => Ok(Datum::Float8(f64::from(value))),
        oid::NUMERIC => Ok(Datum::Numeric(Arc::new(numeric::from_f32(value)?))),
        _ => float_to_integer(f64::from(value), to),
    }
}

pub(super) fn from_float8(value: f64, to: u32) -> SqlResult<Datum> {
    match to {
        oid::FLOAT4 => narrow_float(value).map(Datum::Float4),
        oid::NUMERIC => Ok(Datum::Numeric(Arc::new(numeric::from_f64(value)?))),
        _ => float_to_integer(value, to),
    }
}

/// Double to real, refusing what becomes infinite or zero on the way.
fn narrow_float(value: f64) -> SqlResult<f32> {
    let narrow = value as f32;
    let problem = |what: &str| {
        SqlError::new(sqlstate::NUMERIC_VALUE_OUT_OF_RANGE, format!("value out of range: {what}"))
    };

    if narrow.is_infinite() && value.is_finite() {
        return Err(problem("overflow"));
    }
    if narrow == 0.0 && value != 0.0 {
        return Err(problem("underflow"));
    }
    Ok(narrow)
}

pub(super) fn from_numeric(value: &Numeric, to: u32) -> SqlResult<Datum> {
    let beyond = |name: &str| {
        SqlError::new(
            sqlstate::NUMERIC_VALUE_OUT_OF_RANGE,
            format!("\"{value}\" is out of range for type {name}"),
        )
    };

    Ok(match to {
        oid::INT2 => Datum::Int2(numeric::to_i16(value)?),
        oid::INT4 => Datum::Int4(numeric::to_i32(value)?),
        oid::INT8 => Datum::Int8(numeric::to_i64(value)?),
        oid::FLOAT4 => {
            let wide = numeric::to_f64(value).ok_or_else(|| beyond("real"))?;
            // PostgreSQL reads the text of the number as a real. The way through a double would
            // round twice.
            if wide.is_finite() {
                Datum::Float4(crate::float::parse_float4(&value.to_string())?)
            } else {
                Datum::Float4(wide as f32)
            }
        }
        _ => Datum::Float8(numeric::to_f64(value).ok_or_else(|| beyond("double precision"))?),
    })
}

fn jsonb_target(type_oid: u32) -> &'static str {
    match type_oid {
        oid::BOOL => "boolean",
        oid::INT2 => "smallint",
        oid::INT4 => "integer",
        oid::INT8 => "bigint",
        oid::FLOAT4 => "real",
        oid::FLOAT8 => "double precision",
        _ => "numeric",
    }
}

pub(super) fn from_jsonb(value: Node<'_>, to: u32) -> SqlResult<Datum> {
    match value.view() {
        View::Null => Ok(Datum::Null),
        View::Bool(v) if to == oid::BOOL => Ok(Datum::Bool(v)),
        View::Number(v) if to == oid::NUMERIC => Ok(Datum::Numeric(Arc::new(v))),
        // Other numbers go through `numeric`, which rounds them and reports those out of range.
        View::Number(v) if to != oid::BOOL => from_numeric(&v, to),
        // Also a string of digits: only JSON numbers become SQL numbers.
        other => {
            let found = match other {
                View::Null => "null",
                View::String(_) => "string",
                View::Number(_) => "numeric",
                View::Bool(_) => "boolean",
                View::Array(_) => "array",
                View::Object(_) => "object",
            };
            Err(SqlError::new(
                sqlstate::INVALID_PARAMETER_VALUE,
                format!("cannot cast jsonb {found} to type {}", jsonb_target(to)),
            ))
        }
    }
}
