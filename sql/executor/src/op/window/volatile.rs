//! Window functions with volatile arguments. These run each time the function reads them, in PostgreSQL's order: for each
//! row first the plain functions, then all aggregates together over the rows that their frames have gained.
//! User-defined aggregates run here too, since their steps wait for the session. So do aggregates that gather their
//! frames, since the values of a whole partition may not fit into memory.

use super::frame::RangeKeys;
use super::function::{bucket_of, finish};
use super::{Boundary, Partition};
use crate::errors::{ExecError, ExecResult};
use crate::op::mismatch;
use crate::op::scan::is_of_value;
use crate::state::Cx;
use functions::AggState;
use functions::vector::Vector;
use plan::batch::Batch;
use plan::eval::{COLUMN_BYTES, Env, Question};
use plan::expr::{Expr, ExprKind};
use plan::logical::{FrameBound, WindowFunction};
use plan::physical::WindowNode;
use std::ops::Range;
use std::sync::Arc;
use types::{Datum, SqlResult, SqlType, oid};

/// True if the values of a call are computed only as its rows are given.
pub(super) fn is_stepwise(call: &WindowNode) -> bool {
    is_volatile(call) || gathers_frames(call)
}

/// True if each row gets a value of its own that is as large as its frame.
fn gathers_frames(call: &WindowNode) -> bool {
    let is_whole = matches!(call.frame.start, FrameBound::UnboundedPreceding)
        && matches!(call.frame.end, FrameBound::UnboundedFollowing)
        && call.frame.exclude.is_none();
    !is_whole && matches!(call.function, WindowFunction::Aggregate(own) if own.name.contains("agg"))
}

/// The planner leaves something to wait for only among volatile arguments.
fn is_volatile(call: &WindowNode) -> bool {
    let waits = |part: &Expr| matches!(part.kind, ExprKind::Awaited { .. });
    call.user_aggregate.is_some()
        || call.args.iter().chain(&call.filter).any(|arg| arg.has_volatile() || arg.any(&waits))
}

/// Such calls over the sorted rows of whole partitions.
pub(super) struct VolatileCalls {
    begins: Vec<Boundary>,
    /// The rows of the partition in work.
    partition: Range<usize>,
    paused: Vec<(Peers, Progress)>,
    /// The error of the next row.
    failure: Option<ExecError>,
}

/// What a [`Partition`] owns.
struct Peers {
    peers: Vec<(usize, usize)>,
    groups: Vec<usize>,
    range: Option<RangeKeys>,
}

/// How far a call has come in a partition.
#[derive(Default)]
struct Progress {
    /// Of `ntile`: its first row, and the number of buckets.
    buckets: Option<(usize, usize)>,
    types: Vec<SqlType>,
    state: Option<Box<dyn AggState>>,
    /// The frame of the state, and the pieces of it that are still to be taken in.
    frame: (usize, usize),
    missing: Vec<(usize, usize)>,
    value: Option<Datum>,
    /// The last answer of a user-defined aggregate: a record of its value and state. `state` has the rows since then.
    answer: Option<Datum>,
    /// The rows that have left the frame since that answer.
    left: Range<usize>,
}

type Running<'a> = (Partition<'a>, Progress);

impl VolatileCalls {
    pub(super) fn new(begins: Vec<Boundary>) -> VolatileCalls {
        VolatileCalls { begins, partition: 0..0, paused: Vec::new(), failure: None }
    }

    /// Computes the values for the rows from `first` on, which `batch` has with a last column for each of `calls`.
    /// Answers as many of them as fit into a batch, and at least one.
    pub(super) async fn fill(
        &mut self,
        calls: &[WindowNode],
        rows: &Batch,
        first: usize,
        batch: Batch,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Batch> {
        if let Some(error) = self.failure.take() {
            return Err(error);
        }

        let own: Vec<&WindowNode> = calls.iter().filter(|call| is_stepwise(call)).collect();
        let mut values: Vec<Vector> =
            own.iter().map(|call| Vector::for_type(call.ty.oid, batch.rows)).collect();
        let (mut running, mut held, mut done) = (self.resume(&own, rows), 0, 0);
        while done < batch.rows && held < COLUMN_BYTES {
            let row = first + done;
            let step = async {
                cx.state.env().go_on(row)?;
                if row == self.partition.end {
                    running = self.begin(&own, rows, &cx.state.env())?;
                }
                push_values(&mut running, row, &mut values, &mut held, cx).await
            };
            match step.await {
                Ok(()) => done += 1,
                // A LIMIT may prevent that this row is read.
                Err(error) if done > 0 && is_of_value(&error) && !calls.iter().any(is_volatile) => {
                    self.failure = Some(error);
                    values = values.iter().map(|values| values.slice(0..done)).collect();
                    break;
                }
                Err(error) => return Err(error),
            }
        }

        for (Partition { peers, groups, range, .. }, progress) in running {
            self.paused.push((Peers { peers, groups, range }, progress));
        }
        let mut batch = batch.slice(0, done);
        let width = batch.columns.len() - calls.len();
        let columns = batch.columns[width..].iter_mut().zip(calls);
        let columns = columns.filter(|(_, call)| is_stepwise(call));
        columns.zip(values).for_each(|((column, _), values)| *column = Arc::new(values));
        Ok(batch)
    }

    /// Goes on in the open partition, which has grown and now begins the rows.
    pub(super) fn continued(
        self,
        begins: Vec<Boundary>,
        calls: &[WindowNode],
        rows: &Batch,
        env: &Env<'_>,
    ) -> SqlResult<VolatileCalls> {
        let own: Vec<&WindowNode> = calls.iter().filter(|call| is_stepwise(call)).collect();
        let mut next = VolatileCalls::new(begins);
        for ((grown, _), (_, progress)) in next.begin(&own, rows, env)?.into_iter().zip(self.paused)
        {
            let Partition { peers, groups, range, .. } = grown;
            next.paused.push((Peers { peers, groups, range }, progress));
        }
        Ok(next)
    }

    fn resume<'a>(&mut self, calls: &[&'a WindowNode], rows: &'a Batch) -> Vec<Running<'a>> {
        let (first, count) = (self.partition.start, self.partition.len());
        let mut running = Vec::new();
        for ((Peers { peers, groups, range }, progress), &call) in self.paused.drain(..).zip(calls)
        {
            running.push((Partition { call, rows, first, count, peers, groups, range }, progress));
        }
        running
    }

    /// Goes on to the next partition.
    fn begin<'a>(
        &mut self,
        calls: &[&'a WindowNode],
        rows: &'a Batch,
        env: &Env<'_>,
    ) -> SqlResult<Vec<Running<'a>>> {
        let first = self.partition.end;
        let rest = self.begins[first + 1..]
            .iter()
            .take_while(|begins| **begins != Boundary::Partition)
            .count();
        self.partition = first..first + 1 + rest;

        let mut running = Vec::new();
        for &call in calls {
            let partition =
                Partition::new(call, rows, first, &self.begins[self.partition.clone()], env)?;
            let types = call.args.iter().map(|arg| arg.ty).collect();
            running.push((partition, Progress { types, ..Progress::default() }));
        }
        Ok(running)
    }
}

impl Progress {
    /// Computes the value of a plain function for a row, or finds the rows that an aggregate lacks.
    async fn move_to(
        &mut self,
        partition: &Partition<'_>,
        at: usize,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        match partition.call.function {
            WindowFunction::Aggregate(function) => {
                let (from, to) = partition.frame(at, &cx.state.env())?;
                let (start, end) = self.frame;
                let moves = partition.call.has_inverse && start < from && from < end;
                let goes_on = (from == start || moves) && to >= end;
                if at > 0 && goes_on && partition.call.frame.exclude.is_none() {
                    (self.missing, self.left) = (vec![(end.max(from), to)], start..from);
                    self.value = self.value.take().filter(|_| !moves);
                } else {
                    self.missing = partition.pieces(at, &cx.state.env())?;
                    (self.state, self.value, self.answer) = (Some(function.start()), None, None);
                }
                self.frame = (from, to);
            }

            WindowFunction::Ntile => {
                if self.buckets.is_none() {
                    let buckets = cx.evaluate(|env| partition.buckets(at, env)).await?;
                    self.buckets = buckets.map(|buckets| (at, buckets));
                }
                let bucket = self
                    .buckets
                    .map(|(first, buckets)| bucket_of(at - first, partition.count, buckets));
                self.value = bucket.map(|bucket| Datum::Int4(bucket as i32 + 1));
            }
            _ => self.value = Some(cx.evaluate(|env| partition.value(at, env)).await?),
        }
        Ok(())
    }

    async fn run_user_aggregate(
        &mut self,
        partition: &Partition<'_>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        let call = partition.call;
        let (Some(at), WindowFunction::Aggregate(gather), None) =
            (call.user_aggregate, call.function, &self.value)
        else {
            return Ok(());
        };
        let rows = match self.state.replace(gather.start()) {
            Some(rows) => {
                rows.finish(&cx.state.env().context().typed(&self.types, gathered_type(call)))?
            }
            None => Datum::Null,
        };

        let left = std::mem::take(&mut self.left);
        let left = gathered(&self.types, partition, gather, left, cx).await?;
        let earlier = self.answer.take().unwrap_or(Datum::Null);
        let mut answer =
            Box::pin(cx.answer(&Question { at, args: vec![rows, earlier, left] })).await?;

        // The inverse function has given up.
        if matches!(answer, Datum::Null) {
            let rows =
                gathered(&self.types, partition, gather, self.frame.0..self.frame.1, cx).await?;
            let args = vec![rows, Datum::Null, Datum::Null];
            answer = Box::pin(cx.answer(&Question { at, args })).await?;
        }
        let Datum::Record(answer) = answer else { return mismatch() };
        self.value = answer.values.first().cloned();
        self.answer = Some(Datum::Record(answer));
        Ok(())
    }

    /// Rows with the same frame share one value.
    fn value(&mut self, call: &WindowNode, held: &mut usize, env: &Env<'_>) -> SqlResult<Datum> {
        if let (None, Some(state)) = (&self.value, &self.state) {
            let context = env.context().typed(&self.types, call.ty);
            self.value = Some(finish(state.as_ref(), held, &context)?);
        }
        Ok(self.value.clone().unwrap_or(Datum::Null))
    }
}

/// Appends the value of each call for a row.
async fn push_values(
    running: &mut [Running<'_>],
    row: usize,
    values: &mut [Vector],
    held: &mut usize,
    cx: &mut Cx<'_>,
) -> ExecResult<()> {
    for (partition, progress) in running.iter_mut() {
        progress.move_to(partition, row - partition.first, cx).await?;
    }

    feed(running, cx).await?;
    for ((partition, progress), values) in running.iter_mut().zip(values) {
        progress.run_user_aggregate(partition, cx).await?;
        values.push(progress.value(partition.call, held, &cx.state.env())?);
    }
    Ok(())
}

/// The arguments of some rows, as a user-defined aggregate takes them.
async fn gathered(
    types: &[SqlType],
    partition: &Partition<'_>,
    gather: &'static functions::Aggregate,
    rows: Range<usize>,
    cx: &mut Cx<'_>,
) -> ExecResult<Datum> {
    let (mut state, ty) = (gather.start(), gathered_type(partition.call));
    for row in rows {
        cx.state.env().go_on(row)?;
        cx.evaluate(|env| {
            partition.feed(gather, state.as_mut(), row, &env.context().typed(types, ty), env)
        })
        .await?;
    }
    Ok(state.finish(&cx.state.env().context().typed(types, ty))?)
}

/// The result of the call's built-in aggregate.
fn gathered_type(call: &WindowNode) -> SqlType {
    if call.user_aggregate.is_some() { SqlType::new(oid::RECORD_ARRAY) } else { call.ty }
}

/// The first row that some aggregate lacks.
fn first_missing(running: &[Running<'_>]) -> Option<usize> {
    let pieces = running.iter().flat_map(|(_, progress)| &progress.missing);
    pieces.filter(|(from, to)| from < to).map(|(from, _)| *from).min()
}

async fn feed(running: &mut [Running<'_>], cx: &mut Cx<'_>) -> ExecResult<()> {
    while let Some(row) = first_missing(running) {
        cx.state.env().go_on(row)?;
        for (partition, Progress { types, state, missing, value, .. }) in running.iter_mut() {
            let WindowFunction::Aggregate(function) = partition.call.function else { continue };
            let piece = missing.iter_mut().find(|piece| piece.0 == row && row < piece.1);
            let (Some(piece), Some(state)) = (piece, state) else { continue };
            piece.0 += 1;
            *value = None;

            cx.evaluate(|env| {
                let context = env.context().typed(&types[..], gathered_type(partition.call));
                partition.feed(function, state.as_mut(), row, &context, env)
            })
            .await?;
        }
    }
    Ok(())
}
