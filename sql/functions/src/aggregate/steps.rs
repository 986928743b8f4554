//! The functions by which PostgreSQL's own aggregates go from row to row, callable by name: aggregates of
//! users are made of them.

use super::regression::Pairs;
use super::sum::average;
use super::variance::Deviation;
use crate::native::{Native, array_of, integer_of, plain_array};
use crate::{EvalContext, Function};
use types::oid::*;
use types::{Datum, Numeric, SqlError, SqlResult};

type Args<'a> = &'a [Datum];
type Context<'a, 'b> = &'a EvalContext<'b>;

/// The numbers of a state.
fn floats<const N: usize>(name: &str, state: &Datum) -> SqlResult<[f64; N]> {
    let values = &array_of(state)?.values;
    let numbers: Vec<f64> = values.iter().map(f64::get).collect::<SqlResult<_>>()?;
    numbers
        .try_into()
        .map_err(|_| SqlError::internal(format!("{name}: expected {N}-element float8 array")))
}

fn put(values: &[f64]) -> SqlResult<Datum> {
    let values = values.iter().copied().map(Datum::Float8).collect();
    Ok(plain_array(FLOAT8, values))
}

fn deviation(name: &str, state: &Datum) -> SqlResult<Deviation> {
    let [count, sum, squares] = floats(name, state)?;
    Ok(Deviation { count, sum, squares })
}

fn put_deviation(state: Deviation) -> SqlResult<Datum> {
    put(&[state.count, state.sum, state.squares])
}

fn float_step(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let mut state = deviation("float8_accum", &args[0])?;
    let value = match &args[1] {
        Datum::Float4(value) => f64::from(*value),
        value => f64::get(value)?,
    };
    state.add(value)?;
    put_deviation(state)
}

fn float_combine(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let mut state = deviation("float8_combine", &args[0])?;
    state.merge(deviation("float8_combine", &args[1])?)?;
    put_deviation(state)
}

fn pairs(name: &str, state: &Datum) -> SqlResult<Pairs> {
    let [n, sum_x, xx, sum_y, yy, xy] = floats(name, state)?;
    Ok(Pairs { n, sum_x, xx, sum_y, yy, xy })
}

fn put_pairs(state: Pairs) -> SqlResult<Datum> {
    let Pairs { n, sum_x, xx, sum_y, yy, xy } = state;
    put(&[n, sum_x, xx, sum_y, yy, xy])
}

fn pair_step(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let mut state = pairs("float8_regr_accum", &args[0])?;
    state.add(f64::get(&args[1])?, f64::get(&args[2])?)?;
    put_pairs(state)
}

fn pair_combine(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let mut state = pairs("float8_regr_combine", &args[0])?;
    state.merge(pairs("float8_regr_combine", &args[1])?)?;
    put_pairs(state)
}

fn float_average(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let state = deviation("float8_avg", &args[0])?;
    Ok(match state.count == 0.0 {
        true => Datum::Null,
        false => Datum::Float8(state.sum / state.count),
    })
}

/// Number and sum of integers.
fn integer_state(state: &Datum) -> SqlResult<[i64; 2]> {
    let values = &array_of(state)?.values;
    let numbers: Vec<i64> = values.iter().map(i64::get).collect::<SqlResult<_>>()?;
    numbers.try_into().map_err(|_| SqlError::internal("expected 2-element int8 array"))
}

fn integer_average_step(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let [count, sum] = integer_state(&args[0])?;
    let state = vec![Datum::Int8(count + 1), Datum::Int8(sum.wrapping_add(integer_of(&args[1])?))];
    Ok(plain_array(INT8, state))
}

fn integer_average(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let [count, sum] = integer_state(&args[0])?;
    if count == 0 {
        return Ok(Datum::Null);
    }
    average(&Numeric::from(sum), count)
}

/// `int4_sum(bigint, integer)`: NULLs do not count.
fn integer_sum_step(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    match (&args[0], &args[1]) {
        (state, Datum::Null) => Ok(state.clone()),
        (Datum::Null, value) => Ok(Datum::Int8(integer_of(value)?)),
        (state, value) => Ok(Datum::Int8(i64::get(state)?.wrapping_add(integer_of(value)?))),
    }
}

fn count_step(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    match i64::get(&args[0])?.checked_add(1) {
        Some(count) => Ok(Datum::Int8(count)),
        None => Err(SqlError::out_of_range("bigint")),
    }
}

fn both(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(Datum::Bool(bool::get(&args[0])? && bool::get(&args[1])?))
}

fn either(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(Datum::Bool(bool::get(&args[0])? || bool::get(&args[1])?))
}

const STATE: types::Oid = FLOAT8_ARRAY;

pub(crate) const FUNCTIONS: &[Function] = &[
    Function::new("float8_accum", &[STATE, FLOAT8], STATE, float_step),
    Function::new("float4_accum", &[STATE, FLOAT4], STATE, float_step),
    Function::new("float8_combine", &[STATE, STATE], STATE, float_combine),
    Function::new("float8_avg", &[STATE], FLOAT8, float_average),
    Function::new("float8_regr_accum", &[STATE, FLOAT8, FLOAT8], STATE, pair_step),
    Function::new("float8_regr_combine", &[STATE, STATE], STATE, pair_combine),
    Function::new("int2_avg_accum", &[INT8_ARRAY, INT2], INT8_ARRAY, integer_average_step),
    Function::new("int4_avg_accum", &[INT8_ARRAY, INT4], INT8_ARRAY, integer_average_step),
    Function::new("int8_avg", &[INT8_ARRAY], NUMERIC, integer_average),
    Function::new("int2_sum", &[INT8, INT2], INT8, integer_sum_step).null_aware(),
    Function::new("int4_sum", &[INT8, INT4], INT8, integer_sum_step).null_aware(),
    Function::new("int8inc", &[INT8], INT8, count_step),
    Function::new("int8inc_any", &[INT8, ANY], INT8, count_step),
    Function::new("booland_statefunc", &[BOOL, BOOL], BOOL, both),
    Function::new("boolor_statefunc", &[BOOL, BOOL], BOOL, either),
];
