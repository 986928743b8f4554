//! `lseg`.

use super::{one, turned, two};
use crate::{Function, Operator};
use std::cmp::Ordering;
use types::SqlResult;
use types::geometry::{Line, Point, Rectangle, Segment};
use types::oid::*;

/// Compares lengths, where small differences do not count.
fn is_shorter(a: &Segment, b: &Segment) -> SqlResult<bool> {
    Ok(a.compare_length(b)?.is_some_and(Ordering::is_lt))
}

fn is_not_longer(a: &Segment, b: &Segment) -> SqlResult<bool> {
    Ok(a.compare_length(b)?.is_some_and(Ordering::is_le))
}

fn is_on_line(segment: &Segment, line: &Line) -> SqlResult<bool> {
    Ok(line.contains(&segment.from)? && line.contains(&segment.to)?)
}

fn is_in_box(segment: &Segment, area: &Rectangle) -> bool {
    area.contains_point(&segment.from) && area.contains_point(&segment.to)
}

/// The nearest point of the second segment. Between parallels none is the nearest.
fn nearest(a: &Segment, b: &Segment) -> SqlResult<Option<(Point, f64)>> {
    if a.has_slope_of(b)? {
        return Ok(None);
    }
    b.nearest_to_segment(a).map(Some)
}

pub(super) const FUNCTIONS: &[Function] =
    &[Function::new("point", &[LSEG], POINT, |args, _| one(args, Segment::center))];

pub(super) const OPERATORS: &[Operator] = &[
    Operator::test("=", LSEG, LSEG, |args, _| two(args, Segment::is_same)),
    Operator::test("<>", LSEG, LSEG, |args, _| two(args, |a: &Segment, b: &Segment| !a.is_same(b))),
    Operator::test("<", LSEG, LSEG, |args, _| two(args, is_shorter)),
    Operator::test("<=", LSEG, LSEG, |args, _| two(args, is_not_longer)),
    Operator::test(">", LSEG, LSEG, |args, _| turned(args, is_shorter)),
    Operator::test(">=", LSEG, LSEG, |args, _| turned(args, is_not_longer)),
    Operator::test("?||", LSEG, LSEG, |args, _| two(args, Segment::is_parallel)),
    Operator::test("?-|", LSEG, LSEG, |args, _| two(args, Segment::is_perpendicular)),
    Operator::prefix("?-", LSEG, BOOL, |args, _| one(args, Segment::is_horizontal)),
    Operator::prefix("?|", LSEG, BOOL, |args, _| one(args, Segment::is_vertical)),
    Operator::prefix("@-@", LSEG, FLOAT8, |args, _| one(args, Segment::length)),
    Operator::prefix("@@", LSEG, POINT, |args, _| one(args, Segment::center)),
    Operator::new("#", LSEG, LSEG, POINT, |args, _| two(args, Segment::meeting)),
    Operator::test("?#", LSEG, LSEG, |args, _| {
        two(args, |a: &Segment, b: &Segment| a.meeting(b).map(|found| found.is_some()))
    }),
    Operator::test("?#", LSEG, LINE, |args, _| {
        two(args, |a: &Segment, line: &Line| a.meeting_line(line).map(|found| found.is_some()))
    }),
    Operator::test("?#", LSEG, BOX, |args, _| turned(args, Rectangle::meets_segment)),
    Operator::test("<@", LSEG, LINE, |args, _| two(args, is_on_line)),
    Operator::test("<@", LSEG, BOX, |args, _| two(args, is_in_box)),
    Operator::new("<->", LSEG, LSEG, FLOAT8, |args, _| {
        two(args, |a: &Segment, b: &Segment| a.nearest_to_segment(b).map(|found| found.1))
    }),
    Operator::new("<->", LSEG, POINT, FLOAT8, |args, _| {
        two(args, |a: &Segment, point: &Point| a.nearest(point).map(|found| found.1))
    }),
    Operator::new("<->", LSEG, LINE, FLOAT8, |args, _| {
        two(args, |a: &Segment, line: &Line| a.nearest_to_line(line).map(|found| found.1))
    }),
    Operator::new("<->", LSEG, BOX, FLOAT8, |args, _| {
        turned(args, |area: &Rectangle, a: &Segment| {
            area.nearest_to_segment(a).map(|found| found.1)
        })
    }),
    Operator::new("##", LSEG, LSEG, POINT, |args, _| two(args, nearest)),
    Operator::new("##", LSEG, BOX, POINT, |args, _| turned(args, Rectangle::nearest_to_segment)),
];
