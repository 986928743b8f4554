//! What the store needs from the process around it.

use base::api::lock::{LocksInRequest, ReportedLock};
use base::meta_api::{WaitEdge, WaitEnd};
use base::{BoxFuture, Clock, Key, KvError, KvResult, NodeId, Pushdown, RangeDescriptor};
use base::{Timestamp, Transport, TxnId};
use futures::channel::oneshot;
use std::sync::Arc;
use std::time::Duration;
use storage::Engine;

/// Draws timestamps.
pub trait Oracle: Send + Sync {
    /// A fresh one: greater than every timestamp used before the call.
    fn now(&self) -> BoxFuture<'static, KvResult<Timestamp>>;
}

/// Where a key's range is believed to be. A hint: the range itself refuses what does not fit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Route {
    /// The range.
    pub descriptor: RangeDescriptor,
    /// The node that leads it.
    pub leader: NodeId,
}

/// Finds ranges by key.
pub trait Lookup: Send + Sync {
    /// The range that holds a key.
    fn lookup(&self, key: Key) -> BoxFuture<'static, KvResult<Route>>;
    /// A request for this key was refused: the next lookup must get a newer route.
    fn refused(&self, key: &Key, error: &KvError);
}

/// Where waits that last are reported, so that deadlocks are found.
pub trait WaitReporter: Send + Sync {
    /// Reports a wait. Answers the cycle that it closes, waiter first; empty if there is none.
    fn wait(&self, edge: WaitEdge) -> BoxFuture<'static, KvResult<Vec<TxnId>>>;
    /// The wait is over.
    fn done(&self, end: WaitEnd) -> BoxFuture<'static, ()>;
}

/// The transactions that this node runs.
pub trait Coordinator: Send + Sync {
    /// False if the transaction has ended: locks that it holds anywhere are left over.
    fn is_running(&self, txn: TxnId) -> bool;
    /// The timestamp of a commit whose intents are being resolved. `None` says nothing.
    fn commit_of(&self, _txn: TxnId) -> Option<Timestamp> {
        None
    }
    /// The locks that they hold in a range with a new leader. From now on they accept none from earlier leaders.
    fn locks_in(&self, _request: &LocksInRequest) -> Vec<ReportedLock> {
        Vec::new()
    }
}

/// What the store needs.
pub struct StoreEnv {
    /// The disk.
    pub engine: Engine,
    /// This node.
    pub node: NodeId,
    /// Time, and tasks in the background.
    pub clock: Arc<dyn Clock>,
    /// Timestamps.
    pub oracle: Arc<dyn Oracle>,
    /// The way to other nodes: to ask about their transactions, and to report waits to meta.
    pub peers: Arc<dyn Transport>,
    /// Finds ranges by key.
    pub router: Arc<dyn Lookup>,
    /// Knows the transactions of this node.
    pub coordinator: Arc<dyn Coordinator>,
    /// Runs plan fragments.
    pub pushdown: Arc<dyn Pushdown>,
    /// Limits.
    pub config: StoreConfig,
}

impl StoreEnv {
    /// Reads on a thread of its own. A seek may pass whole files of RocksDB's tombstones, and heartbeats share the threads of tasks.
    pub(crate) async fn read_blocking<T: Send + 'static>(
        &self,
        read: impl FnOnce(&Engine) -> KvResult<T> + Send + 'static,
    ) -> KvResult<T> {
        let (engine, (sender, receiver)) = (self.engine.clone(), oneshot::channel());
        self.clock.compute(Box::new(move || drop(sender.send(read(&engine)))));
        receiver.await.map_err(|_| KvError::Unavailable("a read was interrupted".into()))?
    }
}

/// Limits of the evaluation of requests. The defaults suit a server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoreConfig {
    /// Bytes for each of the two generations of a range's timestamp cache.
    pub ts_cache_bytes: usize,
    /// Bytes for the timestamp caches of all ranges together.
    pub ts_caches_bytes: usize,
    /// A wait that has made no progress for this long is reported to the deadlock detector.
    pub report_wait_after: Duration,
    /// A wait that goes on is reported again after this long, and the nodes of the holders are
    /// asked whether those still run.
    pub report_wait_again: Duration,
    /// How long the node of a silent transaction has to say that it still runs. `None`: it is not asked.
    pub expiry_grace: Option<Duration>,
    /// A transaction that this range has not heard of for this long loses its locks to those who
    /// wait for them; one whose node does not answer loses them at once.
    pub lock_expiry: Duration,
    /// First pause before a live transaction is asked about again; doubles up to `ask_again_max`.
    pub ask_again_min: Duration,
    /// Longest pause before a live transaction is asked about again.
    pub ask_again_max: Duration,
    /// How long a request waits for what other ranges answer, or for a leader to be ready, when it
    /// carries no timeout of its own.
    pub patience: Duration,
    /// Rows that a fragment looks at before its page ends, so that other requests get their turn.
    pub fragment_rows_max: u64,
    /// How long a fragment computes before its page ends: a filter may take long for each row.
    pub fragment_time_max: Duration,
    /// Most rows of a column block, and about the most bytes of stored rows that it is made of.
    pub block_rows: usize,
    pub block_bytes: usize,
    /// A new leader, and a range that has split, counts at most this many intents.
    pub intents_counted_max: usize,
    /// Bytes at which every page of rows ends, whatever was asked for.
    pub page_bytes_max: usize,
    /// Bytes of keys and values after which a command takes in no more intents that it resolves.
    pub command_bytes_max: usize,
    /// A resolution logs values up to this length again, which spares the replicas a read.
    pub relogged_bytes_max: usize,
    /// So many neighbouring intents of a transaction are resolved as a span.
    pub resolved_span_min: usize,
    /// Versions that one garbage collection command removes.
    pub gc_versions_max: usize,
    pub gc: crate::GcThresholds,
}

impl Default for StoreConfig {
    fn default() -> Self {
        StoreConfig {
            ts_cache_bytes: 2 << 20,
            ts_caches_bytes: 64 << 20,
            report_wait_after: Duration::from_millis(100),
            expiry_grace: Some(Duration::from_millis(500)),
            report_wait_again: Duration::from_secs(1),
            lock_expiry: Duration::from_secs(60),
            ask_again_min: Duration::from_millis(2),
            ask_again_max: Duration::from_millis(100),
            patience: Duration::from_secs(10),
            fragment_rows_max: 1 << 20,
            block_rows: 4_096,
            block_bytes: 1 << 20,
            intents_counted_max: 65_536,
            fragment_time_max: Duration::from_millis(10),
            page_bytes_max: 8 << 20,
            command_bytes_max: 1 << 20,
            relogged_bytes_max: 64,
            resolved_span_min: 512,
            gc_versions_max: 4_096,
            gc: Default::default(),
        }
    }
}
