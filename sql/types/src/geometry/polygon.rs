//! `polygon`.

use super::path::{any_meeting, segments, smaller};
use super::real::{add, div, ge, gt, is_zero, le, lt, mul, sub};
use super::{Circle, Path, Point, Rectangle, Segment};
use crate::SqlResult;

#[derive(Clone, Debug)]
pub struct Polygon {
    pub points: Vec<Point>,
}

impl Polygon {
    /// The corners of a rectangle.
    pub fn of_rectangle(rectangle: &Rectangle) -> Polygon {
        let (high, low) = (rectangle.high, rectangle.low);
        Polygon { points: vec![low, Point::new(low.x, high.y), high, Point::new(high.x, low.y)] }
    }

    /// The smallest rectangle around it.
    pub fn bounds(&self) -> Rectangle {
        Rectangle::around(&self.points)
    }

    pub fn path(&self) -> Path {
        Path { is_closed: true, points: self.points.clone() }
    }

    /// A circle around the mean of the corners, whose radius is their mean distance.
    pub fn circle(&self) -> SqlResult<Circle> {
        let count = self.points.len() as f64;
        let start = Point::new(0.0, 0.0);
        let sum = self.points.iter().try_fold(start, |sum, point| sum.add(point))?;
        let center = Point::new(div(sum.x, count)?, div(sum.y, count)?);
        let distances =
            self.points.iter().try_fold(0.0, |sum, point| add(sum, point.distance(&center)?))?;
        Ok(Circle { center, radius: div(distances, count)? })
    }

    fn sides(&self) -> Vec<Segment> {
        segments(&self.points, true)
    }

    pub fn is_left(&self, other: &Polygon) -> bool {
        self.bounds().high.x < other.bounds().low.x
    }

    pub fn is_right(&self, other: &Polygon) -> bool {
        self.bounds().low.x > other.bounds().high.x
    }

    pub fn is_below(&self, other: &Polygon) -> bool {
        self.bounds().high.y < other.bounds().low.y
    }

    pub fn is_above(&self, other: &Polygon) -> bool {
        self.bounds().low.y > other.bounds().high.y
    }

    pub fn is_not_right(&self, other: &Polygon) -> bool {
        self.bounds().high.x <= other.bounds().high.x
    }

    pub fn is_not_left(&self, other: &Polygon) -> bool {
        self.bounds().low.x >= other.bounds().low.x
    }

    pub fn is_not_above(&self, other: &Polygon) -> bool {
        self.bounds().high.y <= other.bounds().high.y
    }

    pub fn is_not_below(&self, other: &Polygon) -> bool {
        self.bounds().low.y >= other.bounds().low.y
    }

    /// The same corners in the same order, forwards or backwards, from any corner on.
    pub fn is_same(&self, other: &Polygon) -> bool {
        let count = self.points.len();
        if count != other.points.len() {
            return false;
        }

        let agree = |at: &dyn Fn(usize) -> usize| {
            self.points.iter().enumerate().all(|(n, point)| other.points[at(n)].is_same(point))
        };
        (0..count)
            .any(|start| agree(&|n| (start + n) % count) || agree(&|n| (start + count - n) % count))
    }

    pub fn overlaps(&self, other: &Polygon) -> SqlResult<bool> {
        if !self.bounds().overlaps(&other.bounds()) {
            return Ok(false);
        }

        // Without common points of their sides one may still be inside the other.
        Ok(any_meeting(&self.sides(), &other.sides())?
            || other.contains_point(&self.points[0])?
            || self.contains_point(&other.points[0])?)
    }

    pub fn contains(&self, other: &Polygon) -> SqlResult<bool> {
        // The boxes around both are compared first, because that is quick.
        if !self.bounds().contains(&other.bounds()) {
            return Ok(false);
        }
        for side in other.sides() {
            if !self.contains_from(&side, 0)? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Whether a segment is inside, as far as the sides from `start` on tell.
    fn contains_from(&self, segment: &Segment, start: usize) -> SqlResult<bool> {
        let sides = self.sides();
        let mut is_cut = false;
        for (number, side) in sides.iter().enumerate().skip(start) {
            let is_inside = if side.contains(&segment.from)? {
                if side.contains(&segment.to)? {
                    return Ok(true);
                }
                self.contains_behind(segment, side, number + 1)?
            } else if side.contains(&segment.to)? {
                let turned = Segment::new(segment.to, segment.from);
                self.contains_behind(&turned, side, number + 1)?
            } else if let Some(meeting) = segment.meeting(side)? {
                // The side cuts the segment: ask about both parts.
                is_cut = true;
                self.contains_from(&Segment::new(segment.from, meeting), number + 1)?
                    && self.contains_from(&Segment::new(segment.to, meeting), number + 1)?
            } else {
                true
            };
            if !is_inside {
                return Ok(false);
            }
        }

        // A segment that no side cuts is inside when its middle is.
        if is_cut { Ok(true) } else { self.contains_point(&segment.from.middle(&segment.to)?) }
    }

    /// The segment begins on a side. Where it also passes an end of this side, the part behind that
    /// end is still to look at.
    fn contains_behind(&self, segment: &Segment, side: &Segment, next: usize) -> SqlResult<bool> {
        let ends: &[Point] = if segment.from.is_same(&side.from) {
            &[side.to]
        } else if segment.from.is_same(&side.to) {
            &[side.from]
        } else {
            &[side.from, side.to]
        };

        for end in ends {
            if segment.contains(end)? {
                return self.contains_from(&Segment::new(segment.to, *end), next);
            }
        }
        Ok(true)
    }

    pub fn contains_point(&self, point: &Point) -> SqlResult<bool> {
        Ok(crossings(point, &self.points)?.is_inside())
    }

    pub fn distance(&self, other: &Polygon) -> SqlResult<Option<f64>> {
        if self.overlaps(other)? { Ok(Some(0.0)) } else { self.path().distance(&other.path()) }
    }

    pub fn distance_to_point(&self, point: &Point) -> SqlResult<f64> {
        if self.contains_point(point)? {
            return Ok(0.0);
        }
        let mut best = None;
        for side in self.sides() {
            best = smaller(best, side.nearest(point)?.1);
        }
        Ok(best.unwrap_or(0.0))
    }
}

/// How the sides of a polygon lie about a point.
pub(super) enum Crossings {
    /// One of them goes through it.
    Touches,
    /// Twice the number of sides that cross the ray from the point to the right: upwards ones less
    /// downwards ones. It is 0 for a point outside.
    Count(i32),
}

impl Crossings {
    pub(super) fn is_inside(&self) -> bool {
        !matches!(self, Crossings::Count(0))
    }
}

/// Follows the sides once around the point.
pub(super) fn crossings(point: &Point, corners: &[Point]) -> SqlResult<Crossings> {
    let relative: Vec<Point> =
        corners.iter().map(|corner| corner.subtract(point)).collect::<SqlResult<_>>()?;
    let next = relative.iter().cycle().skip(1);

    let mut total = 0;
    for (from, to) in relative.iter().zip(next) {
        match crossing(from, to)? {
            Some(count) => total += count,
            // The point lies on this side.
            None => return Ok(Crossings::Touches),
        }
    }
    Ok(Crossings::Count(total))
}

/// How a side crosses the positive half of the x axis: 2 for a whole crossing upwards, 1 for a half
/// one that begins or ends on the axis, negative downwards. `None` if it goes through the origin.
fn crossing(from: &Point, to: &Point) -> SqlResult<Option<i32>> {
    // It ends on the axis.
    if is_zero(to.y) {
        if is_zero(to.x) {
            return Ok(None);
        }
        let is_right = gt(to.x, 0.0);
        if is_zero(from.y) {
            let is_same_half = if is_right { gt(from.x, 0.0) } else { lt(from.x, 0.0) };
            return Ok(is_same_half.then_some(0));
        }
        return Ok(Some(match (is_right, lt(from.y, 0.0)) {
            (false, _) => 0,
            (true, true) => 1,
            (true, false) => -1,
        }));
    }

    // It begins on the axis.
    let direction = if gt(to.y, 0.0) { 1 } else { -1 };
    if is_zero(from.y) {
        return Ok(Some(if lt(from.x, 0.0) { 0 } else { direction }));
    }

    // It stays on one side of the axis.
    let is_beyond = |y: f64| if direction < 0 { lt(y, 0.0) } else { gt(y, 0.0) };
    if is_beyond(from.y) {
        return Ok(Some(0));
    }

    // It crosses the axis: right of the origin, left of it, or somewhere between its ends.
    if ge(to.x, 0.0) && gt(from.x, 0.0) {
        return Ok(Some(2 * direction));
    }
    if lt(to.x, 0.0) && le(from.x, 0.0) {
        return Ok(Some(0));
    }

    // Between its ends, the sign tells on which side of the origin it crosses.
    let side = sub(mul(sub(to.x, from.x)?, to.y)?, mul(sub(to.y, from.y)?, to.x)?)?;
    if is_zero(side) {
        return Ok(None);
    }
    Ok(Some(if is_beyond(side) { 0 } else { 2 * direction }))
}
