//! Deletes garbage behind the back of those who have left it.
//!
//! Every process sweeps when it starts and after DDL of its own has ended, and one of them regularly. Each sweep takes all
//! there is, from any process. Several may be at it at once: deleting twice does no harm.
//!
//! A list of garbage is seconds or hours old when its turn comes, so each piece is confirmed just before it is deleted.

use crate::garbage::{self, Garbage};
use crate::{Catalog, CatalogError};
use base::zoo::Bug;
use base::{BoxFuture, Key, KvError, KvResult, Timestamp};
use futures::task::AtomicWaker;
use parking_lot::Mutex;
use std::collections::BTreeSet;
use std::future::poll_fn;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};
use std::task::Poll;
use std::time::Duration;
use txn::{Isolation, TxnClient, TxnScan};

/// Pause before a sweep. It looks through the notes of all DDL, so statements that follow each other share one.
const GATHER: Duration = Duration::from_secs(1);
/// Small pieces share a transaction until it has so many keys: temporary tables may go faster than commits.
const DELETE_BATCH: u64 = 2000;
/// Notes deleted in one transaction: a schema may have had thousands of tables.
const NOTES_BATCH: usize = 100;
/// How long keys stay after all processes know that they are garbage. No answer rests on it
/// ([`Catalog::table_at`]): the delay lets what follows the DDL run first.
const DELETE_DELAY: Duration = Duration::from_secs(10);
/// Pause between batches: clearing away is in no hurry.
const DELETE_PAUSE: Duration = Duration::from_millis(20);

/// Shortest pause between two looks whether the safe point has passed the garbage.
const SAFE_POINT_POLL: Duration = Duration::from_secs(1);

/// One per process.
pub struct Sweeper {
    client: TxnClient,
    catalog: Weak<Catalog>,
    /// There may be garbage that no sweep has seen.
    is_due: AtomicBool,
    waker: AtomicWaker,
    /// See [`Sweeper::set_clears_all`].
    clears_all: AtomicBool,
    /// Large pieces that wait for the safe point.
    waiting: Arc<Mutex<BTreeSet<Garbage>>>,
}

impl Sweeper {
    pub(crate) fn new(client: TxnClient, catalog: Weak<Catalog>) -> Arc<Sweeper> {
        Arc::new(Sweeper {
            client,
            catalog,
            is_due: AtomicBool::new(false),
            waker: AtomicWaker::new(),
            clears_all: AtomicBool::new(false),
            waiting: Arc::default(),
        })
    }

    /// There may be garbage: it is swept in the background.
    pub fn wake(&self) {
        self.is_due.store(true, Ordering::SeqCst);
        self.waker.wake();
    }

    /// Lets ranges clear small pieces as a whole too. Only that takes a damaged block out of the way of reads.
    pub fn set_clears_all(&self, clears_all: bool) {
        self.clears_all.store(clears_all, Ordering::Relaxed);
    }

    /// Waits for [`Sweeper::wake`], and sweeps once. One background loop of the node calls it.
    #[inline(never)]
    pub fn sweep_when_woken(&self) -> BoxFuture<'_, Result<(), CatalogError>> {
        Box::pin(async move {
            poll_fn(|cx| {
                self.waker.register(cx.waker());
                if self.is_due.load(Ordering::SeqCst) { Poll::Ready(()) } else { Poll::Pending }
            })
            .await;
            self.client.clock().sleep(GATHER).await;

            // A call of `wake` during the sweep may be for garbage that it has not seen.
            self.is_due.store(false, Ordering::SeqCst);
            self.sweep().await.inspect_err(|error| {
                tracing::warn!(%error, "dropped data could not be deleted; a later sweep will");
            })
        })
    }

    async fn sweep(&self) -> Result<(), CatalogError> {
        let mut found = garbage::list(&self.client, self.client.now().await?).await?;
        found.retain(|garbage| !self.waiting.lock().contains(garbage));
        let Some(catalog) = self.catalog.upgrade().filter(|_| !found.is_empty()) else {
            return Ok(());
        };

        // A process whose catalog is current and leased may rely on its storage.
        catalog.publish_all().await?;
        let dead_since = self.client.now().await?;
        self.client.clock().sleep(DELETE_DELAY).await;
        for some in found.chunks(NOTES_BATCH) {
            let (mut deleted, mut keys) = (Vec::new(), Vec::new());
            for garbage in confirmed(&catalog, some).await? {
                let Some(own) = self.keys_of(&garbage).await? else {
                    self.clear_later(garbage, dead_since);
                    continue;
                };
                deleted.push(garbage);
                keys.extend(own);
                if keys.len() as u64 >= DELETE_BATCH {
                    self.delete(std::mem::take(&mut keys)).await?;
                    self.client.clock().sleep(DELETE_PAUSE).await;
                }
            }
            self.delete(keys).await?;
            forget(&self.client, &deleted).await?;
        }
        Ok(())
    }

    /// Clears a large piece once no snapshot is as old as `dead_since`. That takes as long as the retention, for
    /// which other garbage does not wait.
    fn clear_later(&self, garbage: Garbage, dead_since: Timestamp) {
        let (client, waiting) = (self.client.clone(), self.waiting.clone());
        if !waiting.lock().insert(garbage) {
            return;
        }

        let catalog = self.catalog.clone();
        self.client.clock().spawn(Box::pin(async move {
            while let Some(left) =
                clear(&catalog, garbage, dead_since).await.unwrap_or(Some(Duration::ZERO))
            {
                client.clock().sleep((left / 4).clamp(SAFE_POINT_POLL, 30 * SAFE_POINT_POLL)).await;
            }
            waiting.lock().remove(&garbage);
        }));
    }

    /// The keys of a small piece of garbage. `None` for a large one, which ranges clear as a whole:
    /// that would slow down their reads if it were done for every table.
    async fn keys_of(&self, garbage: &Garbage) -> KvResult<Option<Vec<Key>>> {
        if self.clears_all.load(Ordering::Relaxed) {
            return Ok(None);
        }

        let mut next = Some(garbage.span());
        while let Some(span) = next {
            let mut txn = self.client.begin(Isolation::ReadCommitted, true);
            let request = TxnScan { limit_rows: DELETE_BATCH, ..TxnScan::forward(span) };
            let page = match txn.scan(request).await {
                // The keys are damaged. To clear them needs no read.
                Err(KvError::Fatal(_)) => return Ok(None),
                page => page?,
            };
            next = page.resume;
            if !page.rows.is_empty() {
                // Copies, because a key may share the memory of its page.
                let keys = page.rows.iter().map(|(key, _)| Key::copy_from(key));
                return Ok(next.is_none().then(|| keys.collect()));
            }
        }
        Ok(Some(Vec::new()))
    }

    async fn delete(&self, keys: Vec<Key>) -> KvResult<()> {
        let mut txn = self.client.begin(Isolation::ReadCommitted, false);
        keys.into_iter().for_each(|key| txn.delete_unconditional(key));
        txn.commit().await.map(drop)
    }
}

/// Those of some pieces that are garbage now.
async fn confirmed(catalog: &Catalog, listed: &[Garbage]) -> Result<Vec<Garbage>, CatalogError> {
    let mut txn = catalog.client().begin(Isolation::RepeatableRead, true);
    let mut found = garbage::confirm(&mut txn, listed).await?;

    // The notes of a restore do not know their tables.
    let current = catalog.current();
    found.retain(|garbage| {
        let table = current.table_by_storage(garbage.storage);
        !table.is_some_and(|table| garbage.is_named_by(table)) || Bug::LiveStorageSwept.is_planted()
    });
    Ok(found)
}

/// If it is too early, answers by how much.
async fn clear(
    catalog: &Weak<Catalog>,
    garbage: Garbage,
    dead_since: Timestamp,
) -> Result<Option<Duration>, CatalogError> {
    let Some(catalog) = catalog.upgrade() else { return Ok(None) };
    let client = catalog.client();

    // Nothing tells the database of a dropped table, so that waits for the snapshots of all.
    let current = catalog.current();
    let schema = current.table(garbage.table).and_then(|table| current.schema(table.schema));
    let storage = schema.map(|schema| (garbage.storage, schema.database));
    let horizon = client.safe_points().await?.horizon(storage);
    let safe_point = horizon.of(&garbage.span());
    if safe_point <= dead_since {
        return Ok(Some(Duration::from_millis(dead_since.millis() - safe_point.millis())));
    }

    if !confirmed(&catalog, &[garbage]).await?.is_empty() {
        client.clear(garbage.span(), &horizon).await?;
        forget(client, &[garbage]).await?;
    }
    Ok(None)
}

/// The notes go last: if the process ends before, a later sweep finds the keys that are left.
async fn forget(client: &TxnClient, deleted: &[Garbage]) -> KvResult<()> {
    let mut txn = client.begin(Isolation::ReadCommitted, false);
    deleted.iter().for_each(|garbage| garbage::forget(&mut txn, garbage));
    txn.commit().await.map(drop)
}
