//! Sorts, reverses, shuffles and samples the first dimension of an array.

use super::{Args, Context, empty_result, result};
use crate::Function;
use crate::collation::rules_of_call;
use crate::errors::invalid_parameter;
use crate::native::{Native, array_of, int4_of};
use crate::random::up_to;
use std::cmp::Ordering;
use types::oid::*;
use types::{Array, ArrayDimension, Datum, SqlResult, compare};

/// The elements, or the sub-arrays if there are more dimensions.
fn items(array: &Array) -> Vec<&[Datum]> {
    let length = array.dimensions.first().map_or(1, |first| first.length.max(1)) as usize;
    array.values.chunks((array.values.len() / length).max(1)).collect()
}

/// `array_sort(array [, descending [, nulls_first]])`.
pub(crate) fn sort(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let array = array_of(&args[0])?;
    let is_descending = args.get(1).map_or(Ok(false), bool::get)?;
    let nulls_first = args.get(2).map_or(Ok(is_descending), bool::get)?;
    let ty = rules_of_call(context).map_or(array.element_oid, |rules| rules.oid());

    // A sub-array is never NULL.
    let is_last = |item: &[Datum]| {
        (array.dimensions.len() == 1 && matches!(item, [Datum::Null])) != nulls_first
    };
    let mut items = items(array);
    items.sort_by(|a, b| {
        let mut orders = a.iter().zip(*b).map(|(a, b)| compare::cmp_as(ty, a, b));
        let order = orders.find(|order| order.is_ne()).unwrap_or(Ordering::Equal);
        is_last(a).cmp(&is_last(b)).then(if is_descending { order.reverse() } else { order })
    });
    result(array.with_values(items.concat()))
}

fn reverse(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let array = array_of(&args[0])?;
    result(array.with_values(items(array).into_iter().rev().flatten().cloned().collect()))
}

/// `array_shuffle(array)` and `array_sample(array, count)`: the first steps of a Fisher-Yates shuffle.
fn shuffle(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let array = array_of(&args[0])?;
    let mut items = items(array);
    let (all, wanted) = (items.len(), args.get(1).map(int4_of).transpose()?);
    let count = wanted.map_or(Ok(all), usize::try_from).ok().filter(|count| *count <= all);
    let count = count
        .ok_or_else(|| invalid_parameter(format!("sample size must be between 0 and {all}")))?;
    if count == 0 {
        return empty_result(array.element_oid);
    }

    for at in 0..count {
        items.swap(at, at + up_to((all - 1 - at) as u64, context.env) as usize);
    }
    let mut drawn = array.with_values(items[..count].concat());
    if let Some(length) = wanted {
        drawn.dimensions[0] = ArrayDimension { length, lower_bound: 1 };
    }
    result(drawn)
}

pub(crate) const FUNCTIONS: &[Function] = &[
    Function::new("array_sort", &[ANYARRAY], ANYARRAY, sort),
    Function::new("array_sort", &[ANYARRAY, BOOL], ANYARRAY, sort),
    Function::new("array_sort", &[ANYARRAY, BOOL, BOOL], ANYARRAY, sort),
    Function::new("array_reverse", &[ANYARRAY], ANYARRAY, reverse),
    Function::new("array_shuffle", &[ANYARRAY], ANYARRAY, shuffle).volatile(),
    Function::new("array_sample", &[ANYARRAY, INT4], ANYARRAY, shuffle).volatile(),
];
