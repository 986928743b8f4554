//! `cube`: boxes of any dimension. A cube has the coordinate zero in the dimensions that it lacks.

use crate::native::{bytes_of, integer_of};
use crate::{EvalContext, Function};
use types::extension::cube::{Cube, DIMENSIONS_MAX};
use types::oid::*;
use types::{Datum, SqlError, SqlResult, sqlstate};

type Args<'a> = &'a [Datum];
type Context<'a, 'b> = &'a EvalContext<'b>;
type Side = (f64, f64);

fn cube(value: &Datum) -> SqlResult<Cube> {
    Ok(Cube::read(bytes_of(value)?))
}

fn float(value: &Datum) -> f64 {
    if let Datum::Float8(value) = value { *value } else { 0.0 }
}

fn bad_element(message: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::ARRAY_ELEMENT_ERROR, message.into())
}

fn elements(array: &Datum) -> SqlResult<&[Datum]> {
    match array {
        Datum::Array(array) if !array.values.iter().any(|value| matches!(value, Datum::Null)) => {
            Ok(&array.values)
        }
        _ => Err(bad_element("cannot work with arrays containing NULLs")),
    }
}

/// Of both arguments, in each dimension that one of them has.
fn sides(args: Args<'_>) -> SqlResult<impl Iterator<Item = (Side, Side)>> {
    let (a, b) = (cube(&args[0])?, cube(&args[1])?);
    Ok((0..a.0.len().max(b.0.len())).map(move |at| (a.side(at), b.side(at))))
}

fn gaps(args: Args<'_>) -> SqlResult<impl Iterator<Item = f64>> {
    Ok(sides(args)?.map(|(a, b)| (b.0 - a.1).max(a.0 - b.1).max(0.0)))
}

fn of_corners(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let (a, b) = (elements(&args[0])?, elements(&args[1])?);
    if a.len() != b.len() {
        return Err(bad_element("UR and LL arrays must be of same length"));
    }
    Cube(a.iter().zip(b).map(|(a, b)| (float(a), float(b))).collect()).value()
}

fn extend(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Cube([cube(&args[0])?.0, vec![(float(&args[1]), float(&args[2]))]].concat()).value()
}

fn subset(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let whole = cube(&args[0])?;
    let side = |at: &Datum| {
        whole
            .0
            .get((integer_of(at)? - 1) as usize)
            .copied()
            .ok_or_else(|| bad_element("Index out of bounds"))
    };
    Cube(elements(&args[1])?.iter().map(side).collect::<SqlResult<_>>()?).value()
}

fn enlarge(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let (old, by) = (cube(&args[0])?, float(&args[1]));
    let wanted =
        if by > 0.0 { integer_of(&args[2])?.clamp(0, DIMENSIONS_MAX as i64) as usize } else { 0 };
    let side = |(low, high): Side| {
        if low - by > high + by {
            ((low + high) / 2.0, (low + high) / 2.0)
        } else {
            (low - by, high + by)
        }
    };
    Cube((0..old.0.len().max(wanted)).map(|at| side(old.side(at))).collect()).value()
}

/// `->`: the coordinates of one corner, and then those of the other.
fn coordinate(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let (own, at) = (cube(&args[0])?.0, integer_of(&args[1])?);
    let found =
        own.iter().map(|side| side.0).chain(own.iter().map(|side| side.1)).nth((at - 1) as usize);
    found.map(Datum::Float8).ok_or_else(|| bad_element(format!("cube index {at} is out of bounds")))
}

/// `~>`: the lower and the upper end of each dimension in turn.
fn end(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let at = integer_of(&args[1])?;
    let place = (at.unsigned_abs() as usize)
        .checked_sub(1)
        .ok_or_else(|| bad_element("zero cube index is not defined"))?;
    let (low, high) = cube(&args[0])?.side(place / 2);
    Ok(Datum::Float8(if place % 2 == 0 { low } else { high } * at.signum() as f64))
}

fn side_at(args: Args<'_>) -> SqlResult<Side> {
    Ok(cube(&args[0])?.side((integer_of(&args[1])? - 1) as usize))
}

fn size(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(Datum::Float8(
        cube(&args[0])?.0.iter().map(|(a, b)| (a - b).abs()).reduce(|a, b| a * b).unwrap_or(0.0),
    ))
}

fn contains(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    // The further dimensions of the outer one do not count.
    let inner = cube(&args[1])?.0.len();
    Ok(Datum::Bool(sides(args)?.take(inner).all(|(a, b)| a.0 <= b.0 && b.1 <= a.1)))
}

const TWO: &[types::Oid] = &[CUBE, CUBE];

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("cube.corners", &[FLOAT8_ARRAY, FLOAT8_ARRAY], CUBE, of_corners),
    Function::new("cube.extend", &[CUBE, FLOAT8, FLOAT8], CUBE, extend),
    Function::new("cube.subset", &[CUBE, INT4_ARRAY], CUBE, subset),
    Function::new("cube.enlarge", &[CUBE, FLOAT8, INT4], CUBE, enlarge),
    Function::new("cube.coord", &[CUBE, INT4], FLOAT8, coordinate),
    Function::new("cube.coord_llur", &[CUBE, INT4], FLOAT8, end),
    Function::new("cube.ll_coord", &[CUBE, INT4], FLOAT8, |args, _| {
        Ok(Datum::Float8(side_at(args)?.0))
    }),
    Function::new("cube.ur_coord", &[CUBE, INT4], FLOAT8, |args, _| {
        Ok(Datum::Float8(side_at(args)?.1))
    }),
    Function::new("cube.dim", &[CUBE], INT4, |args, _| {
        Ok(Datum::Int4(cube(&args[0])?.0.len() as i32))
    }),
    Function::new("cube.is_point", &[CUBE], BOOL, |args, _| {
        Ok(Datum::Bool(cube(&args[0])?.is_point()))
    }),
    Function::new("cube.size", &[CUBE], FLOAT8, size),
    Function::new("cube.contains", TWO, BOOL, contains),
    Function::new("cube.overlap", TWO, BOOL, |args, _| {
        Ok(Datum::Bool(gaps(args)?.all(|gap| gap == 0.0)))
    }),
    Function::new("cube.union", TWO, CUBE, |args, _| {
        Cube(sides(args)?.map(|(a, b)| (a.0.min(b.0), a.1.max(b.1))).collect()).value()
    }),
    Function::new("cube.inter", TWO, CUBE, |args, _| {
        Cube(sides(args)?.map(|(a, b)| (a.0.max(b.0), a.1.min(b.1))).collect()).value()
    }),
    Function::new("cube.distance", TWO, FLOAT8, |args, _| {
        Ok(Datum::Float8(gaps(args)?.fold(0.0, |sum, gap| sum + gap * gap).sqrt()))
    }),
    Function::new("cube.distance_taxicab", TWO, FLOAT8, |args, _| {
        Ok(Datum::Float8(gaps(args)?.fold(0.0, |sum, gap| sum + gap)))
    }),
    Function::new("cube.distance_chebyshev", TWO, FLOAT8, |args, _| {
        Ok(Datum::Float8(gaps(args)?.fold(0.0, f64::max)))
    }),
];
