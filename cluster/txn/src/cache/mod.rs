//! Cached tables: copies of whole tables under read leases (`docs/design/placement.md#cached-tables`).
//!
//! **While a node holds a read lease on a table, no transaction writes it.** A table is named by the id of its storage.

mod holding;
mod locks;
mod manager;
mod reads;
mod registry;
mod usage;
mod writers;

pub use manager::{CacheCatalog, CacheManager, CacheProfile};

use crate::client::{Core, TxnClient};
use crate::locks::HeldLock;
use base::{BoxFuture, Key, KvResult, NodeId, Span, Timestamp, TxnId, layout};
use holding::Holding;
use parking_lot::RwLock;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use usage::Usage;
use writers::Writers;

/// What one node asks of another about a table.
#[derive(Clone, Copy, Debug)]
pub enum LeaseRequest {
    /// Has it had no writer there for so long? With `is_binding`, yes promises that later ones revoke first.
    Agree { table: u32, quiet: Duration, is_binding: bool },
    /// Ends a lease of the asked node.
    Revoke { table: u32, id: Timestamp },
}

/// Reaches the other nodes. `node` implements it.
pub trait LeasePeers: Send + Sync {
    /// What [`TxnClient::answer_lease_request`] gives there; false after an error or a timeout.
    fn ask(&self, node: NodeId, request: LeaseRequest) -> BoxFuture<'static, bool>;
}

/// A table of which this node has a copy.
#[derive(Clone, Copy, Debug)]
pub struct CachedTable {
    pub table: u32,
    pub since: Timestamp,
    pub bytes: u64,
    /// Reads and row locks that the copy has answered.
    pub hits: u64,
}

/// Totals of a process, for metrics.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CacheCounts {
    pub tables: u64,
    pub bytes: u64,
    pub hits: u64,
    /// Leases that writers have taken from it.
    pub revocations: u64,
}

/// The part of a process.
#[derive(Default)]
pub(crate) struct TableCache {
    holdings: RwLock<BTreeMap<u32, Arc<Holding>>>,
    /// Spares reads the lock while there are none.
    has_holdings: AtomicBool,
    /// Meta may list a lease of this node, also one that has ended.
    may_be_listed: AtomicBool,
    /// The process is stopping, and takes no more leases.
    is_closed: AtomicBool,
    pub(crate) writers: Writers,
    pub(crate) usage: Usage,
    peers: OnceLock<Box<dyn LeasePeers>>,
    hits: AtomicU64,
    revocations: AtomicU64,
}

/// The part of a transaction.
#[derive(Default)]
pub(crate) struct CacheUse {
    /// The tables for which it counts as a writer, with [`Writers::generation`] when they were found free of leases.
    written: BTreeMap<u32, Option<u64>>,
    /// Where it is counted.
    stripe: Option<usize>,
    /// The copies in which it has locked rows, and under which id.
    locked: Vec<(Arc<Holding>, TxnId)>,
    /// The locks that the last run of its commit has left out.
    unchecked: Vec<(Key, HeldLock)>,
}

impl CacheUse {
    pub(crate) fn is_unused(&self) -> bool {
        self.stripe.is_none() && self.locked.is_empty() && self.unchecked.is_empty()
    }
}

/// System tables are never cached.
fn user_table(key: &Key) -> Option<u32> {
    layout::table_of(key).filter(|table| *table >= layout::FIRST_USER_OID)
}

impl TableCache {
    fn holding(&self, table: u32) -> Option<Arc<Holding>> {
        if !self.has_holdings.load(Ordering::Acquire) {
            return None;
        }
        self.holdings.read().get(&table).cloned()
    }

    pub(crate) fn covering(&self, span: &Span) -> Option<Arc<Holding>> {
        self.holding(user_table(&span.start)?).filter(|holding| holding.span.covers(span))
    }

    fn all(&self) -> Vec<Arc<Holding>> {
        self.holdings.read().values().cloned().collect()
    }

    fn count_hit(&self, holding: &Holding) {
        holding.hits.fetch_add(1, Ordering::Relaxed);
        self.hits.fetch_add(1, Ordering::Relaxed);
    }
}

impl TxnClient {
    /// Connects the cache with the other nodes. Only the first call counts.
    pub fn set_lease_peers(&self, peers: Box<dyn LeasePeers>) {
        let _ = self.core.cache.peers.set(peers);
    }

    /// True if this node agrees, or if the lease has ended.
    #[inline(never)]
    pub fn answer_lease_request(&self, request: LeaseRequest) -> BoxFuture<'_, KvResult<bool>> {
        Box::pin(async move {
            match request {
                LeaseRequest::Agree { table, quiet, is_binding } => {
                    self.agree_to_lease(table, quiet, is_binding).await
                }
                LeaseRequest::Revoke { table, id } => {
                    self.yield_lease(table, id).await.map(|()| true)
                }
            }
        })
    }

    async fn ask_node(&self, node: NodeId, request: LeaseRequest) -> bool {
        match self.core.cache.peers.get() {
            _ if node == self.node() => self.answer_lease_request(request).await.unwrap_or(false),
            Some(peers) => peers.ask(node, request).await,
            None => false,
        }
    }

    /// The tables that this node reads from its copies now.
    pub fn cached_tables(&self) -> Vec<CachedTable> {
        let core: &Core = &self.core;
        let status = |holding: Arc<Holding>| {
            let copy = holding.latest(core)?;
            let (table, hits) = (holding.lease.table, holding.hits.load(Ordering::Relaxed));
            Some(CachedTable { table, since: copy.ts, bytes: copy.bytes as u64, hits })
        };
        core.cache.all().into_iter().filter_map(status).collect()
    }

    /// The totals of this process.
    pub fn cache_counts(&self) -> CacheCounts {
        let cache = &self.core.cache;
        let copies: Vec<_> = cache.all().iter().filter_map(|holding| holding.copy()).collect();
        CacheCounts {
            tables: copies.len() as u64,
            bytes: copies.iter().map(|copy| copy.bytes as u64).sum(),
            hits: cache.hits.load(Ordering::Relaxed),
            revocations: cache.revocations.load(Ordering::Relaxed),
        }
    }
}
