//! The functions of `geography`, and those that take a `geometry` for longitude and latitude.

use super::arguments::Arguments;
use super::editors::positive;
use super::overlays::buffered;
use super::registry::{Declaration, declare};
use crate::format::{self, boxes, wkb};
use crate::model::{Body, Coord, Shape};
use crate::planar::measure::{length, perimeter};
use crate::planar::overlay::{self, Operation};
use crate::prepared::{Prepared, prepare_on_sphere};
use crate::sphere::plane::in_plane;
use crate::sphere::{self, Spheroid, measure};
use types::SqlResult;

/// Shapes that are nearer than so many metres meet.
const TOUCHING: f64 = 0.00001;

pub(super) const FUNCTIONS: &[Declaration] = declare! {
    "geography(geometry) geography" => |a| geography(a, a.shape(0)?)?;
    "geography|st_geogfromwkb(bytea) geography" => |a| geography(a, a.shape(0)?)?;
    "st_geogfromtext|st_geographyfromtext(text) geography" => |a| geography(a, format::parse(a.text(0))?)?;
    "geometry(geography) geometry" => |a| a.shape(0)?;
    "bytea|geography_send(geography) bytea" => |a| types::Datum::Bytea(a.bytes(0)?.clone());
    "st_srid(geog geography) integer" => |a| a.frame()?.srid;
    "st_setsrid(geog geography, srid integer) geography" => |a| geography(a, a.shape(0)?.with_srid(a.int(1)))?;

    "geography_overlaps(geography, geography) boolean" => |a| {
        let cuboid = |at| prepare_on_sphere(a.bytes(at)?)?.cuboid();
        cuboid(0)?.zip(cuboid(1)?).is_some_and(|(own, other)| own.meets(&other))
    };
    "st_intersects(geog1 geography, geog2 geography) boolean" => |a| is_within(a, TOUCHING, false)?;
    "st_dwithin(geog1 geography, geog2 geography, tolerance float8, use_spheroid boolean = true) boolean" => |a| {
        is_within(a, a.float(2), a.flag_or(3, true))?
    };
    "st_covers(geog1 geography, geog2 geography) boolean" => |a| both(a, &|a, b| a.arcs()?.covers(b.arcs()?))?;
    "st_coveredby(geog1 geography, geog2 geography) boolean" => |a| both(a, &|a, b| b.arcs()?.covers(a.arcs()?))?;

    "st_distance(geog1 geography, geog2 geography, use_spheroid boolean = true) float8" => |a| distance(a, &spheroid(a, 2)?)?.map(rounded);
    "geography_distance_knn(geography, geography) float8" => |a| distance(a, &Spheroid::of(a.frame()?.srid, false)?)?;
    "st_distancesphere(geom1 geometry, geom2 geometry) float8" => |a| distance(a, &Spheroid::of(a.frame()?.srid, false)?)?.map(rounded);
    "st_distancesphere(geom1 geometry, geom2 geometry, radius float8) float8" => |a| distance(a, &Spheroid::new(a.float(2), 0.0))?;
    "st_distancespheroid(geom1 geometry, geom2 geometry) float8" => |a| distance(a, &spheroid(a, 2)?)?;
    "st_distancespheroid(geom1 geometry, geom2 geometry, spheroid) float8" => |a| distance(a, &given(a, 2)?)?;
    "st_area(geog geography, use_spheroid boolean = true) float8" => |a| measure::area(&a.body()?, &spheroid(a, 1)?);
    "st_length(geog geography, use_spheroid boolean = true) float8" => |a| lengths(&a.body()?, &spheroid(a, 1)?).0;
    "st_perimeter(geog geography, use_spheroid boolean = true) float8" => |a| lengths(&a.body()?, &spheroid(a, 1)?).1;
    "st_lengthspheroid(geometry, spheroid) float8" => |a| total_length(&a.shape(0)?, &given(a, 1)?);
    "st_length2dspheroid(geometry, spheroid) float8" => |a| total_length(&a.shape(0)?.edited(&mut |at| at.z = 0.0), &given(a, 1)?);

    "st_azimuth(geog1 geography, geog2 geography) float8" => |a| {
        let (on, _) = (spheroid(a, 2)?, a.pair()?);
        a.point(0)?.zip(a.point(1)?).and_then(|(from, to)| measure::azimuth(from, to, &on))
    };
    "st_project(geog geography, distance float8, azimuth float8) geography" => |a| {
        let (on, frame) = (spheroid(a, 3)?, a.frame()?.flat());
        a.point(0)?.map(|from| measure::project(from, a.float(1), a.float(2), &on)).transpose()?.map(|at| frame.with(Body::point(at)))
    };
    "st_segmentize(geog geography, max_segment_length float8) geography" => |a| {
        a.changed(&|own| measure::segmentize(&own, positive(a.float(1))?, &Spheroid::of(a.frame()?.srid, false)?))?
    };
    "st_centroid(geography, use_spheroid boolean = true) geography" => |a| {
        a.frame()?.flat().with(Body::Point(measure::centroid(&a.body()?, &spheroid(a, 1)?)))
    };

    "st_buffer(geography, float8) geography" => |a| buffer(a)?;
    "st_buffer(geography, float8, integer) geography" => |a| buffer(a)?;
    "st_buffer(geography, float8, text) geography" => |a| buffer(a)?;
    "st_intersection(geography, geography) geography" => |a| {
        in_plane(a.all_shapes()?, &|own| overlay::overlay(&own[0], &own[1], Operation::Intersection))?
    };
};

fn both<T>(a: &Arguments<'_>, test: &dyn Fn(&Prepared, &Prepared) -> SqlResult<T>) -> SqlResult<T> {
    let (own, other) = a.pair_by(prepare_on_sphere)?;
    test(&own, &other)
}

fn geography(a: &Arguments<'_>, shape: Shape) -> SqlResult<Shape> {
    let (shape, is_coerced) = sphere::geography(shape)?;
    if is_coerced {
        a.notice("coordinates were brought into the ranges of longitude and latitude");
    }
    Ok(shape)
}

/// That of the first argument, or its sphere if the flag at this place is false.
fn spheroid(a: &Arguments<'_>, flag: usize) -> SqlResult<Spheroid> {
    Spheroid::of(wkb::header(a.bytes(0)?)?.1.srid, a.flag_or(flag, true))
}

fn given(a: &Arguments<'_>, at: usize) -> SqlResult<Spheroid> {
    boxes::spheroid(&String::from_utf8_lossy(a.bytes(at)?))
}

fn distance(a: &Arguments<'_>, on: &Spheroid) -> SqlResult<Option<f64>> {
    both(a, &|a, b| measure::distance(a, b, on))
}

/// To ten nanometres, as in PostGIS.
fn rounded(metres: f64) -> f64 {
    (metres * 1e8).round() / 1e8
}

fn is_within(a: &Arguments<'_>, limit: f64, is_exact: bool) -> SqlResult<bool> {
    both(a, &|a, b| measure::is_within(a, b, limit, &Spheroid::of(a.shape.frame.srid, is_exact)?))
}

/// Of the lines, and of the rings.
fn lengths(body: &Body, on: &Spheroid) -> (f64, f64) {
    let step = |a: Coord, b: Coord| measure::step(a, b, on);
    (length(body, &step), perimeter(body, &step))
}

fn total_length(shape: &Shape, on: &Spheroid) -> f64 {
    let (lines, rings) = lengths(&shape.body, on);
    lines + rings
}

fn buffer(a: &Arguments<'_>) -> SqlResult<Shape> {
    in_plane(vec![a.shape(0)?], &|own| buffered(&own[0], a))
}
