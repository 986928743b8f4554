//! UUIDs of versions 4 and 7, and what a UUID tells about itself (RFC 9562).

use crate::native::Native;
use crate::{EvalContext, Function};
use types::oid::*;
use types::{Datum, Interval, SqlError, SqlResult, datetime, sqlstate};

type Args<'a> = &'a [Datum];
type Context<'a, 'b> = &'a EvalContext<'b>;

/// Microseconds up to 2000-01-01 from 1970, where version 7 begins, and from 1582-10-15, where version 1 does.
const SINCE_UNIX: i64 = 946_684_800_000_000;
const SINCE_GREGORIAN: i64 = SINCE_UNIX + 12_219_292_800_000_000;

/// Version 7 has twelve bits for the fraction of a millisecond. So many nanoseconds always change them.
const STEP_NANOS: i64 = 1_000_000 / 4096 + 1;

/// A UUID with this first half and a random second one.
fn with_version(version: u8, high: u64, context: Context<'_, '_>) -> Datum {
    let mut bytes = ((u128::from(high) << 64) | u128::from(context.env.secret_u64())).to_be_bytes();
    bytes[6] = bytes[6] & 0x0f | (version << 4);
    bytes[8] = bytes[8] & 0x3f | 0x80;
    Datum::Uuid(bytes)
}

fn version_4(_: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(with_version(4, context.env.secret_u64(), context))
}

/// `uuidv7([shift])`. Those of a session ascend, whatever the clock does.
fn version_7(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let nanos = context.env.ascending_nanos(STEP_NANOS);
    let mut micros = nanos.div_euclid(1000);
    if let Some(shift) = args.first() {
        micros =
            datetime::add_timestamptz_interval(micros, Interval::get(shift)?, context.settings)?;
    }

    let millis = micros.saturating_add(SINCE_UNIX).div_euclid(1000);
    if !(0..1 << 48).contains(&millis) {
        return Err(SqlError::new(
            sqlstate::DATETIME_FIELD_OVERFLOW,
            "timestamp out of range for UUID version 7",
        )
        .with_detail(
            "UUID version 7 supports timestamps from 1970-01-01 to approximately year 10889.",
        ));
    }
    let fraction = (micros.rem_euclid(1000) * 1000 + nanos.rem_euclid(1000)) * 4096 / 1_000_000;
    Ok(with_version(7, ((millis as u64) << 16) | fraction as u64, context))
}

/// Other variants than that of the RFC have none.
fn version_of(bytes: [u8; 16]) -> Option<u8> {
    (bytes[8] & 0xc0 == 0x80).then_some(bytes[6] >> 4)
}

fn extract_version(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(version_of(Native::get(&args[0])?).map_or(Datum::Null, |own| Datum::Int2(own.into())))
}

fn extract_timestamp(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let bytes = <[u8; 16]>::get(&args[0])?;
    let high = (u128::from_be_bytes(bytes) >> 64) as u64;
    Ok(match version_of(bytes) {
        // Tenths of a microsecond in three fields, the lowest first.
        Some(1) => {
            let ticks = ((high & 0xfff) << 48) | ((high & 0xffff_0000) << 16) | (high >> 32);
            Datum::Timestamptz((ticks / 10) as i64 - SINCE_GREGORIAN)
        }
        Some(7) => Datum::Timestamptz((high >> 16) as i64 * 1000 - SINCE_UNIX),
        _ => Datum::Null,
    })
}

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("gen_random_uuid", &[], UUID, version_4).volatile(),
    Function::new("uuidv4", &[], UUID, version_4).volatile(),
    Function::new("uuidv7", &[], UUID, version_7).volatile(),
    Function::new("uuidv7", &[INTERVAL], UUID, version_7).volatile(),
    Function::new("uuid_extract_version", &[UUID], INT2, extract_version),
    Function::new("uuid_extract_timestamp", &[UUID], TIMESTAMPTZ, extract_timestamp),
];
