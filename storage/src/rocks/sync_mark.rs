//! A file beside the store that records how far the log is synced.
//!
//! A crash may damage the log anywhere after the last sync. So recovery treats the first damaged
//! entry as the end of the log. But damage *before* the last sync looks the same, and then
//! acknowledged writes would be lost without notice. The mark distinguishes the two cases:
//!
//! ```text
//!   log   1 2 3 4 5 ✗            recovered up to 5
//!   mark  synced up to 4         entry 6 was never acknowledged: open
//!   mark  synced up to 8         acknowledged writes are missing: refuse to open
//! ```
//!
//! The mark is written after a successful sync, and is not synced itself. So its number is never
//! too high, but after a loss of power it may be some seconds old.

use crate::{StorageError, StorageResult};
use parking_lot::Mutex;
use rocksdb::DB;
use std::fs::{self, File};
use std::io;
use std::os::unix::fs::FileExt;
use std::path::Path;

const NAME: &str = "SYNCED";
/// Length of a number in the mark: the number (u64 LE), then the same with all bits inverted.
const LEN: usize = 16;
/// The key of the count of synced batches, in RocksDB's default column family.
const BATCHES_KEY: &[u8] = b"synced batches";

/// The contents of the mark. A number that is missing or was not written whole is 0.
/// The first two are about RocksDB's log, and are 0 once that has been migrated.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Synced {
    /// The sequence number of the last synced change.
    pub(super) change: u64,
    /// The count of synced batches, which each of them also writes into the store. The store's own
    /// sequence number cannot show that the log's end is lost: every flush and compaction saves it
    /// in the manifest.
    pub(super) batches: u64,
    /// The number of the last synced batch in the store's own log.
    pub(super) logged: u64,
}

impl Synced {
    /// Reads the mark of a data directory.
    pub(super) fn read(directory: &Path) -> StorageResult<Synced> {
        let bytes = match fs::read(directory.join(NAME)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
            read => read.map_err(|error| unusable(directory, &error))?,
        };
        let number = |at: usize| bytes.get(at..at + LEN).and_then(decode).unwrap_or(0);
        Ok(Synced { change: number(0), batches: number(LEN), logged: number(2 * LEN) })
    }

    /// Fails if changes behind `recovered` had been synced: then acknowledged writes are lost.
    pub(super) fn check_change(&self, directory: &Path, recovered: u64) -> StorageResult<()> {
        check(directory, &directory.join("store"), "change", recovered, self.change)
    }

    /// Fails if a recovered store lacks acknowledged writes.
    pub(super) fn check_store(&self, directory: &Path, db: &DB) -> StorageResult<()> {
        self.check_change(directory, db.latest_sequence_number())?;
        check(
            directory,
            &directory.join("store"),
            "synced batch",
            stored_batches(db)?,
            self.batches,
        )
    }
}

/// The opened mark.
pub(super) struct SyncMark {
    file: File,
    last: Mutex<u64>,
}

impl SyncMark {
    /// Opens the mark of a recovered store, whose table files have all that RocksDB's log had.
    pub(super) fn open(directory: &Path, logged: u64) -> StorageResult<SyncMark> {
        let mut options = File::options();
        options.write(true).create(true).truncate(false);

        // From here on there is room for it, however full the disk gets.
        let file = options.open(directory.join(NAME));
        let file = file.and_then(|file| write(&file, logged).map(|()| file));
        let file = file.map_err(|error| unusable(directory, &error))?;
        Ok(SyncMark { file, last: Mutex::new(logged) })
    }

    /// Records a successful sync of the batches up to this number.
    pub(super) fn advance(&self, number: u64) {
        let mut last = self.last.lock();
        if number > *last {
            *last = number;
            // An older mark is true as well.
            let _ = write(&self.file, number);
        }
    }
}

fn write(file: &File, logged: u64) -> io::Result<()> {
    file.write_all_at([0, 0, logged].map(encode).as_flattened(), 0)
}

fn stored_batches(db: &DB) -> StorageResult<u64> {
    let value = db.get_pinned(BATCHES_KEY)?;
    Ok(value.and_then(|value| value.first_chunk().copied()).map_or(0, u64::from_le_bytes))
}

/// `log` is the file in which the log ends, or its folder.
pub(super) fn check(
    directory: &Path,
    log: &Path,
    unit: &str,
    recovered: u64,
    synced: u64,
) -> StorageResult<()> {
    if recovered >= synced {
        return Ok(());
    }
    Err(StorageError::Corrupt(format!(
        "the log breaks off in {} after {unit} {recovered}, but {synced} had been acknowledged. To go on \
         without the writes behind the damage, remove {}",
        log.display(),
        directory.join(NAME).display()
    )))
}

fn unusable(directory: &Path, error: &io::Error) -> StorageError {
    match error.kind() {
        io::ErrorKind::StorageFull => StorageError::DiskFull,
        _ => StorageError::Io(format!("cannot use {}: {error}", directory.join(NAME).display())),
    }
}

fn encode(synced: u64) -> [u8; LEN] {
    let mut bytes = [0; LEN];
    bytes[..8].copy_from_slice(&synced.to_le_bytes());

    // The inverted copy shows whether the mark was written completely.
    bytes[8..].copy_from_slice(&(!synced).to_le_bytes());
    bytes
}

/// Returns `None` if the mark was not written completely.
fn decode(bytes: &[u8]) -> Option<u64> {
    let (number, rest) = bytes.split_first_chunk::<8>()?;
    let synced = u64::from_le_bytes(*number);
    (encode(synced)[8..] == *rest).then_some(synced)
}
