//! Aggregates over ordered rows: `percentile_cont(0.5) WITHIN GROUP (ORDER BY x)`. The executor
//! hands in the rows in that order; the fraction comes with each of them.

use super::collect::weight;
use super::{gathering, start};
use crate::native::{Native, mismatch};
use crate::{AggState, Aggregate, EvalContext};
use std::marker::PhantomData;
use std::sync::Arc;
use types::oid::*;
use types::{Array, Datum, SqlError, SqlResult, compare, datetime, sqlstate};

/// What is asked of the sorted values.
trait Question: Send + Default {
    /// The value at a fraction of the way.
    fn at(values: &[Datum], fraction: f64) -> SqlResult<Datum>;
}

/// The first value that has at least this part of all at or before it.
#[derive(Default)]
struct Discrete;

impl Question for Discrete {
    fn at(values: &[Datum], fraction: f64) -> SqlResult<Datum> {
        let place = (fraction * values.len() as f64).ceil() as usize;
        Ok(values[place.max(1) - 1].clone())
    }
}

/// The value on the line between the two nearest.
#[derive(Default)]
struct Continuous;

impl Question for Continuous {
    fn at(values: &[Datum], fraction: f64) -> SqlResult<Datum> {
        // The place may lie between two values: half-way between 1 and 2 is 1.5.
        let place = fraction * (values.len() - 1) as f64;
        let (low, high) = (&values[place.floor() as usize], &values[place.ceil() as usize]);
        let part = place - place.floor();
        if part == 0.0 {
            // The place is that of a value, so nothing has to be computed.
            return Ok(low.clone());
        }

        match (low, high) {
            (Datum::Float8(low), Datum::Float8(high)) => {
                Ok(Datum::Float8(low + part * (high - low)))
            }
            (Datum::Interval(low), Datum::Interval(high)) => {
                let way = datetime::mul_interval(datetime::interval_diff(*high, *low)?, part)?;
                datetime::add_interval(*low, way).map(Datum::Interval)
            }
            (other, _) => Err(mismatch("double precision", other)),
        }
    }
}

/// Sorted values, and the fractions to find.
#[derive(Default)]
struct Percentile<Q> {
    values: Vec<Datum>,
    fractions: Option<Datum>,
    bytes: usize,
    question: PhantomData<Q>,
}

impl<Q: Question> AggState for Percentile<Q> {
    fn update(&mut self, args: &[Datum], _: &EvalContext<'_>) -> SqlResult<()> {
        // The fraction is the same for all rows of a group.
        if self.fractions.is_none() {
            self.fractions = Some(args[0].clone());
        }
        if !matches!(args[1], Datum::Null) {
            self.bytes += weight(&args[1]);
            self.values.push(args[1].clone());
        }
        Ok(())
    }

    fn finish(&self, context: &EvalContext<'_>) -> SqlResult<Datum> {
        let find = |fraction: &Datum| match fraction {
            Datum::Null => Ok(Datum::Null),
            fraction => Q::at(&self.values, checked(f64::get(fraction)?)?),
        };

        match &self.fractions {
            None | Some(Datum::Null) => Ok(Datum::Null),
            _ if self.values.is_empty() => Ok(Datum::Null),
            Some(Datum::Array(fractions)) => {
                // A fraction for each place of the result, which has the same shape.
                let values = fractions.values.iter().map(find).collect::<SqlResult<Vec<_>>>()?;

                // The declared type knows the elements, also where all of them are NULL.
                let element = types::element_of(context.return_type.oid).unwrap_or(FLOAT8);
                let dimensions = fractions.dimensions.clone();
                Ok(Datum::Array(Arc::new(Array { element_oid: element, dimensions, values })))
            }
            Some(fraction) => find(fraction),
        }
    }

    fn memory(&self) -> usize {
        self.bytes
    }
}

fn checked(fraction: f64) -> SqlResult<f64> {
    if (0.0..=1.0).contains(&fraction) {
        return Ok(fraction);
    }
    let message =
        format!("percentile value {} is not between 0 and 1", types::brief_float(fraction));
    Err(SqlError::new(sqlstate::NUMERIC_VALUE_OUT_OF_RANGE, message))
}

/// `mode()`: the most frequent value, of several the first.
#[derive(Default)]
struct Mode {
    best: Option<(Datum, u64)>,
    current: Option<(Datum, u64)>,
}

impl AggState for Mode {
    fn update(&mut self, args: &[Datum], _: &EvalContext<'_>) -> SqlResult<()> {
        if matches!(args[0], Datum::Null) {
            return Ok(());
        }

        // The rows come sorted, so equal values follow each other.
        match &mut self.current {
            Some((value, count)) if compare::eq(value, &args[0]) => *count += 1,
            current => *current = Some((args[0].clone(), 1)),
        }

        let count = |run: &Option<(Datum, u64)>| run.as_ref().map_or(0, |(_, count)| *count);

        // Of two values that are there equally often the first one stays.
        if count(&self.current) > count(&self.best) {
            self.best.clone_from(&self.current);
        }
        Ok(())
    }

    fn finish(&self, _: &EvalContext<'_>) -> SqlResult<Datum> {
        Ok(self.best.as_ref().map_or(Datum::Null, |(value, _)| value.clone()))
    }
}

pub(super) const AGGREGATES: &[Aggregate] = &[
    gathering("mode", &[ANYELEMENT], ANYELEMENT, start::<Mode>),
    gathering("percentile_disc", &[FLOAT8, ANYELEMENT], ANYELEMENT, start::<Percentile<Discrete>>),
    gathering(
        "percentile_disc",
        &[FLOAT8_ARRAY, ANYELEMENT],
        ANYARRAY,
        start::<Percentile<Discrete>>,
    ),
    gathering("percentile_cont", &[FLOAT8, FLOAT8], FLOAT8, start::<Percentile<Continuous>>),
    gathering("percentile_cont", &[FLOAT8, INTERVAL], INTERVAL, start::<Percentile<Continuous>>),
    gathering(
        "percentile_cont",
        &[FLOAT8_ARRAY, FLOAT8],
        FLOAT8_ARRAY,
        start::<Percentile<Continuous>>,
    ),
    gathering(
        "percentile_cont",
        &[FLOAT8_ARRAY, INTERVAL],
        INTERVAL_ARRAY,
        start::<Percentile<Continuous>>,
    ),
];
