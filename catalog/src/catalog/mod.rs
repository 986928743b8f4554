//! The process's copy of the catalog and how it learns of changes.
//!
//! A transaction that changes the catalog commits like any other and then *announces* its commit
//! timestamp: every process that serves SQL loads the catalog as of that timestamp or later before
//! the announcement is answered, and only then is the client told. So a client that saw DDL succeed
//! finds its effect on every node, and statements validate their plans against the process's own
//! copy without asking another process.
//!
//! Transactions that wrote to a table under an older version may still be running on any node.
//! Where that matters (an index that they do not maintain, storage that is about to be abandoned, LOCK
//! TABLE) the announcement asks to *drain* the table: it is answered when no transaction is left that
//! pinned the table under an older version with a lock in the way.

mod broadcast;
mod claim;
mod drain;
mod excerpt;
mod history;
mod lease;
mod lifetime;
mod load;
mod past;
mod pin;
mod unlogged;

pub use broadcast::CatalogBroadcast;
pub use claim::Claim;
pub use drain::{DRAIN_TIMEOUT, Drain};
pub use excerpt::Excerpt;
pub use history::has_history;
pub use past::with_present_privileges;
pub use pin::Pin;
pub use unlogged::{FenceRequest, UnloggedFence};

use crate::advisory;
use crate::changes::Log;
use crate::sweeper::Sweeper;
use crate::wait_queue::{WaitQueue, Wakeup};
use crate::{CatalogError, bootstrap};
use base::{Clock, Striped, Timestamp};
use claim::Claims;
use history::History;
use lease::Lease;
use load::{LoadedCatalog, with_builtin};
use parking_lot::{Mutex, RwLock};
use schema::descriptor::Oid;
use schema::map::Map;
use schema::{CatalogSnapshot, Statistics};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use txn::TxnClient;

/// One per process.
pub struct Catalog {
    client: TxnClient,
    clock: Arc<dyn Clock>,
    broadcast: Arc<dyn CatalogBroadcast>,
    builtin: Arc<schema::SystemObjects>,
    current: RwLock<LoadedCatalog>,
    /// Id of the current snapshot, to be compared without a lock.
    current_id: AtomicU64,
    /// The time of the load that has brought it.
    changed_at: AtomicU64,
    /// The highest timestamp that [`Catalog::load_recent`] was asked for.
    wanted: AtomicU64,
    /// The highest version that this process has announced, or has been told.
    announced: AtomicU64,
    is_standby: AtomicBool,
    /// Some database follows the source of an import.
    has_imports: AtomicBool,
    history: Mutex<History>,
    /// [`History::last_change`], to be compared without a lock.
    last_change: AtomicU64,
    lease: Lease,
    claims: Arc<Claims>,
    /// Numbers the unlogged fences of this process.
    fence_serial: AtomicU64,
    advisory: advisory::Tables,
    /// Changes of this process that are committed and could not be made known yet.
    unpublished: AtomicU64,
    /// How many transactions have used a table under the version of a timestamp, by how they lock it.
    pins: Striped<Arc<Mutex<pin::PinCounts>>>,
    /// The drains that this process still holds up, each with the version below which pins count.
    draining: Mutex<Vec<(Drain, Timestamp)>>,
    /// Who waits for a change in the fences of a table, or with `None` of any.
    fence_waiters: Mutex<BTreeMap<Option<Oid>, WaitQueue>>,
    /// Counts changes of statistics.
    counts_id: AtomicU64,
    sweeper: Arc<Sweeper>,
    /// What the process has read of the log of changes. Locked while the catalog is loaded.
    log: crate::fair_mutex::FairMutex<Log>,
}

impl Catalog {
    /// Knows only the built-in objects until [`Catalog::open`].
    pub fn new(
        client: TxnClient,
        clock: Arc<dyn Clock>,
        broadcast: Arc<dyn CatalogBroadcast>,
        builtin: Arc<schema::SystemObjects>,
    ) -> Arc<Catalog> {
        let snapshot = Arc::new(with_builtin(Vec::new(), &builtin));

        Arc::new_cyclic(|this| Catalog {
            sweeper: Sweeper::new(client.clone(), this.clone()),
            client,
            clock,
            broadcast,
            builtin,
            current_id: AtomicU64::new(snapshot.id()),
            current: RwLock::new(LoadedCatalog {
                snapshot,
                // Older than every commit, so that the first load reads everything.
                at: Timestamp::ZERO,
                statistics: Map::default(),
                fences: unlogged::KnownFences::default(),
            }),
            changed_at: AtomicU64::new(0),
            wanted: AtomicU64::new(0),
            announced: AtomicU64::new(0),
            is_standby: AtomicBool::new(false),
            has_imports: AtomicBool::new(false),
            history: Mutex::default(),
            last_change: AtomicU64::new(0),
            lease: Lease::default(),
            claims: Arc::default(),
            fence_serial: AtomicU64::new(0),
            advisory: advisory::Tables::default(),
            unpublished: AtomicU64::new(0),
            pins: Striped::default(),
            draining: Mutex::new(Vec::new()),
            fence_waiters: Mutex::default(),
            counts_id: AtomicU64::new(0),
            log: Default::default(),
        })
    }

    /// Sets the catalog up if this cluster has none yet, with databases of this locale, and loads it.
    pub async fn open(&self, locale: &schema::Locale) -> Result<(), CatalogError> {
        bootstrap::run(&self.client, locale).await?;
        let now = self.client.now().await?;
        self.load(now).await
    }

    /// The newest committed catalog that this process knows.
    pub fn current(&self) -> Arc<CatalogSnapshot> {
        self.current.read().snapshot.clone()
    }

    /// The same, with the timestamp at which it was read.
    pub fn versioned(&self) -> (Timestamp, Arc<CatalogSnapshot>) {
        let current = self.current.read();
        (current.at, current.snapshot.clone())
    }

    /// [`CatalogSnapshot::id`] of [`Catalog::current`], cheaply.
    pub fn current_id(&self) -> u64 {
        self.current_id.load(Ordering::Acquire)
    }

    /// Ready when the fences of a table change, or with `None` any. To miss no change, call it before [`Catalog::current`].
    pub fn fence_change(&self, table: Option<Oid>) -> Wakeup {
        self.fence_waiters.lock().entry(table).or_default().wait()
    }

    fn wake_fence_waiters(&self, old: &CatalogSnapshot, new: &CatalogSnapshot) {
        let is_unchanged = |table: &Option<Oid>| match table {
            Some(table) => old.fences().get(table) == new.fences().get(table),
            None => old.fences() == new.fences(),
        };
        self.fence_waiters.lock().retain(|table, queue| !queue.is_empty() && is_unchanged(table));
    }

    /// True while the cluster follows the backup of another one, and takes no writes.
    #[inline]
    pub fn is_standby(&self) -> bool {
        self.is_standby.load(Ordering::Acquire)
    }

    /// True until the cut-over of an import into the database.
    pub fn is_being_imported(&self, database: crate::Oid) -> bool {
        let is_own = |own: &Arc<crate::Subscription>| own.database == database && own.is_import();
        self.has_imports.load(Ordering::Acquire) && self.current().all().any(is_own)
    }

    /// A process that has adopted this time knows all definitions that this one knows.
    pub fn changed_at(&self) -> Timestamp {
        Timestamp(self.changed_at.load(Ordering::Acquire))
    }

    /// What ANALYZE has found out about a table, if it ever has run.
    pub fn statistics(&self, table: Oid) -> Option<Arc<Statistics>> {
        self.current.read().statistics.get(&table).cloned()
    }

    /// Another number once statistics have changed.
    pub fn counts_id(&self) -> u64 {
        self.counts_id.load(Ordering::Acquire)
    }

    /// Deletes what dropped and rewritten tables leave behind.
    pub fn sweeper(&self) -> &Arc<Sweeper> {
        &self.sweeper
    }

    /// The advisory locks of this process.
    pub(crate) fn advisory(&self) -> &advisory::Tables {
        &self.advisory
    }

    /// The transaction client that descriptors are read through.
    pub fn client(&self) -> &TxnClient {
        &self.client
    }
}
