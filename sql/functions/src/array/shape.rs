//! The form of an array: its dimensions, its bounds, how many values it has.

use super::{Args, Context, dimension, upper_bound};
use crate::Function;
use crate::native::{array_of, int4_of, text as text_result};
use types::oid::*;
use types::{ArrayDimension, Datum, SqlResult};

fn array_length(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let found = dimension(array_of(&args[0])?, int4_of(&args[1])?);
    Ok(found.map_or(Datum::Null, |found| Datum::Int4(found.length)))
}

fn array_lower(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let found = dimension(array_of(&args[0])?, int4_of(&args[1])?);
    Ok(found.map_or(Datum::Null, |found| Datum::Int4(found.lower_bound)))
}

fn array_upper(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let found = dimension(array_of(&args[0])?, int4_of(&args[1])?);
    Ok(found.map_or(Datum::Null, |found| Datum::Int4(upper_bound(found))))
}

fn array_ndims(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let count = array_of(&args[0])?.dimensions.len();
    Ok(if count == 0 { Datum::Null } else { Datum::Int4(count as i32) })
}

fn array_dims(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let array = array_of(&args[0])?;
    if array.dimensions.is_empty() {
        // An empty array has no dimensions to show.
        return Ok(Datum::Null);
    }

    text_result(array.dimensions.iter().copied().map(bounds_text).collect::<String>())
}

/// `[1:3]`.
fn bounds_text(dimension: ArrayDimension) -> String {
    format!("[{}:{}]", dimension.lower_bound, upper_bound(dimension))
}

fn cardinality(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(Datum::Int4(array_of(&args[0])?.values.len() as i32))
}

pub(crate) const FUNCTIONS: &[Function] = &[
    Function::new("array_length", &[ANYARRAY, INT4], INT4, array_length),
    Function::new("array_lower", &[ANYARRAY, INT4], INT4, array_lower),
    Function::new("array_upper", &[ANYARRAY, INT4], INT4, array_upper),
    Function::new("array_ndims", &[ANYARRAY], INT4, array_ndims),
    Function::new("array_dims", &[ANYARRAY], TEXT, array_dims),
    Function::new("cardinality", &[ANYARRAY], INT4, cardinality),
];
