//! Table files that are written beside the store, and then moved into it.
//!
//! **RocksDB refuses them where a write buffer has any entry, even a deletion.** They are not in the log, so after a crash the
//! replay of that batch would overwrite them. What is flushed is never replayed.

use super::errors::write_error;
use crate::{StorageError, StorageResult};
use rocksdb::{ColumnFamily, DB, IngestExternalFileOptions, Options, SstFileWriter};
use std::path::{Path, PathBuf};
use std::{fs, io};

/// A file is synced when it is closed, and the caller waits for that.
const FILE_BYTES_MAX: u64 = 8 << 20;

/// Some files in a folder of their own.
pub(crate) struct TableFiles {
    folder: PathBuf,
    options: &'static Options,
    paths: Vec<PathBuf>,
    open: Option<SstFileWriter<'static>>,
}

impl TableFiles {
    pub(super) fn create(folder: PathBuf, options: &'static Options) -> StorageResult<TableFiles> {
        fs::create_dir_all(&folder).map_err(|error| StorageError::Io(error.to_string()))?;
        Ok(TableFiles { folder, options, paths: Vec::new(), open: None })
    }

    pub(crate) fn put(&mut self, key: &[u8], value: &[u8]) -> StorageResult<()> {
        let writer = match &mut self.open {
            Some(writer) => writer,
            none => {
                let writer = SstFileWriter::create(self.options);
                let path = self.folder.join(format!("{}.sst", self.paths.len()));
                writer.open(&path).map_err(write_error)?;
                self.paths.push(path);
                none.insert(writer)
            }
        };

        super::file_times::note_version(key);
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
        // Without a sequence number they would be refused during any compaction whose keys lie on both sides of theirs.
        options.set_allow_global_seqno(true);
        options.set_snapshot_consistency(false);
        // All writes of the store would wait for the flush.
        options.set_allow_blocking_flush(false);
        db.ingest_external_file_cf_opts(column, &options, self.paths.clone()).map_err(write_error)
    }
}

impl Drop for TableFiles {
    fn drop(&mut self) {
        // What stays goes at the next start.
        let _ = remove_folder(&self.folder);
    }
}

/// Removes the folders of table files that an earlier process has left in `parent`.
pub(super) fn remove_leftovers(parent: &Path) -> io::Result<()> {
    for folder in numbered(parent, "")? {
        // One that also holds other files stays.
        let _ = remove_folder(&folder);
    }
    fs::remove_dir(parent)
}

fn remove_folder(folder: &Path) -> io::Result<()> {
    numbered(folder, ".sst")?.iter().try_for_each(fs::remove_file)?;
    fs::remove_dir(folder)
}

/// The entries whose names are a number and a suffix, without symbolic links.
fn numbered(folder: &Path, suffix: &str) -> io::Result<Vec<PathBuf>> {
    let number =
        |path: &Path| path.file_name()?.to_str()?.strip_suffix(suffix)?.parse::<u64>().ok();
    let paths = fs::read_dir(folder)?.flatten().map(|entry| entry.path());
    Ok(paths.filter(|path| number(path).is_some() && !path.is_symlink()).collect())
}
