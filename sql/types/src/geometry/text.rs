//! Text forms of geometric values. Most brackets may be left out.

use super::{Line, Point, Shape, check_line, is_closed, numbers, rectangle, to_bytes};
use crate::float;
use crate::int::is_space;
use crate::oid::{self, Oid};
use crate::{SqlError, SqlResult};

/// What is left of an input.
struct Reader<'a> {
    input: &'a str,
    rest: &'a str,
    name: &'static str,
}

impl Reader<'_> {
    fn invalid(&self) -> SqlError {
        SqlError::invalid_text(self.name, self.input)
    }

    fn skip_spaces(&mut self) {
        self.rest = self.rest.trim_start_matches(is_space);
    }

    fn take(&mut self, c: char) -> bool {
        self.skip_spaces();
        let found = self.rest.starts_with(c);
        if found {
            self.rest = &self.rest[c.len_utf8()..];
        }
        self.skip_spaces();
        found
    }

    fn expect(&mut self, c: char) -> SqlResult<()> {
        if self.take(c) { Ok(()) } else { Err(self.invalid()) }
    }

    fn end(&mut self) -> SqlResult<()> {
        self.skip_spaces();
        if self.rest.is_empty() { Ok(()) } else { Err(self.invalid()) }
    }

    fn number(&mut self) -> SqlResult<f64> {
        self.skip_spaces();
        let stop = |c: char| is_space(c) || ",()[]<>{}".contains(c);
        let end = self.rest.find(stop).unwrap_or(self.rest.len());
        let value = float::parse_float8(&self.rest[..end]).map_err(|error| {
            // A number that is out of range keeps its own error. Other faults are reported for the
            // whole value.
            let is_syntax = error.code == crate::sqlstate::INVALID_TEXT_REPRESENTATION;
            if is_syntax { self.invalid() } else { error }
        })?;

        self.rest = &self.rest[end..];
        self.skip_spaces();
        Ok(value)
    }

    /// `(x,y)` or `x,y`.
    fn pair(&mut self, out: &mut Vec<f64>) -> SqlResult<()> {
        let has_bracket = self.take('(');
        out.push(self.number()?);
        self.expect(',')?;
        out.push(self.number()?);
        if has_bracket { self.expect(')') } else { Ok(()) }
    }

    /// Some points, all of them in brackets or not; whether the brackets are square ones.
    fn points(&mut self, count: usize, may_be_open: bool) -> SqlResult<(Vec<f64>, bool)> {
        self.skip_spaces();
        let mut depth = 0;
        let is_open = self.rest.starts_with('[');
        if is_open {
            if !may_be_open {
                return Err(self.invalid());
            }
            self.take('[');
            depth = 1;
        } else if let Some(inside) = self.rest.strip_prefix('(') {
            // A bracket around all points, not the one of the first point.
            let is_outer =
                inside.trim_start_matches(is_space).starts_with('(') || !inside.contains('(');
            if is_outer {
                self.take('(');
                depth = 1;
            }
        }

        let mut out = Vec::new();
        for _ in 0..count {
            self.pair(&mut out)?;

            // PostgreSQL does not insist on this comma: `(1,2)(3,4)` is valid.
            self.take(',');
        }

        if depth == 1 {
            self.expect(if is_open { ']' } else { ')' })?;
        }
        Ok((out, is_open))
    }

    /// How many points the input has: two numbers make one.
    fn count_points(&self) -> SqlResult<usize> {
        let commas = self.input.matches(',').count();
        if commas % 2 == 1 { Ok(commas.div_ceil(2)) } else { Err(self.invalid()) }
    }
}

pub(crate) fn parse(input: &str, type_oid: Oid) -> SqlResult<Vec<u8>> {
    let name = crate::registry::built_in_type(type_oid).map_or("", |info| &*info.name);
    let mut reader = Reader { input, rest: input, name };

    let out = match type_oid {
        oid::POINT => {
            let mut point = Vec::new();
            reader.pair(&mut point)?;
            to_bytes(&point)
        }
        oid::LSEG => to_bytes(&reader.points(2, true)?.0),
        // Any two opposite corners. The value has the upper right one first.
        oid::BOX => {
            let (found, _) = reader.points(2, false)?;
            rectangle(&found).to_bytes()
        }
        oid::LINE => line(&mut reader)?.to_bytes(),
        oid::PATH => {
            // Only the commas tell how many points there are.
            let count = reader.count_points()?;
            let (points, is_open) = reader.points(count, true)?;
            // Square brackets mark an open path.
            let mut path = vec![u8::from(!is_open)];
            path.extend(to_bytes(&points));
            path
        }
        oid::POLYGON => {
            let count = reader.count_points()?;
            to_bytes(&reader.points(count, false)?.0)
        }
        _ => to_bytes(&circle(&mut reader)?),
    };

    reader.end()?;
    Ok(out)
}

fn line(reader: &mut Reader<'_>) -> SqlResult<Line> {
    if !reader.take('{') {
        let (found, _) = reader.points(2, true)?;
        let (from, to) = (Point::new(found[0], found[1]), Point::new(found[2], found[3]));
        // Two equal points are a fault of the text here, but one of the parameters in the function
        // `line`.
        return Line::through(&from, &to).map_err(|mut error| {
            error.code = crate::sqlstate::INVALID_TEXT_REPRESENTATION;
            error
        });
    }

    let a = reader.number()?;
    reader.expect(',')?;
    let b = reader.number()?;
    reader.expect(',')?;
    let c = reader.number()?;
    reader.expect('}')?;

    check_line(a, b)?;
    Ok(Line { a, b, c })
}

fn circle(reader: &mut Reader<'_>) -> SqlResult<Vec<f64>> {
    reader.skip_spaces();
    let close = if reader.take('<') {
        Some('>')
    } else {
        // A second bracket belongs to the center. Then the first one is around the whole circle.
        let inside = reader.rest.strip_prefix('(');
        let is_outer = inside.is_some_and(|inside| inside.trim_start().starts_with('('));
        (is_outer && reader.take('(')).then_some(')')
    };

    let mut out = Vec::new();
    reader.pair(&mut out)?;
    reader.expect(',')?;
    let radius = reader.number()?;

    // NaN is not below 0, and PostgreSQL accepts it.
    if radius < 0.0 {
        return Err(reader.invalid());
    }

    out.push(radius);
    if let Some(close) = close {
        reader.expect(close)?;
    }
    Ok(out)
}

pub(crate) fn format(bytes: &[u8], type_oid: Oid, extra_float_digits: i32, out: &mut String) {
    let found = numbers(bytes);
    let number = |value: f64, out: &mut String| {
        float::format_float8(value, extra_float_digits, out);
    };

    let points = |out: &mut String| {
        for (at, pair) in found.chunks(2).enumerate() {
            out.push_str(if at > 0 { ",(" } else { "(" });
            number(pair[0], out);
            if let Some(y) = pair.get(1) {
                out.push(',');
                number(*y, out);
            }
            out.push(')');
        }
    };

    // PostgreSQL writes the corners of a box without brackets around them.
    let (open, close) = match type_oid {
        oid::POINT | oid::BOX => return points(out),
        oid::LSEG => ('[', ']'),
        // An open path.
        oid::PATH if !is_closed(bytes) => ('[', ']'),
        oid::PATH | oid::POLYGON => ('(', ')'),
        // `{A,B,C}` has factors, not points.
        oid::LINE => {
            for (at, value) in found.iter().enumerate() {
                out.push(if at > 0 { ',' } else { '{' });
                number(*value, out);
            }
            return out.push('}');
        }
        // Only circles are left: `<(x,y),r>`.
        _ => {
            if let [x, y, radius] = found[..] {
                out.push_str("<(");
                number(x, out);
                out.push(',');
                number(y, out);
                out.push_str("),");
                number(radius, out);
                out.push('>');
            }
            return;
        }
    };

    out.push(open);
    points(out);
    out.push(close);
}
