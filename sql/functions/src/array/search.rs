//! Finds, removes and replaces elements; `@>`, `<@` and `&&`.

use super::{Args, Context, EA, optional_array, result};
use crate::collation::rules_of_call;
use crate::errors::null_not_allowed;
use crate::native::{array_of, int4_of};
use crate::{Function, Operator};
use types::oid::*;
use types::{Array, Datum, SqlError, SqlResult, compare};

/// The equality of an array's elements, for which two NULLs are the same.
fn equality(array: &Array, context: Context<'_, '_>) -> impl Fn(&Datum, &Datum) -> bool + use<> {
    let ty = rules_of_call(context).map_or(array.element_oid, |rules| rules.oid());
    let is_folded = compare::is_folded(ty);
    move |a, b| if is_folded { compare::eq_as(ty, a, b) } else { compare::eq(a, b) }
}

fn one_dimensional<'a>(array: &'a Array, what: &str) -> SqlResult<&'a Array> {
    if array.dimensions.len() > 1 {
        return Err(SqlError::not_supported(what.to_owned()));
    }
    Ok(array)
}

fn first_subscript(array: &Array) -> i32 {
    // An empty array has no dimension that could tell it.
    array.dimensions.first().map_or(1, |dimension| dimension.lower_bound)
}

const NO_SEARCH: &str = "searching for elements in multidimensional arrays is not supported";

/// `array_position(array, element [, start])`.
pub(crate) fn array_position(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let Some(array) = optional_array(&args[0])? else { return Ok(Datum::Null) };
    let same = equality(array, context);
    let array = one_dimensional(array, NO_SEARCH)?;

    // Places are subscripts, and these need not begin at 1.
    let Some(lower) = array.dimensions.first().map(|d| d.lower_bound) else {
        return Ok(Datum::Null);
    };
    let start = match args.get(2) {
        None => lower,
        Some(Datum::Null) => {
            return Err(null_not_allowed("initial position must not be null"));
        }
        Some(start) => int4_of(start)?,
    };

    // With a start `array_position('{1,2,1}', 1, 2)` finds the last element.
    let places = array.values.iter().zip(lower..);
    let found = places.filter(|(_, place)| *place >= start).find(|(v, _)| same(v, &args[1]));
    Ok(found.map_or(Datum::Null, |(_, place)| Datum::Int4(place)))
}

pub(crate) fn array_positions(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let Some(array) = optional_array(&args[0])? else { return Ok(Datum::Null) };
    let same = equality(array, context);
    let array = one_dimensional(array, NO_SEARCH)?;
    let lower = first_subscript(array);

    let places = array.values.iter().zip(lower..);
    let found = places.filter(|(v, _)| same(v, &args[1])).map(|(_, place)| Datum::Int4(place));
    result(Array::one_dimensional(INT4, found.collect()))
}

pub(crate) fn array_remove(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let Some(array) = optional_array(&args[0])? else { return Ok(Datum::Null) };
    let same = equality(array, context);
    let array =
        one_dimensional(array, "removing elements from multidimensional arrays is not supported")?;
    let kept: Vec<Datum> = array.values.iter().filter(|v| !same(v, &args[1])).cloned().collect();

    // The first subscript stays, whatever was removed.
    let lower_bound = first_subscript(array);
    let mut changed = Array::one_dimensional(array.element_oid, kept);
    changed.dimensions.iter_mut().for_each(|d| d.lower_bound = lower_bound);
    result(changed)
}

pub(crate) fn array_replace(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let Some(array) = optional_array(&args[0])? else { return Ok(Datum::Null) };
    let same = equality(array, context);
    let replaced = array
        .values
        .iter()
        .map(|value| if same(value, &args[1]) { args[2].clone() } else { value.clone() });
    result(array.with_values(replaced.collect()))
}

/// Whether every element of the second is among the first's; NULLs never are.
fn includes(outer: &Array, inner: &Array, context: Context<'_, '_>) -> bool {
    inner.values.iter().all(|wanted| has_element(outer, wanted, context))
}

fn has_element(array: &Array, wanted: &Datum, context: Context<'_, '_>) -> bool {
    let same = equality(array, context);
    // `same` takes two NULLs for equal, but the operators never find a NULL.
    !matches!(wanted, Datum::Null) && array.values.iter().any(|value| same(value, wanted))
}

pub(crate) fn contains(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(Datum::Bool(includes(array_of(&args[0])?, array_of(&args[1])?, context)))
}

pub(crate) fn contained(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(Datum::Bool(includes(array_of(&args[1])?, array_of(&args[0])?, context)))
}

pub(crate) fn overlap(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let (a, b) = (array_of(&args[0])?, array_of(&args[1])?);
    Ok(Datum::Bool(a.values.iter().any(|value| has_element(b, value, context))))
}

pub(crate) const FUNCTIONS: &[Function] = &[
    Function::new("array_position", EA, INT4, array_position).null_aware(),
    Function::new(
        "array_position",
        &[ANYCOMPATIBLEARRAY, ANYCOMPATIBLE, INT4],
        INT4,
        array_position,
    )
    .null_aware(),
    Function::new("array_positions", EA, INT4_ARRAY, array_positions).null_aware(),
    Function::new("array_remove", EA, ANYCOMPATIBLEARRAY, array_remove).null_aware(),
    Function::new(
        "array_replace",
        &[ANYCOMPATIBLEARRAY, ANYCOMPATIBLE, ANYCOMPATIBLE],
        ANYCOMPATIBLEARRAY,
        array_replace,
    )
    .null_aware(),
];

pub(crate) const OPERATORS: &[Operator] = &[
    Operator::test("@>", ANYARRAY, ANYARRAY, contains),
    Operator::test("<@", ANYARRAY, ANYARRAY, contained),
    Operator::test("&&", ANYARRAY, ANYARRAY, overlap),
];
