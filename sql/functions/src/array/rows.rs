//! Arrays as rows: `unnest` and its kin.

use super::{Args, Context, dimension, upper_bound};
use crate::native::{array_of, int4_of};
use crate::set_rows::{no_rows, one_column};
use crate::{Function, SetRows};
use std::sync::Arc;
use types::oid::*;
use types::{Array, Datum, SqlError, SqlResult};

fn unnest(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<SetRows> {
    let Datum::Array(array) = &args[0] else {
        return Err(SqlError::internal("unnest of no array"));
    };
    let array = array.clone();
    one_column((0..array.values.len()).map(move |at| array.values[at].clone()))
}

/// `information_schema._pg_expandarray(numbers)`: each element with its place, from 1.
fn expand_array(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<SetRows> {
    let values = array_of(&args[0])?.values.clone();
    Ok(Box::new(values.into_iter().zip(1..).map(|(value, n)| Ok(vec![value, Datum::Int4(n)]))))
}

/// `unnest(array, array, …)` in FROM: one column for each array, the shorter ones end in NULLs.
pub static UNNEST_SEVERAL: Function =
    Function::set("unnest", &[ANYARRAY], RECORD, unnest_several).variadic().null_aware();

fn unnest_several(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<SetRows> {
    let arrays: Vec<Option<Arc<Array>>> = args
        .iter()
        .map(|arg| match arg {
            Datum::Array(array) => Some(array.clone()),
            // NULL in place of an array has no elements.
            _ => None,
        })
        .collect();

    let longest = arrays.iter().flatten().map(|array| array.values.len()).max().unwrap_or(0);

    // Shorter arrays are filled up with NULLs, as in FROM with several functions.
    let value = |array: &Option<Arc<Array>>, at: usize| {
        array.as_ref().and_then(|array| array.values.get(at).cloned()).unwrap_or(Datum::Null)
    };
    let row = move |at| Ok(arrays.iter().map(|array| value(array, at)).collect());
    Ok(Box::new((0..longest).map(row)))
}

/// `generate_subscripts(array, dimension [, reverse])`.
fn generate_subscripts(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<SetRows> {
    let Some(found) = dimension(array_of(&args[0])?, int4_of(&args[1])?) else {
        // An array without this dimension gives no rows, not an error.
        return no_rows();
    };

    let backward = matches!(args.get(2), Some(Datum::Bool(true)));
    let subscripts = (found.lower_bound..=upper_bound(found)).map(Datum::Int4);
    if backward { one_column(subscripts.rev()) } else { one_column(subscripts) }
}

pub(crate) const FUNCTIONS: &[Function] = &[
    Function::set("unnest", &[ANYARRAY], ANYELEMENT, unnest),
    Function::set("_pg_expandarray", &[INT2VECTOR], RECORD, expand_array)
        .columns(&[("x", INT2), ("n", INT4)]),
    Function::set("_pg_expandarray", &[INT2_ARRAY], RECORD, expand_array)
        .columns(&[("x", INT2), ("n", INT4)]),
    Function::set("_pg_expandarray", &[OID_ARRAY], RECORD, expand_array)
        .columns(&[("x", OID), ("n", INT4)]),
    Function::set("generate_subscripts", &[ANYARRAY, INT4], INT4, generate_subscripts),
    Function::set("generate_subscripts", &[ANYARRAY, INT4, BOOL], INT4, generate_subscripts),
];
