//! GML 2, GML 3 and KML, for output.

use super::{joined, number};
use crate::errors::{failed, invalid};
use crate::model::{Body, Coord, Frame, Kind, Shape};
use crate::systems;
use std::fmt::Write;
use types::SqlResult;

/// The options of `ST_AsGML`.
const LONG_CRS: i32 = 1;
const WITHOUT_DIMENSION: i32 = 2;
const LINE_STRINGS: i32 = 4;
const LATITUDE_FIRST: i32 = 16;
const ONLY_BOX: i32 = 32;

#[derive(Clone, Copy, PartialEq)]
enum Dialect {
    Gml2,
    Gml3,
    Kml,
}

struct Writer {
    dialect: Dialect,
    frame: Frame,
    decimals: i32,
    options: i32,
    prefix: String,
}

impl Writer {
    fn element(&self, out: &mut String, name: &str, attributes: &str, inner: &dyn Fn(&mut String)) {
        let _ = write!(out, "<{}{name}{attributes}>", self.prefix);
        inner(out);
        let _ = write!(out, "</{}{name}>", self.prefix);
    }

    fn numbers(&self, out: &mut String, path: &[Coord]) {
        let separator = if self.dialect == Dialect::Gml3 { " " } else { "," };
        joined(out, path, " ", |out, at| {
            let is_swapped = self.options & LATITUDE_FIRST != 0;
            let at = if is_swapped { Coord { x: at.y, y: at.x, ..*at } } else { *at };
            number::write_all(out, self.frame.ordinates(at), separator, self.decimals);
        });
    }

    fn dimension(&self) -> String {
        match self.dialect == Dialect::Gml3 && self.options & WITHOUT_DIMENSION == 0 {
            true => format!(r#" srsDimension="{}""#, self.frame.dimensions()),
            false => String::new(),
        }
    }

    /// `name` is that of the element in GML 3.
    fn path(&self, out: &mut String, name: &str, path: &[Coord]) {
        let name = if self.dialect == Dialect::Gml3 { name } else { "coordinates" };
        self.element(out, name, &self.dimension(), &|out| self.numbers(out, path));
    }

    fn rings(&self, out: &mut String, rings: &[Vec<Coord>]) {
        for (at, ring) in rings.iter().enumerate() {
            let name = match (self.dialect, at) {
                (Dialect::Gml3, 0) => "exterior",
                (Dialect::Gml3, _) => "interior",
                (_, 0) => "outerBoundaryIs",
                _ => "innerBoundaryIs",
            };
            self.element(out, name, "", &|out| {
                self.element(out, "LinearRing", "", &|out| self.path(out, "posList", ring));
            });
        }
    }

    fn many(&self, out: &mut String, body: &Body, attributes: &str) {
        let (name, member) = match (body.kind(), self.dialect) {
            (_, Dialect::Kml) => ("MultiGeometry", None),
            (Kind::MultiPoint, _) => ("MultiPoint", Some("pointMember")),
            (Kind::MultiLine, Dialect::Gml2) => ("MultiLineString", Some("lineStringMember")),
            (Kind::MultiLine, _) => ("MultiCurve", Some("curveMember")),
            (Kind::MultiPolygon, Dialect::Gml2) => ("MultiPolygon", Some("polygonMember")),
            (Kind::MultiPolygon, _) => ("MultiSurface", Some("surfaceMember")),
            _ => ("MultiGeometry", Some("geometryMember")),
        };

        self.element(out, name, attributes, &|out| {
            for own in body.members().iter().filter(|own| !own.is_empty()) {
                match member {
                    Some(member) => self.element(out, member, "", &|out| self.body(out, own, "")),
                    None => self.body(out, own, ""),
                }
            }
        });
    }

    fn body(&self, out: &mut String, body: &Body, attributes: &str) {
        let name = body.kind().name();
        let is_curve = self.dialect == Dialect::Gml3 && self.options & LINE_STRINGS == 0;
        match body {
            Body::Point(at) => {
                self.element(out, name, attributes, &|out| self.path(out, "pos", at.as_slice()))
            }
            Body::Line(line) if is_curve => self.element(out, "Curve", attributes, &|out| {
                self.element(out, "segments", "", &|out| {
                    self.element(out, "LineStringSegment", "", &|out| {
                        self.path(out, "posList", line)
                    });
                });
            }),

            Body::Line(line) => {
                self.element(out, name, attributes, &|out| self.path(out, "posList", line))
            }
            Body::Polygon(rings) => {
                self.element(out, name, attributes, &|out| self.rings(out, rings))
            }
            Body::Many(..) => self.many(out, body, attributes),
        }
    }

    fn envelope(&self, out: &mut String, [low, high]: [Coord; 2], attributes: &str) {
        if self.dialect == Dialect::Gml2 {
            return self.element(out, "Box", attributes, &|out| self.path(out, "", &[low, high]));
        }
        self.element(out, "Envelope", &format!("{attributes}{}", self.dimension()), &|out| {
            self.element(out, "lowerCorner", "", &|out| self.numbers(out, &[low]));
            self.element(out, "upperCorner", "", &|out| self.numbers(out, &[high]));
        });
    }
}

/// A name goes into the markup as it is, so it must be one of XML.
fn xml_name(name: &str) -> SqlResult<&str> {
    match name.len() <= 256 && name.chars().all(|own| own.is_alphanumeric() || "_-.".contains(own))
    {
        true => Ok(name),
        false => Err(invalid(
            "a prefix or an id may have at most 256 bytes of letters, digits and \"_-.\"",
        )),
    }
}

fn prefixed(prefix: &str) -> SqlResult<String> {
    Ok(if prefix.is_empty() { String::new() } else { format!("{}:", xml_name(prefix)?) })
}

/// The arguments of `ST_AsGML` beside the shape.
pub(crate) struct Gml<'a> {
    pub(crate) version: i32,
    pub(crate) decimals: i32,
    pub(crate) options: i32,
    pub(crate) prefix: &'a str,
    pub(crate) id: &'a str,
}

/// `None` for an empty shape.
pub(crate) fn gml(shape: &Shape, style: &Gml<'_>) -> SqlResult<Option<String>> {
    let (dialect, options) = match style.version {
        2 => (Dialect::Gml2, style.options & !LATITUDE_FIRST),
        3 => (Dialect::Gml3, style.options),
        _ => return Err(failed("the version of GML must be 2 or 3")),
    };
    let (frame, prefix) = (shape.frame.without_m(), prefixed(style.prefix)?);
    let writer = Writer { dialect, frame, decimals: style.decimals, options, prefix };
    let Some(rect) = shape.body.rect() else { return Ok(None) };

    let name = systems::name(frame.srid, options & LONG_CRS != 0);
    let mut attributes = name.map(|name| format!(r#" srsName="{name}""#)).unwrap_or_default();
    let mut out = String::new();
    if options & ONLY_BOX != 0 {
        writer.envelope(&mut out, [rect.low, rect.high], &attributes);
        return Ok(Some(out));
    }

    if dialect == Dialect::Gml3 && !style.id.is_empty() {
        let _ = write!(attributes, r#" {}id="{}""#, writer.prefix, xml_name(style.id)?);
    }
    writer.body(&mut out, &shape.body, &attributes);
    Ok(Some(out))
}

/// The shape is in longitude and latitude. `None` for an empty one.
pub(crate) fn kml(shape: &Shape, decimals: i32, prefix: &str) -> SqlResult<Option<String>> {
    let (frame, prefix) = (shape.frame.without_m(), prefixed(prefix)?);
    let writer = Writer { dialect: Dialect::Kml, frame, decimals, options: 0, prefix };
    let mut out = String::new();
    writer.body(&mut out, &shape.body, "");
    Ok((!shape.body.is_empty()).then_some(out))
}
