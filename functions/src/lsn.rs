//! Arithmetic of `pg_lsn`: positions in a log, and the bytes between them.

use super::native::numeric_of;
use super::{EvalContext, Function, Operator};
use types::oid::*;
use types::{Datum, Numeric, Settings, SqlError, SqlResult, SqlType, lsn, sqlstate, text};

type Args<'a> = &'a [Datum];
type Context<'a, 'b> = &'a EvalContext<'b>;

fn position(datum: &Datum) -> SqlResult<i128> {
    match datum {
        Datum::Int8(value) => Ok(i128::from(lsn::to_bits(*value))),
        other => Err(super::native::mismatch("pg_lsn", other)),
    }
}

fn distance(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let bytes = position(&args[0])? - position(&args[1])?;
    text::parse(SqlType::NUMERIC, &bytes.to_string(), context.settings)
}

/// A number of bytes, rounded.
fn bytes_of(value: &Numeric) -> SqlResult<i128> {
    let rounded = Datum::Numeric(types::numeric::round(value, 0)?.into());
    let shown = text::to_string(&rounded, SqlType::NUMERIC, &Settings::default());
    shown.parse().map_err(|_| out_of_range())
}

fn out_of_range() -> SqlError {
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, "pg_lsn out of range")
}

fn moved(from: &Datum, by: &Datum, verb: &str, sign: i128) -> SqlResult<Datum> {
    let by = numeric_of(by)?;
    if matches!(by, Numeric::NaN) {
        let preposition = if sign > 0 { "to" } else { "from" };
        let message = format!("cannot {verb} NaN {preposition} pg_lsn");
        return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
    }

    // The sum may be below 0 or need more than 64 bits.
    let moved = position(from)?.checked_add(sign * bytes_of(by)?).ok_or_else(out_of_range)?;
    let bits = u64::try_from(moved).map_err(|_| out_of_range())?;
    Ok(Datum::Int8(lsn::from_bits(bits)))
}

fn plus(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    moved(&args[0], &args[1], "add", 1)
}

fn turned_plus(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    moved(&args[1], &args[0], "add", 1)
}

fn minus(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    moved(&args[0], &args[1], "subtract", -1)
}

/// `pg_lsn(numeric)`.
fn from_number(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let number = numeric_of(&args[0])?;
    if matches!(number, Numeric::NaN) {
        return Err(SqlError::not_supported("cannot convert NaN to pg_lsn"));
    }
    let bits = bytes_of(number).ok().and_then(|bytes| u64::try_from(bytes).ok());
    let bits = bits.ok_or_else(out_of_range)?;
    Ok(Datum::Int8(lsn::from_bits(bits)))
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
