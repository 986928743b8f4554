//! One task: the operators of a stage over a part of their inputs, without a session.

use super::exchange::{ExchangeReader, ExchangeWriter};
use super::message::{
    Answer, Call, Chunk, Counts, Input, JoinId, Position, Sink, StagePlan, unexpected,
};
use super::partial_types;
use super::worker::{JoinState, Worker};
use crate::errors::{ExecResult, wrong_node};
use crate::host::{Host, WantedRows};
use crate::op::fragment::fragment;
use crate::op::{BuildSide, Operator, Step, build_over, counted, mismatch};
use crate::pushdown::stage::{decode_exprs, decode_groups, decode_operators};
use crate::pushdown::{KeyFilter, PartialCall, PartialState, decode_batch};
use crate::spill::ResourceLimits;
use crate::state::{Cx, NodeStats, State};
use crate::{Context, TxnOwner};
use base::{BoxFuture, Clock, Key, NodeId, RangeId, Span};
use bytes::Bytes;
use functions::FunctionEnv;
use plan::catalog_view::HostFunction;
use plan::eval::Env;
use plan::physical::{Op, PartialAggregate, PhysicalPlan, PlanIdentity};
use plan::{Batch, Plan};
use schema::{Index, Table};
use std::collections::{BTreeMap, VecDeque};
use std::future::ready;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use txn::{Txn, TxnScan};
use types::{Datum, Drafts, Settings, SqlError, SqlResult, sqlstate};

/// A partial aggregate gives its groups away when they take so much.
const PARTIAL_BYTES_MAX: usize = 8 << 20;

/// Bytes of a page of a scan, unless the shard aggregates it.
const SCAN_PAGE_BYTES: u64 = 1 << 20;

/// A stage, as the tasks of one node share it.
pub(super) struct LoadedStage {
    sent: StagePlan,
    drafts: Drafts,
    plan: Arc<Plan>,
    partial: Option<PartialAggregate>,
    filters: Vec<((usize, usize), Arc<KeyFilter>)>,
    tables: Vec<(usize, BuildSide)>,
}

impl LoadedStage {
    pub(super) async fn load(
        worker: &Arc<Worker>,
        join: JoinId,
        stage: usize,
    ) -> ExecResult<LoadedStage> {
        let Answer::Plan(sent) = worker.call(join.gateway, join, Call::Plan { stage }).await?
        else {
            return Err(unexpected());
        };
        let drafts = types::take_definitions(&mut &sent.definitions[..])?;
        drafts.scope(pin!(LoadedStage::decode(worker, join, *sent, drafts.clone()))).await
    }

    async fn decode(
        worker: &Arc<Worker>,
        join: JoinId,
        sent: StagePlan,
        drafts: Drafts,
    ) -> ExecResult<LoadedStage> {
        let root = decode_operators(sent.operators.iter().map(|code| &code[..]))?;
        let partial = sent.partial.as_deref().map(decode_groups).transpose()?;
        let mut filters = Vec::new();
        for (scan, slot, keys) in &sent.filters {
            filters.push(((*scan, *slot), Arc::new(KeyFilter::take(&mut &keys[..])?)));
        }

        let mut tables = Vec::new();
        for (id, output) in &sent.broadcasts {
            let (mut reader, mut rows) =
                (ExchangeReader::new(worker, join, 0, vec![(join.gateway, *output)]), Vec::new());
            while let Some(batch) = reader.read().await? {
                rows.push(batch);
            }
            let node = root.descendants().find(|node| node.id == *id);
            let Some(Op::HashJoin(plan)) = node.map(|node| &node.op) else { return mismatch() };
            tables.push((*id, BuildSide::new(plan, rows, &Env::bare(&Settings::default()))?));
        }

        let plan = Arc::new(bare_plan(root, 2 * sent.operators.len()));
        Ok(LoadedStage { sent, drafts, plan, partial, filters, tables })
    }
}

fn bare_plan(root: PhysicalPlan, node_count: usize) -> Plan {
    Plan {
        identity: PlanIdentity::unique(),
        command: plan::Command::Select,
        is_read_only: true,
        root,
        node_count,

        output: Vec::new(),
        params: Vec::new(),
        fails: None,
        awaited: Vec::new(),
        has_large_constant: false,
        values_matter: false,
        hides_writes: false,
        writes_aside: false,
        row_by_row: false,
        returning: Default::default(),
        pace: Vec::new(),
        scan_methods: Vec::new(),
        may_restart: false,
        rechecks_rows: false,
        outer_count: 0,
        explain: None,
        names: Vec::new(),
        options: None,
    }
}

/// A running or paused task.
pub(super) struct Task {
    stage: Arc<LoadedStage>,
    /// `None` at the end of its rows.
    root: Option<Box<dyn Operator>>,
    /// Rows of the root that the partial aggregation has not taken yet, and how many it takes at once.
    rest: Option<Batch>,
    rows_max: usize,
    state: State,
    txn: Txn,
    position: Position,
    /// What the gateway has from an earlier run.
    skip: Position,
    has_spilled: bool,
}

impl Task {
    pub(super) fn new(
        worker: &Arc<Worker>,
        id: JoinId,
        join: &JoinState,
        stage: Arc<LoadedStage>,
        inputs: Vec<(usize, Input)>,
        skip: Position,
    ) -> Box<Task> {
        let StagePlan { snapshot, follower_reads, work_mem, file_limit, .. } = stage.sent;
        let limits = ResourceLimits {
            work_mem,
            file_limit,
            space: worker.temp.clone(),
            ..ResourceLimits::default()
        };
        let host = Arc::new(TaskHost {
            clock: worker.client.clock().clone(),
            is_closed: join.is_closed.clone(),
            limits,
        });

        let mut state = State::new(
            &stage.plan,
            Arc::default(),
            Context { host, settings: Settings::default() },
        );
        state.stats = Some(vec![NodeStats::default(); stage.plan.node_count]);
        state.unchecked_calls = 0;
        state.tables.extend(stage.tables.iter().map(|(id, table)| (*id, table.anew())));
        // The joins that these stem from get numbers behind those of the stage.
        for (join, (place, keys)) in (stage.plan.node_count..).zip(&stage.filters) {
            state.runtime_filters.add(*place, join, keys.clone());
        }

        let mut inputs = inputs.into_iter().collect();
        let root = Some(stage.drafts.apply(|| build(&stage.plan.root, worker, id, &mut inputs)));
        let txn = worker.client.begin_task(snapshot, follower_reads);
        Box::new(Task {
            stage,
            root,
            rest: None,
            rows_max: 1,
            state,
            txn,
            position: Position::default(),
            skip,
            has_spilled: false,
        })
    }

    /// Goes on to its end, or to that of a page.
    pub(super) async fn run(
        mut self: Box<Self>,
        worker: &Worker,
        join: &JoinState,
    ) -> ExecResult<Answer> {
        let stage = self.stage.clone();
        let (page_bytes, has_positions) = match &stage.sent.sink {
            Sink::Gateway { page_bytes, has_positions } => (*page_bytes, *has_positions),
            Sink::Exchange { keys, partitions } => {
                let writing = pin!(self.write(worker, join, keys, *partitions));
                return stage.drafts.scope(writing).await;
            }
        };

        let page = stage.drafts.scope(pin!(self.page(page_bytes))).await?;
        self.has_spilled |= self.state.limits().used.load(Ordering::Relaxed) > 0;
        let has_position = has_positions && !self.has_spilled && self.root.is_some();
        if has_position {
            page.iter().try_for_each(|batch| self.position.advance(batch))?;
        }

        let rows = page.into_iter().map(Chunk::Local).collect();
        if self.root.is_none() {
            return Ok(Answer::Finished { rows, output: None, counts: self.counts(worker) });
        }
        let (token, position) = (worker.new_id(), has_position.then_some(self.position));
        join.paused.lock().insert(token, self);
        Ok(Answer::Page { rows, token, position })
    }

    async fn write(
        &mut self,
        worker: &Worker,
        join: &JoinState,
        keys: &[u8],
        partitions: usize,
    ) -> ExecResult<Answer> {
        let types = match &self.stage.partial {
            Some(partial) => partial_types(&partial.groups, partial.calls.len()),
            None => self.stage.plan.root.types.clone(),
        };
        let keys = decode_exprs(keys)?;

        let mut writer = ExchangeWriter::new(worker, join, &keys, &types, partitions);
        while let Some(batch) = self.next().await? {
            writer.push(batch, &mut self.state).await?;
        }
        let output = Some(writer.finish(&mut self.state).await?);
        Ok(Answer::Finished { rows: Vec::new(), output, counts: self.counts(worker) })
    }

    async fn page(&mut self, bytes_max: usize) -> ExecResult<Vec<Batch>> {
        let mut page = Vec::from_iter(self.skip().await?);
        let mut bytes = 0;
        while bytes < bytes_max
            && let Some(batch) = self.next().await?
        {
            bytes += batch.memory() + batch.rows;
            page.extend(batch.parts());
        }
        Ok(page)
    }

    /// Passes over the rows that the gateway has. Answers the rest of the last batch.
    async fn skip(&mut self) -> ExecResult<Option<Batch>> {
        let (skip, mut rest) = (std::mem::take(&mut self.skip), None);
        while self.position.rows < skip.rows
            && let Some(batch) = self.next().await?
        {
            let rows = (skip.rows - self.position.rows).min(batch.rows as u64) as usize;
            self.position.advance(&batch.slice(0, rows))?;
            rest = (rows < batch.rows).then(|| batch.slice_from(rows));
        }

        if skip.rows > 0 && self.position != skip {
            let message = "could not resume a parallel join after the loss of a node";
            return Err(SqlError::new(sqlstate::T_R_SERIALIZATION_FAILURE, message).into());
        }
        Ok(rest)
    }

    async fn next(&mut self) -> ExecResult<Option<Batch>> {
        let Some(partial) = self.stage.partial.clone().filter(|_| self.root.is_some()) else {
            return self.pull().await;
        };
        let mut calls = Vec::new();
        for call in partial.calls {
            calls.push(PartialCall {
                function: call.function,
                args: call.args,
                filter: call.filter,
                ty: call.ty,
            });
        }

        let mut groups = PartialState::new(partial.groups, calls);
        while groups.memory() < PARTIAL_BYTES_MAX {
            let mut batch = match self.rest.take() {
                Some(rest) => rest,
                None => match self.pull().await? {
                    Some(batch) => batch,
                    None => break,
                },
            };

            // Short rows may compute long values.
            if batch.rows > self.rows_max {
                self.rest = Some(batch.slice_from(self.rows_max));
                batch = batch.slice(0, self.rows_max);
            }
            groups.push(&batch, &self.state.env())?;
            self.rows_max = self.state.largest.fitting_rows().min(self.rows_max.saturating_mul(4));
        }
        let (columns, rows) = groups.into_columns();
        Ok(Some(Batch::of_vectors(columns, rows)))
    }

    async fn pull(&mut self) -> ExecResult<Option<Batch>> {
        while let Some(root) = &mut self.root {
            let mut cx = Cx { txn: &mut self.txn, state: &mut self.state };
            let batch = root.next(&self.stage.plan.root, &mut cx).await?;
            match batch {
                Some(batch) if batch.rows > 0 => return Ok(Some(batch)),
                Some(_) => {}
                None => self.root = None,
            }
        }
        Ok(None)
    }

    fn counts(&self, worker: &Worker) -> Vec<Counts> {
        let stats = self.state.stats.as_deref().unwrap_or_default();
        let joins = self.stage.plan.root.descendants().filter(|node| super::is_join(node));
        worker
            .counts
            .joined_rows
            .fetch_add(joins.map(|node| stats[node.id].rows).sum(), Ordering::Relaxed);
        stats
            .iter()
            .map(|stats| Counts {
                rows: stats.rows,
                rows_read: stats.rows_read,
                micros: stats.micros,
            })
            .collect()
    }
}

/// The ordinary operators, over the task's inputs.
fn build(
    node: &PhysicalPlan,
    worker: &Arc<Worker>,
    join: JoinId,
    inputs: &mut BTreeMap<usize, Input>,
) -> Box<dyn Operator> {
    counted(match inputs.remove(&node.id) {
        Some(Input::Partition { partition, outputs }) => {
            Box::new(ExchangeReader::new(worker, join, partition, outputs))
        }
        Some(Input::Spans(spans)) => {
            Box::new(SpanScan { spans: spans.into(), ..SpanScan::default() })
        }
        None if matches!(node.op, Op::Scan(_)) => Box::new(SpanScan::default()),
        None => build_over(node, &mut |input| build(input, worker, join, inputs)),
    })
}

/// Reads the spans of a task in key order, however the ranges are cut.
#[derive(Default)]
struct SpanScan {
    spans: VecDeque<Span>,
    fragment: Option<Bytes>,
    ready: VecDeque<Batch>,
}

impl Step for SpanScan {
    async fn step(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let Op::Scan(scan) = &node.op else { return mismatch() };
        while self.ready.is_empty()
            && let Some(span) = self.spans.pop_front()
        {
            if self.fragment.is_none() {
                let mut fragment = fragment(scan, &cx.state.env(), None)?;
                fragment.runtime_filters = cx.state.runtime_filters.of_scan(node.id);
                self.fragment = Some(fragment.encode().into());
            }

            let limit_bytes = if scan.partial.is_some() { 0 } else { SCAN_PAGE_BYTES };
            let page = cx
                .txn
                .scan(TxnScan {
                    limit_bytes,
                    fragment: self.fragment.clone(),
                    ..TxnScan::forward(span)
                })
                .await?;
            cx.state.count_read(node.id, scan, page.rows_read);
            page.resume.into_iter().for_each(|rest| self.spans.push_front(rest));
            for output in &page.outputs {
                self.ready.extend(decode_batch(output)?.parts());
            }
            cx.state.pause().await?;
        }
        Ok(self.ready.pop_front())
    }
}

/// Takes the place of the session. The gateway sends no operator that needs a real one.
struct TaskHost {
    clock: Arc<dyn Clock>,
    is_closed: Arc<AtomicBool>,
    limits: ResourceLimits,
}

fn no_session<T>() -> SqlResult<T> {
    Err(SqlError::internal("a task of a parallel join has no session"))
}

impl FunctionEnv for TaskHost {
    /// Only the times of EXPLAIN ANALYZE come from it.
    fn clock_timestamp(&self) -> i64 {
        (self.clock.now().0 / 1000) as i64
    }

    fn interrupted(&self) -> Option<SqlError> {
        match self.is_closed.load(Ordering::Relaxed) {
            true => Some(SqlError::new(sqlstate::QUERY_CANCELED, "the parallel join has ended")),
            false => types::memory::check().err().map(SqlError::from),
        }
    }
}

impl Host for TaskHost {
    fn is_time_slice_over(&self) -> bool {
        self.clock.is_time_slice_over()
    }

    fn limits(&self) -> ResourceLimits {
        self.limits.clone()
    }

    fn call<'a>(
        &'a self,
        _: &'a HostFunction,
        _: Vec<Datum>,
        _: &'a mut dyn TxnOwner,
    ) -> BoxFuture<'a, ExecResult<Datum>> {
        Box::pin(ready(Err(wrong_node())))
    }

    fn call_rows<'a>(
        &'a self,
        _: &'a HostFunction,
        _: Vec<Datum>,
        _: &'a mut dyn TxnOwner,
    ) -> BoxFuture<'a, ExecResult<crate::spill::ResultRows>> {
        Box::pin(ready(Err(wrong_node())))
    }

    fn rows<'a>(&'a self, _: &'a WantedRows<'a>) -> BoxFuture<'a, SqlResult<Vec<Vec<Datum>>>> {
        Box::pin(ready(no_session()))
    }

    fn ranges<'a>(&'a self, _: &'a Span) -> BoxFuture<'a, Vec<(RangeId, NodeId)>> {
        Box::pin(ready(Vec::new()))
    }

    fn row_ids<'a>(&'a self, _: &'a Table, _: u64) -> BoxFuture<'a, SqlResult<i64>> {
        Box::pin(ready(no_session()))
    }

    fn plan_exclusion(&self, _: &Table, _: &Index) -> SqlResult<Arc<Plan>> {
        no_session()
    }

    fn table_of_key(&self, _: &Key) -> Option<Arc<Table>> {
        None
    }
}
