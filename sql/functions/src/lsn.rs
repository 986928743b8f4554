//! Arithmetic of `pg_lsn`: positions in a log, and the bytes between them.

use super::errors::invalid_parameter;
use super::native::numeric_of;
use super::{EvalContext, Function, Operator};
use types::oid::*;
use types::{Datum, Numeric, Settings, SqlError, SqlResult, SqlType, lsn, numeric, text};

type Args<'a> = &'a [Datum];
type Context<'a, 'b> = &'a EvalContext<'b>;

fn position(datum: &Datum) -> SqlResult<i128> {
    match datum {
        Datum::Int8(value) => Ok(i128::from(lsn::to_bits(*value))),
        other => Err(super::native::mismatch("pg_lsn", other)),
    }
}

fn number(bytes: i128) -> SqlResult<Datum> {
    text::parse(SqlType::NUMERIC, &bytes.to_string(), &Settings::default())
}

fn distance(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    number(position(&args[0])? - position(&args[1])?)
}

/// The position that is nearest to a number.
fn nearest(value: &Numeric) -> SqlResult<Datum> {
    if !value.is_finite() {
        let what = if value.is_nan() { "NaN" } else { "infinity" };
        return Err(SqlError::not_supported(format!("cannot convert {what} to pg_lsn")));
    }

    // The number may be below 0 or need more than 64 bits.
    let rounded = Datum::Numeric(numeric::round(value, 0)?.into());
    let shown = text::to_string(&rounded, SqlType::NUMERIC, &Settings::default());
    let bits = shown.parse().map_err(|_| out_of_range())?;
    Ok(Datum::Int8(lsn::from_bits(bits)))
}

fn out_of_range() -> SqlError {
    invalid_parameter("pg_lsn out of range")
}

fn moved(from: &Datum, by: &Datum, is_forward: bool) -> SqlResult<Datum> {
    let by = numeric_of(by)?;
    if by.is_nan() {
        let what = if is_forward { "add NaN to" } else { "subtract NaN from" };
        return Err(SqlError::not_supported(format!("cannot {what} pg_lsn")));
    }

    // The result is rounded, not the distance: 16 - 1.5 is 15.
    let from = number(position(from)?)?;
    let step = if is_forward { numeric::add } else { numeric::sub };
    nearest(&step(numeric_of(&from)?, by)?)
}

fn plus(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    moved(&args[0], &args[1], true)
}

fn turned_plus(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    moved(&args[1], &args[0], true)
}

fn minus(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    moved(&args[0], &args[1], false)
}

/// `pg_lsn(numeric)`.
fn from_number(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    nearest(numeric_of(&args[0])?)
}

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("pg_wal_lsn_diff", &[PG_LSN, PG_LSN], NUMERIC, distance),
    Function::new("pg_lsn", &[NUMERIC], PG_LSN, from_number),
];

pub(super) const OPERATORS: &[Operator] = &[
    Operator::new("-", PG_LSN, PG_LSN, NUMERIC, distance),
    Operator::new("-", PG_LSN, NUMERIC, PG_LSN, minus),
    Operator::new("+", PG_LSN, NUMERIC, PG_LSN, plus),
    Operator::new("+", NUMERIC, PG_LSN, PG_LSN, turned_plus),
];
