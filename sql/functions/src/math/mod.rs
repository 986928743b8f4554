//! Mathematical functions.

pub(super) mod bucket;
mod divisor;
mod inexact;
mod power;
pub(super) mod special;
pub(super) mod trigonometry;

use super::arithmetic::{check_overflow, check_underflow, rem2, rem4, rem8};
use super::errors::invalid_parameter;
use super::native::{Native, integer_of, numeric, numeric_of};
use super::{Call, EvalContext, Function, Operator, Value, numeric_ops};
use divisor::{gcd, gcd_numeric, lcm, lcm_numeric};
use power::{exp_float, ln_float, log10_float, power_float, sqrt_float};
use types::oid::{FLOAT4, FLOAT8, INT2, INT4, INT8, NUMERIC};
use types::{Datum, Numeric, SqlError, SqlResult, numeric as math};

type Args<'a> = &'a [Datum];
type Context<'a, 'b> = &'a EvalContext<'b>;

fn float(args: Args<'_>, at: usize) -> SqlResult<f64> {
    f64::get(&args[at])
}

fn abs(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    // The lowest integer has no positive counterpart: `abs((-32768)::int2)` is an error.
    let range = SqlError::out_of_range;
    Ok(match &args[0] {
        Datum::Int2(v) => Datum::Int2(v.checked_abs().ok_or_else(|| range("smallint"))?),
        Datum::Int4(v) => Datum::Int4(v.checked_abs().ok_or_else(|| range("integer"))?),
        Datum::Int8(v) => Datum::Int8(v.checked_abs().ok_or_else(|| range("bigint"))?),
        Datum::Float4(v) => Datum::Float4(v.abs()),
        Datum::Float8(v) => Datum::Float8(v.abs()),
        other => return numeric(numeric_of(other)?.abs()),
    })
}

fn ceil(Call { args, .. }: Call<'_>) -> SqlResult<Value<'_>> {
    math::ceil(&*args.numeric(0)?).map(Value::from)
}

fn floor(Call { args, .. }: Call<'_>) -> SqlResult<Value<'_>> {
    math::floor(&*args.numeric(0)?).map(Value::from)
}

/// `round(numeric [, places])`.
fn round(Call { args, .. }: Call<'_>) -> SqlResult<Value<'_>> {
    let places = if args.len() > 1 { args.int4(1)? } else { 0 };
    math::round(&*args.numeric(0)?, places).map(Value::from)
}

/// `trunc(numeric [, places])`.
fn trunc(Call { args, .. }: Call<'_>) -> SqlResult<Value<'_>> {
    let places = if args.len() > 1 { args.int4(1)? } else { 0 };
    math::trunc(&*args.numeric(0)?, places).map(Value::from)
}

fn increment(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    numeric(math::add(numeric_of(&args[0])?, &Numeric::from(1))?)
}

fn sign(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let value = numeric_of(&args[0])?;
    numeric(if value.is_nan() { Numeric::NaN } else { Numeric::from(value.signum()) })
}

fn sqrt(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    numeric(math::sqrt(numeric_of(&args[0])?)?)
}

fn exp(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    numeric(math::exp(numeric_of(&args[0])?)?)
}

fn ln(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    numeric(math::ln(numeric_of(&args[0])?)?)
}

fn log10(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    numeric(math::log10(numeric_of(&args[0])?)?)
}

fn log(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    numeric(math::log(numeric_of(&args[0])?, numeric_of(&args[1])?)?)
}

fn div_trunc(Call { args, .. }: Call<'_>) -> SqlResult<Value<'_>> {
    math::div_trunc(&*args.numeric(0)?, &*args.numeric(1)?).map(Value::from)
}

fn scale(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let value = numeric_of(&args[0])?;
    Ok(if value.is_finite() { Datum::Int4(value.scale()) } else { Datum::Null })
}

fn min_scale(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(numeric_of(&args[0])?.min_scale().map_or(Datum::Null, Datum::Int4))
}

fn trim_scale(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    numeric(numeric_of(&args[0])?.trim_scale())
}

fn factorial(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    numeric(math::factorial(integer_of(&args[0])?)?)
}

/// A float function that can overflow but has no other problem.
macro_rules! plain_float {
    ($($name:ident = $expression:expr;)*) => {
        $(fn $name(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
            let compute: fn(f64) -> f64 = $expression;
            Ok(Datum::Float8(compute(float(args, 0)?)))
        })*
    };
}

plain_float! {
    ceil_float = f64::ceil;
    floor_float = f64::floor;
    round_float = f64::round_ties_even;
    trunc_float = f64::trunc;
    cbrt = inexact::cbrt;
    atan = f64::atan;
    tanh = f64::tanh;
    sinh = f64::sinh;
    cosh = f64::cosh;
    asinh = inexact::asinh;
}

/// One degree, in PostgreSQL's digits.
const DEGREE: f64 = 0.017453292519943295;

fn degrees(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let value = float(args, 0)?;
    check_overflow(value / DEGREE, value.is_finite()).map(Datum::Float8)
}

fn radians(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let value = float(args, 0)?;
    check_underflow(value * DEGREE, value != 0.0).map(Datum::Float8)
}

fn sign_float(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let value = float(args, 0)?;
    Ok(Datum::Float8(if value > 0.0 {
        1.0
    } else if value < 0.0 {
        -1.0
    } else {
        0.0
    }))
}

fn pi(_: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(Datum::Float8(std::f64::consts::PI))
}

fn setseed(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let seed = float(args, 0)?;
    if !(-1.0..=1.0).contains(&seed) {
        let shown = types::brief_float(seed);
        let message = format!("setseed parameter {shown} is out of allowed range [-1,1]");
        return Err(invalid_parameter(message));
    }

    context.env.set_seed(seed);

    // The type `void` has one value, which is shown as an empty text.
    Ok(Datum::Text("".into()))
}

const F: &[types::Oid] = &[FLOAT8];
const FF: &[types::Oid] = &[FLOAT8, FLOAT8];
const N: &[types::Oid] = &[NUMERIC];
const NN: &[types::Oid] = &[NUMERIC, NUMERIC];
const NI: &[types::Oid] = &[NUMERIC, INT4];

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("abs", &[INT2], INT2, abs),
    Function::new("abs", &[INT4], INT4, abs),
    Function::new("abs", &[INT8], INT8, abs),
    Function::new("abs", &[FLOAT4], FLOAT4, abs),
    Function::new("abs", F, FLOAT8, abs),
    Function::new("abs", N, NUMERIC, abs),
    Function::borrowing("ceil", N, NUMERIC, ceil),
    Function::new("ceil", F, FLOAT8, ceil_float),
    Function::borrowing("ceiling", N, NUMERIC, ceil),
    Function::new("ceiling", F, FLOAT8, ceil_float),
    Function::borrowing("floor", N, NUMERIC, floor),
    Function::new("floor", F, FLOAT8, floor_float),
    Function::borrowing("round", N, NUMERIC, round),
    Function::borrowing("round", NI, NUMERIC, round),
    Function::new("round", F, FLOAT8, round_float),
    Function::borrowing("trunc", N, NUMERIC, trunc),
    Function::borrowing("trunc", NI, NUMERIC, trunc),
    Function::new("trunc", F, FLOAT8, trunc_float),
    Function::new("numeric_inc", N, NUMERIC, increment),
    Function::new("sign", N, NUMERIC, sign),
    Function::new("sign", F, FLOAT8, sign_float),
    Function::new("sqrt", N, NUMERIC, sqrt),
    Function::new("sqrt", F, FLOAT8, sqrt_float),
    Function::new("cbrt", F, FLOAT8, cbrt),
    Function::new("exp", N, NUMERIC, exp),
    Function::new("exp", F, FLOAT8, exp_float),
    Function::new("ln", N, NUMERIC, ln),
    Function::new("ln", F, FLOAT8, ln_float),
    Function::new("log", N, NUMERIC, log10),
    Function::new("log", F, FLOAT8, log10_float),
    Function::new("log", NN, NUMERIC, log),
    Function::new("log10", N, NUMERIC, log10),
    Function::new("log10", F, FLOAT8, log10_float),
    Function::new("power", NN, NUMERIC, numeric_ops::power),
    Function::new("power", FF, FLOAT8, power_float),
    Function::new("power.newer", &[types::oid::INTERNAL], NUMERIC, numeric_ops::newer_power),
    Function::new("pow", NN, NUMERIC, numeric_ops::power),
    Function::new("pow", FF, FLOAT8, power_float),
    Function::new("mod", &[INT2, INT2], INT2, rem2),
    Function::new("mod", &[INT4, INT4], INT4, rem4),
    Function::new("mod", &[INT8, INT8], INT8, rem8),
    Function::borrowing("mod", NN, NUMERIC, numeric_ops::rem),
    Function::borrowing("div", NN, NUMERIC, div_trunc),
    Function::new("scale", N, INT4, scale),
    Function::new("min_scale", N, INT4, min_scale),
    Function::new("trim_scale", N, NUMERIC, trim_scale),
    Function::new("factorial", &[INT8], NUMERIC, factorial),
    Function::new("gcd", &[INT4, INT4], INT4, gcd),
    Function::new("gcd", &[INT8, INT8], INT8, gcd),
    Function::new("gcd", NN, NUMERIC, gcd_numeric),
    Function::new("lcm", &[INT4, INT4], INT4, lcm),
    Function::new("lcm", &[INT8, INT8], INT8, lcm),
    Function::new("lcm", NN, NUMERIC, lcm_numeric),
    Function::new("pi", &[], FLOAT8, pi),
    Function::new("setseed", F, types::oid::VOID, setseed).volatile(),
    Function::new("degrees", F, FLOAT8, degrees),
    Function::new("radians", F, FLOAT8, radians),
    Function::new("atan", F, FLOAT8, atan),
    Function::new("sinh", F, FLOAT8, sinh),
    Function::new("cosh", F, FLOAT8, cosh),
    Function::new("tanh", F, FLOAT8, tanh),
    Function::new("asinh", F, FLOAT8, asinh),
];

pub(super) const OPERATORS: &[Operator] = &[
    Operator::new("^", FLOAT8, FLOAT8, FLOAT8, power_float),
    Operator::prefix("|/", FLOAT8, FLOAT8, sqrt_float),
    Operator::prefix("||/", FLOAT8, FLOAT8, cbrt),
    Operator::prefix("@", INT2, INT2, abs),
    Operator::prefix("@", INT4, INT4, abs),
    Operator::prefix("@", INT8, INT8, abs),
    Operator::prefix("@", FLOAT4, FLOAT4, abs),
    Operator::prefix("@", FLOAT8, FLOAT8, abs),
    Operator::prefix("@", NUMERIC, NUMERIC, abs),
];
