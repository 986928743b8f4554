//! Notes what batches delete. Every removal passes here: garbage collection, dropped tables, moved replicas, cut logs.

use super::garbage::Extent;
use crate::{BatchOp, Keyspace, WriteBatch};
use base::layout::INDEX_PREFIX_LEN;
use parking_lot::Mutex;
use rocksdb::LiveFile;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU8, AtomicU64, Ordering::Relaxed};

/// For files whose numbers RocksDB has not loaded.
const USUAL_ENTRY_BYTES: u64 = 128;

/// The deletions since they were last taken.
#[derive(Default)]
pub(in crate::rocks) struct Deletions {
    /// Deleted spans of versions.
    pub(super) spans: Mutex<Vec<Extent>>,
    /// Single versions, by the prefix of their index.
    pub(super) points: Mutex<BTreeMap<Vec<u8>, Tombstones>>,
    /// A bit for each other keyspace that has had any.
    keyspaces: AtomicU8,
    /// The size of all batches.
    pub(super) written_bytes: AtomicU64,
}

/// Deleted keys from `lower` through `upper`.
pub(super) struct Tombstones {
    pub(super) lower: Vec<u8>,
    pub(super) upper: Vec<u8>,
    pub(super) count: u64,
}

impl Deletions {
    /// Called after the batch is written, so that a compaction finds its tombstones.
    pub(in crate::rocks) fn note(
        &self,
        batch: &WriteBatch,
        stored_bytes: impl Fn(&[u8], &[u8]) -> u64,
    ) {
        let mut keyspaces = 0;
        for (keyspace, op) in batch.iter() {
            match (keyspace, op) {
                (_, BatchOp::Put(..)) => {}
                (Keyspace::Data, BatchOp::Delete(key)) => self.note_point(key),
                (Keyspace::Data, BatchOp::DeleteRange(lower, upper)) if lower < upper => {
                    let dead_bytes = stored_bytes(lower, upper);
                    self.spans.lock().push(Extent {
                        lower: lower.to_vec(),
                        upper: upper.to_vec(),
                        dead_bytes,
                    });
                }
                _ => keyspaces |= bit(keyspace),
            }
        }

        self.written_bytes.fetch_add(batch.bytes() as u64, Relaxed);
        if keyspaces & !self.keyspaces.load(Relaxed) != 0 {
            self.keyspaces.fetch_or(keyspaces, Relaxed);
        }
    }

    fn note_point(&self, key: &[u8]) {
        let (mut points, index) = (self.points.lock(), &key[..key.len().min(INDEX_PREFIX_LEN)]);
        let Some(known) = points.get_mut(index) else {
            points.insert(
                index.to_vec(),
                Tombstones { lower: key.to_vec(), upper: key.to_vec(), count: 1 },
            );
            return;
        };

        known.count += 1;
        if key < known.lower.as_slice() {
            key.clone_into(&mut known.lower);
        } else if key > known.upper.as_slice() {
            key.clone_into(&mut known.upper);
        }
    }

    pub(super) fn mark(&self, keyspace: Keyspace) {
        self.keyspaces.fetch_or(bit(keyspace), Relaxed);
    }

    /// True if the keyspace has had deletions since the last call.
    pub(super) fn take_mark(&self, keyspace: Keyspace) -> bool {
        self.keyspaces.fetch_and(!bit(keyspace), Relaxed) & bit(keyspace) != 0
    }
}

fn bit(keyspace: Keyspace) -> u8 {
    1 << keyspace as u8
}

impl Tombstones {
    /// Each is taken to hide an entry of the mean size in the deepest files around it.
    pub(super) fn weigh(self, files: &[LiveFile], stored_bytes: u64) -> Extent {
        let Tombstones { lower, upper, count } = self;
        let overlaps = |file: &&LiveFile| {
            file.start_key.as_ref() <= Some(&upper) && file.end_key.as_ref() >= Some(&lower)
        };
        let has_rows = |file: &&LiveFile| file.num_entries > file.num_deletions;

        // RocksDB loads the numbers of the deepest files last.
        let around =
            || files.iter().filter(|file| has_rows(file) || file.num_entries == 0).filter(overlaps);

        // A file of an upper level spans far more keys, and its many short entries would outweigh a table's rows.
        let rank = |file: &LiveFile| (has_one_index(file), file.level);
        let (best, mut bytes, mut entries) = (around().map(rank).max(), 0, 0);
        for file in around().filter(has_rows).filter(|file| Some(rank(file)) == best) {
            bytes += file.size as u64;
            entries += file.num_entries - file.num_deletions;
        }

        let dead_bytes =
            count.saturating_mul(bytes.checked_div(entries).unwrap_or(USUAL_ENTRY_BYTES));
        Extent { lower, upper, dead_bytes: dead_bytes.min(stored_bytes) }
    }
}

fn has_one_index(file: &LiveFile) -> bool {
    let [first, last] =
        [&file.start_key, &file.end_key].map(|key| key.as_ref()?.get(..INDEX_PREFIX_LEN));
    first == last
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(index: u8, row: u8) -> Vec<u8> {
        [vec![index; INDEX_PREFIX_LEN], vec![row]].concat()
    }

    fn file(level: i32, indexes: [u8; 2], entry_bytes: u64) -> LiveFile {
        LiveFile {
            column_family_name: String::new(),
            name: String::new(),
            size: 64_000_000,
            level,
            start_key: Some(key(indexes[0], 0)),
            end_key: Some(key(indexes[1], 255)),
            num_entries: 64_000_000 / entry_bytes,
            num_deletions: 0,
        }
    }

    #[test]
    fn short_entries_of_other_levels_and_indexes_do_not_hide_dead_rows() {
        let tombstones = Tombstones { lower: key(2, 10), upper: key(2, 20), count: 500 };
        let files =
            [file(0, [1, 3], 20), file(4, [2, 2], 20), file(5, [2, 2], 1_000), file(6, [1, 3], 20)];
        assert_eq!(tombstones.weigh(&files, u64::MAX).dead_bytes, 500_000);
    }

    #[test]
    fn short_entries_do_not_stand_in_for_deeper_files_without_numbers() {
        let tombstones = Tombstones { lower: key(2, 10), upper: key(2, 20), count: 500 };
        let files = [file(4, [2, 2], 20), LiveFile { num_entries: 0, ..file(5, [2, 2], 1_000) }];
        assert_eq!(tombstones.weigh(&files, u64::MAX).dead_bytes, 500 * USUAL_ENTRY_BYTES);
    }
}
