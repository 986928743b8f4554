//! Random numbers from the session's generator, which `setseed` makes repeatable.

use crate::errors::invalid_parameter;
use crate::native::{Native, integer_of, numeric as numeric_result, numeric_of};
use crate::series::check_finite;
use crate::{EvalContext, Function, FunctionEnv};
use types::oid::*;
use types::{Datum, SqlError, SqlResult, numeric};

type Args<'a> = &'a [Datum];
type Context<'a, 'b> = &'a EvalContext<'b>;

/// A number from 0 to `most`. A remainder would favour the small ones.
pub(crate) fn up_to(most: u64, env: &dyn FunctionEnv) -> u64 {
    if most == 0 {
        return 0;
    }
    loop {
        let drawn = env.random_u64() >> most.leading_zeros();
        if drawn <= most {
            return drawn;
        }
    }
}

/// At least 0 and less than 1. It takes 52 bits, as PostgreSQL does, so that a seed gives the same numbers.
pub(crate) fn fraction(env: &dyn FunctionEnv) -> f64 {
    (env.random_u64() >> 12) as f64 / (1u64 << 52) as f64
}

fn empty_range() -> SqlError {
    invalid_parameter("lower bound must be less than or equal to upper bound")
}

fn integer(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let (min, max) = (integer_of(&args[0])?, integer_of(&args[1])?);
    if min > max {
        return Err(empty_range());
    }
    let value = min.wrapping_add_unsigned(up_to(max.abs_diff(min), context.env));
    Ok(if matches!(args[0], Datum::Int4(_)) {
        Datum::Int4(value as i32)
    } else {
        Datum::Int8(value)
    })
}

/// It has as many decimal places as the bound with more of them.
fn decimal(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let (min, max) = (numeric_of(&args[0])?, numeric_of(&args[1])?);
    check_finite(min, "lower bound")?;
    check_finite(max, "upper bound")?;
    if min > max {
        return Err(empty_range());
    }

    let span = numeric::sub(max, min)?;
    let most = span.to_string().replace('.', "");
    let most = most.trim_start_matches('0');

    // With a first digit that fits, more than half of the draws do.
    loop {
        let limits =
            most.bytes().enumerate().map(|(at, digit)| if at == 0 { digit - b'0' } else { 9 });
        let drawn: String =
            limits.map(|limit| char::from(b'0' + up_to(limit.into(), context.env) as u8)).collect();
        if drawn.as_str() <= most {
            let offset = numeric::parse(&format!("0{drawn}e-{}", span.scale()))?;
            return numeric_result(numeric::add(min, &offset)?);
        }
    }
}

/// `random_normal(mean, stddev)`, by the Box-Muller transform.
fn normal(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let radius = (-2.0 * (1.0 - fraction(context.env)).ln()).sqrt();
    let standard = radius * (std::f64::consts::TAU * (1.0 - fraction(context.env))).sin();
    Ok(Datum::Float8(f64::get(&args[0])? + f64::get(&args[1])? * standard))
}

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("random", &[], FLOAT8, |_, context| Ok(fraction(context.env).put())).volatile(),
    Function::new("random", &[INT4, INT4], INT4, integer).volatile(),
    Function::new("random", &[INT8, INT8], INT8, integer).volatile(),
    Function::new("random", &[NUMERIC, NUMERIC], NUMERIC, decimal).volatile(),
    Function::new("random_normal", &[FLOAT8, FLOAT8], FLOAT8, normal).volatile(),
];
