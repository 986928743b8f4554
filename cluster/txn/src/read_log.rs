//! What a SERIALIZABLE transaction has read. All reads enter here.
//!
//! **A read is noted before its request leaves**: an error tells of the rows too, and the client may catch it. Reads under
//! a lock need no check while the lock is held, so they count from the return to a savepoint that releases it.

use crate::read_set::ReadSet;
use crate::txn::{Isolation, Txn};
use base::{Key, Span};

/// The reads of one transaction.
#[derive(Default)]
pub(crate) struct ReadLog {
    /// The commit checks these.
    checked: ReadSet,
    /// The spans of a page that has not come back, which count in whole.
    in_flight: Vec<Span>,
    /// For each savepoint: what constraints have read of the newest state since, under their locks.
    guarded: Vec<ReadSet>,
}

impl ReadLog {
    pub(crate) fn is_unused(&self) -> bool {
        self.is_empty() && self.guarded.is_empty()
    }

    /// True if the commit has nothing to check.
    pub(crate) fn is_empty(&self) -> bool {
        self.checked.is_empty() && self.in_flight.is_empty()
    }

    pub(crate) fn checked(&self) -> ReadSet {
        let mut all = self.checked.clone();
        self.in_flight.iter().for_each(|span| all.add(span));
        all
    }

    /// Takes over the reads of a cursor.
    pub(crate) fn append(&mut self, other: &mut ReadLog) {
        other.keep_in_flight();
        self.checked.append(&mut other.checked);
    }

    /// The page has come back, and what it covers is noted.
    pub(crate) fn end_page(&mut self) {
        self.in_flight.clear();
    }

    /// The transaction returns to the savepoint that has so many before it.
    pub(crate) fn roll_back(&mut self, depth: usize) {
        self.guarded.iter_mut().skip(depth).for_each(|reads| self.checked.append(reads));
        self.guarded.truncate(depth);
    }

    /// Only so many savepoints are left.
    pub(crate) fn keep_savepoints(&mut self, count: usize) {
        while self.guarded.len() > count
            && let Some(mut inner) = self.guarded.pop()
        {
            if let Some(outer) = self.guarded.last_mut() {
                outer.append(&mut inner);
            }
        }
    }

    fn keep_in_flight(&mut self) {
        self.in_flight.drain(..).for_each(|span| self.checked.add(&span));
    }
}

impl Txn {
    /// Notes a span that is read in whole.
    pub(crate) fn note_read(&mut self, span: &Span) {
        if self.isolation != Isolation::Serializable {
            return;
        }

        let depth = self.buffer.savepoints().len();
        if !self.reads_newest() {
            self.reads.checked.add(span);
        } else if depth > 0 {
            self.reads.keep_savepoints(depth);
            self.reads.guarded.resize_with(depth, ReadSet::default);
            self.reads.guarded[depth - 1].add(span);
        }
    }

    /// The same for single keys.
    pub(crate) fn note_keys(&mut self, keys: &[Key]) {
        if self.isolation == Isolation::Serializable {
            keys.iter().for_each(|key| self.note_read(&Span::point(key.clone())));
        }
    }

    /// Notes spans of which a page reads an unknown part. They count in whole unless [`ReadLog::end_page`] follows.
    pub(crate) fn begin_page<'a>(&mut self, spans: impl Iterator<Item = &'a Span>) {
        if self.isolation == Isolation::Serializable {
            self.reads.keep_in_flight();
            self.reads.in_flight.extend(spans.cloned());
        }
    }
}
