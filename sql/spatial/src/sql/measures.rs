//! Functions that measure shapes in the plane, and that find places on them.

use super::arguments::Arguments;
use super::predicates::both;
use super::registry::{Declaration, declare};
use crate::errors::{charge, failed};
use crate::model::{Body, Coord, Kind, Shape};
use crate::planar::distance::{self, Pair};
use crate::planar::{linear, measure};
use types::SqlResult;

pub(super) const FUNCTIONS: &[Declaration] = declare! {
    "st_area|st_area2d(geometry) float8" => |a| measure::area(&a.body()?);
    "st_length|st_length2d(geometry) float8" => |a| measure::length(&a.body()?, &Coord::distance);
    "st_3dlength(geometry) float8" => |a| measure::length(&a.body()?, &Coord::distance_3d);
    "st_perimeter|st_perimeter2d(geometry) float8" => |a| measure::perimeter(&a.body()?, &Coord::distance);
    "st_3dperimeter(geometry) float8" => |a| measure::perimeter(&a.body()?, &Coord::distance_3d);
    "st_centroid(geometry) geometry" => |a| a.frame()?.flat().with(Body::Point(measure::centroid(&a.body()?)));
    "st_pointonsurface(geometry) geometry" => |a| {
        // Of points and lines it is a vertex.
        let Shape { frame, body } = a.shape(0)?;
        let frame = if body.dimension() < 2 { frame.without_m() } else { frame.flat() };
        frame.with(Body::Point(measure::point_on_surface(&body)))
    };
    "st_azimuth(geom1 geometry, geom2 geometry) float8" => |a| {
        a.pair()?;
        a.point(0)?.zip(a.point(1)?).and_then(|(from, to)| measure::azimuth(from, to))
    };

    "st_distance(geom1 geometry, geom2 geometry) float8" => |a| both(a, &distance::distance)?;
    "geometry_distance_centroid(geom1 geometry, geom2 geometry) float8" => |a| both(a, &distance::distance)?;
    "geometry_distance_box(geom1 geometry, geom2 geometry) float8" => |a| {
        a.rect(0)?.zip(a.rect(1)?).map_or(f64::from(f32::MAX), |(own, other)| own.coarse().distance(&other.coarse()))
    };
    "st_3ddistance(geom1 geometry, geom2 geometry) float8" => |a| both(a, &distance::distance_3d)?;
    "st_hausdorffdistance(geom1 geometry, geom2 geometry) float8" => |a| both(a, &distance::hausdorff)?;
    "st_maxdistance(geom1 geometry, geom2 geometry) float8" => |a| furthest(a)?.map(|own| own.0.distance(own.1));
    "st_closestpoint(geom1 geometry, geom2 geometry) geometry" => |a| flat(a, nearest(a)?.map(|own| Body::point(own.0)))?;
    "st_shortestline(geom1 geometry, geom2 geometry) geometry" => |a| flat(a, nearest(a)?.map(|own| Body::Line(vec![own.0, own.1])))?;
    "st_longestline(geom1 geometry, geom2 geometry) geometry" => |a| flat(a, furthest(a)?.map(|own| Body::Line(vec![own.0, own.1])))?;

    "st_lineinterpolatepoint(geometry, float8) geometry" => |a| interpolate(a, false)?;
    "st_lineinterpolatepoints(geometry, float8, repeat boolean = true) geometry" => |a| interpolate(a, a.flag_or(2, true))?;
    "st_linelocatepoint(geom1 geometry, geom2 geometry) float8" => |a| locate(a)?.map(|own| own.0);
    "st_interpolatepoint(line geometry, point geometry) float8" => |a| match a.frame()?.has_m {
        true => locate(a)?.map(|own| own.1.m),
        false => return Err(failed("the line must have M")),
    };
    "st_linesubstring(geometry, float8, float8) geometry" => |a| substring(a)?;
};

fn nearest(a: &Arguments<'_>) -> SqlResult<Option<Pair>> {
    both(a, &|a, b| distance::nearest(a, b, 0.0))
}

fn furthest(a: &Arguments<'_>) -> SqlResult<Option<Pair>> {
    both(a, &|a, b| distance::furthest(&a.shape.body, &b.shape.body))
}

fn flat(a: &Arguments<'_>, body: Option<Body>) -> SqlResult<Option<Shape>> {
    let frame = a.frame()?.flat();
    Ok(body.map(|own| frame.with(own)))
}

fn share(a: &Arguments<'_>, at: usize) -> SqlResult<f64> {
    let own = Some(a.float(at)).filter(|own| (0.0..=1.0).contains(own));
    own.ok_or_else(|| failed(format!("argument {} is not between 0 and 1", at + 1)))
}

fn interpolate(a: &Arguments<'_>, is_repeated: bool) -> SqlResult<Shape> {
    let (step, line) = (share(a, 1)?, a.line(0)?);
    let count = if is_repeated && step > 0.0 { (1.0 / step).floor() } else { 1.0 };
    charge(count)?;

    let shares = (1..=count as usize).filter(|_| !line.is_empty()).map(|at| at as f64 * step);
    let points = linear::interpolate(&line, shares).into_iter().map(|own| Body::point(own.1));
    Ok(a.frame()?.with(Body::gathered(points.collect(), Kind::Point)))
}

fn locate(a: &Arguments<'_>) -> SqlResult<Option<(f64, Coord)>> {
    let (line, _) = (a.line(0)?, a.pair()?);
    Ok(a.point(1)?.filter(|_| !line.is_empty()).map(|at| linear::locate(&line, at)))
}

fn substring(a: &Arguments<'_>) -> SqlResult<Option<Shape>> {
    let (from, to, shape) = (share(a, 1)?, share(a, 2)?, a.shape(0)?);
    let body = match &shape.body {
        _ if from > to => return Err(failed("the start must not lie behind the end")),
        Body::Line(_) | Body::Many(Kind::MultiLine, _) if shape.body.is_empty() => return Ok(None),
        Body::Line(line) => linear::substring(line, from, to),
        Body::Many(Kind::MultiLine, _) => linear::substring_of_many(&shape.body.lines(), from, to),
        _ => return Err(failed("argument 1 must be a line")),
    };
    Ok(Some(shape.frame.with(body)))
}
