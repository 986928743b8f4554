//! The operators. Each holds its own state; the plan node it runs is handed in on every call, so
//! that a plan is shared by all its executions.

mod aggregate;
mod basic;
mod distinct;
mod fetch;
mod foreign_scan;
mod fragment;
mod function;
mod hash_join;
mod host_rows;
mod join;
mod lateral_sets;
mod limit;
mod lock;
mod lookup_join;
mod materialize;
mod merge_append;
mod merge_join;
mod misses;
mod nearest;
mod nearest_shapes;
mod nested_loop;
pub mod parallel;
mod past_scan;
mod portions;
mod prefetch;
mod project_set;
mod scan;
mod scroll;
mod search;
mod search_levels;
mod segments;
mod set_op;
mod sort;
mod steps;
mod window;
mod with;

pub(crate) use function::call_host;
pub(crate) use hash_join::build::BuildSide;
pub(crate) use nearest::SearchRound;
pub(crate) use prefetch::{PrefetchedRows, Prefetcher};
pub use scan::key_set;
pub(crate) use scan::{RowKeys, allowed_method};
pub use scroll::ScanDirection;
pub(crate) use scroll::build_scrolling;
pub(crate) use search_levels::SearchLevels;

use crate::deep::Deep;
use crate::errors::{ExecResult, wrong_node};
use crate::reuse::{Frame, FrameFuture};
use crate::spill::Store;
use crate::state::{Cx, UNCHECKED_CALLS};
use crate::write::{DeleteOp, InheritedWriteOp, InsertOp, MergeOp, UpdateOp};
use plan::batch::Batch;
use plan::expr::Expr;
use plan::physical::{Op, PhysicalPlan};
use plan::walk::{deep, is_deep};

/// The next rows of an operator.
type NextRows<'a> = FrameFuture<'a, ExecResult<Option<Batch>>>;

/// A running operator.
pub trait Operator: Send {
    /// The next rows; `None` at the end, and then no more calls.
    fn next<'a>(&'a mut self, node: &'a PhysicalPlan, cx: &'a mut Cx<'_>) -> NextRows<'a>;

    /// The same with room for the future.
    fn next_in<'a>(
        &'a mut self,
        _frame: &'a mut Frame,
        node: &'a PhysicalPlan,
        cx: &'a mut Cx<'_>,
    ) -> NextRows<'a> {
        self.next(node, cx)
    }

    /// Makes it as it was before its first step; false if it has to be built again. What [`build`] returns never has to.
    fn reset(&mut self) -> bool;
}

/// What an operator does for its next rows. This is how operators are written: it makes them an
/// [`Operator`], which can be called without knowing which one it is.
pub(crate) trait Step: Send {
    /// As [`Operator::next`].
    fn step(
        &mut self,
        node: &PhysicalPlan,
        cx: &mut Cx<'_>,
    ) -> impl Future<Output = ExecResult<Option<Batch>>> + Send;

    /// As [`Operator::reset`], after any step that has not failed. It resets its inputs too, and keeps only what follows
    /// from the plan, and small empty buffers.
    fn reset(&mut self) -> bool {
        false
    }
}

async fn counted_step(
    operator: &mut impl Step,
    node: &PhysicalPlan,
    cx: &mut Cx<'_>,
) -> ExecResult<Option<Batch>> {
    let batch = operator.step(node, cx).await?;
    cx.state.note_step(batch.as_ref().map_or(0, |batch| batch.rows as u64));
    Ok(batch)
}

impl<T: Step> Operator for T {
    fn next<'a>(&'a mut self, node: &'a PhysicalPlan, cx: &'a mut Cx<'_>) -> NextRows<'a> {
        FrameFuture::boxed(counted_step(self, node, cx))
    }

    fn next_in<'a>(
        &'a mut self,
        frame: &'a mut Frame,
        node: &'a PhysicalPlan,
        cx: &'a mut Cx<'_>,
    ) -> NextRows<'a> {
        frame.hold_with(|| counted_step(self, node, cx))
    }

    fn reset(&mut self) -> bool {
        Step::reset(self)
    }
}

/// Starts an operator.
pub fn build(node: &PhysicalPlan) -> Box<dyn Operator> {
    Box::new(CountingOp { join_size: parallel::size(node), ..CountingOp::new(build_inner(node)) })
}

fn build_inner(node: &PhysicalPlan) -> Box<dyn Operator> {
    // Most partitions may be pruned when the statement runs.
    deep(|| match node.op {
        Op::Append { .. } => build_over(node, &mut build_later),
        _ => build_over(node, &mut build),
    })
}

/// Starts an operator at its first step.
fn build_later(node: &PhysicalPlan) -> Box<dyn Operator> {
    Box::new(CountingOp {
        inner: None,
        join_size: parallel::size(node),
        ..CountingOp::new(ended())
    })
}

/// The same for an operator that stays as it is.
fn counted(inner: Box<dyn Operator>) -> Box<dyn Operator> {
    Box::new(CountingOp::new(inner))
}

/// Takes the place of operators that are not called any more.
pub(crate) fn ended() -> Box<dyn Operator> {
    Box::new(basic::EndedOp)
}

/// The input and the expressions of a projection. Any other node stands for itself.
pub(crate) fn below_projection(node: &PhysicalPlan) -> (&PhysicalPlan, Option<&[Expr]>) {
    match &node.op {
        Op::Project { input, exprs } => (input, Some(exprs)),
        _ => (node, None),
    }
}

/// The operator itself; `build` starts its inputs.
fn build_over(
    node: &PhysicalPlan,
    build: &mut dyn FnMut(&PhysicalPlan) -> Box<dyn Operator>,
) -> Box<dyn Operator> {
    match &node.op {
        // `Unit` gives one row without columns, `Empty` gives no row.
        Op::Unit | Op::Empty | Op::Values { .. } => Box::new(basic::ValuesOp::default()),
        Op::Scan(scan) => Box::new(scan::ScanOp::new(node.id, scan)),
        Op::HostRows { .. } => Box::new(host_rows::HostRowsOp::default()),
        Op::PastScan(_) => Box::new(past_scan::PastScanOp::default()),
        Op::ForeignScan(_) => Box::new(foreign_scan::ForeignScanOp::default()),
        Op::Function { .. } => Box::new(function::FunctionOp::default()),
        Op::CteScan { .. } => Box::new(with::CteScanOp::default()),
        Op::Materialize { .. } => Box::new(materialize::MaterializeOp::default()),
        Op::Filter { input, .. } => {
            Box::new(basic::FilterOp { input: portions::Portions::new(build(input)), rest: None })
        }
        Op::Project { input, .. } => {
            Box::new(basic::ProjectOp { input: portions::Portions::new(build(input)) })
        }
        Op::Aggregate(a) if a.presorted.is_empty() => {
            Box::new(aggregate::AggregateOp::new(build(&a.input), true))
        }
        Op::Aggregate(a) => Box::new(segments::SegmentedOp::new(
            build(&a.input),
            &a.presorted,
            |input, is_one_run| {
                // Groups that were spilled come last, which only those of one run may.
                Box::new(aggregate::AggregateOp::new(input, is_one_run))
            },
        )),
        Op::Window { input, presorted, .. } if !presorted.is_empty() => {
            Box::new(segments::SegmentedOp::new(build(input), presorted, |input, _| {
                Box::new(window::WindowOp::new(input))
            }))
        }
        Op::Window { input, .. } => Box::new(window::WindowOp::new(build(input))),
        Op::ProjectSet { input, .. } => Box::new(project_set::ProjectSetOp::new(build(input))),
        Op::HashJoin(join) if !join.batch_keys.is_empty() => {
            Box::new(hash_join::BatchedJoinOp::new(build(&join.left)))
        }
        Op::HashJoin(join) => {
            Box::new(hash_join::HashJoinOp::new(build(&join.left), build(&join.right)))
        }
        Op::LookupJoin(join) => Box::new(lookup_join::LookupOp::new(join, build(&join.left))),
        Op::MergeJoin(join) => {
            Box::new(merge_join::MergeJoinOp::new(build(&join.left), build(&join.right)))
        }
        Op::NestedLoop(join) => {
            // A lateral side is started anew for each left row.
            let right = (!join.lateral).then(|| build(&join.right));
            Box::new(nested_loop::NestedOp::new(build(&join.left), right))
        }
        Op::Sort { input, presorted: 0, .. } => Box::new(sort::SortOp::new(build(input))),
        Op::Sort { input, keys, presorted, .. } => {
            Box::new(segments::SegmentedOp::new(build(input), &keys[..*presorted], |input, _| {
                Box::new(sort::SortOp::new(input))
            }))
        }
        Op::Fetch { input, .. } => Box::new(fetch::FetchOp::new(build(input))),
        Op::Limit { input, .. } => Box::new(limit::LimitOp::new(build(input))),
        Op::Distinct { input, .. } => Box::new(distinct::DistinctOp::new(build(input))),
        Op::Append { inputs, merges: true, .. } => {
            Box::new(merge_append::MergeAppendOp::new(inputs.iter().map(build).collect()))
        }
        Op::Append { inputs, .. } => Box::new(basic::AppendOp {
            inputs: inputs.iter().map(build).collect(),
            at: 0,
            has_begun: false,
        }),
        Op::SetOp { left, right, .. } => Box::new(set_op::SetOpOp::new(build(left), build(right))),
        Op::Recursive { base, .. } => Box::new(with::RecursiveOp::new(build(base))),
        Op::Lock { input, .. } => Box::new(lock::LockOp::new(build(input))),
        Op::With { body, .. } => Box::new(with::WithOp { body: build(body), started: false }),
        Op::Steps { .. } => Box::new(steps::StepsOp::default()),
        Op::Insert(insert) => Box::new(InsertOp::new(build(&insert.input))),
        Op::Update(update) => Box::new(UpdateOp::new(build(&update.input))),
        Op::Delete(delete) => Box::new(DeleteOp::new(build(&delete.input))),
        Op::Merge(merge) => Box::new(MergeOp::new(build(&merge.input))),
        Op::InheritedWrite(spread) => Box::new(InheritedWriteOp::new(build(&spread.input))),
    }
}

/// Where a statement pauses or ends, between two batches of any operator. Counts for EXPLAIN ANALYZE.
struct CountingOp {
    /// `None` until it is built, also after a run of one that cannot be reset.
    inner: Option<Box<dyn Operator>>,
    frame: Frame,
    started: bool,
    /// See [`parallel::size`]; and whether this run has tried to distribute it.
    join_size: u64,
    is_placed: bool,
    /// A batch that is given row by row, and its next row.
    rest: Option<(Batch, usize)>,
}

impl CountingOp {
    fn new(inner: Box<dyn Operator>) -> CountingOp {
        CountingOp {
            inner: Some(inner),
            frame: Frame::default(),
            started: false,
            join_size: 0,
            is_placed: false,
            rest: None,
        }
    }

    fn next_batch<'a>(&'a mut self, node: &'a PhysicalPlan, cx: &'a mut Cx<'_>) -> NextRows<'a> {
        if self.join_size > 0
            && !std::mem::replace(&mut self.is_placed, true)
            && let Some(gather) = parallel::gather(node, self.join_size, cx.state)
        {
            self.inner = Some(gather);
        }
        let inner = self.inner.get_or_insert_with(|| build_inner(node));
        inner.next_in(&mut self.frame, node, cx)
    }

    async fn next_row(
        &mut self,
        node: &PhysicalPlan,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Option<Batch>> {
        loop {
            if let Some((batch, at)) = &mut self.rest
                && *at < batch.rows
            {
                let rows = cx.state.stride(node.id).min(batch.rows - *at);
                *at += rows;
                return Ok(Some(batch.slice(*at - rows, rows)));
            }
            match self.next_batch(node, cx).await? {
                Some(batch) if batch.rows > 1 => self.rest = Some((batch, 0)),
                other => return Ok(other),
            }
        }
    }

    /// The next rows of the operator itself. It polls those below it, so a deep plan may need more stack than there is.
    fn pull<'a>(&'a mut self, node: &'a PhysicalPlan, cx: &'a mut Cx<'_>) -> NextRows<'a> {
        let next = match cx.state.is_paced(node.id) && !node.is_single_row() {
            true => FrameFuture::boxed(self.next_row(node, cx)),
            false => self.next_batch(node, cx),
        };
        if is_deep() { FrameFuture::boxed(Deep::new(Box::pin(next))) } else { next }
    }
}

impl Operator for CountingOp {
    fn reset(&mut self) -> bool {
        (self.started, self.is_placed, self.rest) = (false, false, None);
        deep(|| drop(self.inner.take_if(|inner| !inner.reset())));
        true
    }

    fn next<'a>(&'a mut self, node: &'a PhysicalPlan, cx: &'a mut Cx<'_>) -> NextRows<'a> {
        if cx.state.unchecked_calls > 0 && cx.state.stats.is_none() {
            cx.state.unchecked_calls -= 1;
            return self.pull(node, cx);
        }

        // The client has cancelled the statement, for example, or its time is over.
        if let Some(error) = cx.state.host.interrupted() {
            return FrameFuture::boxed(std::future::ready(Err(error.into())));
        }

        // Most calls need neither a pause nor statistics, and should not cost an allocation.
        let is_time_slice_over = cx.state.host.is_time_slice_over();
        if cx.state.stats.is_none() && !is_time_slice_over {
            cx.state.unchecked_calls = UNCHECKED_CALLS;
            return self.pull(node, cx);
        }

        FrameFuture::boxed(async move {
            cx.state.yield_if_due().await;
            if cx.state.stats.is_none() {
                return self.pull(node, cx).await;
            }

            let before = cx.state.host.functions().clock_timestamp();
            let batch = self.pull(node, cx).await?;
            let after = cx.state.host.functions().clock_timestamp();

            // A lateral side starts again for each left row, and each of these runs is a loop.
            let first = !std::mem::replace(&mut self.started, true);
            if let Some(stats) = cx.state.stats_of(node.id) {
                stats.loops += u64::from(first);
                stats.rows += batch.as_ref().map_or(0, |b| b.rows as u64);
                stats.micros += after - before;
            }
            Ok(batch)
        })
    }
}

/// Pulls everything from an operator, to be read again and again.
async fn keep(
    operator: &mut Box<dyn Operator>,
    node: &PhysicalPlan,
    cx: &mut Cx<'_>,
) -> ExecResult<Store> {
    let mut out = Store::default();
    while let Some(batch) = operator.next(node, cx).await? {
        out.push(batch, cx.state).await?;
    }
    Ok(out)
}

pub(crate) fn mismatch<T>() -> ExecResult<T> {
    Err(wrong_node())
}
