//! Functions that make shapes from text, bytes, numbers and other shapes.

use super::arguments::Arguments;
use super::registry::{Declaration, declare};
use crate::errors::failed;
use crate::format::{self, boxes, geohash, geojson, wkb};
use crate::model::{Body, Coord, Frame, Kind, Shape};
use crate::planar::{edit, tile};
use crate::rect::Rect;
use crate::systems::WGS84;
use types::SqlResult;

pub(super) const FUNCTIONS: &[Declaration] = declare! {
    "st_geomfromtext|st_geometryfromtext|st_wkttosql|st_geomfromewkt|geomfromewkt|geometry(text) geometry" => |a| format::parse(a.text(0))?;
    "st_geomfromtext|st_geometryfromtext(text, integer) geometry" => |a| format::parse(a.text(0))?.with_srid(a.int(1));
    "st_geomfromwkb|st_wkbtosql|st_geomfromewkb|geomfromewkb|geometry(bytea) geometry" => |a| wkb::checked(a.shape(0)?)?;
    "st_geomfromwkb(bytea, integer) geometry" => |a| wkb::checked(a.shape(0)?)?.with_srid(a.int(1));
    ".of_kind(geometry, integer) geometry" => |a| Some(a.shape(0)?).filter(|own| own.body.kind() as i32 == a.int(1));
    "st_geomfromgeojson(text) geometry" => |a| geojson::read(a.text(0), WGS84)?;
    "st_box2dfromgeohash(text, integer = NULL) box2d?" => |a| hashed(a)?.map(boxes::box2d);
    "st_geomfromgeohash(text, integer = NULL) geometry?" => |a| hashed(a)?.map(|own| Frame::plane(0).with(own.body()));
    "st_pointfromgeohash(text, integer = NULL) geometry?" => |a| {
        hashed(a)?.map(|own| Frame::plane(0).with(Body::point(own.low.towards(own.high, 0.5))))
    };

    "st_makepoint|st_point(float8, float8) geometry" => |a| point(a, false, false);
    "st_point(float8, float8, srid integer) geometry" => |a| point(a, false, false);
    "st_makepoint(float8, float8, float8) geometry" => |a| point(a, true, false);
    "st_makepoint(float8, float8, float8, float8) geometry" => |a| point(a, true, true);
    "st_makepointm(float8, float8, float8) geometry" => |a| point(a, false, true);
    "st_pointz(xcoordinate float8, ycoordinate float8, zcoordinate float8, srid integer = 0) geometry" => |a| point(a, true, false);
    "st_pointm(xcoordinate float8, ycoordinate float8, mcoordinate float8, srid integer = 0) geometry" => |a| point(a, false, true);
    "st_pointzm(xcoordinate float8, ycoordinate float8, zcoordinate float8, mcoordinate float8, srid integer = 0) geometry" => |a| {
        point(a, true, true)
    };

    "st_makeline(geom1 geometry, geom2 geometry) geometry" => |a| {
        let shapes = a.all_shapes()?;
        if shapes.iter().any(|own| !matches!(own.body, Body::Point(_) | Body::Line(_))) {
            return Err(failed("the shapes must be points or lines"));
        }
        edit::make_line(shapes)?
    };
    "st_makeline(geometry[]) geometry" => |a| edit::make_line(a.shapes(0)?)?;
    "st_linefrommultipoint(geometry) geometry" => |a| a.changed(&|own| match own.kind() {
        Kind::MultiPoint => Ok(Body::Line(own.coords())),
        _ => Err(failed("the shape must be a multipoint")),
    })?;
    "st_makepolygon(geometry) geometry" => |a| edit::make_polygon(vec![a.shape(0)?])?;
    "st_makepolygon(geometry, geometry[]) geometry" => |a| edit::make_polygon([vec![a.shape(0)?], a.shapes(1)?].concat())?;
    "st_polygon(geometry, integer) geometry" => |a| edit::make_polygon(vec![a.shape(0)?])?.with_srid(a.int(1));
    "st_collect(geom1 geometry, geom2 geometry) geometry?" => |a| match a.all_shapes()? {
        mut shapes if shapes.len() < 2 => shapes.pop(),
        shapes => edit::collect(shapes)?,
    };
    "st_collect(geometry[]) geometry" => |a| edit::collect(a.shapes(0)?)?;

    "st_makeenvelope(float8, float8, float8, float8, integer = 0) geometry" => |a| {
        Frame::plane(0).with(Rect { low: a.coord(0), high: a.coord(2) }.polygon()).with_srid(a.int(4))
    };
    "st_makebox2d(geom1 geometry, geom2 geometry) box2d" => |a| boxes::box2d(corners(a)?);
    "st_3dmakebox(geom1 geometry, geom2 geometry) box3d" => |a| boxes::box3d(corners(a)?, a.frame()?.srid);
    "st_tileenvelope(zoom integer, x integer, y integer, bounds geometry = \
     'SRID=3857;LINESTRING(-20037508.342789244 -20037508.342789244,20037508.342789244 20037508.342789244)', \
     margin float8 = 0) geometry" => |a| {
        let bounds = a.shape(3)?;
        let world = bounds.body.rect().unwrap_or(Rect::at(Coord::default()));
        bounds.frame.flat().with(tile::envelope(world, a.int(0), [a.int(1), a.int(2)], a.float(4))?.polygon())
    };
};

/// An SRID may follow the numbers.
fn point(a: &Arguments<'_>, has_z: bool, has_m: bool) -> Shape {
    let frame = Frame { srid: 0, has_z, has_m };
    let at = if has_z {
        a.coord(0)
    } else {
        Coord { m: a.float(2), ..Coord::new(a.float(0), a.float(1)) }
    };
    let is_empty = at.x.is_nan() && at.y.is_nan();
    frame.with(Body::Point((!is_empty).then_some(at))).with_srid(a.int(frame.dimensions()))
}

fn hashed(a: &Arguments<'_>) -> SqlResult<Option<Rect>> {
    a.has(0).then(|| geohash::read(a.text(0), a.int_or(1, -1))).transpose()
}

fn corners(a: &Arguments<'_>) -> SqlResult<Rect> {
    a.pair()?;
    let points =
        a.point(0)?.zip(a.point(1)?).ok_or_else(|| failed("the corners must not be empty"))?;
    Ok(Rect::between(points.0, points.1))
}
