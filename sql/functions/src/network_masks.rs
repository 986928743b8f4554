//! Masks and arithmetic of internet addresses.

use super::errors::invalid_parameter;
use super::native::{Native, int4_of, text as text_result};
use super::network::inet_of;
use super::{EvalContext, Function, Operator};
use std::net::IpAddr;
use types::oid::*;
use types::{Datum, Inet, SqlError, SqlResult, sqlstate};

type Args<'a> = &'a [Datum];
type Context<'a, 'b> = &'a EvalContext<'b>;

fn put(inet: Inet) -> SqlResult<Datum> {
    Ok(Datum::Bytea(inet.to_bytes().into()))
}

fn number(address: IpAddr) -> u128 {
    match address {
        IpAddr::V4(address) => u128::from(u32::from(address)),
        IpAddr::V6(address) => u128::from(address),
    }
}

/// An address of the same family.
fn like(inet: Inet, number: u128) -> Inet {
    let address = match inet.address {
        IpAddr::V4(_) => IpAddr::from((number as u32).to_be_bytes()),
        IpAddr::V6(_) => IpAddr::from(number.to_be_bytes()),
    };
    Inet { address, ..inet }
}

/// All bits of an address, and those behind its prefix.
fn masks(inet: &Inet) -> (u128, u128) {
    let all = if inet.address.is_ipv4() { u128::from(u32::MAX) } else { u128::MAX };
    let host = if inet.bits == 0 { all } else { (all >> (inet.bits - 1)) >> 1 };
    (all, host)
}

fn broadcast(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let inet = inet_of(&args[0])?;
    put(like(inet, number(inet.address) | masks(&inet).1))
}

fn host_mask(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let inet = inet_of(&args[0])?;
    put(Inet { bits: inet.bits_max(), ..like(inet, masks(&inet).1) })
}

fn net_mask(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let inet = inet_of(&args[0])?;
    let (all, host) = masks(&inet);
    put(Inet { bits: inet.bits_max(), ..like(inet, all & !host) })
}

/// The address and its prefix; bytes that the prefix does not reach are left out of networks.
fn abbreviate_network(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let inet = inet_of(&args[0])?;
    let IpAddr::V4(address) = inet.address else { return text_result(abbreviated_ipv6(inet)) };

    // At least one byte is shown, even for `0.0.0.0/0`.
    let bytes = usize::from(inet.bits.div_ceil(8)).max(1);
    let octets: Vec<String> = address.octets()[..bytes].iter().map(u8::to_string).collect();
    text_result(format!("{}/{}", octets.join("."), inet.bits))
}

fn abbreviated_ipv6(inet: Inet) -> String {
    let shown = inet.show(true);

    // The zeros behind the network are left out, but not those in it. At least two groups are shown.
    let groups = usize::from(inet.bits.div_ceil(16)).max(2);
    let short = shown.split_once("::/").filter(|(network, _)| network.split(':').count() >= groups);
    short.map(|(network, bits)| format!("{network}/{bits}")).unwrap_or(shown)
}

fn abbreviate(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    text_result(inet_of(&args[0])?.show(false))
}

fn text(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    text_result(inet_of(&args[0])?.show(true))
}

fn is_same_family(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let (a, b) = (inet_of(&args[0])?, inet_of(&args[1])?);
    Ok(Datum::Bool(a.address.is_ipv4() == b.address.is_ipv4()))
}

/// The smallest network that holds both.
fn merge(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let (a, b) = (inet_of(&args[0])?, inet_of(&args[1])?);
    if a.address.is_ipv4() != b.address.is_ipv4() {
        return Err(invalid_parameter("cannot merge addresses from different families"));
    }
    let differing = number(a.address) ^ number(b.address);

    // Addresses of IPv4 fill only the lower part of the number, so the zeros in front do not count.
    let common = differing.leading_zeros() - (128 - u32::from(a.bits_max()));
    let bits = a.bits.min(b.bits).min(common as u8);
    put(Inet { bits, ..a }.network())
}

fn with_length(args: Args<'_>, network: bool) -> SqlResult<Datum> {
    let inet = inet_of(&args[0])?;
    let length = int4_of(&args[1])?;

    // -1 stands for the whole address.
    let bits = if length == -1 { i32::from(inet.bits_max()) } else { length };
    if !(0..=i32::from(inet.bits_max())).contains(&bits) {
        return Err(invalid_parameter(format!("invalid mask length: {length}")));
    }
    let inet = Inet { bits: bits as u8, ..inet };
    put(if network { inet.network() } else { inet })
}

fn set_length(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    with_length(args, false)
}

fn set_network_length(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    with_length(args, true)
}

fn not(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let inet = inet_of(&args[0])?;
    put(like(inet, !number(inet.address) & masks(&inet).0))
}

/// Both addresses bit by bit; the longer prefix stays.
fn combine(args: Args<'_>, word: &str, with: fn(u128, u128) -> u128) -> SqlResult<Datum> {
    let (a, b) = operands(args, word)?;
    let bits = a.bits.max(b.bits);
    put(Inet { bits, ..like(a, with(number(a.address), number(b.address))) })
}

/// The two addresses of an operator, which must be of one family. `verb` is for the message.
fn operands(args: Args<'_>, verb: &str) -> SqlResult<(Inet, Inet)> {
    let (a, b) = (inet_of(&args[0])?, inet_of(&args[1])?);
    if a.address.is_ipv4() != b.address.is_ipv4() {
        return Err(invalid_parameter(format!("cannot {verb} inet values of different sizes")));
    }
    Ok((a, b))
}

fn and(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    combine(args, "AND", |a, b| a & b)
}

fn or(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    combine(args, "OR", |a, b| a | b)
}

fn out_of_range() -> SqlError {
    SqlError::new(sqlstate::NUMERIC_VALUE_OUT_OF_RANGE, "result is out of range")
}

fn moved(inet: Inet, by: i128) -> SqlResult<Datum> {
    let sum = match by >= 0 {
        true => number(inet.address).checked_add(by.unsigned_abs()),
        false => number(inet.address).checked_sub(by.unsigned_abs()),
    };
    put(like(inet, sum.filter(|sum| *sum <= masks(&inet).0).ok_or_else(out_of_range)?))
}

fn plus(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    moved(inet_of(&args[0])?, i128::from(i64::get(&args[1])?))
}

fn plus_address(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    moved(inet_of(&args[1])?, i128::from(i64::get(&args[0])?))
}

fn minus(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    moved(inet_of(&args[0])?, -i128::from(i64::get(&args[1])?))
}

fn distance(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let (a, b) = operands(args, "subtract")?;
    let (a, b) = (number(a.address), number(b.address));
    let size = i64::try_from(a.abs_diff(b)).map_err(|_| out_of_range())?;
    Ok(Datum::Int8(if a < b { -size } else { size }))
}

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("abbrev", &[INET], TEXT, abbreviate),
    Function::new("abbrev", &[CIDR], TEXT, abbreviate_network),
    Function::new("broadcast", &[INET], INET, broadcast),
    Function::new("hostmask", &[INET], INET, host_mask),
    Function::new("netmask", &[INET], INET, net_mask),
    Function::new("inet_same_family", &[INET, INET], BOOL, is_same_family),
    Function::new("inet_merge", &[INET, INET], CIDR, merge),
    Function::new("set_masklen", &[INET, INT4], INET, set_length),
    Function::new("set_masklen", &[CIDR, INT4], CIDR, set_network_length),
    Function::new("text", &[INET], TEXT, text),
];

pub(super) const OPERATORS: &[Operator] = &[
    Operator::prefix("~", INET, INET, not),
    Operator::new("&", INET, INET, INET, and),
    Operator::new("|", INET, INET, INET, or),
    Operator::new("+", INET, INT8, INET, plus),
    Operator::new("+", INT8, INET, INET, plus_address),
    Operator::new("-", INET, INT8, INET, minus),
    Operator::new("-", INET, INET, INT8, distance),
];
