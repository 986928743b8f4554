//! `circle`.

use super::real::{add, div, eq, ge, gt, hypot, is_zero, le, lt, max, mul, sub};
use super::{Point, Polygon, Rectangle};
use crate::{SqlError, SqlResult, sqlstate};
use std::f64::consts::PI;

#[derive(Clone, Copy, Debug)]
pub struct Circle {
    pub center: Point,
    pub radius: f64,
}

impl Circle {
    pub fn new(center: Point, radius: f64) -> Circle {
        Circle { center, radius }
    }

    /// The circle through the corners of a rectangle.
    pub fn around(rectangle: &Rectangle) -> SqlResult<Circle> {
        let center = rectangle.center()?;
        Ok(Circle { center, radius: center.distance(&rectangle.high)? })
    }

    pub fn diameter(&self) -> SqlResult<f64> {
        mul(self.radius, 2.0)
    }

    pub fn area(&self) -> SqlResult<f64> {
        mul(mul(self.radius, self.radius)?, PI)
    }

    /// The largest rectangle within.
    pub fn rectangle(&self) -> SqlResult<Rectangle> {
        let delta = div(self.radius, std::f64::consts::SQRT_2)?;
        let (x, y) = (self.center.x, self.center.y);
        Ok(Rectangle {
            high: Point::new(add(x, delta)?, add(y, delta)?),
            low: Point::new(sub(x, delta)?, sub(y, delta)?),
        })
    }

    /// A polygon with so many corners on the circle.
    pub fn polygon(&self, corners: i32) -> SqlResult<Polygon> {
        if is_zero(self.radius) {
            let message = "cannot convert circle with radius zero to polygon";
            return Err(SqlError::not_supported(message));
        }
        if corners < 2 {
            let message = "must request at least 2 points";
            return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
        }

        // The points, and their copy in a value.
        crate::memory::need(corners as usize * 2 * size_of::<Point>())?;
        let step = div(2.0 * PI, f64::from(corners))?;

        // As in PostgreSQL, the first corner is on the left, and the others follow clockwise.
        let corner = |number: i32| {
            let angle = mul(step, f64::from(number))?;
            let x = sub(self.center.x, mul(self.radius, angle.cos())?)?;
            Ok(Point::new(x, add(self.center.y, mul(self.radius, angle.sin())?)?))
        };
        Ok(Polygon { points: (0..corners).map(corner).collect::<SqlResult<_>>()? })
    }

    pub fn is_same(&self, other: &Circle) -> bool {
        let has_same_radius =
            self.radius.is_nan() && other.radius.is_nan() || eq(self.radius, other.radius);
        has_same_radius && self.center.is_same(&other.center)
    }

    pub fn overlaps(&self, other: &Circle) -> SqlResult<bool> {
        Ok(le(self.center.distance(&other.center)?, add(self.radius, other.radius)?))
    }

    pub fn contains(&self, other: &Circle) -> SqlResult<bool> {
        Ok(le(self.center.distance(&other.center)?, sub(self.radius, other.radius)?))
    }

    /// Small differences count here.
    pub fn contains_point(&self, point: &Point) -> SqlResult<bool> {
        Ok(self.center.distance(point)? <= self.radius)
    }

    fn left(&self) -> SqlResult<f64> {
        sub(self.center.x, self.radius)
    }

    fn right(&self) -> SqlResult<f64> {
        add(self.center.x, self.radius)
    }

    fn bottom(&self) -> SqlResult<f64> {
        sub(self.center.y, self.radius)
    }

    fn top(&self) -> SqlResult<f64> {
        add(self.center.y, self.radius)
    }

    pub fn is_left(&self, other: &Circle) -> SqlResult<bool> {
        Ok(lt(self.right()?, other.left()?))
    }

    pub fn is_right(&self, other: &Circle) -> SqlResult<bool> {
        Ok(gt(self.left()?, other.right()?))
    }

    pub fn is_below(&self, other: &Circle) -> SqlResult<bool> {
        Ok(lt(self.top()?, other.bottom()?))
    }

    pub fn is_above(&self, other: &Circle) -> SqlResult<bool> {
        Ok(gt(self.bottom()?, other.top()?))
    }

    pub fn is_not_right(&self, other: &Circle) -> SqlResult<bool> {
        Ok(le(self.right()?, other.right()?))
    }

    pub fn is_not_left(&self, other: &Circle) -> SqlResult<bool> {
        Ok(ge(self.left()?, other.left()?))
    }

    pub fn is_not_above(&self, other: &Circle) -> SqlResult<bool> {
        Ok(le(self.top()?, other.top()?))
    }

    pub fn is_not_below(&self, other: &Circle) -> SqlResult<bool> {
        Ok(ge(self.bottom()?, other.bottom()?))
    }

    pub fn has_smaller_area(&self, other: &Circle) -> SqlResult<bool> {
        Ok(lt(self.area()?, other.area()?))
    }

    pub fn has_equal_area(&self, other: &Circle) -> SqlResult<bool> {
        Ok(eq(self.area()?, other.area()?))
    }

    pub fn has_no_larger_area(&self, other: &Circle) -> SqlResult<bool> {
        Ok(le(self.area()?, other.area()?))
    }

    pub fn add(&self, point: &Point) -> SqlResult<Circle> {
        Ok(Circle { center: self.center.add(point)?, ..*self })
    }

    pub fn subtract(&self, point: &Point) -> SqlResult<Circle> {
        Ok(Circle { center: self.center.subtract(point)?, ..*self })
    }

    pub fn multiply(&self, point: &Point) -> SqlResult<Circle> {
        let radius = mul(self.radius, hypot(point.x, point.y)?)?;
        Ok(Circle { center: self.center.multiply(point)?, radius })
    }

    pub fn divide(&self, point: &Point) -> SqlResult<Circle> {
        let radius = div(self.radius, hypot(point.x, point.y)?)?;
        Ok(Circle { center: self.center.divide(point)?, radius })
    }

    pub fn distance(&self, other: &Circle) -> SqlResult<f64> {
        let between = self.center.distance(&other.center)?;
        Ok(max(0.0, sub(between, add(self.radius, other.radius)?)?))
    }

    pub fn distance_to_point(&self, point: &Point) -> SqlResult<f64> {
        Ok(max(0.0, sub(self.center.distance(point)?, self.radius)?))
    }

    pub fn distance_to_polygon(&self, polygon: &Polygon) -> SqlResult<f64> {
        Ok(max(0.0, sub(polygon.distance_to_point(&self.center)?, self.radius)?))
    }
}
