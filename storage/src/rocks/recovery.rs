//! Opens a store so that it holds a prefix of its batches, with every synced one in it.
//!
//! Up to format 5 the batches went through RocksDB's log. The first opening of such a directory replays that log into
//! table files, and nothing is written to it again. RocksDB would pass over a hole in it, so it is checked first:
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
use super::setup::{self, BadTable};
use super::sync_mark::Synced;
use super::wal::{self, Seal};
use crate::directory::{raise_format, unusable};
use crate::{EngineOptions, StorageError, StorageResult};
use base::Version;
use rocksdb::properties::MIN_LOG_NUMBER_TO_KEEP;
use rocksdb::{Cache, DB};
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
        // The files of a running store change while they are read, which may look like damage.
        if self.synced.change > 0 || wal::has_batches(self.store) {
            self.lock()?;
            self.check_rocksdb_log()?;
        }

        // Older programs cannot read what an open store writes: its log, and table files with zstd.
        raise_format(self.path, Version::FLOOR)?;
        setup::open(self.store, self.options, self.bad_table, self.listener, self.cache)
            .map_err(|error| self.failed(error))
    }

    /// Refuses damage before the last sync, and leaves the files as they were found. Cuts the log at damage behind it.
    fn check_rocksdb_log(&self) -> StorageResult<()> {
        // Older files only wait for their deletion, and need not be whole.
        let failed = |error: std::io::Error| unusable(self.path, &error);
        let first = self.open_read_only()?.property_int_value(MIN_LOG_NUMBER_TO_KEEP)?.unwrap_or(0);
        let prefix = wal::scan(self.store, first).map_err(failed)?;

        // An opening that was interrupted leaves a log file without batches, and no `OPTIONS` file.
        if let Some(last) = prefix.last {
            // The earliest programs have not listed their log files in the manifest.
            let is_unlisted = self.synced.change > 0 && self.synced.batches == 0;
            if is_unlisted && wal::lacks_first_file(self.store, first).map_err(failed)? {
                return Err(StorageError::Corrupt("the oldest file of the log is missing".into()));
            }
            self.synced.check_change(self.path, last)?;
        }

        let seal = prefix.hole.as_ref().map(Seal::write).transpose().map_err(failed)?;
        let checked = self.open_read_only().and_then(|db| self.synced.check_store(self.path, &db));
        match seal {
            Some(seal) if checked.is_err() => seal.remove().map_err(failed)?,
            Some(_) => {
                tracing::warn!("RocksDB's log was torn behind its last sync, and is cut there")
            }
            None => {}
        }
        checked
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
