//! Well-known text, in the form of ISO and in the extended one.

use super::{joined, number, wkb};
use crate::errors::{failed, not_linear, too_deep};
use crate::model::{Body, Coord, DEPTH_MAX, Frame, Kind, Shape};
use types::{SqlError, SqlResult};

/// The kinds that are known and not supported, by their numbers in WKB from 8 on.
pub(crate) const CURVED: [&str; 8] = [
    "CircularString",
    "CompoundCurve",
    "CurvePolygon",
    "MultiCurve",
    "MultiSurface",
    "PolyhedralSurface",
    "Triangle",
    "Tin",
];

/// Splits `PointZM` into its kind and whether it has Z and M.
pub(crate) fn split_dimensions(word: &str) -> (&str, Option<(bool, bool)>) {
    for (suffix, has) in [("ZM", (true, true)), ("Z", (true, false)), ("M", (false, true))] {
        let parts = word.len().checked_sub(suffix.len()).and_then(|at| word.split_at_checked(at));
        if let Some((name, _)) = parts.filter(|(_, own)| own.eq_ignore_ascii_case(suffix)) {
            return (name, Some(has));
        }
    }
    (word, None)
}

struct Reader<'a> {
    text: &'a str,
    rest: &'a str,
    /// Whether there are Z and M, once a tag or a vertex has told.
    has: Option<(bool, bool)>,
}

impl<'a> Reader<'a> {
    fn error(&self) -> SqlError {
        let at = self.text.len() - self.rest.len();
        failed("invalid input syntax for a shape")
            .with_hint(format!("The error is at byte {at} of the text."))
    }

    fn skip(&mut self, sign: char) -> bool {
        let rest = self.rest.trim_ascii_start().strip_prefix(sign);
        rest.inspect(|rest| self.rest = rest).is_some()
    }

    fn expect(&mut self, sign: char) -> SqlResult<()> {
        if self.skip(sign) { Ok(()) } else { Err(self.error()) }
    }

    fn token(&mut self, belongs: fn(&u8) -> bool) -> &'a str {
        let rest = self.rest.trim_ascii_start();
        let (token, rest) = rest.split_at(rest.bytes().take_while(belongs).count());
        self.rest = rest;
        token
    }

    fn skip_word(&mut self, wanted: &str) -> bool {
        let before = self.rest;
        let is_there = self.token(u8::is_ascii_alphabetic).eq_ignore_ascii_case(wanted);
        if !is_there {
            self.rest = before;
        }
        is_there
    }

    fn settle(&mut self, has: (bool, bool)) -> SqlResult<()> {
        match *self.has.get_or_insert(has) == has {
            true => Ok(()),
            false => Err(failed("all parts of a shape must have the same dimensions")),
        }
    }

    fn coord(&mut self) -> SqlResult<Coord> {
        let (mut values, mut count) = ([0.0; 4], 0);
        while count < 4 {
            match self.token(|byte| byte.is_ascii_alphanumeric() || b"+-.".contains(byte)) {
                "" => break,
                token => values[count] = token.parse().map_err(|_| self.error())?,
            }
            count += 1;
        }

        let [x, y, third, m] = values;
        let (has, at) = match count {
            2 => ((false, false), Coord::new(x, y)),
            3 if self.has == Some((false, true)) => {
                ((false, true), Coord { x, y, z: 0.0, m: third })
            }
            3 => ((true, false), Coord { x, y, z: third, m }),
            4 => ((true, true), Coord { x, y, z: third, m }),
            _ => return Err(self.error()),
        };
        self.settle(has)?;
        if x.is_finite() && y.is_finite() { Ok(at) } else { Err(wkb::not_finite()) }
    }

    fn list<T>(&mut self, mut item: impl FnMut(&mut Self) -> SqlResult<T>) -> SqlResult<Vec<T>> {
        self.expect('(')?;
        let mut items = vec![item(self)?];
        while self.skip(',') {
            items.push(item(self)?);
        }
        self.expect(')').map(|()| items)
    }

    fn body(&mut self, kind: Kind, depth: usize) -> SqlResult<Body> {
        if self.skip_word("EMPTY") {
            return Ok(Body::empty(kind));
        }
        Ok(match kind {
            Kind::Point => match self.list(Self::coord)?[..] {
                [at] => Body::point(at),
                _ => return Err(self.error()),
            },
            Kind::Line => Body::Line(self.list(Self::coord)?),
            Kind::Polygon => Body::Polygon(self.list(|own| own.list(Self::coord))?),
            _ if depth >= DEPTH_MAX => return Err(too_deep()),
            _ => Body::Many(kind, self.list(|own| own.member(kind.member(), depth + 1))?),
        })
    }

    fn member(&mut self, kind: Option<Kind>, depth: usize) -> SqlResult<Body> {
        let is_bare = !self.rest.trim_ascii_start().starts_with(['(', 'E', 'e']);
        match kind {
            Some(Kind::Point) if is_bare => self.coord().map(Body::point),
            Some(kind) => self.body(kind, depth),
            None => self.tagged(depth),
        }
    }

    fn tagged(&mut self, depth: usize) -> SqlResult<Body> {
        let (name, mut has) = split_dimensions(self.token(u8::is_ascii_alphabetic));
        if CURVED.iter().any(|own| own.eq_ignore_ascii_case(name)) {
            return Err(not_linear());
        }
        let kind = Kind::named(name).ok_or_else(|| self.error())?;

        if has.is_none() {
            has = ["ZM", "Z", "M"]
                .into_iter()
                .find(|tag| self.skip_word(tag))
                .and_then(|tag| split_dimensions(tag).1);
        }
        has.map_or(Ok(()), |has| self.settle(has))?;
        self.body(kind, depth)
    }
}

pub(crate) fn read(text: &str) -> SqlResult<Shape> {
    let mut reader = Reader { text, rest: text, has: None };
    let body = reader.tagged(0)?;
    if !reader.rest.trim_ascii().is_empty() {
        return Err(reader.error());
    }
    let (has_z, has_m) = reader.has.unwrap_or_default();
    wkb::checked(Frame { srid: 0, has_z, has_m }.with(body))
}

struct Writer {
    frame: Frame,
    is_extended: bool,
    decimals: i32,
}

impl Writer {
    fn coord(&self, out: &mut String, at: &Coord) {
        number::write_all(out, self.frame.ordinates(*at), " ", self.decimals);
    }

    fn list<T>(&self, out: &mut String, items: &[T], write: impl FnMut(&mut String, &T)) {
        if items.is_empty() {
            let is_apart = out.ends_with([' ', ',', '(']);
            return out.push_str(if is_apart { "EMPTY" } else { " EMPTY" });
        }
        out.push('(');
        joined(out, items, ",", write);
        out.push(')');
    }

    fn path(&self, out: &mut String, path: &[Coord]) {
        self.list(out, path, |out, at| self.coord(out, at));
    }

    fn body(&self, out: &mut String, body: &Body) {
        match body {
            Body::Point(at) => self.path(out, at.as_slice()),
            Body::Line(line) => self.path(out, line),
            Body::Polygon(rings) => self.list(out, rings, |out, ring| self.path(out, ring)),
            Body::Many(kind, members) => self.list(out, members, |out, member| match member {
                _ if *kind == Kind::Collection => self.tagged(out, member),
                Body::Point(Some(at)) if self.is_extended => self.coord(out, at),
                _ => self.body(out, member),
            }),
        }
    }

    fn tagged(&self, out: &mut String, body: &Body) {
        out.extend(body.kind().name().chars().map(|letter| letter.to_ascii_uppercase()));
        out.push_str(match (self.is_extended, self.frame.has_z, self.frame.has_m) {
            (true, false, true) => "M",
            (true, ..) | (_, false, false) => "",
            (false, true, false) => " Z ",
            (false, false, true) => " M ",
            (false, true, true) => " ZM ",
        });
        self.body(out, body);
    }
}

pub(crate) fn write(shape: &Shape, is_extended: bool, decimals: i32) -> String {
    let mut out = match shape.frame.srid {
        srid @ 1.. if is_extended => format!("SRID={srid};"),
        _ => String::new(),
    };
    Writer { frame: shape.frame, is_extended, decimals }.tagged(&mut out, &shape.body);
    out
}
