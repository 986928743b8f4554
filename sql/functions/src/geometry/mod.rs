//! Functions and operators of geometric types, a file a type. What they compute is in
//! `types::geometry`; here are the names under which SQL knows it.
//!
//! An operator between two types is in the file of its left one.

mod boxes;
mod circles;
mod lines;
mod paths;
mod points;
mod polygons;
mod segments;

use super::native::bytes_of;
use super::{Function, Operator};
use types::geometry::{Circle, Line, Path, Point, Polygon, Rectangle, Segment, Shape};
use types::{Datum, SqlError, SqlResult};

pub(super) const FUNCTIONS: &[&[Function]] = &[
    points::FUNCTIONS,
    lines::FUNCTIONS,
    segments::FUNCTIONS,
    boxes::FUNCTIONS,
    paths::FUNCTIONS,
    polygons::FUNCTIONS,
    circles::FUNCTIONS,
];

pub(super) const OPERATORS: &[&[Operator]] = &[
    points::OPERATORS,
    lines::OPERATORS,
    segments::OPERATORS,
    boxes::OPERATORS,
    paths::OPERATORS,
    polygons::OPERATORS,
    circles::OPERATORS,
];

type Args<'a> = &'a [Datum];

fn shape<S: Shape>(datum: &Datum) -> SqlResult<S> {
    let found = S::read(bytes_of(datum)?);
    found.ok_or_else(|| SqlError::internal("a geometric value of the wrong length"))
}

/// What a function of one shape answers.
fn one<A: Shape, R: IntoDatum>(args: Args<'_>, answer: impl Fn(&A) -> R) -> SqlResult<Datum> {
    answer(&shape(&args[0])?).into_datum()
}

/// What a function of two shapes answers.
fn two<A: Shape, B: Shape, R: IntoDatum>(
    args: Args<'_>,
    answer: impl Fn(&A, &B) -> R,
) -> SqlResult<Datum> {
    answer(&shape(&args[0])?, &shape(&args[1])?).into_datum()
}

/// The same with the arguments in the other order.
fn turned<A: Shape, B: Shape, R: IntoDatum>(
    args: Args<'_>,
    answer: impl Fn(&B, &A) -> R,
) -> SqlResult<Datum> {
    answer(&shape(&args[1])?, &shape(&args[0])?).into_datum()
}

/// A result that SQL knows.
trait IntoDatum {
    fn into_datum(self) -> SqlResult<Datum>;
}

impl IntoDatum for bool {
    fn into_datum(self) -> SqlResult<Datum> {
        Ok(Datum::Bool(self))
    }
}

impl IntoDatum for f64 {
    fn into_datum(self) -> SqlResult<Datum> {
        Ok(Datum::Float8(self))
    }
}

impl IntoDatum for usize {
    fn into_datum(self) -> SqlResult<Datum> {
        Ok(Datum::Int4(self as i32))
    }
}

impl<A: IntoDatum> IntoDatum for Option<A> {
    fn into_datum(self) -> SqlResult<Datum> {
        self.map_or(Ok(Datum::Null), IntoDatum::into_datum)
    }
}

impl<A: IntoDatum> IntoDatum for SqlResult<A> {
    fn into_datum(self) -> SqlResult<Datum> {
        self?.into_datum()
    }
}

/// The nearest point to another shape; its distance is NaN where there is none.
impl IntoDatum for (Point, f64) {
    fn into_datum(self) -> SqlResult<Datum> {
        if self.1.is_nan() { Ok(Datum::Null) } else { self.0.into_datum() }
    }
}

macro_rules! shapes {
    ($($type:ty),*) => {
        $(impl IntoDatum for $type {
            fn into_datum(self) -> SqlResult<Datum> {
                Ok(Datum::Bytea(self.to_bytes().into()))
            }
        })*
    };
}

shapes!(Point, Line, Segment, Rectangle, Path, Polygon, Circle);
