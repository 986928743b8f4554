//! Assignments to elements and slices of arrays: `SET a[1] = …`, `SET a[1:2] = …`.

use super::array::wide_bounds;
use super::errors::{null_not_allowed, subscript_problem, wrong_dimensions};
use super::native::{array_of, has_null, int4_of};
use super::{EvalContext, Function};
use std::sync::Arc;
use types::array::{check_bound, check_size};
use types::oid::{ANYARRAY, ANYELEMENT, FLOAT8, INT4, POINT};
use types::{Array, ArrayDimension, Datum, SqlError, SqlResult};

/// `array[i, …] = value`: the array, the value and a subscript for each dimension.
pub static ARRAY_ASSIGN: Function =
    Function::new("array_assign", &[ANYARRAY, ANYELEMENT, INT4], ANYARRAY, assign)
        .variadic()
        .null_aware();

/// `array[from:to, …] = array`: the array, the new values, and both bounds for each dimension; `false`
/// where one was left out.
pub static ARRAY_ASSIGN_SLICE: Function =
    Function::new("array_assign_slice", &[ANYARRAY, ANYARRAY, INT4], ANYARRAY, assign_slice)
        .variadic()
        .null_aware();

fn out_of_range() -> SqlError {
    subscript_problem("array subscript out of range")
}

fn null_subscript() -> SqlError {
    null_not_allowed("array subscript in assignment must not be null")
}

fn subscripts(args: &[Datum]) -> SqlResult<Vec<i32>> {
    let subscript = |arg: &Datum| match arg {
        Datum::Null => Err(null_subscript()),
        arg => int4_of(arg),
    };
    args.iter().map(subscript).collect()
}

/// The array to change; NULL is an empty one.
fn target(arg: &Datum, context: &EvalContext<'_>) -> SqlResult<Array> {
    match arg {
        Datum::Null => {
            // NULL has no elements that tell their type, but the result has one.
            let element = types::element_of(context.return_type.oid).unwrap_or_default();
            Ok(Array::one_dimensional(element, Vec::new()))
        }
        arg => array_of(arg).cloned(),
    }
}

/// `point[i] = number`: the value, the number and the place. NULL changes nothing, and has no parts.
pub static POINT_ASSIGN: Function =
    Function::new("point_assign", &[POINT, FLOAT8, INT4], POINT, assign_number).null_aware();

fn assign_number(args: &[Datum], _: &EvalContext<'_>) -> SqlResult<Datum> {
    let at = subscripts(&args[2..])?;
    let (Datum::Bytea(before), Datum::Float8(number)) = (&args[0], &args[1]) else {
        return Ok(args[0].clone());
    };

    // Each number has eight bytes, and the first one has the subscript 0.
    let first = at.first().and_then(|at| usize::try_from(*at).ok()?.checked_mul(8));
    let mut bytes = before.to_vec();
    let place = first.and_then(|first| bytes.get_mut(first..first + 8)).ok_or_else(out_of_range)?;
    place.copy_from_slice(&number.to_be_bytes());
    Ok(Datum::Bytea(bytes.into()))
}

fn assign(args: &[Datum], context: &EvalContext<'_>) -> SqlResult<Datum> {
    let mut array = target(&args[0], context)?;
    let at = subscripts(&args[2..])?;

    // In an empty array the new element decides the first subscript.
    if array.dimensions.is_empty() {
        let dimension = |&lower_bound| check_bound(ArrayDimension { length: 1, lower_bound });
        array.dimensions = at.iter().map(dimension).collect::<SqlResult<_>>()?;
        array.values = vec![args[1].clone()];
        return Ok(Datum::Array(Arc::new(array)));
    }

    if array.dimensions.len() != at.len() {
        return Err(wrong_dimensions());
    }

    // Only arrays of one dimension can grow.
    if let [at] = at.as_slice() {
        stretch(&mut array, i64::from(*at), i64::from(*at))?;
    }

    let mut place = 0;
    for (dimension, at) in array.dimensions.iter().zip(&at) {
        let within = i64::from(*at) - i64::from(dimension.lower_bound);
        if within < 0 || within >= i64::from(dimension.length) {
            return Err(out_of_range());
        }

        // The values are in one list, row after row.
        place = place * dimension.length as usize + within as usize;
    }

    array.values[place] = args[1].clone();
    Ok(Datum::Array(Arc::new(array)))
}

/// Makes an array of one dimension reach from one place to another; NULLs fill it up.
fn stretch(array: &mut Array, first: i64, last: i64) -> SqlResult<()> {
    let dimension = array.dimensions[0];
    let (lower, upper) = wide_bounds(dimension);
    let (before, behind) = ((lower - first).max(0), (last - upper).max(0));
    if before == 0 && behind == 0 {
        // All places are there already.
        return Ok(());
    }

    let length = i64::from(dimension.length) + before + behind;

    // The size is checked before the new places are allocated.
    check_size(length as usize)?;
    let lower_bound = (lower - before) as i32;
    array.dimensions[0] = check_bound(ArrayDimension { length: length as i32, lower_bound })?;
    array.values.splice(0..0, std::iter::repeat_n(Datum::Null, before as usize));
    array.values.extend(std::iter::repeat_n(Datum::Null, behind as usize));
    Ok(())
}

fn assign_slice(args: &[Datum], context: &EvalContext<'_>) -> SqlResult<Datum> {
    if has_null(&args[2..]) {
        return Err(null_subscript());
    }
    // Nothing comes of NULL in place of new values.
    if matches!(args[1], Datum::Null) {
        return Ok(args[0].clone());
    }

    let (mut array, new) = (target(&args[0], context)?, array_of(&args[1])?);
    let bounds = &args[2..];

    let wanted = wanted_places(&array, bounds)?;
    if !array.dimensions.is_empty() && array.dimensions.len() < bounds.len() / 2 {
        return Err(wrong_dimensions());
    }

    // The size of the slice is checked before its places are allocated.
    let length = |(first, last): &(i64, i64)| (last - first + 1) as usize;
    let size = wanted.iter().map(length).fold(1, usize::saturating_mul);
    check_size(size)?;

    // Values that are too many are ignored.
    if new.values.len() < size {
        return Err(subscript_problem("source array too small"));
    }

    if array.dimensions.is_empty() {
        // An empty array gets the places of the slice, and no others.
        let dimension = |place: &(i64, i64)| {
            let length = length(place) as i32;
            check_bound(ArrayDimension { length, lower_bound: place.0 as i32 })
        };
        array.dimensions = wanted.iter().map(dimension).collect::<SqlResult<_>>()?;
        array.values = vec![Datum::Null; size];
    } else if let [(first, last)] = wanted.as_slice() {
        stretch(&mut array, *first, *last)?;
    }

    let mut values = new.values.iter();
    let dimensions = array.dimensions.clone();
    put_slice(&mut array.values, &dimensions, &wanted, &mut values)?;
    Ok(Datum::Array(Arc::new(array)))
}

/// The first and the last place of the slice in each dimension. `bounds` has two values for each
/// that is written.
fn wanted_places(array: &Array, bounds: &[Datum]) -> SqlResult<Vec<(i64, i64)>> {
    let count = array.dimensions.len().max(bounds.len() / 2);
    let mut wanted = Vec::with_capacity(count);

    for at in 0..count {
        let known = array.dimensions.get(at).copied().map(wide_bounds);
        let bound = |number: usize, known: Option<i64>| match bounds.get(2 * at + number) {
            // A boolean stands for a bound that is not written: `a[:2]`.
            None | Some(Datum::Bool(_)) => known.ok_or_else(missing_bound),
            Some(bound) => int4_of(bound).map(i64::from),
        };
        let pair = (bound(0, known.map(|k| k.0))?, bound(1, known.map(|k| k.1))?);
        if pair.0 > pair.1 {
            return Err(subscript_problem("upper bound cannot be less than lower bound"));
        }
        wanted.push(pair);
    }
    Ok(wanted)
}

fn missing_bound() -> SqlError {
    subscript_problem("array slice subscript must provide both boundaries").with_detail(
        "When assigning to a slice of an empty array value, slice boundaries must be fully \
         specified.",
    )
}

/// Writes the wanted places of the first dimension, and within each those of the others.
fn put_slice(
    values: &mut [Datum],
    dimensions: &[ArrayDimension],
    wanted: &[(i64, i64)],
    new: &mut std::slice::Iter<'_, Datum>,
) -> SqlResult<()> {
    let ([dimension, inner @ ..], [(first, last), rest @ ..]) = (dimensions, wanted) else {
        // No dimension is left: these are the values themselves.
        values.iter_mut().zip(new).for_each(|(value, new)| *value = new.clone());
        return Ok(());
    };
    let (lower, upper) = wide_bounds(*dimension);

    if *first < lower || *last > upper {
        return Err(out_of_range());
    }

    // Each place of this dimension has all values of the inner ones.
    let size: usize = inner.iter().map(|dimension| dimension.length as usize).product();
    let (skip, take) = ((first - lower) as usize, (last - first + 1) as usize);
    for place in values.chunks_mut(size.max(1)).skip(skip).take(take) {
        put_slice(place, inner, rest, new)?;
    }
    Ok(())
}
