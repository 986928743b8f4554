//! The newest versions of rows that were locked and changed in the last moments.
//!
//! Some rows are changed again and again: the balance of a branch, a counter. The next transaction that locks such a
//! row finds its newest version here, and need not search the store for it:
//!
//! ```text
//!   Commit 1   announce(): what was known of the key is forgotten     applied(): its newest version is 100
//!   Lock 2     newest(): version 100                                   no read
//! ```
//!
//! **What is found here is what the store holds.** A write forgets the key before its version can become visible, and
//! notes the new version while it still has the key's latch. A reader takes the moment first, then waits for the
//! latches, then pins the store, and accepts only versions that were written before that moment. So no write lies
//! between the version and the pinned state.

use super::LockTable;
use super::rows::Moment;
use crate::call::View;
use crate::command::effects::Effects;
use base::Key;
use base::codec::Blob;
use rustc_hash::FxHashMap;
use storage::StorageResult;
use storage::mvcc::{self, Version};

/// Rows in each of the two generations.
const ROWS_MAX: usize = 128;

/// Larger rows are not kept.
const VALUE_BYTES_MAX: usize = 1_024;

/// In a command with more writes none is likely to be wanted again soon.
const WRITES_MAX: usize = 64;

/// The time in which one leader serves requests for the same span. What another one has written is not known here.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Reign {
    pub(crate) term: u64,
    pub(crate) epoch: u64,
}

impl Reign {
    pub(crate) fn of(view: &View) -> Reign {
        Reign { term: view.term, epoch: view.descriptor.epoch }
    }
}

/// A version as it was written.
pub(crate) struct WrittenRow {
    pub(crate) row: Key,
    /// The stored entry.
    pub(crate) key: Blob,
    pub(crate) value: Blob,
}

/// The latest versions, in two generations: when the younger one is full, the older one is forgotten. Rows that are
/// changed often are always in the younger one.
#[derive(Default)]
pub(super) struct Recent {
    reign: Reign,
    young: FxHashMap<Key, Known>,
    old: FxHashMap<Key, Known>,
}

struct Known {
    key: Blob,
    value: Blob,
    written: Moment,
}

impl Recent {
    pub(super) fn is_empty(&self) -> bool {
        self.young.is_empty() && self.old.is_empty()
    }

    pub(super) fn forget(&mut self, row: &Key) {
        self.young.remove(row);
        self.old.remove(row);
    }

    fn note(&mut self, written: WrittenRow, at: Moment) {
        if self.young.len() == ROWS_MAX {
            self.old = std::mem::take(&mut self.young);
        }
        let WrittenRow { row, key, value } = written;
        self.young.insert(row, Known { key, value, written: at });
    }
}

/// Versions that are about to be written.
pub(crate) struct Fresh {
    rows: Vec<WrittenRow>,
    at: Moment,
    reign: Reign,
}

impl LockTable {
    /// Called before the versions of a command can become visible: forgets the older ones. Answers those that
    /// [`LockTable::applied`] should be told of.
    pub(crate) fn announce(&mut self, effects: &Effects, reign: Reign) -> Option<Fresh> {
        let rows = self.worth_noting(effects.len(), effects.versions());
        let at = self.wrote(effects.rows());
        (!rows.is_empty()).then_some(Fresh { rows, at, reign })
    }

    /// The rows that are worth their place: those that are there, and are locked because others may wait for them.
    fn worth_noting(
        &self,
        writes: usize,
        rows: impl Iterator<Item = WrittenRow>,
    ) -> Vec<WrittenRow> {
        if writes > WRITES_MAX || self.locks.is_empty() {
            return Vec::new();
        }
        let is_small = |row: &WrittenRow| row.value.len() <= VALUE_BYTES_MAX;

        // Garbage collection takes no latches, and the newest version that it removes may be a tombstone.
        let is_there = |row: &WrittenRow| {
            mvcc::version_in(&row.key.0, &row.value.0).is_ok_and(|version| version.value.is_some())
        };
        let is_locked = |row: &WrittenRow| self.locks.contains_key(&row.row);

        // A command that replaces a committed intent writes two versions of its row, the newer one last.
        let mut worthy: Vec<WrittenRow> = Vec::new();
        for row in rows.filter(is_locked) {
            worthy.retain(|older| older.row != row.row);
            if is_small(&row) && is_there(&row) {
                worthy.push(row);
            }
        }
        worthy
    }

    /// Called when the versions are in the store, while the latches of their keys are still held.
    pub(crate) fn applied(&mut self, fresh: Fresh) {
        let Fresh { rows, at, reign } = fresh;
        if self.recent.reign != reign {
            self.recent = Recent { reign, ..Recent::default() };
        }
        rows.into_iter().for_each(|row| self.recent.note(row, at));
    }

    /// The newest version of a row, if it is known and was written before the moment.
    pub(crate) fn newest(
        &self,
        row: &Key,
        since: Moment,
        reign: Reign,
    ) -> Option<StorageResult<Version>> {
        if self.recent.reign != reign {
            return None;
        }
        let known = self.recent.young.get(row).or_else(|| self.recent.old.get(row))?;
        (known.written <= since).then(|| mvcc::version_in(&known.key.0, &known.value.0))
    }
}
