//! What the lock table knows of locked rows.
//!
//! A transaction that locks a row reads its newest version, and COMMIT has to look whether this version is still the
//! newest. The table remembers it, which saves COMMIT the second read:
//!
//! ```text
//!   Lock      moment 7, wait for running writes, read version 100       note(7): newest is 100
//!   Commit    latch the key; the table says 100                         no read
//!             wrote(): the version is unknown again, changed at 8       the new version goes into the log
//! ```
//!
//! **The table never names an old version.** Every command that writes versions calls `wrote` while it holds the
//! latches of their keys, and before they can become visible. A reader takes the moment first, and then waits for the
//! latches. So a write that it has missed was noted after that moment, and the table refuses what the reader has found.

use super::{LockTable, Ticket};
use base::Span;
use base::{Key, Timestamp};

/// A point in the order of events in the table.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Moment(pub(super) Ticket);

/// The newest version under a locked key.
pub(super) struct Row {
    /// Its time, if it was read since the last change and is no tombstone.
    newest: Option<Timestamp>,
    changed: Moment,
}

impl Row {
    /// Nothing is known of the time before.
    pub(super) fn unknown(now: Ticket) -> Row {
        Row { newest: None, changed: Moment(now) }
    }
}

impl LockTable {
    /// The present moment.
    pub(crate) fn moment(&self) -> Moment {
        Moment(self.next)
    }

    /// Notes the newest versions of rows, as they were read after a moment.
    pub(crate) fn note_rows<'a>(
        &mut self,
        rows: impl IntoIterator<Item = (&'a Key, Timestamp)>,
        since: Moment,
    ) {
        for (key, newest) in rows {
            if let Some(lock) = self.locks.get_mut(key)
                && lock.row.changed <= since
            {
                lock.row.newest = Some(newest);
            }
        }
    }

    /// Called before versions are written under these keys. Answers the moment of the change.
    pub(crate) fn wrote(&mut self, keys: impl IntoIterator<Item = Key>) -> Moment {
        // A lock may come and go in between, so the moment counts even if no key is locked now.
        self.next += 1;
        let now = Moment(self.next);
        if self.locks.is_empty() && self.recent.is_empty() {
            return now;
        }

        for key in keys {
            self.recent.forget(&key);
            if let Some(lock) = self.locks.get_mut(&key) {
                lock.row = Row::unknown(self.next);
            }
        }
        now
    }

    /// Called before all versions in a span are removed.
    pub(crate) fn forget_rows(&mut self, span: &Span) {
        self.wrote(self.locks.keys().filter(|key| span.contains(key)).cloned().collect::<Vec<_>>());
        self.recent = Default::default();
    }

    /// True if the table knows that there is a row under a locked key, whatever becomes of a commit that is under way.
    pub(crate) fn has_row(&self, key: &Key) -> bool {
        self.locks.get(key).is_some_and(|lock| lock.row.newest.is_some() || lock.proposed.is_some())
    }

    /// The time of the newest version under a locked key, if there is a row and the table knows it.
    pub(crate) fn row(&self, key: &Key) -> Option<Timestamp> {
        self.locks.get(key)?.row.newest
    }
}
