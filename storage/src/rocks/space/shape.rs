//! Sizes of files, levels and compactions, in proportion to the disk, and the form of the files' indexes and filters.
//!
//! A compaction writes its output before it frees its input. So the largest one has to be a small part of the disk.

use crate::rocks::column;
use crate::rocks::setup::{self, Metadata};
use crate::{EngineOptions, Keyspace};
use rocksdb::DB;
use rocksdb::properties::ESTIMATE_NUM_KEYS;
use std::path::Path;

/// The largest compaction below the first level is this part of the disk.
pub(super) const COMPACTION_SHARE: u64 = 20;

/// RocksDB's defaults.
const FILE_BYTES_MAX: u64 = 64 << 20;
pub(super) const COMPACTION_BYTES_MAX: u64 = 25 * FILE_BYTES_MAX;

/// Sizes shrink no further below the first capacity, and grow no further above the second.
const CAPACITY_MIN: u64 = 512 << 20;
const CAPACITY_MAX: u64 = COMPACTION_SHARE * COMPACTION_BYTES_MAX;

/// Indexes and filters are whole while they take no more than this part of the block cache.
const WHOLE_METADATA_SHARE: u64 = 4;

/// A whole filter has to fit into a shard of the block cache, also if its file has very short entries.
const WHOLE_FILE_BYTES_MAX: u64 = 16 << 20;

/// The sizes for one capacity: the bytes that the store has, and those that are free.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::rocks) struct Shape {
    capacity: u64,
    /// Of [`Keyspace::Data`].
    pub(in crate::rocks) metadata: Metadata,
}

impl Shape {
    /// Close to no other, so the first fit sets all sizes.
    pub(in crate::rocks) const OPENING: Shape =
        Shape { capacity: u64::MAX, metadata: Metadata::Partitioned };

    pub(in crate::rocks) fn of_store(db: &DB, path: &Path, options: &EngineOptions) -> Shape {
        let capacity = super::free_bytes_and_files(path)
            .map_or(u64::MAX, |(bytes, _)| bytes)
            .saturating_add(super::file_bytes(db));
        let fits = metadata_bytes(db) <= options.cache_bytes as u64 / WHOLE_METADATA_SHARE;
        let metadata = if fits { Metadata::Whole } else { Metadata::Partitioned };
        Shape { capacity: capacity.clamp(CAPACITY_MIN, CAPACITY_MAX), metadata }
    }

    /// The capacity varies a little all the time.
    pub(super) fn is_close_to(self, other: Shape) -> bool {
        self.capacity.abs_diff(other.capacity) <= self.capacity / 4
            && self.metadata == other.metadata
    }

    /// The limit of one write buffer, and of one segment of the log.
    pub(in crate::rocks) fn buffer_bytes(self) -> u64 {
        self.capacity / 128
    }

    /// The size at which a compaction begins another file.
    pub(super) fn file_bytes(self) -> u64 {
        (self.capacity / 256).min(match self.metadata {
            Metadata::Whole => WHOLE_FILE_BYTES_MAX,
            Metadata::Partitioned => FILE_BYTES_MAX,
        })
    }

    /// False if RocksDB could not record the options.
    pub(super) fn apply(self, db: &DB, options: &EngineOptions) -> bool {
        let mut is_recorded = true;
        for keyspace in Keyspace::ALL {
            let sizes = [
                (
                    "write_buffer_size",
                    self.buffer_bytes().min(setup::buffer_bytes(keyspace, options) as u64),
                ),
                (
                    "max_bytes_for_level_base",
                    (self.capacity / 32).min(setup::base_level_bytes(options)),
                ),
                ("target_file_size_base", self.file_bytes()),
                ("max_compaction_bytes", self.capacity / COMPACTION_SHARE),
            ];

            let texts = sizes.map(|(name, bytes)| (name, bytes.to_string()));
            let pairs = texts.each_ref().map(|(name, text)| (*name, text.as_str()));
            is_recorded &= db.set_options_cf(column(db, keyspace), &pairs).is_ok();
        }

        let table = [("block_based_table_factory", self.metadata.option())];
        is_recorded && db.set_options_cf(column(db, Keyspace::Data), &table).is_ok()
    }
}

/// An upper estimate for all indexes and filters of [`Keyspace::Data`].
fn metadata_bytes(db: &DB) -> u64 {
    let keys = db.property_int_value_cf(column(db, Keyspace::Data), ESTIMATE_NUM_KEYS);
    let keys = keys.ok().flatten().unwrap_or(u64::MAX);
    keys.saturating_mul(2).saturating_add(super::keyspace_bytes(db, Keyspace::Data) / 50)
}

/// The input of the next compaction of the first level. Its files overlap, so no option limits it.
pub(super) fn first_compaction_bytes(db: &DB, keyspace: Keyspace) -> Option<u64> {
    let column = column(db, keyspace);
    let base = db.property_int_value_cf(column, "rocksdb.base-level").ok()??;
    let table = db.property_value_cf(column, "rocksdb.levelstats").ok()??;

    // After a heading, each line has a level, its number of files, and their MiB.
    let input = table.lines().filter_map(|line| {
        let mut numbers = line.split_whitespace().map(|word| word.parse::<u64>().ok());
        numbers.next()?.filter(|level| [0, base].contains(level))?;
        numbers.nth(1)?
    });
    Some(input.sum::<u64>() << 20)
}
