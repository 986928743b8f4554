//! Estimates the size of a stretch of keys. The `rocksdb` crate counts table files only, and would miss
//! what was written lately and all large values.

#![expect(unsafe_code, reason = "the rocksdb crate does not wrap the flags of the estimate")]

use super::listener::error_of;
use librocksdb_sys as ffi;
use rocksdb::{AsColumnFamilyRef, AsRawPtr, ColumnFamily, DB};

pub(super) const FILES: u8 = (ffi::rocksdb_size_approximation_flags_include_files
    | ffi::rocksdb_size_approximation_flags_include_blob_files) as u8;
pub(super) const EVERYWHERE: u8 =
    FILES | ffi::rocksdb_size_approximation_flags_include_memtable as u8;

/// Bytes from `lower` up to `upper`; 0 if RocksDB cannot tell.
pub(super) fn approximate_bytes(
    db: &DB,
    column: &ColumnFamily,
    lower: &[u8],
    upper: &[u8],
    places: u8,
) -> u64 {
    let mut bytes = 0;
    // SAFETY: each pointer is to one value that outlives the call, and RocksDB keeps none of them.
    let error = unsafe {
        error_of(|error| {
            ffi::rocksdb_approximate_sizes_cf_with_flags(
                db.as_raw_ptr(),
                column.inner(),
                1,
                &lower.as_ptr().cast(),
                &lower.len(),
                &upper.as_ptr().cast(),
                &upper.len(),
                places,
                &raw mut bytes,
                error,
            );
        })
    };
    if error.is_some() { 0 } else { bytes }
}
