//! `count`.

use super::{splittable, start};
use crate::vector::Vector;
use crate::{AggState, Aggregate, EvalContext};
use std::ops::Range;
use std::sync::Arc;
use types::oid::{ANY, INT8};
use types::{Datum, SqlResult, tuple};

#[derive(Default)]
pub(super) struct Count(i64);

impl AggState for Count {
    fn update(&mut self, _: &[Datum], _: &EvalContext<'_>) -> SqlResult<()> {
        self.0 += 1;
        Ok(())
    }

    fn update_all(&mut self, args: &[Arc<Vector>], rows: Range<usize>) -> SqlResult<bool> {
        // `count(*)` has no argument, and most columns have no NULL. `regr_count` has two arguments.
        let is_complete = |at: &usize| args.iter().all(|arg| !arg.is_null(*at));
        self.0 += match args.iter().all(|arg| arg.is_never_null()) {
            true => rows.len(),
            false => rows.filter(is_complete).count(),
        } as i64;
        Ok(true)
    }

    fn merge(&mut self, mut encoded: &[u8]) -> SqlResult<()> {
        self.0 += take_count(&mut encoded)?;
        Ok(())
    }

    fn encode(&self, out: &mut Vec<u8>) {
        put_count(out, self.0);
    }

    fn finish(&self, _: &EvalContext<'_>) -> SqlResult<Datum> {
        Ok(Datum::Int8(self.0))
    }
}

/// Appends a number of rows to an encoded state.
pub(super) fn put_count(out: &mut Vec<u8>, count: i64) {
    tuple::put_varint(out, tuple::zigzag(count));
}

/// Reads what [`put_count`] wrote.
pub(super) fn take_count(encoded: &mut &[u8]) -> SqlResult<i64> {
    Ok(tuple::unzigzag(tuple::take_varint(encoded)?))
}

pub(super) const AGGREGATES: &[Aggregate] = &[
    splittable("count", &[], INT8, start::<Count>),
    splittable("count", &[ANY], INT8, start::<Count>),
];
