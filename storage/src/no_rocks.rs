//! Stands in for `rocks` where the feature `rocksdb` is off. Opening a directory fails, so no value
//! of these types ever exists, and the rest of the crate needs no conditions.

use crate::cursor::Reach;
use crate::damage::DamageLog;
use crate::{DiskUsage, EngineOptions, Keyspace, Room};
use crate::{StorageError, StorageResult, WriteBatch};
use bytes::Bytes;
use std::convert::Infallible;
use std::path::Path;

/// Declares a type without values, and its methods.
macro_rules! uninhabited {
    ($name:ident { $(fn $method:ident($this:ident: $own:ty $(, $arg:ty)*) -> $result:ty;)* }) => {
        #[derive(Clone)]
        pub(crate) struct $name(Infallible);

        impl $name {
            $(pub(crate) fn $method($this: $own $(, _: $arg)*) -> $result {
                match $this.0 {}
            })*
        }
    };
}

impl RocksEngine {
    pub(crate) fn open(_: &Path, _: &EngineOptions) -> StorageResult<RocksEngine> {
        Err(StorageError::Io("built without the feature `rocksdb`".to_owned()))
    }

    pub(crate) fn own_records(path: &Path, options: &EngineOptions) -> StorageResult<WriteBatch> {
        RocksEngine::open(path, options).map(|_| WriteBatch::new())
    }
}

uninhabited!(RocksEngine {
    fn snapshot(self: &Self) -> RocksView;
    fn live(self: &Self) -> RocksView;
    fn get(self: &Self, Keyspace, &[u8]) -> StorageResult<Option<Bytes>>;
    fn write(self: &Self, &WriteBatch) -> StorageResult<()>;
    fn table_files(self: &Self) -> StorageResult<TableFiles>;
    fn ingest(self: &Self, TableFiles) -> StorageResult<()>;
    fn note_draw(self: &Self, base::Timestamp) -> ();
    fn sync(self: &Self) -> StorageResult<()>;
    fn damage_log(self: &Self) -> &DamageLog;
    fn is_replicated(self: &Self) -> bool;
    fn set_replicated(self: &Self, bool) -> StorageResult<()>;
    fn damaged_spans(self: &Self) -> StorageResult<Vec<(Keyspace, base::Span)>>;
    fn begin_repairs(self: &Self, &mut Vec<crate::DamagedFile>) -> StorageResult<()>;
    fn drop_file(self: &Self, &mut crate::DamagedFile) -> StorageResult<bool>;
    fn end_repairs(self: &Self, bool) -> StorageResult<()>;
    fn needs_reopening(self: &Self) -> bool;
    fn is_behind(self: &Self) -> bool;
    fn has_compaction_backlog(self: &Self) -> bool;
    fn spool_files(self: &Self) -> &dyn crate::spool::SpoolFiles;
    fn disk(self: &Self) -> DiskUsage;
    fn space(self: &Self) -> base::meta_api::DiskState;
    fn verify(self: &Self, Keyspace, &[u8], usize) -> StorageResult<Option<Vec<u8>>>;
    fn low_space_bytes(self: &Self) -> u64;
    fn are_compactions_paused(self: &Self) -> bool;
    fn reclaim(self: &Self) -> ();
    fn has_room(self: &Self, Room) -> bool;
    fn approximate_bytes(self: &Self, Keyspace, &[u8], &[u8]) -> u64;
    fn bytes_in_files(self: &Self, Keyspace, &[u8], &[u8]) -> u64;
    fn stored_bytes(self: &Self, Keyspace, &[u8], &[u8]) -> u64;
    fn balance_caches(self: &Self, usize) -> ();
    fn start_flush(self: &Self) -> ();
    fn compact(self: &Self, Keyspace, &[u8], &[u8]) -> ();
    fn property(self: &Self, &str) -> Option<u64>;
});

uninhabited!(TableFiles {
    fn close(self: &mut Self) -> StorageResult<()>;
    fn put(self: &mut Self, &[u8], &[u8]) -> StorageResult<()>;
});

uninhabited!(RocksView {
    fn guideposts(self: &Self, &base::Span) -> Vec<base::Key>;
    fn guidepost(self: &Self, &base::Span, bool) -> Option<base::Key>;
    fn get(self: &Self, Keyspace, &[u8]) -> StorageResult<Option<Bytes>>;
    fn iter(self: &Self, Keyspace, Reach, &[u8], &[u8]) -> RocksIter;
});

uninhabited!(RocksIter {
    fn seek(self: &mut Self, &[u8]) -> StorageResult<bool>;
    fn seek_for_prev(self: &mut Self, &[u8]) -> StorageResult<bool>;
    fn seek_before(self: &mut Self, &[u8]) -> StorageResult<bool>;
    fn seek_to_last(self: &mut Self) -> StorageResult<bool>;
    fn next(self: &mut Self) -> StorageResult<bool>;
    fn prev(self: &mut Self) -> StorageResult<bool>;
    fn key(self: &Self) -> &[u8];
    fn value(self: &Self) -> &[u8];
    fn is_reused(self: &Self) -> bool;
    fn tombstones_passed(self: &Self) -> u64;
});
