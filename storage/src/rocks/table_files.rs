//! Table files that are written beside the store, and then moved into it.
//!
//! **They take no sequence number.** One that the log does not show would look like a hole in it ([`super::wal`]).
//! So RocksDB refuses them where it has any entry, even a deleted one.

use super::errors::write_error;
use super::setup;
use crate::{StorageError, StorageResult};
use rocksdb::{ColumnFamily, DB, IngestExternalFileOptions, SstFileWriter};
use std::fs;
use std::path::PathBuf;

/// A file is synced when it is closed, and the caller waits for that.
const FILE_BYTES_MAX: u64 = 8 << 20;

/// Some files in a folder of their own.
pub(crate) struct TableFiles {
    folder: PathBuf,
    paths: Vec<PathBuf>,
    open: Option<SstFileWriter<'static>>,
}

impl TableFiles {
    pub(super) fn create(folder: PathBuf) -> StorageResult<TableFiles> {
        fs::create_dir_all(&folder).map_err(|error| StorageError::Io(error.to_string()))?;
        Ok(TableFiles { folder, paths: Vec::new(), open: None })
    }

    pub(crate) fn put(&mut self, key: &[u8], value: &[u8]) -> StorageResult<()> {
        let writer = match &mut self.open {
            Some(writer) => writer,
            none => {
                let writer = SstFileWriter::create(setup::data_file_options());
                let path = self.folder.join(format!("{}.sst", self.paths.len()));
                writer.open(&path).map_err(write_error)?;
                self.paths.push(path);
                none.insert(writer)
            }
        };

        writer.put(key, value).map_err(write_error)?;
        if writer.file_size() >= FILE_BYTES_MAX { self.close() } else { Ok(()) }
    }

    /// Ends a file. The next entry begins another.
    pub(crate) fn close(&mut self) -> StorageResult<()> {
        self.open.take().map_or(Ok(()), |mut writer| writer.finish().map_err(write_error))
    }

    /// Moves all files into the store, or none.
    pub(super) fn ingest(mut self, db: &DB, column: &ColumnFamily) -> StorageResult<()> {
        self.close()?;
        if self.paths.is_empty() {
            return Ok(());
        }

        let mut options = IngestExternalFileOptions::default();
        options.set_move_files(true);
        options.set_allow_global_seqno(false);
        options.set_snapshot_consistency(false);
        // All writes of the store would wait for the flush.
        options.set_allow_blocking_flush(false);
        db.ingest_external_file_cf_opts(column, &options, self.paths.clone()).map_err(write_error)
    }
}

impl Drop for TableFiles {
    fn drop(&mut self) {
        // What stays goes at the next start.
        let _ = fs::remove_dir_all(&self.folder);
    }
}
