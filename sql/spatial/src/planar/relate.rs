//! The predicates of the dimensionally extended nine-intersection model (DE-9IM).

use super::edges::{Edges, Location, xy};
use super::{areas, edit, overlay};
use crate::errors::{Pulse, failed, find};
use crate::model::{Body, Coord, Kind, distinct};
use crate::prepared::Prepared;
use geo::Relate;
use geo::coordinate_position::CoordPos;
use geo::dimensions::Dimensions;
use types::SqlResult;

/// Rows and columns stand for interior, boundary and exterior.
pub(crate) type Matrix = [u8; 9];

fn edges_meet(a: &Edges, b: &Edges) -> SqlResult<bool> {
    let (few, many) = if a.list.len() <= b.list.len() { (a, b) } else { (b, a) };
    let mut pulse = Pulse::default();
    for edge in &few.list {
        pulse.beat(16)?;
        if many.any_meets(edge) {
            return Ok(true);
        }
    }
    Ok(false)
}

pub(crate) fn boxes_meet(a: &Prepared, b: &Prepared) -> bool {
    a.rect.zip(b.rect).is_some_and(|(a, b)| a.meets(&b))
}

/// True if a path of `own` begins in a polygon of `other`.
fn begins_in(own: &Edges, other: &Edges) -> SqlResult<bool> {
    Ok(find(&own.starts, |at| other.locate(at) != Location::Outside)?.is_some())
}

pub(crate) fn intersects(a: &Prepared, b: &Prepared) -> SqlResult<bool> {
    Ok(match (&a.shape.body, &b.shape.body) {
        _ if !boxes_meet(a, b) => false,
        (Body::Point(Some(at)), _) => b.edges().holds(*at),
        (_, Body::Point(Some(at))) => a.edges().holds(*at),
        _ => {
            begins_in(a.edges(), b.edges())?
                || begins_in(b.edges(), a.edges())?
                || edges_meet(a.edges(), b.edges())?
        }
    })
}

/// What may lie on the boundary of the outer shape.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum OnBoundary {
    All,
    Part,
    Nothing,
}

impl OnBoundary {
    /// Whether a polygon encloses a point that lies there.
    pub(crate) fn admits(self, location: Location) -> bool {
        location == Location::Inside || location == Location::Border && self == OnBoundary::All
    }
}

/// `ST_Covers`, `ST_Contains` and `ST_ContainsProperly`.
pub(crate) fn encloses(outer: &Prepared, inner: &Prepared, allowed: OnBoundary) -> SqlResult<bool> {
    if !outer.rect.zip(inner.rect).is_some_and(|(outer, inner)| outer.covers(&inner)) {
        return Ok(false);
    }

    // Most tests are of points, or of shapes that stay clear of the rings. They need no graph of the whole polygon.
    if matches!(outer.shape.body.kind(), Kind::Polygon | Kind::MultiPolygon) {
        let edges = outer.edges();
        if let Body::Point(Some(at)) = inner.shape.body {
            return Ok(allowed.admits(edges.locate(at)));
        }
        if find(&inner.edges().starts, |at| edges.locate(at) == Location::Outside)?.is_some() {
            return Ok(false);
        }
        if !edges_meet(edges, inner.edges())? {
            return Ok(!begins_in(edges, inner.edges())?);
        }
    }

    let matrix = matrix(outer, inner)?;
    Ok(match allowed {
        OnBoundary::All => fits(&matrix, b"******FF*"),
        OnBoundary::Part => fits(&matrix, b"T*****FF*"),
        OnBoundary::Nothing => fits(&matrix, b"T**FF*FF*"),
    })
}

pub(crate) fn equals(a: &Prepared, b: &Prepared) -> SqlResult<bool> {
    Ok(match (a.rect, b.rect) {
        (None, None) => true,
        (Some(own), Some(other)) if own.extent() == other.extent() => {
            a.shape.body == b.shape.body || fits(&matrix(a, b)?, b"T*F**FFF*")
        }
        _ => false,
    })
}

pub(crate) fn touches(a: &Prepared, b: &Prepared) -> SqlResult<bool> {
    Ok(intersects(a, b)? && fits(&matrix(a, b)?, b"F********"))
}

pub(crate) fn crosses(a: &Prepared, b: &Prepared) -> SqlResult<bool> {
    let pattern = match (a.shape.body.dimension(), b.shape.body.dimension()) {
        (1, 1) => b"0********",
        (own, other) if own < other => b"T*T******",
        (own, other) if own > other => b"T*****T**",
        _ => return Ok(false),
    };
    Ok(intersects(a, b)? && fits(&matrix(a, b)?, pattern))
}

pub(crate) fn overlaps(a: &Prepared, b: &Prepared) -> SqlResult<bool> {
    let pattern = match (a.shape.body.dimension(), b.shape.body.dimension()) {
        (1, 1) => b"1*T***T**",
        (own, other) if own == other => b"T*T***T**",
        _ => return Ok(false),
    };
    Ok(intersects(a, b)? && fits(&matrix(a, b)?, pattern))
}

fn fits(matrix: &Matrix, pattern: &Matrix) -> bool {
    matrix.iter().zip(pattern).all(|(own, wanted)| match wanted.to_ascii_uppercase() {
        b'*' => true,
        b'T' => *own != b'F',
        wanted => *own == wanted,
    })
}

/// Whether a matrix has a pattern; users wrote both.
pub(crate) fn matches(matrix: &[u8], pattern: &str) -> SqlResult<bool> {
    let nine = |text: &[u8]| {
        let own = Matrix::try_from(text)
            .ok()
            .filter(|own| own.iter().all(|sign| b"TFtf*012".contains(sign)));
        own.ok_or_else(|| {
            failed("an intersection matrix has nine of the signs T, F, *, 0, 1 and 2")
        })
    };
    Ok(fits(&nine(matrix)?, &nine(pattern.as_bytes())?))
}

/// `geo` takes only lines and rings with a length, and no polygons that overlap.
fn for_geo(body: &Body) -> SqlResult<geo::Geometry> {
    let united;
    let body = match body.kind() {
        Kind::Collection => {
            united = overlay::dissolve(body)?;
            &united
        }
        _ => body,
    };

    let path = |own: &[Coord]| geo::LineString::new(distinct(own).into_iter().map(xy).collect());
    let (lines, stubs): (Vec<_>, Vec<_>) =
        body.lines().into_iter().map(path).partition(|line| line.0.len() > 1);
    let points = body.points().into_iter().map(xy).chain(stubs.iter().map(|line| line.0[0]));
    let points: Vec<geo::Point> = points.map(geo::Point).collect();
    let polygon = |rings: &[Vec<Coord>]| {
        let holes = rings[1..].iter().filter(|ring| !areas::is_flat(ring));
        geo::Polygon::new(path(&rings[0]), holes.map(|ring| path(ring)).collect())
    };
    let polygons: Vec<_> = body.polygons().into_iter().map(polygon).collect();

    let mut parts: Vec<geo::Geometry> = Vec::new();
    parts.extend((!points.is_empty()).then(|| geo::MultiPoint(points).into()));
    parts.extend((!lines.is_empty()).then(|| geo::MultiLineString(lines).into()));
    parts.extend((!polygons.is_empty()).then(|| geo::MultiPolygon(polygons).into()));
    Ok(if parts.len() == 1 {
        parts.remove(0)
    } else {
        geo::Geometry::GeometryCollection(geo::GeometryCollection(parts))
    })
}

/// The dimensions of interior and boundary.
fn own_signs(body: &Body) -> [u8; 2] {
    match body.leaves().iter().map(|leaf| leaf.dimension()).max() {
        None => *b"FF",
        Some(0) => *b"0F",
        Some(1) if edit::line_ends(body).is_empty() => *b"1F",
        Some(1) => *b"10",
        Some(_) => *b"21",
    }
}

pub(crate) fn matrix(a: &Prepared, b: &Prepared) -> SqlResult<Matrix> {
    if !boxes_meet(a, b) {
        let (a, b) = (own_signs(&a.shape.body), own_signs(&b.shape.body));
        return Ok([b'F', b'F', a[0], b'F', b'F', a[1], b[0], b[1], b'2']);
    }
    let mut both = Edges::of(&a.shape.body);
    both.add(&b.shape.body);
    both.check_crossings()?;

    let matrix = for_geo(&a.shape.body)?.relate(&for_geo(&b.shape.body)?);
    let parts = [CoordPos::Inside, CoordPos::OnBoundary, CoordPos::Outside];
    Ok(std::array::from_fn(|at| match matrix.get(parts[at / 3], parts[at % 3]) {
        Dimensions::Empty => b'F',
        Dimensions::ZeroDimensional => b'0',
        Dimensions::OneDimensional => b'1',
        Dimensions::TwoDimensional => b'2',
    }))
}
