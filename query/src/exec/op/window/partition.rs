//! Partitions: their rows, and which of these are equal in ORDER BY.

use super::range::RangeKeys;
use crate::exec::batch::Batch;
use crate::exec::eval::{BatchRow, Env, eval_row};
use crate::plan::physical::WindowNode;
use crate::plan::rel::{Bound, FrameUnit, WindowFunction};
use functions::vector::Vector;
use std::ops::Range;
use types::SqlResult;

/// How a row differs from the one before it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Begins {
    /// They are peers: equal in ORDER BY.
    Nothing,
    /// The first of its peers.
    Peers,
    /// The first of its partition.
    Partition,
}

/// One partition: sorted rows, and for each the bounds of its peers.
pub(super) struct Partition<'a> {
    pub(super) call: &'a WindowNode,
    /// Rows of several partitions.
    rows: &'a Batch,
    /// Where this one begins, and how many rows it has.
    first: usize,
    pub(super) count: usize,
    pub(super) peers: Vec<(usize, usize)>,
    /// Number of each row's peer group.
    pub(super) groups: Vec<usize>,
    /// For RANGE frames with an offset.
    pub(super) range: Option<RangeKeys>,
}

/// The values of a call for sorted rows of whole partitions.
pub(super) fn compute(
    call: &WindowNode,
    rows: &Batch,
    begins: &[Begins],
    env: &Env<'_>,
) -> SqlResult<Vector> {
    let mut out = Vector::for_type(call.ty.oid, rows.rows);
    let mut from = 0;
    while from < rows.rows {
        let rest = begins[from + 1..].iter().position(|begins| *begins == Begins::Partition);
        let to = rest.map_or(rows.rows, |rest| from + 1 + rest);
        Partition::new(call, rows, from, &begins[from..to], env)?.run(&mut out, env)?;
        from = to;
    }
    Ok(out)
}

impl<'a> Partition<'a> {
    fn new(
        call: &'a WindowNode,
        rows: &'a Batch,
        first: usize,
        begins: &[Begins],
        env: &Env<'_>,
    ) -> SqlResult<Self> {
        // Rows that are equal in ORDER BY are peers. RANGE and GROUPS take them into a frame
        // together.
        let (peers, groups) = peers(begins);
        let range = range_keys(call, rows, first..first + begins.len(), env)?;
        Ok(Partition { call, rows, first, count: begins.len(), peers, groups, range })
    }

    fn run(&self, out: &mut Vector, env: &Env<'_>) -> SqlResult<()> {
        // An aggregate can keep its state from one row to the next.
        if let WindowFunction::Aggregate(function) = self.call.function {
            return self.aggregate(function, out, env);
        }
        if matches!(self.call.function, WindowFunction::Ntile) {
            return self.ntile(out, env);
        }

        for at in 0..self.count {
            env.go_on(at)?;
            out.push(self.value(at, env)?);
        }
        Ok(())
    }

    pub(super) fn row(&self, at: usize) -> BatchRow<'_> {
        BatchRow { batch: self.rows, row: self.first + at }
    }
}

/// The bounds of the peers of each row, and the number of their group.
fn peers(begins: &[Begins]) -> (Vec<(usize, usize)>, Vec<usize>) {
    let count = begins.len();
    let mut peers = Vec::with_capacity(count);
    let mut groups = Vec::with_capacity(count);
    let mut start = 0;
    let mut group = 0;
    while start < count {
        let rest = begins[start + 1..].iter().position(|begins| *begins != Begins::Nothing);
        let end = rest.map_or(count, |rest| start + 1 + rest);
        for _ in start..end {
            peers.push((start, end));
            groups.push(group);
        }

        group += 1;
        start = end;
    }
    (peers, groups)
}

/// The values that frames compare. Only RANGE with an offset does so.
fn range_keys(
    call: &WindowNode,
    rows: &Batch,
    places: Range<usize>,
    env: &Env<'_>,
) -> SqlResult<Option<RangeKeys>> {
    let has_offset = |bound: &Bound| matches!(bound, Bound::Preceding(_) | Bound::Following(_));
    let frame = &call.frame;

    Ok(match call.order.as_slice() {
        [(expr, desc, nulls_first)]
            if frame.unit == FrameUnit::Range
                && (has_offset(&frame.start) || has_offset(&frame.end)) =>
        {
            let row = |at| BatchRow { batch: rows, row: at };
            let keys = places.map(|at| eval_row(expr, &row(at), env));
            let keys = keys.collect::<Result<_, _>>()?;
            Some(RangeKeys::new(keys, *desc, *nulls_first))
        }
        _ => None,
    })
}
