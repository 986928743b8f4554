//! Loops over typed vectors for the operators that queries run most.

mod arithmetic;
mod cast;
mod compare;
mod operand;

pub(super) use cast::cast;

use functions::Operator;
use functions::vector::{Typed, Vector};
use operand::{dates, decimals, floats, int4s, ints, same_scale, times, timestamps};
use types::compare::{cmp_float, trim_pad};
use types::{SqlResult, oid};

/// A comparison or arithmetic operator over all rows; `None` when there is no loop for these operands.
pub(super) fn binary(
    op: &Operator,
    a: &Vector,
    b: &Vector,
    rows: usize,
) -> SqlResult<Option<Vector>> {
    match (op.left, op.right) {
        _ if op.returns == oid::BOOL => Ok(comparison(op, a, b, rows).map(Vector::Bool)),
        (oid::INT4 | oid::INT8, oid::INT4 | oid::INT8) => {
            let (Some(a), Some(b)) = (ints(a), ints(b)) else { return Ok(None) };
            arithmetic::integers(op, &a, &b, rows)
        }
        (oid::NUMERIC, oid::NUMERIC) => {
            let (Some(a), Some(b)) = (decimals(a), decimals(b)) else { return Ok(None) };
            Ok(arithmetic::decimals(op.symbol, a, b, rows).map(Vector::Decimal))
        }
        _ => Ok(None),
    }
}

/// A comparison over all rows.
fn comparison(op: &Operator, a: &Vector, b: &Vector, rows: usize) -> Option<Typed<bool>> {
    let symbol = op.symbol;
    match (op.left, op.right) {
        // Values of the same width need not be widened.
        (oid::INT4, oid::INT4) => compare::plain(symbol, &int4s(a)?, &int4s(b)?, rows, Ord::cmp),
        (oid::INT4 | oid::INT8, oid::INT4 | oid::INT8) => {
            compare::plain(symbol, &ints(a)?, &ints(b)?, rows, Ord::cmp)
        }
        // PostgreSQL has an order for NaN too: it is equal to itself and greater than all others.
        (oid::FLOAT8, oid::FLOAT8) => {
            compare::plain(symbol, &floats(a)?, &floats(b)?, rows, |a, b| cmp_float(*a, *b))
        }
        (oid::DATE, oid::DATE) => compare::plain(symbol, &dates(a)?, &dates(b)?, rows, Ord::cmp),
        (oid::TIMESTAMP, oid::TIMESTAMP) | (oid::TIMESTAMPTZ, oid::TIMESTAMPTZ) => {
            compare::plain(symbol, &timestamps(a)?, &timestamps(b)?, rows, Ord::cmp)
        }
        // `day < date '2020-01-01' + interval '1 year'`
        (oid::DATE, oid::TIMESTAMP) | (oid::TIMESTAMP, oid::DATE) => {
            compare::plain(symbol, &times(a)?, &times(b)?, rows, Ord::cmp)
        }
        // As integers, both sides need the same number of decimal places.
        (oid::NUMERIC, oid::NUMERIC) => {
            let (a, b) = same_scale(decimals(a)?, decimals(b)?)?;
            compare::plain(symbol, &a, &b, rows, Ord::cmp)
        }
        (oid::TEXT, oid::TEXT) => compare::texts(symbol, a, b, rows, |text| text),
        // The blanks that fill up a `char(n)` do not count in a comparison.
        (oid::BPCHAR, oid::BPCHAR) => compare::texts(symbol, a, b, rows, trim_pad),
        _ => None,
    }
}
