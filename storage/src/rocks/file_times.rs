//! How new the versions in each table file can be, so that a search for recent versions passes over old files.
//!
//! Versions lie in the order of their keys. To find those of the last minute, the feed would have to read a whole table, although
//! nearly all of its files were written long ago.
//!
//! **No version in a file is newer than both the file's bound and the first draw since the store was opened.** The draw covers
//! what earlier processes have written, so nothing has to be stored. Timestamps are noted before their versions enter the store, and
//! a flushed or ingested file gets the highest so far. A compaction's output gets the highest bound of its inputs.
#![expect(unsafe_code, reason = "the rocksdb crate wraps neither table filters nor properties")]

use crate::Keyspace;
use crate::mvcc::split_version_key;
use base::Timestamp;
use librocksdb_sys as ffi;
use parking_lot::Mutex;
use rocksdb::{AsRawPtr, Options};
use rustc_hash::FxHashMap;
use std::ffi::{CString, c_char, c_void};
use std::hash::{BuildHasher, RandomState};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, LazyLock, OnceLock};

/// The highest timestamp that this process has put into a batch or a file. Writers of files do not know their store.
static NEWEST: AtomicU64 = AtomicU64::new(0);

/// What the files of this process have in the place of a host name. A file is visible before its bound is recorded, and must not
/// pass for an old one meanwhile.
static PROCESS_TAG: LazyLock<CString> = LazyLock::new(|| {
    let tag = format!("{:016x}", RandomState::new().hash_one(std::process::id()));
    CString::new(tag).expect("digits are no NUL")
});

/// The session of RocksDB that has written a file, and its number there.
type FileId = (Vec<u8>, u64);

type Properties = *const ffi::rocksdb_table_properties_t;

/// Must precede the write of a key of [`Keyspace::Data`].
#[inline]
pub(super) fn note_version(entry: &[u8]) {
    if let Ok((_, ts)) = split_version_key(entry)
        && ts.0 > NEWEST.load(Ordering::SeqCst)
    {
        NEWEST.fetch_max(ts.0, Ordering::SeqCst);
    }
}

/// Must be called for all options with which table files are written.
pub(super) fn tag_files(options: &mut Options) {
    // SAFETY: RocksDB copies the text.
    unsafe { ffi::rocksdb_options_set_db_host_id(options.as_raw_ptr(), PROCESS_TAG.as_ptr()) };
}

/// The bounds of the files of [`Keyspace::Data`] that this process has added to a store.
#[derive(Default)]
pub(super) struct FileTimes {
    first_draw: OnceLock<Timestamp>,
    bounds: Mutex<FxHashMap<FileId, Timestamp>>,
}

impl FileTimes {
    /// The draw must have begun after the opening.
    pub(super) fn note_draw(&self, draw: Timestamp) {
        self.first_draw.get_or_init(|| draw);
    }

    /// # Safety
    ///
    /// `info` must be the argument of a running callback. The same holds for the next two functions.
    pub(super) unsafe fn note_flush(&self, info: *const ffi::rocksdb_flushjobinfo_t) {
        // SAFETY: the name and the properties live as long as `info`.
        unsafe {
            if is_data(text(|len| ffi::rocksdb_flushjobinfo_cf_name(info, len))) {
                self.record(ffi::rocksdb_flushjobinfo_table_properties(info), newest());
            }
        }
    }

    pub(super) unsafe fn note_ingestion(
        &self,
        info: *const ffi::rocksdb_externalfileingestioninfo_t,
    ) {
        // SAFETY: the properties live as long as `info`.
        unsafe {
            self.record(ffi::rocksdb_externalfileingestioninfo_table_properties(info), newest())
        }
    }

    /// For a compaction that has succeeded.
    pub(super) unsafe fn note_compaction(&self, info: *const ffi::rocksdb_compactionjobinfo_t) {
        // SAFETY: names and properties live as long as `info`, and the positions are below the counts.
        unsafe {
            if !is_data(text(|len| ffi::rocksdb_compactionjobinfo_cf_name(info, len))) {
                return;
            }
            let inputs: Vec<&[u8]> = (0..ffi::rocksdb_compactionjobinfo_input_files_count(info))
                .map(|at| text(|len| ffi::rocksdb_compactionjobinfo_input_file_at(info, at, len)))
                .collect();
            let outputs: Vec<&[u8]> = (0..ffi::rocksdb_compactionjobinfo_output_files_count(info))
                .map(|at| text(|len| ffi::rocksdb_compactionjobinfo_output_file_at(info, at, len)))
                .collect();
            let properties = |name: &&[u8]| {
                let start = name.as_ptr().cast();
                ffi::rocksdb_compactionjobinfo_table_properties_for_file(info, start, name.len())
            };

            // A file that only moves to another level is among both, and keeps its bound.
            let bounds = inputs.iter().map(|name| self.bound(properties(name)));
            let bound = bounds.max().unwrap_or_else(newest);
            for output in outputs.iter().filter(|name| !inputs.contains(name)).map(properties) {
                self.record(output, bound);
            }
            for input in inputs.iter().filter(|name| !outputs.contains(name)).map(properties) {
                if let Some(id) = id_of(input) {
                    self.bounds.lock().remove(&id);
                }
            }
        }
    }

    /// Makes iterators with these options pass over the files that have no version above a timestamp.
    ///
    /// # Safety
    ///
    /// `options` must be valid.
    pub(super) unsafe fn filter(
        self: &Arc<Self>,
        options: *mut ffi::rocksdb_readoptions_t,
        after: Timestamp,
    ) {
        if self.first_draw.get().is_some_and(|draw| *draw <= after) {
            let state = Box::into_raw(Box::new(Filter { times: self.clone(), after })).cast();
            // SAFETY: the options own `state` from now on, and `release` frees it.
            unsafe {
                ffi::rocksdb_readoptions_set_table_filter(
                    options,
                    state,
                    Some(release),
                    Some(is_recent),
                );
            }
        }
    }

    unsafe fn record(&self, file: Properties, bound: Timestamp) {
        // SAFETY: the caller's properties are valid or null.
        if let Some(id) = unsafe { id_of(file) } {
            self.bounds.lock().insert(id, bound);
        }
    }

    unsafe fn bound(&self, file: Properties) -> Timestamp {
        // SAFETY: the caller's properties are valid or null, and the latter have no id.
        unsafe {
            let Some(id) = id_of(file) else { return newest() };
            let tag = text(|len| ffi::rocksdb_table_properties_db_host_id(file, len));
            let unknown = if tag == PROCESS_TAG.as_bytes() { newest() } else { Timestamp::ZERO };
            self.bounds.lock().get(&id).copied().unwrap_or(unknown)
        }
    }
}

/// The state of a table filter.
struct Filter {
    times: Arc<FileTimes>,
    after: Timestamp,
}

unsafe extern "C" fn is_recent(state: *mut c_void, file: Properties) -> u8 {
    // SAFETY: `state` is that of `FileTimes::filter`, and the properties live until this returns.
    unsafe {
        let filter = &*state.cast::<Filter>();
        u8::from(filter.times.bound(file) > filter.after)
    }
}

unsafe extern "C" fn release(state: *mut c_void) {
    // SAFETY: RocksDB calls this once, with the pointer that `FileTimes::filter` has made.
    drop(unsafe { Box::from_raw(state.cast::<Filter>()) });
}

fn newest() -> Timestamp {
    Timestamp(NEWEST.load(Ordering::SeqCst))
}

fn is_data(column_name: &[u8]) -> bool {
    column_name == Keyspace::Data.name().as_bytes()
}

unsafe fn id_of(file: Properties) -> Option<FileId> {
    // SAFETY: the caller's properties are valid or null.
    (!file.is_null()).then(|| unsafe {
        let session = text(|len| ffi::rocksdb_table_properties_db_session_id(file, len));
        (session.to_vec(), ffi::rocksdb_table_properties_orig_file_number(file))
    })
}

/// A text that a function of the C API lends, with its length in the argument.
unsafe fn text<'a>(call: impl FnOnce(*mut usize) -> *const c_char) -> &'a [u8] {
    let mut len = 0;
    let start = call(&raw mut len);
    // SAFETY: the caller uses the bytes no longer than they are lent.
    unsafe { super::iter::bytes_at(start, len) }
}
