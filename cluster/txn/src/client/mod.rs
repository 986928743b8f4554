//! The process-wide part of the coordinator: it begins transactions, and sends requests to meta and
//! to ranges outside of transactions.

mod admin;
mod feed;
pub(crate) mod regions;
mod replicas;
pub(crate) mod row_feed;
pub(crate) mod sample;
mod span_transfers;
mod ticks;
mod transaction_ids;

pub use feed::Feed;

use crate::backoff::Backoff;
use crate::cache::TableCache;
use crate::commit::{Batches, CommitIds, CommitSamples, SpanResolutions};
use crate::config::TxnConfig;
use crate::gateways::CallCounts;
use crate::ids::{TxnIds, allocate};
use crate::keeper::Keeper;
use crate::lease::Lease;
use crate::meta_client::{MetaClient, mismatch};
use crate::oracle::Oracle;
use crate::router::Router;
use crate::sender::{Failed, SendOptions};
use crate::snapshots::{ActiveSnapshots, PinnedSnapshot};
use crate::txn::{Isolation, Txn};
use base::Version;
use base::api::increment::{IncrementOp, IncrementRequest, IncrementResponse};
use base::api::lock::{LocksInRequest, ReportedLock};
use base::api::sequence::{SequenceRequest, SequenceResponse};
use base::api::{RangeOp, RangeResponse};
use base::colocation::NewIndex;
use base::meta_api::{IdKind, MetaRequest, MetaResponse};
use base::{
    BoxFuture, Clock, Key, KvError, KvResult, NodeId, Pushdown, Timestamp, Transport, TxnId,
};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};

/// The parts of the process that the coordinator uses.
pub struct TxnEnv {
    /// Sends requests to other nodes and to this one.
    pub transport: Arc<dyn Transport>,
    /// The time, and tasks in the background.
    pub clock: Arc<dyn Clock>,
    /// Runs plan fragments on this node, when the transaction's buffered changes must be merged in
    /// first.
    pub pushdown: Arc<dyn Pushdown>,
    /// Limits and timeouts.
    pub config: TxnConfig,
}

/// The coordinator of a process. It is cheap to clone.
#[derive(Clone)]
pub struct TxnClient {
    pub(crate) core: Arc<Core>,
}

/// The state that all transactions of the process share.
pub(crate) struct Core {
    pub(crate) env: Arc<TxnEnv>,
    pub(crate) meta: Arc<MetaClient>,
    pub(crate) oracle: Oracle,
    pub(crate) router: Router,
    pub(crate) ids: TxnIds,
    pub(crate) commit_ids: CommitIds,
    pub(crate) snapshots: ActiveSnapshots,
    pub(crate) calls: CallCounts,
    pub(crate) keeper: Keeper,
    pub(crate) lease: Lease,
    pub(crate) cache: TableCache,
    pub(crate) batches: Batches,
    pub(crate) commit_samples: CommitSamples,
    pub(crate) span_resolutions: SpanResolutions,
    /// See [`TxnClient::place_index`].
    new_indexes: Mutex<Vec<Weak<NewIndex>>>,
    regions: regions::Regions,
    pub(crate) contradicted_commits: AtomicU64,
    /// See [`Core::observe`].
    pub(crate) observed: AtomicU64,
    /// Until this monotonic time the replicas of this node count as too far behind for follower reads.
    pub(crate) lags_until: AtomicU64,
    /// See [`TxnClient::note_recent`].
    pub(crate) recent: AtomicU64,
    /// Commits whose cleanup is running.
    pub(crate) unresolved: Mutex<BTreeMap<TxnId, Timestamp>>,
}

impl TxnClient {
    /// Creates a coordinator. It sends nothing until it is used.
    pub fn new(env: TxnEnv) -> TxnClient {
        let env = Arc::new(env);
        let meta = Arc::new(MetaClient::new(env.clone()));
        let core = Core {
            oracle: Oracle::new(env.clone(), meta.clone()),
            router: Router::new(env.clone(), meta.clone()),
            // With empty blocks, the search for an id would never end.
            ids: TxnIds::new(meta.clone(), env.config.id_block.max(1)),
            snapshots: ActiveSnapshots::default(),
            calls: CallCounts::default(),
            keeper: Keeper::default(),
            lease: Lease::default(),
            cache: TableCache::default(),
            batches: Batches::default(),
            commit_ids: CommitIds::default(),
            commit_samples: CommitSamples::default(),
            span_resolutions: SpanResolutions::default(),
            new_indexes: Mutex::default(),
            regions: regions::Regions::default(),
            contradicted_commits: AtomicU64::new(0),
            observed: AtomicU64::new(0),
            lags_until: AtomicU64::new(0),
            recent: AtomicU64::new(0),
            unresolved: Mutex::default(),
            meta,
            env,
        };
        TxnClient { core: Arc::new(core) }
    }

    /// Begins a transaction. Costs nothing until it reads or writes.
    pub fn begin(&self, isolation: Isolation, read_only: bool) -> Txn {
        Txn::new(self.core.clone(), isolation, read_only)
    }

    /// Draws a timestamp from the oracle: greater than every timestamp used before the call.
    #[inline(never)]
    pub fn now(&self) -> BoxFuture<'_, KvResult<Timestamp>> {
        Box::pin(async move { self.core.oracle.now().await })
    }

    /// Tells a timestamp below all later draws, which garbage collection is not about to pass.
    pub fn note_recent(&self, ts: Timestamp) {
        self.core.recent.fetch_max(ts.0, Ordering::Relaxed);
    }

    /// Allocates `count` consecutive ids and returns the first.
    pub async fn next_ids(&self, kind: IdKind, count: u64) -> KvResult<u64> {
        allocate(&self.core.meta, Default::default(), kind, count).await
    }

    /// Advances or sets a counter, outside of any transaction. If the answer to an advance is lost,
    /// it is repeated, and never `Ambiguous`: a sequence may have gaps. Setting a counter takes effect once, as repeated
    /// requests carry the same timestamp.
    pub async fn increment(&self, key: Key, op: IncrementOp) -> KvResult<IncrementResponse> {
        self.increment_at(key, op, self.now().await?).await
    }

    /// The same with a timestamp that the caller has just drawn. The counter's new version lies at or above it.
    #[inline(never)]
    pub fn increment_at(
        &self,
        key: Key,
        op: IncrementOp,
        ts: Timestamp,
    ) -> BoxFuture<'_, KvResult<IncrementResponse>> {
        Box::pin(async move {
            let make = || RangeOp::Increment(IncrementRequest { key: key.clone(), op, ts });
            match self.at_key(&key, make).await {
                Ok(RangeResponse::Increment(response)) => Ok(response),
                Ok(_) => Err(mismatch("an increment")),
                Err(error) if matches!(op, IncrementOp::Next { .. }) => Err(repeatable(error)),
                Err(error) => Err(error),
            }
        })
    }

    /// Asks the leader of a sequence, outside of any transaction.
    #[inline(never)]
    pub fn sequence(&self, request: SequenceRequest) -> BoxFuture<'_, KvResult<SequenceResponse>> {
        Box::pin(async move {
            let make = || RangeOp::Sequence(Box::new(request.clone()));
            match self.at_key(&request.key, make).await.map_err(repeatable)? {
                RangeResponse::Sequence(response) => Ok(response),
                _ => Err(mismatch("a sequence")),
            }
        })
    }

    /// Returns the router, which knows the ranges and their leaders.
    pub fn router(&self) -> &Router {
        &self.core.router
    }

    /// Its limits.
    pub fn config(&self) -> &crate::TxnConfig {
        &self.core.env.config
    }

    /// True if this process runs the transaction, and it may hold locks or write.
    pub fn is_running(&self, txn: TxnId) -> bool {
        self.core.keeper.is_running(txn)
    }

    /// The row locks of this process in a range that has a new leader. Those that earlier ones grant from now on are discarded.
    pub fn locks_in(&self, request: &LocksInRequest) -> Vec<ReportedLock> {
        self.core.keeper.report(request)
    }

    /// The timestamp of a commit of this process, while its intents are being resolved.
    pub fn commit_of(&self, txn: TxnId) -> Option<Timestamp> {
        self.core.unresolved.lock().get(&txn).copied()
    }

    /// How often the record of a transaction has contradicted what its client was told. Anything but zero
    /// is a broken promise.
    pub fn contradicted_commits(&self) -> u64 {
        self.core.contradicted_commits.load(Ordering::Relaxed)
    }

    /// The highest version whose forms may be sent and stored.
    pub fn active_version(&self) -> Version {
        self.core.env.transport.active_version()
    }

    /// The clock of the process.
    pub fn clock(&self) -> &Arc<dyn Clock> {
        &self.core.env.clock
    }

    /// The node this coordinator belongs to.
    pub fn node(&self) -> NodeId {
        self.core.env.transport.local_node()
    }

    /// The oldest snapshot that a transaction of this process reads; `Timestamp::MAX` for none.
    pub fn oldest_snapshot(&self) -> Timestamp {
        self.oldest_snapshots().lowest()
    }

    /// The same for each database.
    pub fn oldest_snapshots(&self) -> base::safe_points::SafePoints {
        self.core.snapshots.oldest()
    }

    /// A new snapshot outside of any transaction. Garbage collection keeps it until it is dropped.
    pub async fn pin_now(&self) -> KvResult<PinnedSnapshot> {
        self.pin_now_in(None).await
    }

    /// The same for the tables of one database, or of all.
    pub async fn pin_now_in(&self, database: Option<u32>) -> KvResult<PinnedSnapshot> {
        Ok(self.core.snapshots.pin(self.now().await?, database))
    }

    /// Sends a request to the leader of the meta group.
    #[inline(never)]
    pub fn meta(&self, request: MetaRequest) -> BoxFuture<'_, KvResult<MetaResponse>> {
        Box::pin(async move { self.core.meta.call(request).await })
    }

    /// Sends an operation to the range that holds a key, and repeats it if the range is split or
    /// moved meanwhile.
    async fn at_key(&self, key: &Key, make: impl Fn() -> RangeOp) -> KvResult<RangeResponse> {
        let mut backoff = Backoff::default();
        loop {
            let route = self.core.router.lookup(key).await?;
            match self.core.send(route, self.patient(), |_| make()).await {
                Ok(sent) => return Ok(sent.response),
                Err(Failed::Recut { .. }) => backoff.recut(&self.core.env).await?,
                Err(Failed::Error { error, maybe_done }) => return Err(fate(error, maybe_done)),
            }
        }
    }

    fn patient(&self) -> SendOptions {
        SendOptions::new(None, self.core.env.config.outage)
    }
}

/// The error of a request that does no harm if it has taken effect, and whose caller may simply ask again.
fn repeatable(error: KvError) -> KvError {
    match error {
        KvError::Ambiguous(why) => KvError::Unavailable(why),
        error => error,
    }
}

/// The error for the caller. If an earlier attempt may have taken effect, the outcome is unknown,
/// unless the last attempt has looked at the data.
pub(crate) fn fate(error: KvError, maybe_done: bool) -> KvError {
    match error {
        KvError::WriteConflict { .. }
        | KvError::ReadConflict { .. }
        | KvError::KeyExists { .. }
        | KvError::TicketRefused { .. }
        | KvError::TxnAborted { .. } => error,
        KvError::Unavailable(why) if maybe_done => KvError::Ambiguous(why),
        error if maybe_done => KvError::Ambiguous(error.to_string()),
        error => error,
    }
}
