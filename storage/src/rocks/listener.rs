//! Keeps the store writable when a compaction meets a damaged file.
//!
//! RocksDB would refuse all writes from then on, and again after every start. A node that cannot
//! write cannot even read: elections and timestamps need the log. But a failed compaction has
//! changed nothing. So its error is only reported, and its column family is compacted no more.
//!
//! After a compaction that finds the disk full, RocksDB would start none until twice its input is free, even if all of
//! that is garbage. Instead its column family pauses until [`super::space`] resumes it.
//!
//! It also ends idle iterators, which would keep what flushes and compactions have replaced, and tells [`FileTimes`] of new files.
#![expect(unsafe_code, reason = "the rocksdb crate does not wrap RocksDB's event listener")]

use super::errors::{NO_SPACE, is_damage};
use super::file_times::FileTimes;
use super::iter::IterPool;
use super::manifest::ManifestMark;
use crate::damage::DamageLog;
use crate::{StorageError, StorageResult};
use librocksdb_sys as ffi;
use parking_lot::Mutex;
use rocksdb::{AsRawPtr, DB, Options};
use std::collections::BTreeSet;
use std::ffi::{CStr, c_char, c_void};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// `BackgroundErrorReason::kCompaction`.
const REASON_COMPACTION: u32 = 1;

/// Beside busy threads, a compaction gets a third of the time that each of them gets.
const COMPACTION_NICENESS: i32 = 5;

/// Receives the events of RocksDB's background threads.
#[derive(Default)]
pub(super) struct Listener {
    pub(super) damage_log: DamageLog,
    pub(super) iterators: IterPool,
    pub(super) file_times: Arc<FileTimes>,
    db: Mutex<Option<Arc<DB>>>,
    /// The column families whose last compaction has found the disk full, or whose first one might.
    paused: Mutex<BTreeSet<String>>,
    space_failures: AtomicU64,
    /// Empty while the store is being opened.
    pub(super) manifest_mark: Mutex<Option<ManifestMark>>,
}

impl Listener {
    /// Gives the listener its database, or takes it back before the database is closed.
    pub(super) fn set_db(&self, db: Option<Arc<DB>>) {
        *self.db.lock() = db;
    }

    /// Adds the listener to the options of a database.
    pub(super) fn register(self: &Arc<Listener>, options: &mut Options) {
        let state = Arc::into_raw(self.clone()).cast_mut().cast();
        // SAFETY: RocksDB owns the new listener, and with it one count of `state`, which `release`
        // gives back. It calls every callback without a check, so none may be null.
        unsafe {
            let listener = ffi::rocksdb_eventlistener_create(
                state,
                Some(release),
                Some(ignore_of_db),
                Some(on_flush_completed),
                Some(on_compaction_begin),
                Some(on_compaction_completed),
                Some(ignore),
                Some(ignore),
                Some(on_file_ingested),
                Some(on_background_error),
                Some(ignore),
                Some(ignore),
            );
            ffi::rocksdb_options_add_eventlistener(options.as_raw_ptr(), listener);
        }
    }

    /// Must follow each change of the store's files.
    pub(super) fn mark_manifest(&self) -> StorageResult<()> {
        let marked = self.manifest_mark.lock().as_mut().map_or(Ok(()), ManifestMark::advance);
        marked.map_err(|error| match error.kind() {
            std::io::ErrorKind::StorageFull => StorageError::DiskFull,
            _ => StorageError::SyncFailed(format!("the mark of the manifest: {error}")),
        })
    }

    /// After a flush or a compaction.
    fn on_new_files(&self) {
        self.iterators.clear();
        // An older mark is true as well, and the log or the missing inputs show what is lost behind it.
        let _ = self.mark_manifest();
    }

    /// How many compactions have found the disk full.
    pub(super) fn space_failures(&self) -> u64 {
        self.space_failures.load(Ordering::Relaxed)
    }

    pub(super) fn are_compactions_paused(&self) -> bool {
        !self.paused.lock().is_empty()
    }

    /// Before the database is opened.
    pub(super) fn open_paused(&self, column_name: &str) {
        self.paused.lock().insert(column_name.to_owned());
    }

    pub(super) fn is_paused(&self, column_name: &str) -> bool {
        self.paused.lock().contains(column_name)
    }

    /// After the opening: ends the pause of a column family, or reports it.
    pub(super) fn settle_pause(&self, db: &DB, column_name: &str, has_room: bool) {
        if has_room && self.paused.lock().remove(column_name) {
            disable_compactions(db, column_name, false);
        } else if self.is_paused(column_name) {
            report_pause(column_name);
        }
    }

    pub(super) fn resume_compactions(&self, db: &DB) {
        let paused = std::mem::take(&mut *self.paused.lock());
        for name in paused {
            tracing::warn!("compactions of keyspace {name} resume");
            disable_compactions(db, &name, false);
        }
    }

    fn pause_compactions(&self, column_name: &str) {
        self.space_failures.fetch_add(1, Ordering::Relaxed);
        let db = self.db.lock();
        let Some(db) = &*db else { return };
        disable_compactions(db, column_name, true);
        if self.paused.lock().insert(column_name.to_owned()) {
            report_pause(column_name);
        }
    }

    /// Otherwise RocksDB would repeat the compaction every second, and would stop all writes once
    /// enough files wait for it. If this fails, the next repetition calls it again.
    fn stop_compactions(&self, column_name: &str) {
        let db = self.db.lock();
        if let Some(db) = &*db
            && disable_compactions(db, column_name, true)
        {
            tracing::error!(
                "keyspace {column_name} is damaged and is not compacted until its repair"
            );
        }
    }
}

fn report_pause(column_name: &str) {
    tracing::error!(
        "compactions of keyspace {column_name} pause: the disk has no room for their output"
    );
}

/// False if the option could not be recorded, as on a full disk. It takes effect all the same.
pub(super) fn disable_compactions(db: &DB, column_name: &str, are_disabled: bool) -> bool {
    let option = [("disable_auto_compactions", if are_disabled { "true" } else { "false" })];
    db.cf_handle(column_name).is_some_and(|column| db.set_options_cf(column, &option).is_ok())
}

/// Lets compactions yield to statements. Only Linux has a priority for each thread.
extern "C" fn on_compaction_begin(
    _state: *mut c_void,
    _db: *mut ffi::rocksdb_t,
    _info: *const ffi::rocksdb_compactionjobinfo_t,
) {
    use rustix::process::{getpid, getpriority_process, setpriority_process};
    if cfg!(target_os = "linux")
        && let Ok(usual) = getpriority_process(Some(getpid()))
    {
        // Where that is forbidden, compactions keep their share.
        let _ = setpriority_process(None, usual + COMPACTION_NICENESS);
    }
}

unsafe extern "C" fn on_flush_completed(
    state: *mut c_void,
    _db: *mut ffi::rocksdb_t,
    info: *const ffi::rocksdb_flushjobinfo_t,
) {
    // SAFETY: `state` is that of `register`, and `info` lives until this returns.
    unsafe {
        (&*state.cast::<Listener>()).file_times.note_flush(info);
        (*state.cast::<Listener>()).on_new_files();
    }
}

unsafe extern "C" fn on_file_ingested(
    state: *mut c_void,
    _db: *mut ffi::rocksdb_t,
    info: *const ffi::rocksdb_externalfileingestioninfo_t,
) {
    // SAFETY: `state` is that of `register`, and `info` lives until this returns.
    unsafe { (&*state.cast::<Listener>()).file_times.note_ingestion(info) };
}

unsafe extern "C" fn on_compaction_completed(
    state: *mut c_void,
    _db: *mut ffi::rocksdb_t,
    info: *const ffi::rocksdb_compactionjobinfo_t,
) {
    // SAFETY: `state` is that of `register`, and `info` with its name lives until this returns.
    unsafe {
        (*state.cast::<Listener>()).on_new_files();
        let error = error_of(|error| ffi::rocksdb_compactionjobinfo_status(info, error));
        if let Some(error) = error {
            let mut len = 0;
            let name = ffi::rocksdb_compactionjobinfo_cf_name(info, &raw mut len);
            let name = String::from_utf8_lossy(std::slice::from_raw_parts(name.cast(), len));
            if is_damage(&error) {
                (*state.cast::<Listener>()).stop_compactions(&name);
            } else if error.contains(NO_SPACE) {
                (*state.cast::<Listener>()).pause_compactions(&name);
            }
        } else {
            (&*state.cast::<Listener>()).file_times.note_compaction(info);
        }
    }
}

unsafe extern "C" fn on_background_error(
    state: *mut c_void,
    reason: u32,
    status: *mut ffi::rocksdb_status_ptr_t,
) {
    // SAFETY: `state` is that of `register`, and `status` lives until this returns.
    unsafe {
        let error = error_of(|error| ffi::rocksdb_status_ptr_get_error(status, error));
        let Some(error) = error.filter(|_| reason == REASON_COMPACTION) else { return };
        if is_damage(&error) {
            (*state.cast::<Listener>()).damage_log.report(&error);
        }
        if is_damage(&error) || error.contains(NO_SPACE) {
            ffi::rocksdb_reset_status(status);
        }
    }
}

/// The error of a function of the C API.
///
/// # Safety
///
/// `call` must leave its argument null, or store a string there that RocksDB has allocated.
pub(super) unsafe fn error_of(call: impl FnOnce(*mut *mut c_char)) -> Option<String> {
    let mut error = std::ptr::null_mut();
    call(&raw mut error);
    if error.is_null() {
        return None;
    }
    // SAFETY: the string is ours now, and is not used after it is freed.
    unsafe {
        let text = CStr::from_ptr(error).to_string_lossy().into_owned();
        ffi::rocksdb_free(error.cast());
        Some(text)
    }
}

unsafe extern "C" fn release(state: *mut c_void) {
    // SAFETY: RocksDB calls this once, with the pointer that `register` has made.
    drop(unsafe { Arc::from_raw(state.cast::<Listener>()) });
}

extern "C" fn ignore<Info>(_state: *mut c_void, _info: *const Info) {}

extern "C" fn ignore_of_db<Info>(
    _state: *mut c_void,
    _db: *mut ffi::rocksdb_t,
    _info: *const Info,
) {
}
