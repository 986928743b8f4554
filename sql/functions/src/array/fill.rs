//! Makes arrays of a given size: `array_fill` and `trim_array`.

use super::{Args, Context, element_oid, empty_result, result};
use crate::Function;
use crate::errors::{null_not_allowed, wrong_dimensions};
use crate::long_work::make_result;
use crate::native::{array_of, has_null, int4_of};
use types::array::{check_bound, check_size};
use types::oid::*;
use types::{Array, ArrayDimension, Datum, SqlError, SqlResult, sqlstate};

/// `array_fill(value, lengths [, lower bounds])`.
fn array_fill(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    if args[1..].iter().any(|arg| matches!(arg, Datum::Null)) {
        return Err(null_not_allowed("dimension array or low bound array cannot be null"));
    }
    let lengths = plain_numbers(&args[1])?;

    // Without lower bounds all subscripts begin at 1.
    let bounds = match args.get(2) {
        Some(bounds) => plain_numbers(bounds)?,
        None => vec![1; lengths.len()],
    };

    // Each dimension has its own first subscript.
    if bounds.len() != lengths.len() {
        return Err(wrong_dimensions()
            .with_detail("Low bound array has different size than dimensions array."));
    }

    if lengths.len() > types::array::DIMENSIONS_MAX {
        return Err(types::array::too_many_dimensions(lengths.len()));
    }

    let count = count_of_values(&lengths)?;
    let element = element_oid(None, context, &args[0]);

    // An empty array has no dimensions, whatever the lengths are.
    if count == 0 || lengths.is_empty() {
        return empty_result(element);
    }

    let dimensions = lengths
        .into_iter()
        .zip(bounds)
        .map(|(length, lower_bound)| check_bound(ArrayDimension { length, lower_bound }))
        .collect::<SqlResult<_>>()?;
    let value = args[0].clone();
    make_result(context.env, count * size_of::<Datum>(), move || {
        result(Array { element_oid: element, dimensions, values: vec![value; count] })
    })
}

/// The lengths or the lower bounds that `array_fill` gets.
fn plain_numbers(datum: &Datum) -> SqlResult<Vec<i32>> {
    let array = array_of(datum)?;

    // The lengths are a plain list: `'{2,3}'`.
    if array.dimensions.len() > 1 {
        return Err(wrong_dimensions().with_detail("Dimension array must be one dimensional."));
    }
    if has_null(&array.values) {
        return Err(null_not_allowed("dimension values cannot be null"));
    }
    array.values.iter().map(int4_of).collect::<SqlResult<Vec<i32>>>()
}

/// How many values an array of these lengths has.
fn count_of_values(lengths: &[i32]) -> SqlResult<usize> {
    // The size is checked before anything is allocated. A negative length counts as a too large one.
    let count = lengths
        .iter()
        .try_fold(1i32, |count, &length| count.checked_mul(length).filter(|_| length >= 0));
    let count = count.map_or(usize::MAX, |count| count as usize);
    check_size(count)?;
    Ok(count)
}

/// `trim_array(array, n)`.
fn trim_array(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let (array, count) = (array_of(&args[0])?, int4_of(&args[1])?);
    let length = array.dimensions.first().map_or(0, |d| d.length);
    if !(0..=length).contains(&count) {
        return Err(SqlError::new(
            sqlstate::ARRAY_ELEMENT_ERROR,
            format!("number of elements to trim must be between 0 and {length}"),
        ));
    }

    let kept = length - count;

    // An empty array has no dimensions, so it is made anew.
    if kept == 0 {
        return empty_result(array.element_oid);
    }

    // Only the first dimension becomes shorter. Each of its places has a whole row of the others.
    let row = array.values.len() / length as usize;
    let mut dimensions = array.dimensions.clone();
    dimensions[0].length = kept;
    // PostgreSQL returns a slice, and the subscripts of slices begin with 1.
    dimensions.iter_mut().for_each(|dimension| dimension.lower_bound = 1);
    let values = array.values[..row * kept as usize].to_vec();
    result(Array { element_oid: array.element_oid, dimensions, values })
}

pub(crate) const FUNCTIONS: &[Function] = &[
    Function::new("array_fill", &[ANYELEMENT, INT4_ARRAY], ANYARRAY, array_fill).null_aware(),
    Function::new("array_fill", &[ANYELEMENT, INT4_ARRAY, INT4_ARRAY], ANYARRAY, array_fill)
        .null_aware(),
    Function::new("trim_array", &[ANYARRAY, INT4], ANYARRAY, trim_array),
];
