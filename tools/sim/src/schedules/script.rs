//! The cluster on which a schedule runs, and the steps that schedules share.

use crate::clients::Clients;
use crate::cluster::Cluster;
use crate::executor::{Executor, Owner};
use crate::limits::Limits;
use crate::scenario::Scenario;
use crate::theme::Theme;
use crate::trap::{Catch, Moment, Step};
use crate::workload::statements::connection::Connection;
use crate::workload::{number, parse, row_key};
use base::api::RangeOp;
use base::api::admin::{MergeRequest, MergeStep, TransferLeaderRequest};
use base::api::lock::{LockStrength, LockWait};
use base::{BoxFuture, Key, KvResult, NodeId, RangeDescriptor};
use futures::channel::oneshot;
use parking_lot::Mutex;
use std::sync::Arc;
use std::time::Duration;
use txn::{Isolation, Txn, TxnClient};

/// The node that has no replicas, so that all its requests pass the network.
pub(super) const PROXY: u64 = 4;

/// No table of SQL gets this id.
const TABLE: u32 = 1 << 30;

const TIME_MAX: Duration = Duration::from_secs(300);

/// The error names the promise that was broken.
pub(super) type Verdict = Result<(), String>;

pub(super) fn require(holds: bool, otherwise: impl Into<String>) -> Verdict {
    if holds { Ok(()) } else { Err(otherwise.into()) }
}

pub(super) fn key(row: u32) -> Key {
    row_key(TABLE, row)
}

pub(super) async fn get(txn: &mut Txn, row: u32) -> KvResult<Option<i64>> {
    Ok(txn.get(&[key(row)]).await?.remove(0).map(|value| parse(&value)))
}

pub(super) async fn lock(txn: &mut Txn, rows: &[u32], strength: LockStrength) -> KvResult<()> {
    let keys: Vec<Key> = rows.iter().copied().map(key).collect();
    txn.lock_rows(txn::RowLockRequest::new(&keys, strength, LockWait::Block)).await.map(drop)
}

/// Four nodes. At the start, node 1 leads the only range, whose rows 1 and 2 hold 0.
#[derive(Clone)]
pub(super) struct Script {
    pub(super) cluster: Cluster,
}

impl Script {
    pub(super) fn run(
        seed: u64,
        (scenario, theme): (Scenario, Theme),
        steps: fn(Script) -> BoxFuture<'static, Verdict>,
    ) -> Verdict {
        let script = Script::start_with(seed, scenario, theme);
        let verdict = script.block_on(steps(script.clone()));
        script.cluster.end();
        verdict
    }

    pub(super) fn start(seed: u64, scenario: Scenario) -> Script {
        Script::start_with(seed, scenario, Theme::Plain)
    }

    pub(super) fn start_with(seed: u64, scenario: Scenario, theme: Theme) -> Script {
        Script::start_nodes(seed, PROXY, scenario, theme)
    }

    /// The nodes after [`PROXY`] have no replicas at the start.
    pub(super) fn start_nodes(seed: u64, nodes: u64, scenario: Scenario, theme: Theme) -> Script {
        let executor = Executor::new(seed);
        let mut limits = Limits {
            shrink: 1,
            log_entries_max: 2_000,
            gc_retention: TIME_MAX,
            lock_expiry: TIME_MAX,
            apply_time: Duration::from_micros(400),
            sync_time: Duration::from_micros(400),
            partitions: 2..=2,
            gc_thresholds: Default::default(),
        };
        limits.adapt(theme.into());
        let cluster = Cluster::start(&executor, (nodes, 3), limits, (scenario, theme.into()));

        let script = Script { cluster };
        let own = script.clone();
        script.block_on(async move { own.set_up().await });
        script
    }

    /// Lets the world run until some work is done.
    pub(super) fn block_on<T: Send + 'static>(
        &self,
        work: impl Future<Output = T> + Send + 'static,
    ) -> T {
        let (executor, result) = (&self.cluster.executor, Arc::new(Mutex::new(None)));
        let slot = result.clone();
        let task = async move {
            let found = work.await;
            *slot.lock() = Some(found);
        };
        executor.spawn(Owner::OUTSIDE, Box::pin(task));

        let end = executor.now() + TIME_MAX.as_nanos() as u64;
        executor.run_while(|now| now < end && result.lock().is_none());
        result.lock().take().expect("the schedule comes to its end")
    }

    async fn set_up(&self) {
        // What a node begins before it has joined counts as left over from an earlier life.
        let has_joined = |id| self.cluster.life(id).is_some_and(|life| life.is_ready());
        while !self.cluster.ids().into_iter().all(has_joined) {
            self.sleep(100).await;
        }

        self.write(1, 0).await;
        self.write(2, 0).await;
        self.lead(1, 1).await;
    }

    pub(super) fn client(&self, node: u64) -> TxnClient {
        self.cluster.life(NodeId(node)).expect("a running node").node.client.clone()
    }

    pub(super) fn begin(&self, node: u64) -> Txn {
        self.client(node).begin(Isolation::ReadCommitted, false)
    }

    pub(super) async fn connect(&self, node: u64) -> Connection {
        self.connect_to(node, "postgres").await
    }

    pub(super) async fn connect_to(&self, node: u64, database: &str) -> Connection {
        let life = self.cluster.life(NodeId(node)).expect("a running node");
        loop {
            if let Some(engine) = life.sql() {
                let clients = Clients::new(self.cluster.clone());
                return Connection::open(engine, database.into(), clients)
                    .await
                    .expect("a session");
            }
            self.sleep(100).await;
        }
    }

    pub(super) async fn sleep(&self, millis: u64) {
        self.cluster.executor.sleep(Duration::from_millis(millis)).await;
    }

    /// The next commit of each node draws before it sends.
    pub(super) async fn expire_commit_ids(&self) {
        self.sleep(3_100).await;
    }

    /// Stops the next such request, until the catch is dropped.
    pub(super) fn trap(&self, step: Step, moment: Moment) -> oneshot::Receiver<Catch> {
        self.cluster.network.traps.set(step, moment)
    }

    /// Cuts a node off from others, both ways.
    pub(super) fn cut(&self, node: u64, others: &[u64]) {
        for other in others {
            self.cluster.network.block(NodeId(node), NodeId(*other));
            self.cluster.network.block(NodeId(*other), NodeId(node));
        }
    }

    /// A transaction of the proxy that has written a row.
    pub(super) fn writer(&self, row: u32, value: i64) -> Txn {
        let mut txn = self.begin(PROXY);
        txn.put_unconditional(key(row), number(value));
        txn
    }

    /// Commits a row, with as many attempts as that takes.
    pub(super) async fn write(&self, row: u32, value: i64) {
        while self.writer(row, value).commit().await.is_err() {
            self.sleep(100).await;
        }
    }

    /// Commits the same value to some rows.
    pub(super) async fn write_all(&self, rows: std::ops::Range<u32>, value: i64) {
        let mut txn = self.begin(PROXY);
        rows.for_each(|row| txn.put_unconditional(key(row), number(value)));
        txn.commit().await.expect("a commit");
    }

    /// A transaction of the proxy that holds a snapshot.
    pub(super) async fn snapshot(&self) -> Txn {
        let mut txn = self.client(PROXY).begin(Isolation::RepeatableRead, true);
        get(&mut txn, 0).await.expect("a snapshot");
        txn
    }

    /// Reads a row at a fresh snapshot.
    pub(super) async fn read(&self, row: u32) -> Option<i64> {
        get(&mut self.begin(2), row).await.expect("a read")
    }

    pub(super) async fn range_of(&self, row: u32) -> RangeDescriptor {
        let (client, key) = (self.client(PROXY), key(row));
        client.router().lookup(&key).await.expect("a range").descriptor.clone()
    }

    pub(super) async fn split(&self, row: u32) {
        self.client(PROXY).split(&key(row)).await.expect("a split");
        self.sleep(1_000).await;
    }

    /// Merges the range that begins at a row into its left neighbour.
    pub(super) async fn merge(&self, row: u32) -> KvResult<()> {
        self.merge_step(row, MergeStep::Absorb, row - 1).await
    }

    /// Freezes the range that begins at a row, as a merge does before it takes the keys.
    pub(super) async fn freeze(&self, row: u32) {
        let left = self.range_of(row - 1).await.range;
        self.merge_step(row, MergeStep::Freeze { left }, row).await.expect("a freeze");
    }

    pub(super) async fn merge_step(&self, row: u32, step: MergeStep, sent_to: u32) -> KvResult<()> {
        let RangeDescriptor { range: right, epoch, .. } = self.range_of(row).await;
        let request = MergeRequest { step, right, epoch };
        self.admin(sent_to, RangeOp::Merge(request)).await
    }

    pub(super) async fn transfer(&self, row: u32, node: u64) -> KvResult<()> {
        self.admin(row, RangeOp::TransferLeader(TransferLeaderRequest { target: NodeId(node) }))
            .await
    }

    /// Makes a node the leader of a row.
    pub(super) async fn lead(&self, row: u32, node: u64) {
        self.transfer(row, node).await.expect("a transfer");
        self.sleep(500).await;
    }

    pub(super) async fn admin(&self, row: u32, op: RangeOp) -> KvResult<()> {
        let range = self.range_of(row).await.range;
        self.client(PROXY).admin(range, op).await.map(drop)
    }

    /// Collects all old versions, as if the retention had passed while their readers were silent.
    pub(super) async fn collect_garbage(&self) {
        let (client, span) = (self.client(PROXY), crate::workload::table(TABLE));
        let now = client.now().await.expect("a timestamp");
        client.begin_collection(self.range_of(1).await.range, now).await.expect("old records go");
        client.collect_garbage_of(&span, now).await.expect("a collection");
    }
}
