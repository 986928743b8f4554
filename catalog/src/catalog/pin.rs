//! Pins: which tables the transactions of this process use, and under which version of the catalog.

use super::Catalog;
use super::drain::{Drain, is_pinned};
use super::load::LoadedCatalog;
use base::Timestamp;
use base::meta_api::LeaseEpoch;
use parking_lot::{Mutex, MutexGuard};
use schema::descriptor::Oid;
use schema::{Fence, FenceOwner, TableLock};
use std::collections::BTreeMap;
use std::sync::Arc;

/// The pins that some threads have made.
pub(super) type PinCounts = BTreeMap<(Oid, TableLock, Timestamp), u64>;

/// A transaction uses a table under one version of the catalog; dropping the pin lets drains of the
/// table pass.
pub struct Pin {
    counts: Arc<Mutex<PinCounts>>,
    table: Oid,
    lock: TableLock,
    at: Timestamp,
    epoch: LeaseEpoch,
}

impl Pin {
    /// The table.
    pub fn table(&self) -> Oid {
        self.table
    }

    /// How the transaction uses it.
    pub fn lock(&self) -> TableLock {
        self.lock
    }

    /// The version of the catalog under which it was made.
    pub fn at(&self) -> Timestamp {
        self.at
    }

    /// The epoch of the lease in which it was made. Drains that end the epoch do not wait for the pin.
    pub fn epoch(&self) -> LeaseEpoch {
        self.epoch
    }
}

impl Drop for Pin {
    fn drop(&mut self) {
        let mut pins = self.counts.lock();
        if let Some(count) = pins.get_mut(&(self.table, self.lock, self.at)) {
            *count -= 1;

            // `is_pinned` takes any entry as a sign of use.
            if *count == 0 {
                pins.remove(&(self.table, self.lock, self.at));
            }
        }
    }
}

impl Catalog {
    pub(super) fn lock_pins(&self) -> Vec<MutexGuard<'_, PinCounts>> {
        self.pins.iter().map(|counts| counts.lock()).collect()
    }

    /// The oldest version of the catalog under which a pin was made that still exists.
    pub(super) fn oldest_pin(&self) -> Timestamp {
        let pins = self.lock_pins();
        let times = pins.iter().flat_map(|counts| counts.keys().map(|(_, _, at)| *at));
        times.min().unwrap_or(Timestamp::MAX)
    }

    /// A transaction is about to write to a table under this snapshot; `None` when the snapshot is
    /// no longer current and the statement has to be planned again.
    pub fn pin(self: &Arc<Self>, table: Oid, snapshot: u64) -> Option<Pin> {
        let current = self.current.read();
        if current.snapshot.id() != snapshot {
            return None;
        }
        Some(self.add_pin(&current, table, TableLock::RowExclusive))
    }

    /// A transaction is about to read a table; the answer is another session that has locked it against
    /// that. `held`: how the transaction uses the table already.
    pub fn pin_to_read(
        self: &Arc<Self>,
        table: Oid,
        fence: Fence,
        held: &[TableLock],
    ) -> Result<Pin, FenceOwner> {
        let current = self.current.read();
        match current.snapshot.in_the_way_of(table, fence, held) {
            Some(other) => Err(other),
            None => Ok(self.add_pin(&current, table, fence.lock)),
        }
    }

    /// A transaction uses a table before the sessions that have asked for the locks `passed`. That is
    /// possible as long as all of these still wait for others here: then they wait for this transaction
    /// too.
    pub fn pin_ahead(
        self: &Arc<Self>,
        table: Oid,
        lock: TableLock,
        passed: &[TableLock],
    ) -> Option<Pin> {
        let draining = self.draining.lock();
        let of_table = |(drain, _): &&(Drain, Timestamp)| drain.table == table;
        let drains: Vec<_> = draining.iter().filter(of_table).collect();

        // The drains look under the same locks, so none of them can end in between.
        let mut pins = self.lock_pins();
        let waiting = |lock: TableLock| {
            let mut all = drains.iter().filter(|(drain, _)| drain.lock == lock);
            let count = all.clone().count();
            if all.all(|(drain, below)| is_pinned(&pins, *drain, *below)) { count } else { 0 }
        };
        let count = |lock| passed.iter().filter(|other| **other == lock).count();
        if passed.is_empty() || passed.iter().any(|lock| waiting(*lock) != count(*lock)) {
            return None;
        }

        // Older than all versions from which on pins do not count.
        let at = drains.iter().map(|(_, below)| *below).min()?.prev();
        *pins[0].entry((table, lock, at)).or_insert(0) += 1;
        let epoch = self.lease_epoch();
        Some(Pin { counts: self.pins.get(0).clone(), table, lock, at, epoch })
    }

    /// `current` is locked: a newer version that is adopted afterwards finds the pin.
    fn add_pin(self: &Arc<Self>, current: &LoadedCatalog, table: Oid, lock: TableLock) -> Pin {
        let epoch = self.lease_epoch();
        let counts = self.pins.local().clone();
        *counts.lock().entry((table, lock, current.at)).or_insert(0) += 1;
        Pin { counts, table, lock, at: current.at, epoch }
    }
}
