use super::partition::{of_key, of_span, overlapping};
use crate::mvcc::{self, Scan};
use crate::{Durability, Engine, EngineOptions, Keyspace, MemDisk, Snapshot, WriteBatch};
use base::layout::{index_prefix, table_span};
use base::{Key, Span, Timestamp};
use proptest::prelude::*;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering::SeqCst};

const CACHE_BYTES: usize = 256 << 10;

/// Twelve rows to a table.
fn key(row: u32) -> Key {
    [index_prefix(255 + row / 12, 1), row.to_be_bytes().to_vec()].concat().into()
}

fn engines(directory: &tempfile::TempDir) -> Vec<Engine> {
    let options = EngineOptions {
        scan_page_bytes: 4 << 10,
        row_cache_bytes: CACHE_BYTES,
        ..EngineOptions::default()
    };
    let rocks =
        cfg!(feature = "rocksdb").then(|| Engine::open(directory.path(), &options).expect("opens"));
    rocks.into_iter().chain([Engine::in_memory(MemDisk::new())]).collect()
}

fn put(row: u32, ts: u64, len: usize) -> WriteBatch {
    let mut batch = WriteBatch::new();
    mvcc::put_version(&mut batch, &key(row), Timestamp(ts), Some(&vec![ts as u8; len]), None);
    batch
}

fn newest(snapshot: &Snapshot, row: u32) -> Option<u64> {
    mvcc::newest(snapshot, &key(row)).expect("reads").map(|version| version.ts.0)
}

fn scan(snapshot: &Snapshot, span: &Span, reverse: bool) -> Vec<(Key, u64)> {
    let mut scan = Scan::new(snapshot, span, Timestamp::MAX, reverse);
    std::iter::from_fn(|| scan.next().expect("scans"))
        .map(|(key, version)| (key, version.ts.0))
        .collect()
}

/// The length of each version, by row and timestamp.
type Model = BTreeMap<(u32, u64), usize>;

fn compare(snapshot: &Snapshot, model: &Model, rows: std::ops::Range<u32>, at: u64) {
    let version =
        |row, at| model.range((row, 0)..=(row, at)).next_back().map(|((_, ts), len)| (*ts, *len));
    let span = Span::new(key(rows.start), key(rows.end));
    let mut expected: Vec<_> =
        rows.clone().filter_map(|row| Some((key(row), version(row, u64::MAX)?.0))).collect();
    for reverse in [false, true] {
        assert_eq!(scan(snapshot, &span, reverse), expected);
        expected.reverse();
    }

    for row in rows {
        let found = mvcc::get(snapshot, &key(row), Timestamp(at)).expect("reads");
        let found = found.map(|found| (found.ts.0, found.value.expect("a row").to_vec()));
        assert_eq!(found, version(row, at).map(|(ts, len)| (ts, vec![ts as u8; len])));
    }
}

fn follow(engine: &Engine, steps: &[(u8, u32, u32, u64, usize)]) {
    let mut model = Model::new();
    let mut older = (engine.snapshot(), Model::new());
    for &(kind, row, count, ts, len) in steps {
        let (rows, span) = (row..row + count, Span::new(key(row), key(row + count)));
        let mut batch = WriteBatch::new();
        match kind {
            0 => engine.start_flush(),
            1 => {
                mvcc::clear(&mut batch, &span);
                model.retain(|(row, _), _| !rows.contains(row));
            }
            2..5 => older = (engine.snapshot(), model.clone()),
            // As in garbage collection, the oldest version goes first.
            5..15 => {
                if let Some((&oldest, _)) = model.range((row, 0)..).next() {
                    mvcc::remove_version(&mut batch, &key(oldest.0), Timestamp(oldest.1));
                    model.remove(&oldest);
                }
            }
            15..25 => compare(&older.0, &older.1, rows, ts),
            25..50 => compare(&engine.live(), &model, rows, ts),
            _ => {
                batch = put(row, ts, len);
                model.insert((row, ts), len);
            }
        }
        engine.write(batch, Durability::Buffered).expect("writes");
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 12, max_shrink_iters: 0, ..ProptestConfig::default() })]

    #[test]
    fn reads_show_what_was_written(
        steps in prop::collection::vec((0u8..100, 0u32..36, 1u32..20, 1u64..9, 0usize..1_200), 600),
    ) {
        let directory = tempfile::tempdir().expect("a directory");
        engines(&directory).iter().for_each(|engine| follow(engine, &steps));
    }
}

#[test]
fn a_large_write_reaches_what_is_cached_anywhere_in_its_stretches() {
    let key = |row: u32| Key::from([index_prefix(255, 1), row.to_be_bytes().to_vec()].concat());
    let directory = tempfile::tempdir().expect("a directory");
    for engine in &engines(&directory) {
        for round in 0..140 {
            // The scans of one round leave pages or dead spans for the next.
            let (ts, value) = (u64::from(round) + 1, (round % 2 == 0).then_some(&[7; 200][..]));
            let mut batch = WriteBatch::new();
            (0..300).for_each(|row| {
                mvcc::put_version(&mut batch, &key(row), Timestamp(ts), value, None)
            });
            engine.write(batch, Durability::Buffered).expect("writes");

            let rows = round..round + 6;
            let span = Span::new(key(rows.start), key(rows.end));
            let expected: Vec<_> =
                rows.filter(|_| value.is_some()).map(|row| (key(row), ts)).collect();
            (0..3).for_each(|_| assert_eq!(scan(&engine.snapshot(), &span, false), expected));
        }
    }
}

#[test]
fn readers_beside_writers_miss_no_finished_write() {
    const WRITES: u64 = 3_000;
    let directory = tempfile::tempdir().expect("a directory");
    for engine in &engines(&directory) {
        let (next, finished) = (AtomicU64::new(1), AtomicU64::new(0));
        let write = || {
            while let ts @ ..WRITES = next.fetch_add(1, SeqCst) {
                let mut batch = put(1, ts, ts as usize % 50);
                batch.append(&put(13, ts, 8));
                engine.write(batch, Durability::Buffered).expect("writes");
                finished.fetch_max(ts, SeqCst);
                if ts % 1_000 == 0 {
                    engine.start_flush();
                }
            }
        };
        let read = || {
            while next.load(SeqCst) < WRITES {
                let (floor, live, pinned) =
                    (finished.load(SeqCst), engine.live(), engine.snapshot());
                assert!(newest(&live, 1).unwrap_or(0) >= floor);
                assert!(
                    scan(&live, &table_span(256), false).first().map_or(0, |row| row.1) >= floor
                );
                assert_eq!(newest(&pinned, 1), newest(&pinned, 13));
            }
        };

        std::thread::scope(|scope| {
            for _ in 0..2 {
                scope.spawn(write);
                scope.spawn(read);
            }
        });
    }
}

#[test]
fn an_ingested_row_replaces_its_absence() {
    let directory = tempfile::tempdir().expect("a directory");
    for engine in engines(&directory) {
        assert_eq!(
            (newest(&engine.live(), 1), scan(&engine.live(), &table_span(255), false).len()),
            (None, 0)
        );
        let mut files =
            engine.sorted_files(&table_span(255).into()).expect("begins").expect("no rows");
        let mut entry = mvcc::Entry::default();
        entry.set_version(&key(1), Timestamp(5), Some(b"row"), None);
        files.put(&entry.key, &entry.value).expect("writes");
        engine.ingest(files).expect("ingests");
        assert_eq!(
            (newest(&engine.live(), 1), scan(&engine.live(), &table_span(255), false).len()),
            (Some(5), 1)
        );
    }
}

#[test]
fn a_write_shows_only_once_it_has_succeeded() {
    let (engine, batch) = (Engine::in_memory(MemDisk::new()), put(1, 5, 8));
    let before = engine.live();
    assert_eq!(newest(&before, 1), None);
    let failing = before.caches.begin(&batch);
    assert_eq!(newest(&engine.live(), 1), None);
    drop(failing);
    assert_eq!(newest(&engine.live(), 1), None);

    engine.write(batch, Durability::Buffered).expect("writes");
    let seeks = engine.read_counts().seeks;
    assert_eq!((newest(&engine.live(), 1), engine.read_counts().seeks), (Some(5), seeks));
}

#[test]
fn cached_rows_stay_within_their_budget() {
    let engine = Engine::in_memory(MemDisk::new());
    for row in 0..10_000 {
        engine.write(put(row, 1, 100), Durability::Buffered).expect("writes");
        assert_eq!(newest(&engine.live(), row), Some(1));
    }
    assert!((CACHE_BYTES / 4..=CACHE_BYTES).contains(&engine.row_cache_bytes()));
}

#[test]
fn a_table_lies_in_one_partition() {
    for table in [254, 255, 256, u32::MAX] {
        let Span { start, end } = table_span(table);
        let own = of_key(Keyspace::Data, &index_prefix(table, 1)).expect("a version");
        assert_eq!(of_span(Keyspace::Data, &start, &end), Some(own));
        assert_eq!(overlapping(Keyspace::Data, &start, &end).collect::<Vec<_>>(), [own]);
        assert_eq!(of_span(Keyspace::Data, &index_prefix(table - 1, 1), &end), None);
    }
}
