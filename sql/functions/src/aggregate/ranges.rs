//! `range_agg`: all ranges as one multirange; `range_intersect_agg`: what all have in common.

use super::collect::weight;
use super::{gathering, start};
use crate::range::common_ranges;
use crate::{AggState, Aggregate, EvalContext};
use types::oid::*;
use types::range::{from_ranges, ranges_of};
use types::{Datum, Range, SqlResult};

#[derive(Default)]
struct Union {
    ranges: Vec<Range>,
    /// There was a value, maybe an empty one.
    is_started: bool,
    bytes: usize,
}

impl AggState for Union {
    fn update(&mut self, args: &[Datum], _: &EvalContext<'_>) -> SqlResult<()> {
        if !matches!(args[0], Datum::Null) {
            self.is_started = true;
            self.bytes += weight(&args[0]);
            self.ranges.extend(ranges_of(&args[0]).into_iter().cloned());
        }
        Ok(())
    }

    fn finish(&self, context: &EvalContext<'_>) -> SqlResult<Datum> {
        let range = types::range_of(context.return_type.oid);
        let range = range.or(self.ranges.first().map(|range| range.type_oid));
        match range.filter(|_| self.is_started) {
            Some(range) => Ok(from_ranges(range, self.ranges.clone())),
            None => Ok(Datum::Null),
        }
    }

    fn memory(&self) -> usize {
        self.bytes
    }
}

/// The common part so far; `None` before the first value.
#[derive(Default)]
struct Intersection(Option<Datum>);

impl AggState for Intersection {
    fn update(&mut self, args: &[Datum], context: &EvalContext<'_>) -> SqlResult<()> {
        if matches!(args[0], Datum::Null) {
            return Ok(());
        }

        let common = match (&self.0, &args[0]) {
            (None, first) => first.clone(),
            (Some(Datum::Range(a)), Datum::Range(b)) => Datum::Range(a.intersect(b).into()),
            (Some(a), b) => {
                let both = common_ranges(a, b);
                from_ranges(types::range_of(context.return_type.oid).unwrap_or(0), both)
            }
        };
        self.0 = Some(common);
        Ok(())
    }

    fn finish(&self, _: &EvalContext<'_>) -> SqlResult<Datum> {
        Ok(self.0.clone().unwrap_or(Datum::Null))
    }
}

pub(super) const AGGREGATES: &[Aggregate] = &[
    gathering("range_agg", &[ANYRANGE], ANYMULTIRANGE, start::<Union>),
    gathering("range_agg", &[ANYMULTIRANGE], ANYMULTIRANGE, start::<Union>),
    gathering("range_intersect_agg", &[ANYRANGE], ANYRANGE, start::<Intersection>),
    gathering("range_intersect_agg", &[ANYMULTIRANGE], ANYMULTIRANGE, start::<Intersection>),
];
