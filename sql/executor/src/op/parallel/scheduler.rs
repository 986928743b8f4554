//! Runs the tasks of a join's stages from its gateway, and runs them again elsewhere when nodes fail.
//!
//! **Each failure excludes a node for good, or stems from one that was excluded since.** So retries end: at worst the gateway is
//! alone, and its errors are the statement's.

use super::message::{Answer, Call, Chunk, Counts, Input, Output, Position, StagePlan, unexpected};
use super::stream::{Role, StageOperator};
use super::worker::OpenJoin;
use crate::errors::{ExecError, ExecResult};
use crate::host::TableUse;
use crate::spill::Store;
use crate::state::State;
use base::zoo::Bug;
use base::{BoxFuture, KvError, NodeId};
use futures::stream::FuturesUnordered;
use futures::{FutureExt, StreamExt};
use plan::Batch;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::atomic::Ordering;
use txn::{Costs, SharedSnapshot, Spawned};

/// Tasks whose rows may wait at the gateway, for each one that can run.
const WINDOW: usize = 4;

/// The stages of one join.
pub(super) struct Scheduler {
    pub(super) join: OpenJoin,
    pub(super) snapshot: SharedSnapshot,
    nodes: Vec<NodeId>,
    failed: BTreeSet<NodeId>,
    stages: Vec<Stage>,
    /// The operator of the plan whose rows the gateway counts itself.
    top: usize,
}

struct Stage {
    operators: Vec<StageOperator>,
    /// The node and the spans of each task. Its number is that of its partition.
    tasks: Vec<(NodeId, Vec<(usize, Input)>)>,
    /// By task, if the stage feeds an exchange.
    outputs: Vec<Option<Output>>,
}

impl Stage {
    /// The places of operators that read other stages, and those stages.
    fn exchanges(&self) -> impl Iterator<Item = (usize, usize)> {
        self.operators.iter().enumerate().filter_map(|(at, operator)| match operator.role {
            Role::Exchange(stage) => Some((at, stage)),
            _ => None,
        })
    }
}

/// Some tasks of a stage, until their rows are passed on.
pub(super) struct StageRun {
    stage: usize,
    tasks: VecDeque<TaskRun>,
    /// How many of the first ones may have begun.
    window: usize,
    calls: FuturesUnordered<BoxFuture<'static, (usize, ExecResult<Answer>)>>,
}

#[derive(Default)]
struct TaskRun {
    number: usize,
    phase: Phase,
    /// Nodes that had failed when it began.
    failures: usize,
    /// Pages that may be passed on, and the position behind them.
    pages: VecDeque<VecDeque<Chunk>>,
    position: Position,
    has_passed_rows: bool,
    /// Later rows, which count once the task has ended; and the next batch of them.
    held: (Store, usize),
}

#[derive(Clone, Copy, Default)]
enum Phase {
    #[default]
    Waiting,
    Running(NodeId),
    Paused(NodeId, u64),
    Finished,
}

/// True for a lack of memory, disk or files, which another node may not have.
fn is_of_node(code: &str) -> bool {
    code.starts_with("58")
        || code.starts_with("53") && code != types::sqlstate::CONFIGURATION_LIMIT_EXCEEDED.0
}

impl StageRun {
    fn new(stage: usize, tasks: impl IntoIterator<Item = usize>, window: usize) -> StageRun {
        let tasks =
            tasks.into_iter().map(|number| TaskRun { number, ..TaskRun::default() }).collect();
        StageRun { stage, tasks, window, calls: FuturesUnordered::new() }
    }
}

impl Scheduler {
    pub(super) fn new(
        join: OpenJoin,
        snapshot: SharedSnapshot,
        nodes: Vec<NodeId>,
        top: usize,
    ) -> Scheduler {
        Scheduler { join, snapshot, nodes, failed: BTreeSet::new(), stages: Vec::new(), top }
    }

    /// Then no task ever runs again.
    pub(super) fn is_alone(&self) -> bool {
        self.nodes == [self.join.id.gateway]
    }

    /// Tasks that can run at once. Other nodes are taken to be as large as this one.
    pub(super) fn slots(&self) -> usize {
        self.nodes.len() * self.join.worker.client.tasks_max()
    }

    pub(super) fn window(&self) -> usize {
        WINDOW * self.slots()
    }

    pub(super) fn add_stage(
        &mut self,
        plan: StagePlan,
        operators: Vec<StageOperator>,
        tasks: Vec<Vec<(usize, Input)>>,
    ) -> usize {
        self.join.state.plans.lock().insert(self.stages.len(), plan);
        let (outputs, tasks) = (vec![None; tasks.len()], self.place(tasks));
        self.stages.push(Stage { operators, tasks, outputs });
        self.stages.len() - 1
    }

    /// Adds partitions that the gateway has made itself. They cannot get lost.
    pub(super) fn add_output(&mut self, output: Output) -> usize {
        self.stages.push(Stage {
            operators: Vec::new(),
            tasks: Vec::new(),
            outputs: vec![Some(output)],
        });
        self.stages.len() - 1
    }

    /// Gives tasks to the nodes that hold their rows, in turn. No node gets more than its share.
    fn place(&self, tasks: Vec<Vec<(usize, Input)>>) -> Vec<(NodeId, Vec<(usize, Input)>)> {
        let share = tasks.len().div_ceil(self.nodes.len());
        // How many tasks each node has, and its last one.
        let mut loads: BTreeMap<NodeId, (usize, usize)> =
            self.nodes.iter().map(|node| (*node, (0, 0))).collect();

        let place = |(number, inputs): (usize, Vec<(usize, Input)>)| {
            let mut near = match inputs.first() {
                Some((_, Input::Spans(spans))) => self.join.worker.client.holders(&spans[0].start),
                _ => Vec::new(),
            };
            near.retain(|node| loads.get(node).is_some_and(|(count, _)| *count < share));
            let nodes = if near.is_empty() { &self.nodes } else { &near };
            let node = *nodes.iter().min_by_key(|node| loads[*node]).expect("a join has nodes");
            loads.insert(node, (loads[&node].0 + 1, number));
            (node, inputs)
        };
        tasks.into_iter().enumerate().map(place).collect()
    }

    /// The rows and bytes in the partitions of a stage.
    pub(super) fn size(&self, stage: usize) -> (u64, usize) {
        let outputs = || self.stages[stage].outputs.iter().flatten();
        (
            outputs().flat_map(|output| &output.rows).sum(),
            outputs().map(|output| output.bytes).sum(),
        )
    }

    /// The tasks whose partitions are not there.
    fn missing(&self, stage: usize) -> Vec<usize> {
        let outputs = &self.stages[stage].outputs;
        let is_lost = |output: &Output| {
            self.failed.contains(&output.node) && !Bug::LostExchangeIgnored.is_planted()
        };
        (0..outputs.len()).filter(|at| outputs[*at].as_ref().is_none_or(is_lost)).collect()
    }

    /// Runs the tasks of a stage that feeds an exchange, as far as their partitions are missing.
    pub(super) fn complete<'a>(
        &'a mut self,
        stage: usize,
        state: &'a mut State,
    ) -> BoxFuture<'a, ExecResult<()>> {
        Box::pin(async move {
            let mut run = StageRun::new(stage, self.missing(stage), usize::MAX);
            self.note_round_trip();
            self.next(&mut run, state).await?;
            if self.is_alone() {
                self.free_inputs(stage);
            }
            Ok(())
        })
    }

    fn free_inputs(&self, stage: usize) {
        let outputs = &self.join.state.outputs;
        for operator in &self.stages[stage].operators {
            match operator.role {
                Role::Broadcast(output) => outputs.remove(output),
                Role::Exchange(input) => self.stages[input]
                    .outputs
                    .iter()
                    .flatten()
                    .for_each(|output| outputs.remove(output.id)),
                _ => {}
            }
        }
    }

    /// Begins a stage whose rows go to the gateway.
    pub(super) fn gather(&self, stage: usize) -> StageRun {
        self.note_round_trip();
        StageRun::new(stage, 0..self.stages[stage].tasks.len(), self.window())
    }

    fn note_round_trip(&self) {
        Costs::note(Costs { round_trips: u64::from(!self.is_alone()), ..Costs::default() });
    }

    /// The next rows, in the order of the tasks.
    pub(super) async fn next(
        &mut self,
        run: &mut StageRun,
        state: &mut State,
    ) -> ExecResult<Option<Batch>> {
        loop {
            // Free places get their next tasks, even while there are rows to pass on.
            while let Some(Some((number, answer))) = run.calls.next().now_or_never() {
                self.take(run, number, answer, state).await?;
            }
            self.launch(run, state).await?;

            let Some(first) = run.tasks.front_mut() else { return Ok(None) };
            if let Some(page) = first.pages.front_mut() {
                let Some(chunk) = page.pop_front() else {
                    first.pages.pop_front();
                    continue;
                };
                first.has_passed_rows = true;
                return Ok(Some(chunk.into_batch()?));
            }

            if matches!(first.phase, Phase::Finished) {
                first.held.1 += 1;
                if let Some(batch) = first.held.0.get(first.held.1 - 1).await? {
                    return Ok(Some(batch));
                }
                first.held.0.clear(state);
                run.tasks.pop_front();
            } else {
                let (number, answer) = run.calls.next().await.ok_or_else(unexpected)?;
                self.take(run, number, answer, state).await?;
                state.pause().await?;
            }
        }
    }

    /// Starts the tasks for which there is room. Only the first goes on after a page, and it never waits for the others.
    async fn launch(&mut self, run: &mut StageRun, state: &mut State) -> ExecResult<()> {
        if !self.failed.is_empty()
            && run.tasks.iter().any(|task| matches!(task.phase, Phase::Waiting))
        {
            while let Some(input) = self.incomplete_input(run.stage) {
                self.complete(input, state).await?;
            }
        }

        let mut busy: BTreeMap<NodeId, usize> = BTreeMap::new();
        for task in run.tasks.iter().take(run.window) {
            if let Phase::Running(node) | Phase::Paused(node, _) = task.phase {
                *busy.entry(node).or_default() += 1;
            }
        }

        for (at, task) in run.tasks.iter_mut().take(run.window).enumerate() {
            let (node, call) = match task.phase {
                Phase::Paused(node, token) if at == 0 && task.pages.len() <= 1 => {
                    (node, Call::Resume { token })
                }
                Phase::Waiting => {
                    let node = self.node_of(run.stage, task.number);
                    let busy = busy.entry(node).or_default();
                    if at > 0 && *busy >= self.join.worker.client.tasks_max() {
                        continue;
                    }
                    *busy += 1;
                    task.failures = self.failed.len();
                    (
                        node,
                        Call::Start {
                            stage: run.stage,
                            inputs: self.inputs(run.stage, task.number),
                            skip: task.position,
                        },
                    )
                }
                _ => continue,
            };
            task.phase = Phase::Running(node);
            run.calls.push(self.spawn(task.number, node, call));
        }
        Ok(())
    }

    fn incomplete_input(&self, stage: usize) -> Option<usize> {
        self.stages[stage]
            .exchanges()
            .map(|(_, input)| input)
            .find(|input| !self.missing(*input).is_empty())
    }

    /// The call goes on while the gateway does other things, and ends when it is dropped.
    fn spawn(
        &mut self,
        number: usize,
        node: NodeId,
        call: Call,
    ) -> BoxFuture<'static, (usize, ExecResult<Answer>)> {
        self.join.involve(node);
        let call = self.join.worker.call(node, self.join.id, call);
        let spawned = Spawned::begin(
            &**self.join.worker.client.clock(),
            Box::pin(async move { Ok(call.await) }),
        );
        Box::pin(async move {
            (number, spawned.answer().await.unwrap_or_else(|error| Err(error.into())))
        })
    }

    fn node_of(&self, stage: usize, number: usize) -> NodeId {
        let planned = self.stages[stage].tasks[number].0;
        if !self.failed.contains(&planned) {
            return planned;
        }
        let others = self.nodes.iter().copied().filter(|node| !self.failed.contains(node));
        others.cycle().nth(number).unwrap_or(self.join.id.gateway)
    }

    fn inputs(&self, stage: usize, partition: usize) -> Vec<(usize, Input)> {
        let stage = &self.stages[stage];
        let exchanges = stage.exchanges().map(|(at, input)| {
            let outputs = self.stages[input]
                .outputs
                .iter()
                .flatten()
                .filter(|output| output.rows[partition] > 0);
            (
                at,
                Input::Partition {
                    partition,
                    outputs: outputs.map(|output| (output.node, output.id)).collect(),
                },
            )
        });
        stage.tasks[partition].1.iter().cloned().chain(exchanges).collect()
    }

    async fn take(
        &mut self,
        run: &mut StageRun,
        number: usize,
        answer: ExecResult<Answer>,
        state: &mut State,
    ) -> ExecResult<()> {
        let task =
            run.tasks.iter_mut().find(|task| task.number == number).ok_or_else(unexpected)?;
        let Phase::Running(node) = task.phase else { return Err(unexpected()) };

        let (rows, may_pass) = match answer {
            Ok(Answer::Page { rows, token, position }) => {
                task.phase = Phase::Paused(node, token);
                task.position = position.unwrap_or(task.position);
                (rows, position.is_some() || self.is_alone())
            }
            Ok(Answer::Finished { rows, output, counts }) => {
                task.phase = Phase::Finished;
                if std::mem::replace(&mut self.stages[run.stage].outputs[number], output).is_none()
                {
                    self.count(run.stage, node, &counts, state);
                }
                (rows, task.held.0.len() == 0)
            }
            Ok(_) => return Err(unexpected()),
            Err(error) => return self.retry(task, node, error, state),
        };

        if may_pass {
            task.pages.push_back(rows.into());
            return Ok(());
        }
        for chunk in rows {
            task.held.0.push(chunk.into_batch()?, state).await?;
        }
        Ok(())
    }

    /// Lets a task that has failed on a node begin again, unless the error is the statement's.
    fn retry(
        &mut self,
        task: &mut TaskRun,
        node: NodeId,
        error: ExecError,
        state: &mut State,
    ) -> ExecResult<()> {
        let gateway = self.join.id.gateway;
        let culprit = match &error {
            ExecError::Sql(error) if is_of_node(error.code.0) => node,
            ExecError::Kv(KvError::Sql { code, .. }) if is_of_node(code) => node,
            ExecError::Kv(KvError::Sql { .. } | KvError::SnapshotTooOld { .. }) => gateway,
            ExecError::Kv(KvError::Unreachable { node: other, .. })
                if *other != gateway
                    && self.nodes.contains(other)
                    && (!self.failed.contains(other) || task.failures < self.failed.len()) =>
            {
                *other
            }
            ExecError::Kv(_) => node,
            _ => gateway,
        };
        if culprit == gateway {
            return Err(error);
        }

        if self.failed.insert(culprit) {
            tracing::info!(node = %culprit, %error, "a parallel join goes on without a node");
        }
        self.join.worker.counts.retries.fetch_add(1, Ordering::Relaxed);
        task.phase = Phase::Waiting;
        task.held.0.clear(state);
        if !task.has_passed_rows || Bug::TaskRepeatsRows.is_planted() {
            (task.pages, task.position) = Default::default();
        }
        Ok(())
    }

    /// Adds what a task has done to the statistics of tables, and to those of EXPLAIN ANALYZE.
    fn count(&self, stage: usize, node: NodeId, counts: &[Counts], state: &mut State) {
        let Stage { operators, tasks, .. } = &self.stages[stage];
        let of = |at: usize| counts.get(at).copied().unwrap_or_default();
        let add = |state: &mut State, id: usize, counts: Counts| {
            if let Some(stats) = state.stats_of(id).filter(|_| id != self.top) {
                stats.loops = 1;
                stats.rows += counts.rows;
                stats.rows_read += counts.rows_read;
                stats.micros += counts.micros / tasks.len().min(self.slots()) as i64;
            }
        };

        for (at, operator) in operators.iter().enumerate() {
            let Some(id) = operator.origin else { continue };
            add(state, id, of(at));
            if let Some(join) = state.parallel_joins.get_mut(&id) {
                *join.rows.entry(node).or_default() += of(at).rows;
            }

            match &operator.role {
                Role::Scan(input) => state.host.count(TableUse::Read {
                    scan: &input.scan,
                    scans: 0,
                    rows: of(at).rows_read,
                }),
                Role::Lookup(scan, id) => {
                    let inner = of(operators.len() + at);
                    state.host.count(TableUse::Read {
                        scan,
                        scans: of(at - 1).rows,
                        rows: inner.rows_read,
                    });
                    add(state, *id, inner);
                }
                _ => {}
            }
        }
    }
}
