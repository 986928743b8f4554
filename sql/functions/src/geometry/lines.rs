//! `line`.

use super::{one, two};
use crate::{Function, Operator};
use types::SqlResult;
use types::geometry::{Line, Point, Rectangle, Segment};
use types::oid::*;

/// The nearest point of a segment. Between parallels none is the nearest.
fn nearest(line: &Line, segment: &Segment) -> SqlResult<Option<(Point, f64)>> {
    if segment.is_parallel_to_line(line)? {
        return Ok(None);
    }
    segment.nearest_to_line(line).map(Some)
}

pub(super) const FUNCTIONS: &[Function] = &[];

pub(super) const OPERATORS: &[Operator] = &[
    Operator::test("=", LINE, LINE, |args, _| two(args, Line::is_same)),
    Operator::test("?||", LINE, LINE, |args, _| two(args, Line::is_parallel)),
    Operator::test("?-|", LINE, LINE, |args, _| two(args, Line::is_perpendicular)),
    Operator::prefix("?-", LINE, BOOL, |args, _| one(args, Line::is_horizontal)),
    Operator::prefix("?|", LINE, BOOL, |args, _| one(args, Line::is_vertical)),
    Operator::new("#", LINE, LINE, POINT, |args, _| two(args, Line::meeting)),
    Operator::test("?#", LINE, LINE, |args, _| {
        two(args, |a: &Line, b: &Line| a.meeting(b).map(|found| found.is_some()))
    }),
    Operator::test("?#", LINE, BOX, |args, _| {
        two(args, |line: &Line, area: &Rectangle| area.meets_line(line))
    }),
    Operator::new("<->", LINE, LINE, FLOAT8, |args, _| two(args, Line::distance)),
    Operator::new("<->", LINE, POINT, FLOAT8, |args, _| {
        two(args, |line: &Line, point: &Point| line.nearest(point).map(|found| found.1))
    }),
    Operator::new("<->", LINE, LSEG, FLOAT8, |args, _| {
        two(args, |line: &Line, segment: &Segment| {
            segment.nearest_to_line(line).map(|found| found.1)
        })
    }),
    Operator::new("##", LINE, LSEG, POINT, |args, _| two(args, nearest)),
];
