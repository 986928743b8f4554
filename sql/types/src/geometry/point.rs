//! `point`.

use super::real::{add, div, eq, hypot, mul, sub};
use crate::SqlResult;
use crate::compare::cmp_float;

/// A place in the plane.
#[derive(Clone, Copy, Debug)]
pub struct Point {
    pub x: f64,
    pub y: f64,
}

impl Point {
    pub fn new(x: f64, y: f64) -> Point {
        Point { x, y }
    }

    /// The same place, small differences aside. NaN is only the same as NaN.
    pub fn is_same(&self, other: &Point) -> bool {
        let numbers = [self.x, self.y, other.x, other.y];
        if numbers.iter().any(|number| number.is_nan()) {
            return cmp_float(self.x, other.x).is_eq() && cmp_float(self.y, other.y).is_eq();
        }
        eq(self.x, other.x) && eq(self.y, other.y)
    }

    pub fn distance(&self, other: &Point) -> SqlResult<f64> {
        hypot(sub(self.x, other.x)?, sub(self.y, other.y)?)
    }

    /// The slope of the line to another point; infinite where that is above or below.
    pub fn slope(&self, other: &Point) -> SqlResult<f64> {
        if eq(self.x, other.x) {
            return Ok(f64::INFINITY);
        }
        if eq(self.y, other.y) {
            return Ok(0.0);
        }
        div(sub(self.y, other.y)?, sub(self.x, other.x)?)
    }

    /// The slope of what is perpendicular to the line to another point.
    pub(super) fn inverse_slope(&self, other: &Point) -> SqlResult<f64> {
        if eq(self.x, other.x) {
            return Ok(0.0);
        }
        if eq(self.y, other.y) {
            return Ok(f64::INFINITY);
        }
        div(sub(self.x, other.x)?, sub(other.y, self.y)?)
    }

    pub fn add(&self, other: &Point) -> SqlResult<Point> {
        Ok(Point::new(add(self.x, other.x)?, add(self.y, other.y)?))
    }

    pub fn subtract(&self, other: &Point) -> SqlResult<Point> {
        Ok(Point::new(sub(self.x, other.x)?, sub(self.y, other.y)?))
    }

    /// Points multiply as complex numbers do: they turn and stretch.
    pub fn multiply(&self, other: &Point) -> SqlResult<Point> {
        Ok(Point::new(
            sub(mul(self.x, other.x)?, mul(self.y, other.y)?)?,
            add(mul(self.x, other.y)?, mul(self.y, other.x)?)?,
        ))
    }

    pub fn divide(&self, other: &Point) -> SqlResult<Point> {
        let divisor = add(mul(other.x, other.x)?, mul(other.y, other.y)?)?;
        let x = add(mul(self.x, other.x)?, mul(self.y, other.y)?)?;
        let y = sub(mul(self.y, other.x)?, mul(self.x, other.y)?)?;
        Ok(Point::new(div(x, divisor)?, div(y, divisor)?))
    }

    /// The point between two.
    pub(super) fn middle(&self, other: &Point) -> SqlResult<Point> {
        Ok(Point::new(div(add(self.x, other.x)?, 2.0)?, div(add(self.y, other.y)?, 2.0)?))
    }
}
