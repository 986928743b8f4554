//! Arrays over one row: ARRAY[…] and subscripts.
//!
//! `#[inline]` lets the compiler put these functions into `eval_row`, which runs for every row.

use super::row::{Result, eval_row, values};
use super::{Env, Row};
use crate::exec::values::flat_array;
use crate::plan::expr::Expr;
use std::sync::Arc;
use types::{Array, ArrayDimension, Datum, Oid, SqlError, SqlType, sqlstate};

#[inline]
pub(super) fn array<R: Row + ?Sized>(
    elements: &[Expr],
    nested: bool,
    ty: SqlType,
    row: &R,
    env: &Env<'_>,
) -> Result<Datum> {
    let element_oid = types::element_of(ty.oid).unwrap_or(ty.oid);
    let values = values(elements, row, env)?;
    if !nested {
        return Ok(flat_array(element_oid, values));
    }

    array_of_arrays(element_oid, &values)
}

fn array_of_arrays(element_oid: Oid, values: &[Datum]) -> Result<Datum> {
    // `ARRAY[ARRAY[1, 2], ARRAY[3, 4]]`: all inner arrays must have the same shape.
    let mut inner: Option<Vec<ArrayDimension>> = None;
    let mut flat = Vec::new();
    let outer = values.len() as i32;
    for value in values {
        // NULL counts as an empty array.
        let (shape, values) = match value {
            Datum::Array(part) => (&part.dimensions[..], &part.values[..]),
            Datum::Null => (&[][..], &[][..]),
            _ => return Err(ragged()),
        };
        match &inner {
            Some(first) if *first != shape => return Err(ragged()),
            Some(_) => {}
            None => inner = Some(shape.to_vec()),
        }
        flat.extend(values.iter().cloned());
    }

    // An array of empty arrays is `{}`, without dimensions.
    if flat.is_empty() {
        return Ok(flat_array(element_oid, flat));
    }
    let mut dimensions = vec![ArrayDimension { length: outer, lower_bound: 1 }];
    dimensions.extend(inner.unwrap_or_default());
    Ok(Datum::Array(Arc::new(Array { element_oid, dimensions, values: flat })))
}

fn ragged() -> SqlError {
    SqlError::new(
        sqlstate::ARRAY_SUBSCRIPT_ERROR,
        "multidimensional arrays must have array expressions with matching dimensions",
    )
}

/// `array[i][j]`.
#[inline]
pub(super) fn element<R: Row + ?Sized>(
    array: &Expr,
    indexes: &[Expr],
    ty: Oid,
    row: &R,
    env: &Env<'_>,
) -> Result<Datum> {
    let array = eval_row(array, row, env)?;
    let mut at = Vec::with_capacity(indexes.len());
    for index in indexes {
        match eval_row(index, row, env)? {
            Datum::Int4(i) => at.push(i),
            // `a[NULL]` is NULL.
            _ => return Ok(Datum::Null),
        }
    }
    Ok(subscript(&array, &at, ty))
}

/// An element by subscripts; NULL when there are too few or they are out of bounds.
fn subscript(value: &Datum, indexes: &[i32], element: Oid) -> Datum {
    let array = match (value, indexes) {
        (Datum::Array(array), _) => array,
        // `(point '(1,2)')[0]` is 1.
        (Datum::Bytea(shape), [at]) => {
            return types::geometry::element(shape, element, *at).unwrap_or(Datum::Null);
        }
        _ => return Datum::Null,
    };

    // `matrix[1]` names no element of a matrix.
    if array.dimensions.len() != indexes.len() {
        return Datum::Null;
    }

    // The elements are stored row by row.
    let mut at = 0usize;
    for (dimension, &index) in array.dimensions.iter().zip(indexes) {
        let offset = i64::from(index) - i64::from(dimension.lower_bound);
        if offset < 0 || offset >= i64::from(dimension.length) {
            return Datum::Null;
        }
        at = at * dimension.length as usize + offset as usize;
    }
    array.values.get(at).cloned().unwrap_or(Datum::Null)
}
