//! `circle`.

use super::{IntoDatum, one, shape, turned, two};
use crate::native::int4_of;
use crate::{Function, Operator};
use types::geometry::Circle;
use types::oid::*;

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("area", &[CIRCLE], FLOAT8, |args, _| one(args, Circle::area)),
    Function::new("radius", &[CIRCLE], FLOAT8, |args, _| one(args, |found: &Circle| found.radius)),
    Function::new("diameter", &[CIRCLE], FLOAT8, |args, _| one(args, Circle::diameter)),
    Function::new("box", &[CIRCLE], BOX, |args, _| one(args, Circle::rectangle)),
    Function::new("polygon", &[INT4, CIRCLE], POLYGON, |args, _| {
        shape::<Circle>(&args[1])?.polygon(int4_of(&args[0])?).into_datum()
    }),
];

pub(super) const OPERATORS: &[Operator] = &[
    Operator::test("~=", CIRCLE, CIRCLE, |args, _| two(args, Circle::is_same)),
    Operator::test("=", CIRCLE, CIRCLE, |args, _| two(args, Circle::has_equal_area)),
    Operator::test("<>", CIRCLE, CIRCLE, |args, _| {
        // Areas that are no numbers are neither equal nor different.
        two(args, |a: &Circle, b: &Circle| Ok(a.has_smaller_area(b)? || b.has_smaller_area(a)?))
    }),
    Operator::test("<", CIRCLE, CIRCLE, |args, _| two(args, Circle::has_smaller_area)),
    Operator::test("<=", CIRCLE, CIRCLE, |args, _| two(args, Circle::has_no_larger_area)),
    Operator::test(">", CIRCLE, CIRCLE, |args, _| turned(args, Circle::has_smaller_area)),
    Operator::test(">=", CIRCLE, CIRCLE, |args, _| turned(args, Circle::has_no_larger_area)),
    Operator::test("&&", CIRCLE, CIRCLE, |args, _| two(args, Circle::overlaps)),
    Operator::test("@>", CIRCLE, CIRCLE, |args, _| two(args, Circle::contains)),
    Operator::test("<@", CIRCLE, CIRCLE, |args, _| turned(args, Circle::contains)),
    Operator::test("@>", CIRCLE, POINT, |args, _| two(args, Circle::contains_point)),
    Operator::test("<<", CIRCLE, CIRCLE, |args, _| two(args, Circle::is_left)),
    Operator::test(">>", CIRCLE, CIRCLE, |args, _| two(args, Circle::is_right)),
    Operator::test("<<|", CIRCLE, CIRCLE, |args, _| two(args, Circle::is_below)),
    Operator::test("|>>", CIRCLE, CIRCLE, |args, _| two(args, Circle::is_above)),
    Operator::test("&<", CIRCLE, CIRCLE, |args, _| two(args, Circle::is_not_right)),
    Operator::test("&>", CIRCLE, CIRCLE, |args, _| two(args, Circle::is_not_left)),
    Operator::test("&<|", CIRCLE, CIRCLE, |args, _| two(args, Circle::is_not_above)),
    Operator::test("|&>", CIRCLE, CIRCLE, |args, _| two(args, Circle::is_not_below)),
    Operator::prefix("@@", CIRCLE, POINT, |args, _| one(args, |found: &Circle| found.center)),
    Operator::new("+", CIRCLE, POINT, CIRCLE, |args, _| two(args, Circle::add)),
    Operator::new("-", CIRCLE, POINT, CIRCLE, |args, _| two(args, Circle::subtract)),
    Operator::new("*", CIRCLE, POINT, CIRCLE, |args, _| two(args, Circle::multiply)),
    Operator::new("/", CIRCLE, POINT, CIRCLE, |args, _| two(args, Circle::divide)),
    Operator::new("<->", CIRCLE, CIRCLE, FLOAT8, |args, _| two(args, Circle::distance)),
    Operator::new("<->", CIRCLE, POINT, FLOAT8, |args, _| two(args, Circle::distance_to_point)),
    Operator::new("<->", CIRCLE, POLYGON, FLOAT8, |args, _| two(args, Circle::distance_to_polygon)),
];
