//! Temporary objects reuse the OIDs of dropped ones (`docs/design/catalog.md#oid-reuse`).
//!
//! ```text
//! fresh or free ─► lent to a session ─► released ─► in quarantine ─► free
//! ```
//!
//! Each step moves an OID, so a failure or a cancelled statement can only lose it.

use super::engine::Engine;
use crate::monitor::counters;
use base::layout::table_span;
use base::{KvResult, MonoTime, Timestamp};
use catalog::Oid;
use catalog::layout::{SEQUENCE_TABLE, counter_key, index_number_key, row_id_key};
use std::collections::VecDeque;
use std::time::Duration;
use txn::Isolation;

/// So many OIDs pass the quarantine together.
const BATCH: usize = 256;

/// Bounds the quarantine to 32 MiB while the safe point stands still.
const BATCHES_MAX: usize = 32_768;

/// Outlasts the background requests of a dropped sequence, however short the retention is.
const QUARANTINE_MIN: Duration = Duration::from_secs(60);

const SAFE_POINT_POLL: Duration = Duration::from_secs(1);

/// One per process.
#[derive(Default)]
pub(crate) struct OidPool {
    released: Vec<Oid>,
    quarantine: VecDeque<Batch>,
    free: VecDeque<Oid>,
    /// It lies after the release of every OID that was freed.
    safe_point: Timestamp,
}

struct Batch {
    oids: Vec<Oid>,
    /// No snapshot from here on has their objects.
    dead_since: Timestamp,
    due: MonoTime,
}

impl OidPool {
    pub(crate) fn release(&mut self, oid: Oid) {
        if self.quarantine.len() < BATCHES_MAX {
            self.released.push(oid);
        }
    }

    fn take_released(&mut self) -> Option<Vec<Oid>> {
        let rest = self.released.len().checked_sub(BATCH)?;
        Some(self.released.split_off(rest))
    }

    fn take_due(&mut self, now: MonoTime) -> Option<Batch> {
        let is_due = self.free.is_empty() && self.quarantine.front()?.due <= now;
        if is_due { self.quarantine.pop_front() } else { None }
    }
}

impl Engine {
    /// An OID that a dropped temporary object has had, if one is ready.
    pub(crate) async fn reused_oid(&self) -> KvResult<Option<Oid>> {
        let released = self.oid_pool.lock().take_released();
        if let Some(mut oids) = released {
            oids.sort_unstable();
            let (dead_since, due) = (self.client().now().await?, self.clock.now() + QUARANTINE_MIN);
            self.oid_pool.lock().quarantine.push_back(Batch { oids, dead_since, due });
        }

        let due = self.oid_pool.lock().take_due(self.clock.now());
        if let Some(batch) = due {
            let safe_point = self.client().safe_point().await?;
            if safe_point <= batch.dead_since {
                let due = self.clock.now() + SAFE_POINT_POLL;
                self.oid_pool.lock().quarantine.push_front(Batch { due, ..batch });
            } else if self.reset_oids(&batch.oids).await? {
                let mut pool = self.oid_pool.lock();
                pool.safe_point = pool.safe_point.max(safe_point);
                pool.free.extend(batch.oids);
            }
        }
        Ok(self.oid_pool.lock().free.pop_front())
    }

    /// A version above those of all objects whose OIDs were reused. Plans and types are known by OID and version.
    pub fn first_temporary_version(&self) -> u64 {
        self.oid_pool.lock().safe_point.0
    }

    /// Removes what outlives an object. False if something is still there, such as the row of a commit that has arrived late.
    async fn reset_oids(&self, oids: &[Oid]) -> KvResult<bool> {
        let (catalog, mut txn) =
            (self.catalog().current(), self.client().begin(Isolation::ReadCommitted, false));
        let is_named = |oid: &Oid| {
            catalog.object_with(*oid).is_some() || catalog.table_by_storage(*oid).is_some()
        };
        let spans = oids.iter().copied().map(table_span).collect();
        if oids.iter().any(is_named) || !txn.probe(spans).await?.is_empty() {
            return Ok(false);
        }

        let mut keys = Vec::new();
        for &oid in oids {
            keys.extend([counter_key(SEQUENCE_TABLE, oid), row_id_key(oid), index_number_key(oid)]);
            self.counters().forget(oid);
        }
        keys.sort_unstable();
        let values = txn.get(&keys).await?;
        for (key, _) in keys.into_iter().zip(values).filter(|(_, value)| value.is_some()) {
            txn.delete(key);
        }
        txn.commit().await?;

        counters::reset(self, oids.to_vec());
        Ok(true)
    }
}
