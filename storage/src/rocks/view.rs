//! Reads of RocksDB, at a snapshot or of its present state.
//!
//! Views travel between tasks and threads, so each carries a reference count of its database.
#![expect(
    unsafe_code,
    reason = "the rocksdb crate's snapshots borrow the database, and hide their pointers"
)]

use super::iter::RocksIter;
use super::{Database, column};
use crate::cursor::Reach;
use crate::{Keyspace, StorageResult};
use bytes::Bytes;
use librocksdb_sys as ffi;
use rocksdb::{AsColumnFamilyRef, AsRawPtr};
use std::sync::Arc;

#[derive(Clone)]
pub(crate) enum RocksView {
    Live(Arc<Database>),
    Pinned(Arc<RocksSnapshot>),
}

pub(crate) struct RocksSnapshot {
    pub(super) raw: *const ffi::rocksdb_snapshot_t,
    /// For reads of single keys.
    options: *mut ffi::rocksdb_readoptions_t,
    db: Arc<Database>,
}

// SAFETY: neither object changes after `RocksView::pin`, and RocksDB lets any thread read or release them.
unsafe impl Send for RocksSnapshot {}
unsafe impl Sync for RocksSnapshot {}

impl RocksView {
    pub(super) fn pin(db: &Arc<Database>) -> RocksView {
        // SAFETY: the database stays open until `drop` has released both.
        unsafe {
            let (raw, options) =
                (ffi::rocksdb_create_snapshot(db.as_raw_ptr()), ffi::rocksdb_readoptions_create());
            ffi::rocksdb_readoptions_set_snapshot(options, raw);
            RocksView::Pinned(Arc::new(RocksSnapshot { raw, options, db: db.clone() }))
        }
    }

    pub(super) fn db(&self) -> &Database {
        match self {
            RocksView::Live(db) => db,
            RocksView::Pinned(snapshot) => &snapshot.db,
        }
    }

    pub(crate) fn guidepost(&self, span: &base::Span, reverse: bool) -> Option<base::Key> {
        let guideposts = self.db().guideposts.read();
        let within = guideposts.within(span);
        if reverse { within.last().cloned() } else { within.first().cloned() }
    }

    pub(crate) fn guideposts(&self, span: &base::Span) -> Vec<base::Key> {
        self.db().guideposts.read().within(span).to_vec()
    }

    pub(crate) fn get(&self, keyspace: Keyspace, key: &[u8]) -> StorageResult<Option<Bytes>> {
        let db = self.db();
        let RocksView::Pinned(snapshot) = self else {
            let found = db
                .get_pinned_cf(column(db, keyspace), key)
                .map_err(|error| db.read_error(error))?;
            return Ok(found.map(|value| Bytes::copy_from_slice(&value)));
        };

        // SAFETY: all arguments outlive the call. The value is copied before it is freed.
        unsafe {
            let (column, mut found, mut len) =
                (column(db, keyspace).inner(), std::ptr::null_mut(), 0);
            let error = super::listener::error_of(|error| {
                found = ffi::rocksdb_get_pinned_cf(
                    db.as_raw_ptr(),
                    snapshot.options,
                    column,
                    key.as_ptr().cast(),
                    key.len(),
                    error,
                );
            });
            if found.is_null() {
                return error.map_or(Ok(None), |error| Err(db.read_error(error)));
            }

            let start = ffi::rocksdb_pinnableslice_value(found, &raw mut len);
            let value = Bytes::copy_from_slice(super::iter::bytes_at(start, len));
            ffi::rocksdb_pinnableslice_destroy(found);
            Ok(Some(value))
        }
    }

    pub(crate) fn iter(
        &self,
        keyspace: Keyspace,
        reach: Reach,
        lower: &[u8],
        upper: &[u8],
    ) -> RocksIter {
        RocksIter::open(self.clone(), keyspace, reach, lower, upper)
    }
}

impl Drop for RocksSnapshot {
    fn drop(&mut self) {
        // SAFETY: each iterator of the snapshot holds a reference to it, so none is left.
        unsafe {
            ffi::rocksdb_readoptions_destroy(self.options);
            ffi::rocksdb_release_snapshot(self.db.as_raw_ptr(), self.raw);
        }
    }
}
