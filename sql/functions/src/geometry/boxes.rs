//! `box`.

use super::{one, shape, turned, two};
use crate::{Function, Operator};
use types::geometry::{Circle, Point, Polygon, Rectangle, Segment};
use types::oid::*;
use types::{Datum, SqlResult};

/// Changes both corners by a point.
fn change(args: &[Datum], by: fn(&Point, &Point) -> SqlResult<Point>) -> SqlResult<Datum> {
    let point = shape(&args[1])?;
    one(args, |area: &Rectangle| area.map(|corner| by(corner, &point)))
}

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("area", &[BOX], FLOAT8, |args, _| one(args, Rectangle::area)),
    Function::new("width", &[BOX], FLOAT8, |args, _| one(args, Rectangle::width)),
    Function::new("height", &[BOX], FLOAT8, |args, _| one(args, Rectangle::height)),
    Function::new("diagonal", &[BOX], LSEG, |args, _| {
        one(args, |area: &Rectangle| Segment::new(area.high, area.low))
    }),
    Function::new("bound_box", &[BOX, BOX], BOX, |args, _| two(args, Rectangle::and)),
    Function::new("polygon", &[BOX], POLYGON, |args, _| one(args, Polygon::of_rectangle)),
    Function::new("circle", &[BOX], CIRCLE, |args, _| one(args, Circle::around)),
];

pub(super) const OPERATORS: &[Operator] = &[
    Operator::test("~=", BOX, BOX, |args, _| two(args, Rectangle::is_same)),
    Operator::test("=", BOX, BOX, |args, _| two(args, Rectangle::has_equal_area)),
    Operator::test("<", BOX, BOX, |args, _| two(args, Rectangle::has_smaller_area)),
    Operator::test("<=", BOX, BOX, |args, _| two(args, Rectangle::has_no_larger_area)),
    Operator::test(">", BOX, BOX, |args, _| turned(args, Rectangle::has_smaller_area)),
    Operator::test(">=", BOX, BOX, |args, _| turned(args, Rectangle::has_no_larger_area)),
    Operator::test("&&", BOX, BOX, |args, _| two(args, Rectangle::overlaps)),
    Operator::test("?#", BOX, BOX, |args, _| two(args, Rectangle::overlaps)),
    Operator::test("@>", BOX, BOX, |args, _| two(args, Rectangle::contains)),
    Operator::test("<@", BOX, BOX, |args, _| turned(args, Rectangle::contains)),
    Operator::test("@>", BOX, POINT, |args, _| two(args, Rectangle::contains_point)),
    Operator::test("<<", BOX, BOX, |args, _| two(args, Rectangle::is_left)),
    Operator::test(">>", BOX, BOX, |args, _| two(args, Rectangle::is_right)),
    Operator::test("<<|", BOX, BOX, |args, _| two(args, Rectangle::is_below)),
    Operator::test("|>>", BOX, BOX, |args, _| two(args, Rectangle::is_above)),
    Operator::test("&<", BOX, BOX, |args, _| two(args, Rectangle::is_not_right)),
    Operator::test("&>", BOX, BOX, |args, _| two(args, Rectangle::is_not_left)),
    Operator::test("&<|", BOX, BOX, |args, _| two(args, Rectangle::is_not_above)),
    Operator::test("|&>", BOX, BOX, |args, _| two(args, Rectangle::is_not_below)),
    Operator::test("<^", BOX, BOX, |args, _| two(args, Rectangle::ends_below)),
    Operator::test(">^", BOX, BOX, |args, _| two(args, Rectangle::begins_above)),
    Operator::new("#", BOX, BOX, BOX, |args, _| two(args, Rectangle::intersection)),
    Operator::prefix("@@", BOX, POINT, |args, _| one(args, Rectangle::center)),
    Operator::new("+", BOX, POINT, BOX, |args, _| change(args, Point::add)),
    Operator::new("-", BOX, POINT, BOX, |args, _| change(args, Point::subtract)),
    Operator::new("*", BOX, POINT, BOX, |args, _| change(args, Point::multiply)),
    Operator::new("/", BOX, POINT, BOX, |args, _| change(args, Point::divide)),
    Operator::new("<->", BOX, BOX, FLOAT8, |args, _| two(args, Rectangle::distance)),
    Operator::new("<->", BOX, POINT, FLOAT8, |args, _| {
        two(args, |area: &Rectangle, point: &Point| area.nearest(point).map(|found| found.1))
    }),
    Operator::new("<->", BOX, LSEG, FLOAT8, |args, _| {
        two(args, |area: &Rectangle, segment: &Segment| {
            area.nearest_to_segment(segment).map(|found| found.1)
        })
    }),
];
