//! Window functions over sorted rows, which give their first values before the partition ends.
//!
//! The open partition is computed again whenever it has doubled, as far as no later row can change the values.
//! Stepwise calls go on from their state instead.

use super::volatile::{VolatileCalls, is_stepwise};
use super::{Boundary, Failure, Order, Partition, ROW_BYTES, compute_all, note_begins};
use crate::errors::ExecResult;
use crate::op::Operator;
use crate::state::{Cx, State};
use plan::batch::{BATCH_ROWS, Batch};
use plan::eval::Env;
use plan::logical::WindowFunction;
use plan::physical::{PhysicalPlan, WindowNode};
use std::ops::Range;
use types::{SqlError, SqlResult};

/// The rows in work.
pub(super) struct Stream {
    order: Order,
    last_key: Option<(Vec<u8>, usize)>,
    /// The rows from the start of the open partition on, and how each begins.
    rows: Vec<Batch>,
    begins: Vec<Boundary>,
    /// How many of them there were last time, and how many got their values.
    seen: usize,
    settled: usize,
    /// Rows with their values, and those of them that are still to be given.
    ready: Batch,
    pending: Range<usize>,
    /// The stepwise calls, whose values `ready` lacks.
    stepwise: Option<Stepwise>,
    /// Bytes that are charged.
    held: usize,
    is_at_end: bool,
    /// The error of the row behind the pending ones.
    failure: Option<SqlError>,
}

struct Stepwise {
    calls: VolatileCalls,
    /// The rows that they read, and where the ready ones begin among them.
    rows: Batch,
    first: usize,
    has_begun_open_partition: bool,
}

impl Stream {
    pub(super) fn new(order: Order) -> Stream {
        Stream {
            order,
            last_key: None,
            rows: Vec::new(),
            begins: Vec::new(),
            seen: 0,
            settled: 0,
            ready: Batch::default(),
            pending: 0..0,
            stepwise: None,
            held: 0,
            is_at_end: false,
            failure: None,
        }
    }

    pub(super) async fn next(
        &mut self,
        calls: &[WindowNode],
        input: &mut Box<dyn Operator>,
        node: &PhysicalPlan,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Option<Batch>> {
        while self.pending.is_empty() {
            self.ready = Batch::default();
            if let Some(error) = self.failure.take() {
                return Err(error.into());
            }
            if self.is_at_end {
                return Ok(None);
            }

            let known = self.begins.len();
            match input.next(node, cx).await? {
                Some(batch) => {
                    note_begins(&self.order, &mut self.last_key, &batch, &mut self.begins)?;
                    self.hold(batch, cx.state)?;
                }
                None => self.is_at_end = true,
            }
            let is_due = self.is_at_end
                || self.begins.len() >= 2 * self.seen
                || self.begins[known..].contains(&Boundary::Partition);
            if is_due && !self.begins.is_empty() {
                let open = self.settle(calls, &cx.state.env())?;
                cx.state.release(std::mem::take(&mut self.held));
                self.hold(open, cx.state)?;
            }
        }

        let mut batch = self.ready.slice(self.pending.start, self.pending.len().min(BATCH_ROWS));
        if let Some(Stepwise { calls: own, rows, first, .. }) = &mut self.stepwise {
            batch = Box::pin(own.fill(calls, rows, *first + self.pending.start, batch, cx)).await?;
        }
        self.pending.start += batch.rows;
        Ok(Some(batch))
    }

    fn hold(&mut self, batch: Batch, state: &mut State) -> ExecResult<()> {
        if batch.rows == 0 {
            return Ok(());
        }
        let bytes = batch.memory() + batch.rows * ROW_BYTES;
        self.held += bytes;
        self.rows.push(batch);
        state.charge(bytes)
    }

    /// Computes the values that are certain by now. Answers the rows of the open partition.
    fn settle(&mut self, calls: &[WindowNode], env: &Env<'_>) -> ExecResult<Batch> {
        let rows = Batch::chained(std::mem::take(&mut self.rows));
        let last = self.begins.iter().rposition(|begins| *begins == Boundary::Partition);
        let open = last.filter(|_| !self.is_at_end).unwrap_or(rows.rows);

        let settled = self.compute_settled(calls, &rows, open, env)?;
        if calls.iter().any(is_stepwise) {
            let begins = self.begins.clone();
            let own = match self.stepwise.take().filter(|own| own.has_begun_open_partition) {
                Some(begun) => begun.calls.continued(begins, calls, &rows, env)?,
                None => VolatileCalls::new(begins),
            };
            self.stepwise = Some(Stepwise {
                calls: own,
                rows: rows.clone(),
                first: self.settled,
                has_begun_open_partition: settled > open,
            });
        }

        self.begins.drain(..open);
        (self.seen, self.settled) = (rows.rows - open, settled.saturating_sub(open));
        Ok(rows.slice_from(open))
    }

    /// Makes the rows ready that have become certain, but for stepwise calls. Answers where they end.
    fn compute_settled(
        &mut self,
        calls: &[WindowNode],
        rows: &Batch,
        open: usize,
        env: &Env<'_>,
    ) -> ExecResult<usize> {
        let mut settled = rows.rows;
        for call in calls {
            let partition = Partition::new(call, rows, open, &self.begins[open..], env)?;
            let mut row = open.max(self.settled);
            while row < settled && partition.is_settled(row - open, env)? {
                env.go_on(row)?;
                row += 1;
            }
            settled = row;
        }

        let mut ready = rows.slice(0, settled);
        let (columns, failure) = compute_all(calls, rows, &self.begins, settled, env)?;
        ready.columns.extend(columns);
        if let Some(Failure { row, error }) = failure {
            (settled, self.failure) = (row.max(self.settled), Some(error));
            ready = ready.slice(0, settled);
        }
        self.ready = ready.slice_from(self.settled);
        self.pending = 0..self.ready.rows;
        Ok(settled)
    }
}

impl Partition<'_> {
    /// Whether the value of a row stays the same if the partition goes on.
    fn is_settled(&self, at: usize, env: &Env<'_>) -> SqlResult<bool> {
        use WindowFunction::*;
        let is_known = |row: i64| row < self.count as i64;
        Ok(match self.call.function {
            RowNumber | Rank | DenseRank => true,
            PercentRank | CumeDist | Ntile => false,
            Lag => self.shifted_row(at, -1, env)?.is_none_or(is_known),
            Lead => self.shifted_row(at, 1, env)?.is_none_or(is_known),
            Aggregate(_) | FirstValue | LastValue | NthValue => self.frame(at, env)?.1 < self.count,
        })
    }
}
