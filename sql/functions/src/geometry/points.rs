//! `point`, and distances from points.

use super::{IntoDatum, one, shape, turned, two};
use crate::native::Native;
use crate::{Function, Operator};
use types::geometry::{Circle, Line, Path, Point, Polygon, Rectangle, Segment};
use types::oid::*;

fn is_left(a: &Point, b: &Point) -> bool {
    corner(a).is_left(&corner(b))
}

fn is_right(a: &Point, b: &Point) -> bool {
    corner(a).is_right(&corner(b))
}

fn is_below(a: &Point, b: &Point) -> bool {
    corner(a).is_below(&corner(b))
}

fn is_above(a: &Point, b: &Point) -> bool {
    corner(a).is_above(&corner(b))
}

/// A box without an extent: it lies about others as the point does.
fn corner(point: &Point) -> Rectangle {
    Rectangle { high: *point, low: *point }
}

fn is_horizontal(a: &Point, b: &Point) -> bool {
    Segment::new(*a, *b).is_horizontal()
}

fn is_vertical(a: &Point, b: &Point) -> bool {
    Segment::new(*a, *b).is_vertical()
}

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("point", &[FLOAT8, FLOAT8], POINT, |args, _| {
        Point::new(f64::get(&args[0])?, f64::get(&args[1])?).into_datum()
    }),
    Function::new("slope", &[POINT, POINT], FLOAT8, |args, _| two(args, Point::slope)),
    Function::new("box", &[POINT], BOX, |args, _| one(args, corner)),
    Function::new("box", &[POINT, POINT], BOX, |args, _| two(args, Rectangle::between)),
    Function::new("lseg", &[POINT, POINT], LSEG, |args, _| {
        two(args, |from: &Point, to: &Point| Segment::new(*from, *to))
    }),
    Function::new("line", &[POINT, POINT], LINE, |args, _| two(args, Line::through)),
    Function::new("circle", &[POINT, FLOAT8], CIRCLE, |args, _| {
        Circle::new(shape(&args[0])?, f64::get(&args[1])?).into_datum()
    }),
];

pub(super) const OPERATORS: &[Operator] = &[
    Operator::test("~=", POINT, POINT, |args, _| two(args, Point::is_same)),
    Operator::test("<>", POINT, POINT, |args, _| two(args, |a: &Point, b: &Point| !a.is_same(b))),
    Operator::new("+", POINT, POINT, POINT, |args, _| two(args, Point::add)),
    Operator::new("-", POINT, POINT, POINT, |args, _| two(args, Point::subtract)),
    Operator::new("*", POINT, POINT, POINT, |args, _| two(args, Point::multiply)),
    Operator::new("/", POINT, POINT, POINT, |args, _| two(args, Point::divide)),
    Operator::test("<<", POINT, POINT, |args, _| two(args, is_left)),
    Operator::test(">>", POINT, POINT, |args, _| two(args, is_right)),
    Operator::test("<<|", POINT, POINT, |args, _| two(args, is_below)),
    Operator::test("<^", POINT, POINT, |args, _| two(args, is_below)),
    Operator::test("|>>", POINT, POINT, |args, _| two(args, is_above)),
    Operator::test(">^", POINT, POINT, |args, _| two(args, is_above)),
    Operator::test("?-", POINT, POINT, |args, _| two(args, is_horizontal)),
    Operator::test("?|", POINT, POINT, |args, _| two(args, is_vertical)),
    // What a point is on or in.
    Operator::test("<@", POINT, LINE, |args, _| turned(args, Line::contains)),
    Operator::test("<@", POINT, LSEG, |args, _| turned(args, Segment::contains)),
    Operator::test("<@", POINT, BOX, |args, _| turned(args, Rectangle::contains_point)),
    Operator::test("<@", POINT, PATH, |args, _| turned(args, Path::contains)),
    Operator::test("<@", POINT, POLYGON, |args, _| turned(args, Polygon::contains_point)),
    Operator::test("<@", POINT, CIRCLE, |args, _| turned(args, Circle::contains_point)),
    // How far it is to others.
    Operator::new("<->", POINT, POINT, FLOAT8, |args, _| two(args, Point::distance)),
    Operator::new("<->", POINT, LINE, FLOAT8, |args, _| {
        turned(args, |line: &Line, point| line.nearest(point).map(|found| found.1))
    }),
    Operator::new("<->", POINT, LSEG, FLOAT8, |args, _| {
        turned(args, |segment: &Segment, point| segment.nearest(point).map(|found| found.1))
    }),
    Operator::new("<->", POINT, BOX, FLOAT8, |args, _| {
        turned(args, |area: &Rectangle, point| area.nearest(point).map(|found| found.1))
    }),
    Operator::new("<->", POINT, PATH, FLOAT8, |args, _| turned(args, Path::distance_to_point)),
    Operator::new("<->", POINT, POLYGON, FLOAT8, |args, _| {
        turned(args, Polygon::distance_to_point)
    }),
    Operator::new("<->", POINT, CIRCLE, FLOAT8, |args, _| turned(args, Circle::distance_to_point)),
    // The nearest point of others.
    Operator::new("##", POINT, LINE, POINT, |args, _| turned(args, Line::nearest)),
    Operator::new("##", POINT, LSEG, POINT, |args, _| turned(args, Segment::nearest)),
    Operator::new("##", POINT, BOX, POINT, |args, _| turned(args, Rectangle::nearest)),
];
