//! Functions that change the vertices or the form of one shape. They keep its SRID, Z and M.

use super::arguments::Arguments;
use super::registry::{Declaration, declare};
use crate::errors::failed;
use crate::format::boxes;
use crate::model::{Body, Coord, Frame, Kind, Shape};
use crate::planar::{edit, linear, simplify};
use types::SqlResult;

pub(super) const FUNCTIONS: &[Declaration] = declare! {
    "st_force2d(geometry) geometry" => |a| forced(a, None, None)?;
    "st_force3dz|st_force3d(geom geometry, zvalue float8 = 0) geometry" => |a| forced(a, Some(a.float(1)), None)?;
    "st_force3dm(geom geometry, mvalue float8 = 0) geometry" => |a| forced(a, None, Some(a.float(1)))?;
    "st_force4d(geom geometry, zvalue float8 = 0, mvalue float8 = 0) geometry" => |a| forced(a, Some(a.float(1)), Some(a.float(2)))?;
    "st_forcepolygoncw|st_forcerhr(geometry) geometry" => |a| oriented(a, true)?;
    "st_forcepolygonccw(geometry) geometry" => |a| oriented(a, false)?;
    "st_multi(geometry) geometry" => |a| a.changed(&|own| Ok(edit::multi(own)))?;
    "st_forcecollection(geometry) geometry" => |a| a.changed(&|own| Ok(Body::Many(Kind::Collection, own.members().to_vec())))?;
    "st_collectionhomogenize(geometry) geometry" => |a| a.changed(&|own| Ok(edit::homogenized(&own)))?;
    "st_collectionextract(geometry) geometry" => |a| extracted(a)?;
    "st_collectionextract(geometry, integer) geometry" => |a| extracted(a)?;
    // Every shape is linear, and none keeps a box.
    "st_curvetoline(geom geometry, tol float8 = 32, toltype integer = 0, flags integer = 0) geometry" => |a| a.shape(0)?;
    "st_forcesfs|postgis_noop|postgis_addbbox|postgis_dropbbox(geometry) geometry" => |a| a.shape(0)?;

    "st_reverse(geometry) geometry" => |a| {
        let mut shape = a.shape(0)?;
        shape.body.each_path_mut(&mut <[Coord]>::reverse);
        shape
    };
    "st_flipcoordinates(geometry) geometry" => |a| a.shape(0)?.edited(&mut |at| (at.x, at.y) = (at.y, at.x));
    "st_shiftlongitude(geometry) geometry" => |a| a.shape(0)?.edited(&mut |at| {
        at.x += if at.x < 0.0 { 360.0 } else if at.x > 180.0 { -360.0 } else { 0.0 };
    });
    "st_translate(geometry, float8, float8) geometry" => |a| scaled(a, [1.0; 3], [1, 2, 3].map(|at| a.float(at)))?;
    "st_translate(geometry, float8, float8, float8) geometry" => |a| scaled(a, [1.0; 3], [1, 2, 3].map(|at| a.float(at)))?;
    "st_scale(geometry, float8, float8) geometry" => |a| scaled(a, [a.float(1), a.float(2), 1.0], [0.0; 3])?;
    "st_scale(geometry, float8, float8, float8) geometry" => |a| scaled(a, [1, 2, 3].map(|at| a.float(at)), [0.0; 3])?;
    "st_transscale(geometry, float8, float8, float8, float8) geometry" => |a| {
        scaled(a, [a.float(3), a.float(4), 1.0], [a.float(1) * a.float(3), a.float(2) * a.float(4), 0.0])?
    };
    "st_rotate|st_rotatez(geometry, float8) geometry" => |a| edit::rotate(a.shape(0)?, a.float(1), Coord::default());
    "st_rotate(geometry, float8, float8, float8) geometry" => |a| edit::rotate(a.shape(0)?, a.float(1), a.coord(2));
    "st_rotate(geometry, float8, geometry) geometry" => |a| {
        let shape = a.shape(0)?;
        a.point(2)?.map(|centre| edit::rotate(shape, a.float(1), centre))
    };
    "st_affine(geometry, float8, float8, float8, float8, float8, float8) geometry" => |a| {
        let matrix = [a.float(1), a.float(2), 0.0, a.float(3), a.float(4), 0.0, 0.0, 0.0, 1.0];
        edit::affine(a.shape(0)?, matrix, [a.float(5), a.float(6), 0.0])
    };
    "st_affine(geometry, float8, float8, float8, float8, float8, float8, float8, float8, float8, float8, float8, float8) geometry" => |a| {
        edit::affine(a.shape(0)?, std::array::from_fn(|at| a.float(1 + at)), [10, 11, 12].map(|at| a.float(at)))
    };

    "st_expand(geometry, float8) geometry" => |a| expanded(a, evenly(a))?;
    "st_expand(geom geometry, dx float8, dy float8, dz float8 = 0, dm float8 = 0) geometry" => |a| expanded(a, a.coord(1))?;
    "st_expand(box2d, float8) box2d" => |a| a.rect(0)?.map(|own| boxes::box2d(own.expanded(evenly(a))));
    "st_expand(box box2d, dx float8, dy float8) box2d" => |a| a.rect(0)?.map(|own| boxes::box2d(own.expanded(a.coord(1))));
    "st_expand(box3d, float8) box3d" => |a| expanded_box3d(a, evenly(a))?;
    "st_expand(box box3d, dx float8, dy float8, dz float8 = 0) box3d" => |a| expanded_box3d(a, a.coord(1))?;

    "st_addpoint(geom1 geometry, geom2 geometry) geometry" => |a| with_vertex(a)?;
    "st_addpoint(geom1 geometry, geom2 geometry, integer) geometry" => |a| with_vertex(a)?;
    "st_removepoint(geometry, integer) geometry" => |a| {
        let mut line = a.line(0)?;
        line.remove(place(a.int(1), if line.len() > 2 { line.len() } else { 0 })?);
        a.frame()?.with(Body::Line(line))
    };
    "st_setpoint(geometry, integer, geometry) geometry" => |a| {
        let mut line = a.line(0)?;
        let at = place(if a.int(1) < 0 { a.int(1) + line.len() as i32 } else { a.int(1) }, line.len())?;
        line[at] = a.point(2)?.ok_or_else(|| failed("the point must not be empty"))?;
        a.frame()?.with(Body::Line(line))
    };

    "st_segmentize(geometry, float8) geometry" => |a| a.changed(&|own| {
        let longest = positive(a.float(1))?;
        linear::segmentize(&own, &|from, to| (from.distance(to) / longest).ceil(), &Coord::towards)
    })?;
    "st_simplify(geometry, float8) geometry" => |a| simplified(a)?;
    "st_simplify(geometry, float8, boolean) geometry" => |a| simplified(a)?;
    "st_removerepeatedpoints(geom geometry, tolerance float8 = 0) geometry" => |a| a.changed(&|own| simplify::remove_repeated(&own, a.float(1)))?;
    "st_snaptogrid(geometry, float8) geometry" => |a| snapped(a, Coord::default(), Coord::new(a.float(1), a.float(1)))?;
    "st_snaptogrid(geometry, float8, float8) geometry" => |a| snapped(a, Coord::default(), a.coord(1))?;
    "st_snaptogrid(geometry, float8, float8, float8, float8) geometry" => |a| snapped(a, a.coord(1), a.coord(3))?;
    "st_snaptogrid(geom1 geometry, geom2 geometry, float8, float8, float8, float8) geometry" => |a| {
        snapped(a, a.point(1)?.unwrap_or_default(), a.coord(2))?
    };
};

/// With Z and M if they are given; a shape that lacks them gets these values.
fn forced(a: &Arguments<'_>, z: Option<f64>, m: Option<f64>) -> SqlResult<Shape> {
    let (own, frame) = (a.shape(0)?, a.frame()?);
    let body = own.edited(&mut |at| {
        at.z = z.filter(|_| !frame.has_z).unwrap_or(at.z);
        at.m = m.filter(|_| !frame.has_m).unwrap_or(at.m);
    });
    Ok(Frame { has_z: z.is_some(), has_m: m.is_some(), ..frame }.with(body.body))
}

fn oriented(a: &Arguments<'_>, is_clockwise: bool) -> SqlResult<Shape> {
    let mut shape = a.shape(0)?;
    edit::orient(&mut shape.body, is_clockwise);
    Ok(shape)
}

fn extracted(a: &Arguments<'_>) -> SqlResult<Shape> {
    a.changed(&|own| match a.int(1) {
        0 if own.members().is_empty() => Ok(Body::empty(Kind::Collection)),
        0 => Ok(edit::extract(&own, Kind::of_dimension(own.dimension()))),
        number @ 1..=3 => Ok(edit::extract(&own, Kind::of_dimension(number as usize - 1))),
        _ => Err(failed("only points (1), lines (2) and polygons (3) can be extracted")),
    })
}

fn scaled(a: &Arguments<'_>, [x, y, z]: [f64; 3], offset: [f64; 3]) -> SqlResult<Shape> {
    Ok(edit::affine(a.shape(0)?, [x, 0.0, 0.0, 0.0, y, 0.0, 0.0, 0.0, z], offset))
}

fn evenly(a: &Arguments<'_>) -> Coord {
    Coord { x: a.float(1), y: a.float(1), z: a.float(1), m: a.float(1) }
}

fn expanded(a: &Arguments<'_>, by: Coord) -> SqlResult<Shape> {
    a.changed(&|own| Ok(own.rect().map_or(own, |rect| rect.expanded(by).polygon())))
}

fn expanded_box3d(a: &Arguments<'_>, by: Coord) -> SqlResult<Option<Shape>> {
    let srid = a.frame()?.srid;
    Ok(a.rect(0)?.map(|own| boxes::box3d(own.expanded(by), srid)))
}

/// Counted from zero.
fn place(number: i32, count: usize) -> SqlResult<usize> {
    usize::try_from(number)
        .ok()
        .filter(|own| *own < count)
        .ok_or_else(|| failed("the number of the vertex is out of range"))
}

fn with_vertex(a: &Arguments<'_>) -> SqlResult<Shape> {
    let mut line = a.line(0)?;
    let at = if a.int_or(2, -1) == -1 { line.len() } else { place(a.int(2), line.len() + 1)? };
    line.splice(at..at, a.point(1)?);
    Ok(a.frame()?.with(Body::Line(line)))
}

pub(super) fn positive(length: f64) -> SqlResult<f64> {
    if length > 0.0 {
        Ok(length)
    } else {
        Err(failed("the length of a segment must be greater than 0"))
    }
}

/// NULL if the whole shape collapses.
fn simplified(a: &Arguments<'_>) -> SqlResult<Option<Shape>> {
    let shape = a.changed(&|own| simplify::simplify(&own, a.float(1), a.flag_or(2, false)))?;
    Ok((!shape.body.is_empty() || a.rect(0)?.is_none()).then_some(shape))
}

fn snapped(a: &Arguments<'_>, origin: Coord, size: Coord) -> SqlResult<Shape> {
    a.changed(&|own| simplify::snap_to_grid(own, a.frame()?, origin, size))
}
