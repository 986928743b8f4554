//! Counts how much a copy of each table would have saved this node.

use super::user_table;
use crate::client::{Core, TxnClient};
use base::Key;
use base::api::local::LocalOp;
use base::api::lock::LockStrength;
use base::api::{RangeOp, Write, WriteOp};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};

/// A request or a commit counts with so many keys at most: one bulk statement is no frequent use.
const KEYS_MAX: u64 = 4;

/// The uses of one table.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Uses {
    /// Requests to other nodes, and key checks in another range than the commit's writes.
    pub(super) remote: u64,
    /// Queries that were sent to the table's leader.
    pub(super) forwarded: u64,
    /// Those that cost neither. They count only once there are others.
    pub(super) local: u64,
}

/// The counts since the last reset.
#[derive(Default)]
pub(crate) struct Usage {
    tables: Mutex<BTreeMap<u32, Uses>>,
    has_tables: AtomicBool,
}

impl Usage {
    /// Counts a request to a range.
    pub(crate) fn note_request(&self, op: &RangeOp, is_remote: bool) {
        match op {
            RangeOp::Get(get) => self.note(get.keys.first(), is_remote),
            RangeOp::Scan(scan) => self.note(Some(&scan.span.start), is_remote),
            RangeOp::Probe(probe) => {
                self.note(probe.spans.first().map(|span| &span.start), is_remote)
            }
            // Whether a local lock is cheap shows only at the commit.
            RangeOp::Lock(lock) if is_remote && lock.strength == LockStrength::KeyShared => {
                first_of_each_table(lock.keys.iter()).for_each(|key| self.note(Some(key), true));
            }
            _ => {}
        }
    }

    /// The same for a local call.
    pub(crate) fn note_local(&self, op: &LocalOp<'_>) {
        match op {
            LocalOp::Get { keys, .. } => self.note(keys.first(), false),
            LocalOp::Scan { span, .. } => self.note(Some(&span.start), false),
            LocalOp::Lock { .. } => {}
        }
    }

    fn note(&self, key: Option<&Key>, is_remote: bool) {
        let Some(table) = key.and_then(user_table) else { return };
        if is_remote {
            self.count(table, |uses| uses.remote += 1);
        } else if self.has_tables.load(Ordering::Relaxed)
            && let Some(mut tables) = self.tables.try_lock()
            && let Some(uses) = tables.get_mut(&table)
        {
            uses.local += 1;
        }
    }

    /// A count is not worth a wait.
    fn count(&self, table: u32, add: impl FnOnce(&mut Uses)) {
        if let Some(mut tables) = self.tables.try_lock() {
            add(tables.entry(table).or_default());
            self.has_tables.store(true, Ordering::Relaxed);
        }
    }

    /// Resets the counts of all other tables, and returns what is left.
    pub(super) fn retain(&self, is_kept: impl Fn(u32) -> bool) -> BTreeMap<u32, Uses> {
        let mut tables = self.tables.lock();
        tables.retain(|table, _| is_kept(*table));
        self.has_tables.store(!tables.is_empty(), Ordering::Relaxed);
        tables.clone()
    }
}

/// Up to [`KEYS_MAX`] of each table among sorted keys.
fn first_of_each_table<'k>(keys: impl Iterator<Item = &'k Key>) -> impl Iterator<Item = &'k Key> {
    let (mut table, mut seen) = (None, 0);
    keys.filter(move |key| {
        let own = user_table(key);
        seen = if std::mem::replace(&mut table, own) == own { seen + 1 } else { 1 };
        seen <= KEYS_MAX
    })
}

impl Core {
    /// Counts the key checks of a commit.
    pub(crate) fn note_key_checks(&self, writes: &[Write]) {
        let checks = writes.iter().filter(|write| write.is_key_check());
        let mut keys = first_of_each_table(checks.map(|write| &write.key)).peekable();
        if keys.peek().is_some()
            && let Some(written) = writes.iter().rfind(|write| write.op != WriteOp::Check)
            && let Some(route) = self.router.cached(&written.key)
        {
            keys.for_each(|key| self.cache.usage.note(Some(key), !route.descriptor.contains(key)));
        }
    }
}

impl TxnClient {
    /// Notes that a query was sent to another node because of this key.
    pub fn note_forwarded_read(&self, key: &Key) {
        if let Some(table) = user_table(key) {
            self.core.cache.usage.count(table, |uses| uses.forwarded += 1);
        }
    }
}
