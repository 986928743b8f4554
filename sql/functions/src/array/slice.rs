//! Parts of arrays and of names: `array[2:3]`, `name[0]`.

use super::{Args, Context, empty_result, result, wide_bounds};
use crate::Function;
use crate::native::{array_of, int4_of, text_of};
use types::oid::*;
use types::{Array, ArrayDimension, Datum, SqlResult};

/// `name[at]`: a name is an array of 64 characters, from 0 on.
pub static NAME_ELEMENT: Function =
    Function::new("name_element", &[NAME, INT4], CHAR, name_element);

fn name_element(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    const LENGTH: usize = 64;
    let at = usize::try_from(int4_of(&args[1])?).ok().filter(|at| *at < LENGTH);
    let byte =
        |at: usize| text_of(&args[0]).map(|name| name.as_bytes().get(at).copied().unwrap_or(0));
    at.map_or(Ok(Datum::Null), |at| byte(at).map(Datum::Char))
}

/// `array[from:to]`: lower and upper bound for each dimension. What reaches beyond the array is cut
/// off; the result's subscripts begin at 1.
pub static ARRAY_SLICE: Function =
    Function::new("array_slice", &[ANYARRAY, INT4], ANYARRAY, slice).variadic();

fn slice(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let array = array_of(&args[0])?;
    let bounds = args[1..].iter().map(int4_of).collect::<SqlResult<Vec<i32>>>()?;

    // More subscripts than dimensions are no error: they find nothing.
    if bounds.len() / 2 > array.dimensions.len() {
        return empty_result(array.element_oid);
    }

    // For each dimension the first place that is wanted and how many; dimensions without bounds
    // are wanted as a whole.
    let mut wanted = Vec::with_capacity(array.dimensions.len());
    for (at, dimension) in array.dimensions.iter().enumerate() {
        let (first, last) = wide_bounds(*dimension);
        let (lower, upper) = match bounds.get(2 * at..2 * at + 2) {
            Some(pair) => (i64::from(pair[0]).max(first), i64::from(pair[1]).min(last)),
            None => (first, last),
        };
        if lower > upper {
            return empty_result(array.element_oid);
        }
        wanted.push(((lower - first) as usize, (upper - lower + 1) as usize));
    }

    let mut values = Vec::with_capacity(wanted.iter().map(|(_, count)| count).product());
    let lengths: Vec<usize> = array.dimensions.iter().map(|d| d.length as usize).collect();
    copy_slice(&array.values, &lengths, &wanted, &mut values);

    // The subscripts of a slice begin at 1 again.
    let dimensions = wanted
        .iter()
        .map(|(_, count)| ArrayDimension { length: *count as i32, lower_bound: 1 })
        .collect();
    result(Array { element_oid: array.element_oid, dimensions, values })
}

/// Copies the wanted places of the first dimension, and within each those of the others.
fn copy_slice(
    values: &[Datum],
    lengths: &[usize],
    wanted: &[(usize, usize)],
    out: &mut Vec<Datum>,
) {
    let ([_, inner @ ..], [(start, count), rest @ ..]) = (lengths, wanted) else {
        // No dimension is left: these are the values themselves.
        return out.extend_from_slice(values);
    };
    // Each place of this dimension has all values of the inner ones.
    let size: usize = inner.iter().product();
    for place in values.chunks(size.max(1)).skip(*start).take(*count) {
        copy_slice(place, inner, rest, out);
    }
}
