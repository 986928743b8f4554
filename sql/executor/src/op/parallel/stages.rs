//! Cuts a plan into stages, and runs all but the last. What each one has left decides how the plan goes on.

use super::exchange::ExchangeWriter;
use super::message::{Sink, StagePlan};
use super::scheduler::{Scheduler, StageRun};
use super::strategy::{Method, Strategy};
use super::stream::{ALIGNED_INPUTS_MAX, Layout, Role, Stream};
use super::{JoinStats, merging};
use crate::errors::ExecResult;
use crate::host::TableUse;
use crate::op::hash_join::{checks_left_first, is_left_first, tell_left, tell_right};
use crate::op::join::needs_partner;
use crate::op::scan::is_empty_scan;
use crate::op::{BuildSide, Operator, build, mismatch};
use crate::pushdown::stage::decode_exprs;
use crate::state::{Cx, State};
use base::codec::Blob;
use base::layout::table_span;
use base::{BoxFuture, Key, Span};
use plan::Batch;
use plan::eval::values::is_integer;
use plan::expr::Expr;
use plan::physical::{AggregateNode, HashJoin, Op, PhysicalPlan};
use txn::{Division, SharedSnapshot};
use types::SqlType;

/// Each processor gets up to so many tasks of at least `TASK_ROWS_MIN`, which evens out their sizes.
const TASKS_PER_SLOT: usize = 4;
const TASK_ROWS_MIN: f64 = 100_000.0;
const TASK_ROWS_MAX: f64 = 1_000_000.0;

/// The gateway knows the size of each partition of each task.
const TASKS_MAX: usize = 2_048;
const PARTITIONS_MAX: usize = 512;

/// What a range holds is cut into a multiple of this, so that its replicas get equal shares.
const PARTS_PER_RANGE: usize = 6;
const CUT_ROWS_MIN: u64 = 128;

/// Most bytes that are sent to all nodes, or read back from an exchange.
const BROADCAST_BYTES_MAX: usize = 32 << 20;

/// More keys make no runtime filter.
const FILTER_ROWS_MAX: u64 = 256 << 10;

/// A partial aggregate pays if a group has so many rows.
const GROUP_ROWS_MIN: f64 = 4.0;

/// Bytes of all pages that wait at the gateway, and of a single one.
const WAITING_BYTES: usize = 64 << 20;
const PAGE_BYTES_MAX: usize = 4 << 20;

/// Pages shrink with the threshold for large joins, so that small tables have several.
const PAGE_BYTES_PER_ROW: f64 = 128.0;

pub(super) struct StageBuilder {
    pub(super) strategy: Strategy,
    pub(super) scheduler: Scheduler,
    /// The same for all exchanges, so that rows stay where they are for the next join on their key.
    partitions: usize,
}

/// A side of a join, as far as it has come.
enum Side {
    Unread,
    Stream(Stream),
    /// The gateway has read these rows from this operator.
    Begun(Vec<Batch>, Box<dyn Operator>),
}

fn task_count(rows: f64, slots: usize) -> usize {
    let even = ((rows / TASK_ROWS_MIN) as usize).clamp(slots, TASKS_PER_SLOT * slots);
    even.max(((rows / TASK_ROWS_MAX) as usize).min(TASKS_MAX)).next_multiple_of(slots)
}

impl StageBuilder {
    /// For joins of about so many rows.
    pub(super) fn new(strategy: Strategy, scheduler: Scheduler, rows: f64) -> StageBuilder {
        let partitions = task_count(rows, scheduler.slots()).min(PARTITIONS_MAX);
        StageBuilder { strategy, scheduler, partitions }
    }

    /// The rows of an operator that is distributed.
    pub(super) fn stream<'a>(
        &'a mut self,
        node: &'a PhysicalPlan,
        cx: &'a mut Cx<'_>,
    ) -> BoxFuture<'a, ExecResult<Stream>> {
        let stream: BoxFuture<'a, _> = Box::pin(async move {
            let (mut stream, role) = match &node.op {
                Op::HashJoin(join) => return self.join(node, join, cx).await,
                Op::Aggregate(plan) => return self.aggregate(node, plan, cx).await,
                Op::Scan(scan) => {
                    let spans = self.strategy.spans[&node.id].clone();
                    note_reads(&spans, cx).await?;
                    cx.state.host.count(TableUse::Read { scan, scans: 1, rows: 0 });
                    return Ok(Stream::of_scan(self.code(node), node.id, scan, spans, node.rows));
                }

                Op::Filter { input, .. } => (self.stream(input, cx).await?, Role::Other),
                Op::Project { input, exprs } => {
                    let mut stream = self.stream(input, cx).await?;
                    stream.project(exprs);
                    (stream, Role::Other)
                }
                Op::Append { inputs, .. } => (self.append(inputs, cx).await?, Role::Other),
                Op::LookupJoin(join) => {
                    note_reads(&[table_span(join.right.table.storage_id)], cx).await?;
                    note_method(node, Method::Lookup, cx.state);
                    (
                        self.stream(&join.left, cx).await?,
                        Role::Lookup(Box::new(join.right.clone()), join.right_id),
                    )
                }
                _ => return mismatch(),
            };
            stream.push(self.code(node), Some(node.id), role);
            Ok(stream)
        });
        Box::pin(crate::Deep::new(stream))
    }

    fn code(&self, node: &PhysicalPlan) -> Blob {
        self.strategy.codes[&node.id].clone()
    }

    async fn append(&mut self, inputs: &[PhysicalPlan], cx: &mut Cx<'_>) -> ExecResult<Stream> {
        let mut stream = self.stream(&inputs[0], cx).await?;
        for input in &inputs[1..] {
            stream.append(self.stream(input, cx).await?);
        }
        if stream.scans().count() > ALIGNED_INPUTS_MAX {
            stream.keys.clear();
        }
        Ok(stream)
    }

    /// Brings the rows of each group into one task.
    async fn aggregate(
        &mut self,
        node: &PhysicalPlan,
        plan: &AggregateNode,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Stream> {
        let mut stream = self.stream(&plan.input, cx).await?;
        let width = stream.keys_among(&plan.groups);
        let is_hashed = stream.layout == Layout::Hashed;

        if !is_hashed && self.divides_well(&stream, width, plan.groups.len()).await? {
            stream.align(width);
        } else if !is_hashed || width < stream.keys.len() {
            if super::splits(plan) && node.rows * GROUP_ROWS_MIN <= plan.input.rows {
                return self.aggregate_in_parts(node, plan, stream, cx).await;
            }
            stream = self.exchange(stream, None, &plan.input.types, &plan.groups, cx).await?;
        }
        stream.project(&plan.groups);
        stream.push(self.code(node), Some(node.id), Role::Other);
        Ok(stream)
    }

    async fn aggregate_in_parts(
        &mut self,
        node: &PhysicalPlan,
        plan: &AggregateNode,
        input: Stream,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Stream> {
        let merging = merging(node, plan);
        let Op::Aggregate(last) = &merging.op else { return mismatch() };
        let partial = Some(self.partial(plan, cx).await?);
        let mut stream = self.exchange(input, partial, &last.input.types, &last.groups, cx).await?;
        let code = self.strategy.encode(cx, &|encoder| encoder.operator(&merging)).await?;
        stream.push(code, Some(node.id), Role::Other);
        Ok(stream)
    }

    pub(super) async fn partial(
        &mut self,
        plan: &AggregateNode,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Blob> {
        self.strategy.encode(cx, &|encoder| encoder.groups(&plan.groups, &plan.calls)).await
    }

    /// False if the first `width` keys have so few values that a hash of all `columns` makes more tasks.
    async fn divides_well(
        &self,
        stream: &Stream,
        width: usize,
        columns: usize,
    ) -> ExecResult<bool> {
        if width == 0 || width >= columns.min(stream.keys.len()) {
            return Ok(width > 0);
        }
        let cuts = self.cuts(stream).await?;
        Ok(stream.cut_values(&cuts, width).len() >= cuts.len().min(self.scheduler.slots()))
    }

    async fn join(
        &mut self,
        node: &PhysicalPlan,
        join: &HashJoin,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Stream> {
        cx.state.runtime_filters.forget(node.id);
        let method = self.strategy.methods[&node.id];

        // The stages of the left side tell if one of its joins is empty.
        let mut left = Side::Unread;
        if checks_left_first(join, cx.state) {
            if Box::pin(is_empty_scan(&join.left, cx)).await? {
                return Ok(Stream::empty(&node.types));
            }
            let has_join = join.left.descendants().any(|node| matches!(node.op, Op::HashJoin(_)));
            if has_join
                && !matches!(method, Method::InPlace)
                && self.strategy.is_distributed(&join.left)
            {
                left = match self.stream(&join.left, cx).await? {
                    stream if stream.is_empty() => return Ok(Stream::empty(&node.types)),
                    stream => Side::Stream(stream),
                };
            }
        }

        let sides = match method {
            Method::Broadcast => match self.read_small(&join.right, cx).await? {
                (rows, None) => return self.broadcast(node, join, left, rows, cx).await,
                (rows, Some(rest)) => [left, Side::Begun(rows, rest)],
            },

            Method::InPlace => {
                let right = self.stream(&join.right, cx).await?;
                let mut left = self.stream(&join.left, cx).await?;
                let width = left.joined_keys(join, &right);
                let larger = if left.driver_rows() < right.driver_rows() { &right } else { &left };
                if self.divides_well(larger, width, join.left_keys.len()).await? {
                    left.align(width);
                    note_method(node, Method::InPlace, cx.state);
                    return Ok(self.joined(node, join, [left, right], Role::Other));
                }
                [Side::Stream(left), Side::Stream(right)]
            }
            Method::Exchange | Method::Lookup => [left, Side::Unread],
        };
        self.join_by_exchange(node, join, sides, cx).await
    }

    fn joined(
        &self,
        node: &PhysicalPlan,
        join: &HashJoin,
        [mut left, right]: [Stream; 2],
        role: Role,
    ) -> Stream {
        left.join(join, right);
        left.push(self.code(node), Some(node.id), role);
        left
    }

    /// Reads an inner side at the gateway. If it is too large for a broadcast, its operator comes back too.
    async fn read_small(
        &self,
        node: &PhysicalPlan,
        cx: &mut Cx<'_>,
    ) -> ExecResult<(Vec<Batch>, Option<Box<dyn Operator>>)> {
        let (mut operator, mut rows, mut bytes, mut held) = (build(node), Vec::new(), 0, 0);
        while let Some(batch) = operator.next(node, cx).await? {
            bytes += batch.memory();
            held += BuildSide::bytes_for(&batch);
            rows.extend((batch.rows > 0).then_some(batch));
            if cx.state.should_spill(held)
                || bytes > BROADCAST_BYTES_MAX && !self.scheduler.is_alone()
            {
                return Ok((rows, Some(operator)));
            }
        }
        cx.state.charge(held)?;
        Ok((rows, None))
    }

    async fn broadcast(
        &mut self,
        node: &PhysicalPlan,
        join: &HashJoin,
        left: Side,
        rows: Vec<Batch>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Stream> {
        if rows.is_empty() && needs_partner(join.kind) {
            return Ok(Stream::empty(&node.types));
        }
        tell_left(node.id, join, &rows, cx.state)?;
        let output = self.scheduler.join.worker.new_id();
        self.scheduler.join.state.outputs.insert(output, rows);

        let left = match left {
            Side::Stream(stream) => stream,
            _ => self.stream(&join.left, cx).await?,
        };
        note_method(node, Method::Broadcast, cx.state);
        Ok(self.joined(
            node,
            join,
            [left, Stream::empty(&join.right.types)],
            Role::Broadcast(output),
        ))
    }

    async fn join_by_exchange(
        &mut self,
        node: &PhysicalPlan,
        join: &HashJoin,
        [left, right]: [Side; 2],
        cx: &mut Cx<'_>,
    ) -> ExecResult<Stream> {
        let has_filter = join.left_keys.iter().any(|key| is_integer(key.ty.oid));
        let filtering = |other: &PhysicalPlan| {
            if has_filter { FILTER_ROWS_MAX.min(other.rows as u64 / 2) } else { 0 }
        };

        let sides = if matches!(right, Side::Unread) && is_left_first(join, cx.state) {
            let left = self.hashed(left, &join.left, &join.left_keys, cx).await?;
            match self.read_back(&left, filtering(&join.right), cx).await? {
                Some(rows) if rows.is_empty() => return Ok(Stream::empty(&node.types)),
                Some(rows) => tell_right(node.id, join, &rows, cx.state)?,
                None => {}
            }
            [left, self.hashed(right, &join.right, &join.right_keys, cx).await?]
        } else {
            // The inner side may turn out to be small.
            let may_broadcast =
                self.strategy.may_broadcast(join) && !matches!(right, Side::Begun(..));
            let small = if may_broadcast { self.strategy.rows_min as u64 } else { 0 };
            let most = small.max(if needs_partner(join.kind) { filtering(&join.left) } else { 0 });

            let right = self.hashed(right, &join.right, &join.right_keys, cx).await?;
            if let Some(rows) = self.read_back(&right, most, cx).await? {
                let fits = !cx.state.should_spill(rows.iter().map(BuildSide::bytes_for).sum());
                let count = plan::batch::row_count(&rows) as u64;
                if fits && count < small || count == 0 && needs_partner(join.kind) {
                    return self.broadcast(node, join, left, rows, cx).await;
                }
                tell_left(node.id, join, &rows, cx.state)?;
            }
            [self.hashed(left, &join.left, &join.left_keys, cx).await?, right]
        };
        note_method(node, Method::Exchange, cx.state);
        Ok(self.joined(node, join, sides, Role::Other))
    }

    /// The rows of an exchange, unless there are more than so many.
    async fn read_back(
        &mut self,
        stream: &Stream,
        rows_max: u64,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Option<Vec<Batch>>> {
        let Some(Role::Exchange(stage)) = stream.operators.last().map(|last| &last.role) else {
            return Ok(None);
        };
        let (count, bytes) = self.scheduler.size(*stage);
        if count == 0 || count > rows_max || bytes > BROADCAST_BYTES_MAX {
            return Ok((count == 0).then(Vec::new));
        }

        let (mut run, mut rows) = (self.gather(stream.clone(), None, false, cx).await?, Vec::new());
        while let Some(batch) = self.scheduler.next(&mut run, cx.state).await? {
            rows.push(batch);
        }
        Ok(Some(rows))
    }

    /// A side of a join in the partitions of its keys.
    async fn hashed(
        &mut self,
        side: Side,
        node: &PhysicalPlan,
        keys: &[Expr],
        cx: &mut Cx<'_>,
    ) -> ExecResult<Stream> {
        let stream = match side {
            Side::Stream(stream) => stream,
            Side::Unread if self.strategy.is_distributed(node) => self.stream(node, cx).await?,
            Side::Unread => return self.feed(node, keys, Vec::new(), build(node), cx).await,
            Side::Begun(rows, rest) => return self.feed(node, keys, rows, rest, cx).await,
        };
        if stream.is_hashed_by(keys) {
            Ok(stream)
        } else {
            self.exchange(stream, None, &node.types, keys, cx).await
        }
    }

    /// Fills an exchange with rows that the gateway computes.
    async fn feed(
        &mut self,
        node: &PhysicalPlan,
        keys: &[Expr],
        first: Vec<Batch>,
        mut rest: Box<dyn Operator>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Stream> {
        let bound = decode_exprs(&self.strategy.encode(cx, &|encoder| encoder.exprs(keys)).await?)?;
        let join = &self.scheduler.join;
        let mut writer =
            ExchangeWriter::new(&join.worker, &join.state, &bound, &node.types, self.partitions);
        for batch in first {
            writer.push(batch, cx.state).await?;
        }
        while let Some(batch) = rest.next(node, cx).await? {
            writer.push(batch, cx.state).await?;
        }

        let output = writer.finish(cx.state).await?;
        Ok(Stream::of_exchange(self.scheduler.add_output(output), &node.types, keys))
    }

    /// Runs a stage into an exchange.
    async fn exchange(
        &mut self,
        stream: Stream,
        partial: Option<Blob>,
        types: &[SqlType],
        keys: &[Expr],
        cx: &mut Cx<'_>,
    ) -> ExecResult<Stream> {
        let code = self.strategy.encode(cx, &|encoder| encoder.exprs(keys)).await?;
        let sink = Sink::Exchange { keys: code, partitions: self.partitions };
        let stage = self.add_stage(stream, partial, sink, cx.state).await?;
        self.scheduler.complete(stage, cx.state).await?;
        Ok(Stream::of_exchange(stage, types, keys))
    }

    /// Begins a stage whose rows go to the gateway. `is_repeatable`: each run of a task gives them in the same order.
    pub(super) async fn gather(
        &mut self,
        stream: Stream,
        partial: Option<Blob>,
        is_repeatable: bool,
        cx: &mut Cx<'_>,
    ) -> ExecResult<StageRun> {
        let page_bytes = (WAITING_BYTES / self.scheduler.window())
            .min((self.strategy.rows_min * PAGE_BYTES_PER_ROW) as usize);
        let has_positions = is_repeatable && !self.scheduler.is_alone();
        let sink = Sink::Gateway { page_bytes: page_bytes.clamp(1, PAGE_BYTES_MAX), has_positions };
        let stage = self.add_stage(stream, partial, sink, cx.state).await?;
        Ok(self.scheduler.gather(stage))
    }

    async fn add_stage(
        &mut self,
        stream: Stream,
        partial: Option<Blob>,
        sink: Sink,
        state: &mut State,
    ) -> ExecResult<usize> {
        let tasks = match stream.layout {
            Layout::Hashed => vec![Vec::new(); self.partitions],
            Layout::Spans | Layout::Aligned => {
                let cuts = self.cuts(&stream).await?;
                stream.divide(&cuts)
            }
        };

        let (mut filters, mut broadcasts, mut definitions) = (Vec::new(), Vec::new(), Vec::new());
        for (at, operator) in stream.operators.iter().enumerate() {
            for (slot, keys) in
                operator.origin.iter().flat_map(|id| state.runtime_filters.of_scan(*id))
            {
                let mut code = Vec::new();
                keys.put(&mut code);
                filters.push((at, slot, code.into()));
            }
            if let Role::Broadcast(output) = operator.role {
                broadcasts.push((at, output));
            }
        }
        types::put_definitions(self.strategy.types.iter().copied(), &mut definitions);

        let plan = StagePlan {
            snapshot: self.scheduler.snapshot.ts(),
            follower_reads: self.strategy.nodes > 1,
            work_mem: state.limits().work_mem,
            file_limit: state.limits().file_limit,
            definitions: definitions.into(),
            operators: stream.operators.iter().map(|operator| operator.code.clone()).collect(),
            filters,
            broadcasts,
            partial,
            sink,
        };
        Ok(self.scheduler.add_stage(plan, stream.operators, tasks))
    }

    /// Keys at which the tasks of a stream could begin.
    async fn cuts(&self, stream: &Stream) -> ExecResult<Vec<Key>> {
        let spans: Vec<Span> = stream.drivers().flat_map(|input| input.spans.clone()).collect();
        let rows: f64 = stream.scans().map(|(_, input)| input.rows).sum();
        let division = Division {
            parts: task_count(rows, self.scheduler.slots()),
            multiple: if self.strategy.nodes > 1 { PARTS_PER_RANGE } else { 1 },
            rows_min: CUT_ROWS_MIN.min(self.strategy.rows_min as u64),
        };

        let cuts = self
            .scheduler
            .join
            .worker
            .client
            .cut_keys(spans, self.scheduler.snapshot.ts(), division)
            .await?;
        let step = cuts.len().div_ceil(TASKS_MAX).max(1);
        Ok(cuts.into_iter().step_by(step).collect())
    }
}

async fn note_reads(spans: &[Span], cx: &mut Cx<'_>) -> ExecResult<()> {
    for span in spans {
        SharedSnapshot::note_read(cx.txn, span).await?;
    }
    Ok(())
}

fn note_method(node: &PhysicalPlan, method: Method, state: &mut State) {
    if state.stats.is_some() {
        state.parallel_joins.insert(node.id, JoinStats { method, rows: Default::default() });
    }
}
