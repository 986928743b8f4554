//! Gives RocksDB the batches that it had not flushed when the store ended.

use super::numbers::StoredNumbers;
use super::{failure, insert, record, segment};
use crate::rocks::column;
use crate::{Keyspace, StorageError, StorageResult};
use rocksdb::DB;
use std::collections::VecDeque;
use std::path::Path;

/// Writes the batches that are not among the `flushed`, and answers the number of the last one. Only the newest segment
/// may end with a torn record.
pub(super) fn run(
    folder: &Path,
    firsts: &VecDeque<u64>,
    db: &DB,
    flushed: &StoredNumbers,
) -> StorageResult<u64> {
    let mut last = flushed.prefix;
    let entry = |key: &[u8]| db.get_pinned_cf(column(db, Keyspace::Raft), key).ok().flatten();
    for (place, first) in firsts.iter().copied().enumerate() {
        let (path, end) = (segment::path(folder, first), firsts.get(place + 1).copied());
        if end.is_some_and(|end| end <= last + 1) {
            continue;
        }
        if first > last + 1 {
            let before = path.display();
            return Err(StorageError::Corrupt(format!(
                "the log lacks batch {}, before {before}",
                last + 1
            )));
        }

        let bytes = std::fs::read(&path).map_err(failure)?;
        let mut rest = &bytes[..];
        for number in first..end.unwrap_or(u64::MAX) {
            let Some(items) = record::take(&mut rest, number) else { break };
            if number > last && !flushed.later.contains(&number) {
                let unreadable =
                    || StorageError::Corrupt(format!("batch {number} of the log cannot be read"));
                insert(db, &record::decode(items, entry).ok_or_else(unreadable)?, number, false)?;
            }
            last = last.max(number);
        }
    }
    Ok(last)
}
