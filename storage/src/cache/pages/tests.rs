use super::*;
use crate::{Durability, EngineOptions};
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

fn write(engine: &Engine, numbers: impl Iterator<Item = u32>) {
    let mut batch = WriteBatch::new();
    numbers.for_each(|n| batch.put(Keyspace::Data, format!("\x01k{n:04}").as_bytes(), b"value"));
    engine.write(batch.clone(), Durability::Buffered).expect("writes");
}

fn read_all(engine: &Engine) -> usize {
    let mut iter = engine.snapshot().scan(b"\x01k", b"\x01l");
    let mut rows = 0;
    let mut is_valid = iter.seek(b"\x01k").expect("reads");
    while is_valid {
        rows += 1;
        is_valid = iter.next().expect("reads");
    }
    rows
}

/// All keys between two, read past the pages.
fn stored(engine: &Engine) -> usize {
    let mut iter = engine.iter(Keyspace::Data, b"\x01k", b"\x01l");
    let mut is_valid = iter.seek(b"\x01k").expect("reads");
    let mut rows = 0;
    while is_valid {
        rows += 1;
        is_valid = iter.next().expect("reads");
    }
    rows
}

fn starts(engine: &Engine) -> Vec<Box<[u8]>> {
    starts_in(engine, Keyspace::Data)
}

fn starts_in(engine: &Engine, keyspace: Keyspace) -> Vec<Box<[u8]>> {
    let caches = engine.live().caches;
    let starts = caches
        .pages
        .look(&caches, keyspace, b"\x01k", |pages| Some(pages.keys().cloned().collect()));
    starts.unwrap_or_default()
}

/// A page that reached into the next one would remove it and leave a new gap behind itself: each scan would
/// make all pages behind the first gap again.
#[test]
fn a_gap_is_filled_and_the_other_pages_stay() {
    let directory = tempfile::tempdir().expect("a directory");
    let options = EngineOptions { scan_page_bytes: 200, ..EngineOptions::default() };
    let engine = Engine::open(directory.path(), &options).expect("opens");
    write(&engine, 0..1000);
    assert_eq!(read_all(&engine), 1000);
    let before = starts(&engine);
    assert!(before.len() > 20);

    write(&engine, 500..501);
    let left = starts(&engine);
    assert_eq!(left.len(), before.len() - 1);
    assert_eq!(read_all(&engine), 1000);
    assert_eq!(starts(&engine), before);
}

/// The first entry behind an empty gap belongs to the next page, not to the one that fills the gap.
#[test]
fn a_gap_without_entries_repeats_none() {
    let directory = tempfile::tempdir().expect("a directory");
    let options = EngineOptions { scan_page_bytes: 200, ..EngineOptions::default() };
    let engine = Engine::open(directory.path(), &options).expect("opens");
    write(&engine, 0..1000);
    assert_eq!(read_all(&engine), 1000);

    let pages = starts(&engine);
    let mut batch = WriteBatch::new();
    batch.delete_range(Keyspace::Data, &pages[5], &pages[6]);
    engine.write(batch.clone(), Durability::Buffered).expect("writes");

    let left = read_all(&engine);
    assert!(left < 1000);
    assert_eq!(read_all(&engine), left);
}

#[test]
fn a_load_leaves_pages_where_the_store_was_empty() {
    let directory = tempfile::tempdir().expect("a directory");
    let options = EngineOptions { scan_page_bytes: 2_000, ..EngineOptions::default() };
    let engine = Engine::open(directory.path(), &options).expect("opens");
    write(&engine, 2000..3000);
    let loaded = starts(&engine);
    assert!(loaded.len() > 4);
    assert_eq!(read_all(&engine), 1000);

    // There are other entries between the first and the last of these.
    write(&engine, (1500..3500).step_by(2));
    assert_eq!(starts(&engine), [] as [Box<[u8]>; 0]);
    assert_eq!(read_all(&engine), stored(&engine));

    // A batch that deletes some of what it puts, and one that puts all twice.
    let key = |n: u32| format!("\x01k{n:04}").into_bytes();
    for is_twice in [false, true] {
        let mut batch = WriteBatch::new();
        (5000..6000).for_each(|n| batch.put(Keyspace::Data, &key(n), b"value"));
        match is_twice {
            true => (5000..6000).for_each(|n| batch.put(Keyspace::Data, &key(n), b"other")),
            false => batch.delete(Keyspace::Data, &key(5500)),
        }
        engine.write(batch.clone(), Durability::Buffered).expect("writes");
        assert_eq!(read_all(&engine), stored(&engine));
    }
}

/// A snapshot from before a load does not see it, and a write that is under way keeps its pages from being kept.
#[test]
fn pages_of_a_load_are_for_later_snapshots() {
    let directory = tempfile::tempdir().expect("a directory");
    let engine = Engine::open(directory.path(), &EngineOptions::default()).expect("opens");
    let before = engine.snapshot();
    write(&engine, 0..1000);
    assert_eq!(starts(&engine).len(), 1);
    assert!(!before.scan(b"\x01k", b"\x01l").seek(b"\x01k").expect("reads"));
    assert_eq!(read_all(&engine), 1000);

    let mut other = WriteBatch::new();
    other.put(Keyspace::Data, b"\x01k2500", b"value");
    let under_way = before.caches.begin(&other);
    write(&engine, 2000..3000);
    assert_eq!(starts(&engine).len(), 1);
    drop(under_way);
}

/// Entries that are deleted leave a stretch through which RocksDB has to go. Only the first reader does.
#[test]
fn a_scan_notes_where_all_is_deleted() {
    let directory = tempfile::tempdir().expect("a directory");
    let engine = Engine::open(directory.path(), &EngineOptions::default()).expect("opens");
    let key = |n: u32| format!("\x01k{n:04}").into_bytes();
    let mut batch = WriteBatch::new();
    (0..1000).for_each(|n| batch.put(Keyspace::Locks, &key(n), b"value"));
    engine.write(batch.clone(), Durability::Buffered).expect("writes");
    batch.clear();
    (0..900).for_each(|n| batch.delete(Keyspace::Locks, &key(n)));
    engine.write(batch.clone(), Durability::Buffered).expect("writes");

    for _ in 0..2 {
        let mut iter = engine.snapshot().scan_locks(b"\x01k", b"\x01l", true);
        assert!(iter.seek(b"\x01k").expect("reads"));
        assert_eq!(iter.key(), key(900));
    }
    let first = starts_in(&engine, Keyspace::Locks).first().map(|start| start.to_vec());
    assert_eq!(first, Some(b"\x01k".to_vec()));
}

/// Small scans leave a page each where no entries are. Many of these in a row must not use up the stack, and scans
/// that begin where the last one ended make the same page longer.
#[test]
fn many_pages_without_entries_follow_each_other() {
    let directory = tempfile::tempdir().expect("a directory");
    let engine = Engine::open(directory.path(), &EngineOptions::default()).expect("opens");
    let mut batch = WriteBatch::new();
    batch.put(Keyspace::Locks, b"\x01l", b"value");
    engine.write(batch.clone(), Durability::Buffered).expect("writes");
    let finds = |lower: &[u8], upper: &[u8]| {
        let mut iter = engine.snapshot().scan_locks(lower, upper, true);
        iter.seek(lower).expect("reads")
    };
    let key = |n: u32| format!("\x01k{n:05}").into_bytes();
    let pages = || starts_in(&engine, Keyspace::Locks).len();

    for n in (0..30_000).rev() {
        assert!(!finds(&key(n), &key(n + 1)));
    }
    assert_eq!(pages(), 30_000);

    for n in 30_000..31_000 {
        assert!(!finds(&key(n), &key(n + 1)));
    }
    assert_eq!(pages(), 30_000);

    // From the first page through all the others.
    assert!(finds(&key(0), b"\x01m"));
}

/// Intents come many at once and go some at a time, while scans make pages. What they show is what RocksDB shows of
/// the same snapshot.
#[test]
fn scans_beside_loads_show_their_snapshots() {
    let directory = tempfile::tempdir().expect("a directory");
    let options = EngineOptions { scan_page_bytes: 1_000, ..EngineOptions::default() };
    let engine = Engine::open(directory.path(), &options).expect("opens");
    let key = |table: u32, n: u32| format!("\x01k{table}{n:04}").into_bytes();
    let is_over = AtomicBool::new(false);

    thread::scope(|scope| {
        // Each scan reads one snapshot with pages and without them.
        for _ in 0..2 {
            scope.spawn(|| {
                while !is_over.load(Ordering::Relaxed) {
                    let snapshot = engine.snapshot();
                    let mut plain = snapshot.iter(Keyspace::Locks, b"\x01k", b"\x01l");
                    let mut paged = snapshot.scan_locks(b"\x01k", b"\x01l", true);
                    let mut found = (plain.seek(b"\x01k"), paged.seek(b"\x01k"));
                    while found == (Ok(true), Ok(true)) {
                        assert_eq!(plain.key(), paged.key());
                        assert_eq!(plain.value(), paged.value());
                        found = (plain.next(), paged.next());
                    }
                    assert_eq!(found, (Ok(false), Ok(false)));
                }
            });
        }

        // Meanwhile loads write their intents, and some of these are resolved.
        for round in 0..200u32 {
            let table = round % 3;
            let mut batch = WriteBatch::new();
            let value = round.to_le_bytes();
            (0..600).for_each(|n| batch.put(Keyspace::Locks, &key(table, n), &value));
            engine.write(batch.clone(), Durability::Buffered).expect("writes");
            for first in (0..600).step_by(300).take(round as usize % 4) {
                batch.clear();
                let resolved = first..first + 300;
                resolved.for_each(|n| batch.delete(Keyspace::Locks, &key(table, n)));
                engine.write(batch.clone(), Durability::Buffered).expect("writes");
            }
        }
        is_over.store(true, Ordering::Relaxed);
    });
}
