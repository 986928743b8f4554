//! The arguments of TABLESAMPLE, which may be known only when the statement runs.

use super::native::Native;
use super::{EvalContext, Function};
use types::oid::{BOOL, FLOAT4, FLOAT8, INT8};
use types::{Datum, SqlError, SqlResult, sqlstate};

/// The share of all rows that a percentage stands for.
pub static SAMPLE_SHARE: Function =
    Function::new("sample_share", &[FLOAT4], FLOAT8, share).null_aware();

/// The seed behind REPEATABLE.
pub static SAMPLE_SEED: Function =
    Function::new("sample_seed", &[FLOAT8], FLOAT8, seed).null_aware();

/// True for this share of the rows. A scan may choose blocks of them instead of calling it.
pub static SAMPLE_SYSTEM: Function =
    Function::new("sample_system", &[FLOAT8], BOOL, is_chosen).volatile();

/// True for all rows. A scan may leave out blocks, as long as it keeps this many rows.
pub static SAMPLE_ROWS: Function =
    Function::new("sample_rows", &[INT8], BOOL, check_size).null_aware().volatile();

fn check_size(args: &[Datum], _: &EvalContext<'_>) -> SqlResult<Datum> {
    let message = match args[0] {
        Datum::Null => "TABLESAMPLE parameter cannot be null",
        Datum::Int8(..0) => "sample size must not be negative",
        _ => return Ok(Datum::Bool(true)),
    };
    Err(SqlError::new(sqlstate::INVALID_TABLESAMPLE_ARGUMENT, message))
}

fn is_chosen(args: &[Datum], context: &EvalContext<'_>) -> SqlResult<Datum> {
    Ok(Datum::Bool(super::random::fraction(context.env) < f64::get(&args[0])?))
}

fn share(args: &[Datum], _: &EvalContext<'_>) -> SqlResult<Datum> {
    let wrong = |message| Err(SqlError::new(sqlstate::INVALID_TABLESAMPLE_ARGUMENT, message));
    if matches!(args[0], Datum::Null) {
        return wrong("TABLESAMPLE parameter cannot be null");
    }
    let percent = f64::from(f32::get(&args[0])?);

    // NaN lies in no range.
    if !(0.0..=100.0).contains(&percent) {
        return wrong("sample percentage must be between 0 and 100");
    }
    Ok(Datum::Float8(percent / 100.0))
}

fn seed(args: &[Datum], _: &EvalContext<'_>) -> SqlResult<Datum> {
    match &args[0] {
        Datum::Null => {
            let message = "TABLESAMPLE REPEATABLE parameter cannot be null";
            Err(SqlError::new(sqlstate::INVALID_TABLESAMPLE_REPEAT, message))
        }
        seed => Ok(seed.clone()),
    }
}
