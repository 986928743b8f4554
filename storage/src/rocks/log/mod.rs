//! The store's own log, in place of RocksDB's (`docs/decisions/0039-a-log-of-our-own.md`).
//!
//! Every batch gets the next number, goes into the log, and then into RocksDB together with that number. All column
//! families are flushed at once, so the table files hold exactly the batches up to the number that they have.
//!
//! **The invariant: the log has every batch behind that number, up to the last synced one at least.** A segment is
//! synced before the next one begins, and deleted only when all its batches are in table files.

mod record;
mod replay;
mod segment;

use super::errors::write_error;
use super::{column, flush_all, native};
use crate::{Keyspace, StorageError, StorageResult, WriteBatch};
use rocksdb::{DB, ReadOptions, ReadTier};
use segment::Segment;
use std::collections::VecDeque;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// Its folder in the data directory. A store that has one uses it.
pub(super) const FOLDER: &str = "log";

/// The key of the last batch's number, in RocksDB's default column family.
const NUMBER_KEY: &[u8] = b"logged batches";

/// With more segments than this the store is flushed. That bounds the time of a start after a kill.
const SEGMENTS_MAX: usize = 8;

/// A larger buffer is not kept for the next record.
const KEPT_BUFFER_BYTES: usize = 8 << 20;

/// The log of an open store.
pub(super) struct Log {
    folder: PathBuf,
    segment_bytes: u64,
    /// The first numbers of all segments, ascending.
    firsts: VecDeque<u64>,
    newest: Segment,
    /// The number of the last batch.
    last: u64,
    buffer: Vec<u8>,
}

/// A batch in the log.
pub(super) struct Appended {
    pub(super) number: u64,
    file: Arc<File>,
}

impl Appended {
    /// Makes it durable, and all before it.
    pub(super) fn sync(&self) -> StorageResult<()> {
        self.file.sync_data().map_err(|error| StorageError::SyncFailed(error.to_string()))
    }
}

impl Log {
    /// Opens the log or begins it, and writes the batches again that RocksDB has lost. Fails if it ends before
    /// the one with the number `synced`.
    pub(super) fn open(
        directory: &Path,
        db: &DB,
        synced: u64,
        segment_bytes: u64,
    ) -> StorageResult<Log> {
        let folder = directory.join(FOLDER);
        let mut firsts = segment::list(&folder).map_err(failure)?;
        let flushed = stored_number(db, ReadTier::All)?;
        let last = replay::run(&folder, &firsts, db, flushed)?;
        super::sync_mark::check(directory, "batch", last, synced)?;

        // What a process has left behind may still be in the system's cache only.
        if let Some(first) = firsts.back() {
            let file = File::open(segment::path(&folder, *first)).map_err(failure)?;
            file.sync_data().map_err(|error| StorageError::SyncFailed(error.to_string()))?;
        }

        // The next start need not replay the same.
        if last > flushed {
            flush_all(db, true);
        }

        // A torn end is never written to again.
        firsts.retain(|first| *first <= last);
        firsts.push_back(last + 1);
        let newest = Segment::create(&folder, last + 1).map_err(failure)?;
        let mut log = Log { folder, segment_bytes, firsts, newest, last, buffer: Vec::new() };
        log.retire(db)?;
        Ok(log)
    }

    /// Writes a batch to the log and to RocksDB, or to neither.
    pub(super) fn write(&mut self, db: &DB, batch: &WriteBatch) -> StorageResult<Appended> {
        let written = self.append(db, batch);
        if self.buffer.capacity() > KEPT_BUFFER_BYTES {
            self.buffer = Vec::new();
        }
        if matches!(written, Err(StorageError::DiskFull)) {
            self.retire(db)?;
        }
        written
    }

    fn append(&mut self, db: &DB, batch: &WriteBatch) -> StorageResult<Appended> {
        if self.newest.len() >= self.segment_bytes {
            self.rotate(db)?;
        }

        let (number, start) = (self.last + 1, self.newest.len());
        // If an entry cannot be read, its bytes are logged once more.
        let entry = |key: &[u8]| db.get_pinned_cf(column(db, Keyspace::Raft), key).ok().flatten();
        base::memory::uncharged(|| record::encode(number, batch, entry, &mut self.buffer));

        let written = self.newest.append(&self.buffer).map_err(failure);
        if let Err(error) = written.and_then(|()| store(db, batch, number)) {
            self.newest.cut(start).map_err(|error| StorageError::SyncFailed(error.to_string()))?;
            return Err(error);
        }
        self.last = number;
        Ok(Appended { number, file: self.newest.file() })
    }

    fn rotate(&mut self, db: &DB) -> StorageResult<()> {
        Appended { number: self.last, file: self.newest.file() }.sync()?;
        self.newest = Segment::create(&self.folder, self.last + 1).map_err(failure)?;
        self.firsts.push_back(self.last + 1);
        self.retire(db)
    }

    /// Deletes the segments whose batches are in table files.
    fn retire(&mut self, db: &DB) -> StorageResult<()> {
        let flushed = stored_number(db, ReadTier::Persisted)?;
        let count = self.firsts.iter().skip(1).take_while(|next| **next <= flushed + 1).count();
        let retired = self.firsts.drain(..count).map(|first| segment::path(&self.folder, first));
        let paths: Vec<PathBuf> = retired.collect();

        // Commits would wait for the file system. What stays is deleted after the next start.
        if !paths.is_empty() {
            let delete = move || paths.iter().for_each(|path| drop(fs::remove_file(path)));
            let _ = std::thread::Builder::new().name("log".into()).spawn(delete);
        }
        if self.firsts.len() > SEGMENTS_MAX {
            flush_all(db, false);
        }
        Ok(())
    }
}

/// Gives RocksDB a batch with its number.
fn store(db: &DB, batch: &WriteBatch, number: u64) -> StorageResult<()> {
    let mut native = native(db, batch);
    native.put(NUMBER_KEY, number.to_le_bytes());
    db.write_without_wal(native).map_err(write_error)
}

/// The number of the last batch that RocksDB has, or has in table files.
fn stored_number(db: &DB, tier: ReadTier) -> StorageResult<u64> {
    let mut options = ReadOptions::default();
    options.set_read_tier(tier);
    let value = db.get_pinned_opt(NUMBER_KEY, &options)?;
    Ok(value.and_then(|value| value.first_chunk().copied()).map_or(0, u64::from_le_bytes))
}

fn failure(error: io::Error) -> StorageError {
    match error.kind() {
        io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => StorageError::DiskFull,
        _ => StorageError::Io(format!("cannot use the log: {error}")),
    }
}
