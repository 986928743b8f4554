//! Drains: waits for the transactions that still use an older version of a table.

use super::Catalog;
use super::pin::PinCounts;
use crate::CatalogError;
use base::Timestamp;
use base::zoo::Bug;
use parking_lot::{Mutex, MutexGuard};
use schema::TableLock;
use schema::descriptor::Oid;
use std::time::Duration;

/// Pause between looks at transactions that hold up a drain. It grows with the wait.
const DRAIN_POLL: Duration = Duration::from_millis(2);
const DRAIN_POLL_MAX: Duration = Duration::from_millis(50);

/// How long a process waits for its transactions when another one asks. Then that one asks again.
pub const DRAIN_TIMEOUT: Duration = Duration::from_secs(10);

/// Transactions to wait for: those that have used a table in a way that a lock does not allow.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Drain {
    pub table: Oid,
    pub lock: TableLock,
}

/// A drain that is noted as long as it lasts.
struct DrainGuard<'a> {
    all: &'a Mutex<Vec<(Drain, Timestamp)>>,
    own: (Drain, Timestamp),
}

impl<'a> DrainGuard<'a> {
    fn begin(all: &'a Mutex<Vec<(Drain, Timestamp)>>, own: (Drain, Timestamp)) -> DrainGuard<'a> {
        all.lock().push(own);
        DrainGuard { all, own }
    }
}

impl Drop for DrainGuard<'_> {
    fn drop(&mut self) {
        let mut all = self.all.lock();
        if let Some(place) = all.iter().position(|drain| *drain == self.own) {
            all.swap_remove(place);
        }
    }
}

/// True while a transaction that began to use the table below a version is in the way of a lock.
pub(super) fn is_pinned(
    pins: &[MutexGuard<'_, PinCounts>],
    drain: Drain,
    below: Timestamp,
) -> bool {
    let Drain { table, lock } = drain;

    let in_the_way = TableLock::WEAK.iter().filter(|weak| weak.conflicts(lock));
    in_the_way.copied().any(|weak| {
        // Pins at `below` or later already follow the new definition.
        let older = (table, weak, Timestamp::ZERO)..(table, weak, below);
        pins.iter().any(|counts| counts.range(older.clone()).next().is_some())
    })
}

impl Catalog {
    /// True if a drain would have to wait for a transaction of this process.
    pub fn is_in_use(&self, drain: Drain) -> bool {
        is_pinned(&self.lock_pins(), drain, Timestamp::MAX)
    }

    /// A change committed at `at`: loads the catalog as of then or later; with `drain` also waits
    /// for transactions that have used this table under older versions.
    pub async fn adopt(&self, at: Timestamp, drain: Option<Drain>) -> Result<(), CatalogError> {
        if self.current.read().at < at {
            self.load(at).await?;
        }

        // New pins carry the version that is loaded by now, so those of older versions only become
        // fewer.
        if let Some(drain) = drain.filter(|_| !Bug::NoDrain.is_planted()) {
            let _noted = DrainGuard::begin(&self.draining, (drain, at));
            let begun = self.clock.now();
            while is_pinned(&self.lock_pins(), drain, at) {
                let pause = self.clock.now().since(begun) / 64;
                self.clock.sleep(pause.clamp(DRAIN_POLL, DRAIN_POLL_MAX)).await;
            }

            // A pin also goes when the outcome of its commit is unknown, and with its process.
            self.client.settle_commits().await?;
        }
        Ok(())
    }
}
