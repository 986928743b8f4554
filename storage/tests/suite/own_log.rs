//! The store's own log. A copy of an open directory is what a killed process leaves.

use base::{RangeId, Span, SpanSet};
use std::fs;
use std::path::{Path, PathBuf};
use storage::raft_log::{self, LogEntry};
use storage::spool::{SegmentLimits, Spool};
use storage::{Durability, Engine, EngineOptions, Keyspace, StorageError, WriteBatch};
use storage::{chunks, mvcc};
use tempfile::TempDir;

fn options() -> EngineOptions {
    EngineOptions { log_segment_bytes: 40 << 10, ..EngineOptions::default() }
}

fn begin() -> (TempDir, Engine) {
    let directory = tempfile::tempdir().unwrap();
    let engine = Engine::open(directory.path(), &options()).unwrap();
    (directory, engine)
}

/// Each batch writes one row to every keyspace.
fn write(engine: &Engine, rows: std::ops::Range<u32>) {
    for row in rows {
        let mut batch = WriteBatch::new();
        Keyspace::ALL
            .into_iter()
            .for_each(|keyspace| batch.put(keyspace, &u64::from(row).to_be_bytes(), &[7; 100]));
        engine.write(batch, Durability::Buffered).unwrap();
    }
}

/// Checks that the store has its first batches, each of them whole, and counts them.
fn count(engine: &Engine) -> u64 {
    let counts = Keyspace::ALL.map(|keyspace| {
        let (mut iter, mut count) = (engine.iter(keyspace, &[], &[]), 0u64);
        let mut is_valid = iter.seek_to_first().unwrap();
        while is_valid {
            assert_eq!(iter.key(), count.to_be_bytes(), "a row from the middle is lost");
            (count, is_valid) = (count + 1, iter.next().unwrap());
        }
        count
    });
    assert_eq!(counts, [counts[0]; 4], "a batch is torn");
    counts[0]
}

/// Files that are deleted meanwhile are left out.
fn copy(from: &Path, to: &Path) {
    fs::create_dir_all(to).unwrap();
    for entry in fs::read_dir(from).unwrap().map(Result::unwrap) {
        match entry.path().is_dir() {
            true => copy(&entry.path(), &to.join(entry.file_name())),
            false => drop(fs::copy(entry.path(), to.join(entry.file_name()))),
        }
    }
}

/// The store must not be flushing.
fn killed(directory: &TempDir) -> TempDir {
    let left = tempfile::tempdir().unwrap();
    copy(directory.path(), left.path());
    left
}

fn reopen(directory: &TempDir) -> Result<Engine, StorageError> {
    Engine::open(directory.path(), &EngineOptions::default())
}

fn segments(directory: &TempDir) -> Vec<PathBuf> {
    let mut paths: Vec<_> = fs::read_dir(directory.path().join("log"))
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .collect();
    paths.sort();
    paths
}

/// Where the records of a segment end.
fn end_of(path: &Path) -> usize {
    fs::read(path).unwrap().iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1)
}

#[test]
fn a_killed_store_has_the_batches_of_its_log_and_of_its_files() {
    let (directory, engine) = begin();
    write(&engine, 0..100);
    engine.sync().unwrap();
    write(&engine, 100..300);
    assert_eq!(count(&reopen(&killed(&directory)).unwrap()), 300);

    engine.compact(Keyspace::Local, &[], &[]);
    write(&engine, 300..500);
    engine.sync().unwrap();

    // A store that has recovered is killed again.
    let mut left = killed(&directory);
    for rows in [500..510, 510..520] {
        let engine = reopen(&left).unwrap();
        assert_eq!(count(&engine), rows.start.into());
        write(&engine, rows);
        let next = killed(&left);
        drop(engine);
        left = next;
    }
    drop(engine);
    assert_eq!((count(&reopen(&left).unwrap()), count(&reopen(&directory).unwrap())), (520, 500));
}

#[test]
fn damage_among_synced_batches_is_refused_and_left_as_it_is() {
    let (directory, engine) = begin();
    write(&engine, 0..250);
    engine.sync().unwrap();
    assert_eq!(segments(&directory).len(), 3);

    let damages: [fn(&Path, usize); 8] = [
        |path, _| fs::remove_file(path).unwrap(),
        |path, _| fs::write(path, b"").unwrap(),
        |path, end| fs::write(path, &fs::read(path).unwrap()[..end - 3]).unwrap(),
        |path, end| change(path, |bytes| bytes[end / 2] ^= 1),
        |path, end| change(path, |bytes| bytes[end / 3..end / 2].fill(0)),
        |path, _| change(path, |bytes| bytes[..16].fill(0)),
        |path, _| change(path, |bytes| bytes.fill(0)),
        |path, _| change(path, |bytes| drop(bytes.drain(..record_bytes(bytes)))),
    ];
    for (damage, segment) in
        damages.into_iter().flat_map(|damage| (0..3).map(move |segment| (damage, segment)))
    {
        let left = killed(&directory);
        let path = &segments(&left)[segment];
        let whole = fs::read(path).unwrap();
        damage(path, end_of(path));

        let damaged = fs::read(path).ok();
        assert!(matches!(reopen(&left).err(), Some(StorageError::Corrupt(_))), "{path:?}");
        assert!(fs::read(path).ok() == damaged);
        fs::write(path, whole).unwrap();
        assert_eq!(count(&reopen(&left).unwrap()), 250);
    }

    let left = killed(&directory);
    fs::remove_dir_all(left.path().join("log")).unwrap();
    assert!(reopen(&left).err().unwrap().to_string().contains("had been acknowledged"));
}

/// The length of the first record of a segment, with its header.
fn record_bytes(segment: &[u8]) -> usize {
    16 + u32::from_le_bytes(segment[4..8].try_into().unwrap()) as usize
}

#[test]
fn without_the_mark_the_log_ends_at_a_hole_in_its_newest_segment() {
    let (directory, engine) = begin();
    write(&engine, 0..60);
    engine.sync().unwrap();

    let left = killed(&directory);
    change(&segments(&left)[0], |bytes| {
        let length = record_bytes(bytes);
        bytes[30 * length..31 * length].fill(0);
    });
    assert!(reopen(&left).err().unwrap().to_string().ends_with("SYNCED"));
    fs::remove_file(left.path().join("SYNCED")).unwrap();
    assert_eq!(count(&reopen(&left).unwrap()), 30);
}

#[test]
fn a_segment_that_waits_for_its_deletion_need_not_be_whole() {
    let (directory, engine) = begin();
    write(&engine, 0..250);
    engine.sync().unwrap();
    engine.compact(Keyspace::Data, &[], &[]);

    let left = killed(&directory);
    fs::write(&segments(&left)[0], b"").unwrap();
    fs::remove_file(&segments(&left)[1]).unwrap();
    assert_eq!(count(&reopen(&left).unwrap()), 250);
}

fn change(path: &Path, change: impl FnOnce(&mut Vec<u8>)) {
    let mut bytes = fs::read(path).unwrap();
    change(&mut bytes);
    fs::write(path, bytes).unwrap();
}

#[test]
fn the_log_ends_at_a_hole_behind_the_last_sync_and_what_follows_never_returns() {
    let (directory, engine) = begin();
    write(&engine, 0..20);
    engine.sync().unwrap();
    let synced = end_of(&segments(&directory)[0]);
    write(&engine, 20..60);

    let left = killed(&directory);
    let path = &segments(&left)[0];
    let hole = usize::midpoint(synced, end_of(path));
    change(path, |bytes| bytes[hole..hole + 50].fill(0));
    let engine = reopen(&left).unwrap();
    let found = count(&engine);
    assert!((20..50).contains(&found), "{found}");

    write(&engine, found as u32..found as u32 + 1);
    assert_eq!(count(&reopen(&killed(&left)).unwrap()), found + 1);
}

#[test]
fn table_files_may_be_ahead_of_the_log() {
    let (directory, engine) = begin();
    write(&engine, 0..50);
    engine.compact(Keyspace::Data, &[], &[]);

    let left = killed(&directory);
    change(&segments(&left)[0], |bytes| bytes.truncate(1_000));
    let engine = reopen(&left).unwrap();
    write(&engine, 50..60);
    engine.sync().unwrap();
    assert_eq!(count(&reopen(&killed(&left)).unwrap()), 60);
}

#[test]
#[expect(clippy::disallowed_methods, reason = "waits for the threads of RocksDB")]
fn the_log_does_not_grow_with_the_store() {
    let (directory, engine) = begin();
    write(&engine, 0..5_000);
    let mut rows = 5_000;

    // Files are flushed and deleted in the background.
    while segments(&directory).len() > 12 {
        assert!(rows < 50_000, "{} segments", segments(&directory).len());
        std::thread::sleep(std::time::Duration::from_millis(100));
        write(&engine, rows..rows + 50);
        rows += 50;
    }
    drop(engine);
    assert_eq!(count(&reopen(&directory).unwrap()), rows.into());
}

#[test]
fn the_rows_of_an_entry_are_logged_once() {
    let (directory, engine) = begin();
    let rows: Vec<(Vec<u8>, Vec<u8>)> =
        (0..100).map(|n| (vec![n + 1; 12], vec![n + 101; 200])).collect();
    let data: Vec<u8> =
        rows.iter().flat_map(|(key, value)| [&[1][..], key, &[2, 3], value].concat()).collect();
    let mut batch = WriteBatch::new();
    raft_log::append(
        &mut batch,
        RangeId(4),
        &[LogEntry { index: 1, term: 1, data: data.clone().into() }],
        None,
    );
    engine.write(batch, Durability::Synced).unwrap();

    // The second hint names an entry that does not exist.
    let mut batch = WriteBatch::new();
    raft_log::note_applied(&mut batch, RangeId(4), 1);
    rows.iter().for_each(|(key, value)| batch.put(Keyspace::Data, key, value));
    raft_log::note_applied(&mut batch, RangeId(4), 2);
    batch.put(Keyspace::Local, b"applied", b"1");
    engine.write(batch, Durability::Buffered).unwrap();

    let mut batch = WriteBatch::new();
    raft_log::destroy(&mut batch, RangeId(4));
    engine.write(batch, Durability::Buffered).unwrap();
    assert!(end_of(&segments(&directory)[0]) < data.len() * 11 / 10);

    let left = killed(&directory);
    let engine = reopen(&left).unwrap();
    for (key, value) in rows {
        assert_eq!(engine.get(Keyspace::Data, &key).unwrap().unwrap(), value);
    }
    assert!(engine.get(Keyspace::Local, b"applied").unwrap().is_some());
}

/// A large span, a gap, and a span that is worth no table file; each with an intent.
fn fill_spans(engine: &Engine, rows: u64, value: u8) {
    let mut batch = WriteBatch::new();
    for (prefix, rows) in [(1, rows), (2, 1), (3, 2)] {
        for row in 0..rows {
            batch.put(Keyspace::Data, &[&[prefix][..], &row.to_be_bytes()].concat(), &[value; 100]);
        }
        batch.put(Keyspace::Locks, &[1, prefix, value], b"intent");
    }
    engine.write(batch, Durability::Buffered).unwrap();
}

#[test]
fn the_files_of_a_snapshot_get_zstd() {
    let ((_kept, source), spans) = (begin(), SpanSet::from(Span::prefix(vec![1].into())));
    let mut batch = WriteBatch::new();
    for row in 0..20_000_u128 {
        let digits =
            format!("{:032x}", row.wrapping_mul(0x9e37_79b9_7f4a_7c15_f39c_c060_5ced_c835));
        batch.put(Keyspace::Data, &[&[1][..], &row.to_be_bytes()].concat(), digits.as_bytes());
    }
    source.write(batch, Durability::Buffered).unwrap();

    let (_directory, engine) = begin();
    let spool = Spool::new(&engine, RangeId(7), 1);
    let limits = SegmentLimits { bytes: 1 << 30, batch_bytes: 8_000 };
    let mut writer = spool.writer(spans.clone(), Vec::new(), limits);
    for part in chunks::export(&source.snapshot(), &spans, 100_000) {
        writer.add(&part.unwrap()).unwrap();
    }
    writer.checkpoint().unwrap();
    spool.prepare_store().unwrap();
    spool.install(0, &spans).unwrap();

    // LZ4 cannot shorten random digits.
    let size = engine.bytes_in_files(Keyspace::Data, &[1], &[2]);
    assert!((1..20_000 * 32).contains(&size), "{size}");
}

#[test]
fn a_spool_replaces_its_spans_through_a_crash_at_each_step() {
    let span = |prefix: u8| SpanSet::from(Span::prefix(vec![prefix].into()));
    let (spans, limits) =
        (span(1).union(&span(3)), SegmentLimits { bytes: 30_000, batch_bytes: 8_000 });
    let export = |engine: &Engine, spans: &SpanSet| -> Vec<Vec<u8>> {
        chunks::export(&engine.snapshot(), spans, 10_000).map(Result::unwrap).collect()
    };
    let spool = |engine: &Engine| Spool::new(engine, RangeId(7), 1);
    let ((_kept, source), (directory, engine)) = (begin(), begin());
    fill_spans(&source, 1_000, 1);
    fill_spans(&engine, 1_200, 2);
    let (parts, gap) = (export(&source, &spans), export(&engine, &span(2)));

    // The second checkpoint is torn, and the third segment is open.
    let mut writer = spool(&engine).writer(spans.clone(), Vec::new(), limits);
    parts[..7].iter().for_each(|part| writer.add(part).unwrap());
    let directory = killed(&directory);
    fs::write(directory.path().join("raft-snapshots/7-1-1"), [0; 4]).unwrap();
    let engine = reopen(&directory).unwrap();
    let mut writer = spool(&engine).resume(limits).unwrap().unwrap();
    assert_eq!((writer.chunks(), writer.segments()), (3, 1));

    let position = chunks::Position::of(&parts[3]).unwrap();
    for part in chunks::export(&source.snapshot(), &spans, 10_000).starting_at(&position) {
        writer.add(&part.unwrap()).unwrap();
    }
    writer.checkpoint().unwrap();
    assert_eq!((writer.chunks(), writer.segments()), (parts.len() as u64, 4));

    // A replay of the clearing would take the ingested rows with it.
    let mut batch = WriteBatch::new();
    spans.iter().for_each(|span| mvcc::clear(&mut batch, span));
    engine.write(batch, Durability::Synced).unwrap();
    spool(&engine).prepare_store().unwrap();
    assert_eq!(spool(&engine).install(0, &spans), Ok(1));
    drop((writer, engine));

    let engine = reopen(&directory).unwrap();
    let files = [0, 1, 2, 3].map(|segment| spool(&engine).install(segment, &spans).unwrap());
    assert_eq!(files, [0, 1, 1, 1]);
    assert!(export(&engine, &spans) == parts && export(&engine, &span(2)) == gap);
    spool(&engine).remove();
    assert!(Spool::list(&engine).unwrap().is_empty());
}

#[test]
fn files_over_flushed_deletions_are_ingested_and_survive_a_kill() {
    let directory = tempfile::tempdir().unwrap();
    let engine = reopen(&directory).unwrap();
    let ingest = || {
        let span = Span::new(vec![5].into(), vec![6].into());
        let mut files = engine.sorted_files(&span.into())?.expect("the span is empty");
        (0..100).try_for_each(|n| files.put(&[5, n], b"ingested"))?;
        engine.ingest(files)
    };

    let mut batch = WriteBatch::new();
    batch.delete_range(Keyspace::Data, &[5], &[6]);
    engine.write(batch, Durability::Synced).unwrap();
    assert!(ingest().is_err());
    Spool::new(&engine, RangeId(7), 1).prepare_store().unwrap();
    ingest().unwrap();

    let left = killed(&directory);
    let read = reopen(&left).unwrap().get(Keyspace::Data, &[5, 7]).unwrap();
    assert!(read.is_some_and(|read| read == "ingested"));
}
