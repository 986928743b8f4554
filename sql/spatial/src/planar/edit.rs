//! Shapes that are put together, taken apart or turned around.

use super::areas;
use super::measure::signed_area;
use crate::errors::failed;
use crate::model::{Body, Coord, Frame, Kind, Shape, is_closed};
use rustc_hash::FxHashMap;
use types::SqlResult;

/// The frame that all have, with the dimensions of any.
pub(crate) fn common_frame(shapes: &[Shape]) -> SqlResult<Option<Frame>> {
    let mut frames = shapes.iter().map(|own| own.frame);
    frames.next().map(|first| frames.try_fold(first, Frame::shared)).transpose()
}

pub(crate) fn collect(shapes: Vec<Shape>) -> SqlResult<Option<Shape>> {
    let Some(frame) = common_frame(&shapes)? else { return Ok(None) };
    if shapes.iter().any(|own| own.frame != frame) {
        return Err(failed("all parts of a shape must have the same dimensions"));
    }
    Ok(Some(frame.with(Body::collection(shapes.into_iter().map(|own| own.body).collect()))))
}

/// Points and lines give the vertices; other shapes are passed over.
pub(crate) fn make_line(mut shapes: Vec<Shape>) -> SqlResult<Option<Shape>> {
    shapes.retain(|own| matches!(own.body.kind(), Kind::Point | Kind::MultiPoint | Kind::Line));
    let mut line: Vec<Coord> = Vec::new();
    for own in &shapes {
        let coords = own.body.coords();
        let goes_on =
            line.last().zip(coords.first()).is_some_and(|(last, first)| last.meets(*first));
        line.extend(&coords[usize::from(goes_on && own.body.kind() == Kind::Line)..]);
    }
    Ok(common_frame(&shapes)?.map(|frame| frame.with(Body::Line(line))))
}

/// From the lines of the shell and the holes.
pub(crate) fn make_polygon(rings: Vec<Shape>) -> SqlResult<Shape> {
    let frame = common_frame(&rings)?.unwrap_or_default();
    let ring = |own: Shape| match own.body {
        Body::Line(line) if line.len() >= 4 && is_closed(&line) => Ok(line),
        _ => Err(failed("a ring must be a closed line of at least four points")),
    };
    Ok(frame.with(Body::Polygon(rings.into_iter().map(ring).collect::<SqlResult<_>>()?)))
}

/// The points at which an odd number of lines end.
pub(crate) fn line_ends(body: &Body) -> Vec<Coord> {
    let ends: Vec<Coord> =
        body.lines().into_iter().flat_map(|line| [line[0], line[line.len() - 1]]).collect();
    let mut is_odd = FxHashMap::<_, bool>::default();
    ends.iter().for_each(|at| *is_odd.entry(at.place()).or_default() ^= true);
    ends.into_iter().filter(|at| is_odd.remove(&at.place()) == Some(true)).collect()
}

pub(crate) fn boundary(body: &Body) -> Body {
    let rings = || body.polygons().into_iter().flatten().cloned().map(Body::Line).collect();
    match body.kind() {
        Kind::Point | Kind::MultiPoint => Body::empty(body.kind()),
        Kind::Line | Kind::MultiLine => {
            Body::Many(Kind::MultiPoint, line_ends(body).into_iter().map(Body::point).collect())
        }
        Kind::Polygon | Kind::MultiPolygon => Body::gathered(rings(), Kind::MultiLine),
        Kind::Collection => homogenized(&Body::Many(
            Kind::Collection,
            body.members().iter().map(boundary).collect(),
        )),
    }
}

/// The parts of one kind, as a collection if the shape is one.
pub(crate) fn extract(body: &Body, kind: Kind) -> Body {
    match body {
        Body::Many(..) => Body::Many(
            kind.multi(),
            body.leaves().into_iter().filter(|own| own.kind() == kind).cloned().collect(),
        ),
        _ if body.kind() == kind => body.clone(),
        _ => Body::empty(kind),
    }
}

/// The simplest form with the same parts.
pub(crate) fn homogenized(body: &Body) -> Body {
    let groups = (0..3)
        .map(|dimension| extract(body, Kind::of_dimension(dimension)))
        .filter(|own| !own.is_empty());
    match Vec::from_iter(groups.map(|own| Body::gathered(own.members().to_vec(), own.kind()))) {
        groups if groups.len() > 1 => Body::Many(Kind::Collection, groups),
        groups => Body::gathered(groups, body.kind()),
    }
}

pub(crate) fn multi(body: Body) -> Body {
    match body {
        Body::Many(..) => body,
        _ if body.is_empty() => Body::empty(body.kind().multi()),
        _ => Body::collection(vec![body]),
    }
}

/// Turns shells one way and holes the other.
pub(crate) fn orient(body: &mut Body, is_clockwise: bool) {
    match body {
        Body::Polygon(rings) => {
            *rings = areas::oriented(rings);
            rings.iter_mut().filter(|_| !is_clockwise).for_each(|ring| ring.reverse());
        }
        Body::Many(_, members) => members.iter_mut().for_each(|own| orient(own, is_clockwise)),
        _ => {}
    }
}

pub(crate) fn is_oriented(body: &Body, is_clockwise: bool) -> bool {
    let mut rings = body.polygons().into_iter().flat_map(|rings| rings.iter().enumerate());
    rings.all(|(at, ring)| (signed_area(ring) > 0.0) != (is_clockwise == (at == 0)))
}

/// A linear map by rows, then a translation.
pub(crate) fn affine(shape: Shape, matrix: [f64; 9], [x, y, z]: [f64; 3]) -> Shape {
    shape.edited(&mut |at| {
        let row = |own: usize| matrix[own] * at.x + matrix[own + 1] * at.y + matrix[own + 2] * at.z;
        *at = Coord { x: row(0) + x, y: row(3) + y, z: row(6) + z, m: at.m };
    })
}

/// Counterclockwise around a point.
pub(crate) fn rotate(shape: Shape, angle: f64, centre: Coord) -> Shape {
    let ((sin, cos), Coord { x, y, .. }) = (angle.sin_cos(), centre);
    affine(
        shape,
        [cos, -sin, 0.0, sin, cos, 0.0, 0.0, 0.0, 1.0],
        [x - cos * x + sin * y, y - sin * x - cos * y, 0.0],
    )
}

/// What `ST_Dump` and its siblings take out of a shape.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Dumped {
    Parts,
    Points,
    Segments,
}

/// Each with the numbers that lead to it.
pub(crate) fn dump(body: &Body, what: Dumped, path: &[i32], out: &mut Vec<(Vec<i32>, Body)>) {
    let below = |number: i32| [path, &[number]].concat();
    match body {
        Body::Many(_, members) => {
            members.iter().zip(1..).for_each(|(own, at)| dump(own, what, &below(at), out))
        }
        _ if what == Dumped::Parts => out.push((path.to_vec(), body.clone())),
        Body::Polygon(rings) => {
            rings
                .iter()
                .zip(1..)
                .for_each(|(ring, at)| dump(&Body::Line(ring.clone()), what, &below(at), out));
        }

        _ if what == Dumped::Points => out.extend(
            body.coords().into_iter().zip(1..).map(|(own, at)| (below(at), Body::point(own))),
        ),
        _ => out.extend(
            body.coords()
                .windows(2)
                .zip(1..)
                .map(|(own, at)| (below(at), Body::Line(own.to_vec()))),
        ),
    }
}
