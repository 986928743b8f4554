//! Operators of `numeric`.

use super::arithmetic::plus;
use super::native::{numeric, numeric_of};
use super::{Call, EvalContext, Operator, Value};
use types::oid::NUMERIC;
use types::{Datum, PostgresVersion, SqlResult, numeric as math};

fn add(Call { args, .. }: Call<'_>) -> SqlResult<Value<'_>> {
    math::add(&*args.numeric(0)?, &*args.numeric(1)?).map(Value::from)
}

fn sub(Call { args, .. }: Call<'_>) -> SqlResult<Value<'_>> {
    math::sub(&*args.numeric(0)?, &*args.numeric(1)?).map(Value::from)
}

fn mul(Call { args, .. }: Call<'_>) -> SqlResult<Value<'_>> {
    math::mul(&*args.numeric(0)?, &*args.numeric(1)?).map(Value::from)
}

fn div(Call { args, .. }: Call<'_>) -> SqlResult<Value<'_>> {
    math::div(&*args.numeric(0)?, &*args.numeric(1)?).map(Value::from)
}

pub(super) fn rem(Call { args, .. }: Call<'_>) -> SqlResult<Value<'_>> {
    math::rem(&*args.numeric(0)?, &*args.numeric(1)?).map(Value::from)
}

fn neg(args: &[Datum], _: &EvalContext<'_>) -> SqlResult<Datum> {
    numeric(math::neg(numeric_of(&args[0])?))
}

pub(super) fn power(args: &[Datum], _: &EvalContext<'_>) -> SqlResult<Datum> {
    numeric(math::power(numeric_of(&args[0])?, numeric_of(&args[1])?, PostgresVersion::V15)?)
}

pub(super) fn newer_power(args: &[Datum], _: &EvalContext<'_>) -> SqlResult<Datum> {
    numeric(math::power(numeric_of(&args[0])?, numeric_of(&args[1])?, PostgresVersion::V18)?)
}

pub(super) const OPERATORS: &[Operator] = &[
    Operator::borrowing("+", NUMERIC, NUMERIC, NUMERIC, add),
    Operator::borrowing("-", NUMERIC, NUMERIC, NUMERIC, sub),
    Operator::borrowing("*", NUMERIC, NUMERIC, NUMERIC, mul),
    Operator::borrowing("/", NUMERIC, NUMERIC, NUMERIC, div),
    Operator::borrowing("%", NUMERIC, NUMERIC, NUMERIC, rem),
    Operator::new("^", NUMERIC, NUMERIC, NUMERIC, power),
    Operator::prefix("-", NUMERIC, NUMERIC, neg),
    Operator::prefix("+", NUMERIC, NUMERIC, plus),
];
