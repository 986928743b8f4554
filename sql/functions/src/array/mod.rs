//! Functions and operators of arrays.

pub(super) mod fill;
pub(super) mod join;
pub(super) mod order;
pub(super) mod rows;
pub(super) mod search;
pub(super) mod shape;
mod slice;
pub(super) mod text;

pub use rows::UNNEST_SEVERAL;
pub use slice::{ARRAY_SLICE, NAME_ELEMENT};

use super::EvalContext;
use super::native::array_of;
use std::sync::Arc;
use types::array::check_size;
use types::oid::*;
use types::{Array, ArrayDimension, Datum, SqlResult, compare};

type Args<'a> = &'a [Datum];
type Context<'a, 'b> = &'a EvalContext<'b>;

fn result(array: Array) -> SqlResult<Datum> {
    check_size(array.values.len())?;
    Ok(Datum::Array(Arc::new(array)))
}

fn empty_result(element_oid: Oid) -> SqlResult<Datum> {
    result(Array::one_dimensional(element_oid, Vec::new()))
}

fn upper_bound(dimension: ArrayDimension) -> i32 {
    dimension.lower_bound + dimension.length - 1
}

/// The first and the last subscript of a dimension, in 64 bits.
pub(super) fn wide_bounds(dimension: ArrayDimension) -> (i64, i64) {
    // The distance between two subscripts may not fit 32 bits.
    let first = i64::from(dimension.lower_bound);
    (first, first + i64::from(dimension.length) - 1)
}

/// The dimension with a number from 1.
fn dimension(array: &Array, number: i32) -> Option<ArrayDimension> {
    usize::try_from(i64::from(number) - 1).ok().and_then(|at| array.dimensions.get(at)).copied()
}

/// The element type of a call: of the array, of its declared type, or of the element itself.
fn element_oid(array: Option<&Array>, context: Context<'_, '_>, value: &Datum) -> Oid {
    array
        .map(|array| array.element_oid)
        .or_else(|| types::element_of(context.return_type.oid))
        .unwrap_or_else(|| compare::natural_oid(value))
}

fn optional_array(datum: &Datum) -> SqlResult<Option<&Array>> {
    if matches!(datum, Datum::Null) { Ok(None) } else { array_of(datum).map(Some) }
}

const EA: &[Oid] = &[ANYCOMPATIBLEARRAY, ANYCOMPATIBLE];
