//! The forms in which shapes are read and written.

pub(crate) mod boxes;
pub(crate) mod geohash;
pub(crate) mod geojson;
pub(crate) mod markup;
pub(crate) mod mvt;
pub(crate) mod number;
pub(crate) mod svg;
pub(crate) mod wkb;
pub(crate) mod wkt;

use crate::errors::failed;
use crate::model::Shape;
use types::SqlResult;

/// The text input of `geometry`: WKT, hexadecimal WKB or GeoJSON, each maybe behind `SRID=n;`.
pub(crate) fn parse(text: &str) -> SqlResult<Shape> {
    let text = text.trim_start();
    let (srid, rest) = match text.split_at_checked(5) {
        Some((head, rest)) if head.eq_ignore_ascii_case("SRID=") => {
            let parts = rest.split_once(';');
            let parts = parts.and_then(|(srid, rest)| Some((srid.trim().parse().ok()?, rest)));
            let (srid, rest) = parts.ok_or_else(|| failed("invalid input syntax for a shape"))?;
            (Some(srid), rest)
        }
        _ => (None, text),
    };

    let shape = match rest.as_bytes().first() {
        Some(b'0') => wkb::read(&unhex(rest)?)?,
        Some(b'{') => geojson::read(rest, 0)?,
        _ => wkt::read(rest)?,
    };
    Ok(match srid {
        Some(srid) => shape.with_srid(srid),
        None => shape,
    })
}

fn unhex(text: &str) -> SqlResult<Vec<u8>> {
    // The library would also take the prefix `0x`.
    let bytes = const_hex::decode(text).ok().filter(|_| const_hex::check_raw(text));
    bytes.ok_or_else(|| failed("invalid hexadecimal WKB"))
}

pub(crate) fn hex(bytes: &[u8], out: &mut String) {
    out.push_str(&const_hex::encode_upper(bytes));
}

/// Writes the items with a separator between them.
pub(crate) fn joined<T>(
    out: &mut String,
    items: impl IntoIterator<Item = T>,
    separator: &str,
    mut write: impl FnMut(&mut String, T),
) {
    for (at, item) in items.into_iter().enumerate() {
        if at > 0 {
            out.push_str(separator);
        }
        write(out, item);
    }
}
