//! `sum` and `avg` of floats.

use super::count::{put_count, take_count};
use crate::arithmetic::check_overflow;
use crate::native::{Native, float_of};
use crate::vector::Vector;
use crate::{AggState, EvalContext};
use std::ops::Range;
use std::sync::Arc;
use types::{Datum, SqlError, SqlResult};

/// Sum of doubles.
#[derive(Default)]
pub(super) struct FloatSum(Option<f64>);

impl FloatSum {
    fn add(&mut self, value: f64) -> SqlResult<()> {
        let sum = self.0.map_or(value, |sum| sum + value);
        let inputs_finite = value.is_finite() && self.0.is_none_or(f64::is_finite);
        self.0 = Some(check_overflow(sum, inputs_finite)?);
        Ok(())
    }
}

impl AggState for FloatSum {
    fn update(&mut self, args: &[Datum], _: &EvalContext<'_>) -> SqlResult<()> {
        self.add(f64::get(&args[0])?)
    }

    fn update_all(&mut self, args: &[Arc<Vector>], rows: Range<usize>) -> SqlResult<bool> {
        let [arg] = args else { return Ok(false) };
        let Vector::Float8(column) = &**arg else { return Ok(false) };
        rows.filter_map(|at| column.get(at)).try_for_each(|value| self.add(value))?;
        Ok(true)
    }

    fn merge(&mut self, encoded: &[u8]) -> SqlResult<()> {
        match encoded.try_into() {
            Ok(bytes) => self.add(f64::from_le_bytes(bytes)),
            Err(_) => Ok(()),
        }
    }

    fn encode(&self, out: &mut Vec<u8>) {
        if let Some(sum) = self.0 {
            out.extend_from_slice(&sum.to_le_bytes());
        }
    }

    fn finish(&self, _: &EvalContext<'_>) -> SqlResult<Datum> {
        Ok(self.0.map_or(Datum::Null, Datum::Float8))
    }
}

/// Sum of reals, in their own precision.
#[derive(Default)]
pub(super) struct RealSum(Option<f32>);

impl RealSum {
    fn add(&mut self, value: f32) -> SqlResult<()> {
        let sum = self.0.map_or(value, |sum| sum + value);
        let inputs_finite = value.is_finite() && self.0.is_none_or(f32::is_finite);
        self.0 = Some(check_overflow(sum, inputs_finite)?);
        Ok(())
    }
}

impl AggState for RealSum {
    fn update(&mut self, args: &[Datum], _: &EvalContext<'_>) -> SqlResult<()> {
        self.add(f32::get(&args[0])?)
    }

    fn merge(&mut self, encoded: &[u8]) -> SqlResult<()> {
        match encoded.try_into() {
            Ok(bytes) => self.add(f32::from_le_bytes(bytes)),
            Err(_) => Ok(()),
        }
    }

    fn encode(&self, out: &mut Vec<u8>) {
        if let Some(sum) = self.0 {
            out.extend_from_slice(&sum.to_le_bytes());
        }
    }

    fn finish(&self, _: &EvalContext<'_>) -> SqlResult<Datum> {
        Ok(self.0.map_or(Datum::Null, Datum::Float4))
    }
}

/// Average of floats.
#[derive(Default)]
pub(super) struct FloatAverage {
    sum: f64,
    count: i64,
}

impl FloatAverage {
    fn add(&mut self, value: f64) -> SqlResult<()> {
        // An infinite sum is right only if one of the values was infinite.
        self.sum = check_overflow(self.sum + value, value.is_finite() && self.sum.is_finite())?;
        Ok(())
    }
}

impl AggState for FloatAverage {
    fn update(&mut self, args: &[Datum], _: &EvalContext<'_>) -> SqlResult<()> {
        self.count += 1;
        self.add(float_of(&args[0])?)
    }

    fn merge(&mut self, mut encoded: &[u8]) -> SqlResult<()> {
        self.count += take_count(&mut encoded)?;
        let bytes = encoded.try_into().map_err(|_| SqlError::internal("state of avg"))?;
        self.add(f64::from_le_bytes(bytes))
    }

    fn encode(&self, out: &mut Vec<u8>) {
        put_count(out, self.count);
        out.extend_from_slice(&self.sum.to_le_bytes());
    }

    fn finish(&self, _: &EvalContext<'_>) -> SqlResult<Datum> {
        Ok(match self.count {
            0 => Datum::Null,
            count => Datum::Float8(self.sum / count as f64),
        })
    }
}
