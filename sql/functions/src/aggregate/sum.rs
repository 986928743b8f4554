//! `sum` and `avg`.

use super::count::{put_count, take_count};
use super::float_sum::{FloatAverage, FloatSum, RealSum};
use super::{splittable, start};
use crate::native::{Native, integer_of, numeric_of};
use crate::vector::{Typed, Vector};
use crate::{AggState, Aggregate, EvalContext};
use std::ops::Range;
use std::sync::Arc;
use types::oid::*;
use types::{Datum, Interval, Numeric, SqlError, SqlResult, datetime, numeric as math, tuple};

/// A sum and the number of its values. The methods are those of [`AggState`].
trait Total: Default + Send {
    fn count(&self) -> i64;
    fn update(&mut self, args: &[Datum]) -> SqlResult<()>;
    fn update_all(&mut self, _args: &[Arc<Vector>], _rows: Range<usize>) -> SqlResult<bool> {
        Ok(false)
    }
    fn merge(&mut self, encoded: &[u8]) -> SqlResult<()>;
    fn encode(&self, out: &mut Vec<u8>);
}

/// The state of an aggregate: a total, and the result that follows from it. The result of no values
/// is NULL.
macro_rules! state {
    ($name:ident($total:ident), |$state:ident| $finish:expr) => {
        #[derive(Default)]
        struct $name($total);

        impl AggState for $name {
            fn update(&mut self, args: &[Datum], _: &EvalContext<'_>) -> SqlResult<()> {
                self.0.update(args)
            }
            fn update_all(&mut self, args: &[Arc<Vector>], rows: Range<usize>) -> SqlResult<bool> {
                self.0.update_all(args, rows)
            }
            fn merge(&mut self, encoded: &[u8]) -> SqlResult<()> {
                self.0.merge(encoded)
            }
            fn encode(&self, out: &mut Vec<u8>) {
                self.0.encode(out);
            }
            fn finish(&self, _: &EvalContext<'_>) -> SqlResult<Datum> {
                let $state = &self.0;
                if $state.count() == 0 {
                    return Ok(Datum::Null);
                }
                $finish
            }
        }
    };
}

/// Sum and number of integers. 128 bits hold the sum of more bigints than there can be.
#[derive(Default)]
struct Integers {
    sum: i128,
    count: i64,
}

impl Integers {
    fn add_column<T: Copy + Default + Into<i128>>(
        &mut self,
        column: &Typed<T>,
        rows: Range<usize>,
    ) {
        let (sum, count) = total(column, rows);
        self.sum += sum;
        self.count += count;
    }

    fn numeric(&self) -> Numeric {
        Numeric::from_parts(self.sum, 0)
    }
}

impl Total for Integers {
    fn count(&self) -> i64 {
        self.count
    }

    fn update(&mut self, args: &[Datum]) -> SqlResult<()> {
        self.sum += i128::from(integer_of(&args[0])?);
        self.count += 1;
        Ok(())
    }

    fn update_all(&mut self, args: &[Arc<Vector>], rows: Range<usize>) -> SqlResult<bool> {
        let [arg] = args else { return Ok(false) };
        match &**arg {
            Vector::Int4(column) => self.add_column(column, rows),
            Vector::Int8(column) => self.add_column(column, rows),
            // The caller goes through all other vectors value by value.
            _ => return Ok(false),
        }
        Ok(true)
    }

    fn merge(&mut self, mut encoded: &[u8]) -> SqlResult<()> {
        self.count += take_count(&mut encoded)?;
        let bytes = encoded.try_into().map_err(|_| SqlError::internal("state of sum"))?;
        self.sum += i128::from_le_bytes(bytes);
        Ok(())
    }

    fn encode(&self, out: &mut Vec<u8>) {
        put_count(out, self.count);
        out.extend_from_slice(&self.sum.to_le_bytes());
    }
}

/// Sum and number of the values among some rows, NULLs left out.
fn total<T: Copy + Default + Into<i128>>(column: &Typed<T>, rows: Range<usize>) -> (i128, i64) {
    let values = &column.values[rows.clone()];
    let Some(nulls) = &column.nulls else {
        return (values.iter().map(|value| (*value).into()).sum(), values.len() as i64);
    };
    let present = values.iter().zip(&nulls[rows]).filter(|(_, is_null)| !**is_null);
    present.fold((0, 0), |(sum, count), (value, _)| (sum + (*value).into(), count + 1))
}

state!(SmallSum(Integers), |state| {
    i64::try_from(state.sum).map(Datum::Int8).map_err(|_| SqlError::out_of_range("bigint"))
});
state!(MoneySum(Integers), |state| {
    i64::try_from(state.sum).map(Datum::Int8).map_err(|_| SqlError::out_of_range("money"))
});
state!(BigSum(Integers), |state| Ok(Datum::Numeric(Arc::new(state.numeric()))));
state!(IntegerAverage(Integers), |state| average(&state.numeric(), state.count));

pub(super) fn average(sum: &Numeric, count: i64) -> SqlResult<Datum> {
    Ok(Datum::Numeric(Arc::new(math::div(sum, &Numeric::from(count))?)))
}

/// Sum and number of numerics. While the sum fits 128 bits and the scale stays, adding costs no
/// more than adding integers.
struct Numerics {
    sum: Numeric,
    count: i64,
}

impl Default for Numerics {
    fn default() -> Self {
        Numerics { sum: Numeric::ZERO, count: 0 }
    }
}

impl Numerics {
    fn add(&mut self, value: &Numeric) -> SqlResult<()> {
        self.count += 1;
        self.sum = match (self.sum.small_parts(), value.small_parts()) {
            // The scales are nearly always equal. Then one addition of 128 bits is enough.
            (Some((sum, scale)), Some((value, value_scale))) if scale == value_scale => {
                match sum.checked_add(value) {
                    Some(sum) => Numeric::from_parts(sum, scale),
                    // The sum needs more than 128 bits, which the general addition can do.
                    None => math::add(&self.sum, &Numeric::from_parts(value, value_scale))?,
                }
            }
            _ => math::add(&self.sum, value)?,
        };
        Ok(())
    }

    /// Adds the sum of so many values.
    fn add_total(&mut self, sum: &Numeric, count: i64) -> SqlResult<()> {
        self.add(sum)?;

        // `add` has counted the whole sum as one value.
        self.count += count - 1;
        Ok(())
    }
}

impl Total for Numerics {
    fn count(&self) -> i64 {
        self.count
    }

    fn update(&mut self, args: &[Datum]) -> SqlResult<()> {
        self.add(numeric_of(&args[0])?)
    }

    fn update_all(&mut self, args: &[Arc<Vector>], rows: Range<usize>) -> SqlResult<bool> {
        let [arg] = args else { return Ok(false) };
        let Vector::Decimal(column) = &**arg else { return Ok(false) };
        let (sum, count) = total(&column.values, rows);
        if count > 0 {
            self.add_total(&Numeric::from_parts(sum, u16::from(column.scale)), count)?;
        }
        Ok(true)
    }

    fn merge(&mut self, mut encoded: &[u8]) -> SqlResult<()> {
        let count = take_count(&mut encoded)?;
        if count > 0 {
            let sum = tuple::take_value(&mut encoded)?;
            self.add_total(numeric_of(&sum)?, count)?;
        }
        Ok(())
    }

    fn encode(&self, out: &mut Vec<u8>) {
        put_count(out, self.count);
        if self.count > 0 {
            tuple::put_value(out, &Datum::Numeric(Arc::new(self.sum.clone())));
        }
    }
}

state!(NumericSum(Numerics), |state| Ok(Datum::Numeric(Arc::new(state.sum.clone()))));
state!(NumericAverage(Numerics), |state| average(&state.sum, state.count));

/// Sum and number of intervals.
#[derive(Default)]
struct Intervals {
    sum: Interval,
    count: i64,
}

impl Intervals {
    fn add(&mut self, value: Interval, count: i64) -> SqlResult<()> {
        self.sum = datetime::add_interval(self.sum, value)?;
        self.count += count;
        Ok(())
    }
}

impl Total for Intervals {
    fn count(&self) -> i64 {
        self.count
    }

    fn update(&mut self, args: &[Datum]) -> SqlResult<()> {
        self.add(Interval::get(&args[0])?, 1)
    }

    fn merge(&mut self, mut encoded: &[u8]) -> SqlResult<()> {
        let count = take_count(&mut encoded)?;
        let sum = Interval::get(&tuple::take_value(&mut encoded)?)?;
        self.add(sum, count)
    }

    fn encode(&self, out: &mut Vec<u8>) {
        put_count(out, self.count);
        tuple::put_value(out, &Datum::Interval(self.sum));
    }
}

state!(IntervalSum(Intervals), |state| Ok(Datum::Interval(state.sum)));
state!(IntervalAverage(Intervals), |state| {
    datetime::div_interval(state.sum, state.count as f64).map(Datum::Interval)
});

pub(super) const AGGREGATES: &[Aggregate] = &[
    splittable("sum", &[INT2], INT8, start::<SmallSum>),
    splittable("sum", &[INT4], INT8, start::<SmallSum>),
    splittable("sum", &[INT8], NUMERIC, start::<BigSum>),
    splittable("sum", &[MONEY], MONEY, start::<MoneySum>),
    splittable("sum", &[FLOAT4], FLOAT4, start::<RealSum>),
    splittable("sum", &[FLOAT8], FLOAT8, start::<FloatSum>),
    splittable("sum", &[NUMERIC], NUMERIC, start::<NumericSum>),
    splittable("sum", &[INTERVAL], INTERVAL, start::<IntervalSum>),
    splittable("avg", &[INT2], NUMERIC, start::<IntegerAverage>),
    splittable("avg", &[INT4], NUMERIC, start::<IntegerAverage>),
    splittable("avg", &[INT8], NUMERIC, start::<IntegerAverage>),
    splittable("avg", &[FLOAT4], FLOAT8, start::<FloatAverage>),
    splittable("avg", &[FLOAT8], FLOAT8, start::<FloatAverage>),
    splittable("avg", &[NUMERIC], NUMERIC, start::<NumericAverage>),
    splittable("avg", &[INTERVAL], INTERVAL, start::<IntervalAverage>),
];
