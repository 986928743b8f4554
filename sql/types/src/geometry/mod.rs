//! `point`, `lseg`, `line`, `box`, `path`, `polygon` and `circle`: numbers of type `float8` one behind
//! the other, kept as bytes. A path has one byte in front that says whether it is closed.
//!
//! Functions and casts work with shapes ([`Point`], [`Polygon`], …), which read and write these bytes.

mod circle;
mod line;
mod path;
mod point;
mod polygon;
pub(crate) mod real;
mod rectangle;
mod segment;
mod text;

pub use circle::Circle;
pub use line::Line;
pub use path::Path;
pub use point::Point;
pub use polygon::Polygon;
pub use rectangle::Rectangle;
pub use segment::Segment;

pub(crate) use text::{format, parse};

use crate::oid::{self, Oid};
use crate::{Datum, SqlError, SqlResult, binary, sqlstate};

/// Whether the type is one of these.
pub fn is_geometric(type_oid: Oid) -> bool {
    matches!(
        type_oid,
        oid::POINT | oid::LSEG | oid::LINE | oid::BOX | oid::PATH | oid::POLYGON | oid::CIRCLE
    )
}

/// What a subscript of a type gives: the numbers of a point or line, the points of a segment or box.
pub fn element_of(type_oid: Oid) -> Option<Oid> {
    match type_oid {
        oid::POINT | oid::LINE => Some(oid::FLOAT8),
        oid::LSEG | oid::BOX => Some(oid::POINT),
        _ => None,
    }
}

/// The element at a subscript, counted from 0.
pub fn element(bytes: &[u8], element_oid: Oid, at: i32) -> Option<Datum> {
    let length = if element_oid == oid::POINT { 16 } else { 8 };
    let part = bytes.chunks_exact(length).nth(usize::try_from(at).ok()?)?;
    Some(match element_oid {
        oid::POINT => Datum::Bytea(part.to_vec().into()),
        _ => Datum::Float8(f64::from_be_bytes(part.try_into().ok()?)),
    })
}

/// A value of one of these types, ready to compute with.
pub trait Shape: Sized {
    /// Reads the stored bytes. `None` if they are not such a value.
    fn read(bytes: &[u8]) -> Option<Self>;
    fn to_bytes(&self) -> Vec<u8>;
}

impl Shape for Point {
    fn read(bytes: &[u8]) -> Option<Point> {
        let [x, y] = numbers(bytes).try_into().ok()?;
        Some(Point { x, y })
    }

    fn to_bytes(&self) -> Vec<u8> {
        to_bytes(&[self.x, self.y])
    }
}

impl Shape for Segment {
    fn read(bytes: &[u8]) -> Option<Segment> {
        let [x1, y1, x2, y2] = numbers(bytes).try_into().ok()?;
        Some(Segment::new(Point::new(x1, y1), Point::new(x2, y2)))
    }

    fn to_bytes(&self) -> Vec<u8> {
        to_bytes(&[self.from.x, self.from.y, self.to.x, self.to.y])
    }
}

impl Shape for Line {
    fn read(bytes: &[u8]) -> Option<Line> {
        let [a, b, c] = numbers(bytes).try_into().ok()?;
        Some(Line { a, b, c })
    }

    fn to_bytes(&self) -> Vec<u8> {
        to_bytes(&[self.a, self.b, self.c])
    }
}

impl Shape for Rectangle {
    fn read(bytes: &[u8]) -> Option<Rectangle> {
        let corners = Segment::read(bytes)?;
        Some(Rectangle { high: corners.from, low: corners.to })
    }

    fn to_bytes(&self) -> Vec<u8> {
        Segment::new(self.high, self.low).to_bytes()
    }
}

impl Shape for Circle {
    fn read(bytes: &[u8]) -> Option<Circle> {
        let [x, y, radius] = numbers(bytes).try_into().ok()?;
        Some(Circle::new(Point::new(x, y), radius))
    }

    fn to_bytes(&self) -> Vec<u8> {
        to_bytes(&[self.center.x, self.center.y, self.radius])
    }
}

impl Shape for Path {
    fn read(bytes: &[u8]) -> Option<Path> {
        Some(Path { is_closed: is_closed(bytes), points: points(bytes) })
    }

    fn to_bytes(&self) -> Vec<u8> {
        let mut out = vec![u8::from(self.is_closed)];
        out.extend(self.points.iter().flat_map(Point::to_bytes));
        out
    }
}

impl Shape for Polygon {
    fn read(bytes: &[u8]) -> Option<Polygon> {
        Some(Polygon { points: points(bytes) })
    }

    fn to_bytes(&self) -> Vec<u8> {
        self.points.iter().flat_map(Point::to_bytes).collect()
    }
}

fn points(bytes: &[u8]) -> Vec<Point> {
    numbers(bytes).as_chunks::<2>().0.iter().map(|pair| Point::new(pair[0], pair[1])).collect()
}

/// The numbers of a value; not those of a path's first byte.
pub(crate) fn numbers(bytes: &[u8]) -> Vec<f64> {
    // A path has one byte in front of its numbers.
    bytes.as_rchunks().1.iter().copied().map(f64::from_be_bytes).collect()
}

/// Numbers as they are kept.
pub(crate) fn to_bytes(numbers: &[f64]) -> Vec<u8> {
    numbers.iter().flat_map(|number| number.to_be_bytes()).collect()
}

/// Whether a path is closed.
fn is_closed(path: &[u8]) -> bool {
    path.len() % 8 == 1 && path[0] != 0
}

/// Appends the binary form. Paths and polygons have the number of their points in front.
pub(crate) fn encode(bytes: &[u8], type_oid: Oid, out: &mut Vec<u8>) {
    // A point has 16 bytes. The first byte of a path is no part of one, and the division drops it.
    let points = (bytes.len() / 16) as i32;
    match type_oid {
        oid::PATH => {
            out.push(u8::from(is_closed(bytes)));
            out.extend_from_slice(&points.to_be_bytes());
            out.extend_from_slice(bytes.get(1..).unwrap_or_default());
        }
        oid::POLYGON => {
            out.extend_from_slice(&points.to_be_bytes());
            out.extend_from_slice(bytes);
        }
        _ => out.extend_from_slice(bytes),
    }
}

/// Reads the binary form.
pub(crate) fn decode(input: &[u8], type_oid: Oid) -> SqlResult<Vec<u8>> {
    let exactly = |count: usize| match input.len() == 8 * count {
        true => Ok(numbers(input)),
        false => Err(binary::short()),
    };

    match type_oid {
        oid::POINT => exactly(2).map(|found| to_bytes(&found)),
        oid::LSEG => exactly(4).map(|found| to_bytes(&found)),
        oid::BOX => {
            // The corners may come in any order. They are kept with the upper right one first.
            let found = exactly(4)?;
            Ok(rectangle(&found).to_bytes())
        }
        oid::LINE => {
            let found = exactly(3)?;
            check_line(found[0], found[1]).map(|()| to_bytes(&found))
        }
        oid::CIRCLE => {
            let found = exactly(3)?;

            // NaN is not below 0, and PostgreSQL accepts it.
            match found[2] < 0.0 {
                true => Err(SqlError::bad_binary("invalid radius in external \"circle\" value")),
                false => Ok(to_bytes(&found)),
            }
        }
        _ => decode_points(input, type_oid),
    }
}

fn decode_points(input: &[u8], type_oid: Oid) -> SqlResult<Vec<u8>> {
    // A path begins with a byte that says whether it is closed.
    let (closed, rest) = match type_oid {
        oid::PATH => input.split_first().map(|(first, rest)| (Some(*first != 0), rest)),
        _ => Some((None, input)),
    }
    .ok_or_else(binary::short)?;

    let (count, points) = rest.split_first_chunk::<4>().ok_or_else(binary::short)?;
    let name = if type_oid == oid::PATH { "path" } else { "polygon" };
    let count = usize::try_from(i32::from_be_bytes(*count)).ok().filter(|count| *count > 0);
    let count = count.ok_or_else(|| {
        SqlError::bad_binary(format!("invalid number of points in external \"{name}\" value"))
    })?;

    // The count comes from the client: a false one must not overflow.
    if points.len() != count.saturating_mul(16) {
        return Err(binary::short());
    }

    let mut out: Vec<u8> = closed.into_iter().map(u8::from).collect();
    out.extend_from_slice(points);
    Ok(out)
}

/// A line `Ax + By + C = 0` needs an A or a B.
fn check_line(a: f64, b: f64) -> SqlResult<()> {
    if a != 0.0 || b != 0.0 {
        return Ok(());
    }
    let message = "invalid line specification: A and B cannot both be zero";
    Err(SqlError::new(sqlstate::INVALID_TEXT_REPRESENTATION, message))
}

/// The rectangle between two points that are given in any order.
fn rectangle(corners: &[f64]) -> Rectangle {
    let (a, b) = (Point::new(corners[0], corners[1]), Point::new(corners[2], corners[3]));
    Rectangle::between(&a, &b)
}
