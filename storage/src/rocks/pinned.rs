//! Snapshots and iterators that own what they read from.
//!
//! RocksDB's own borrow the database. Ours travel between tasks and threads, so each carries a
//! reference count of the database it belongs to, and drops it last.
#![expect(unsafe_code, reason = "extends the lifetime of a borrow that the struct itself keeps")]

use super::late::LateIter;
use super::pages::{AllPages, PageReader, Purpose};
use super::{Database, column};
use crate::{Keyspace, StorageResult};
use bytes::Bytes;
use rocksdb::{DBRawIterator, PerfContext, PerfMetric, ReadOptions, Snapshot};
use std::sync::Arc;

/// A pinned view. Fields drop in order: the snapshot before its database.
pub(crate) struct RocksSnapshot {
    snapshot: Snapshot<'static>,
    db: Arc<Database>,
    pages: AllPages,
    /// What it has seen of the rows, and of the locks: see `Pages::seen`.
    seen: (u64, u64),
}

impl RocksSnapshot {
    pub(super) fn new(db: &Arc<Database>, pages: &AllPages) -> Arc<RocksSnapshot> {
        // Before the snapshot: what had ended by now is in it.
        let seen = (pages.data.seen(), pages.locks.seen());
        // SAFETY: the snapshot borrows the database behind `db`, which does not move and lives at
        // least as long as this struct holds its reference; `snapshot` is dropped first and never
        // leaves the struct.
        let snapshot =
            unsafe { std::mem::transmute::<Snapshot<'_>, Snapshot<'static>>(db.snapshot()) };
        Arc::new(RocksSnapshot { snapshot, db: db.clone(), pages: pages.clone(), seen })
    }

    pub(crate) fn get(&self, keyspace: Keyspace, key: &[u8]) -> StorageResult<Option<Bytes>> {
        let column = column(&self.db, keyspace);
        let found = self.snapshot.get_pinned_cf(column, key);
        let found = found.map_err(|error| self.db.read_error(error))?;
        Ok(found.map(|value| Bytes::copy_from_slice(&value)))
    }

    pub(crate) fn iter(
        this: &Arc<RocksSnapshot>,
        keyspace: Keyspace,
        lower: &[u8],
        upper: &[u8],
    ) -> RocksIter {
        RocksSnapshot::iter_with(this, keyspace, scan_options(lower, upper))
    }

    /// An iterator whose steps fail rather than pass more than so many deleted entries.
    pub(crate) fn impatient_iter(
        this: &Arc<RocksSnapshot>,
        keyspace: Keyspace,
        (lower, upper): (&[u8], &[u8]),
        deleted_max: u64,
    ) -> RocksIter {
        let mut options = scan_options(lower, upper);
        options.set_max_skippable_internal_keys(deleted_max);
        RocksSnapshot::iter_with(this, keyspace, options)
    }

    /// An iterator with these options.
    pub(super) fn iter_with(
        this: &Arc<RocksSnapshot>,
        keyspace: Keyspace,
        options: ReadOptions,
    ) -> RocksIter {
        RocksIter::new(&this.db, Some(this.clone()), keyspace, options)
    }

    /// See `Snapshot::scan`.
    pub(crate) fn scan(this: &Arc<RocksSnapshot>, lower: &[u8], upper: &[u8]) -> PageReader {
        let iter = LateIter::scan(this, Keyspace::Data, lower, upper);
        PageReader::new(Purpose::Scan, iter, this.pages.data.clone(), this.seen.0, upper)
    }

    /// See `Snapshot::scan_locks`.
    pub(crate) fn scan_locks(
        this: &Arc<RocksSnapshot>,
        lower: &[u8],
        upper: &[u8],
        are_many: bool,
    ) -> PageReader {
        let purpose = if are_many { Purpose::PastDeleted } else { Purpose::Scan };
        let iter = LateIter::scan(this, Keyspace::Locks, lower, upper);
        PageReader::new(purpose, iter, this.pages.locks.clone(), this.seen.1, upper)
    }

    /// See `Snapshot::point_iter`.
    pub(crate) fn point_iter(this: &Arc<RocksSnapshot>) -> PageReader {
        let (pages, seen) = (this.pages.data.clone(), this.seen.0);
        PageReader::new(Purpose::Points, LateIter::points(this), pages, seen, &[])
    }
}

/// How many of RocksDB's own tombstones the iterators of this thread have passed.
#[inline]
pub(crate) fn tombstones_passed() -> u64 {
    thread_local!(static COUNTERS: PerfContext = PerfContext::default());
    COUNTERS.with(|counters| counters.metric(PerfMetric::InternalDeleteSkippedCount))
}

/// Options of an iterator over `[lower, upper)`.
pub(crate) fn scan_options(lower: &[u8], upper: &[u8]) -> ReadOptions {
    let mut options = ReadOptions::default();
    // Filters know single keys only; a scan crosses keys.
    options.set_total_order_seek(true);
    if !lower.is_empty() {
        options.set_iterate_lower_bound(lower);
    }
    if !upper.is_empty() {
        // RocksDB expects bounds in order; a reversed stretch is an empty one.
        options.set_iterate_upper_bound(upper.max(lower));
    }
    options
}

/// An iterator. Fields drop in order: the iterator before what it reads.
pub(crate) struct RocksIter {
    iter: DBRawIterator<'static>,
    /// Key and value of the entry that the iterator stands on. Asked for once a step, because each
    /// question is a call into the library. Right until the iterator moves.
    entry: Option<(&'static [u8], &'static [u8])>,
    _snapshot: Option<Arc<RocksSnapshot>>,
    db: Arc<Database>,
}

impl RocksIter {
    pub(crate) fn new(
        db: &Arc<Database>,
        snapshot: Option<Arc<RocksSnapshot>>,
        keyspace: Keyspace,
        options: ReadOptions,
    ) -> RocksIter {
        let column = column(db, keyspace);
        let iter = match &snapshot {
            Some(pinned) => pinned.snapshot.raw_iterator_cf_opt(column, options),
            None => db.raw_iterator_cf_opt(column, options),
        };
        // SAFETY: the iterator reads the database behind `db`, and the snapshot if any, whose
        // references this struct keeps; `iter` is dropped first and never leaves the struct.
        let iter =
            unsafe { std::mem::transmute::<DBRawIterator<'_>, DBRawIterator<'static>>(iter) };
        RocksIter { iter, entry: None, _snapshot: snapshot, db: db.clone() }
    }

    pub(crate) fn seek(&mut self, key: &[u8]) -> StorageResult<bool> {
        self.go(|iter| iter.seek(key))
    }

    pub(crate) fn seek_for_prev(&mut self, key: &[u8]) -> StorageResult<bool> {
        self.go(|iter| iter.seek_for_prev(key))
    }

    /// Goes to the last entry before the key.
    pub(crate) fn seek_before(&mut self, key: &[u8]) -> StorageResult<bool> {
        self.go(|iter| {
            iter.seek_for_prev(key);
            if iter.key() == Some(key) {
                iter.prev();
            }
        })
    }

    pub(crate) fn seek_to_last(&mut self) -> StorageResult<bool> {
        self.go(DBRawIterator::seek_to_last)
    }

    #[inline]
    pub(crate) fn next(&mut self) -> StorageResult<bool> {
        self.go(DBRawIterator::next)
    }

    pub(crate) fn prev(&mut self) -> StorageResult<bool> {
        self.go(DBRawIterator::prev)
    }

    #[inline]
    pub(crate) fn key(&self) -> &[u8] {
        self.entry.map_or(&[], |(key, _)| key)
    }

    #[inline]
    pub(crate) fn value(&self) -> &[u8] {
        self.entry.map_or(&[], |(_, value)| value)
    }

    /// Moves the iterator and looks at where it stands.
    #[inline]
    fn go(&mut self, step: impl FnOnce(&mut DBRawIterator<'static>)) -> StorageResult<bool> {
        self.entry = None;
        step(&mut self.iter);
        let Some(entry) = self.iter.item() else {
            // One that is not valid is at the end only if it says that nothing went wrong.
            self.iter.status().map_err(|error| self.db.read_error(error))?;
            return Ok(false);
        };
        // SAFETY: the slices are right until the iterator moves, which only this function does, and it
        // forgets them first. `key` and `value` give them out for no longer than `self` is borrowed.
        self.entry = Some(unsafe {
            std::mem::transmute::<(&[u8], &[u8]), (&'static [u8], &'static [u8])>(entry)
        });
        Ok(true)
    }
}
