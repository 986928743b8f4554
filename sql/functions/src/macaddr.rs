//! Functions and operators of `macaddr` and `macaddr8`.

use super::native::bytes_of;
use super::{EvalContext, Function, Operator};
use types::oid::*;
use types::{Datum, SqlResult};

type Args<'a> = &'a [Datum];
type Context<'a, 'b> = &'a EvalContext<'b>;

fn put(octets: impl Iterator<Item = u8>) -> SqlResult<Datum> {
    Ok(Datum::Bytea(octets.collect()))
}

/// The maker of the card: what follows the first three octets is zero.
fn truncate(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    const MAKER: usize = 3;
    put(bytes_of(&args[0])?
        .iter()
        .enumerate()
        .map(|(at, octet)| if at < MAKER { *octet } else { 0 }))
}

/// Sets the bit that marks addresses in IPv6.
fn set_seventh_bit(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let mark = [0x02].into_iter().chain(std::iter::repeat(0));
    put(bytes_of(&args[0])?.iter().zip(mark).map(|(octet, mark)| octet | mark))
}

fn not(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    put(bytes_of(&args[0])?.iter().map(|octet| !octet))
}

fn and(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    put(bytes_of(&args[0])?.iter().zip(bytes_of(&args[1])?).map(|(a, b)| a & b))
}

fn or(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    put(bytes_of(&args[0])?.iter().zip(bytes_of(&args[1])?).map(|(a, b)| a | b))
}

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("trunc", &[MACADDR], MACADDR, truncate),
    Function::new("trunc", &[MACADDR8], MACADDR8, truncate),
    Function::new("macaddr8_set7bit", &[MACADDR8], MACADDR8, set_seventh_bit),
];

pub(super) const OPERATORS: &[Operator] = &[
    Operator::prefix("~", MACADDR, MACADDR, not),
    Operator::new("&", MACADDR, MACADDR, MACADDR, and),
    Operator::new("|", MACADDR, MACADDR, MACADDR, or),
    Operator::prefix("~", MACADDR8, MACADDR8, not),
    Operator::new("&", MACADDR8, MACADDR8, MACADDR8, and),
    Operator::new("|", MACADDR8, MACADDR8, MACADDR8, or),
];
