//! Distances between shapes.

use super::edges::{Contact, Edge, Edges, Location};
use super::hull;
use crate::errors::{Pulse, find};
use crate::model::{Body, Coord};
use crate::prepared::Prepared;
use crate::rect::Rect;
use types::{SqlError, SqlResult};

/// A point of the first shape, and one of the second.
pub(crate) type Pair = (Coord, Coord);

fn span(pair: &Pair) -> f64 {
    pair.0.distance(pair.1)
}

fn nearest_of_edges(a: &Edge, b: &Edge) -> Pair {
    match (a.is_point(), b.is_point()) {
        (true, _) => return (a.a, b.nearest(a.a)),
        (_, true) => return (a.nearest(b.a), b.a),
        _ => {}
    }
    if let Some(Contact::Crossing(at)) = a.contact(b) {
        return (at, at);
    }

    let pairs = [
        (a.a, b.nearest(a.a)),
        (a.b, b.nearest(a.b)),
        (a.nearest(b.a), b.a),
        (a.nearest(b.b), b.b),
    ];
    pairs.into_iter().fold(pairs[0], |best, own| if span(&own) < span(&best) { own } else { best })
}

/// The nearest points, or any that are at most `enough` apart. `None` if a shape is empty.
pub(crate) fn nearest(a: &Prepared, b: &Prepared, enough: f64) -> SqlResult<Option<Pair>> {
    if let (Body::Point(a), Body::Point(b)) = (&a.shape.body, &b.shape.body) {
        return Ok(a.zip(*b));
    }
    let (a, b) = (a.edges(), b.edges());
    let inside =
        |own: &Edges, other: &Edges| find(&own.starts, |at| other.locate(at) != Location::Outside);
    if let Some(at) = inside(a, b)?.or(inside(b, a)?) {
        return Ok(Some((at, at)));
    }

    // Of pairs that are equally near, the one with the earliest edges counts, whatever order the tree has.
    let is_swapped = a.list.len() > b.list.len();
    let (few, many) = if is_swapped { (b, a) } else { (a, b) };
    let (mut best, mut least, mut pulse) = (None, (f64::INFINITY, (0, 0)), Pulse::default());
    for (outer, edge) in few.list.iter().enumerate() {
        pulse.beat(many.nearest(&edge.rect(), least.0, &mut |inner| {
            let places = if is_swapped { (inner, outer) } else { (outer, inner) };
            let pair = nearest_of_edges(&a.list[places.0], &b.list[places.1]);
            if best.is_none() || (span(&pair), places) < least {
                (best, least) = (Some(pair), (span(&pair), places));
            }
            least.0
        }))?;
        if least.0 <= enough {
            break;
        }
    }
    Ok(best)
}

pub(crate) fn distance(a: &Prepared, b: &Prepared) -> SqlResult<Option<f64>> {
    Ok(nearest(a, b, 0.0)?.as_ref().map(span))
}

pub(crate) fn is_within(a: &Prepared, b: &Prepared, limit: f64) -> SqlResult<bool> {
    let is_near = a.rect.zip(b.rect).is_some_and(|(a, b)| a.distance(&b) <= limit * (1.0 + 1e-12));
    Ok(is_near && nearest(a, b, limit)?.is_some_and(|pair| span(&pair) <= limit))
}

/// The points that are furthest apart.
pub(crate) fn furthest(a: &Body, b: &Body) -> SqlResult<Option<Pair>> {
    let corners =
        |own: &Body| if own.count() > 64 { hull::convex(own).coords() } else { own.coords() };
    let (others, mut best, mut pulse) = (corners(b), None, Pulse::default());
    for own in corners(a) {
        pulse.beat(others.len())?;
        for other in &others {
            if best.is_none_or(|best| own.distance(*other) > span(&best)) {
                best = Some((own, *other));
            }
        }
    }
    Ok(best)
}

/// How far a vertex of one shape can be from the edges of the other.
pub(crate) fn hausdorff(a: &Prepared, b: &Prepared) -> SqlResult<Option<f64>> {
    let (mut most, mut pulse) = (0.0_f64, Pulse::default());
    for (own, other) in [(a, b.edges()), (b, a.edges())] {
        for at in own.shape.body.coords() {
            let mut least = f64::INFINITY;
            pulse.beat(other.nearest(&Rect::at(at), least, &mut |edge| {
                least = least.min(other.list[edge].nearest(at).distance(at));
                least
            }))?;
            most = most.max(least);
        }
    }
    Ok(a.rect.and(b.rect).map(|_| most))
}

fn edge_distance_3d(a: &Edge, b: &Edge) -> f64 {
    let between = |from: Coord, to: Coord| [to.x - from.x, to.y - from.y, to.z - from.z];
    let dot = |a: [f64; 3], b: [f64; 3]| a[0] * b[0] + a[1] * b[1] + a[2] * b[2];
    let share = |value: f64| if value > 0.0 { value.min(1.0) } else { 0.0 };
    let (u, v, w) = (between(a.a, a.b), between(b.a, b.b), between(b.a, a.a));

    // The nearest points of both lines, then each held to its segment.
    let first = share(
        (dot(u, v) * dot(v, w) - dot(u, w) * dot(v, v))
            / (dot(u, u) * dot(v, v) - dot(u, v).powi(2)),
    );
    let second = share((dot(u, v) * first + dot(v, w)) / dot(v, v));
    let first = share((dot(u, v) * second - dot(u, w)) / dot(u, u));
    a.a.towards(a.b, first).distance_3d(b.a.towards(b.b, second))
}

/// A shape without Z has any height.
pub(crate) fn distance_3d(a: &Prepared, b: &Prepared) -> SqlResult<Option<f64>> {
    if !a.shape.frame.has_z || !b.shape.frame.has_z {
        return distance(a, b);
    }
    if a.shape.body.dimension().max(b.shape.body.dimension()) == 2 {
        return Err(SqlError::not_supported(
            "distances in three dimensions are not supported for polygons",
        ));
    }

    // Upright segments are no edges in the plane.
    let [a, b] = [a, b].map(|own| {
        let mut all = Vec::new();
        own.shape.body.each_path(&mut |path| {
            all.extend(
                path.iter()
                    .zip(path.iter().skip(1).chain(path.last()))
                    .map(|(a, b)| Edge::between(*a, *b)),
            );
        });
        all
    });
    let (mut least, mut pulse) = (None, Pulse::default());
    for own in &a {
        pulse.beat(b.len())?;
        least = b.iter().map(|other| edge_distance_3d(own, other)).chain(least).reduce(f64::min);
    }
    Ok(least)
}
