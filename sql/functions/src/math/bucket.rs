//! `width_bucket`.

use super::{Args, Context, float};
use crate::Function;
use crate::errors::{null_not_allowed, subscript_problem};
use crate::native::{array_of, has_null, int4_of, numeric_of};
use types::oid::{ANYCOMPATIBLE, ANYCOMPATIBLEARRAY, FLOAT8, INT4, NUMERIC};
use types::{Datum, Numeric, SqlError, SqlResult, numeric as math, sqlstate};

fn bucket_problem(message: &str) -> SqlError {
    SqlError::new(sqlstate::INVALID_ARGUMENT_FOR_WIDTH_BUCKET_FUNCTION, message)
}

/// A type of the value and the bounds.
trait Operand: PartialOrd {
    fn is_nan(&self) -> bool;
    fn is_finite(&self) -> bool;
}

impl Operand for f64 {
    fn is_nan(&self) -> bool {
        f64::is_nan(*self)
    }
    fn is_finite(&self) -> bool {
        f64::is_finite(*self)
    }
}

impl Operand for Numeric {
    fn is_nan(&self) -> bool {
        Numeric::is_nan(self)
    }
    fn is_finite(&self) -> bool {
        Numeric::is_finite(self)
    }
}

/// `width_bucket(float8, float8, float8, int)`.
fn width_bucket_float(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let (value, low, high) = (float(args, 0)?, float(args, 1)?, float(args, 2)?);
    let count = int4_of(&args[3])?;
    check_operands(&value, &low, &high, count)?;
    let outer = outer_bucket(&value, &low, &high, count)?;
    Ok(Datum::Int4(outer.unwrap_or_else(|| inner_bucket(value, low, high, count))))
}

/// The bucket of a value outside of the bounds; `None` for a value between them.
fn outer_bucket<T: Operand>(value: &T, low: &T, high: &T, count: i32) -> SqlResult<Option<i32>> {
    // If the lower bound is the higher number, the buckets count downward.
    let (below, above) =
        if low < high { (value < low, value >= high) } else { (value > low, value <= high) };
    if below {
        return Ok(Some(0));
    }
    if above {
        return count.checked_add(1).map(Some).ok_or_else(|| SqlError::out_of_range("integer"));
    }
    Ok(None)
}

/// The bucket of a value between the bounds.
fn inner_bucket(value: f64, low: f64, high: f64, count: i32) -> i32 {
    // The product comes before the quotient, as in PostgreSQL: in another order the last digit may differ.
    let scaled = f64::from(count) * (value - low);
    let width = high - low;
    if scaled.is_finite() && width.is_finite() {
        return (scaled / width + 1.0) as i32;
    }

    // Between the largest numbers only the halves have a distance that is a number.
    let share = (value / 2.0 - low / 2.0) / (high / 2.0 - low / 2.0);
    ((share * f64::from(count)) as i32).min(count - 1) + 1
}

/// `width_bucket(numeric, numeric, numeric, int)`.
fn width_bucket(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let (value, low, high) = (numeric_of(&args[0])?, numeric_of(&args[1])?, numeric_of(&args[2])?);
    let count = int4_of(&args[3])?;
    check_operands(value, low, high, count)?;
    if let Some(bucket) = outer_bucket(value, low, high, count)? {
        return Ok(Datum::Int4(bucket));
    }

    let rising = low < high;
    let (from, to) = if rising { (low, high) } else { (high, low) };
    let distance = if rising { math::sub(value, from)? } else { math::sub(to, value)? };
    // The division comes last, because it could lose digits.
    let scaled = math::mul(&distance, &Numeric::from(count))?;
    let bucket = math::div_trunc(&scaled, &math::sub(to, from)?)?;
    Ok(Datum::Int4(math::to_i32(&bucket)?.saturating_add(1)))
}

fn check_operands<T: Operand>(value: &T, low: &T, high: &T, count: i32) -> SqlResult<()> {
    if count <= 0 {
        return Err(bucket_problem("count must be greater than zero"));
    }
    if value.is_nan() || low.is_nan() || high.is_nan() {
        return Err(bucket_problem("operand, lower bound, and upper bound cannot be NaN"));
    }

    // Only the bounds must be finite. An infinite value lies outside of them.
    if !low.is_finite() || !high.is_finite() {
        return Err(bucket_problem("lower and upper bounds must be finite"));
    }

    if low == high {
        return Err(bucket_problem("lower bound cannot equal upper bound"));
    }
    Ok(())
}

/// `width_bucket(value, thresholds)`: how many of the sorted thresholds are not above the value.
fn width_bucket_array(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let thresholds = array_of(&args[1])?;
    if thresholds.dimensions.len() > 1 {
        return Err(subscript_problem("thresholds must be one-dimensional array"));
    }

    if has_null(&thresholds.values) {
        // A NULL is neither above nor below the value.
        return Err(null_not_allowed("thresholds array must not contain NULLs"));
    }

    // The thresholds must be sorted. PostgreSQL does not check it either.
    let below = thresholds.values.partition_point(|value| {
        types::compare::cmp_as(thresholds.element_oid, value, &args[0]).is_le()
    });
    Ok(Datum::Int4(below as i32))
}

pub(crate) const FUNCTIONS: &[Function] = &[
    Function::new("width_bucket", &[FLOAT8, FLOAT8, FLOAT8, INT4], INT4, width_bucket_float),
    Function::new("width_bucket", &[NUMERIC, NUMERIC, NUMERIC, INT4], INT4, width_bucket),
    Function::new("width_bucket", &[ANYCOMPATIBLE, ANYCOMPATIBLEARRAY], INT4, width_bucket_array),
];

#[cfg(test)]
mod tests {
    use super::inner_bucket;

    /// PostgreSQL 15 answers with the lowest integer here.
    #[test]
    fn the_largest_numbers_have_buckets_between_them() {
        assert_eq!(inner_bucket(0.0, -1e308, 1e308, 10), 6);
        assert_eq!(inner_bucket(0.0, 1e308, -1e308, 10), 6);
        assert_eq!(inner_bucket(9.5e307, 0.0, 1e308, 10), 10);
    }
}
