//! A node's part in parallel joins: it runs their tasks, and keeps what they leave until the gateway is done or gone.

use super::exchange::Outputs;
use super::message::{
    Answer, Call, Chunk, Failure, JoinId, JoinRequest, JoinResponse, StagePlan, lost, unexpected,
};
use super::task::{LoadedStage, Task};
use crate::errors::{ExecError, ExecResult};
use crate::spill::TempSpace;
use base::limits::FRAME_BYTES_MAX;
use base::{BoxFuture, KvError, KvResult, NodeId};
use parking_lot::Mutex;
use plan::physical::{Op, PhysicalPlan};
use std::any::Any;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use txn::TxnClient;

/// Time between two signs of life from a gateway.
const RENEW_EVERY: Duration = Duration::from_secs(2);

/// A join ends after one such period without any.
const SILENCE_MAX: Duration = Duration::from_secs(6);

/// A task may take any time. A silent node loses its connection within seconds.
const CALL_TIMEOUT: Duration = Duration::from_secs(24 * 3600);

/// The way to the workers of other nodes.
pub trait Peers: Send + Sync {
    /// Has a node call [`Worker::serve`].
    fn call(
        &self,
        node: NodeId,
        request: JoinRequest,
        timeout: Duration,
    ) -> BoxFuture<'static, KvResult<JoinResponse>>;
}

/// One for each node.
pub struct Worker {
    pub counts: WorkerCounts,
    pub(super) client: TxnClient,
    pub(super) temp: Arc<dyn TempSpace>,
    peers: Box<dyn Peers>,
    nodes: Mutex<Vec<NodeId>>,
    joins: Mutex<BTreeMap<JoinId, Arc<JoinState>>>,
    /// It begins anywhere, so that no id means something else after a restart.
    next_id: AtomicU64,
}

/// For metrics.
#[derive(Debug, Default)]
pub struct WorkerCounts {
    /// Rows that the joins of its finished tasks have given.
    pub joined_rows: AtomicU64,
    /// Bytes of rows that it has sent to other nodes.
    pub sent_bytes: AtomicU64,
    /// Tasks that it had to start again as a gateway.
    pub retries: AtomicU64,
}

/// What a node holds of one join.
#[derive(Default)]
pub(super) struct JoinState {
    pub(super) outputs: Outputs,
    pub(super) is_closed: Arc<AtomicBool>,
    /// On the gateway, by their numbers.
    pub(super) plans: Mutex<BTreeMap<usize, StagePlan>>,
    pub(super) paused: Mutex<BTreeMap<u64, Box<Task>>>,
    /// The first task of a stage loads it, and the others wait.
    stages: futures::lock::Mutex<BTreeMap<usize, ExecResult<Arc<LoadedStage>>>>,
    is_renewed: AtomicBool,
    account: OnceLock<Arc<dyn Any + Send + Sync>>,
}

impl Worker {
    pub fn new(client: TxnClient, temp: Arc<dyn TempSpace>, peers: Box<dyn Peers>) -> Arc<Worker> {
        let next_id = AtomicU64::new(client.clock().secret());
        let (counts, nodes, joins) = Default::default();
        Arc::new(Worker { counts, client, temp, peers, nodes, joins, next_id })
    }

    /// Names the nodes that take tasks. Until then this one takes all of its own.
    pub fn set_nodes(&self, nodes: Vec<NodeId>) {
        *self.nodes.lock() = nodes;
    }

    fn nodes(&self) -> Vec<NodeId> {
        let nodes = self.nodes.lock();
        if nodes.is_empty() { vec![self.client.node()] } else { nodes.clone() }
    }

    /// Those in this node's region, if that may see all tables of a plan. Other rows may come from any table, through a CTE or a function.
    pub(super) fn nodes_for(&self, plan: &PhysicalPlan) -> Vec<NodeId> {
        let mut nodes = self.nodes();
        nodes.retain(|node| self.client.is_in_own_region(*node));
        for node in plan.descendants() {
            let scan = match &node.op {
                Op::Scan(scan) => scan,
                Op::LookupJoin(join) => &join.right,
                _ => continue,
            };
            nodes.retain(|node| self.client.may_store(scan.table.storage_id, *node));
        }
        nodes
    }

    /// Joins for which it holds something.
    pub fn open_joins(&self) -> usize {
        self.joins.lock().len()
    }

    /// What the host keeps for as long as the join of a request: its account in the memory budget.
    pub fn account<T: Any + Send + Sync>(
        self: &Arc<Self>,
        request: &JoinRequest,
        open: fn() -> T,
    ) -> Option<Arc<T>> {
        let join = self.find(request.join, &request.call)?;
        join.account.get_or_init(|| Arc::new(open())).clone().downcast().ok()
    }

    /// Answers another node.
    #[inline(never)]
    pub fn serve(self: Arc<Self>, request: JoinRequest) -> BoxFuture<'static, JoinResponse> {
        Box::pin(async move {
            let mut answer = self.call(self.client.node(), request.join, request.call).await;
            if let Ok(
                Answer::Page { rows, .. }
                | Answer::Finished { rows, .. }
                | Answer::Fetched { rows, .. },
            ) = &mut answer
            {
                // A join can repeat a large value in many rows. The gateway then does the work without this node.
                let bytes: usize = rows.iter().map(Chunk::encoded_bytes).sum();
                if bytes > FRAME_BYTES_MAX {
                    let (bytes, limit) = (bytes as u64, FRAME_BYTES_MAX as u64);
                    return JoinResponse(Err(Failure::Kv(KvError::TooLarge { bytes, limit })));
                }

                for chunk in rows {
                    let bytes = chunk.to_blob();
                    self.counts.sent_bytes.fetch_add(bytes.len() as u64, Ordering::Relaxed);
                    *chunk = Chunk::Encoded(bytes);
                }
            }
            JoinResponse(answer.map_err(Failure::from))
        })
    }

    /// Asks a node, which may be this one.
    #[inline(never)]
    pub(super) fn call(
        self: &Arc<Self>,
        node: NodeId,
        join: JoinId,
        call: Call,
    ) -> BoxFuture<'static, ExecResult<Answer>> {
        if node == self.client.node() {
            return Box::pin(self.clone().answer(join, call));
        }
        let timeout =
            if matches!(call, Call::Renew | Call::Close) { RENEW_EVERY } else { CALL_TIMEOUT };
        let sent = self.peers.call(node, JoinRequest { join, call }, timeout);
        Box::pin(async move { sent.await.map_err(|_| lost(node))?.0.map_err(ExecError::from) })
    }

    async fn answer(self: Arc<Self>, id: JoinId, call: Call) -> ExecResult<Answer> {
        let forgotten = || lost(self.client.node());
        let join = self.find(id, &call).ok_or_else(forgotten)?;

        let answer = match call {
            Call::Start { stage, inputs, skip } => {
                let stage = self.stage(id, &join, stage).await?;
                Task::new(&self, id, &join, stage, inputs, skip).run(&self, &join).await
            }
            Call::Resume { token } => {
                let task = join.paused.lock().remove(&token).ok_or_else(forgotten)?;
                task.run(&self, &join).await
            }
            Call::Plan { stage } => {
                let plan = join.plans.lock().get(&stage).cloned();
                plan.map(|plan| Answer::Plan(Box::new(plan))).ok_or_else(unexpected)
            }
            Call::Fetch { output, partition, from } => {
                join.outputs.fetch(output, partition, from).await?.ok_or_else(forgotten)
            }

            // A join whose tasks have all paused hears only here that it has to free its memory.
            Call::Renew if types::memory::check().is_ok() => {
                join.is_renewed.store(true, Ordering::Relaxed);
                Ok(Answer::Done)
            }
            Call::Renew | Call::Close => {
                drop(join);
                self.close(id);
                return Ok(Answer::Done);
            }
        };
        if join.is_closed.load(Ordering::Relaxed) { Err(forgotten()) } else { answer }
    }

    async fn stage(
        self: &Arc<Self>,
        id: JoinId,
        join: &JoinState,
        number: usize,
    ) -> ExecResult<Arc<LoadedStage>> {
        let mut stages = join.stages.lock().await;
        if let Some(stage) = stages.get(&number) {
            return stage.clone();
        }

        // Earlier stages have ended. After a failure they are loaded again.
        stages.retain(|other, _| *other > number);
        let stage = LoadedStage::load(self, id, number).await.map(Arc::new);
        stages.insert(number, stage.clone());
        stage
    }

    pub(super) fn new_id(&self) -> u64 {
        self.next_id.fetch_add(1, Ordering::Relaxed)
    }

    /// The first task of another node's join opens it here.
    fn find(self: &Arc<Self>, id: JoinId, call: &Call) -> Option<Arc<JoinState>> {
        let mut joins = self.joins.lock();
        if joins.contains_key(&id)
            || id.gateway == self.client.node()
            || !matches!(call, Call::Start { .. })
        {
            return joins.get(&id).cloned();
        }
        let join = joins.entry(id).or_default().clone();
        drop(joins);

        let (worker, watched) = (self.clone(), Arc::downgrade(&join));
        self.client.clock().spawn(Box::pin(async move {
            loop {
                worker.client.clock().sleep(SILENCE_MAX).await;
                match watched.upgrade().map(|join| join.is_renewed.swap(false, Ordering::Relaxed)) {
                    Some(true) => {}
                    Some(false) => return worker.close(id),
                    None => return,
                }
            }
        }));
        Some(join)
    }

    fn close(&self, id: JoinId) {
        let Some(join) = self.joins.lock().remove(&id) else { return };
        join.is_closed.store(true, Ordering::Relaxed);
        self.client.clock().compute(Box::new(move || drop(join)));
    }
}

/// A join on its gateway. All nodes keep their parts until this is dropped.
pub(super) struct OpenJoin {
    pub(super) worker: Arc<Worker>,
    pub(super) id: JoinId,
    pub(super) state: Arc<JoinState>,
    /// Those that were given a task.
    others: Vec<NodeId>,
}

impl OpenJoin {
    pub(super) fn new(worker: Arc<Worker>) -> OpenJoin {
        let id = JoinId { gateway: worker.client.node(), number: worker.new_id() };
        let state = worker.joins.lock().entry(id).or_default().clone();
        OpenJoin { worker, id, state, others: Vec::new() }
    }

    /// Keeps the join open on a node from now on.
    pub(super) fn involve(&mut self, node: NodeId) {
        if node == self.id.gateway || self.others.contains(&node) {
            return;
        }
        self.others.push(node);

        let (worker, id, is_closed) = (self.worker.clone(), self.id, self.state.is_closed.clone());
        self.worker.client.clock().spawn(Box::pin(async move {
            worker.client.clock().sleep(RENEW_EVERY).await;
            while !is_closed.load(Ordering::Relaxed) {
                drop(worker.call(node, id, Call::Renew).await);
                worker.client.clock().sleep(RENEW_EVERY).await;
            }
        }));
    }
}

impl Drop for OpenJoin {
    fn drop(&mut self) {
        // Another thread is to free it.
        self.state = Arc::default();
        self.worker.close(self.id);

        for node in self.others.drain(..) {
            let (worker, id) = (self.worker.clone(), self.id);
            self.worker
                .client
                .clock()
                .spawn(Box::pin(async move { drop(worker.call(node, id, Call::Close).await) }));
        }
    }
}
