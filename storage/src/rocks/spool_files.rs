//! The files of [`crate::spool`] in the data directory. Those that are no table files end with a checksum.

use super::errors::write_error;
use super::{RocksEngine, column, setup, try_flush_all};
use crate::spool::{SpoolFiles, TableWriter};
use crate::{Keyspace, StorageError, StorageResult};
use rocksdb::{IngestExternalFileOptions, SstFileWriter};
use std::fs::{self, DirBuilder, File};
use std::io::{self, ErrorKind, Write};
use std::os::unix::fs::DirBuilderExt;
use std::path::PathBuf;
use std::sync::atomic::Ordering;

const FOLDER: &str = "raft-snapshots";

impl RocksEngine {
    pub(crate) fn spool_files(&self) -> &dyn SpoolFiles {
        self
    }

    fn spool_path(&self, name: &str) -> PathBuf {
        self.path.join(FOLDER).join(name)
    }

    /// Like the store's, it is for its owner alone.
    fn create_spool_folder(&self) -> io::Result<()> {
        DirBuilder::new().recursive(true).mode(0o700).create(self.path.join(FOLDER))
    }
}

impl SpoolFiles for RocksEngine {
    fn names(&self) -> StorageResult<Vec<String>> {
        let entries = unless_missing(fs::read_dir(self.path.join(FOLDER)))?.into_iter().flatten();
        entries
            .map(|entry| Ok(entry.map_err(failure)?.file_name().to_string_lossy().into_owned()))
            .collect()
    }

    fn has_file(&self, name: &str) -> StorageResult<bool> {
        self.spool_path(name).try_exists().map_err(failure)
    }

    fn read_file(&self, name: &str) -> StorageResult<Option<Vec<u8>>> {
        Ok(unless_missing(fs::read(self.spool_path(name)))?.and_then(|bytes| {
            let (contents, stored) = bytes.split_last_chunk::<4>()?;
            (*stored == checksum(contents)).then(|| contents.to_vec())
        }))
    }

    fn write_file(&self, name: &str, contents: &[u8]) -> StorageResult<()> {
        let write = || {
            self.create_spool_folder()?;
            let mut file = File::create(self.spool_path(name))?;
            file.write_all(contents)?;
            file.write_all(&checksum(contents))?;
            file.sync_all()?;
            File::open(self.path.join(FOLDER))?.sync_all()?;
            File::open(&self.path)?.sync_all()
        };

        // No batch has counted the space of the segment.
        self.unchecked_bytes.store(0, Ordering::Relaxed);
        write().map_err(failure)
    }

    fn remove_file(&self, name: &str) -> StorageResult<()> {
        unless_missing(fs::remove_file(self.spool_path(name))).map(drop)
    }

    fn create_table(&self, name: &str) -> StorageResult<Box<dyn TableWriter>> {
        self.create_spool_folder().map_err(failure)?;
        // An older file of this name may share its contents with one of the store.
        self.remove_file(name)?;
        let options = setup::snapshot_file_options();
        let writer = SstFileWriter::create(options);
        writer.open(self.spool_path(name)).map_err(write_error)?;
        Ok(Box::new(writer))
    }

    fn ingest_tables(&self, names: &[String]) -> StorageResult<()> {
        let mut options = IngestExternalFileOptions::default();
        options.set_move_files(true);
        options.set_snapshot_consistency(false);

        let paths: Vec<PathBuf> = names.iter().map(|name| self.spool_path(name)).collect();
        let data = column(&self.db, Keyspace::Data);
        self.db.ingest_external_file_cf_opts(data, &options, paths).map_err(write_error)?;
        self.has_small_files.store(true, Ordering::Relaxed);
        self.db.listener().mark_manifest()?;

        // RocksDB copies a file that it cannot link.
        names.iter().try_for_each(|name| self.remove_file(name))
    }

    fn flush_store(&self) -> StorageResult<()> {
        try_flush_all(&self.db, true).map_err(write_error)
    }
}

impl TableWriter for SstFileWriter<'static> {
    fn add(&mut self, key: &[u8], value: &[u8]) -> StorageResult<()> {
        super::file_times::note_version(key);
        self.put(key, value).map_err(write_error)
    }

    fn close(mut self: Box<Self>) -> StorageResult<()> {
        self.finish().map_err(write_error)
    }
}

/// Inverted, so that four zeros are no valid file.
fn checksum(contents: &[u8]) -> [u8; 4] {
    (!crc32fast::hash(contents)).to_le_bytes()
}

fn unless_missing<T>(result: io::Result<T>) -> StorageResult<Option<T>> {
    match result {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        other => other.map(Some).map_err(failure),
    }
}

fn failure(error: io::Error) -> StorageError {
    match error.kind() {
        ErrorKind::StorageFull | ErrorKind::QuotaExceeded => StorageError::DiskFull,
        _ => StorageError::Io(format!("cannot use the folder {FOLDER}: {error}")),
    }
}
