//! Casts of money, bit strings, times with a zone, ranges and geometric values.

use crate::geometry::{Circle, Path, Point, Polygon, Rectangle, Segment, Shape};
use crate::range::{Range, from_ranges};
use crate::{
    Datum, Numeric, Settings, SqlError, SqlResult, SqlType, bits, datetime, macaddr, numeric, oid,
};
use std::sync::Arc;

/// The number of corners of the polygon that replaces a circle.
const CORNERS: i32 = 12;

/// Converts a value. `None` if the cast is not one of these.
pub(super) fn convert(
    value: &Datum,
    from: SqlType,
    to: SqlType,
    settings: &Settings,
) -> Option<SqlResult<Datum>> {
    let scale = || settings.lc_monetary.money().scale;

    // `money` and `xid8` are kept as `Int8` too: only the declared type tells them from `bigint`.
    let done = match (value, from.oid, to.oid) {
        (Datum::Int4(v), _, oid::MONEY) => whole_money(i64::from(*v), scale()),
        (Datum::Int8(v), oid::INT8, oid::MONEY) => whole_money(*v, scale()),
        (Datum::Numeric(v), _, oid::MONEY) => money_of(v, scale()),
        (Datum::Int8(v), oid::MONEY, oid::NUMERIC) => amount_of(*v, scale()),
        // `5::bit(2)` is `01`: the lowest bits stay, so the length is needed here.
        (Datum::Int4(v), _, oid::BIT) => Ok(bit_string(i64::from(*v), 32, to)),
        (Datum::Int8(v), oid::INT8, oid::BIT) => Ok(bit_string(*v, 64, to)),
        (Datum::Text(v), oid::BIT, oid::INT4) => {
            bits::to_integer(v, 32).map(|found| Datum::Int4(found as i32))
        }
        (Datum::Text(v), oid::BIT, oid::INT8) => bits::to_integer(v, 64).map(Datum::Int8),
        (Datum::Text(v), oid::BIT | oid::VARBIT, oid::BIT | oid::VARBIT) => {
            Ok(Datum::Text(v.clone()))
        }
        // An `xid` is the lower half of an `xid8`, without the epoch.
        (Datum::Int8(v), oid::XID8, oid::XID) => Ok(Datum::Oid(*v as u32)),
        (Datum::Time(_) | Datum::Timestamptz(_), _, oid::TIMETZ) => zoned_time(value, settings),
        // The offset is dropped, and the clock stays as it is.
        (Datum::Bytea(v), oid::TIMETZ, oid::TIME) => {
            let time = datetime::ZonedTime::from_bytes(v);
            Ok(time.map_or(Datum::Null, |time| Datum::Time(time.micros)))
        }
        (Datum::Range(range), from, to) if crate::multirange_of(from) == Some(to) => {
            Ok(from_ranges(from, vec![Range::clone(range)]))
        }
        (Datum::Bytea(v), oid::MACADDR, oid::MACADDR8) => {
            Ok(Datum::Bytea(macaddr::to_eight(v).into()))
        }
        (Datum::Bytea(v), oid::MACADDR8, oid::MACADDR) => {
            macaddr::to_six(v).map(|octets| Datum::Bytea(octets.into()))
        }
        // All others are geometric: they are kept as bytes too.
        (Datum::Bytea(v), from, to) => return shape(v, from, to),
        _ => return None,
    };

    Some(done)
}

fn bit_string(value: i64, width: usize, to: SqlType) -> Datum {
    Datum::Text(bits::from_integer(value, width, to.typmod).into())
}

fn zoned_time(value: &Datum, settings: &Settings) -> SqlResult<Datum> {
    let time = match value {
        Datum::Time(v) => datetime::time_to_timetz(*v, settings)?,
        // An infinite moment has no time of day.
        Datum::Timestamptz(v) if datetime::is_infinite(*v) => return Ok(Datum::Null),
        Datum::Timestamptz(v) => datetime::timestamptz_to_timetz(*v, settings)?,
        _ => return Err(SqlError::internal("a time of no moment")),
    };
    Ok(Datum::Bytea(time.to_bytes().into()))
}

fn whole_money(value: i64, scale: u32) -> SqlResult<Datum> {
    value
        .checked_mul(10i64.pow(scale))
        .map(Datum::Int8)
        .ok_or_else(|| SqlError::out_of_range("bigint"))
}

fn money_of(value: &Numeric, scale: u32) -> SqlResult<Datum> {
    numeric::to_i64(&numeric::mul(value, &Numeric::from(10i64.pow(scale)))?).map(Datum::Int8)
}

fn amount_of(units: i64, scale: u32) -> SqlResult<Datum> {
    Ok(Datum::Numeric(Arc::new(numeric::parse(&format!("{units}e-{scale}"))?)))
}

/// Casts between geometric types.
fn shape(bytes: &[u8], from: u32, to: u32) -> Option<SqlResult<Datum>> {
    let shape = match (from, to) {
        (oid::POINT, oid::BOX) => {
            Point::read(bytes).map(|point| Ok(Rectangle::between(&point, &point).to_bytes()))
        }
        (oid::LSEG, oid::POINT) => Segment::read(bytes).map(|segment| bytes_of(segment.center())),
        // The diagonal has the same two corners.
        (oid::BOX, oid::LSEG) => Some(Ok(bytes.to_vec())),
        (oid::BOX, _) => Rectangle::read(bytes).and_then(|found| rectangle(&found, to)),
        (oid::CIRCLE, _) => Circle::read(bytes).and_then(|found| circle(&found, to)),
        (oid::PATH, oid::POLYGON) => Path::read(bytes).map(|path| bytes_of(path.polygon())),
        (oid::POLYGON, _) => Polygon::read(bytes).and_then(|found| polygon(&found, to)),
        _ => None,
    };
    Some(shape?.map(|bytes| Datum::Bytea(bytes.into())))
}

fn bytes_of(shape: SqlResult<impl Shape>) -> SqlResult<Vec<u8>> {
    shape.map(|shape| shape.to_bytes())
}

fn rectangle(found: &Rectangle, to: u32) -> Option<SqlResult<Vec<u8>>> {
    match to {
        oid::POINT => Some(bytes_of(found.center())),
        oid::POLYGON => Some(Ok(Polygon::of_rectangle(found).to_bytes())),
        oid::CIRCLE => Some(bytes_of(Circle::around(found))),
        _ => None,
    }
}

fn circle(found: &Circle, to: u32) -> Option<SqlResult<Vec<u8>>> {
    match to {
        oid::POINT => Some(Ok(found.center.to_bytes())),
        oid::BOX => Some(bytes_of(found.rectangle())),
        oid::POLYGON => Some(bytes_of(found.polygon(CORNERS))),
        _ => None,
    }
}

fn polygon(found: &Polygon, to: u32) -> Option<SqlResult<Vec<u8>>> {
    match to {
        oid::POINT => Some(bytes_of(found.circle().map(|circle| circle.center))),
        oid::PATH => Some(Ok(found.path().to_bytes())),
        oid::BOX => Some(Ok(found.bounds().to_bytes())),
        oid::CIRCLE => Some(bytes_of(found.circle())),
        _ => None,
    }
}
