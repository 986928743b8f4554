//! Translates the errors of RocksDB into [`StorageError`]. RocksDB reports text, which begins with
//! the kind of the error.

use crate::StorageError;
use rocksdb::{Error, ErrorKind};
use std::path::Path;

pub(super) const NO_SPACE: &str = "No space left on device";

/// The error of a read.
pub(crate) fn read_error(error: impl Into<String>) -> StorageError {
    let mut text: String = error.into();
    if text.starts_with("Result incomplete: Too many internal keys") {
        return StorageError::TooFar;
    }
    if !is_damage(&text) {
        return StorageError::Io(text);
    }

    // RocksDB does not say which blob file it means.
    if text.to_lowercase().contains("blob ") && !text.contains(".blob") {
        text.push_str(" (in one of the files store/*.blob)");
    }
    StorageError::Corrupt(text)
}

/// True if a file has wrong contents, has a sector that cannot be read, or is gone.
pub(super) fn is_damage(text: &str) -> bool {
    text.starts_with("Corruption")
        || (text.contains("While pread") && text.contains("Input/output error"))
        || (text.contains("for random read") && text.contains("No such file or directory"))
}

/// The error of a write. If an append to the log fails for another reason than a full disk, the
/// contents of the log are unknown, as after a failed sync.
pub(crate) fn write_error(error: Error) -> StorageError {
    let kind = error.kind();
    let text = error.into_string();
    match kind {
        _ if text.contains(NO_SPACE) => StorageError::DiskFull,
        ErrorKind::Corruption => StorageError::Corrupt(text),
        ErrorKind::IOError => StorageError::SyncFailed(text),
        _ => StorageError::Io(text),
    }
}

/// The error of opening the store in a directory.
pub(crate) fn open_error(path: &Path, text: String) -> StorageError {
    let is_locked = text.contains("While lock file") || text.contains("lock hold by");
    if is_locked {
        StorageError::Locked(path.display().to_string())
    } else if text.contains(NO_SPACE) {
        StorageError::DiskFull
    } else if text.starts_with("Corruption") {
        StorageError::Corrupt(text)
    } else {
        StorageError::Io(format!("cannot open data directory {}: {text}", path.display()))
    }
}
