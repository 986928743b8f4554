//! Single bits of bytea, and their number; parts of bytea replaced.

use super::{Args, Context};
use crate::Function;
use crate::bit_string::new_bit;
use crate::errors::{negative_length, subscript_problem};
use crate::native::{Native, bytes_of, int4_of, integer_of};
use types::oid::*;
use types::{Datum, SqlResult};

/// The byte that holds a bit, and the bit's mask in it: bits count from the lowest of each byte.
fn place(bytes: &[u8], bit: i64) -> SqlResult<(usize, u8)> {
    let count = bytes.len() as i64 * 8;
    if !(0..count).contains(&bit) {
        let message = format!("index {bit} out of valid range, 0..{}", count - 1);
        return Err(subscript_problem(message));
    }
    Ok((bit as usize / 8, 1 << (bit % 8)))
}

fn get_bit(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let bytes = bytes_of(&args[0])?;
    let (at, mask) = place(bytes, integer_of(&args[1])?)?;
    Ok(Datum::Int4(i32::from(bytes[at] & mask != 0)))
}

fn set_bit(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let mut bytes = bytes_of(&args[0])?.to_vec();
    let (at, mask) = place(&bytes, integer_of(&args[1])?)?;
    let is_set = new_bit(int4_of(&args[2])?)?;
    bytes[at] = if is_set { bytes[at] | mask } else { bytes[at] & !mask };
    Ok(Datum::Bytea(bytes.into()))
}

fn bit_count(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let ones: u32 = bytes_of(&args[0])?.iter().map(|byte| byte.count_ones()).sum();
    Ok(i64::from(ones).put())
}

/// `overlay(bytes placing part from start [for count])`.
fn overlay(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let (bytes, part) = (bytes_of(&args[0])?, bytes_of(&args[1])?);
    let start = int4_of(&args[2])?;
    if start <= 0 {
        // PostgreSQL has this message for a wrong start, too.
        return Err(negative_length());
    }

    // Without a count as many bytes are replaced as the new part has.
    let count = args.get(3).map_or(Ok(part.len() as i32), int4_of)?;
    let front = (start as usize - 1).min(bytes.len());
    let behind = (start as i64 - 1 + i64::from(count)).clamp(0, bytes.len() as i64) as usize;
    let pieces = [&bytes[..front], &part[..], &bytes[behind..]];
    Ok(Datum::Bytea(pieces.concat().into()))
}

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("get_bit", &[BYTEA, INT8], INT4, get_bit),
    Function::new("set_bit", &[BYTEA, INT8, INT4], BYTEA, set_bit),
    Function::new("bit_count", &[BYTEA], INT8, bit_count),
    Function::new("overlay", &[BYTEA, BYTEA, INT4], BYTEA, overlay),
    Function::new("overlay", &[BYTEA, BYTEA, INT4, INT4], BYTEA, overlay),
];
