//! The entry point of this crate: finds the replica for a request and evaluates it in the caller's
//! task.
//!
//! These rules hold for every request:
//!
//! * **No write goes at or below the timestamp of a served read.** Reads are recorded in the
//!   timestamp cache before they read ([`crate::sequencer`]). A write asks the cache while it holds
//!   its latches. If its timestamp is too low, it draws a new one, still holding the latches, so
//!   that no read can come in between.
//! * **A read misses no acknowledged write.** It looks at the data after it was admitted, and the
//!   lease is checked after that. A read without a drawn snapshot ([`base::api::ReadAt::Latest`]) goes
//!   higher until it passes nothing that may be committed.
//! * **A lost row lock costs a retry, never a wrong result**: conditions are checked together with
//!   the write.
//! * **The state of an intent's transaction is used only on data that is pinned after it was
//!   learned**, by this request or by another one ([`crate::conflict::commits`]). A record is removed
//!   only after all its intents are resolved. So a request that gets the answer "no record" reads
//!   again, and finds a version instead of the intent if the transaction was committed.
//! * **Every written timestamp was drawn from the oracle.**
//! * **Damaged data fails a request only if the range has no other replica.** Otherwise the request
//!   is sent again, while replication hands the range over.

use crate::admission::Admission;
use crate::call::Call;
use crate::conflict::commits::Commits;
use crate::disks::{self, Disks};
use crate::env::StoreEnv;
use crate::eval;
use crate::eval::stats::Detail;
use crate::eval::transfer_leader::hand_over;
use crate::locks::counts::{LockWaits, WaitCounts};
use crate::locks::reporter::MetaWaits;
use crate::replica::observer::Observer;
use crate::replica::{Env, Replica};
use crate::replication::{ReplicaHost, ReplicaObserver, Replication};
use base::api::local::LocalCall;
use base::api::stats::StatsResponse;
use base::api::{RangeOp, RangeRequest, RangeResponse};
use base::{BoxFuture, KvError, KvResult, NodeId, RangeDescriptor, RangeId, ReplicaKind};
use base::{Key, Span, Timestamp};
use futures::StreamExt;
use futures::TryFutureExt;
use parking_lot::{Mutex, RwLock};
use rustc_hash::FxHashMap;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use storage::StorageError;

/// Most ranges that are handed over at a time. Each stops its writes meanwhile.
const HANDOVERS_MAX: usize = 64;

/// For so long a stopping node looks again for ranges that it still leads, with such pauses.
const HANDOVER_PATIENCE: Duration = Duration::from_millis(500);
const HANDOVER_PAUSE: Duration = Duration::from_millis(20);

/// The ranges of one node.
pub struct Store {
    pub(crate) ranges: Arc<ReplicaSet>,
}

/// The replicas of this node by range, shared with the replicas themselves.
pub(crate) struct ReplicaSet {
    pub(crate) env: Arc<Env>,
    replicas: RwLock<FxHashMap<RangeId, Arc<Replica>>>,
    /// The ranges by the start of each of their spans.
    by_start: RwLock<BTreeMap<Key, RangeId>>,
}

impl Store {
    /// The keys that loads have written as files, past the write buffers.
    pub fn ingested_keys(&self) -> u64 {
        self.ranges.env.ingested_keys.load(std::sync::atomic::Ordering::Relaxed)
    }

    /// A store without ranges.
    pub fn new(env: StoreEnv) -> Arc<Store> {
        let waits = Arc::new(MetaWaits::new(Arc::clone(&env.peers)));
        let garbage_budget = Arc::new(crate::replica::garbage::Budget::new(env.config.gc));
        let env = Arc::new(Env {
            given: env,
            waits,
            wait_counts: WaitCounts::default(),
            resolving: Mutex::default(),
            commits: Commits::default(),
            announced: Default::default(),
            lacks_forfeits: Default::default(),
            leases: Default::default(),
            sql_nodes: Default::default(),
            fragment_rows: Default::default(),
            admission: Admission::default(),
            write_slots: Default::default(),
            disks: Disks::default(),
            is_stopping: Default::default(),
            ingested_keys: Default::default(),
            journal_bytes: Arc::default(),
            garbage_budget,
        });

        let ranges = ReplicaSet { env, replicas: RwLock::default(), by_start: RwLock::default() };
        Arc::new(Store { ranges: Arc::new(ranges) })
    }

    /// Evaluates a request in the caller's task. Dropping the future ends the waiting, but a proposed command continues.
    pub fn execute(&self, request: RangeRequest) -> BoxFuture<'static, KvResult<RangeResponse>> {
        self.ranges.execute(request)
    }

    /// See [`base::Transport::call_local`].
    pub fn call_local(&self, local: &mut LocalCall<'_>) -> Option<Timestamp> {
        let call = Call::new(self.ranges.replica(local.range)?, local.epoch, local.txn);
        let ts = eval::try_run(&call, &mut local.op)?;
        call.replica.load.note_local(&local.op);
        call.replica.replication.note_use();
        Some(ts)
    }

    /// Releases the locks of transactions from before a node's last start
    /// ([`base::NodeDescriptor::life`]). Waiting requests would otherwise find the node alive and
    /// wait until the locks expire.
    pub fn release_locks_of(&self, node: NodeId, life: u64) {
        self.ranges.all().iter().for_each(|replica| replica.release_locks_of(node, life));
    }

    /// Takes all locks from a node, as a leader does that cannot reach it.
    pub async fn evict_locks_of(&self, node: NodeId) -> KvResult<()> {
        for replica in self.ranges.all() {
            if !replica.locks().of_node(node, u64::MAX).is_empty() {
                replica.evict(node, None).await?;
            }
        }
        Ok(())
    }

    /// Called regularly. Once the cluster's version allows it, the leaders of older terms begin to keep forfeits.
    pub fn begin_forfeits(&self) {
        let env = &self.ranges.env;
        if env.peers.active_version() < base::Version::RECLAIMED_LOCKS
            || !env.lacks_forfeits.swap(false, std::sync::atomic::Ordering::AcqRel)
        {
            return;
        }
        for replica in self.ranges.all() {
            if let Some(term) = replica.leadership.leading()
                && !replica.replication.forfeits().are_kept()
            {
                env.clock.spawn(Box::pin(replica.begin_forfeits(term)));
            }
        }
    }

    /// Meta has named the nodes of the cluster. New leaders ask those that serve SQL for their row locks.
    pub fn see_nodes(&self, nodes: &[base::meta_api::NodeStatus]) {
        self.ranges.env.sql_nodes.see(nodes);
    }

    /// The state of all ranges of this node, ordered by id. Without split hints, so that it is
    /// cheap.
    pub fn ranges(&self) -> Vec<StatsResponse> {
        self.ranges.all().iter().map(|replica| eval::stats::stats(replica, Detail::Size)).collect()
    }

    /// The same without sizes, so its cost does not depend on the number of spans.
    pub fn progress(&self) -> Vec<StatsResponse> {
        self.ranges
            .all()
            .iter()
            .map(|replica| eval::stats::stats(replica, Detail::Progress))
            .collect()
    }

    /// The parts of a span that this node leads.
    pub fn led_parts(&self, span: &Span) -> Vec<Span> {
        let mut ranges: Vec<RangeId> = {
            let by_start = self.ranges.by_start.read();
            let before = by_start.range::<Key, _>(..&span.start).next_back();
            let inside = by_start.range::<Key, _>(&span.start..&span.end);
            before.into_iter().chain(inside).map(|(_, range)| *range).collect()
        };
        ranges.sort_unstable();
        ranges.dedup();

        let mut parts = Vec::new();
        for replica in ranges.into_iter().filter_map(|range| self.ranges.replica(range)) {
            if replica.replication.leader().is_some_and(|leader| leader.node == replica.env.node) {
                parts.extend(replica.replication.descriptor().spans.parts_of(span));
            }
        }
        parts
    }

    pub(crate) fn replicas(&self) -> Vec<Arc<Replica>> {
        self.ranges.all()
    }

    /// Transfers the leadership of all ranges with their row locks, as far as other nodes accept it.
    pub async fn hand_over_all(&self) {
        self.ranges.env.is_stopping.store(true, std::sync::atomic::Ordering::Relaxed);

        // Splits, merges and transfers that were under way refuse a handover, or bring further ranges.
        let clock = &self.ranges.env.clock;
        let mut end = None;
        while self.hand_over_once().await
            && clock.now() < *end.get_or_insert(clock.now() + HANDOVER_PATIENCE)
        {
            clock.sleep(HANDOVER_PAUSE).await;
        }
    }

    /// What it knows of its own disk and those of the other nodes.
    pub fn disks(&self) -> &Disks {
        &self.ranges.env.disks
    }

    /// Tries once to hand each range with its row locks to one of these nodes.
    pub async fn shed_to(&self, successors: &[NodeId]) {
        let mut handovers = Vec::new();
        for call in self.ranges.all().iter().map(Call::own).filter(Call::leads_by_name) {
            let range = call.replica.replication.descriptor();
            let fit: Vec<NodeId> =
                range.voters().filter(|node| successors.contains(node)).collect();
            let turn = (range.range.0 as usize).checked_rem(fit.len());
            handovers.extend(turn.map(|turn| (call, Some(fit[turn]))));
        }
        hand_over_each(handovers).await;
    }

    /// False if there was nothing to hand over.
    async fn hand_over_once(&self) -> bool {
        let mut calls: Vec<Call> = self.ranges.all().iter().map(Call::own).collect();
        calls.retain(|call| {
            call.leads_by_name() && call.replica.replication.descriptor().voters().count() > 1
        });
        let has_ranges = !calls.is_empty();
        let handovers = calls.into_iter().map(|call| (call, None)).collect();
        hand_over_each(handovers).await;
        has_ranges
    }

    /// Locked keys and waiting requests, over all ranges: for metrics.
    pub fn lock_counts(&self) -> (usize, usize) {
        let replicas = self.ranges.replicas.read();
        replicas.values().fold((0, 0), |(held, waiting), replica| {
            let locks = replica.locks();
            (held + locks.len(), waiting + locks.waiting())
        })
    }

    /// How many rows writing fragments have written here.
    pub fn fragment_rows(&self) -> u64 {
        self.ranges.env.fragment_rows.load(std::sync::atomic::Ordering::Relaxed)
    }

    /// How many intents of announced commits were replaced by the next writer of their row.
    pub fn replaced_intents(&self) -> u64 {
        self.ranges.env.announced.replaced.load(std::sync::atomic::Ordering::Relaxed)
    }

    /// How often and for how long requests have waited for locks: for metrics.
    pub fn lock_waits(&self) -> LockWaits {
        self.ranges.env.wait_counts.read()
    }
}

impl ReplicaHost for Store {
    fn add_replica(
        &self,
        range: RangeId,
        replication: Arc<dyn Replication>,
    ) -> Arc<dyn ReplicaObserver> {
        let ranges = Arc::downgrade(&self.ranges);
        let replica = Replica::new(range, Arc::clone(&self.ranges.env), ranges, replication);
        let observer = Observer(Arc::downgrade(&replica));
        let spans = replica.spans.lock().clone();
        let replaced = self.ranges.replicas.write().insert(range, replica);
        let old = replaced.map(|old| old.spans.lock().clone()).unwrap_or_default();
        self.ranges.reindex(range, &old, &spans);
        Arc::new(observer)
    }
}

impl ReplicaSet {
    pub(crate) fn execute(
        &self,
        request: RangeRequest,
    ) -> BoxFuture<'static, KvResult<RangeResponse>> {
        // This is a question to the node, not to a range.
        if let RangeOp::Running(asked) = &request.body {
            return ready(Ok(RangeResponse::Running(self.env.coordinator.is_running(asked.txn))));
        }
        if let RangeOp::Outcome(txn) = &request.body {
            let commit = self.env.coordinator.commit_of(*txn);
            return ready(Ok(RangeResponse::QueryCommit(commit)));
        }
        if let RangeOp::LocksIn(asked, needs) = &request.body {
            return ready(Ok(RangeResponse::LocksIn(self.env.coordinator.locks_in(asked), *needs)));
        }

        let Some(replica) = self.replica(request.range) else {
            return ready(Err(KvError::RangeNotFound(request.range)));
        };

        // A damaged store serves no follower reads. It still tells its state.
        if self.env.engine.is_damaged()
            && replica.replication.leader().is_none_or(|leader| leader.node != self.env.node)
            && !matches!(request.body, RangeOp::Stats(_))
        {
            return ready(Err(replica.not_leader()));
        }

        let RangeRequest { epoch, txn, timeout_ms, body, .. } = request;
        replica.load.note(&body);
        if txn.is_some() || matches!(body, RangeOp::Get(_) | RangeOp::Scan(_) | RangeOp::Probe(_)) {
            replica.replication.note_use();
        }
        let mut call = Call::new(replica.clone(), epoch, txn);

        // Without a time limit the request may wait for as long as it takes.
        if timeout_ms > 0 {
            call.deadline = call.now() + Duration::from_millis(timeout_ms);
        }
        Box::pin(eval::run(call, body).map_err(move |error| match error {
            KvError::DiskFull => disks::refusal(&replica),
            error => retry_if_damaged(&replica, error),
        }))
    }

    pub(crate) fn replica(&self, range: RangeId) -> Option<Arc<Replica>> {
        self.replicas.read().get(&range).map(Arc::clone)
    }

    /// Changes with each request of a statement.
    pub(crate) fn requests(&self) -> u64 {
        self.replicas.read().values().map(|replica| replica.load.requests()).sum()
    }

    /// All replicas, by id.
    fn all(&self) -> Vec<Arc<Replica>> {
        let mut replicas: Vec<Arc<Replica>> =
            self.replicas.read().values().map(Arc::clone).collect();
        replicas.sort_by_key(|replica| replica.range);
        replicas
    }

    /// The descriptor of the replica on this node that serves a key.
    pub(crate) fn serving(&self, key: &Key) -> Option<Arc<RangeDescriptor>> {
        let range = *self.by_start.read().range(..=key).next_back()?.1;
        let replica = self.replica(range)?;
        replica.leadership.serving()?;
        let descriptor = replica.replication.descriptor();
        descriptor.contains(key).then_some(descriptor)
    }

    pub(crate) fn remove(&self, gone: &Arc<Replica>) {
        let mut replicas = self.replicas.write();
        // A new replica of the same range may have been added already.
        if replicas.get(&gone.range).is_some_and(|known| Arc::ptr_eq(known, gone)) {
            replicas.remove(&gone.range);
            drop(replicas);
            self.reindex(gone.range, &gone.spans.lock(), &[]);
        }
    }

    /// Notes that a replica holds other spans now.
    pub(crate) fn reindex(&self, range: RangeId, old: &[Span], new: &[Span]) {
        let mut by_start = self.by_start.write();
        for span in old {
            if by_start.get(&span.start) == Some(&range) {
                by_start.remove(&span.start);
            }
        }
        by_start.extend(new.iter().map(|span| (span.start.clone(), range)));
    }
}

async fn hand_over_each(handovers: Vec<(Call, Option<NodeId>)>) {
    let each = futures::stream::iter(handovers).for_each_concurrent(
        HANDOVERS_MAX,
        |(call, target)| async move {
            if let Err(error) = hand_over(&call, target).await {
                tracing::debug!(range = %call.replica.range, %error, "not handed over");
            }
        },
    );
    each.await;
}

/// Turns an error from this node's damaged store into one that is retried, if another replica can lead.
fn retry_if_damaged(replica: &Replica, error: KvError) -> KvError {
    if !replica.env.engine.is_damaged() || !StorageError::is_damage(&error) {
        return error;
    }
    let descriptor = replica.replication.descriptor();
    let voters = descriptor.replicas.iter().filter(|replica| replica.kind == ReplicaKind::Voter);
    if voters.count() > 1 { KvError::Unavailable(error.to_string()) } else { error }
}

fn ready<T: Send + 'static>(value: T) -> BoxFuture<'static, T> {
    Box::pin(std::future::ready(value))
}
