//! A data directory of format 1, opened without writing to it.
//!
//! ```text
//! DIR/FORMAT   "sharddb data directory\nformat 1\n"
//! DIR/store/   RocksDB
//! ```

use crate::{Error, Keyspace, Pairs, Result, Store};
use rocksdb::{DB, DBRecoveryMode, IteratorMode, Options, ReadOptions};
use rustix::fs::{FlockOperation, fcntl_lock};
use rustix::io::Errno;
use std::fs::{self, File};
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

/// The column families, in the order of [`Keyspace`].
const COLUMN_FAMILIES: [&str; 4] = ["data", "locks", "raft", "local"];
/// Table files that one store keeps open. All directories of a cluster are open at once.
const OPEN_FILES_MAX: i32 = 32;

/// An open directory. No node can start on it meanwhile.
pub struct Directory {
    path: PathBuf,
    db: DB,
    _lock: Option<File>,
}

impl Directory {
    /// Opens a directory of format 1 on which no node runs.
    pub fn open(path: &Path) -> Result<Directory> {
        check_marker(path)?;
        let lock = lock(path)?;
        check_log_exists(path)?;

        // Format 1 itself dropped all writes behind a bad record, without a word.
        let mut options = Options::default();
        options.set_wal_recovery_mode(DBRecoveryMode::TolerateCorruptedTailRecords);
        options.set_max_open_files(OPEN_FILES_MAX);
        let db = DB::open_cf_for_read_only(&options, path.join("store"), COLUMN_FAMILIES, false);
        let db = db.map_err(|error| damaged(path, &error))?;
        Ok(Directory { path: path.to_owned(), db, _lock: lock })
    }
}

impl Store for Directory {
    fn name(&self) -> String {
        self.path.display().to_string()
    }

    fn scan(&self, keyspace: Keyspace, lower: &[u8], upper: &[u8]) -> Pairs<'_> {
        let name = COLUMN_FAMILIES[keyspace as usize - 1];
        let family = self.db.cf_handle(name).expect("all column families are open");

        // The filters of the files are for prefixes that this reader does not compute.
        let mut options = ReadOptions::default();
        options.set_total_order_seek(true);
        options.set_iterate_lower_bound(lower);
        options.set_iterate_upper_bound(upper);
        let pairs = self.db.iterator_cf_opt(family, options, IteratorMode::Start);
        Box::new(pairs.map(|pair| match pair {
            Ok((key, value)) => Ok((key.into(), value.into())),
            Err(error) => Err(damaged(&self.path, &error)),
        }))
    }
}

fn check_marker(path: &Path) -> Result<()> {
    let shown = path.display();
    let marker = match fs::read(path.join("FORMAT")) {
        Ok(marker) => marker,
        Err(error) if error.kind() == ErrorKind::NotFound && path.is_dir() => Vec::new(),
        Err(error) => return Err(unreadable(path, &error)),
    };

    let marker = String::from_utf8_lossy(&marker);
    let rest = marker.strip_prefix("sharddb data directory\nformat ");
    match rest.and_then(|rest| rest.lines().next()?.parse::<u32>().ok()) {
        Some(1) => Ok(()),
        Some(format) => Err(Error::Unusable(format!(
            "{shown} has format {format}; only format 1 is migrated, later ones open in place"
        ))),
        None => Err(Error::Unusable(format!("{shown} is not a data directory of sharddb"))),
    }
}

/// Shares the lock that RocksDB takes for itself alone. A copy of a directory may lack the file.
fn lock(path: &Path) -> Result<Option<File>> {
    let file = match File::open(path.join("store/LOCK")) {
        Ok(file) => file,
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(unreadable(path, &error)),
    };
    match fcntl_lock(&file, FlockOperation::NonBlockingLockShared) {
        Ok(()) => Ok(Some(file)),
        Err(Errno::AGAIN | Errno::ACCESS) => {
            Err(Error::Unusable(format!("a node runs on {}: stop it first", path.display())))
        }
        Err(error) => Err(unreadable(path, &error.into())),
    }
}

/// A store always has a write-ahead log, but RocksDB would open without it, and its writes.
fn check_log_exists(path: &Path) -> Result<()> {
    for entry in fs::read_dir(path.join("store")).map_err(|error| unreadable(path, &error))? {
        let file = entry.map_err(|error| unreadable(path, &error))?.path();
        if file.extension().is_some_and(|extension| extension == "log") {
            return Ok(());
        }
    }
    Err(Error::Damaged(format!("{}: the write-ahead log is missing", path.display())))
}

fn unreadable(path: &Path, error: &std::io::Error) -> Error {
    Error::Unusable(format!("cannot read {}: {error}", path.display()))
}

fn damaged(path: &Path, error: &rocksdb::Error) -> Error {
    match error.kind() {
        rocksdb::ErrorKind::Corruption => Error::Damaged(format!("{}: {error}", path.display())),
        _ => Error::Unusable(format!("cannot read {}: {error}", path.display())),
    }
}
