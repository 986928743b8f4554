//! `polygon`.

use super::{one, turned, two};
use crate::{Function, Operator};
use types::SqlResult;
use types::geometry::{Circle, Point, Polygon};
use types::oid::*;

fn center(polygon: &Polygon) -> SqlResult<Point> {
    polygon.circle().map(|circle| circle.center)
}

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("point", &[POLYGON], POINT, |args, _| one(args, center)),
    Function::new("box", &[POLYGON], BOX, |args, _| one(args, Polygon::bounds)),
    Function::new("path", &[POLYGON], PATH, |args, _| one(args, Polygon::path)),
    Function::new("circle", &[POLYGON], CIRCLE, |args, _| one(args, Polygon::circle)),
];

pub(super) const OPERATORS: &[Operator] = &[
    Operator::test("~=", POLYGON, POLYGON, |args, _| two(args, Polygon::is_same)),
    Operator::test("&&", POLYGON, POLYGON, |args, _| two(args, Polygon::overlaps)),
    Operator::test("@>", POLYGON, POLYGON, |args, _| two(args, Polygon::contains)),
    Operator::test("<@", POLYGON, POLYGON, |args, _| turned(args, Polygon::contains)),
    Operator::test("@>", POLYGON, POINT, |args, _| two(args, Polygon::contains_point)),
    Operator::test("<<", POLYGON, POLYGON, |args, _| two(args, Polygon::is_left)),
    Operator::test(">>", POLYGON, POLYGON, |args, _| two(args, Polygon::is_right)),
    Operator::test("<<|", POLYGON, POLYGON, |args, _| two(args, Polygon::is_below)),
    Operator::test("|>>", POLYGON, POLYGON, |args, _| two(args, Polygon::is_above)),
    Operator::test("&<", POLYGON, POLYGON, |args, _| two(args, Polygon::is_not_right)),
    Operator::test("&>", POLYGON, POLYGON, |args, _| two(args, Polygon::is_not_left)),
    Operator::test("&<|", POLYGON, POLYGON, |args, _| two(args, Polygon::is_not_above)),
    Operator::test("|&>", POLYGON, POLYGON, |args, _| two(args, Polygon::is_not_below)),
    Operator::prefix("#", POLYGON, INT4, |args, _| {
        one(args, |polygon: &Polygon| polygon.points.len())
    }),
    Operator::prefix("@@", POLYGON, POINT, |args, _| one(args, center)),
    Operator::new("<->", POLYGON, POLYGON, FLOAT8, |args, _| two(args, Polygon::distance)),
    Operator::new("<->", POLYGON, POINT, FLOAT8, |args, _| two(args, Polygon::distance_to_point)),
    Operator::new("<->", POLYGON, CIRCLE, FLOAT8, |args, _| {
        turned(args, Circle::distance_to_polygon)
    }),
];
