//! Measures on a spheroid.

use super::Spheroid;
use super::vector::Vector;
use crate::errors::failed;
use crate::model::{Body, Coord, is_closed, segments};
use crate::planar::{linear, measure};
use crate::prepared::Prepared;
use geographiclib_rs::{DirectGeodesic, InverseGeodesic, PolygonArea, Winding};
use std::f64::consts::{PI, TAU};
use types::SqlResult;

/// The points that are nearest on the sphere. `None` if a shape is empty.
fn nearest(a: &Prepared, b: &Prepared) -> SqlResult<Option<(Coord, Coord)>> {
    match (&a.shape.body, &b.shape.body) {
        (Body::Point(a), Body::Point(b)) => Ok(a.zip(*b)),
        _ => a.arcs()?.nearest(b.arcs()?),
    }
}

pub(crate) fn distance(a: &Prepared, b: &Prepared, on: &Spheroid) -> SqlResult<Option<f64>> {
    Ok(nearest(a, b)?.map(|(a, b)| on.distance(a, b)))
}

pub(crate) fn is_within(a: &Prepared, b: &Prepared, limit: f64, on: &Spheroid) -> SqlResult<bool> {
    let Some((a, b)) = nearest(a, b)? else { return Ok(false) };
    // The angle decides most pairs, at a tenth of the cost of a geodesic.
    let (angle, (least, most)) = (Vector::of(a).angle(Vector::of(b)), on.radii());
    Ok(angle * most <= limit || angle * least <= limit && on.distance(a, b) <= limit)
}

pub(crate) fn area(body: &Body, on: &Spheroid) -> f64 {
    let geodesic = on.geodesic();
    measure::area_by(body, &|ring| {
        let mut polygon = PolygonArea::new(&geodesic, Winding::CounterClockwise);
        ring[usize::from(is_closed(ring))..].iter().for_each(|at| polygon.add_point(at.y, at.x));
        polygon.compute(true).1
    })
}

/// With differences of height.
pub(crate) fn step(a: Coord, b: Coord, on: &Spheroid) -> f64 {
    let level = on.distance(a, b);
    if a.z == b.z { level } else { (level * level + (b.z - a.z).powi(2)).sqrt() }
}

/// Clockwise from north, in radians. `None` between equal points.
pub(crate) fn azimuth(a: Coord, b: Coord, on: &Spheroid) -> Option<f64> {
    let (degrees, _, _): (f64, f64, f64) = on.geodesic().inverse(a.y, a.x, b.y, b.x);
    (!a.meets(b)).then(|| degrees.to_radians().rem_euclid(TAU))
}

/// The point at a distance in a direction.
pub(crate) fn project(from: Coord, distance: f64, azimuth: f64, on: &Spheroid) -> SqlResult<Coord> {
    if distance.abs() > PI * on.mean_radius() {
        return Err(failed("the distance must not be more than half the way around the spheroid"));
    } else if distance == 0.0 {
        return Ok(from);
    }
    let (y, x): (f64, f64) = on.geodesic().direct(from.y, from.x, azimuth.to_degrees(), distance);
    Ok(Coord { x, y, ..from })
}

/// Edges are halved until none is longer.
pub(crate) fn segmentize(body: &Body, longest: f64, on: &Spheroid) -> SqlResult<Body> {
    let count = |a: Coord, b: Coord| (on.distance(a, b) / longest).log2().ceil().max(0.0).exp2();
    linear::segmentize(body, &count, &|a, b, share| {
        let (from, to) = (Vector::of(a), Vector::of(b));
        let angle = from.angle(to);
        let Coord { x, y, .. } =
            (from * (angle * (1.0 - share)).sin() + to * (angle * share).sin()).degrees();
        Coord { x, y, ..a.towards(b, share) }
    })
}

/// The direction of the centre of mass.
pub(crate) fn centroid(body: &Body, on: &Spheroid) -> Option<Coord> {
    let [mut areas, mut lines, mut points] = [Vector::default(); 3];
    for (at, ring) in body.polygons().into_iter().flat_map(|rings| rings.iter().enumerate()) {
        // Triangles from the first vertex. The sum points outwards or inwards as the ring turns.
        let base = Vector::of(ring.first().copied().unwrap_or_default());
        let sum = segments(ring).fold(Vector::default(), |sum, (a, b)| {
            let (a, b) = (Vector::of(a), Vector::of(b));
            sum + (base + a + b) * (a - base).normal(b - base).dot(base)
        });
        areas = areas + sum * if (sum.dot(base) > 0.0) == (at == 0) { 1.0 } else { -1.0 };
    }

    body.each_path(&mut |path| {
        lines = segments(path)
            .fold(lines, |sum, (a, b)| sum + (Vector::of(a) + Vector::of(b)) * on.distance(a, b));
        points = path.iter().take(1).fold(points, |sum, at| sum + Vector::of(*at));
    });
    [areas, lines, points].into_iter().find_map(Vector::unit).map(Vector::degrees)
}
