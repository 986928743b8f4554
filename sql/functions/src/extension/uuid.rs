//! `uuid-ossp`: UUIDs from names and from the time.

use crate::native::{Native, text_of};
use crate::text::hash::{md5, sha1};
use crate::{EvalContext, Function};
use types::oid::*;
use types::{Datum, SqlResult};

type Args<'a> = &'a [Datum];
type Context<'a, 'b> = &'a EvalContext<'b>;

/// Microseconds from 15 October 1582, when the calendar began, to 2000.
const CALENDAR_TO_2000: i64 = 13_166_064_000_000_000;

fn named(args: Args<'_>, version: u8) -> SqlResult<Datum> {
    let mut text = <[u8; 16]>::get(&args[0])?.to_vec();
    text.extend_from_slice(text_of(&args[1])?.as_bytes());
    let digest = if version == 3 { md5(&text).to_vec() } else { sha1(&text).to_vec() };
    let mut uuid = [0; 16];
    uuid.copy_from_slice(&digest[..16]);
    Ok(Datum::Uuid(of_version(uuid, version)))
}

fn version_3(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    named(args, 3)
}

fn version_5(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    named(args, 5)
}

/// The time in steps of 100 ns, and random bits in place of the address of a network card: they say that
/// they are none.
fn version_1(_: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let random = context.env.secret_u64().to_be_bytes();
    let more = context.env.secret_u64();
    let micros = context.env.clock_timestamp().wrapping_add(CALENDAR_TO_2000) as u64;
    let ticks = micros.wrapping_mul(10).wrapping_add(more % 10);

    let mut uuid = [0; 16];

    // Version 1 has the lowest part of the time in front.
    uuid[..4].copy_from_slice(&(ticks as u32).to_be_bytes());
    uuid[4..6].copy_from_slice(&((ticks >> 32) as u16).to_be_bytes());
    uuid[6..8].copy_from_slice(&((ticks >> 48) as u16).to_be_bytes());
    uuid[8..].copy_from_slice(&random);
    uuid[10] |= 0x03;
    Ok(Datum::Uuid(of_version(uuid, 1)))
}

/// Sets the bits that tell the version and the variant.
fn of_version(mut uuid: [u8; 16], version: u8) -> [u8; 16] {
    uuid[6] = uuid[6] & 0x0f | version << 4;
    uuid[8] = uuid[8] & 0x3f | 0x80;
    uuid
}

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("uuid-ossp.v1", &[], UUID, version_1).volatile(),
    Function::new("uuid-ossp.v3", &[UUID, TEXT], UUID, version_3),
    Function::new("uuid-ossp.v5", &[UUID, TEXT], UUID, version_5),
];
