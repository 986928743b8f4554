//! Gives RocksDB the batches that it had not flushed when the store ended.

use super::numbers::StoredNumbers;
use super::{FOLDER, failure, insert, record, segment};
use crate::rocks::{column, sync_mark};
use crate::{Keyspace, StorageError, StorageResult};
use rocksdb::DB;
use std::cell::RefCell;
use std::path::Path;

/// Writes the batches that are not among the `flushed`, and answers the number of the last one.
pub(super) fn run(
    directory: &Path,
    db: &DB,
    flushed: &StoredNumbers,
    synced: u64,
) -> StorageResult<u64> {
    let cause = RefCell::new(String::new());
    let entry = |key: &[u8]| {
        let read = db.get_pinned_cf(column(db, Keyspace::Raft), key);
        read.inspect_err(|error| *cause.borrow_mut() = format!(": {error}")).ok().flatten()
    };

    read(directory, flushed, synced, |number, items| {
        let batch = record::decode(items, entry).ok_or_else(|| {
            let cause = cause.borrow();
            StorageError::Corrupt(format!("batch {number} of the log cannot be read{cause}"))
        })?;
        insert(db, &batch, number, false)
    })
}

/// Visits the records of those batches. Only the newest segment may end with a torn one, and only behind `synced`.
pub(super) fn read(
    directory: &Path,
    flushed: &StoredNumbers,
    synced: u64,
    mut visit: impl FnMut(u64, &[u8]) -> StorageResult<()>,
) -> StorageResult<u64> {
    let folder = directory.join(FOLDER);
    let firsts = segment::list(&folder).map_err(failure)?;
    let (mut last, mut last_path) = (flushed.prefix, folder.clone());
    for (place, first) in firsts.iter().copied().enumerate() {
        let (path, end) = (segment::path(&folder, first), firsts.get(place + 1).copied());
        if end.is_some_and(|end| end <= last + 1) {
            continue;
        }
        if first > last + 1 {
            let (after, before) = (last_path.display(), path.display());
            return Err(StorageError::Corrupt(format!(
                "the log breaks off in {after}: it lacks batch {}, before {before}",
                last + 1
            )));
        }

        let bytes = std::fs::read(&path).map_err(failure)?;
        let mut rest = &bytes[..];
        for number in first..end.unwrap_or(u64::MAX) {
            let Some(items) = record::take(&mut rest, number) else { break };
            if number > last && !flushed.later.contains(&number) {
                visit(number, items)?;
            }
            last = last.max(number);
        }
        last_path = path;
    }
    sync_mark::check(directory, &last_path, "batch", last, synced).map(|()| last)
}
