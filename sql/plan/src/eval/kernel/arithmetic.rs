//! Sums, differences and products.

use super::operand::{Decimal, Operand, same_scale};
use functions::Operator;
use functions::vector::{Decimals, Typed, Vector};
use types::{Oid, SqlError, SqlResult, oid};

/// Computes with integers; `None` when there is no loop for the operator.
pub(super) fn integers(
    op: &Operator,
    a: &Operand<'_, i64>,
    b: &Operand<'_, i64>,
    rows: usize,
) -> SqlResult<Option<Vector>> {
    let apply: fn(i64, i64) -> Option<i64> = match op.symbol {
        "+" => i64::checked_add,
        "-" => i64::checked_sub,
        "*" => i64::checked_mul,
        // All other operators are computed row by row.
        _ => return Ok(None),
    };

    // Without NULLs a simpler loop does.
    if let Some(values) = without_nulls(op.symbol, a, b) {
        let name = if op.returns == oid::INT4 { "integer" } else { "bigint" };
        let values = values.map_err(|TooLarge| SqlError::out_of_range(name))?;
        return Ok(match op.returns {
            oid::INT8 => Some(Vector::Int8(Typed::dense(values))),
            oid::INT4 => {
                let narrow: Result<_, _> = values.into_iter().map(i32::try_from).collect();
                let narrow = narrow.map_err(|_| SqlError::out_of_range(name))?;
                Some(Vector::Int4(Typed::dense(narrow)))
            }
            _ => None,
        });
    }

    with_nulls(apply, op.returns, a, b, rows)
}

/// Computes row by row, where operands may be NULL.
fn with_nulls(
    apply: fn(i64, i64) -> Option<i64>,
    returns: Oid,
    a: &Operand<'_, i64>,
    b: &Operand<'_, i64>,
    rows: usize,
) -> SqlResult<Option<Vector>> {
    // A NULL on either side gives NULL.
    let pair = |row| a.get(row).zip(b.get(row));
    match returns {
        oid::INT4 => {
            let mut out = Typed::with_capacity(rows);
            for row in 0..rows {
                let value = pair(row).map(|(a, b)| {
                    // The result has 64 bits, so one that is out of range for 32 is noticed here.
                    let narrow = apply(a, b).and_then(|value| i32::try_from(value).ok());
                    narrow.ok_or_else(|| SqlError::out_of_range("integer"))
                });
                out.push(value.transpose()?);
            }
            Ok(Some(Vector::Int4(out)))
        }
        oid::INT8 => {
            let mut out = Typed::with_capacity(rows);
            for row in 0..rows {
                let value = pair(row)
                    .map(|(a, b)| apply(a, b).ok_or_else(|| SqlError::out_of_range("bigint")));
                out.push(value.transpose()?);
            }
            Ok(Some(Vector::Int8(out)))
        }
        _ => Ok(None),
    }
}

/// A result does not fit 64 bits.
struct TooLarge;

/// Computes with operands that have no NULLs; `None` if one has some.
fn without_nulls(
    symbol: &str,
    a: &Operand<'_, i64>,
    b: &Operand<'_, i64>,
) -> Option<Result<Vec<i64>, TooLarge>> {
    match symbol {
        "+" => each(a, b, i64::overflowing_add),
        "-" => each(a, b, i64::overflowing_sub),
        "*" => each(a, b, i64::overflowing_mul),
        _ => None,
    }
}

/// A loop without branches. Whether all results fit is asked once, at the end.
fn each(
    a: &Operand<'_, i64>,
    b: &Operand<'_, i64>,
    apply: impl Fn(i64, i64) -> (i64, bool),
) -> Option<Result<Vec<i64>, TooLarge>> {
    let mut is_over = false;
    let mut apply = |a: &i64, b: &i64| {
        let (value, overflows) = apply(*a, *b);
        is_over |= overflows;
        value
    };

    let values = match (a, b) {
        (Operand::Column(a), Operand::Column(b)) if a.nulls.is_none() && b.nulls.is_none() => {
            a.values.iter().zip(&b.values).map(|(a, b)| apply(a, b)).collect()
        }
        (Operand::Column(a), Operand::One(Some(b))) if a.nulls.is_none() => {
            a.values.iter().map(|a| apply(a, b)).collect()
        }
        (Operand::One(Some(a)), Operand::Column(b)) if b.nulls.is_none() => {
            b.values.iter().map(|b| apply(a, b)).collect()
        }
        _ => return None,
    };
    Some(if is_over { Err(TooLarge) } else { Ok(values) })
}

/// Computes with numerics; `None` when there is no loop for the operator, or a result has too many
/// digits for one.
pub(super) fn decimals(
    symbol: &str,
    a: Decimal<'_>,
    b: Decimal<'_>,
    rows: usize,
) -> Option<Decimals> {
    // A product has the decimal places of both factors together: 1.5 * 1.25 = 1.875.
    let (apply, scale): (fn(i64, i64) -> Option<i64>, u8) = match symbol {
        "+" => (i64::checked_add, a.scale.max(b.scale)),
        "-" => (i64::checked_sub, a.scale.max(b.scale)),
        "*" => (i64::checked_mul, a.scale.checked_add(b.scale)?),
        _ => return None,
    };

    // Only sums and differences need values of the same scale.
    let (a, b) = if symbol == "*" { (a.values, b.values) } else { same_scale(a, b)? };
    if let Some(values) = without_nulls(symbol, &a, &b) {
        return Some(Decimals { values: Typed::dense(values.ok()?), scale });
    }

    // After an overflow the caller computes all rows again with numerics of any length.
    let mut values = Typed::with_capacity(rows);
    for row in 0..rows {
        values.push(match a.get(row).zip(b.get(row)) {
            Some((a, b)) => Some(apply(a, b)?),
            None => None,
        });
    }
    Some(Decimals { values, scale })
}
