//! Writes of a transaction, which stay in its buffer until COMMIT.

use super::{Isolation, Txn};
use crate::buffer::{Change, Guard};
use crate::locks::HeldLock;
use crate::view::View;
use base::api::WriteCondition;
use base::{Key, Span, Timestamp};
use bytes::Bytes;

/// What keeps a write from replacing that of another transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WriteGuard {
    /// See [`Txn::put`].
    Seen,
    /// See [`Txn::insert`].
    Absent,
    /// The key has a number that was drawn for it. No other transaction knows it, so nothing locks it before COMMIT.
    Numbered,
    /// See [`Txn::put_unconditional`].
    Row,
}

impl Txn {
    /// Writes a value, or deletes.
    #[inline]
    pub fn write(&mut self, key: Key, value: Option<Bytes>, guard: WriteGuard) {
        match (value, guard) {
            (None, WriteGuard::Row) => self.delete_unconditional(key),
            (None, _) => self.delete(key),
            (Some(value), WriteGuard::Seen) => self.put(key, value),
            (Some(value), WriteGuard::Absent) => self.insert(key, value),
            (Some(value), WriteGuard::Numbered) => self.buffer.insert_as(key, value, true),
            (Some(value), WriteGuard::Row) => self.put_unconditional(key, value),
        }
    }

    /// Writes a value. The key must have been locked by the transaction or read by the current
    /// statement: COMMIT fails with `WriteConflict` if a newer version than that has appeared.
    pub fn put(&mut self, key: Key, value: Bytes) {
        let guard = self.guard(&key);
        self.buffer.change(key, Change::Put(value), guard);
    }

    /// Writes a value without a lock or a read: COMMIT fails with `WriteConflict` if the key has a version above `ts`.
    pub fn put_unless_newer(&mut self, key: Key, value: Bytes, ts: Timestamp) {
        let guard = Guard::Seen(WriteCondition::UnchangedSince(ts));
        self.buffer.change(key, Change::Put(value), guard);
    }

    /// Deletes; as for [`Txn::put`].
    pub fn delete(&mut self, key: Key) {
        let guard = self.guard(&key);
        self.buffer.change(key, Change::Delete, guard);
    }

    /// Writes a value under a key that must be absent: `KeyExists` from [`Txn::check_inserts`] or
    /// from COMMIT otherwise.
    pub fn insert(&mut self, key: Key, value: Bytes) {
        self.buffer.insert(key, value);
    }

    /// Says that only this transaction writes in a span and that nothing is committed there, so that
    /// inserts need no check before COMMIT; or that a load is about to write there.
    pub fn set_empty(&mut self, span: Span, on: bool) {
        if !on {
            self.private.exclude(span.clone());
            self.buffer.deleted.clear();
        }
        self.buffer.set_empty(span, on);
    }

    /// Writes a value whatever is there: index entries that their row's lock guards.
    pub fn put_unconditional(&mut self, key: Key, value: Bytes) {
        self.large.note_write(&key);
        self.buffer.change(key, Change::Put(value), Guard::Free);
    }

    /// Deletes whatever is there: index entries that their row's lock guards.
    pub fn delete_unconditional(&mut self, key: Key) {
        self.buffer.change(key, Change::Delete, Guard::Free);
    }

    /// What a write under the key may rest on. A key that was neither locked nor read by the
    /// statement may hold nothing at all.
    fn guard(&self, key: &Key) -> Guard {
        let read = || match &self.view {
            View::Drawn(pinned)
                if self.isolation != Isolation::ReadCommitted && !self.reads_newest() =>
            {
                WriteCondition::UnchangedSince(pinned.ts())
            }
            // No pin keeps the safe point below these snapshots until COMMIT.
            view => {
                let read_at = view.ts().or_else(|| self.private.copied_at(key));
                WriteCondition::NotNewerThan(read_at.unwrap_or(Timestamp::ZERO))
            }
        };
        Guard::Seen(self.locks.get(key).map_or_else(read, HeldLock::condition))
    }
}
