//! `min`, `max` and `any_value`.

use super::{splittable, start};
use crate::vector::{Vector, datum_memory, extreme};
use crate::{AggState, Aggregate, EvalContext};
use std::cmp::Ordering;
use std::ops::Range;
use std::sync::Arc;
use types::oid::*;
use types::{Datum, Oid, SqlResult, compare, tuple};

/// The best value so far. The type is only given where it says how values compare.
#[derive(Default)]
struct Extreme<const LARGEST: bool, const TYPE: Oid>(Option<Datum>);

impl<const LARGEST: bool, const TYPE: Oid> Extreme<LARGEST, TYPE> {
    fn offer(&mut self, value: &Datum) {
        if self.0.as_ref().is_none_or(|best| Self::replaces(value, best)) {
            self.0 = Some(value.clone());
        }
    }

    /// Whether a new value takes the place of the best one so far.
    fn replaces(value: &Datum, best: &Datum) -> bool {
        let order = compare::cmp_as(TYPE, value, best);
        // Equal values can look different, like `1.0` and `1.00`. PostgreSQL shows the last of
        // them, but for `bpchar` the first.
        let is_tie = order == Ordering::Equal && TYPE != BPCHAR;
        is_tie || order == if LARGEST { Ordering::Greater } else { Ordering::Less }
    }
}

impl<const LARGEST: bool, const TYPE: Oid> AggState for Extreme<LARGEST, TYPE> {
    fn update(&mut self, args: &[Datum], _: &EvalContext<'_>) -> SqlResult<()> {
        self.offer(&args[0]);
        Ok(())
    }

    fn update_all(&mut self, args: &[Arc<Vector>], rows: Range<usize>) -> SqlResult<bool> {
        // The vectors know the usual orders only.
        let [column] = args else { return Ok(false) };
        let best = if TYPE != 0 { None } else { extreme(column, rows, LARGEST) };
        if let Some(Some(at)) = best {
            self.offer(&column.get(at));
        }
        Ok(best.is_some())
    }

    fn merge(&mut self, mut encoded: &[u8]) -> SqlResult<()> {
        if !encoded.is_empty() {
            self.offer(&tuple::take_value(&mut encoded)?);
        }
        Ok(())
    }

    fn encode(&self, out: &mut Vec<u8>) {
        if let Some(best) = &self.0 {
            tuple::put_value(out, best);
        }
    }

    fn finish(&self, _: &EvalContext<'_>) -> SqlResult<Datum> {
        Ok(self.0.clone().unwrap_or(Datum::Null))
    }

    fn memory(&self) -> usize {
        self.0.as_ref().map_or(0, |best| datum_memory(best) - size_of::<Datum>())
    }
}

/// The first value that is not NULL.
#[derive(Default)]
struct First(Extreme<false, 0>);

impl AggState for First {
    fn update(&mut self, args: &[Datum], context: &EvalContext<'_>) -> SqlResult<()> {
        if self.0.0.is_none() { self.0.update(args, context) } else { Ok(()) }
    }

    fn merge(&mut self, encoded: &[u8]) -> SqlResult<()> {
        if self.0.0.is_none() { self.0.merge(encoded) } else { Ok(()) }
    }

    fn encode(&self, out: &mut Vec<u8>) {
        self.0.encode(out);
    }

    fn finish(&self, context: &EvalContext<'_>) -> SqlResult<Datum> {
        self.0.finish(context)
    }

    fn memory(&self) -> usize {
        self.0.memory()
    }
}

const fn min(args: &'static [Oid]) -> Aggregate {
    splittable("min", args, args[0], start::<Extreme<false, 0>>)
}

const fn max(args: &'static [Oid]) -> Aggregate {
    splittable("max", args, args[0], start::<Extreme<true, 0>>)
}

pub(super) const AGGREGATES: &[Aggregate] = &[
    splittable("any_value", &[ANYELEMENT], ANYELEMENT, start::<First>),
    min(&[INT2]),
    min(&[INT4]),
    min(&[INT8]),
    min(&[OID]),
    min(&[FLOAT4]),
    min(&[FLOAT8]),
    min(&[NUMERIC]),
    min(&[DATE]),
    min(&[TIME]),
    min(&[TIMESTAMP]),
    min(&[TIMESTAMPTZ]),
    min(&[INTERVAL]),
    min(&[TEXT]),
    min(&[BYTEA]),
    min(&[RECORD]),
    min(&[PG_LSN]),
    min(&[TID]),
    min(&[INET]),
    min(&[TIMETZ]),
    min(&[MONEY]),
    min(&[ANYENUM]),
    min(&[ANYARRAY]),
    splittable("min", &[BPCHAR], BPCHAR, start::<Extreme<false, BPCHAR>>),
    splittable("min", &[XID8], XID8, start::<Extreme<false, XID8>>),
    splittable("min", &[CITEXT], CITEXT, start::<Extreme<false, CITEXT>>),
    splittable("min", &[UNICODE_CITEXT], UNICODE_CITEXT, start::<Extreme<false, UNICODE_CITEXT>>),
    max(&[INT2]),
    max(&[INT4]),
    max(&[INT8]),
    max(&[OID]),
    max(&[FLOAT4]),
    max(&[FLOAT8]),
    max(&[NUMERIC]),
    max(&[DATE]),
    max(&[TIME]),
    max(&[TIMESTAMP]),
    max(&[TIMESTAMPTZ]),
    max(&[INTERVAL]),
    max(&[TEXT]),
    max(&[BYTEA]),
    max(&[RECORD]),
    max(&[PG_LSN]),
    max(&[TID]),
    max(&[INET]),
    max(&[TIMETZ]),
    max(&[MONEY]),
    max(&[ANYENUM]),
    max(&[ANYARRAY]),
    splittable("max", &[BPCHAR], BPCHAR, start::<Extreme<true, BPCHAR>>),
    splittable("max", &[XID8], XID8, start::<Extreme<true, XID8>>),
    splittable("max", &[CITEXT], CITEXT, start::<Extreme<true, CITEXT>>),
    splittable("max", &[UNICODE_CITEXT], UNICODE_CITEXT, start::<Extreme<true, UNICODE_CITEXT>>),
];
