//! `box`: a rectangle whose sides are parallel to the axes.

use super::real::{add, div, eq, ge, gt, le, lt, max, min, mul, sub};
use super::segment::nearest_of;
use super::{Line, Point, Segment};
use crate::SqlResult;

/// The upper right corner and the lower left one.
#[derive(Clone, Copy, Debug)]
pub struct Rectangle {
    pub high: Point,
    pub low: Point,
}

impl Rectangle {
    /// The rectangle between two points.
    pub fn between(a: &Point, b: &Point) -> Rectangle {
        Rectangle {
            high: Point::new(max(a.x, b.x), max(a.y, b.y)),
            low: Point::new(min(a.x, b.x), min(a.y, b.y)),
        }
    }

    /// The smallest rectangle around some points.
    pub(super) fn around(points: &[Point]) -> Rectangle {
        let first = points.first().copied().unwrap_or(Point::new(0.0, 0.0));
        let start = Rectangle { high: first, low: first };
        points.iter().fold(start, |whole, point| whole.and(&Rectangle::between(point, point)))
    }

    /// The smallest rectangle that holds both.
    pub fn and(&self, other: &Rectangle) -> Rectangle {
        let (a, b) = (self, other);
        Rectangle {
            high: Point::new(max(a.high.x, b.high.x), max(a.high.y, b.high.y)),
            low: Point::new(min(a.low.x, b.low.x), min(a.low.y, b.low.y)),
        }
    }

    pub fn width(&self) -> SqlResult<f64> {
        sub(self.high.x, self.low.x)
    }

    pub fn height(&self) -> SqlResult<f64> {
        sub(self.high.y, self.low.y)
    }

    pub fn area(&self) -> SqlResult<f64> {
        mul(self.width()?, self.height()?)
    }

    pub fn center(&self) -> SqlResult<Point> {
        let half = |a: f64, b: f64| div(add(a, b)?, 2.0);
        Ok(Point::new(half(self.high.x, self.low.x)?, half(self.high.y, self.low.y)?))
    }

    /// The four sides.
    fn sides(&self) -> [Segment; 4] {
        let upper_left = Point::new(self.low.x, self.high.y);
        let lower_right = Point::new(self.high.x, self.low.y);
        [
            Segment::new(self.low, upper_left),
            Segment::new(self.high, upper_left),
            Segment::new(self.low, lower_right),
            Segment::new(self.high, lower_right),
        ]
    }

    pub fn is_same(&self, other: &Rectangle) -> bool {
        self.high.is_same(&other.high) && self.low.is_same(&other.low)
    }

    pub fn overlaps(&self, other: &Rectangle) -> bool {
        le(self.low.x, other.high.x)
            && le(other.low.x, self.high.x)
            && le(self.low.y, other.high.y)
            && le(other.low.y, self.high.y)
    }

    pub fn contains(&self, other: &Rectangle) -> bool {
        ge(self.high.x, other.high.x)
            && le(self.low.x, other.low.x)
            && ge(self.high.y, other.high.y)
            && le(self.low.y, other.low.y)
    }

    /// Small differences count here.
    pub fn contains_point(&self, point: &Point) -> bool {
        self.high.x >= point.x
            && self.low.x <= point.x
            && self.high.y >= point.y
            && self.low.y <= point.y
    }

    pub fn is_left(&self, other: &Rectangle) -> bool {
        lt(self.high.x, other.low.x)
    }

    pub fn is_right(&self, other: &Rectangle) -> bool {
        gt(self.low.x, other.high.x)
    }

    pub fn is_below(&self, other: &Rectangle) -> bool {
        lt(self.high.y, other.low.y)
    }

    pub fn is_above(&self, other: &Rectangle) -> bool {
        gt(self.low.y, other.high.y)
    }

    pub fn is_not_right(&self, other: &Rectangle) -> bool {
        le(self.high.x, other.high.x)
    }

    pub fn is_not_left(&self, other: &Rectangle) -> bool {
        ge(self.low.x, other.low.x)
    }

    pub fn is_not_above(&self, other: &Rectangle) -> bool {
        le(self.high.y, other.high.y)
    }

    pub fn is_not_below(&self, other: &Rectangle) -> bool {
        ge(self.low.y, other.low.y)
    }

    /// Below, or touching from below.
    pub fn ends_below(&self, other: &Rectangle) -> bool {
        le(self.high.y, other.low.y)
    }

    /// Above, or touching from above.
    pub fn begins_above(&self, other: &Rectangle) -> bool {
        ge(self.low.y, other.high.y)
    }

    pub fn has_smaller_area(&self, other: &Rectangle) -> SqlResult<bool> {
        Ok(lt(self.area()?, other.area()?))
    }

    pub fn has_equal_area(&self, other: &Rectangle) -> SqlResult<bool> {
        Ok(eq(self.area()?, other.area()?))
    }

    pub fn has_no_larger_area(&self, other: &Rectangle) -> SqlResult<bool> {
        Ok(le(self.area()?, other.area()?))
    }

    /// What both have in common.
    pub fn intersection(&self, other: &Rectangle) -> Option<Rectangle> {
        let (a, b) = (self, other);
        self.overlaps(other).then(|| Rectangle {
            high: Point::new(min(a.high.x, b.high.x), min(a.high.y, b.high.y)),
            low: Point::new(max(a.low.x, b.low.x), max(a.low.y, b.low.y)),
        })
    }

    /// Moves, turns or stretches both corners.
    pub fn map(&self, change: impl Fn(&Point) -> SqlResult<Point>) -> SqlResult<Rectangle> {
        Ok(Rectangle::between(&change(&self.high)?, &change(&self.low)?))
    }

    pub fn distance(&self, other: &Rectangle) -> SqlResult<f64> {
        self.center()?.distance(&other.center()?)
    }

    /// The nearest point of the rectangle, and how far it is.
    pub fn nearest(&self, point: &Point) -> SqlResult<(Point, f64)> {
        if self.contains_point(point) {
            return Ok((*point, 0.0));
        }
        let [a, b, c, d] = self.sides().map(|side| side.nearest(point));
        Ok(nearest_of([a?, b?, c?, d?]))
    }

    pub fn meets_line(&self, line: &Line) -> SqlResult<bool> {
        for side in self.sides() {
            if side.meeting_line(line)?.is_some() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    pub fn meets_segment(&self, segment: &Segment) -> SqlResult<bool> {
        if !self.overlaps(&Rectangle::between(&segment.from, &segment.to)) {
            return Ok(false);
        }
        if self.contains_point(&segment.from) || self.contains_point(&segment.to) {
            return Ok(true);
        }

        // Both ends are outside, but the segment may still cut a side.
        for side in self.sides() {
            if side.meeting(segment)?.is_some() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// The nearest point to a segment, and how far it is. Where they meet it is the point of the
    /// segment next to the center.
    pub fn nearest_to_segment(&self, segment: &Segment) -> SqlResult<(Point, f64)> {
        if self.meets_segment(segment)? {
            return Ok((segment.nearest(&self.center()?)?.0, 0.0));
        }
        let [a, b, c, d] = self.sides().map(|side| side.nearest_to_segment(segment));
        Ok(nearest_of([a?, b?, c?, d?]))
    }
}
