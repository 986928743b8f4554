use super::*;
use crate::{Durability, Iter, MemDisk, Snapshot};
use proptest::prelude::*;
use std::collections::BTreeMap;
use std::sync::atomic::AtomicU64;

type Model = BTreeMap<Vec<u8>, Vec<u8>>;

#[derive(Clone, Debug)]
enum Op {
    /// Each key with the length of its value, or without for a removal.
    Write(Vec<(Vec<u8>, Option<usize>)>),
    RemoveSpan(Vec<u8>, Vec<u8>),
    Buffer,
    /// The halves of `Buffer`, with other operations between them.
    Search,
    TakeOver,
    Pin,
    Release(usize),
    SetFull(bool),
    /// So many of the last batches are lost.
    Crash(usize),
    /// Between two bounds, from a key on, with `true` for a step forward.
    Walk([Vec<u8>; 3], Vec<bool>),
}

/// Of intents, records and check intents, and before and behind them all.
fn key() -> impl Strategy<Value = Vec<u8>> {
    (0..5_u8, prop::collection::vec(0..6_u8, 0..2)).prop_map(|(tag, row)| [vec![tag], row].concat())
}

fn op() -> impl Strategy<Value = Op> {
    let len = prop_oneof![30 => 0..40_usize, 8 => 2_000..8_000_usize];
    prop_oneof![
        40 => prop::collection::vec((key(), prop::option::weighted(0.7, len)), 1..6).prop_map(Op::Write),
        1 => (key(), key()).prop_map(|(lower, upper)| Op::RemoveSpan(lower, upper)),
        6 => Just(Op::Buffer),
        3 => Just(Op::Search),
        6 => Just(Op::TakeOver),
        4 => Just(Op::Pin),
        3 => (0..4_usize).prop_map(Op::Release),
        3 => prop::bool::weighted(0.2).prop_map(Op::SetFull),
        2 => (0..6_usize).prop_map(Op::Crash),
        8 => ([key(), key(), key()], prop::collection::vec(any::<bool>(), 0..8))
            .prop_map(|(keys, steps)| Op::Walk(keys, steps)),
    ]
}

/// A store, and what it has to show.
struct Checked {
    disk: MemDisk,
    engine: Engine,
    /// The state at the opening, and after each batch that the disk has got since.
    states: Vec<Model>,
    pins: Vec<(Snapshot, Model)>,
    search: Option<StorageResult<Option<WriteBatch>>>,
}

impl Checked {
    fn open(disk: MemDisk, model: Model) -> Checked {
        let engine = Engine::in_memory(disk.clone());
        Checked { disk, engine, states: vec![model], pins: Vec::new(), search: None }
    }

    fn model(&self) -> &Model {
        self.states.last().expect("a state")
    }

    fn run(&mut self, op: Op, fill: u8) {
        let (mut batch, mut after) = (WriteBatch::new(), self.model().clone());
        let (engine, buffer) = (&self.engine, &self.engine.caches.intents);
        match op {
            Op::Write(writes) => {
                for (key, len) in writes {
                    match len.map(|len| vec![fill; len]) {
                        Some(value) => {
                            batch.put(Keyspace::Locks, &key, &value);
                            after.insert(key, value)
                        }
                        None => {
                            batch.delete(Keyspace::Locks, &key);
                            after.remove(&key)
                        }
                    };
                }
            }
            Op::RemoveSpan(lower, upper) => {
                batch.delete_range(Keyspace::Locks, &lower, &upper);
                after.retain(|key, _| *key < lower || *key >= upper);
            }
            Op::Buffer if self.search.is_none() => drop(unless_full(engine.buffer_intents())),
            Op::Search if !buffer.is_in_use() => self.search = Some(buffer.search(engine)),
            Op::Buffer | Op::Search | Op::TakeOver => {
                self.search.take().map(|found| unless_full(buffer.take_over(engine, found)));
            }
            Op::Pin => self.pins.push((engine.snapshot(), after.clone())),
            Op::Release(at) => drop((at < self.pins.len()).then(|| self.pins.remove(at))),
            Op::SetFull(is_full) => self.disk.set_full(is_full),
            Op::Crash(lost) => {
                let kept = self.disk.unsynced().saturating_sub(lost);
                self.disk.crash(kept);
                *self = Checked::open(self.disk.clone(), self.states.swap_remove(kept));
                return;
            }
            Op::Walk(keys, steps) => {
                self.views().for_each(|(view, model)| walk(&view, model, &keys, &steps));
            }
        }

        let is_written = !batch.is_empty()
            && unless_full(self.engine.write(batch, Durability::Buffered)).is_some();
        // The buffer's own batches change nothing that a reader sees.
        let before = self.model().clone();
        self.states.resize(1 + self.disk.unsynced() - usize::from(is_written), before);
        self.states.extend(is_written.then_some(after));
    }

    fn views(&self) -> impl Iterator<Item = (Snapshot, &Model)> {
        let present = [self.engine.live(), self.engine.snapshot()].map(|view| (view, self.model()));
        self.pins.iter().map(|(view, model)| (view.clone(), model)).chain(present)
    }

    fn check(&self) {
        for (view, model) in self.views() {
            assert!(contents(view.iter(Keyspace::Locks, &[], &[])) == *model);
            for key in (0..5).flat_map(|tag| (0..6).map(move |row| [tag, row])) {
                let found = view.get(Keyspace::Locks, &key).expect("reads");
                assert!(found.as_deref() == model.get(&key[..]).map(Vec::as_slice), "{key:?}");
            }
        }

        let journal = contents(self.engine.iter(Keyspace::Local, &[], &[]));
        let stored = Snapshot { intents: IntentView::Stored, ..self.engine.snapshot() };
        let stored = contents(stored.iter(Keyspace::Locks, &[], &[]));
        assert_eq!(journal.is_empty(), !self.engine.has_buffered_intents());
        assert!(journal.is_empty() || !stored.keys().any(|key| is_intent(Keyspace::Locks, key)));
    }
}

fn unless_full<T>(result: StorageResult<T>) -> Option<T> {
    result.map_err(|error| assert_eq!(error, StorageError::DiskFull)).ok()
}

fn contents(mut iter: Iter) -> Model {
    let (mut all, mut is_valid) = (Model::new(), iter.seek_to_first().expect("iterates"));
    while is_valid {
        assert!(all.last_key_value().is_none_or(|(last, _)| &last[..] < iter.key()));
        all.insert(iter.key().to_vec(), iter.value().to_vec());
        is_valid = iter.next().expect("iterates");
    }
    all
}

fn walk(view: &Snapshot, model: &Model, [lower, upper, start]: &[Vec<u8>; 3], steps: &[bool]) {
    let keys: Vec<&Vec<u8>> = model.keys().filter(|key| (lower..upper).contains(key)).collect();
    let mut iter = view.iter(Keyspace::Locks, lower, upper);
    let (mut at, mut found) = match steps.len().is_multiple_of(2) {
        true => (keys.partition_point(|key| *key < start), iter.seek(start)),
        false => {
            (keys.partition_point(|key| *key <= start).wrapping_sub(1), iter.seek_for_prev(start))
        }
    };
    for is_forward in steps {
        let key = found.expect("iterates").then(|| iter.key());
        assert_eq!(key, keys.get(at).map(|key| &key[..]));
        if key.is_none() {
            return;
        }
        (at, found) =
            if *is_forward { (at + 1, iter.next()) } else { (at.wrapping_sub(1), iter.prev()) };
    }
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 96,
        rng_seed: prop::test_runner::RngSeed::Fixed(98),
        ..ProptestConfig::default()
    })]

    #[test]
    fn readers_and_crashes_see_the_same_as_without_a_buffer(ops in prop::collection::vec(op(), 1..120)) {
        let mut store = Checked::open(MemDisk::new(), Model::new());
        for (fill, op) in (0..).zip(ops) {
            store.run(op, fill);
            store.check();
        }
    }
}

fn intent(writer: u8, number: u64) -> Vec<u8> {
    [&[1, writer][..], &number.to_be_bytes()].concat()
}

/// Resolves a writer's last intent, and writes its next one. The version counts the resolved intents.
fn advance(engine: &Engine, writer: u8, number: u64) {
    let mut batch = WriteBatch::new();
    batch.delete(Keyspace::Locks, &intent(writer, number.wrapping_sub(1)));
    batch.put(Keyspace::Locks, &intent(writer, number), &[0; 100]);
    batch.put(Keyspace::Data, &[writer; 9], &number.to_be_bytes());
    engine.write(batch, Durability::Buffered).expect("writes");
}

fn counted(view: &Snapshot, writer: u8) -> u64 {
    let value = view.get(Keyspace::Data, &[writer; 9]).expect("reads").expect("a version");
    u64::from_be_bytes(value[..].try_into().expect("a number"))
}

#[test]
fn a_batch_of_intents_is_one_key_and_the_journal_stays_short() {
    let engine = Engine::in_memory(MemDisk::new());
    assert!(!engine.should_buffer_intents());
    (0..2).for_each(|number| advance(&engine, 0, number));
    assert!(engine.should_buffer_intents() && engine.buffer_intents() == Ok(true));

    let (keys, reads) = (engine.keys_written(), engine.read_counts());
    advance(&engine, 0, 2);
    assert_eq!(engine.keys_written() - keys, 2);
    assert!(engine.live().get(Keyspace::Locks, &intent(0, 2)).expect("reads").is_some());
    assert_eq!(engine.read_counts(), reads);

    (3..1000).for_each(|number| advance(&engine, 0, number));
    assert!(engine.has_buffered_intents());
    assert!(engine.approximate_bytes(Keyspace::Local, &[], &[]) < 4 << 10);
}

#[test]
fn a_snapshot_whose_intents_are_unknown_shows_only_versions() {
    let engine = Engine::in_memory(MemDisk::new());
    advance(&engine, 0, 0);
    let error = StorageError::Corrupt("a bad block".into());
    let intents = IntentView::Unknown(Arc::new(error.clone()));
    let view = Snapshot { intents, ..engine.snapshot() };

    assert_eq!(view.get(Keyspace::Locks, &intent(0, 0)), Err(error.clone()));
    assert_eq!(view.iter(Keyspace::Locks, &[1], &[1, 0xff]).seek_to_first(), Err(error));
    assert_eq!(counted(&view, 0), 0);
}

/// Writers, readers and moves run side by side, and the store is opened again.
#[cfg(feature = "rocksdb")]
#[test]
fn snapshots_have_whole_batches_while_the_intents_move() {
    const WRITERS: u8 = 3;
    let folder = tempfile::tempdir().expect("a folder");
    let open = || Engine::open(folder.path(), &EngineOptions::default()).expect("opens");
    let check = |engine: &Engine| {
        let view = engine.snapshot();
        let wanted: Vec<_> = (0..WRITERS).map(|own| intent(own, counted(&view, own))).collect();
        let found = contents(view.iter(Keyspace::Locks, &[1], &[1, 0xff]));
        assert_eq!(found.into_keys().collect::<Vec<_>>(), wanted);

        // An intent that is gone has its version.
        let (live, number) = (engine.live(), counted(&view, 0));
        let is_there = live.get(Keyspace::Locks, &intent(0, number)).expect("reads").is_some();
        assert!(is_there || counted(&live, 0) > number);
    };

    let (engine, running) = (open(), AtomicU64::new(WRITERS.into()));
    (0..WRITERS).for_each(|writer| advance(&engine, writer, 0));
    std::thread::scope(|threads| {
        let (engine, running) = (&engine, &running);
        for writer in 0..WRITERS {
            threads.spawn(move || {
                for number in 1..5_000 {
                    advance(engine, writer, number);
                    if (writer, number % 1_000) == (0, 500) {
                        let mut bulk = WriteBatch::new();
                        bulk.delete_range(Keyspace::Locks, &[3], &[3, 1]);
                        engine.write(bulk, Durability::Buffered).expect("writes");
                    } else if number % 100 == 0 {
                        engine.buffer_intents().expect("reads and writes");
                    }
                }
                running.fetch_sub(1, Ordering::SeqCst);
            });
        }
        while running.load(Ordering::SeqCst) > 0 {
            check(engine);
        }
    });

    engine.buffer_intents().expect("reads and writes");
    drop(engine);
    let engine = open();
    assert!(engine.has_buffered_intents());
    check(&engine);
}
