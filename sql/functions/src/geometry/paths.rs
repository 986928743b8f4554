//! `path`.

use super::{one, shape, two};
use crate::{Function, Operator};
use types::geometry::{Path, Point};
use types::oid::*;
use types::{Datum, SqlResult};

/// Changes all points by a point.
fn change(args: &[Datum], by: fn(&Point, &Point) -> SqlResult<Point>) -> SqlResult<Datum> {
    let point = shape(&args[1])?;
    one(args, |path: &Path| path.map(|corner| by(corner, &point)))
}

/// Compares the numbers of points.
fn compare(args: &[Datum], ask: fn(&usize, &usize) -> bool) -> SqlResult<Datum> {
    two(args, |a: &Path, b: &Path| ask(&a.points.len(), &b.points.len()))
}

fn set_closed(args: &[Datum], is_closed: bool) -> SqlResult<Datum> {
    one(args, |path: &Path| Path { is_closed, points: path.points.clone() })
}

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("area", &[PATH], FLOAT8, |args, _| one(args, Path::area)),
    Function::new("isclosed", &[PATH], BOOL, |args, _| one(args, |path: &Path| path.is_closed)),
    Function::new("isopen", &[PATH], BOOL, |args, _| one(args, |path: &Path| !path.is_closed)),
    Function::new("pclose", &[PATH], PATH, |args, _| set_closed(args, true)),
    Function::new("popen", &[PATH], PATH, |args, _| set_closed(args, false)),
    Function::new("polygon", &[PATH], POLYGON, |args, _| one(args, Path::polygon)),
];

pub(super) const OPERATORS: &[Operator] = &[
    Operator::test("=", PATH, PATH, |args, _| compare(args, usize::eq)),
    Operator::test("<", PATH, PATH, |args, _| compare(args, usize::lt)),
    Operator::test("<=", PATH, PATH, |args, _| compare(args, usize::le)),
    Operator::test(">", PATH, PATH, |args, _| compare(args, usize::gt)),
    Operator::test(">=", PATH, PATH, |args, _| compare(args, usize::ge)),
    Operator::prefix("#", PATH, INT4, |args, _| one(args, |path: &Path| path.points.len())),
    Operator::prefix("@-@", PATH, FLOAT8, |args, _| one(args, Path::length)),
    Operator::test("?#", PATH, PATH, |args, _| two(args, Path::meets)),
    Operator::test("@>", PATH, POINT, |args, _| two(args, Path::contains)),
    Operator::new("+", PATH, PATH, PATH, |args, _| two(args, Path::join)),
    Operator::new("+", PATH, POINT, PATH, |args, _| change(args, Point::add)),
    Operator::new("-", PATH, POINT, PATH, |args, _| change(args, Point::subtract)),
    Operator::new("*", PATH, POINT, PATH, |args, _| change(args, Point::multiply)),
    Operator::new("/", PATH, POINT, PATH, |args, _| change(args, Point::divide)),
    Operator::new("<->", PATH, PATH, FLOAT8, |args, _| two(args, Path::distance)),
    Operator::new("<->", PATH, POINT, FLOAT8, |args, _| two(args, Path::distance_to_point)),
];
