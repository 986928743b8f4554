//! The engine on RocksDB.
//!
//! All keyspaces share one write-ahead log, our own ([`log`]), and every write goes through it. A synced write first
//! appends to the log and then syncs it in a second step. So buffered writes of other threads need not wait for the disk.

mod block_cache;
mod damaged_files;
mod database;
mod errors;
mod file_times;
mod guideposts;
mod inspection;
mod iter;
mod listener;
mod log;
mod manifest;
mod recovery;
mod setup;
mod sizes;
mod space;
mod spool_files;
mod sync_mark;
mod table_files;
mod view;
mod wal;

use crate::cursor::Reach;
use crate::damage::DamageLog;
use crate::{BatchOp, DiskUsage, EngineOptions, Keyspace};
use crate::{StorageError, StorageResult, WriteBatch, directory};
use block_cache::BlockCache;
use bytes::Bytes;
use damaged_files::{Repairs, hidden_files, name_of};
use database::Database;
use errors::read_error;
pub(crate) use iter::RocksIter;
use log::Log;
use manifest::ManifestMark;
use parking_lot::Mutex;
use recovery::Recovery;
use rocksdb::properties::NUM_IMMUTABLE_MEM_TABLE;
use rocksdb::{ColumnFamily, DB};
use setup::BadTable;
use space::{Deletions, Reclaimer, Shape};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use sync_mark::{SyncMark, Synced};
pub(crate) use table_files::TableFiles;
pub(crate) use view::RocksView;

/// The folder of the data directory in which table files wait for their ingestion.
const INCOMING: &str = "incoming";

/// The file of the data directory that tells of damage.
const DAMAGED: &str = "DAMAGED";

/// An open RocksDB.
pub(crate) struct RocksEngine {
    db: Arc<Database>,
    /// The memory budget has only a weak reference.
    block_cache: Arc<BlockCache>,
    path: PathBuf,
    sync_mark: SyncMark,
    log: Log,
    options: EngineOptions,
    shape: Mutex<Shape>,
    /// What compactions need beyond the reserve of the options.
    headroom_bytes: AtomicU64,
    deletions: Deletions,
    reclaimer: Mutex<Reclaimer>,
    /// False once the reclaimer has found none to merge, until more are ingested.
    has_small_files: AtomicBool,
    /// Bytes that may be written before the free space is checked again. 0 while less than the
    /// reserve is free, so that freed space is noticed at once.
    unchecked_bytes: AtomicU64,
    /// The file system has told of free inodes.
    counts_files: AtomicBool,
    /// Numbers the folders of table files.
    last_incoming: AtomicU64,
    repairs: Repairs,
}

impl RocksEngine {
    pub(crate) fn open(path: &Path, options: &EngineOptions) -> StorageResult<RocksEngine> {
        let (store, block_cache) =
            (&directory::prepare(path)?, BlockCache::new(options.cache_bytes));
        loop {
            let (synced, listener) = (Synced::read(path)?, &Arc::default());
            let (cache, bad_table) = (&block_cache.blocks, BadTable::Refuse);
            let mut recovery =
                Recovery { path, store, options, listener, cache, synced, bad_table };

            let lost = recovery.inspect()?;
            space::pause_if_short(store, options, listener);
            if !lost.is_empty() {
                recovery.bad_table = BadTable::Ignore;
            }
            let engine = RocksEngine::recover(&recovery, block_cache.clone())?;
            if !lost.is_empty() {
                engine.give_up(&lost)?;
            } else if hidden_files(&engine.db)?.is_empty() {
                return Ok(engine);
            }

            drop(engine);
            recovery.remove_hidden_files()?;
        }
    }

    fn recover(
        recovery: &Recovery<'_>,
        block_cache: Arc<BlockCache>,
    ) -> StorageResult<RocksEngine> {
        let Recovery { path, store, options, listener, synced, .. } = *recovery;
        let db = Arc::new(Database::new(recovery.run()?, listener.clone()));
        let mark = ManifestMark::open(path, store).map_err(|error| match error.kind() {
            std::io::ErrorKind::StorageFull => StorageError::DiskFull,
            _ => directory::unusable(path, &error),
        })?;
        *listener.manifest_mark.lock() = Some(mark);

        let files = db.live_files()?;
        let is_gone = |name: &str| files.iter().all(|file| name_of(file) != name);
        db.damage_log().keep_in(path.join(DAMAGED), is_gone);

        let segment_bytes =
            options.log_segment_bytes.min(Shape::of_store(&db, path, options).buffer_bytes());
        let log = Log::open(path, &db, synced.logged, segment_bytes)?;
        let sync_mark = SyncMark::open(path, synced.logged)?;

        // Mostly there is no such folder.
        let _ = table_files::remove_leftovers(&path.join(INCOMING));
        let engine = RocksEngine {
            db,
            block_cache,
            sync_mark,
            log,
            path: path.to_path_buf(),
            options: options.clone(),
            shape: Mutex::new(Shape::OPENING),
            headroom_bytes: AtomicU64::new(0),
            deletions: Deletions::default(),
            reclaimer: Mutex::default(),
            has_small_files: AtomicBool::new(true),
            unchecked_bytes: AtomicU64::new(0),
            counts_files: AtomicBool::new(false),
            last_incoming: AtomicU64::new(0),
            repairs: Repairs::default(),
        };
        engine.fit_shape();
        engine.begin_compactions();
        engine.update_guideposts();
        Ok(engine)
    }

    /// `others`: the bytes of the other caches.
    pub(crate) fn balance_caches(&self, others: usize) {
        let borrowed = self.options.lent_cache_bytes.saturating_sub(others);
        self.block_cache.resize(self.options.cache_bytes + borrowed);
    }

    pub(crate) fn snapshot(&self) -> RocksView {
        RocksView::pin(&self.db)
    }

    pub(crate) fn live(&self) -> RocksView {
        RocksView::Live(self.db.clone())
    }

    pub(crate) fn get(&self, keyspace: Keyspace, key: &[u8]) -> StorageResult<Option<Bytes>> {
        self.live().get(keyspace, key)
    }

    pub(crate) fn write(&self, batch: &WriteBatch) -> StorageResult<()> {
        self.log.write(&self.db, batch)?;
        self.deletions
            .note(batch, |lower, upper| self.bytes_in_files(Keyspace::Data, lower, upper));
        let bytes = batch.bytes() as u64;
        // Wrong by a concurrent writer's bytes at worst; the next check makes up for it.
        let left = self.unchecked_bytes.load(Ordering::Relaxed);
        self.unchecked_bytes.store(left.saturating_sub(bytes), Ordering::Relaxed);
        Ok(())
    }

    pub(crate) fn table_files(&self) -> StorageResult<TableFiles> {
        let number = self.last_incoming.fetch_add(1, Ordering::Relaxed);
        let options = setup::data_file_options(self.shape.lock().metadata);
        TableFiles::create(self.path.join(INCOMING).join(number.to_string()), options)
    }

    pub(crate) fn ingest(&self, files: TableFiles) -> StorageResult<()> {
        self.unchecked_bytes.store(0, Ordering::Relaxed);
        files.ingest(&self.db, column(&self.db, Keyspace::Data))?;
        self.has_small_files.store(true, Ordering::Relaxed);
        self.db.listener().mark_manifest()
    }

    pub(crate) fn note_draw(&self, draw: base::Timestamp) {
        self.db.listener().file_times.note_draw(draw);
    }

    pub(crate) fn sync(&self) -> StorageResult<()> {
        self.log.sync().map(|number| self.sync_mark.advance(number))
    }

    pub(crate) fn damage_log(&self) -> &DamageLog {
        self.db.damage_log()
    }

    pub(crate) fn is_behind(&self) -> bool {
        Keyspace::ALL.into_iter().any(|keyspace| {
            let column = column(&self.db, keyspace);
            let full = self.db.property_int_value_cf(column, NUM_IMMUTABLE_MEM_TABLE);
            full.ok().flatten().is_some_and(|full| full >= setup::FULL_BUFFERS_MANY)
        })
    }

    pub(crate) fn has_compaction_backlog(&self) -> bool {
        let data = column(&self.db, Keyspace::Data);
        let files = self.db.property_int_value_cf(data, "rocksdb.num-files-at-level0");
        files.ok().flatten().is_some_and(|files| files >= setup::FIRST_LEVEL_FILES_MANY)
    }

    pub(crate) fn disk(&self) -> DiskUsage {
        let total = |name: &str| self.property(name).unwrap_or(0);
        DiskUsage {
            used_bytes: total("rocksdb.total-sst-files-size")
                + total("rocksdb.total-blob-file-size")
                + total("rocksdb.size-all-mem-tables"),
            free_bytes: self.free_bytes().unwrap_or(0),
        }
    }

    pub(crate) fn verify(
        &self,
        keyspace: Keyspace,
        from: &[u8],
        bytes: usize,
    ) -> StorageResult<Option<Vec<u8>>> {
        let mut options = rocksdb::ReadOptions::default();
        options.fill_cache(false);
        options.set_total_order_seek(true);
        let mut iter = self.db.raw_iterator_cf_opt(column(&self.db, keyspace), options);

        let mut read = 0;
        iter.seek(from);
        while let Some((key, value)) = iter.item() {
            if read >= bytes {
                return Ok(Some(key.to_vec()));
            }
            read += key.len() + value.len();
            iter.next();
        }
        iter.status().map(|()| None).map_err(|error| self.db.read_error(error))
    }

    pub(crate) fn approximate_bytes(&self, keyspace: Keyspace, lower: &[u8], upper: &[u8]) -> u64 {
        sizes::approximate_bytes(
            &self.db,
            column(&self.db, keyspace),
            lower,
            upper,
            sizes::EVERYWHERE,
        )
    }

    pub(crate) fn bytes_in_files(&self, keyspace: Keyspace, lower: &[u8], upper: &[u8]) -> u64 {
        sizes::approximate_bytes(&self.db, column(&self.db, keyspace), lower, upper, sizes::FILES)
    }

    pub(crate) fn stored_bytes(&self, keyspace: Keyspace, lower: &[u8], upper: &[u8]) -> u64 {
        let mut buffered = self.live().iter(keyspace, Reach::Buffered, lower, upper);

        let mut bytes = self.bytes_in_files(keyspace, lower, upper);
        let mut found = buffered.seek(lower);
        while matches!(found, Ok(true)) {
            bytes += (buffered.key().len() + buffered.value().len()) as u64;
            found = buffered.next();
        }
        bytes
    }

    pub(crate) fn start_flush(&self) {
        flush_all(&self.db, false);
    }

    fn merge_files(&self, lower: &[u8], upper: &[u8]) {
        space::rewrite(&self.db, column(&self.db, Keyspace::Data), Some((lower, upper)));
    }

    pub(crate) fn compact(&self, keyspace: Keyspace, lower: &[u8], upper: &[u8]) {
        let (_shared, upper) =
            (self.repairs.compacting.read(), (!upper.is_empty()).then_some(upper));
        self.db.compact_range_cf(column(&self.db, keyspace), Some(lower), upper);
    }

    pub(crate) fn property(&self, name: &str) -> Option<u64> {
        Keyspace::ALL.into_iter().try_fold(0, |sum, keyspace| {
            let value = self.db.property_int_value_cf(column(&self.db, keyspace), name);
            Some(sum + value.ok().flatten()?)
        })
    }
}

fn native(db: &DB, batch: &WriteBatch) -> rocksdb::WriteBatch {
    let mut native = rocksdb::WriteBatch::with_capacity_bytes(batch.bytes() + 48);
    let mut last: Option<(Keyspace, &ColumnFamily)> = None;
    for (keyspace, op) in batch.iter() {
        // A handle is found by its name.
        last.take_if(|(known, _)| *known != keyspace);
        let column = last.get_or_insert_with(|| (keyspace, column(db, keyspace))).1;
        match op {
            BatchOp::Put(key, value) => {
                if keyspace == Keyspace::Data {
                    file_times::note_version(key);
                }
                native.put_cf(column, key, value);
            }
            BatchOp::Delete(key) => native.delete_cf(column, key),
            BatchOp::DeleteRange(lower, upper) if lower < upper => {
                native.delete_range_cf(column, lower, upper);
            }
            // An empty or reversed stretch has no keys, and RocksDB expects bounds in order.
            BatchOp::DeleteRange(..) => {}
        }
    }
    native
}

/// Writes all write buffers to files, or begins to. One keyspace alone would be ahead of the number of its last batch.
fn flush_all(db: &DB, waits: bool) {
    // A flush that fails is reported by the listener, like those that RocksDB begins.
    let _ = try_flush_all(db, waits);
}

fn try_flush_all(db: &DB, waits: bool) -> Result<(), rocksdb::Error> {
    let names =
        Keyspace::ALL.map(Keyspace::name).into_iter().chain([rocksdb::DEFAULT_COLUMN_FAMILY_NAME]);
    let columns: Vec<&ColumnFamily> =
        names.map(|name| db.cf_handle(name).expect("all were opened")).collect();
    let mut options = rocksdb::FlushOptions::default();
    options.set_wait(waits);

    db.flush_cfs_opt(&columns, &options)
}

/// The column family of a keyspace. They exist, because the engine opens all of them or fails.
fn column(db: &DB, keyspace: Keyspace) -> &ColumnFamily {
    db.cf_handle(keyspace.name()).expect("every keyspace was opened")
}

impl From<rocksdb::Error> for StorageError {
    fn from(error: rocksdb::Error) -> Self {
        read_error(error)
    }
}
