//! `path`: lines from point to point, closed or open.

use super::polygon::crossings;
use super::real::{add, div, eq, mul, sub};
use super::{Point, Polygon, Rectangle, Segment};
use crate::compare::cmp_float;
use crate::{SqlError, SqlResult, sqlstate};

#[derive(Clone, Debug)]
pub struct Path {
    pub is_closed: bool,
    pub points: Vec<Point>,
}

impl Path {
    /// The lines of the path. A closed one begins with the line from the last point to the first.
    pub(super) fn segments(&self) -> Vec<Segment> {
        segments(&self.points, self.is_closed)
    }

    /// The area inside a closed path.
    pub fn area(&self) -> SqlResult<Option<f64>> {
        if !self.is_closed {
            return Ok(None);
        }

        // The last point is followed by the first one.
        let next = self.points.iter().cycle().skip(1);
        let area = self.points.iter().zip(next).try_fold(0.0, |area, (from, to)| {
            sub(add(area, mul(from.x, to.y)?)?, mul(from.y, to.x)?)
        })?;
        div(area.abs(), 2.0).map(Some)
    }

    pub fn length(&self) -> SqlResult<f64> {
        self.segments().iter().try_fold(0.0, |length, segment| add(length, segment.length()?))
    }

    /// Both paths in one; only open ones can be joined.
    pub fn join(&self, other: &Path) -> Option<Path> {
        let points = || self.points.iter().chain(&other.points).copied().collect();
        (!self.is_closed && !other.is_closed).then(|| Path { is_closed: false, points: points() })
    }

    /// Moves, turns or stretches all points.
    pub fn map(&self, change: impl Fn(&Point) -> SqlResult<Point>) -> SqlResult<Path> {
        let points = self.points.iter().map(change).collect::<SqlResult<_>>()?;
        Ok(Path { points, ..*self })
    }

    pub fn meets(&self, other: &Path) -> SqlResult<bool> {
        if !Rectangle::around(&self.points).overlaps(&Rectangle::around(&other.points)) {
            return Ok(false);
        }
        any_meeting(&self.segments(), &other.segments())
    }

    /// `None` where a path has no line.
    pub fn distance(&self, other: &Path) -> SqlResult<Option<f64>> {
        let mut best: Option<f64> = None;
        for a in self.segments() {
            for b in other.segments() {
                best = smaller(best, a.nearest_to_segment(&b)?.1);
            }
        }
        Ok(best)
    }

    pub fn distance_to_point(&self, point: &Point) -> SqlResult<f64> {
        // A path of one point has no segment.
        if let [only] = self.points[..] {
            return only.distance(point);
        }
        let mut best = None;
        for segment in self.segments() {
            best = smaller(best, segment.nearest(point)?.1);
        }
        Ok(best.unwrap_or(0.0))
    }

    /// Whether a point is on an open path, or in the area of a closed one.
    pub fn contains(&self, point: &Point) -> SqlResult<bool> {
        if self.is_closed {
            return Ok(crossings(point, &self.points)?.is_inside());
        }
        for segment in self.segments() {
            // A point is on a segment if the ways to both ends together are as long as the segment.
            let ways = add(point.distance(&segment.from)?, point.distance(&segment.to)?)?;
            if eq(ways, segment.length()?) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    pub fn polygon(&self) -> SqlResult<Polygon> {
        if self.is_closed {
            return Ok(Polygon { points: self.points.clone() });
        }
        let message = "open path cannot be converted to polygon";
        Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message))
    }
}

/// The smaller distance; NaN is the largest.
pub(super) fn smaller(best: Option<f64>, found: f64) -> Option<f64> {
    Some(best.filter(|best| cmp_float(*best, found).is_le()).unwrap_or(found))
}

/// The lines between points.
pub(super) fn segments(points: &[Point], is_closed: bool) -> Vec<Segment> {
    let closing = match (points.first(), points.last()) {
        (Some(first), Some(last)) if is_closed => Some(Segment::new(*last, *first)),
        _ => None,
    };
    let others = points.windows(2).map(|pair| Segment::new(pair[0], pair[1]));
    closing.into_iter().chain(others).collect()
}

pub(super) fn any_meeting(some: &[Segment], others: &[Segment]) -> SqlResult<bool> {
    for a in some {
        for b in others {
            if a.meeting(b)?.is_some() {
                return Ok(true);
            }
        }
    }
    Ok(false)
}
