//! `lseg`: a line between two points.

use super::real::eq;
use super::{Line, Point};
use crate::SqlResult;
use crate::compare::cmp_float;
use std::cmp::Ordering;

/// A line with two ends.
#[derive(Clone, Copy, Debug)]
pub struct Segment {
    pub from: Point,
    pub to: Point,
}

impl Segment {
    pub fn new(from: Point, to: Point) -> Segment {
        Segment { from, to }
    }

    pub(super) fn slope(&self) -> SqlResult<f64> {
        self.from.slope(&self.to)
    }

    pub fn length(&self) -> SqlResult<f64> {
        self.from.distance(&self.to)
    }

    pub fn center(&self) -> SqlResult<Point> {
        self.from.middle(&self.to)
    }

    pub fn is_same(&self, other: &Segment) -> bool {
        self.from.is_same(&other.from) && self.to.is_same(&other.to)
    }

    /// Compares lengths, where small differences do not count; `None` if one of them is no number.
    pub fn compare_length(&self, other: &Segment) -> SqlResult<Option<Ordering>> {
        let (a, b) = (self.length()?, other.length()?);
        Ok(if eq(a, b) { Some(Ordering::Equal) } else { a.partial_cmp(&b) })
    }

    /// Whether both have exactly the same slope.
    pub fn has_slope_of(&self, other: &Segment) -> SqlResult<bool> {
        Ok(self.slope()? == other.slope()?)
    }

    /// Whether the segment and a line have exactly the same slope.
    pub fn is_parallel_to_line(&self, line: &Line) -> SqlResult<bool> {
        Ok(self.slope()? == line.slope()?)
    }

    pub fn is_parallel(&self, other: &Segment) -> SqlResult<bool> {
        Ok(eq(self.slope()?, other.slope()?))
    }

    pub fn is_perpendicular(&self, other: &Segment) -> SqlResult<bool> {
        Ok(eq(self.slope()?, other.from.inverse_slope(&other.to)?))
    }

    pub fn is_vertical(&self) -> bool {
        eq(self.from.x, self.to.x)
    }

    pub fn is_horizontal(&self) -> bool {
        eq(self.from.y, self.to.y)
    }

    /// A point is on it when the ways to both ends are no longer than the segment.
    pub fn contains(&self, point: &Point) -> SqlResult<bool> {
        let ways = point.distance(&self.from)? + point.distance(&self.to)?;
        Ok(eq(ways, self.length()?))
    }

    fn line(&self) -> SqlResult<Line> {
        Line::with_slope(&self.from, self.slope()?)
    }

    /// The point where it meets a line.
    pub fn meeting_line(&self, line: &Line) -> SqlResult<Option<Point>> {
        let Some(found) = self.line()?.meeting(line)? else { return Ok(None) };
        if !self.contains(&found)? {
            return Ok(None);
        }

        // An end is given as it is, without the error of the computation.
        let ends = [self.from, self.to];
        Ok(Some(ends.into_iter().find(|end| end.is_same(&found)).unwrap_or(found)))
    }

    /// The point where two segments meet.
    pub fn meeting(&self, other: &Segment) -> SqlResult<Option<Point>> {
        match self.meeting_line(&other.line()?)? {
            Some(found) if other.contains(&found)? => Ok(Some(found)),
            _ => Ok(None),
        }
    }

    /// The point of the segment that is nearest to a line, and how far it is.
    pub fn nearest_to_line(&self, line: &Line) -> SqlResult<(Point, f64)> {
        if let Some(found) = self.meeting_line(line)? {
            return Ok((found, 0.0));
        }
        let (from, to) = (line.nearest(&self.from)?.1, line.nearest(&self.to)?.1);
        Ok(if from < to { (self.from, from) } else { (self.to, to) })
    }

    /// The point of the segment that is nearest to another point, and how far it is.
    pub fn nearest(&self, point: &Point) -> SqlResult<(Point, f64)> {
        let perpendicular = Line::with_slope(point, self.from.inverse_slope(&self.to)?)?;
        let (found, _) = self.nearest_to_line(&perpendicular)?;
        Ok((found, found.distance(point)?))
    }

    /// The point of the segment that is nearest to another segment, and how far it is.
    pub fn nearest_to_segment(&self, other: &Segment) -> SqlResult<(Point, f64)> {
        if let Some(found) = self.meeting(other)? {
            return Ok((found, 0.0));
        }

        // The nearest point is opposite an end of the other segment, or an end of this one.
        let candidates = [
            self.nearest(&other.from)?,
            self.nearest(&other.to)?,
            (self.from, other.nearest(&self.from)?.1),
            (self.to, other.nearest(&self.to)?.1),
        ];
        Ok(nearest_of(candidates))
    }
}

/// The candidate with the smallest distance; of equal ones the first.
pub(super) fn nearest_of<const N: usize>(candidates: [(Point, f64); N]) -> (Point, f64) {
    let mut best = candidates[0];
    for candidate in &candidates[1..] {
        if cmp_float(candidate.1, best.1).is_lt() {
            best = *candidate;
        }
    }
    best
}
