//! Shapes in memory: the seven linear kinds of the OGC's Simple Features, with Z and M.

use crate::errors::failed;
use crate::rect::Rect;
use types::SqlResult;

/// How deep collections may be nested.
pub(crate) const DEPTH_MAX: usize = 64;

/// A vertex. A dimension that its shape lacks is zero.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct Coord {
    pub(crate) x: f64,
    pub(crate) y: f64,
    pub(crate) z: f64,
    pub(crate) m: f64,
}

/// Identifies a place in the plane.
pub(crate) type Place = (u64, u64);

impl Coord {
    pub(crate) fn new(x: f64, y: f64) -> Coord {
        Coord { x, y, z: 0.0, m: 0.0 }
    }

    /// Equal in X and Y.
    pub(crate) fn meets(self, other: Coord) -> bool {
        self.x == other.x && self.y == other.y
    }

    pub(crate) fn place(self) -> Place {
        // The sum makes one value of both zeroes.
        ((self.x + 0.0).to_bits(), (self.y + 0.0).to_bits())
    }

    pub(crate) fn distance(self, other: Coord) -> f64 {
        let (x, y) = (other.x - self.x, other.y - self.y);
        (x * x + y * y).sqrt()
    }

    pub(crate) fn distance_3d(self, other: Coord) -> f64 {
        let (x, y, z) = (other.x - self.x, other.y - self.y, other.z - self.z);
        (x * x + y * y + z * z).sqrt()
    }

    /// The vertex at this share of the way.
    pub(crate) fn towards(self, other: Coord, share: f64) -> Coord {
        let mix = |from: f64, to: f64| from + (to - from) * share;
        let (x, y) = (mix(self.x, other.x), mix(self.y, other.y));
        Coord { x, y, z: mix(self.z, other.z), m: mix(self.m, other.m) }
    }

    /// By X, then by Y.
    pub(crate) fn order(&self, other: &Coord) -> std::cmp::Ordering {
        (self.x + 0.0).total_cmp(&(other.x + 0.0)).then((self.y + 0.0).total_cmp(&(other.y + 0.0)))
    }
}

/// The numbers are those of WKB.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    Point = 1,
    Line,
    Polygon,
    MultiPoint,
    MultiLine,
    MultiPolygon,
    Collection,
}

impl Kind {
    pub(crate) const ALL: [Kind; 7] = {
        use Kind::*;
        [Point, Line, Polygon, MultiPoint, MultiLine, MultiPolygon, Collection]
    };

    pub(crate) fn numbered(number: u32) -> Option<Kind> {
        Kind::ALL.into_iter().find(|kind| *kind as u32 == number)
    }

    pub(crate) fn named(name: &str) -> Option<Kind> {
        Kind::ALL.into_iter().find(|kind| kind.name().eq_ignore_ascii_case(name))
    }

    pub(crate) fn name(self) -> &'static str {
        match self {
            Kind::Point => "Point",
            Kind::Line => "LineString",
            Kind::Polygon => "Polygon",
            Kind::MultiPoint => "MultiPoint",
            Kind::MultiLine => "MultiLineString",
            Kind::MultiPolygon => "MultiPolygon",
            Kind::Collection => "GeometryCollection",
        }
    }

    /// The kind of a collection of such shapes.
    pub(crate) fn multi(self) -> Kind {
        match self {
            Kind::Point => Kind::MultiPoint,
            Kind::Line => Kind::MultiLine,
            Kind::Polygon => Kind::MultiPolygon,
            _ => Kind::Collection,
        }
    }

    /// The kind that all members have.
    pub(crate) fn member(self) -> Option<Kind> {
        match self {
            Kind::MultiPoint => Some(Kind::Point),
            Kind::MultiLine => Some(Kind::Line),
            Kind::MultiPolygon => Some(Kind::Polygon),
            _ => None,
        }
    }

    pub(crate) fn of_dimension(dimension: usize) -> Kind {
        Kind::ALL[dimension.min(2)]
    }
}

/// Stored values may have lines of one vertex and rings that are not closed, as in PostGIS.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Body {
    Point(Option<Coord>),
    Line(Vec<Coord>),
    /// The shell, then the holes.
    Polygon(Vec<Vec<Coord>>),
    Many(Kind, Vec<Body>),
}

impl Body {
    pub(crate) fn point(at: Coord) -> Body {
        Body::Point(Some(at))
    }

    pub(crate) fn empty(kind: Kind) -> Body {
        match kind {
            Kind::Point => Body::Point(None),
            Kind::Line => Body::Line(Vec::new()),
            Kind::Polygon => Body::Polygon(Vec::new()),
            _ => Body::Many(kind, Vec::new()),
        }
    }

    /// The narrowest collection that can hold these.
    pub(crate) fn collection(members: Vec<Body>) -> Body {
        let kind = members.first().map_or(Kind::Collection, Body::kind);
        let is_uniform = members.iter().all(|member| member.kind() == kind);
        Body::Many(if is_uniform { kind.multi() } else { Kind::Collection }, members)
    }

    /// The same, but a single member stands for itself, and none for an empty shape of this kind.
    pub(crate) fn gathered(mut members: Vec<Body>, if_none: Kind) -> Body {
        match members.len() {
            0 => Body::empty(if_none),
            1 => members.remove(0),
            _ => Body::collection(members),
        }
    }

    pub(crate) fn kind(&self) -> Kind {
        match self {
            Body::Point(_) => Kind::Point,
            Body::Line(_) => Kind::Line,
            Body::Polygon(_) => Kind::Polygon,
            Body::Many(kind, _) => *kind,
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        match self {
            Body::Point(at) => at.is_none(),
            Body::Line(line) => line.is_empty(),
            Body::Polygon(rings) => rings.first().is_none_or(Vec::is_empty),
            Body::Many(_, members) => members.iter().all(Body::is_empty),
        }
    }

    pub(crate) fn dimension(&self) -> usize {
        match self {
            Body::Many(Kind::Collection, members) => {
                members.iter().map(Body::dimension).max().unwrap_or(0)
            }
            _ => (self.kind() as usize - 1) % 3,
        }
    }

    pub(crate) fn depth(&self) -> usize {
        match self {
            Body::Many(_, members) => 1 + members.iter().map(Body::depth).max().unwrap_or(0),
            _ => 0,
        }
    }

    /// The members of a collection, or else the shape itself.
    pub(crate) fn members(&self) -> &[Body] {
        match self {
            Body::Many(_, members) => members,
            _ => std::slice::from_ref(self),
        }
    }

    /// The points, lines and polygons at any depth that are not empty.
    pub(crate) fn leaves(&self) -> Vec<&Body> {
        fn add<'a>(body: &'a Body, out: &mut Vec<&'a Body>) {
            match body {
                Body::Many(_, members) => members.iter().for_each(|member| add(member, out)),
                _ if body.is_empty() => {}
                _ => out.push(body),
            }
        }
        let mut out = Vec::new();
        add(self, &mut out);
        out
    }

    pub(crate) fn points(&self) -> Vec<Coord> {
        let point = |leaf: &Body| if let Body::Point(at) = leaf { *at } else { None };
        self.leaves().into_iter().filter_map(point).collect()
    }

    pub(crate) fn lines(&self) -> Vec<&[Coord]> {
        let leaves = self.leaves().into_iter();
        leaves
            .filter_map(|leaf| if let Body::Line(line) = leaf { Some(&line[..]) } else { None })
            .collect()
    }

    pub(crate) fn polygons(&self) -> Vec<&[Vec<Coord>]> {
        let leaves = self.leaves().into_iter();
        leaves
            .filter_map(
                |leaf| if let Body::Polygon(rings) = leaf { Some(&rings[..]) } else { None },
            )
            .collect()
    }

    /// Each point, line and ring.
    pub(crate) fn each_path<'a>(&'a self, visit: &mut dyn FnMut(&'a [Coord])) {
        match self {
            Body::Point(at) => visit(at.as_slice()),
            Body::Line(line) => visit(line),
            Body::Polygon(rings) => rings.iter().for_each(|ring| visit(ring)),
            Body::Many(_, members) => members.iter().for_each(|member| member.each_path(visit)),
        }
    }

    pub(crate) fn each_path_mut(&mut self, visit: &mut dyn FnMut(&mut [Coord])) {
        match self {
            Body::Point(at) => visit(at.as_mut_slice()),
            Body::Line(line) => visit(line),
            Body::Polygon(rings) => rings.iter_mut().for_each(|ring| visit(ring)),
            Body::Many(_, members) => members.iter_mut().for_each(|own| own.each_path_mut(visit)),
        }
    }

    pub(crate) fn each_coord_mut(&mut self, visit: &mut dyn FnMut(&mut Coord)) {
        self.each_path_mut(&mut |path| path.iter_mut().for_each(&mut *visit));
    }

    pub(crate) fn coords(&self) -> Vec<Coord> {
        let mut all = Vec::new();
        self.each_path(&mut |path| all.extend_from_slice(path));
        all
    }

    pub(crate) fn count(&self) -> usize {
        let mut count = 0;
        self.each_path(&mut |path| count += path.len());
        count
    }

    /// Replaces each line and ring; the flag tells a ring. One that becomes empty is dropped, and so is a polygon without its shell.
    pub(crate) fn with_paths(
        &self,
        change: &mut dyn FnMut(&[Coord], bool) -> SqlResult<Vec<Coord>>,
    ) -> SqlResult<Body> {
        Ok(match self {
            Body::Point(_) => self.clone(),
            Body::Line(line) => Body::Line(change(line, false)?),
            Body::Polygon(rings) => {
                let rings = rings.iter().map(|ring| change(ring, true));
                let mut rings = rings.collect::<SqlResult<Vec<_>>>()?;
                let has_shell = rings.first().is_some_and(|shell| !shell.is_empty());
                rings.retain(|ring| has_shell && !ring.is_empty());
                Body::Polygon(rings)
            }

            Body::Many(kind, members) => {
                let mut kept = Vec::with_capacity(members.len());
                for member in members {
                    let changed = member.with_paths(change)?;
                    if member.is_empty() || !changed.is_empty() {
                        kept.push(changed);
                    }
                }
                Body::Many(*kind, kept)
            }
        })
    }

    /// `None` if it is empty. Holes do not count.
    pub(crate) fn rect(&self) -> Option<Rect> {
        match self {
            Body::Point(at) => at.map(Rect::at),
            Body::Line(line) => Rect::around(line),
            Body::Polygon(rings) => Rect::around(rings.first()?),
            Body::Many(_, members) => members.iter().filter_map(Body::rect).reduce(Rect::joined),
        }
    }
}

/// What all parts of a shape share.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Frame {
    /// 0 if the coordinate system is unknown.
    pub(crate) srid: i32,
    pub(crate) has_z: bool,
    pub(crate) has_m: bool,
}

impl Frame {
    pub(crate) fn with(self, body: Body) -> Shape {
        Shape { frame: self, body }
    }

    pub(crate) fn plane(srid: i32) -> Frame {
        Frame { srid, has_z: false, has_m: false }
    }

    pub(crate) fn flat(self) -> Frame {
        Frame::plane(self.srid)
    }

    pub(crate) fn without_m(self) -> Frame {
        Frame { has_m: false, ..self }
    }

    pub(crate) fn dimensions(self) -> usize {
        2 + usize::from(self.has_z) + usize::from(self.has_m)
    }

    /// The numbers that a vertex has.
    pub(crate) fn ordinates(self, at: Coord) -> impl Iterator<Item = f64> {
        [Some(at.x), Some(at.y), self.has_z.then_some(at.z), self.has_m.then_some(at.m)]
            .into_iter()
            .flatten()
    }

    /// The frame of a result of both. Their coordinate systems must be the same.
    pub(crate) fn shared(self, other: Frame) -> SqlResult<Frame> {
        if self.srid != other.srid {
            let (own, other) = (self.srid, other.srid);
            return Err(failed(format!("the shapes have different SRIDs: {own} and {other}")));
        }
        Ok(Frame { has_z: self.has_z || other.has_z, has_m: self.has_m || other.has_m, ..self })
    }
}

/// The SRID that a number stands for: 0 for negative ones, and one of a reserved range for large ones.
pub(crate) fn clamped_srid(number: i32) -> i32 {
    match number {
        ..=0 => 0,
        1..=999_999 => number,
        _ => 999_000 + number % 999,
    }
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Shape {
    pub(crate) frame: Frame,
    pub(crate) body: Body,
}

impl Shape {
    pub(crate) fn with_srid(mut self, srid: i32) -> Shape {
        self.frame.srid = clamped_srid(srid);
        self
    }

    pub(crate) fn edited(mut self, edit: &mut dyn FnMut(&mut Coord)) -> Shape {
        self.body.each_coord_mut(edit);
        self
    }
}

pub(crate) fn is_closed(path: &[Coord]) -> bool {
    matches!((path.first(), path.last()), (Some(first), Some(last)) if first.meets(*last))
}

/// Without the vertices that repeat the one before them.
pub(crate) fn distinct(path: &[Coord]) -> Vec<Coord> {
    let mut path = path.to_vec();
    path.dedup_by(|a, b| a.meets(*b));
    path
}

pub(crate) fn segments(path: &[Coord]) -> impl Iterator<Item = (Coord, Coord)> + '_ {
    path.windows(2).map(|pair| (pair[0], pair[1]))
}
