//! The store's own log, in place of RocksDB's (`docs/design/storage.md#write-ahead-log`).
//!
//! Every batch gets the next number, goes into the log, and then into RocksDB together with that number. All column
//! families are flushed at once, so the table files hold exactly the batches whose [`numbers`] they have.
//!
//! **The invariant: the log has every batch behind their gapless prefix, up to the last synced one at least.** A segment
//! is synced before the next one begins, and deleted only when all its batches are in that prefix.

mod numbers;
mod record;
mod replay;
mod segment;
#[cfg(test)]
mod tests;

use super::errors::write_error;
use super::{column, flush_all, native};
use crate::{BatchOp, Keyspace, StorageError, StorageResult, WriteBatch};
use numbers::StoredNumbers;
use parking_lot::{Condvar, Mutex, MutexGuard};
use rocksdb::{DB, ReadTier};
use segment::Segment;
use std::collections::VecDeque;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// Its folder in the data directory.
const FOLDER: &str = "log";

/// Pause before RocksDB is offered a batch again that the log cannot take back.
const RETRY_PAUSE: Duration = Duration::from_millis(50);

/// With more segments than this the store is flushed. That bounds the time of a start after a kill.
const SEGMENTS_MAX: usize = 8;

/// A larger buffer is not kept for the next record.
const KEPT_BUFFER_BYTES: usize = 8 << 20;

/// The log of an open store.
pub(super) struct Log {
    tail: Mutex<Tail>,
    /// Locked after `tail`.
    insertions: Mutex<Insertions>,
    insertion_ended: Condvar,
    /// Held during a sync. The system tells only one caller of a failure, so that is kept.
    sync_failure: Mutex<Option<String>>,
}

/// The batches that are on their way into RocksDB.
#[derive(Default)]
struct Insertions {
    /// Ascending.
    numbers: Vec<u64>,
    /// How many of them have found the disk full.
    refused: usize,
}

/// Where records are appended.
struct Tail {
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
struct Appended {
    number: u64,
    /// Where its record begins.
    start: u64,
    /// An earlier batch was still on its way into RocksDB.
    overlaps: bool,
}

impl Log {
    /// Fails if the log lacks a batch that RocksDB has lost, up to the one with the number `synced`. It changes nothing.
    pub(super) fn check(directory: &Path, db: &DB, synced: u64) -> StorageResult<()> {
        let flushed = StoredNumbers::read(db, ReadTier::All)?;
        replay::read(directory, &flushed, synced, |_, _| Ok(())).map(drop)
    }

    /// Visits the batches that RocksDB has lost, but for those that copy from Raft entries. It changes nothing.
    pub(super) fn visit_unflushed(
        directory: &Path,
        db: &DB,
        mut visit: impl FnMut(WriteBatch),
    ) -> StorageResult<()> {
        let flushed = StoredNumbers::read(db, ReadTier::All)?;
        let decode = |_, items: &[u8]| {
            if let Some(batch) = record::decode(items, |_| None::<&[u8]>) {
                visit(batch);
            }
            Ok(())
        };
        replay::read(directory, &flushed, 0, decode).map(drop)
    }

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
        let flushed = StoredNumbers::read(db, ReadTier::All)?;
        let last = replay::run(directory, db, &flushed, synced)?;

        // What a process has left behind may still be in the system's cache only.
        if let Some(first) = firsts.back() {
            let file = File::open(segment::path(&folder, *first)).map_err(failure)?;
            file.sync_data().map_err(|error| StorageError::SyncFailed(error.to_string()))?;
        }

        // The next start need not replay the same.
        let (logged, last) = (last, last.max(flushed.later.last().copied().unwrap_or(0)));
        if last > flushed.prefix {
            insert(db, &WriteBatch::new(), last, false)?;
            flush_all(db, true);
        }

        // Batches that neither the log nor the files have were never synced. No later start may look for them.
        if last > logged && StoredNumbers::read(db, ReadTier::Persisted)?.prefix < last {
            return Err(StorageError::Io("cannot flush the recovered store".into()));
        }

        // A torn end is never written to again.
        firsts.retain(|first| *first <= last);
        firsts.push_back(last + 1);
        let newest = Segment::create(&folder, last + 1).map_err(failure)?;
        let mut tail = Tail { folder, segment_bytes, firsts, newest, last, buffer: Vec::new() };
        tail.retire(db)?;
        Ok(Log {
            tail: Mutex::new(tail),
            insertions: Mutex::default(),
            insertion_ended: Condvar::new(),
            sync_failure: Mutex::default(),
        })
    }

    /// Writes a batch to the log and to RocksDB, or to neither.
    pub(super) fn write(&self, db: &DB, batch: &WriteBatch) -> StorageResult<()> {
        // A span may hold the keys of other writers, and the entries that their records refer to.
        let is_alone = batch.iter().any(|(_, op)| matches!(op, BatchOp::DeleteRange(..)));

        let mut tail = self.tail.lock();
        let appended = self.append(&mut tail, db, batch, is_alone)?;
        let tail = is_alone.then_some(tail);

        let inserted = insert(db, batch, appended.number, appended.overlaps);
        match inserted {
            Ok(()) => {
                self.end_insertion(appended.number, false);
                Ok(())
            }
            Err(error) => self.take_back(tail, db, batch, &appended, error),
        }
    }

    /// All that writers do one after the other. `make perf-serial` looks for this name.
    #[inline(never)]
    fn append(
        &self,
        tail: &mut Tail,
        db: &DB,
        batch: &WriteBatch,
        is_alone: bool,
    ) -> StorageResult<Appended> {
        let (number, is_full) = (tail.last + 1, tail.newest.len() >= tail.segment_bytes);
        let overlaps =
            self.begin_insertion(number, if is_alone || is_full { 1 } else { numbers::WINDOW })?;

        let rotated = match is_full {
            true => self.sync_file(&tail.newest.file()).and_then(|()| tail.rotate(db)),
            false => Ok(()),
        };
        match rotated.and_then(|()| tail.append(db, batch)) {
            Ok(start) => Ok(Appended { number, start, overlaps }),
            Err(error) => {
                self.end_insertion(number, false);
                tail.retire(db).and(Err(error))
            }
        }
    }

    /// Waits for the batches that are at least `window` older. True if younger ones are still running.
    fn begin_insertion(&self, number: u64, window: u64) -> StorageResult<bool> {
        let mut insertions = self.insertions.lock();
        while insertions.refused == 0 {
            if insertions.numbers.first().is_none_or(|oldest| oldest + window > number) {
                insertions.numbers.push(number);
                return Ok(insertions.numbers.len() > 1);
            }
            self.insertion_ended.wait(&mut insertions);
        }
        Err(StorageError::DiskFull)
    }

    fn end_insertion(&self, number: u64, was_refused: bool) {
        let mut insertions = self.insertions.lock();
        insertions.numbers.retain(|other| *other != number);
        insertions.refused -= usize::from(was_refused);
        self.insertion_ended.notify_all();
    }

    /// Cuts off the record of a batch that RocksDB has refused. While another one follows it, the batch is offered again.
    fn take_back<'a>(
        &'a self,
        mut held: Option<MutexGuard<'a, Tail>>,
        db: &DB,
        batch: &WriteBatch,
        appended: &Appended,
        mut error: StorageError,
    ) -> StorageResult<()> {
        self.insertions.lock().refused += 1;
        self.insertion_ended.notify_all();

        loop {
            let mut tail = held.take().unwrap_or_else(|| self.tail.lock());
            if tail.last == appended.number {
                tail.cut(appended.start)?;
                tail.last -= 1;
                self.end_insertion(appended.number, true);
                return tail.retire(db).and(Err(error));
            }
            drop(tail);

            // It stays among the refused, so nothing more is written.
            if !matches!(error, StorageError::DiskFull) {
                *self.sync_failure.lock() = Some(error.to_string());
                return Err(StorageError::SyncFailed(error.to_string()));
            }
            self.insertion_ended.wait_for(&mut self.insertions.lock(), RETRY_PAUSE);
            let Err(again) = insert(db, batch, appended.number, appended.overlaps) else {
                self.end_insertion(appended.number, true);
                return Ok(());
            };
            error = again;
        }
    }

    /// Deletes the segments that flushes have made useless.
    pub(super) fn retire(&self, db: &DB) {
        let mut tail = self.tail.lock();
        if tail.firsts.len() > 1 {
            // The next rotation meets the same error, and reports it.
            let _ = tail.retire(db);
        }
    }

    /// Makes all batches durable. Returns a number up to which none can be taken back.
    pub(super) fn sync(&self) -> StorageResult<u64> {
        let (file, number) = {
            let tail = self.tail.lock();
            let running = self.insertions.lock().numbers.first().copied();
            (tail.newest.file(), running.map_or(tail.last, |oldest| oldest - 1))
        };
        self.sync_file(&file).map(|()| number)
    }

    fn sync_file(&self, file: &File) -> StorageResult<()> {
        let mut failure = self.sync_failure.lock();
        if failure.is_none() {
            *failure = file.sync_data().err().map(|error| error.to_string());
        }
        failure.clone().map_or(Ok(()), |why| Err(StorageError::SyncFailed(why)))
    }
}

impl Tail {
    /// Appends the next record, and returns where it begins.
    fn append(&mut self, db: &DB, batch: &WriteBatch) -> StorageResult<u64> {
        let (number, start) = (self.last + 1, self.newest.len());
        // If an entry cannot be read, its bytes are logged once more.
        let entry = |key: &[u8]| db.get_pinned_cf(column(db, Keyspace::Raft), key).ok().flatten();
        base::memory::uncharged(|| record::encode(number, batch, entry, &mut self.buffer));

        let written = self.newest.append(&self.buffer);
        if self.buffer.capacity() > KEPT_BUFFER_BYTES {
            self.buffer = Vec::new();
        }
        if let Err(error) = written {
            return self.cut(start).and(Err(failure(error)));
        }
        self.last = number;
        Ok(start)
    }

    fn cut(&mut self, start: u64) -> StorageResult<()> {
        self.newest.cut(start).map_err(|error| StorageError::SyncFailed(error.to_string()))
    }

    /// Goes on in a new segment. The old one is synced.
    fn rotate(&mut self, db: &DB) -> StorageResult<()> {
        self.newest = Segment::create(&self.folder, self.last + 1).map_err(failure)?;
        self.firsts.push_back(self.last + 1);
        self.retire(db)
    }

    /// Deletes the segments whose batches are in table files.
    fn retire(&mut self, db: &DB) -> StorageResult<()> {
        let flushed = StoredNumbers::read(db, ReadTier::Persisted)?.prefix;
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
fn insert(db: &DB, batch: &WriteBatch, number: u64, overlaps: bool) -> StorageResult<()> {
    let mut native = native(db, batch);
    numbers::put(&mut native, number, overlaps);
    db.write_without_wal(native).map_err(write_error)
}

fn failure(error: io::Error) -> StorageError {
    match error.kind() {
        io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => StorageError::DiskFull,
        _ => StorageError::Io(format!("cannot use the log: {error}")),
    }
}
