//! How RocksDB is set up: point reads first.

use super::file_times::tag_files;
use super::listener::Listener;
use crate::{EngineOptions, Keyspace};
use base::layout::INDEX_PREFIX_LEN;
use rocksdb::{
    BlockBasedIndexType, BlockBasedOptions, Cache, ColumnFamilyDescriptor, DB, DBCompressionType,
    DBRecoveryMode, LogLevel, Options, SliceTransform,
};
use std::path::Path;
use std::sync::Arc;
use std::sync::OnceLock;

/// Bytes of the timestamp behind every key of [`Keyspace::Data`].
const TIMESTAMP_LEN: usize = 8;
const BLOOM_BITS_PER_KEY: f64 = 10.0;

/// Numbers of files in the first level at which RocksDB slows down writes, and stops them. It does that to
/// all ranges, so one large snapshot would delay the others while compaction falls behind. More files make
/// reads a little slower.
const FIRST_LEVEL_FILES: (i32, i32) = (48, 96);

/// From so many on, snapshots and loads add no files.
pub(crate) const FIRST_LEVEL_FILES_MANY: u64 = 20;

/// Number of files in the first level at which those with short-lived entries are merged. Later is better: most
/// entries are deleted by then, and are written no second time.
const SHORT_LIVED_FILES: i32 = 12;

/// Raft entries of this size and more lie in files of their own.
const LARGE_VALUE_BYTES: u64 = 64 << 10;

/// Most write buffers of a keyspace: the one in use, and full ones that wait for their flush. With one
/// less, RocksDB slows down the writes of all ranges.
const BUFFERS_MAX: i32 = 4;

/// After a flush has found the disk full, RocksDB refuses all writes until as much is free as the largest buffer had at
/// the opening. That includes the writes that would free space. So buffers get their sizes after the opening.
const OPENING_BUFFER_BYTES: usize = 8 << 20;

/// So many full buffers mean that flushes fall behind. Large work pauses then, and leaves the rest to
/// other writes.
pub(crate) const FULL_BUFFERS_MANY: u64 = 2;

/// Each of the 64 shards of RocksDB's cache of open files rounds its share up. Below this number that
/// would be far more than was allowed.
const FEW_OPEN_FILES: i32 = 256;

/// RocksDB keeps so many of its open files for others than table files.
const OTHER_FILES: i32 = 10;

/// The form of the index and the filter of new table files.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Metadata {
    /// One block each, which saves a seek two searches. A miss in the block cache reads all of it.
    Whole,
    Partitioned,
}

impl Metadata {
    /// As a value of `block_based_table_factory`.
    pub(super) fn option(self) -> &'static str {
        match self {
            Metadata::Whole => "{index_type=kBinarySearch;partition_filters=false}",
            Metadata::Partitioned => "{index_type=kTwoLevelIndexSearch;partition_filters=true}",
        }
    }
}

/// What an opening makes of a table file that it cannot read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum BadTable {
    Refuse,
    /// RocksDB then ignores other errors too, so such a store must not serve.
    Ignore,
}

/// Opens all keyspaces, and creates them when absent.
pub(super) fn open(
    path: &Path,
    options: &EngineOptions,
    bad_table: BadTable,
    listener: &Arc<Listener>,
    cache: &Cache,
) -> Result<DB, rocksdb::Error> {
    let mut process = process_options(options, bad_table);
    listener.register(&mut process);
    DB::open_cf_descriptors(&process, path, columns(options, cache, listener))
}

/// Leaves the files as they are.
pub(crate) fn open_read_only(
    path: &Path,
    options: &EngineOptions,
    bad_table: BadTable,
) -> Result<DB, rocksdb::Error> {
    let process = process_options(options, bad_table);
    DB::open_cf_descriptors_read_only(
        &process,
        path,
        columns(options, &Cache::new_lru_cache(0), &Listener::default()),
        false,
    )
}

fn columns(
    options: &EngineOptions,
    cache: &Cache,
    listener: &Listener,
) -> Vec<ColumnFamilyDescriptor> {
    let of = |keyspace: Keyspace| {
        let mut column = keyspace_options(keyspace, options, cache, Metadata::Partitioned);
        column.set_write_buffer_size(buffer_bytes(keyspace, options).min(OPENING_BUFFER_BYTES));
        column.set_disable_auto_compactions(listener.is_paused(keyspace.name()));
        if keyspace == Keyspace::Data {
            compress_last_level(&mut column);
        }
        column
    };
    let keyspaces =
        Keyspace::ALL.map(|keyspace| ColumnFamilyDescriptor::new(keyspace.name(), of(keyspace)));

    // It only counts batches, but gets a file with each flush, and must not slow down writes for that.
    let counts = of(Keyspace::Local);
    let counts = ColumnFamilyDescriptor::new(rocksdb::DEFAULT_COLUMN_FAMILY_NAME, counts);
    keyspaces.into_iter().chain([counts]).collect()
}

fn process_options(options: &EngineOptions, bad_table: BadTable) -> Options {
    let mut db = Options::default();
    tag_files(&mut db);
    db.create_if_missing(true);
    db.create_missing_column_families(true);
    db.set_paranoid_checks(bad_table == BadTable::Refuse);

    db.set_max_background_jobs(options.background_jobs as i32);
    db.set_max_subcompactions((options.background_jobs / 4).max(1));
    // On a small machine a writer that spins takes the core from the one that it waits for.
    db.set_enable_write_thread_adaptive_yield(options.background_jobs > 2);
    let reserved = if options.open_files_max < 0 { 0 } else { OTHER_FILES };
    db.set_max_open_files(options.open_files_max.saturating_add(reserved));
    if (0..FEW_OPEN_FILES).contains(&options.open_files_max) {
        db.set_table_cache_num_shard_bits(0);
    }
    db.set_db_write_buffer_size(options.write_buffer_bytes);

    // The table files of all keyspaces have to hold the same batches.
    db.set_atomic_flush(true);

    // Only a migration finds batches in RocksDB's log, and it has checked where they end.
    db.set_wal_recovery_mode(DBRecoveryMode::PointInTime);

    // Nothing in the remaining files would show that the oldest log file is gone.
    db.set_track_and_verify_wals_in_manifest(true);

    // Large files go to the disk bit by bit, so that no sync at their end takes long.
    db.set_bytes_per_sync(1 << 20);

    // The last reader of old files would delete them itself. For an outgoing snapshot that is the
    // Raft loop, and the files may hold gigabytes.
    db.set_avoid_unnecessary_blocking_io(true);

    // Little is logged: the process reports its own metrics.
    db.set_stats_dump_period_sec(0);
    db.set_stats_persist_period_sec(0);
    db.set_log_level(LogLevel::Warn);
    db.set_keep_log_file_num(2);
    db.set_max_log_file_size(4 << 20);
    db
}

/// For files of [`Keyspace::Data`] that are written outside of the store.
pub(super) fn data_file_options(metadata: Metadata) -> &'static Options {
    static OPTIONS: [OnceLock<Options>; 2] = [const { OnceLock::new() }; 2];
    OPTIONS[metadata as usize].get_or_init(|| {
        let unused = Cache::new_lru_cache(0);
        keyspace_options(Keyspace::Data, &EngineOptions::default(), &unused, metadata)
    })
}

/// The same for a snapshot. It may be many times as large as the store that takes it, and its files go to the last level.
pub(super) fn snapshot_file_options() -> &'static Options {
    static OPTIONS: OnceLock<Options> = OnceLock::new();
    OPTIONS.get_or_init(|| {
        let mut options = data_file_options(Metadata::Partitioned).clone();
        compress_last_level(&mut options);
        options
    })
}

/// Nine tenths of the data lie there, and are rarely written again. Higher levels of zstd gain little for their time.
fn compress_last_level(column: &mut Options) {
    column.set_bottommost_compression_type(DBCompressionType::Zstd);

    // Level 1. The other numbers are the defaults.
    column.set_bottommost_compression_options(-14, 1, 0, 0, true);
}

fn keyspace_options(
    keyspace: Keyspace,
    options: &EngineOptions,
    cache: &Cache,
    metadata: Metadata,
) -> Options {
    let mut column = with_insertion_hints(keyspace);
    tag_files(&mut column);
    let mut table = BlockBasedOptions::default();
    table.set_block_cache(cache);
    table.set_block_size(8 << 10);
    table.set_format_version(6);
    table.set_bloom_filter(BLOOM_BITS_PER_KEY, false);
    cache_metadata(&mut table, metadata);

    tune(keyspace, &mut column, &mut table);

    column.set_max_bytes_for_level_base(base_level_bytes(options));
    column.set_max_write_buffer_number(BUFFERS_MAX);
    column.set_level_zero_slowdown_writes_trigger(FIRST_LEVEL_FILES.0);
    column.set_level_zero_stop_writes_trigger(FIRST_LEVEL_FILES.1);
    column.set_block_based_table_factory(&table);
    column
}

/// The write buffer remembers where each index had its last insertion, and searches from there. Commands are sorted, so
/// a large one passes the buffer once. By default every key but a direct successor is searched from the top.
fn with_insertion_hints(keyspace: Keyspace) -> Options {
    let prefix = match keyspace {
        Keyspace::Data => INDEX_PREFIX_LEN,
        Keyspace::Locks => 1 + INDEX_PREFIX_LEN,
        Keyspace::Raft | Keyspace::Local => return Options::default(),
    };
    let option = format!("memtable_insert_with_hint_prefix_extractor=rocksdb.FixedPrefix.{prefix}");
    Options::default().get_options_from_string(option).expect("RocksDB knows the option")
}

/// Indexes and filters take about a hundredth of the data, so they are read through the block cache.
fn cache_metadata(table: &mut BlockBasedOptions, metadata: Metadata) {
    if metadata == Metadata::Partitioned {
        table.set_index_type(BlockBasedIndexType::TwoLevelIndexSearch);
        table.set_partition_filters(true);
    }
    table.set_cache_index_and_filter_blocks(true);
    table.set_cache_index_and_filter_blocks_with_high_priority(true);
    table.set_pin_top_level_index_and_filter(true);

    // Every read asks the files of the first level.
    table.set_pin_l0_filter_and_index_blocks_in_cache(true);
}

/// The size of one write buffer. The first that is full has all of them flushed.
pub(super) fn buffer_bytes(keyspace: Keyspace, options: &EngineOptions) -> usize {
    let share = match keyspace {
        Keyspace::Data | Keyspace::Raft => 3,
        Keyspace::Locks => 4,
        // The journal of the intent buffer takes about half as much as the Raft entries.
        Keyspace::Local => 6,
    };
    (options.write_buffer_bytes / share).max(1 << 20)
}

/// The level below the first holds what a few flushes bring, or each of them would rewrite it.
pub(super) fn base_level_bytes(options: &EngineOptions) -> u64 {
    (options.write_buffer_bytes as u64).max(256 << 20)
}

/// Sets what differs between the keyspaces.
fn tune(keyspace: Keyspace, column: &mut Options, table: &mut BlockBasedOptions) {
    match keyspace {
        Keyspace::Data => {
            // A read knows the key, but not the timestamps of its versions. So filters leave them
            // out.
            column.set_prefix_extractor(SliceTransform::create(
                "sharddb.without_timestamp",
                without_timestamp,
                Some(has_timestamp),
            ));
            column.set_memtable_prefix_bloom_ratio(0.1);
            column.set_compression_type(DBCompressionType::Lz4);
            table.set_whole_key_filtering(false);
        }
        Keyspace::Raft => {
            // Entries are deleted soon, so compression would not be worth its time.
            column.set_compression_type(DBCompressionType::None);
            column.set_level_zero_file_num_compaction_trigger(SHORT_LIVED_FILES);

            // Compactions write the keys of large entries again, but not the values. That leaves more of the disk's
            // time to the syncs that commits wait for.
            column.set_enable_blob_files(true);
            column.set_min_blob_size(LARGE_VALUE_BYTES);

            // The entries of an idle range stay, and would keep the whole files in which they lie.
            column.set_enable_blob_gc(true);
        }
        Keyspace::Locks => {
            // A load leaves an intent for each row, which is deleted some seconds later. Uncompressed, they would
            // take several times the space of their versions, and their range would split too early.
            column.set_compression_type(DBCompressionType::Lz4);
            column.set_level_zero_file_num_compaction_trigger(SHORT_LIVED_FILES);
            column.set_memtable_prefix_bloom_ratio(0.1);
            column.set_memtable_whole_key_filtering(true);
        }
        Keyspace::Local => {
            column.set_compression_type(DBCompressionType::None);
            column.set_memtable_prefix_bloom_ratio(0.1);
            column.set_memtable_whole_key_filtering(true);
        }
    }
}

/// The key without its timestamp: what filters are asked about.
pub(super) fn without_timestamp(key: &[u8]) -> &[u8] {
    &key[..key.len().saturating_sub(TIMESTAMP_LEN)]
}

fn has_timestamp(key: &[u8]) -> bool {
    key.len() >= TIMESTAMP_LEN
}
