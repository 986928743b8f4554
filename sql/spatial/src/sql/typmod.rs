//! The modifier of `geometry(PointZ, 4326)`: the SRID from bit 8 on, the kind from bit 2, then Z and M.

use crate::errors::{invalid, not_linear};
use crate::format::{wkb, wkt};
use crate::model::{Body, Frame, Kind, clamped_srid};
use crate::sphere::Spheroid;
use crate::systems::WGS84;
use bytes::Bytes;
use types::{Oid, SqlResult, oid};

/// No kind means any.
pub(super) fn decode(typmod: i32) -> (Option<Kind>, Frame) {
    let typmod = typmod.max(0);
    let frame = Frame { srid: typmod >> 8, has_z: typmod & 2 != 0, has_m: typmod & 1 != 0 };
    (Kind::numbered((typmod >> 2 & 63) as u32), frame)
}

pub(super) fn encode(code: Oid, words: &[String]) -> SqlResult<i32> {
    let (word, srid) = match words {
        [word] => (word, Some(0)),
        [word, srid] => (word, srid.trim().parse().ok().map(clamped_srid)),
        _ => return Err(invalid("a type modifier has a kind of shape and an SRID")),
    };
    let (name, has) = wkt::split_dimensions(word.trim());
    let kind = match Kind::named(name) {
        Some(kind) => kind as i32,
        None if name.eq_ignore_ascii_case("geometry") => 0,
        None if wkt::CURVED.iter().any(|own| own.eq_ignore_ascii_case(name)) => {
            return Err(not_linear());
        }
        None => return Err(invalid(format!("there is no kind of shape named {word}"))),
    };

    let mut srid = srid.ok_or_else(|| invalid("an SRID is an integer"))?;
    if types::code_of(code) == oid::GEOGRAPHY {
        srid = if srid == 0 { WGS84 } else { srid };
        Spheroid::of(srid, false)?;
    }
    let (has_z, has_m) = has.unwrap_or_default();
    Ok(srid << 8 | kind << 2 | i32::from(has_z) << 1 | i32::from(has_m))
}

/// `PointZ`.
pub(super) fn kind_name(typmod: i32) -> String {
    let (kind, frame) = decode(typmod);
    let (z, m) = (if frame.has_z { "Z" } else { "" }, if frame.has_m { "M" } else { "" });
    format!("{}{z}{m}", kind.map_or("Geometry", Kind::name))
}

pub(super) fn display(typmod: i32) -> String {
    match decode(typmod).1.srid {
        _ if typmod <= 0 => String::new(),
        0 => format!("({})", kind_name(typmod)),
        srid => format!("({},{srid})", kind_name(typmod)),
    }
}

/// A value without an SRID gets that of the modifier.
pub(super) fn fit(value: Bytes, typmod: i32) -> SqlResult<Bytes> {
    let ((wanted, column), (kind, frame)) = (decode(typmod), wkb::header(&value)?);
    if column.srid != 0 && frame.srid != 0 && column.srid != frame.srid {
        return Err(invalid(format!(
            "the shape has SRID {}, and the column {}",
            frame.srid, column.srid
        )));
    }
    let is_no_point =
        wanted == Some(Kind::Point) && kind == Kind::MultiPoint && wkb::rect(&value)?.is_none();
    if let Some(wanted) = wanted.filter(|own| *own != kind && !is_no_point) {
        return Err(invalid(format!(
            "the shape is a {}, and the column takes a {}",
            kind.name(),
            wanted.name()
        )));
    }
    for (letter, is_wanted, is_there) in
        [('Z', column.has_z, frame.has_z), ('M', column.has_m, frame.has_m)]
    {
        if is_wanted != is_there {
            let (has, lacks) = if is_wanted { ("column", "shape") } else { ("shape", "column") };
            return Err(invalid(format!("the {has} has {letter}, and the {lacks} has not")));
        }
    }

    if !is_no_point && (frame.srid != 0 || column.srid == 0) {
        return Ok(value);
    }
    let body = if is_no_point { Body::Point(None) } else { wkb::read(&value)?.body };
    wkb::stored(&Frame { srid: frame.srid.max(column.srid), ..frame }.with(body))
}
