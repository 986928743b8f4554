//! Functions that write shapes as text or bytes. Each has a twin for `geography`.

use super::arguments::{Arguments, bytes_of};
use super::conversions::between_built_in;
use super::registry::{Declaration, declare};
use crate::errors::failed;
use crate::format::markup::{self, Gml};
use crate::format::number::DECIMALS;
use crate::format::{self, geohash, geojson, svg, wkb, wkt};
use crate::planar::tile;
use crate::systems::WGS84;
use types::{Datum, Record, SqlError, SqlResult, SqlType, oid};

pub(super) const FUNCTIONS: &[Declaration] = declare! {
    "st_astext(geometry) text" => |a| text(a, false)?;
    "st_astext(geography) text" => |a| text(a, false)?;
    "st_astext(geometry, integer) text" => |a| text(a, false)?;
    "st_astext(geography, integer) text" => |a| text(a, false)?;
    "st_asewkt(geometry) text" => |a| text(a, true)?;
    "st_asewkt(geography) text" => |a| text(a, true)?;
    "st_asewkt(geometry, integer) text" => |a| text(a, true)?;
    "st_asewkt(geography, integer) text" => |a| text(a, true)?;

    "st_asbinary(geometry) bytea" => |a| binary(a, false)?;
    "st_asbinary(geography) bytea" => |a| binary(a, false)?;
    "st_asbinary(geometry, text) bytea" => |a| binary(a, false)?;
    "st_asbinary(geography, text) bytea" => |a| binary(a, false)?;
    "st_asewkb(geometry, text) bytea" => |a| binary(a, true)?;
    "st_ashexewkb(geometry) text" => |a| hexadecimal(a)?;
    "st_ashexewkb(geometry, text) text" => |a| hexadecimal(a)?;

    "st_asgeojson(geom geometry, maxdecimaldigits integer = 9, options integer = 8) text" => |a| geojson::write(&a.shape(0)?, a.int(1), a.int(2));
    "st_asgeojson(geog geography, maxdecimaldigits integer = 9, options integer = 0) text" => |a| geojson::write(&a.shape(0)?, a.int(1), a.int(2));
    ".feature(record, text, integer, boolean) text" => |a| feature(a)?;
    "st_assvg(geom geometry, rel integer = 0, maxdecimaldigits integer = 15) text" => |a| svg::write(&a.body()?, a.int(1) != 0, a.int(2));
    "st_assvg(geog geography, rel integer = 0, maxdecimaldigits integer = 15) text" => |a| svg::write(&a.body()?, a.int(1) != 0, a.int(2));
    "st_geohash(geom geometry, maxchars integer = 0) text" => |a| a.rect(0)?.map(|own| geohash::write(own, a.int(1))).transpose()?;
    "st_geohash(geog geography, maxchars integer = 0) text" => |a| a.rect(0)?.map(|own| geohash::write(own, a.int(1))).transpose()?;

    "st_asgml(geom geometry, maxdecimaldigits integer = 15, options integer = 0) text" => |a| gml(a, 0)?;
    "st_asgml(version integer, geom geometry, maxdecimaldigits integer = 15, options integer = 0, \
     nprefix text = NULL, id text = NULL) text?" => |a| gml(a, 1)?;
    "st_asgml(geog geography, maxdecimaldigits integer = 15, options integer = 0, nprefix text = 'gml', id text = '') text" => |a| gml(a, 0)?;
    "st_asgml(version integer, geog geography, maxdecimaldigits integer = 15, options integer = 0, \
     nprefix text = 'gml', id text = '') text" => |a| gml(a, 1)?;
    "st_askml(geom geometry, maxdecimaldigits integer = 15, nprefix text = '') text" => |a| kml(a)?;
    "st_askml(geog geography, maxdecimaldigits integer = 15, nprefix text = '') text" => |a| kml(a)?;

    "st_asmvtgeom(geom geometry, bounds box2d, extent integer = 4096, buffer integer = 256, clip_geom boolean = true) geometry?" => |a| {
        match a.has(0).then(|| a.has(1).then(|| a.rect(1))) {
            None => None,
            Some(bounds) => {
                let bounds = bounds.transpose()?.flatten().ok_or_else(|| failed("the bounds of a tile must not be NULL"))?;
                tile::in_tile(&a.shape(0)?, bounds, a.int_or(2, 4096), a.flag_or(4, true).then(|| a.int_or(3, 256)))?
            }
        }
    };
};

fn text(a: &Arguments<'_>, is_extended: bool) -> SqlResult<String> {
    Ok(wkt::write(&a.shape(0)?, is_extended, a.int_or(1, DECIMALS)))
}

fn binary(a: &Arguments<'_>, is_extended: bool) -> SqlResult<Vec<u8>> {
    wkb::write(
        &a.shape(0)?,
        wkb::Style { is_extended, is_little: !a.text(1).eq_ignore_ascii_case("xdr") },
    )
}

fn hexadecimal(a: &Arguments<'_>) -> SqlResult<String> {
    let mut out = String::new();
    format::hex(&binary(a, true)?, &mut out);
    Ok(out)
}

/// `at`: the place of the shape, which a version may precede.
fn gml(a: &Arguments<'_>, at: usize) -> SqlResult<Option<String>> {
    let (decimals, options) = (a.int_or(at + 1, DECIMALS), a.int(at + 2));
    let style = Gml {
        version: a.int_or(0, 2),
        decimals,
        options,
        prefix: a.text_or(at + 3, "gml"),
        id: a.text(at + 4),
    };
    if a.has(at) { markup::gml(&a.shape(at)?, &style) } else { Ok(None) }
}

fn kml(a: &Arguments<'_>) -> SqlResult<Option<String>> {
    let shape = between_built_in(a.shape(0)?, WGS84)?;
    let shape = shape.ok_or_else(|| {
        SqlError::not_supported("KML is written only from built-in coordinate systems")
    })?;
    markup::kml(&shape, a.int(1), a.text(2))
}

/// The place of the named column of shapes, or of the first one.
pub(super) fn shape_column(row: &Record, name: &str) -> SqlResult<usize> {
    let is_wanted = |own: &types::Field| {
        types::extension::spatial::is_shape(types::base_oid(own.ty.oid))
            && (name.is_empty() || *own.name == *name)
    };
    row.row_type
        .fields
        .iter()
        .position(is_wanted)
        .ok_or_else(|| failed("the row has no such geometry column"))
}

/// A row as a Feature of GeoJSON.
fn feature(a: &Arguments<'_>) -> SqlResult<String> {
    let Datum::Record(row) = &a.values[0] else {
        return Err(failed("the first argument must be a row"));
    };
    let at = shape_column(row, a.text(1))?;
    let shape = match &row.values[at] {
        Datum::Null => r#"{"type": null}"#.to_owned(),
        value => {
            geojson::write(&wkb::read(bytes_of(value)?)?, a.int(2), geojson::SHORT_CRS_UNLESS_WGS84)
        }
    };

    let to_json = functions::lookup("to_json")
        .first()
        .ok_or_else(|| SqlError::internal("there is no to_json"))?;
    let mut properties = Vec::new();
    for (_, (field, value)) in
        row.row_type.fields.iter().zip(&row.values).enumerate().filter(|own| own.0 != at)
    {
        let mut property = String::new();
        types::jsonb::escape(&field.name, &mut property);
        let types = [field.ty];
        let json = to_json
            .eval(std::slice::from_ref(value), &a.context.typed(&types, SqlType::new(oid::JSON)))?;
        properties.push(format!(
            "{property}: {}",
            if let Datum::Text(own) = &json { own } else { "null" }
        ));
    }

    let properties = properties.join(if a.flag_or(3, false) { ",\n " } else { ", " });
    Ok(format!(r#"{{"type": "Feature", "geometry": {shape}, "properties": {{{properties}}}}}"#))
}
