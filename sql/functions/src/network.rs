//! Functions and operators of internet addresses.

use super::native::{bytes_of, text as text_result};
use super::{EvalContext, Function, Operator};
use types::oid::*;
use types::{Datum, Inet, SqlError, SqlResult};

type Args<'a> = &'a [Datum];
type Context<'a, 'b> = &'a EvalContext<'b>;

pub(super) fn inet_of(datum: &Datum) -> SqlResult<Inet> {
    Inet::from_bytes(bytes_of(datum)?)
        .ok_or_else(|| SqlError::internal("an address of the wrong length"))
}

fn host(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let inet = inet_of(&args[0])?;
    text_result(Inet { bits: inet.bits_max(), ..inet }.show(false))
}

fn mask_length(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(Datum::Int4(i32::from(inet_of(&args[0])?.bits)))
}

fn family(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(Datum::Int4(if inet_of(&args[0])?.address.is_ipv4() { 4 } else { 6 }))
}

fn network(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(Datum::Bytea(inet_of(&args[0])?.network().to_bytes().into()))
}

fn within(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let (a, b) = (inet_of(&args[0])?, inet_of(&args[1])?);
    Ok(Datum::Bool(b.bits < a.bits && b.contains(&a)))
}

fn within_or_equal(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(Datum::Bool(inet_of(&args[1])?.contains(&inet_of(&args[0])?)))
}

fn around(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let (a, b) = (inet_of(&args[0])?, inet_of(&args[1])?);
    Ok(Datum::Bool(a.bits < b.bits && a.contains(&b)))
}

fn around_or_equal(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(Datum::Bool(inet_of(&args[0])?.contains(&inet_of(&args[1])?)))
}

fn overlap(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let (a, b) = (inet_of(&args[0])?, inet_of(&args[1])?);
    Ok(Datum::Bool(a.contains(&b) || b.contains(&a)))
}

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("host", &[INET], TEXT, host),
    Function::new("masklen", &[INET], INT4, mask_length),
    Function::new("family", &[INET], INT4, family),
    Function::new("network", &[INET], CIDR, network),
];

pub(super) const OPERATORS: &[Operator] = &[
    Operator::test("<<", INET, INET, within),
    Operator::test("<<=", INET, INET, within_or_equal),
    Operator::test(">>", INET, INET, around),
    Operator::test(">>=", INET, INET, around_or_equal),
    Operator::test("&&", INET, INET, overlap),
];
