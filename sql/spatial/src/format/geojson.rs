//! GeoJSON (RFC 7946), with the member `crs` of its predecessor.

use super::{joined, number};
use crate::errors::{failed, too_deep};
use crate::model::{Body, Coord, DEPTH_MAX, Frame, Kind, Shape};
use crate::systems;
use std::fmt::Write;
use types::jsonb::{self, Elements, Node, View};
use types::{SqlError, SqlResult, numeric};

/// The options of `ST_AsGeoJSON`.
const WITH_BOX: i32 = 1;
pub(crate) const SHORT_CRS: i32 = 2;
const LONG_CRS: i32 = 4;
pub(crate) const SHORT_CRS_UNLESS_WGS84: i32 = 8;

fn malformed(what: &str) -> SqlError {
    failed(format!("invalid GeoJSON: {what}"))
}

fn member<'a>(object: Node<'a>, name: &str) -> Option<Node<'a>> {
    object.members().find(|(key, _)| key.eq_ignore_ascii_case(name)).map(|(_, value)| value)
}

fn text<'a>(object: Node<'a>, name: &str) -> Option<&'a str> {
    member(object, name)?.as_str()
}

fn elements(value: Option<Node<'_>>) -> SqlResult<Elements<'_>> {
    match value.map(Node::view) {
        Some(View::Array(elements)) => Ok(elements),
        _ => Err(malformed("an array is missing")),
    }
}

#[derive(Default)]
struct Reader {
    has_z: bool,
}

impl Reader {
    fn coord(&mut self, position: Node<'_>) -> SqlResult<Option<Coord>> {
        let number = |value: Node<'_>| match value.view() {
            View::Number(number) => numeric::to_f64(&number).ok_or_else(super::wkb::not_finite),
            View::Null => Ok(0.0),
            View::String(text) => {
                text.trim().parse().map_err(|_| malformed("a coordinate is not a number"))
            }
            _ => Err(malformed("a coordinate is not a number")),
        };

        let mut values = elements(Some(position))?;
        Ok(Some(match (values.next(), values.next(), values.next()) {
            (None, ..) => return Ok(None),
            (_, None, _) => return Err(malformed("a position has too few numbers")),
            (Some(x), Some(y), None) => Coord::new(number(x)?, number(y)?),
            (Some(x), Some(y), Some(z)) => {
                self.has_z = true;
                Coord { z: number(z)?, ..Coord::new(number(x)?, number(y)?) }
            }
        }))
    }

    fn path(&mut self, positions: Node<'_>) -> SqlResult<Vec<Coord>> {
        elements(Some(positions))?.filter_map(|own| self.coord(own).transpose()).collect()
    }

    fn body(&mut self, kind: Kind, value: Node<'_>) -> SqlResult<Body> {
        let parts = elements(Some(value))?;
        Ok(match (kind, kind.member()) {
            (_, Some(own)) => {
                Body::Many(kind, parts.map(|part| self.body(own, part)).collect::<SqlResult<_>>()?)
            }
            (Kind::Point, _) => Body::Point(self.coord(value)?),
            (Kind::Line, _) => Body::Line(self.path(value)?),
            _ => {
                let rings = parts.map(|ring| self.path(ring)).collect::<SqlResult<_>>()?;
                Body::Polygon(rings).with_paths(&mut |ring, _| Ok(ring.to_vec()))?
            }
        })
    }

    fn object(&mut self, object: Node<'_>, depth: usize) -> SqlResult<Body> {
        match text(object, "type").and_then(Kind::named) {
            None => Err(malformed("the type is not one of a geometry")),
            Some(_) if depth > DEPTH_MAX => Err(too_deep()),
            Some(Kind::Collection) => {
                let members = elements(member(object, "geometries"))?;
                let members = members.map(|own| self.object(own, depth + 1));
                Ok(Body::Many(Kind::Collection, members.collect::<SqlResult<_>>()?))
            }
            Some(kind) => self.body(kind, member(object, "coordinates").unwrap_or(Node::NULL)),
        }
    }
}

/// `srid` holds unless the text names a system.
pub(crate) fn read(source: &str, srid: i32) -> SqlResult<Shape> {
    let object = jsonb::parse(source).map_err(|error| match error.code {
        types::sqlstate::INVALID_TEXT_REPRESENTATION => malformed("it is not JSON"),
        _ => error,
    })?;
    let mut reader = Reader::default();
    let body = reader.object(object.root(), 0)?;

    let name =
        member(object.root(), "crs").and_then(|crs| text(member(crs, "properties")?, "name"));
    let srid = name.map_or(srid, |name| systems::named(name).unwrap_or(0));
    Ok(Frame { srid, has_z: reader.has_z, has_m: false }.with(body))
}

struct Writer {
    frame: Frame,
    decimals: i32,
}

fn array<T>(out: &mut String, items: &[T], write: impl FnMut(&mut String, &T)) {
    out.push('[');
    joined(out, items, ",", write);
    out.push(']');
}

impl Writer {
    fn coord(&self, out: &mut String, at: &Coord) {
        out.push('[');
        number::write_all(out, self.frame.ordinates(*at), ",", self.decimals);
        out.push(']');
    }

    fn path(&self, out: &mut String, path: &[Coord]) {
        array(out, path, |out, at| self.coord(out, at));
    }

    fn coordinates(&self, out: &mut String, body: &Body) {
        match body {
            Body::Point(Some(at)) => self.coord(out, at),
            Body::Line(line) => self.path(out, line),
            _ if body.is_empty() => out.push_str("[]"),
            Body::Polygon(rings) => array(out, rings, |out, ring| self.path(out, ring)),
            _ => array(out, body.members(), |out, member| self.coordinates(out, member)),
        }
    }

    fn object(&self, out: &mut String, body: &Body, extras: &str) {
        let _ = write!(out, r#"{{"type":"{}",{extras}"#, body.kind().name());
        if body.kind() == Kind::Collection {
            out.push_str(r#""geometries":"#);
            let members = if body.is_empty() { &[] } else { body.members() };
            array(out, members, |out, member| self.object(out, member, ""));
        } else {
            out.push_str(r#""coordinates":"#);
            self.coordinates(out, body);
        }
        out.push('}');
    }
}

pub(crate) fn write(shape: &Shape, decimals: i32, options: i32) -> String {
    let (frame, mut extras) = (shape.frame.without_m(), String::new());
    let is_short = options & SHORT_CRS != 0
        || options & SHORT_CRS_UNLESS_WGS84 != 0 && frame.srid != systems::WGS84;
    if (is_short || options & LONG_CRS != 0)
        && let Some(name) = systems::name(frame.srid, !is_short)
    {
        let _ = write!(extras, r#""crs":{{"type":"name","properties":{{"name":"{name}"}}}},"#);
    }
    if let Some(rect) = shape.body.rect().filter(|_| options & WITH_BOX != 0) {
        let decimals = decimals.clamp(0, 400) as usize;
        let ends = frame.ordinates(rect.low).chain(frame.ordinates(rect.high));
        let ends: Vec<String> = ends.map(|value| format!("{value:.decimals$}")).collect();
        let _ = write!(extras, r#""bbox":[{}],"#, ends.join(","));
    }

    let mut out = String::new();
    Writer { frame, decimals }.object(&mut out, &shape.body, &extras);
    out
}
