//! Keys at about equal distances in the stored versions, dead ones included. A read that ends at the next one takes bounded
//! time, whereas a single step of RocksDB's iterator may pass gigabytes of deleted entries.

use super::setup::without_timestamp;
use base::{Key, Span};
use rocksdb::LiveFile;

/// The least distance. The greatest is a file more.
const DISTANCE_BYTES: u64 = 16 << 20;

/// They may be out of date: any bound between two keys is correct.
#[derive(Default)]
pub(super) struct Guideposts {
    keys: Vec<Key>,
    stored_bytes: u64,
}

impl Guideposts {
    pub(super) fn of_files(mut files: Vec<LiveFile>) -> Guideposts {
        files.sort_by(|a, b| a.start_key.cmp(&b.start_key));
        let (mut keys, mut stored_bytes, mut next) = (Vec::new(), 0, DISTANCE_BYTES);
        for file in files {
            if let Some(start) = file.start_key.filter(|_| stored_bytes >= next) {
                keys.push(Key::copy_from(without_timestamp(&start)));
                next = stored_bytes + DISTANCE_BYTES;
            }
            stored_bytes += file.size as u64;
        }

        // A file may begin with the bound of a deleted span, which has no timestamp. Its prefix is a bound too.
        keys.sort_unstable();
        keys.dedup();
        Guideposts { keys, stored_bytes }
    }

    pub(super) fn are_outdated(&self, stored_bytes: u64) -> bool {
        self.stored_bytes.abs_diff(stored_bytes) >= DISTANCE_BYTES
    }

    /// Those inside a span. One with a single guidepost may be tiny, so it has none.
    pub(super) fn within(&self, span: &Span) -> &[Key] {
        let behind = &self.keys[self.keys.partition_point(|key| *key <= span.start)..];
        match behind.get(1) {
            Some(second) if *second < span.end => {
                &behind[..behind.partition_point(|key| *key < span.end)]
            }
            _ => &[],
        }
    }
}
