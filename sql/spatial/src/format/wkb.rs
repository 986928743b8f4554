//! Well-known binary. A stored value is extended WKB in little-endian order, with the SRID only at the top.

use crate::errors::{failed, not_linear, too_deep};
use crate::model::{Body, Coord, DEPTH_MAX, Frame, Kind, Shape, clamped_srid, is_closed};
use crate::rect::Rect;
use bytes::Bytes;
use types::{SqlError, SqlResult};

const Z_FLAG: u32 = 1 << 31;
const M_FLAG: u32 = 1 << 30;
const SRID_FLAG: u32 = 1 << 29;

struct Reader<'a> {
    rest: &'a [u8],
    is_little: bool,
}

#[cold]
fn cut_short() -> SqlError {
    failed("WKB ends before its shape does")
}

#[cold]
pub(crate) fn not_finite() -> SqlError {
    failed("X and Y must be finite numbers")
}

impl Reader<'_> {
    fn new(bytes: &[u8]) -> Reader<'_> {
        Reader { rest: bytes, is_little: true }
    }

    #[inline]
    fn take<const N: usize>(&mut self) -> SqlResult<[u8; N]> {
        let (head, rest) = self.rest.split_first_chunk::<N>().ok_or_else(cut_short)?;
        self.rest = rest;
        let mut head = *head;
        if !self.is_little {
            head.reverse();
        }
        Ok(head)
    }

    /// A count of items that have at least so many bytes each.
    fn count(&mut self, bytes: usize) -> SqlResult<usize> {
        let count = u32::from_le_bytes(self.take()?) as usize;
        if count > self.rest.len() / bytes { Err(cut_short()) } else { Ok(count) }
    }

    fn header(&mut self) -> SqlResult<(Kind, Frame)> {
        self.is_little = match self.take()? {
            [0] => false,
            [1] => true,
            _ => return Err(failed("invalid byte order in WKB")),
        };
        let word = u32::from_le_bytes(self.take()?);
        let srid = if word & SRID_FLAG == 0 { 0 } else { i32::from_le_bytes(self.take()?) };

        // ISO tells the dimensions by thousands, the extended form by flags.
        let number = word & 0x0fff_ffff;
        let kind = match (number / 1000, number % 1000) {
            (..4, 8..=17) => return Err(not_linear()),
            (..4, own) => Kind::numbered(own),
            _ => None,
        };
        let kind = kind.ok_or_else(|| failed(format!("unknown WKB type {number}")))?;
        let has_z = word & Z_FLAG != 0 || (number / 1000) & 1 != 0;
        let has_m = word & M_FLAG != 0 || (number / 1000) & 2 != 0;
        Ok((kind, Frame { srid: clamped_srid(srid), has_z, has_m }))
    }

    fn coord(&mut self, frame: Frame) -> SqlResult<Coord> {
        let mut next =
            |is_there| if is_there { self.take().map(f64::from_le_bytes) } else { Ok(0.0) };
        Ok(Coord { x: next(true)?, y: next(true)?, z: next(frame.has_z)?, m: next(frame.has_m)? })
    }

    fn path(&mut self, frame: Frame) -> SqlResult<Vec<Coord>> {
        let count = self.count(8 * frame.dimensions())?;
        let mut path = Vec::with_capacity(count);
        for _ in 0..count {
            path.push(finite(self.coord(frame)?)?);
        }
        Ok(path)
    }

    fn body(&mut self, kind: Kind, frame: Frame, depth: usize) -> SqlResult<Body> {
        Ok(match kind {
            Kind::Point => match self.coord(frame)? {
                at if at.x.is_nan() && at.y.is_nan() => Body::Point(None),
                at => Body::point(finite(at)?),
            },
            Kind::Line => Body::Line(self.path(frame)?),
            Kind::Polygon => {
                let rings = (0..self.count(4)?).map(|_| self.path(frame));
                let rings: Vec<Vec<Coord>> = rings.collect::<SqlResult<_>>()?;
                Body::Polygon(if rings.first().is_none_or(Vec::is_empty) {
                    Vec::new()
                } else {
                    rings
                })
            }

            _ if depth >= DEPTH_MAX => return Err(too_deep()),
            _ => {
                let members = (0..self.count(9)?).map(|_| self.member(kind, frame, depth));
                Body::Many(kind, members.collect::<SqlResult<_>>()?)
            }
        })
    }

    fn member(&mut self, outer: Kind, frame: Frame, depth: usize) -> SqlResult<Body> {
        let (kind, own) = self.header()?;
        if outer.member().is_some_and(|wanted| wanted != kind) {
            return Err(failed(format!("a {} cannot contain a {}", outer.name(), kind.name())));
        }
        if (own.has_z, own.has_m) != (frame.has_z, frame.has_m) {
            return Err(failed("all parts of a shape must have the same dimensions"));
        }
        self.body(kind, frame, depth + 1)
    }
}

fn finite(at: Coord) -> SqlResult<Coord> {
    if at.x.is_finite() && at.y.is_finite() { Ok(at) } else { Err(not_finite()) }
}

/// Reads ISO or extended WKB in either byte order.
pub(crate) fn read(bytes: &[u8]) -> SqlResult<Shape> {
    let mut reader = Reader::new(bytes);
    let (kind, frame) = reader.header()?;
    Ok(frame.with(reader.body(kind, frame, 0)?))
}

/// The SRID and the place of a point. `None` for any other value, and for an empty point.
pub(crate) fn point(bytes: &[u8]) -> Option<(i32, Coord)> {
    let mut reader = Reader::new(bytes);
    let (Kind::Point, frame) = reader.header().ok()? else { return None };
    let at = reader.coord(frame).ok()?;
    (at.x.is_finite() && at.y.is_finite()).then_some((frame.srid, at))
}

/// The vertices of a ring, as they are stored.
#[derive(Clone, Copy)]
pub(crate) struct StoredRing<'a> {
    ordinates: &'a [[u8; 8]],
    dimensions: usize,
}

impl StoredRing<'_> {
    /// Without Z and M.
    pub(crate) fn vertices(self) -> impl DoubleEndedIterator<Item = Coord> {
        let vertices = self.ordinates.chunks_exact(self.dimensions);
        vertices.map(|own| Coord::new(f64::from_le_bytes(own[0]), f64::from_le_bytes(own[1])))
    }
}

/// The rings of a stored polygon or multipolygon, each with its number in its polygon, without a copy of a vertex. `None` for any
/// other value.
pub(crate) fn each_ring(bytes: &[u8], mut visit: impl FnMut(usize, StoredRing<'_>)) -> Option<()> {
    let mut reader = Reader::new(bytes);
    let (kind, frame) = reader.header().ok()?;
    let (is_multi, dimensions) = (kind == Kind::MultiPolygon, frame.dimensions());

    for _ in 0..if is_multi { reader.count(9).ok()? } else { 1 } {
        let (kind, own) = if is_multi { reader.header().ok()? } else { (kind, frame) };
        if kind != Kind::Polygon || own.dimensions() != dimensions || !reader.is_little {
            return None;
        }
        for number in 0..reader.count(4).ok()? {
            let count = reader.count(8 * dimensions).ok()?;
            let (ordinates, _) = reader.rest.split_off(..count * 8 * dimensions)?.as_chunks();
            visit(number, StoredRing { ordinates, dimensions });
        }
    }
    Some(())
}

/// Refuses lines of one vertex and rings that are short or open.
pub(crate) fn checked(shape: Shape) -> SqlResult<Shape> {
    let rings = || shape.body.polygons().into_iter().flatten();
    if shape.body.lines().iter().any(|line| line.len() < 2) || rings().any(|ring| ring.len() < 4) {
        return Err(failed("a line needs two points, and a ring four"));
    }
    if rings().any(|ring| !is_closed(ring)) {
        return Err(failed("a ring must end at its first point"));
    }
    Ok(shape)
}

pub(crate) fn header(bytes: &[u8]) -> SqlResult<(Kind, Frame)> {
    Reader::new(bytes).header()
}

pub(crate) fn rect(bytes: &[u8]) -> SqlResult<Option<Rect>> {
    Ok(read(bytes)?.body.rect())
}

/// How WKB is written.
#[derive(Clone, Copy)]
pub(crate) struct Style {
    pub(crate) is_extended: bool,
    pub(crate) is_little: bool,
}

struct Writer {
    out: Vec<u8>,
    style: Style,
    frame: Frame,
    is_finite: bool,
}

impl Writer {
    fn put<const N: usize>(&mut self, mut little: [u8; N]) {
        if !self.style.is_little {
            little.reverse();
        }
        self.out.extend_from_slice(&little);
    }

    fn word(&mut self, word: usize) {
        self.put((word as u32).to_le_bytes());
    }

    fn coords(&mut self, path: &[Coord]) {
        for at in path {
            self.is_finite &= at.x.is_finite() && at.y.is_finite();
            self.frame.ordinates(*at).for_each(|value| self.put(value.to_le_bytes()));
        }
    }

    fn path(&mut self, path: &[Coord]) {
        self.word(path.len());
        self.coords(path);
    }

    fn body(&mut self, body: &Body, srid: i32) {
        let (z, m) = (u32::from(self.frame.has_z), u32::from(self.frame.has_m));
        let has_srid = self.style.is_extended && srid != 0;
        let flags = match self.style.is_extended {
            true => z * Z_FLAG + m * M_FLAG + u32::from(has_srid) * SRID_FLAG,
            false => z * 1000 + m * 2000,
        };
        self.out.push(u8::from(self.style.is_little));
        self.put((flags + body.kind() as u32).to_le_bytes());
        if has_srid {
            self.put(srid.to_le_bytes());
        }

        match body {
            Body::Point(Some(at)) => self.coords(&[*at]),
            Body::Point(None) => {
                (0..self.frame.dimensions())
                    .for_each(|_| self.put((0x7ff8_u64 << 48).to_le_bytes()));
            }
            Body::Line(line) => self.path(line),
            Body::Polygon(rings) => {
                self.word(rings.len());
                rings.iter().for_each(|ring| self.path(ring));
            }
            Body::Many(_, members) => {
                self.word(members.len());
                members.iter().for_each(|member| self.body(member, 0));
            }
        }
    }
}

pub(crate) fn write(shape: &Shape, style: Style) -> SqlResult<Vec<u8>> {
    let out = Vec::with_capacity(9 + shape.body.count() * 8 * shape.frame.dimensions());
    let mut writer = Writer { out, style, frame: shape.frame, is_finite: true };
    writer.body(&shape.body, shape.frame.srid);
    if writer.is_finite { Ok(writer.out) } else { Err(not_finite()) }
}

/// The stored form. It refuses what could not be read again.
pub(crate) fn stored(shape: &Shape) -> SqlResult<Bytes> {
    if shape.body.depth() > DEPTH_MAX {
        return Err(too_deep());
    }
    Ok(write(shape, Style { is_extended: true, is_little: true })?.into())
}
