//! Casts that make a wider number of an integer.

use functions::vector::{Decimals, Typed, Vector};
use types::{SqlType, oid};

/// Converts a column; `None` when there is no loop for the types.
pub(in crate::eval) fn cast(column: &Vector, to: SqlType) -> Option<Vector> {
    // `numeric(5, 2)` rounds and checks the range of its values, which these loops do not.
    let is_plain = to.typmod < 0;
    Some(match (column, to.oid) {
        (Vector::Int4(v), oid::INT8) => Vector::Int8(widened(v, i64::from)),
        (Vector::Int4(v), oid::FLOAT8) => Vector::Float8(widened(v, f64::from)),
        (Vector::Int4(v), oid::NUMERIC) if is_plain => {
            Vector::Decimal(Decimals { values: widened(v, i64::from), scale: 0 })
        }
        (Vector::Int8(v), oid::NUMERIC) if is_plain => {
            Vector::Decimal(Decimals { values: v.clone(), scale: 0 })
        }
        _ => return None,
    })
}

pub(super) fn widened<T>(column: &Typed<i32>, widen: impl Fn(i32) -> T) -> Typed<T> {
    let values = column.values.iter().map(|value| widen(*value)).collect();
    Typed { values, nulls: column.nulls.clone() }
}
