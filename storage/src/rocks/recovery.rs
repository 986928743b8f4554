//! Opens a store so that it holds a prefix of its batches, with every synced one in it.
//!
//! | lost | found by |
//! |---|---|
//! | a part of a log file, or a file between two others | a gap in the sequence numbers ([`wal`]) |
//! | an older file, or its end | the manifest, which lists closed log files and their sizes |
//! | the end of the log, or all of it | the [`sync_mark`](super::sync_mark) |
//!
//! Behind the last sync a crash may leave any of these. Then the log ends at the first hole.

use super::errors::open_error;
use super::listener::Listener;
use super::setup::{self, BadRecord, BadTable};
use super::sync_mark::Synced;
use super::wal::{self, Prefix, Seal};
use crate::directory::unusable;
use crate::{EngineOptions, StorageError, StorageResult};
use rocksdb::properties::MIN_LOG_NUMBER_TO_KEEP;
use rocksdb::{Cache, DB, ErrorKind};
use rustix::fs::{FlockOperation, fcntl_lock};
use rustix::io::Errno;
use std::fs::{self, File};
use std::path::Path;
use std::sync::Arc;

/// The opening of one store.
pub(super) struct Recovery<'a> {
    /// The data directory.
    pub(super) path: &'a Path,
    /// RocksDB's directory in it.
    pub(super) store: &'a Path,
    pub(super) options: &'a EngineOptions,
    pub(super) listener: &'a Arc<Listener>,
    pub(super) cache: &'a Cache,
    pub(super) synced: Synced,
    pub(super) bad_table: BadTable,
}

impl Recovery<'_> {
    pub(super) fn run(&self) -> StorageResult<DB> {
        if self.synced.change > 0 && self.synced.batches == 0 {
            self.check_untracked()?;
        }

        let is_whole = |prefix: Prefix| prefix.hole.is_none() && self.check(&prefix).is_ok();
        if wal::scan(self.store, 0).is_ok_and(is_whole) {
            match setup::open(
                self.store,
                self.options,
                (BadRecord::Refuse, self.bad_table),
                self.listener,
                self.cache,
            ) {
                Err(error) if error.kind() == ErrorKind::Corruption => {}
                opened => {
                    let db = opened.map_err(|error| self.failed(error))?;
                    return self.synced.check_store(self.path, &db).map(|()| db);
                }
            }
        }
        self.open_damaged()
    }

    /// Refuses damage before the last sync, and leaves the files as they were found. Cuts the log at
    /// damage behind it.
    fn open_damaged(&self) -> StorageResult<DB> {
        let (_, prefix) = self.scan_needed_files()?;
        self.check(&prefix)?;

        let seal = prefix.hole.as_ref().map(Seal::write).transpose();
        let seal = seal.map_err(|error| unusable(self.path, &error))?;
        let checked = self.open_read_only().and_then(|db| self.synced.check_store(self.path, &db));
        if let Err(refusal) = checked {
            seal.map_or(Ok(()), Seal::remove).map_err(|error| unusable(self.path, &error))?;
            return Err(refusal);
        }

        let db = setup::open(
            self.store,
            self.options,
            (BadRecord::CutThere, self.bad_table),
            self.listener,
            self.cache,
        );
        let db = db.map_err(|error| self.failed(error))?;
        let last = db.latest_sequence_number();
        tracing::warn!("the log was torn behind its last sync: it ends at change {last}");
        Ok(db)
    }

    /// For a store that an earlier version has used last. Its manifest lists no log files.
    fn check_untracked(&self) -> StorageResult<()> {
        let (first, prefix) = self.scan_needed_files()?;
        let is_lacking = wal::lacks_first_file(self.store, first);

        // An opening that was interrupted leaves a log file without batches, and no `OPTIONS` file.
        if is_lacking.map_err(|error| unusable(self.path, &error))? && prefix.last.is_some() {
            return Err(StorageError::Corrupt("the oldest file of the log is missing".into()));
        }
        Ok(())
    }

    /// Leaves out log files that only wait for their deletion: they need not be whole. Also returns
    /// the number from which files are needed.
    fn scan_needed_files(&self) -> StorageResult<(u64, Prefix)> {
        // The files of a running store change while they are read, which may look like damage.
        self.lock()?;

        let first = self.open_read_only()?.property_int_value(MIN_LOG_NUMBER_TO_KEEP)?.unwrap_or(0);
        let prefix = wal::scan(self.store, first).map_err(|error| unusable(self.path, &error))?;
        Ok((first, prefix))
    }

    fn check(&self, prefix: &Prefix) -> StorageResult<()> {
        prefix.last.map_or(Ok(()), |last| self.synced.check_change(self.path, last))
    }

    /// Without the file `CURRENT`, RocksDB would begin a new store over the old one.
    pub(super) fn check_current(&self) -> StorageResult<()> {
        let current = self.store.join("CURRENT");
        if current.try_exists().map_err(|error| unusable(self.path, &error))? {
            return Ok(());
        }

        // A new store gets that file before any that holds data.
        if self.has_files(&["log", "sst"]) || self.synced != Synced::default() {
            return Err(StorageError::Corrupt(format!("{} is missing", current.display())));
        }
        Ok(())
    }

    /// True if the store has a file with one of these endings, or cannot be listed.
    pub(super) fn has_files(&self, endings: &[&str]) -> bool {
        let Ok(files) = fs::read_dir(self.store) else { return true };
        let mut paths = files.flatten().map(|file| file.path());
        paths.any(|path| path.extension().is_some_and(|own| endings.iter().any(|one| own == *one)))
    }

    /// Fails if another process has the store open. None can open it until the result is dropped.
    pub(super) fn lock(&self) -> StorageResult<Option<File>> {
        let Ok(file) = File::options().write(true).open(self.store.join("LOCK")) else {
            return Ok(None);
        };
        match fcntl_lock(&file, FlockOperation::NonBlockingLockExclusive) {
            Err(Errno::AGAIN | Errno::ACCESS) => {
                Err(StorageError::Locked(self.path.display().to_string()))
            }
            _ => Ok(Some(file)),
        }
    }

    fn open_read_only(&self) -> StorageResult<DB> {
        setup::open_read_only(self.store, self.options, self.bad_table)
            .map_err(|error| self.failed(error))
    }

    pub(super) fn failed(&self, error: rocksdb::Error) -> StorageError {
        open_error(self.path, error.into_string())
    }
}
