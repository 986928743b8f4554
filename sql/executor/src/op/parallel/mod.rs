//! Large joins run as tasks on all cores of all nodes (`docs/design/queries.md#parallel-joins`).
//!
//! ```text
//! gateway    context → strategy → stages, stream → scheduler
//!                                                      │ message
//! each node                         exchange ← task ← worker
//! ```
//!
//! The plan is the same either way. When the highest operator that tasks could run begins, a [`GatherOp`] takes its place.

mod context;
mod exchange;
mod hash;
mod message;
mod scheduler;
mod stages;
mod strategy;
mod stream;
mod task;
mod worker;

pub use message::{JoinRequest, JoinResponse};
pub use worker::{Peers, Worker, WorkerCounts};

use super::limit::bounds;
use super::{Operator, Step, build, build_over, mismatch};
use crate::errors::ExecResult;
use crate::pushdown::stage::encode_top;
use crate::state::{Cx, State};
use base::NodeId;
use plan::Batch;
use plan::expr::Expr;
use plan::hints::Methods;
use plan::physical::{AggregateNode, Op, PhysicalPlan};
use scheduler::{Scheduler, StageRun};
use stages::StageBuilder;
use std::collections::BTreeMap;
use std::sync::Arc;
use strategy::{DEPTH_MAX, Method, Strategy};
use stream::Role;
use types::SqlType;
use worker::OpenJoin;

/// A row that is looked up counts as so many that are hashed.
const LOOKUP_WEIGHT: f64 = 8.0;

/// What a session offers to a large join.
pub struct Parallelism {
    pub worker: Arc<Worker>,
    /// From so many rows on a join is large.
    pub rows_min: u64,
}

/// What tasks have done for a join, for EXPLAIN ANALYZE.
pub(crate) struct JoinStats {
    method: Method,
    rows: BTreeMap<NodeId, u64>,
}

impl JoinStats {
    pub(crate) fn details(&self) -> [(&'static str, String); 2] {
        let method = match self.method {
            Method::Broadcast => "broadcast",
            Method::InPlace => "in place",
            Method::Exchange => "hash exchange",
            Method::Lookup => "lookup",
        };
        let rows: Vec<String> =
            self.rows.iter().map(|(node, rows)| format!("{node}={rows}")).collect();
        let rows = if rows.is_empty() { "none".to_owned() } else { rows.join(", ") };
        [("Distribution", method.to_owned()), ("Rows by Node", rows)]
    }
}

/// The expected size of the largest join or aggregate whose rows flow into an operator; 0 for most operators.
pub(super) fn size(mut node: &PhysicalPlan) -> u64 {
    let mut largest: f64 = 0.0;
    for _ in 0..DEPTH_MAX {
        let (rows, input) = match &node.op {
            Op::HashJoin(join) => (join.left.rows + join.right.rows, &join.left),
            Op::LookupJoin(join) => (join.left.rows.max(node.rows) * LOOKUP_WEIGHT, &join.left),
            Op::Aggregate(plan) => {
                (if plan.groups.is_empty() { 0.0 } else { node.rows }, &plan.input)
            }
            Op::Filter { input, .. }
            | Op::Project { input, .. }
            | Op::Sort { input, limit: Some(_), .. } => (0.0, &**input),
            _ => break,
        };
        (largest, node) = (largest.max(rows), input);
    }
    largest as u64
}

/// What takes the place of an operator of this [`size`], if tasks may be worth their start.
pub(super) fn gather(node: &PhysicalPlan, size: u64, state: &State) -> Option<Box<dyn Operator>> {
    let parallelism = state.host.parallelism(size)?;
    if !is_enabled(Methods::PARALLEL_JOIN, state) {
        return None;
    }

    // The estimates of joins multiply, also over small tables.
    let is_large = |node: &PhysicalPlan| {
        matches!(node.op, Op::Scan(_)) && node.rows * LOOKUP_WEIGHT >= parallelism.rows_min as f64
    };
    if !node.descendants().any(is_large) || !context::allows(node, state) {
        return None;
    }
    Some(Box::new(GatherOp { parallelism, running: None, merging: None }))
}

fn is_enabled(method: Methods, state: &State) -> bool {
    state.plan.options.as_ref().is_none_or(|own| !own.disabled.has(method))
}

struct GatherOp {
    parallelism: Parallelism,
    running: Option<Box<dyn Operator>>,
    /// Takes the place of an aggregate that tasks compute in part.
    merging: Option<PhysicalPlan>,
}

impl Step for GatherOp {
    async fn step(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        if self.running.is_none() {
            let started = Box::pin(self.start(node, cx)).await?;
            self.running = Some(started.unwrap_or_else(|| build_over(node, &mut build)));
        }
        let Some(running) = &mut self.running else { return mismatch() };
        running.next(self.merging.as_ref().unwrap_or(node), cx).await
    }
}

impl GatherOp {
    /// `None` if the gateway has to run this operator. Those below it may still be distributed.
    async fn start(
        &mut self,
        node: &PhysicalPlan,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Option<Box<dyn Operator>>> {
        let top = top_code(node, cx.state).filter(|_| is_enabled(Methods::GATHER_MERGE, cx.state));
        let mut distributed = match &node.op {
            Op::Sort { input, .. } if top.is_some() => &**input,
            _ => node,
        };
        let nodes = self.parallelism.worker.nodes_for(node);
        if nodes.is_empty() {
            return Ok(None);
        }
        let mut strategy = Strategy::new(self.parallelism.rows_min, nodes.len());
        strategy.examine(distributed, 0, cx).await?;

        let mut aggregate = None;
        if let Op::Aggregate(plan) = &node.op
            && splits(plan)
            && !strategy.is_distributed(node)
        {
            (distributed, aggregate) = (&plan.input, Some(&**plan));
        }
        if !strategy.is_distributed(distributed) {
            return Ok(None);
        }
        let snapshot = txn::SharedSnapshot::of(cx.txn).await?;

        // A runtime filter from above lets other rows pass in each run.
        let is_filtered =
            node.descendants().any(|node| !cx.state.runtime_filters.of_scan(node.id).is_empty());
        let scheduler = Scheduler::new(
            OpenJoin::new(self.parallelism.worker.clone()),
            snapshot,
            nodes,
            node.id,
        );
        let mut stages = StageBuilder::new(strategy, scheduler, size(node) as f64);
        let mut stream = stages.stream(distributed, cx).await?;
        if let Some(code) = top {
            stream.push(code.into(), None, Role::Other);
        }
        let mut partial = None;
        if let Some(plan) = aggregate {
            partial = Some(stages.partial(plan, cx).await?);
            self.merging = Some(merging(node, plan));
        }

        let is_whole = std::ptr::eq(distributed, node);
        let run = stages.gather(stream, partial, is_whole && !is_filtered, cx).await?;
        let mut rows: Option<Box<dyn Operator>> =
            Some(Box::new(TaskRows(Some((run, stages.scheduler)))));
        if is_whole {
            return Ok(rows);
        }
        Ok(Some(build_over(self.merging.as_ref().unwrap_or(node), &mut |_| {
            rows.take().expect("one input")
        })))
    }
}

/// The rows of the last stage. The join is closed behind the last one.
struct TaskRows(Option<(StageRun, Scheduler)>);

impl Step for TaskRows {
    async fn step(&mut self, _: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let Some((run, scheduler)) = &mut self.0 else { return Ok(None) };
        cx.state.pause().await?;
        let next = scheduler.next(run, cx.state).await;
        if !matches!(next, Ok(Some(_))) {
            self.0 = None;
        }
        next
    }
}

/// For a sort with a limit: the operator by which each task keeps only its first rows.
fn top_code(node: &PhysicalPlan, state: &State) -> Option<Vec<u8>> {
    let Op::Sort { keys, presorted: 0, limit: Some(limit), .. } = &node.op else { return None };
    let is_open = |part: &Expr| {
        matches!(part.kind, plan::expr::ExprKind::Awaited { .. })
            || plan::volatility::is_volatile(part)
    };
    // A search for nearest vectors begins again if too few rows reach the sort.
    let searches =
        |node: &PhysicalPlan| matches!(&node.op, Op::Scan(scan) if scan.search.is_some());
    if limit.limit.iter().chain(&limit.offset).any(|bound| bound.any(&is_open))
        || node.descendants().any(searches)
    {
        return None;
    }

    let bounds = bounds(limit, &state.env()).ok().filter(|bounds| bounds.take != Some(0))?;
    Some(encode_top(&node.types, keys, bounds.wanted()?))
}

fn is_join(node: &PhysicalPlan) -> bool {
    matches!(node.op, Op::HashJoin(_) | Op::LookupJoin(_))
}

/// True if an aggregate that tasks can run can also be computed in parts.
fn splits(plan: &AggregateNode) -> bool {
    !plan.merges && !plan.calls.iter().any(|call| call.distinct)
}

/// A partial aggregate gives its groups, and behind them the encoded state of each call.
fn partial_types(groups: &[Expr], calls: usize) -> Vec<SqlType> {
    groups.iter().map(|group| group.ty).chain(std::iter::repeat_n(SqlType::BYTEA, calls)).collect()
}

/// The aggregate that merges them.
fn merging(node: &PhysicalPlan, plan: &AggregateNode) -> PhysicalPlan {
    let op = Op::Aggregate(Box::new(AggregateNode {
        input: PhysicalPlan {
            id: plan.input.id,
            types: partial_types(&plan.groups, plan.calls.len()),
            ..PhysicalPlan::empty()
        },
        groups: plan
            .groups
            .iter()
            .enumerate()
            .map(|(slot, group)| Expr::slot(slot, group.ty))
            .collect(),
        calls: plan.calls.clone(),
        sets: None,
        marks: Vec::new(),
        merges: true,
        presorted: Vec::new(),
    }));

    PhysicalPlan {
        id: node.id,
        op,
        types: node.types.clone(),
        rows: node.rows,
        ..PhysicalPlan::empty()
    }
}
