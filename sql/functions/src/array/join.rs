//! Arrays that are put together: `array_append`, `array_cat`, `||`.

use super::{Args, Context, EA, element_oid, optional_array, result};
use crate::errors::subscript_problem;
use crate::{Function, Operator};
use types::array::{check_bound, check_size};
use types::oid::*;
use types::{Array, ArrayDimension, Datum, SqlError, SqlResult, sqlstate};

/// An array with one element more at an end.
fn extend(
    array: Option<&Array>,
    value: &Datum,
    front: bool,
    context: Context<'_, '_>,
) -> SqlResult<Datum> {
    let element = element_oid(array, context, value);

    // A new array has subscripts from 1.
    let Some(array) = array.filter(|array| !array.values.is_empty()) else {
        return result(Array::one_dimensional(element, vec![value.clone()]));
    };
    if array.dimensions.len() != 1 {
        return Err(SqlError::new(
            sqlstate::DATA_EXCEPTION,
            "argument must be empty or one-dimensional array",
        ));
    }

    let mut values = array.values.clone();
    values.insert(if front { 0 } else { values.len() }, value.clone());
    // The first subscript stays, even if the element was put in front.
    let ArrayDimension { length, lower_bound } = array.dimensions[0];
    let dimensions = vec![check_bound(ArrayDimension { length: length + 1, lower_bound })?];
    result(Array { element_oid: element, dimensions, values })
}

fn array_append(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    extend(optional_array(&args[0])?, &args[1], false, context)
}

fn array_prepend(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    extend(optional_array(&args[1])?, &args[0], true, context)
}

/// `array || array`: of equal depth, or one a row of the other.
fn array_cat(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let (Some(a), Some(b)) = (optional_array(&args[0])?, optional_array(&args[1])?) else {
        // NULL adds nothing either.
        let present = args.iter().find(|arg| !matches!(arg, Datum::Null));
        return Ok(present.cloned().unwrap_or(Datum::Null));
    };

    // An empty array adds nothing, however many dimensions the other one has.
    if a.values.is_empty() {
        return Ok(args[1].clone());
    }
    if b.values.is_empty() {
        return Ok(args[0].clone());
    }

    let dimensions = joined_dimensions(a, b)?;

    // Arrays that are joined with themselves soon have no place in memory.
    check_size(a.values.len() + b.values.len())?;
    let values = a.values.iter().chain(&b.values).cloned().collect();
    result(Array { element_oid: a.element_oid, dimensions, values })
}

fn joined_dimensions(a: &Array, b: &Array) -> SqlResult<Vec<ArrayDimension>> {
    let (a_depth, b_depth) = (a.dimensions.len(), b.dimensions.len());

    if a_depth == b_depth {
        // Only rows of the same form can stand one below the other.
        if a.dimensions[1..] != b.dimensions[1..] {
            return Err(incompatible(
                "Arrays with differing element dimensions are not compatible for concatenation.",
            ));
        }
        with_more_rows(a, b.dimensions[0].length)
    } else if a_depth == b_depth + 1 || b_depth == a_depth + 1 {
        // The array with fewer dimensions becomes one more row of the other one.
        let (outer, inner) = if a_depth > b_depth { (a, b) } else { (b, a) };
        if outer.dimensions[1..] != inner.dimensions[..] {
            return Err(incompatible(
                "Arrays with differing dimensions are not compatible for concatenation.",
            ));
        }
        with_more_rows(outer, 1)
    } else {
        Err(incompatible(&format!(
            "Arrays of {a_depth} and {b_depth} dimensions are not compatible for concatenation."
        )))
    }
}

/// The dimensions of an array whose first dimension grows by so many places.
fn with_more_rows(array: &Array, rows: i32) -> SqlResult<Vec<ArrayDimension>> {
    let mut dimensions = array.dimensions.clone();
    dimensions[0].length += rows;
    check_bound(dimensions[0])?;
    Ok(dimensions)
}

fn incompatible(detail: &str) -> SqlError {
    subscript_problem("cannot concatenate incompatible arrays").with_detail(detail)
}

pub(crate) const FUNCTIONS: &[Function] = &[
    Function::new("array_append", EA, ANYCOMPATIBLEARRAY, array_append).null_aware(),
    Function::new(
        "array_prepend",
        &[ANYCOMPATIBLE, ANYCOMPATIBLEARRAY],
        ANYCOMPATIBLEARRAY,
        array_prepend,
    )
    .null_aware(),
    Function::new(
        "array_cat",
        &[ANYCOMPATIBLEARRAY, ANYCOMPATIBLEARRAY],
        ANYCOMPATIBLEARRAY,
        array_cat,
    )
    .null_aware(),
];

pub(crate) const OPERATORS: &[Operator] = &[
    Operator::new("||", ANYCOMPATIBLEARRAY, ANYCOMPATIBLE, ANYCOMPATIBLEARRAY, array_append)
        .null_aware(),
    Operator::new("||", ANYCOMPATIBLE, ANYCOMPATIBLEARRAY, ANYCOMPATIBLEARRAY, array_prepend)
        .null_aware(),
    Operator::new("||", ANYCOMPATIBLEARRAY, ANYCOMPATIBLEARRAY, ANYCOMPATIBLEARRAY, array_cat)
        .null_aware(),
];
