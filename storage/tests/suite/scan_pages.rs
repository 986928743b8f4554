//! Scans through copies in memory show what their snapshot shows, whatever is written meanwhile.

use proptest::prelude::*;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use storage::{Durability, Engine, EngineOptions, Iter, Keyspace, MemDisk, Snapshot, WriteBatch};

#[derive(Clone, Debug)]
enum Op {
    Put(Vec<u8>, u8),
    Delete(Vec<u8>),
    DeleteRange(Vec<u8>, Vec<u8>),
    /// Puts many neighbouring keys at once, and deletes one of them in the same batch.
    Load(u8, u8, Option<Vec<u8>>),
    Snapshot,
    /// Forgets a snapshot.
    Release(usize),
    /// Reads a stretch of a snapshot.
    Scan(usize, Vec<u8>, Vec<u8>),
}

fn key() -> impl Strategy<Value = Vec<u8>> {
    prop::collection::vec(0u8..6, 1..3)
}

fn op() -> impl Strategy<Value = Op> {
    prop_oneof![
        6 => (key(), any::<u8>()).prop_map(|(key, value)| Op::Put(key, value)),
        2 => key().prop_map(Op::Delete),
        1 => (key(), key()).prop_map(|(lower, upper)| Op::DeleteRange(lower, upper)),
        2 => (0u8..6, any::<u8>(), prop::option::of(key()))
            .prop_map(|(first, value, deleted)| Op::Load(first, value, deleted)),
        3 => Just(Op::Snapshot),
        1 => any::<usize>().prop_map(Op::Release),
        8 => (any::<usize>(), key(), key()).prop_map(|(at, lower, upper)| Op::Scan(at, lower, upper)),
        4 => any::<usize>().prop_map(|at| Op::Scan(at, Vec::new(), vec![9])),
    ]
}

/// Room for a few pages of a few entries, so that they come and go.
fn open(directory: &tempfile::TempDir, scan_cache_bytes: usize) -> Engine {
    let options = EngineOptions {
        cache_bytes: 1 << 20,
        scan_cache_bytes,
        scan_page_bytes: 12,
        ..EngineOptions::default()
    };
    Engine::open(directory.path(), &options).expect("opens")
}

fn contents(mut iter: Iter) -> Vec<(Vec<u8>, Vec<u8>)> {
    let mut out = Vec::new();
    let mut is_valid = iter.seek_to_first().expect("iterates");
    while is_valid {
        out.push((iter.key().to_vec(), iter.value().to_vec()));
        is_valid = iter.next().expect("iterates");
    }
    out
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 100, ..ProptestConfig::default() })]

    #[test]
    fn each_snapshot_shows_its_own_state(
        ops in prop::collection::vec(op(), 1..120),
        room in prop_oneof![Just(1_000usize), Just(1 << 20)],
    ) {
        let directory = tempfile::tempdir().expect("a directory");
        let (rocks, memory) = (open(&directory, room), Engine::in_memory(MemDisk::new()));
        let mut snapshots: Vec<(Snapshot, Snapshot)> = vec![(rocks.snapshot(), memory.snapshot())];
        for op in ops {
            let mut batch = WriteBatch::new();
            match op {
                Op::Put(key, value) => batch.put(Keyspace::Data, &key, &[value; 4]),
                Op::Delete(key) => batch.delete(Keyspace::Data, &key),
                Op::DeleteRange(lower, upper) => batch.delete_range(Keyspace::Data, &lower, &upper),
                Op::Load(first, value, deleted) => {
                    (0..=255).for_each(|n| batch.put(Keyspace::Data, &[first, n], &[value]));
                    deleted.iter().for_each(|key| batch.delete(Keyspace::Data, key));
                }
                Op::Snapshot => snapshots.push((rocks.snapshot(), memory.snapshot())),
                Op::Release(at) if snapshots.len() > 1 => {
                    snapshots.swap_remove(at % snapshots.len());
                }
                Op::Release(_) => {}
                Op::Scan(at, lower, upper) => {
                    let (left, right) = &snapshots[at % snapshots.len()];
                    let right = contents(right.scan(&lower, &upper));
                    prop_assert_eq!(contents(left.scan(&lower, &upper)), right);
                }
            }
            rocks.write(batch.clone(), Durability::Buffered).expect("writes");
            memory.write(batch, Durability::Buffered).expect("writes");
        }
    }
}

/// Every batch sets all keys to the same number, so no snapshot shows two numbers.
#[test]
fn scans_beside_writers_see_whole_batches() {
    let directory = tempfile::tempdir().expect("a directory");
    let engine = open(&directory, 1 << 20);
    let write = |number: u32| {
        let mut batch = WriteBatch::new();
        for key in 0u8..40 {
            batch.put(Keyspace::Data, &[key], &number.to_le_bytes());
        }
        engine.write(batch, Durability::Buffered).expect("writes");
    };
    write(0);

    let is_over = AtomicBool::new(false);
    thread::scope(|scope| {
        for _ in 0..2 {
            scope.spawn(|| {
                while !is_over.load(Ordering::Relaxed) {
                    let snapshot = engine.snapshot();
                    for _ in 0..3 {
                        let rows = contents(snapshot.scan(&[], &[0xff]));
                        assert_eq!(rows.len(), 40);
                        assert!(rows.iter().all(|(_, value)| *value == rows[0].1), "{rows:?}");
                    }
                }
            });
        }
        for number in 1..3_000 {
            write(number);
            if number % 7 == 0 {
                thread::yield_now();
            }
        }
        is_over.store(true, Ordering::Relaxed);
    });
}
