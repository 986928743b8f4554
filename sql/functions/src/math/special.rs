//! The error function and the gamma function. They are those of the C library, as in PostgreSQL.
#![expect(unsafe_code, reason = "the standard library does not offer these functions yet")]

use super::{Args, Context, F, float};
use crate::Function;
use crate::arithmetic::{check_overflow, check_underflow};
use std::ffi::c_int;
use types::oid::FLOAT8;
use types::{Datum, SqlResult};

// SAFETY: these are the declarations of `math.h`, and each is defined for all numbers.
unsafe extern "C" {
    safe fn erf(x: f64) -> f64;
    safe fn erfc(x: f64) -> f64;
    safe fn tgamma(x: f64) -> f64;
    safe fn lgamma_r(x: f64, sign: &mut c_int) -> f64;
}

fn gamma(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let x = float(args, 0)?;
    if x.is_nan() || x == f64::INFINITY {
        return Ok(Datum::Float8(x));
    }

    // The poles count as an overflow.
    let value = Some(tgamma(x)).filter(|value| !value.is_nan()).unwrap_or(f64::INFINITY);
    check_underflow(check_overflow(value, true)?, true).map(Datum::Float8)
}

fn log_gamma(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let x = float(args, 0)?;
    check_overflow(lgamma_r(x, &mut 0), x.is_finite()).map(Datum::Float8)
}

pub(crate) const FUNCTIONS: &[Function] = &[
    Function::new("erf", F, FLOAT8, |args, _| Ok(Datum::Float8(erf(float(args, 0)?)))),
    Function::new("erfc", F, FLOAT8, |args, _| Ok(Datum::Float8(erfc(float(args, 0)?)))),
    Function::new("gamma", F, FLOAT8, gamma),
    Function::new("lgamma", F, FLOAT8, log_gamma),
];
