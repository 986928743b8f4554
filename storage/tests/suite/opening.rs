//! What happens when a directory is opened, and when the disk fails.

use base::{ClusterId, NodeId, Span, Version};
use std::fs;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use storage::{
    Durability, Engine, EngineOptions, Identity, Keyspace, MemDisk, Room, StorageError, WriteBatch,
};

fn open(path: &Path) -> Result<Engine, StorageError> {
    Engine::open(path, &EngineOptions::default())
}

fn put(key: &[u8]) -> WriteBatch {
    let mut batch = WriteBatch::new();
    batch.put(Keyspace::Local, key, b"value");
    batch
}

#[test]
fn buffered_entries_count_with_their_own_sizes() {
    let directory = tempfile::tempdir().unwrap();
    let engine = open(directory.path()).unwrap();
    let mut batch = WriteBatch::new();
    for number in 0..1000u64 {
        batch.put(Keyspace::Data, &[b"a", &number.to_be_bytes()[..]].concat(), &[1; 991]);
        batch.put(Keyspace::Data, &[b"b", &number.to_be_bytes()[..]].concat(), &[1]);
    }
    engine.write(batch, Durability::Buffered).unwrap();
    assert_eq!(engine.stored_bytes(Keyspace::Data, b"a", b"b"), 1_000_000);
    assert_eq!(engine.stored_bytes(Keyspace::Data, b"b", b"c"), 10_000);

    engine.compact(Keyspace::Data, b"a", b"c");
    let in_files = engine.bytes_in_files(Keyspace::Data, b"a", b"c");
    assert!(in_files > 0);
    assert_eq!(engine.stored_bytes(Keyspace::Data, b"a", b"c"), in_files);
}

#[test]
fn a_directory_in_use_is_locked() {
    let directory = tempfile::tempdir().unwrap();
    let engine = open(directory.path()).unwrap();
    assert!(matches!(open(directory.path()), Err(StorageError::Locked(_))));
    drop(engine);
    open(directory.path()).unwrap();
}

#[test]
fn an_open_snapshot_keeps_the_store_open() {
    let directory = tempfile::tempdir().unwrap();
    let engine = open(directory.path()).unwrap();
    engine.write(put(b"a"), Durability::Buffered).unwrap();
    let mut iter = engine.snapshot().iter(Keyspace::Local, &[], &[]);
    drop(engine);
    assert!(iter.seek_to_first().unwrap());
    assert_eq!(iter.key(), b"a");
    assert!(matches!(open(directory.path()), Err(StorageError::Locked(_))));
    drop(iter);
    open(directory.path()).unwrap();
}

#[test]
fn large_values_survive_in_blob_files_and_give_their_space_back() {
    let directory = tempfile::tempdir().unwrap();
    let value = vec![7; 1 << 20];
    let blob_bytes = |engine: &Engine| engine.property("rocksdb.live-blob-file-size").unwrap();

    let engine = open(directory.path()).unwrap();
    let mut batch = WriteBatch::new();
    batch.put(Keyspace::Raft, b"large", &value);
    engine.write(batch, Durability::Synced).unwrap();
    engine.compact(Keyspace::Raft, &[], &[]);
    drop(engine);

    let engine = open(directory.path()).unwrap();
    assert!(blob_bytes(&engine) >= 1 << 20);
    assert!(engine.get(Keyspace::Raft, b"large").unwrap().is_some_and(|read| read == value));

    let mut batch = WriteBatch::new();
    batch.delete(Keyspace::Raft, b"large");
    engine.write(batch, Durability::Synced).unwrap();
    engine.compact(Keyspace::Raft, &[], &[]);
    assert_eq!(blob_bytes(&engine), 0);
}

#[test]
fn a_newer_format_is_refused() {
    let directory = tempfile::tempdir().unwrap();
    drop(open(directory.path()).unwrap());
    let marker = directory.path().join("FORMAT");
    let text = fs::read_to_string(&marker).unwrap();
    assert_eq!(text, format!("sharddb data directory\nformat {}\n", Version::FLOOR));
    fs::write(&marker, "sharddb data directory\nformat 999\nwhatever comes then\n").unwrap();
    let supported = Version::LATEST.0.into();
    assert_eq!(
        open(directory.path()).err(),
        Some(StorageError::NewerFormat { found: 999, supported })
    );
}

#[test]
fn the_format_only_rises() {
    let directory = tempfile::tempdir().unwrap();
    let (path, marker) = (directory.path(), directory.path().join("FORMAT"));
    fs::write(&marker, "sharddb data directory\nformat 2\n").unwrap();
    drop(open(path).unwrap());
    assert_eq!(storage::format_of(path), Ok(Version::FLOOR));

    for asked in [Version::LATEST, Version::FLOOR] {
        assert_eq!(storage::raise_format(path, asked), Ok(Version::LATEST));
    }
    drop(open(path).unwrap());
    assert_eq!(storage::format_of(path), Ok(Version::LATEST));
}

#[test]
fn an_older_format_is_refused() {
    let directory = tempfile::tempdir().unwrap();
    fs::write(directory.path().join("FORMAT"), "sharddb data directory\nformat 1\n").unwrap();
    let error = open(directory.path()).err().unwrap();
    assert!(matches!(error, StorageError::OlderFormat { found: 1, .. }), "{error}");
    assert_eq!(error.to_string().lines().count(), 1);
}

#[test]
fn foreign_directories_are_left_alone() {
    let directory = tempfile::tempdir().unwrap();
    fs::write(directory.path().join("thesis.tex"), "years of work").unwrap();
    assert!(matches!(open(directory.path()), Err(StorageError::ForeignDirectory(_))));
    assert_eq!(fs::read_dir(directory.path()).unwrap().count(), 1);
    fs::write(directory.path().join("FORMAT"), "text/plain").unwrap();
    assert!(matches!(open(directory.path()), Err(StorageError::ForeignDirectory(_))));
}

#[test]
fn a_half_made_directory_is_taken_over() {
    let directory = tempfile::tempdir().unwrap();
    fs::write(directory.path().join("FORMAT.new"), "shar").unwrap();
    open(directory.path()).unwrap();
}

#[test]
fn an_unusable_directory_is_named() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let error = open(&file.path().join("below")).err().unwrap();
    assert!(error.to_string().contains("cannot use data directory"), "{error}");
}

#[test]
fn only_the_owner_has_access() {
    let parent = tempfile::tempdir().unwrap();
    let directory = parent.path().join("data");
    let both = [directory.clone(), directory.join("store")];
    let modes =
        || both.each_ref().map(|path| fs::metadata(path).unwrap().permissions().mode() & 0o777);
    open(&directory).unwrap().write(put(b"a"), Durability::Synced).unwrap();
    assert_eq!(modes(), [0o700; 2]);

    for path in &both {
        fs::set_permissions(path, fs::Permissions::from_mode(0o755)).unwrap();
    }
    assert!(open(&directory).unwrap().get(Keyspace::Local, b"a").unwrap().is_some());
    assert_eq!(modes(), [0o700; 2]);
}

#[test]
fn a_store_without_its_current_file_is_not_begun_anew() {
    let directory = tempfile::tempdir().unwrap();
    open(directory.path()).unwrap().write(put(b"a"), Durability::Synced).unwrap();
    let current = directory.path().join("store/CURRENT");
    let contents = fs::read(&current).unwrap();
    fs::remove_file(&current).unwrap();

    let error = open(directory.path()).err().unwrap().to_string();
    assert!(error.ends_with("store/CURRENT is missing"), "{error}");
    fs::remove_file(directory.path().join("SYNCED")).unwrap();
    assert_eq!(open(directory.path()).err().unwrap().to_string(), error);

    fs::write(&current, contents).unwrap();
    assert!(open(directory.path()).unwrap().get(Keyspace::Local, b"a").unwrap().is_some());
}

#[test]
fn a_store_knows_its_cluster() {
    let directory = tempfile::tempdir().unwrap();
    let identity = Identity { cluster: ClusterId(7), node: NodeId(3) };
    {
        let engine = open(directory.path()).unwrap();
        assert_eq!(Identity::load(&engine).unwrap(), None);
        let mut batch = WriteBatch::new();
        identity.save(&mut batch);
        engine.write(batch, Durability::Synced).unwrap();
    }
    let found = Identity::load(&open(directory.path()).unwrap()).unwrap();
    assert_eq!(found, Some(identity));
    identity.check_cluster(ClusterId(7)).unwrap();
    let error = identity.check_cluster(ClusterId(8)).unwrap_err();
    assert!(matches!(error, StorageError::ForeignDirectory(_)), "{error}");
}

/// The largest file of the store with this extension.
fn largest(directory: &Path, extension: &str) -> PathBuf {
    let files = fs::read_dir(directory.join("store")).unwrap().map(|entry| entry.unwrap().path());
    let files = files.filter(|path| path.extension().is_some_and(|found| found == extension));
    files.max_by_key(|path| fs::metadata(path).unwrap().len()).unwrap()
}

/// A store with 20,000 rows in a table file, in whose middle one bit is wrong.
fn with_damaged_table() -> tempfile::TempDir {
    let directory = tempfile::tempdir().unwrap();
    {
        let engine = open(directory.path()).unwrap();
        for i in 0..20_000u32 {
            let mut batch = WriteBatch::new();
            batch.put(Keyspace::Locks, &i.to_be_bytes(), &i.to_le_bytes().repeat(8));
            engine.write(batch, Durability::Buffered).unwrap();
        }
        engine.compact(Keyspace::Locks, &[], &[]);
    }
    let table = largest(directory.path(), "sst");
    let mut bytes = fs::read(&table).unwrap();
    let middle = bytes.len() / 2;
    bytes[middle] ^= 0x40;
    fs::write(&table, bytes).unwrap();
    directory
}

#[test]
fn a_damaged_file_is_an_error_and_not_the_end_of_the_data() {
    let directory = with_damaged_table();
    let engine = open(directory.path()).unwrap();
    assert_eq!(engine.damage(), None);
    for backward in [false, true] {
        let mut iter = engine.iter(Keyspace::Locks, &[], &[]);
        let mut step = if backward { iter.seek_to_last() } else { iter.seek_to_first() };
        let mut seen = 0;
        while step == Ok(true) {
            seen += 1;
            step = if backward { iter.prev() } else { iter.next() };
        }
        assert!(seen < 20_000);
        assert!(matches!(step, Err(StorageError::Corrupt(_))), "after {seen}: {step:?}");
    }
    let damage = engine.damage().unwrap();
    assert!(damage.errors == 2 && damage.first.contains(".sst"), "{damage:?}");
}

#[test]
fn every_failed_read_of_a_key_is_counted() {
    let directory = with_damaged_table();
    let engine = open(directory.path()).unwrap();
    let snapshot = engine.snapshot();
    let mut failed = 0;
    for key in (0..20_000u32).map(u32::to_be_bytes) {
        failed += u64::from(engine.get(Keyspace::Locks, &key).is_err());
        failed += u64::from(snapshot.get(Keyspace::Locks, &key).is_err());
    }
    assert!((1..1_000).contains(&failed), "only the rows of one block are lost: {failed}");
    assert_eq!(engine.damage().unwrap().errors, failed);
}

#[test]
fn a_compaction_that_meets_damage_leaves_the_store_writable() {
    let directory = with_damaged_table();
    let small = EngineOptions { write_buffer_bytes: 1 << 20, ..EngineOptions::default() };
    let engine = Engine::open(directory.path(), &small).unwrap();
    let key = 10_000u32.to_be_bytes();
    let mut batch = WriteBatch::new();
    batch.put(Keyspace::Locks, &key, b"value");
    engine.write(batch.clone(), Durability::Synced).unwrap();
    engine.compact(Keyspace::Locks, &[], &[]);
    assert!(engine.is_damaged());

    // More files than RocksDB lets wait for a compaction before it stops all writes.
    batch.put(Keyspace::Locks, b"large", &vec![7; 1 << 20]);
    for _ in 0..120 {
        engine.write(batch.clone(), Durability::Buffered).unwrap();
    }
    engine.sync().unwrap();
    assert!(engine.get(Keyspace::Locks, &0u32.to_be_bytes()).unwrap().is_some());
    drop(engine);

    // After a start they wait until the first compaction has failed.
    let engine = Engine::open(directory.path(), &small).unwrap();
    engine.write(put(&key), Durability::Synced).unwrap();
}

#[test]
fn too_little_room_is_noticed_before_the_disk_is_full() {
    let directory = tempfile::tempdir().unwrap();
    let greedy = EngineOptions { reserve_bytes: u64::MAX, ..EngineOptions::default() };
    let engine = Engine::open(directory.path(), &greedy).unwrap();
    for wanted in [Room::Growth, Room::CleanUp] {
        assert_eq!(engine.check_room(wanted), Err(StorageError::DiskFull));
    }
    engine.write(put(b"what was promised is kept"), Durability::Synced).unwrap();
    let free = engine.disk().free_bytes;
    drop(engine);
    let thrifty = EngineOptions { reserve_bytes: free / 4 * 5, ..EngineOptions::default() };
    let engine = Engine::open(directory.path(), &thrifty).unwrap();
    assert_eq!(engine.check_room(Room::Growth), Err(StorageError::DiskFull));
    engine.check_room(Room::CleanUp).expect("half the reserve is free");
    drop(engine);
    open(directory.path()).unwrap().check_room(Room::Growth).unwrap();
}

#[test]
fn no_compaction_begins_at_a_start_unless_it_fits() {
    let directory = tempfile::tempdir().unwrap();
    let greedy = EngineOptions { reserve_bytes: u64::MAX, ..EngineOptions::default() };
    let engine = Engine::open(directory.path(), &greedy).unwrap();
    assert!(!engine.are_compactions_paused());

    // It does not compress.
    let hash = |n: u32| BuildHasherDefault::<DefaultHasher>::default().hash_one(n).to_le_bytes();
    let (mut batch, value) = (WriteBatch::new(), Vec::from_iter((0..400_000).flat_map(hash)));
    batch.put(Keyspace::Data, b"a key and its time", &value);
    (0..4).for_each(|key| batch.put(Keyspace::Raft, &[key], &value));
    engine.write(batch, Durability::Synced).unwrap();
    drop(engine);

    let engine = Engine::open(directory.path(), &greedy).unwrap();
    let mut batch = WriteBatch::new();
    batch.delete_range(Keyspace::Raft, &[0], &[4]);
    engine.write(batch, Durability::Synced).unwrap();
    assert!(engine.property("rocksdb.live-blob-file-size") > Some(12_000_000));
    engine.reclaim();
    assert_eq!(engine.property("rocksdb.live-blob-file-size"), Some(0), "the log's garbage goes");
    assert!(engine.are_compactions_paused());
    drop(engine);

    assert!(!open(directory.path()).unwrap().are_compactions_paused());
}

#[test]
fn a_simulated_disk_fails_as_told() {
    let disk = MemDisk::new();
    let engine = Engine::in_memory(disk.clone());
    engine.write(put(b"a"), Durability::Synced).unwrap();
    disk.set_full(true);
    assert_eq!(engine.check_room(Room::CleanUp), Err(StorageError::DiskFull));
    assert_eq!(engine.write(put(b"b"), Durability::Buffered), Err(StorageError::DiskFull));
    assert_eq!(engine.get(Keyspace::Local, b"b").unwrap(), None);
    disk.set_full(false);
    engine.write(put(b"b"), Durability::Buffered).unwrap();
    disk.fail_next_sync();
    assert!(matches!(engine.sync(), Err(StorageError::SyncFailed(_))));
    disk.crash(0);
    assert!(matches!(engine.write(put(b"c"), Durability::Buffered), Err(StorageError::Io(_))));
    let engine = Engine::in_memory(disk);
    assert!(engine.get(Keyspace::Local, b"a").unwrap().is_some());
    assert_eq!(engine.get(Keyspace::Local, b"b").unwrap(), None);
}

#[test]
fn a_simulated_disk_does_not_grow_with_every_write() {
    let disk = MemDisk::new();
    let engine = Engine::in_memory(disk.clone());
    let value = vec![1u8; 64 << 10];
    for round in 0..200u32 {
        let mut batch = WriteBatch::new();
        batch.put(Keyspace::Local, &(round % 3).to_be_bytes(), &value);
        batch.put(Keyspace::Local, b"last", &round.to_be_bytes());
        engine.write(batch, Durability::Synced).unwrap();
    }
    engine.write(put(b"lost"), Durability::Buffered).unwrap();
    assert_eq!(disk.unsynced(), 1);
    disk.crash(0);
    let engine = Engine::in_memory(disk);
    assert_eq!(engine.get(Keyspace::Local, b"last").unwrap().unwrap()[..], 199u32.to_be_bytes());
    for key in 0..3u32 {
        assert_eq!(engine.get(Keyspace::Local, &key.to_be_bytes()).unwrap().unwrap(), value);
    }
    assert_eq!(engine.get(Keyspace::Local, b"lost").unwrap(), None);
}

fn ingest(engine: &Engine, prefix: u8) -> Result<(), StorageError> {
    let span = Span::new(vec![prefix].into(), vec![prefix + 1].into());
    let mut files = engine.sorted_files(&span.into())?.expect("the span is empty");
    (0..100).try_for_each(|n| files.put(&[prefix, n], b"ingested"))?;
    assert_eq!(engine.get(Keyspace::Data, &[prefix, 7]).unwrap(), None);
    engine.ingest(files)
}

#[test]
fn ingested_files_are_kept_among_logged_batches() {
    let directory = tempfile::tempdir().unwrap();
    let engine = open(directory.path()).unwrap();
    engine.write(put(b"before"), Durability::Synced).unwrap();
    ingest(&engine, 5).unwrap();
    engine.write(put(b"after"), Durability::Synced).unwrap();
    drop(engine);

    let engine = open(directory.path()).unwrap();
    assert!(engine.get(Keyspace::Data, &[5, 7]).unwrap().is_some_and(|read| read == "ingested"));
    assert!(engine.get(Keyspace::Local, b"after").unwrap().is_some());
    assert!(
        engine.sorted_files(&Span::new(vec![5].into(), vec![6].into()).into()).unwrap().is_none()
    );
}

#[test]
fn files_are_ingested_around_the_keys_of_others() {
    let directory = tempfile::tempdir().unwrap();
    let (engine, mut batch) = (open(directory.path()).unwrap(), WriteBatch::new());
    batch.put(Keyspace::Data, &[6, 1], b"row");
    engine.write(batch, Durability::Synced).unwrap();

    let spans = [3, 5, 7].into_iter().map(|prefix| Span::prefix(vec![prefix].into())).collect();
    let mut files = engine.sorted_files(&spans).unwrap().expect("the spans are empty");
    files.put(&[5, 1], b"row").unwrap();
    files.put(&[7, 1], b"row").unwrap();
    engine.ingest(files).unwrap();
    assert!((5..8).all(|prefix| engine.get(Keyspace::Data, &[prefix, 1]).unwrap().is_some()));
}

#[test]
fn files_are_not_ingested_under_deletions() {
    let directory = tempfile::tempdir().unwrap();
    let engine = open(directory.path()).unwrap();
    let (mut point, mut range) = (WriteBatch::new(), WriteBatch::new());
    point.delete(Keyspace::Data, &[5, 7]);
    range.delete_range(Keyspace::Data, &[6], &[7]);

    for (prefix, batch) in [(5, point), (6, range)] {
        engine.write(batch, Durability::Synced).unwrap();
        assert!(ingest(&engine, prefix).is_err());
        assert_eq!(engine.get(Keyspace::Data, &[prefix, 8]).unwrap(), None);
    }
    engine.write(put(b"after"), Durability::Synced).unwrap();
}

#[test]
fn space_comes_back_after_deletions_that_an_earlier_process_has_written() {
    let key = |number: u64| [b"a table", &number.to_be_bytes()[..], &[0; 8]].concat();
    let mut state = 1_u64;
    let mut noise = std::iter::repeat_with(move || {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        (state >> 56) as u8
    });

    let (mut as_span, mut one_by_one) = (WriteBatch::new(), WriteBatch::new());
    as_span.delete_range(Keyspace::Data, &key(0), &key(900));
    (0..900).for_each(|number| one_by_one.delete(Keyspace::Data, &key(number)));
    for deletion in [as_span, one_by_one] {
        let directory = tempfile::tempdir().unwrap();
        let (engine, mut batch) = (open(directory.path()).unwrap(), WriteBatch::new());
        for number in 0..1_000 {
            batch.put(
                Keyspace::Data,
                &key(number),
                &noise.by_ref().take(4_000).collect::<Vec<_>>(),
            );
        }
        engine.write(batch, Durability::Buffered).unwrap();
        engine.compact(Keyspace::Data, &[], &[]);
        engine.write(deletion, Durability::Synced).unwrap();
        drop(engine);

        let engine = open(directory.path()).unwrap();
        let stored = || engine.bytes_in_files(Keyspace::Data, b"a", b"b");
        assert!(stored() > 3_000_000);
        engine.reclaim();
        assert!(stored() < 1_000_000);
        assert!(engine.get(Keyspace::Data, &key(900)).unwrap().is_some());
    }
}

#[test]
fn small_ingested_files_are_merged() {
    let directory = tempfile::tempdir().unwrap();
    let engine = open(directory.path()).unwrap();
    for number in 0..130 {
        let mut files =
            engine.sorted_files(&Span::prefix(vec![number].into()).into()).unwrap().unwrap();
        files.put(&[number; 9], b"value").unwrap();
        engine.ingest(files).unwrap();
    }

    let bytes = || engine.property("rocksdb.live-sst-files-size").unwrap();
    let before = bytes();
    engine.reclaim();
    assert!(bytes() < before / 10, "{before} before, {} after", bytes());
    assert!((0..130).all(|number| engine.get(Keyspace::Data, &[number; 9]).unwrap().is_some()));
}

#[test]
fn reads_of_large_spans_end_at_guideposts() {
    let row = |number: u8| base::Key::from(vec![7, number]);
    let mut state = 1_u64;
    let noise = std::iter::repeat_with(move || {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        (state >> 56) as u8
    });
    let value: Vec<u8> = noise.take(17 << 20).collect();

    // Each row has a file of its own.
    let directory = tempfile::tempdir().unwrap();
    let engine = open(directory.path()).unwrap();
    for number in 1..=5 {
        let mut files = engine.sorted_files(&Span::point(row(number)).into()).unwrap().unwrap();
        files.put(&[&row(number)[..], &[9; 8]].concat(), &value).unwrap();
        engine.ingest(files).unwrap();
    }
    engine.reclaim();

    let (snapshot, span) = (engine.snapshot(), |start, end| Span::new(row(start), row(end)));
    assert_eq!(snapshot.bounded(span(0, 9), false), span(0, 2));
    assert_eq!(snapshot.bounded(span(2, 9), false), span(2, 3));
    assert_eq!(snapshot.bounded(span(4, 9), false), span(4, 9));
    assert_eq!(snapshot.bounded(span(0, 9), true), span(5, 9));
    assert_eq!(snapshot.bounded(span(0, 4), true), span(3, 4));
    assert_eq!(snapshot.bounded(span(0, 3), true), span(0, 3));

    let collect = |resume| {
        storage::mvcc::gc::collect(&snapshot, &span(0, 9), base::Timestamp::ZERO, resume, 100)
            .unwrap()
            .1
    };
    assert_eq!([None, Some(row(2)), Some(row(4))].map(collect), [Some(row(2)), Some(row(3)), None]);

    let cuts = |parts| storage::mvcc::cuts(&snapshot, &span(0, 9), parts, false).unwrap();
    assert_eq!((cuts(2), cuts(8)), (vec![row(4)], [2, 3, 4, 5].map(row).to_vec()));
}

/// No bisection divides the history of one key, so a search must not give up in it.
#[test]
fn the_quantiles_of_a_hot_intent_are_found() {
    use storage::mvcc::{Entry, Quantile, Quantiles};

    let directory = tempfile::tempdir().unwrap();
    let (engine, span) = (open(directory.path()).unwrap(), Span::all());
    let (row, mut intent) = (base::Key::from(vec![7, 7]), Entry::default());
    intent.set_intent_key(&row);
    let mut views = Vec::new();
    for writes in [5_000, 5_001, 5_000] {
        let mut batch = WriteBatch::new();
        for write in 0..writes {
            match write % 2 {
                0 => batch.put(Keyspace::Locks, &intent.key, &[7; 500]),
                _ => batch.delete(Keyspace::Locks, &intent.key),
            }
        }
        engine.write(batch, Durability::Buffered).unwrap();
        views.push(Quantiles::new(&engine, &span, true));
    }

    for (view, expected) in views.iter().zip([&span.end, &row, &span.end]) {
        assert_eq!(view.at(&[0.5]).unwrap(), [Quantile::Row(expected.clone())]);
    }
}
