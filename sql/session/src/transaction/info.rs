//! What others may know of a session's transaction: what it holds, and for what it waits. For
//! `pg_locks`, `pg_stat_activity` and `pg_blocking_pids`.

use super::id::TransactionIdSlot;
use crate::locks::advisory::AdvisoryLocks;
use base::meta_api::LeaseEpoch;
use catalog::advisory::AdvisoryKey;
use catalog::{Oid, Pin, TableLock};
use parking_lot::Mutex;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use txn::TxnWatch;

/// One per session; each of its transactions uses it in turn.
#[derive(Default)]
pub struct TransactionInfo {
    /// The rows that it wants to lock.
    pub(crate) rows: Arc<TxnWatch>,
    /// Advisory locks that the session holds.
    pub(crate) advisory: Mutex<AdvisoryLocks>,
    /// The number of the open transaction, once it was asked for.
    pub(crate) id: Mutex<TransactionIdSlot>,
    /// When it began, microseconds since 2000.
    began: AtomicI64,
    /// Tables that it has used: a session that locks them against that waits for its end.
    tables: Mutex<Vec<(Oid, TableLock)>>,
    waits_for: Mutex<Option<AwaitedLock>>,
}

/// What a session waits for, besides rows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AwaitedLock {
    /// The end of transactions that use a table in a way that this lock does not allow.
    Table(Oid, TableLock),
    Advisory {
        key: AdvisoryKey,
        is_shared: bool,
    },
}

impl TransactionInfo {
    /// A transaction has begun.
    pub(crate) fn begin(&self, now: i64) {
        self.began.store(now, Ordering::Relaxed);
    }

    /// When the newest transaction began.
    pub(crate) fn began(&self) -> i64 {
        self.began.load(Ordering::Relaxed)
    }

    /// Tables that the transaction has used, and how.
    pub fn tables(&self) -> Vec<(Oid, TableLock)> {
        self.tables.lock().clone()
    }

    /// How many table locks and advisory locks the session holds.
    pub(crate) fn lock_count(&self) -> usize {
        let tables = self.tables.lock().len();
        tables + self.advisory.lock().held().len()
    }

    /// What the session waits for.
    pub(crate) fn awaited(&self) -> Option<AwaitedLock> {
        *self.waits_for.lock()
    }

    /// Shows a wait until the answer is dropped.
    pub fn wait_for(self: &Arc<Self>, awaited: AwaitedLock) -> Wait {
        let before = self.waits_for.lock().replace(awaited);
        Wait { info: self.clone(), before }
    }
}

/// A wait that others see.
pub struct Wait {
    info: Arc<TransactionInfo>,
    before: Option<AwaitedLock>,
}

impl Drop for Wait {
    fn drop(&mut self) {
        *self.info.waits_for.lock() = self.before;
    }
}

/// Tables that a transaction uses. Their definitions stay as they are until its end.
pub struct Pins {
    /// In the order of their tables: a statement may use thousands of partitions.
    pins: Vec<Pin>,
    info: Arc<TransactionInfo>,
    /// The epoch of the first pin for more than a read. It stays when a fence takes the place of the pin.
    write_epoch: Option<LeaseEpoch>,
    /// The epoch of the first pin of all.
    first_epoch: Option<LeaseEpoch>,
}

impl Pins {
    pub(crate) fn new(info: Arc<TransactionInfo>) -> Pins {
        Pins { pins: Vec::new(), info, write_epoch: None, first_epoch: None }
    }

    pub(crate) fn push(&mut self, pin: Pin) {
        self.info.tables.lock().push((pin.table(), pin.lock()));
        self.first_epoch.get_or_insert(pin.epoch());
        if pin.lock() > TableLock::AccessShare {
            self.write_epoch.get_or_insert(pin.epoch());
        }
        let at = self.pins.partition_point(|other| other.table() <= pin.table());
        self.pins.insert(at, pin);
    }

    /// The commit rests on all pins of an object, also those for reading: a new definition depends on it, or the transaction
    /// writes before a fence that waits for them. A revocation ends that wait.
    pub(crate) fn rest_on_earlier(&mut self, table: Oid) {
        self.write_epoch = self.on(table).map(Pin::epoch).chain(self.write_epoch).min();
    }

    /// The epoch of the lease on which the transaction's writes rest. Reads need none: the next statement finds
    /// a pin that was lost ([`crate::execute::lost_pins`]).
    pub(crate) fn write_epoch(&self) -> Option<LeaseEpoch> {
        self.write_epoch
    }

    pub(crate) fn first_epoch(&self) -> Option<LeaseEpoch> {
        self.first_epoch
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &Pin> {
        self.pins.iter()
    }

    /// The pins on a table.
    pub fn on(&self, table: Oid) -> impl Iterator<Item = &Pin> {
        let from = self.pins.partition_point(|pin| pin.table() < table);
        self.pins[from..].iter().take_while(move |pin| pin.table() == table)
    }

    /// The tables that the transaction uses.
    pub(crate) fn tables(&self) -> impl Iterator<Item = Oid> {
        self.pins.iter().map(Pin::table)
    }

    /// Gives up all that `is_kept` denies.
    pub(crate) fn retain(&mut self, is_kept: impl Fn(Oid, TableLock) -> bool) {
        self.pins.retain(|pin| is_kept(pin.table(), pin.lock()));
        self.info.tables.lock().retain(|(table, lock)| is_kept(*table, *lock));
    }

    /// The table is the transaction's own from now on.
    pub fn release(&mut self, table: Oid) {
        self.pins.retain(|pin| pin.table() != table);
        self.info.tables.lock().retain(|(used, _)| *used != table);
    }

    /// They may outlast the transaction, which shows them no more.
    pub(crate) fn into_detached(mut self) -> Vec<Pin> {
        self.info.tables.lock().clear();
        std::mem::take(&mut self.pins)
    }

    pub(super) fn clear(&mut self) {
        self.first_epoch = None;
        if !self.pins.is_empty() {
            self.info.tables.lock().clear();
            self.pins.clear();
        }
    }
}

impl Drop for Pins {
    fn drop(&mut self) {
        self.clear();
    }
}
