//! `line`: `Ax + By + C = 0`.

use super::Point;
use super::real::{add, div, eq, hypot, is_zero, mul, sub};
use crate::compare::cmp_float;
use crate::{SqlError, SqlResult, sqlstate};

/// A line without ends.
#[derive(Clone, Copy, Debug)]
pub struct Line {
    pub a: f64,
    pub b: f64,
    pub c: f64,
}

impl Line {
    /// The line of a slope through a point.
    pub(super) fn with_slope(point: &Point, slope: f64) -> SqlResult<Line> {
        if slope.is_infinite() {
            return Ok(Line { a: -1.0, b: 0.0, c: point.x });
        }
        if slope == 0.0 {
            return Ok(Line { a: 0.0, b: -1.0, c: point.y });
        }
        // Without the sum a constant of zero would print as `-0`.
        let c = sub(point.y, mul(slope, point.x)?)? + 0.0;
        Ok(Line { a: slope, b: -1.0, c })
    }

    pub fn through(from: &Point, to: &Point) -> SqlResult<Line> {
        if from.is_same(to) {
            let message = "invalid line specification: must be two distinct points";
            return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
        }
        Line::with_slope(from, from.slope(to)?)
    }

    pub(super) fn slope(&self) -> SqlResult<f64> {
        if is_zero(self.a) {
            return Ok(0.0);
        }
        if is_zero(self.b) { Ok(f64::INFINITY) } else { div(self.a, -self.b) }
    }

    /// The slope of what is perpendicular.
    fn inverse_slope(&self) -> SqlResult<f64> {
        if is_zero(self.a) {
            return Ok(f64::INFINITY);
        }
        if is_zero(self.b) { Ok(0.0) } else { div(self.b, self.a) }
    }

    pub fn is_vertical(&self) -> bool {
        is_zero(self.b)
    }

    pub fn is_horizontal(&self) -> bool {
        is_zero(self.a)
    }

    /// The point where two lines meet; `None` where they are parallel.
    pub fn meeting(&self, other: &Line) -> SqlResult<Option<Point>> {
        // Divide by a `b` that is not zero.
        let (first, second) = match (is_zero(self.b), is_zero(other.b)) {
            (false, _) => (self, other),
            (true, false) => (other, self),
            (true, true) => return Ok(None),
        };
        if eq(second.a, mul(first.a, div(second.b, first.b)?)?) {
            return Ok(None);
        }

        let x = div(
            sub(mul(first.b, second.c)?, mul(second.b, first.c)?)?,
            sub(mul(first.a, second.b)?, mul(second.a, first.b)?)?,
        )?;
        let y = -div(add(mul(first.a, x)?, first.c)?, first.b)?;

        // Adding 0 turns -0 into 0.
        Ok(Some(Point::new(x + 0.0, y + 0.0)))
    }

    pub fn is_parallel(&self, other: &Line) -> SqlResult<bool> {
        Ok(self.meeting(other)?.is_none())
    }

    pub fn is_perpendicular(&self, other: &Line) -> SqlResult<bool> {
        // A line that is parallel to an axis has no slope to compare.
        if is_zero(self.a) {
            return Ok(is_zero(other.b));
        }
        if is_zero(other.a) {
            return Ok(is_zero(self.b));
        }
        if is_zero(self.b) {
            return Ok(is_zero(other.a));
        }
        if is_zero(other.b) {
            return Ok(is_zero(self.a));
        }

        Ok(eq(div(mul(self.a, other.a)?, mul(self.b, other.b)?)?, -1.0))
    }

    /// The same line, maybe with other factors.
    pub fn is_same(&self, other: &Line) -> SqlResult<bool> {
        let mine = [self.a, self.b, self.c];
        let theirs = [other.a, other.b, other.c];

        // NaN equals NaN in SQL, so these lines are compared number by number.
        if mine.iter().chain(&theirs).any(|number| number.is_nan()) {
            return Ok(mine.iter().zip(&theirs).all(|(a, b)| cmp_float(*a, *b).is_eq()));
        }

        // `{1,2,3}` and `{2,4,6}` are the same line: all factors differ by one ratio.
        let pair = mine.iter().zip(&theirs).find(|(_, other)| !is_zero(**other));
        let ratio = pair.map_or(Ok(1.0), |(a, b)| div(*a, *b))?;
        for (a, b) in mine.iter().zip(&theirs) {
            if !eq(*a, mul(ratio, *b)?) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    pub fn contains(&self, point: &Point) -> SqlResult<bool> {
        let sum = add(mul(self.a, point.x)?, mul(self.b, point.y)?)?;
        Ok(is_zero(add(sum, self.c)?))
    }

    pub fn distance(&self, other: &Line) -> SqlResult<f64> {
        if self.meeting(other)?.is_some() {
            return Ok(0.0);
        }

        // The lines are parallel. With the same A and B, the difference of C gives the distance.
        let is_usable = |a: f64, b: f64| !is_zero(a) && !a.is_nan() && !is_zero(b) && !b.is_nan();
        let ratio = if is_usable(self.a, other.a) {
            div(self.a, other.a)?
        } else if is_usable(self.b, other.b) {
            div(self.b, other.b)?
        } else {
            1.0
        };
        div(sub(self.c, mul(ratio, other.c)?)?.abs(), hypot(self.a, self.b)?)
    }

    /// The nearest point of the line, and how far it is. It has none (and the distance is NaN) only
    /// where coordinates are not numbers.
    pub fn nearest(&self, point: &Point) -> SqlResult<(Point, f64)> {
        let perpendicular = Line::with_slope(point, self.inverse_slope()?)?;
        match perpendicular.meeting(self)? {
            Some(found) => Ok((found, found.distance(point)?)),
            None => Ok((*point, f64::NAN)),
        }
    }
}
