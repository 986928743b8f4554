//! RocksDB's iterators. Those of the present state are used again: making one costs as much as a seek.
#![expect(unsafe_code, reason = "the rocksdb crate cannot change the bounds of an iterator")]

use super::column;
use super::listener::error_of;
use super::view::RocksView;
use crate::cursor::Reach;
use crate::{Keyspace, StorageResult};
use base::Striped;
use librocksdb_sys as ffi;
use parking_lot::Mutex;
use rocksdb::{AsColumnFamilyRef, AsRawPtr, PerfContext, PerfMetric, ReadTier};
use std::ffi::c_char;
use std::mem::ManuallyDrop;
use std::sync::atomic::{AtomicU64, Ordering};

/// Most idle iterators of one stripe.
const IDLE_MAX: usize = 8;

/// An iterator that has stood on a larger value may keep it in memory.
const IDLE_VALUE_BYTES_MAX: usize = 64 << 10;

/// Idle iterators. **It must be cleared before their database is closed.**
#[derive(Default)]
pub(super) struct IterPool {
    idle: Striped<Mutex<Vec<Handle>>>,
    /// Counts the calls of [`IterPool::clear`].
    generation: AtomicU64,
}

impl IterPool {
    /// Also called after each flush and compaction: an iterator keeps the write buffers and files that it has seen.
    pub(super) fn clear(&self) {
        self.generation.fetch_add(1, Ordering::SeqCst);
        self.idle.iter().for_each(|idle| idle.lock().clear());
    }

    fn take(&self, kind: (Keyspace, Reach)) -> Option<Handle> {
        let mut idle = self.idle.local().lock();
        let place = idle.iter().position(|handle| handle.kind == kind)?;
        Some(idle.swap_remove(place))
    }

    fn put(&self, handle: Handle, generation: u64) {
        let mut idle = self.idle.local().lock();
        if idle.len() < IDLE_MAX && self.generation.load(Ordering::SeqCst) == generation {
            idle.push(handle);
        }
    }
}

/// An iterator, with the options and bounds to which it points.
struct Handle {
    raw: *mut ffi::rocksdb_iterator_t,
    options: *mut ffi::rocksdb_readoptions_t,
    bounds: Vec<u8>,
    kind: (Keyspace, Reach),
}

// SAFETY: an iterator is tied to no thread, and every call into it takes `&mut`.
unsafe impl Send for Handle {}
unsafe impl Sync for Handle {}

impl Handle {
    fn new(view: &RocksView, kind: (Keyspace, Reach), lower: &[u8], upper: &[u8]) -> Handle {
        // SAFETY: the options live as long as the handle. Its owner keeps database and snapshot alive.
        unsafe {
            let options = ffi::rocksdb_readoptions_create();
            if let RocksView::Pinned(snapshot) = view {
                ffi::rocksdb_readoptions_set_snapshot(options, snapshot.raw);
            }

            // Filters know single keys only; a scan crosses keys.
            ffi::rocksdb_readoptions_set_total_order_seek(options, u8::from(kind.1 != Reach::Key));
            match kind.1 {
                Reach::Span => {}
                Reach::Once => ffi::rocksdb_readoptions_set_fill_cache(options, 0),
                Reach::Key => ffi::rocksdb_readoptions_set_prefix_same_as_start(options, 1),
                Reach::Near(steps) => {
                    ffi::rocksdb_readoptions_set_max_skippable_internal_keys(options, steps)
                }
                Reach::After(ts) => view.db().listener().file_times.filter(options, ts),
                Reach::Buffered => {
                    ffi::rocksdb_readoptions_set_read_tier(options, ReadTier::Memtable as i32)
                }
            }

            let (db, mut handle) = (
                view.db(),
                Handle { raw: std::ptr::null_mut(), options, bounds: Vec::new(), kind },
            );
            handle.set_bounds(lower, upper);
            handle.raw = ffi::rocksdb_create_iterator_cf(
                db.as_raw_ptr(),
                options,
                column(db, kind.0).inner(),
            );
            handle
        }
    }

    /// A seek has to follow. An iterator that has had an upper bound needs one again.
    fn set_bounds(&mut self, lower: &[u8], upper: &[u8]) {
        if self.kind.1 == Reach::Key {
            return;
        }

        // RocksDB expects bounds in order; a reversed stretch is an empty one.
        self.bounds.clear();
        self.bounds.reserve(lower.len() + upper.len());
        self.bounds.extend_from_slice(lower);
        self.bounds.extend_from_slice(upper.max(lower));
        let (start, end) = self.bounds.split_at(lower.len());

        // SAFETY: the iterator reads its bounds through the options, and the bytes stay in place until the next call.
        unsafe {
            ffi::rocksdb_readoptions_set_iterate_lower_bound(
                self.options,
                start.as_ptr().cast(),
                start.len(),
            );
            if !upper.is_empty() {
                ffi::rocksdb_readoptions_set_iterate_upper_bound(
                    self.options,
                    end.as_ptr().cast(),
                    end.len(),
                );
            }
        }
    }

    /// Moves it to the present state of the store.
    fn refreshed(mut self, lower: &[u8], upper: &[u8]) -> Option<Handle> {
        self.set_bounds(lower, upper);
        // SAFETY: the pool has only iterators of an open database.
        let error = unsafe { error_of(|error| ffi::rocksdb_iter_refresh(self.raw, error)) };
        error.is_none().then_some(self)
    }
}

impl Drop for Handle {
    fn drop(&mut self) {
        // SAFETY: both are ours, and the iterator goes before what it points to.
        unsafe {
            ffi::rocksdb_iter_destroy(self.raw);
            ffi::rocksdb_readoptions_destroy(self.options);
        }
    }
}

/// An iterator in use.
pub(crate) struct RocksIter {
    handle: ManuallyDrop<Handle>,
    /// Key and value of the entry that the iterator stands on. Asked for once a step, because each
    /// question is a call into the library. Right until the iterator moves.
    entry: Option<(&'static [u8], &'static [u8])>,
    /// That of the pool at the beginning, if the iterator may go there.
    generation: Option<u64>,
    is_reused: bool,
    keyspace: Keyspace,
    tombstones_before: u64,
    view: RocksView,
}

impl RocksIter {
    pub(super) fn open(
        view: RocksView,
        keyspace: Keyspace,
        reach: Reach,
        lower: &[u8],
        upper: &[u8],
    ) -> RocksIter {
        let (pool, kind) = (view.db().iterators(), (keyspace, reach));
        let is_pooled =
            matches!((&view, keyspace), (RocksView::Live(_), Keyspace::Data | Keyspace::Locks))
                && (reach == Reach::Key || reach == Reach::Span && !upper.is_empty());
        let generation = is_pooled.then(|| pool.generation.load(Ordering::SeqCst));

        let reused = generation.and_then(|_| pool.take(kind)?.refreshed(lower, upper));
        let is_reused = reused.is_some();
        let handle =
            ManuallyDrop::new(reused.unwrap_or_else(|| Handle::new(&view, kind, lower, upper)));
        RocksIter {
            handle,
            entry: None,
            generation,
            is_reused,
            keyspace,
            tombstones_before: tombstones_of_thread(keyspace),
            view,
        }
    }

    pub(crate) fn is_reused(&self) -> bool {
        self.is_reused
    }

    #[inline]
    pub(crate) fn tombstones_passed(&self) -> u64 {
        tombstones_of_thread(self.keyspace).saturating_sub(self.tombstones_before)
    }

    pub(crate) fn seek(&mut self, key: &[u8]) -> StorageResult<bool> {
        // SAFETY: the key outlives the call.
        unsafe { ffi::rocksdb_iter_seek(self.handle.raw, key.as_ptr().cast(), key.len()) };
        self.arrive()
    }

    pub(crate) fn seek_for_prev(&mut self, key: &[u8]) -> StorageResult<bool> {
        // SAFETY: the key outlives the call.
        unsafe { ffi::rocksdb_iter_seek_for_prev(self.handle.raw, key.as_ptr().cast(), key.len()) };
        self.arrive()
    }

    /// Goes to the last entry before the key.
    pub(crate) fn seek_before(&mut self, key: &[u8]) -> StorageResult<bool> {
        let found = self.seek_for_prev(key)?;
        if found && self.key() == key { self.prev() } else { Ok(found) }
    }

    pub(crate) fn seek_to_last(&mut self) -> StorageResult<bool> {
        // SAFETY: the iterator is ours.
        unsafe { ffi::rocksdb_iter_seek_to_last(self.handle.raw) };
        self.arrive()
    }

    #[inline]
    pub(crate) fn next(&mut self) -> StorageResult<bool> {
        if self.entry.is_some() {
            // SAFETY: it stands on an entry.
            unsafe { ffi::rocksdb_iter_next(self.handle.raw) };
        }
        self.arrive()
    }

    pub(crate) fn prev(&mut self) -> StorageResult<bool> {
        if self.entry.is_some() {
            // SAFETY: it stands on an entry.
            unsafe { ffi::rocksdb_iter_prev(self.handle.raw) };
        }
        self.arrive()
    }

    #[inline]
    pub(crate) fn key(&self) -> &[u8] {
        self.entry.map_or(&[], |(key, _)| key)
    }

    #[inline]
    pub(crate) fn value(&self) -> &[u8] {
        self.entry.map_or(&[], |(_, value)| value)
    }

    /// Looks at where the iterator stands. Every move ends with this.
    #[inline]
    fn arrive(&mut self) -> StorageResult<bool> {
        let (raw, mut key_len, mut len) = (self.handle.raw, 0, 0);
        self.entry = None;

        // SAFETY: the slices are right until the iterator moves. `key` and `value` give them out for no longer than
        // `self` is borrowed.
        unsafe {
            if ffi::rocksdb_iter_valid(raw) == 0 {
                // One that is not valid is at the end only if it says that nothing went wrong.
                let Some(error) = error_of(|error| ffi::rocksdb_iter_get_error(raw, error)) else {
                    return Ok(false);
                };
                self.generation = None;
                return Err(self.view.db().read_error(error));
            }
            let (key, value) = (
                ffi::rocksdb_iter_key(raw, &raw mut key_len),
                ffi::rocksdb_iter_value(raw, &raw mut len),
            );
            self.entry = Some((bytes_at(key, key_len), bytes_at(value, len)));
        }
        if len > IDLE_VALUE_BYTES_MAX {
            self.generation = None;
        }
        Ok(true)
    }
}

impl Drop for RocksIter {
    fn drop(&mut self) {
        // SAFETY: this is its last use. It ends before the view does.
        let handle = unsafe { ManuallyDrop::take(&mut self.handle) };
        if let Some(generation) = self.generation {
            self.view.db().iterators().put(handle, generation);
        }
    }
}

/// # Safety
///
/// The bytes must stay as they are while the slice is used.
pub(super) unsafe fn bytes_at(start: *const c_char, len: usize) -> &'static [u8] {
    // SAFETY: only an empty value may have no address.
    if len == 0 { &[] } else { unsafe { std::slice::from_raw_parts(start.cast(), len) } }
}

/// So many that a plain seek does not look like a long walk.
const COMPARISONS_PER_STEP: u64 = 16;

/// How many of RocksDB's own tombstones the iterators of this thread have passed.
#[inline]
fn tombstones_of_thread(keyspace: Keyspace) -> u64 {
    thread_local!(static COUNTERS: PerfContext = PerfContext::default());
    COUNTERS.with(|counters| {
        // Intents are also removed by span. RocksDB does not count the entries that it passes there, but compares them.
        let compared = match keyspace {
            Keyspace::Locks => counters.metric(PerfMetric::UserKeyComparisonCount),
            _ => 0,
        };
        counters.metric(PerfMetric::InternalDeleteSkippedCount) + compared / COMPARISONS_PER_STEP
    })
}
