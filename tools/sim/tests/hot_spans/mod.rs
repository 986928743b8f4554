//! Scans that make and read hot spans, against a plain walk over every stored version of the same snapshot.

use crate::caught;
use base::layout::{index_prefix, index_span};
use base::zoo::{Bug, plant};
use base::{Key, Span, Timestamp};
use bytes::Bytes;
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use std::ops::{ControlFlow, Range};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::SeqCst};
use storage::{Durability, Engine, Keyspace, MemDisk, Snapshot, WriteBatch, mvcc};

const TABLE: u32 = 20_000;
const STEPS: usize = 500;

type Rows = Vec<(Key, Vec<u8>)>;

fn key(id: u32) -> Key {
    [&index_prefix(TABLE, 1)[..], &id.to_be_bytes()].concat().into()
}

fn span(ids: Range<u32>) -> Span {
    Span::new(key(ids.start), key(ids.end))
}

/// Versions at one timestamp, each with the length of its value unless it is a tombstone.
fn write(engine: &Engine, ts: u64, versions: impl IntoIterator<Item = (u32, Option<usize>)>) {
    let mut batch = WriteBatch::new();
    for (id, length) in versions {
        let value = length.map(|length| [&ts.to_be_bytes()[..], &vec![id as u8; length]].concat());
        mvcc::put_version(&mut batch, &key(id), Timestamp(ts), value.as_deref(), None);
    }
    engine.write(batch, Durability::Buffered).expect("a write");
}

/// Up to so many pages of garbage collection.
fn collect(engine: &Engine, safe_point: u64, limit: usize, pages: usize) {
    let (all, mut resume) = (index_span(TABLE, 1), None);
    for _ in 0..pages {
        let page =
            mvcc::gc::collect(&engine.snapshot(), &all, Timestamp(safe_point), resume, limit);
        let (batch, next) = page.expect("a collection");
        engine.write(batch, Durability::Buffered).expect("a write");
        let Some(next) = next else { return };
        resume = Some(next);
    }
}

/// The reference: the rows of a span, and whether it has a newer version.
fn stored(snapshot: &Snapshot, span: &Span, at: u64, reverse: bool) -> (Rows, bool) {
    let (mut rows, mut has_newer, mut decided) = (Rows::new(), false, None);
    let mut iter = snapshot.iter(Keyspace::Data, &span.start, &span.end);
    let mut is_valid = iter.seek_to_first().expect("a seek");
    while is_valid {
        let [entry, value] = [iter.key(), iter.value()].map(Bytes::copy_from_slice);
        let (key, version) = (mvcc::row_of(&entry), mvcc::version_in(&entry, &value));
        let version = version.expect("a version");
        if version.ts.0 > at {
            has_newer = true;
        } else if decided.replace(key.clone()).as_ref() != Some(&key) {
            rows.extend(version.value.map(|value| (key, value.to_vec())));
        }
        is_valid = iter.next().expect("a step");
    }

    if reverse {
        rows.reverse();
    }
    (rows, has_newer)
}

/// Scans in calls of so many rows, with `between` after each row, and compares. Answers the steps in the store.
fn check(
    (snapshot, span, at, reverse): (&Snapshot, &Span, u64, bool),
    limits: &[usize],
    between: &mut dyn FnMut(),
) -> u64 {
    let (mut scan, mut rows) =
        (mvcc::Scan::new(snapshot, span, Timestamp(at), reverse), Rows::new());
    let mut is_over = false;
    for limit in limits {
        let full = rows.len().saturating_add(*limit);
        let flow = scan.visit(&mut |key, value| {
            rows.push((Key::copy_from(key), value.to_vec()));
            between();
            if rows.len() == full { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        });
        is_over = flow.expect("a scan").is_continue();
    }

    let (mut expected, has_newer) = stored(snapshot, span, at, reverse);
    expected.truncate(limits.iter().fold(0, |sum: usize, limit| sum.saturating_add(*limit)));
    assert!(rows == expected, "{} rows for {} at {at} in {span}", rows.len(), expected.len());
    assert!(!is_over || scan.has_passed_newer() == has_newer, "newer versions at {at} in {span}");
    scan.steps()
}

/// One store under random writes, collections and scans.
struct Run {
    engine: Engine,
    rng: ChaCha8Rng,
    keys: u32,
    /// Long values make many spans of few rows.
    length_max: usize,
    now: u64,
    safe_point: u64,
}

impl Run {
    fn lag(&mut self) -> u64 {
        match self.rng.random_range(0..10) {
            0 => self.rng.random_range(0..4),
            1 => self.rng.random_range(0..60),
            _ => 0,
        }
    }

    fn ids(&mut self) -> Range<u32> {
        let start = self.rng.random_range(0..self.keys);
        start..self.rng.random_range(start + 1..=self.keys)
    }

    /// Two thirds are tombstones. Some come late, as when intents are resolved.
    fn write(&mut self, count: usize) {
        self.now += 1;
        let ts = self.now.saturating_sub(self.lag()).max(self.safe_point + 1);
        let mut ids: Vec<u32> = (0..count).map(|_| self.rng.random_range(0..self.keys)).collect();
        ids.sort_unstable();
        ids.dedup();

        // A version is never written twice.
        let snapshot = self.engine.snapshot();
        let at = |id: &u32| mvcc::get(&snapshot, &key(*id), Timestamp(ts)).expect("a read");
        ids.retain(|id| at(id).is_none_or(|version| version.ts.0 != ts));
        let version = |id| match self.rng.random_range(0..300) {
            0 => (id, Some(20_000)),
            1..100 => (id, Some(self.rng.random_range(0..=self.length_max))),
            _ => (id, None),
        };
        let versions: Vec<_> = ids.into_iter().map(version).collect();
        write(&self.engine, ts, versions);
    }

    /// True if it has taken no step in the store.
    fn scan(&mut self, (snapshot, safe_point): &(Snapshot, u64)) -> bool {
        let at = self.now.saturating_sub(self.lag()).max(*safe_point);
        let span = if self.rng.random() { index_span(TABLE, 1) } else { span(self.ids()) };
        let limits = match self.rng.random_range(0..4) {
            0 => vec![self.rng.random_range(1..20)],
            1 => vec![self.rng.random_range(1..20), 1, usize::MAX],
            _ => vec![usize::MAX],
        };

        let (reverse, mut writes) = (self.rng.random(), self.rng.random_range(-6..3));
        let mut write_beside = || {
            if writes > 0 && self.rng.random_bool(0.3) {
                writes -= 1;
                self.write(1);
            }
        };
        check((snapshot, &span, at, reverse), &limits, &mut write_beside) == 0
    }

    /// Answers how many scans were served by hot spans alone.
    fn of_seed(seed: u64) -> usize {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let (keys, length_max) = ([40, 150, 600][seed as usize % 3], [8, 3_000][seed as usize % 2]);
        let (engine, now) = (Engine::in_memory(MemDisk::new()), rng.random_range(1..100));
        let mut run = Run { engine, rng, keys, length_max, now, safe_point: 0 };
        let (mut old, mut served) = ((run.engine.snapshot(), 0), 0);

        for _ in 0..STEPS {
            match run.rng.random_range(0..200) {
                0 => {
                    let mut batch = WriteBatch::new();
                    mvcc::clear(&mut batch, &span(run.ids()));
                    run.engine.write(batch, Durability::Buffered).expect("a write");
                }
                1..5 => run.write(500),
                5..9 => {
                    run.safe_point = run.safe_point.max(run.now.saturating_sub(run.lag()));
                    let (limit, pages) = (run.rng.random_range(2..400), run.rng.random_range(1..9));
                    collect(&run.engine, run.safe_point, limit, pages);
                }
                9..30 => old = (run.engine.snapshot(), run.safe_point),
                30..40 => run.write(30),
                40..100 => run.write(2),
                100..120 => _ = run.scan(&old),
                _ => served += usize::from(run.scan(&(run.engine.snapshot(), run.safe_point))),
            }
        }
        served
    }
}

#[test]
fn scans_find_the_stored_rows() {
    for seed in testkit::seeds(0..12) {
        let served = caught(|| Run::of_seed(seed));
        let served = served.unwrap_or_else(|panic| panic!("seed {seed}: {panic}"));
        assert!(
            served >= 10 || !crate::has_usual_seeds(),
            "seed {seed}: {served} scans were served"
        );
    }
}

#[test]
fn these_scans_catch_the_bugs_of_hot_spans() {
    for bug in [
        Bug::HotSpanMissesWrite,
        Bug::HotSpanTooYoung,
        Bug::HotSpanOfOldSnapshot,
        Bug::HotSpanTakesOlderVersion,
        Bug::HotSpanIgnoresFloor,
        Bug::StaleEntryCached,
        Bug::YoungEntryRead,
    ] {
        plant(Some(bug));
        assert!((0..12).any(|seed| caught(|| Run::of_seed(seed)).is_err()), "{bug:?} is missed");
    }
    plant(None);
}

/// Only threads let a scan meet a write that has begun and not ended, or two of them.
#[test]
fn scans_beside_two_writers_find_the_stored_rows() {
    let (engine, all) = (Engine::in_memory(MemDisk::new()), index_span(TABLE, 1));
    let (now, is_over) = (AtomicU64::new(1), AtomicBool::new(false));
    let churn = |parity: u32| {
        let mut rng = ChaCha8Rng::seed_from_u64(parity.into());
        for _ in 0..1_500 {
            let (id, is_row) = (2 * rng.random_range(0..40u32) + parity, rng.random_bool(0.4));
            write(&engine, now.fetch_add(1, SeqCst), [(id, is_row.then_some(0))]);
            std::thread::yield_now();
        }
    };

    std::thread::scope(|scope| {
        let reader = scope.spawn(|| {
            for reverse in [false, true].into_iter().cycle().take_while(|_| !is_over.load(SeqCst)) {
                let (at, snapshot) = (now.load(SeqCst), engine.snapshot());
                check((&snapshot, &all, at, reverse), &[usize::MAX], &mut || {});
                std::thread::yield_now();
            }
        });
        let writers = [0, 1].map(|parity| scope.spawn(move || churn(parity)));
        let ends = writers.map(|writer| writer.join());
        is_over.store(true, SeqCst);
        assert!(reader.join().is_ok() && ends.iter().all(Result::is_ok));
    });
}

/// The keys of a table of sessions: each generation of rows deletes the last.
#[test]
fn rows_that_have_come_and_gone_cost_no_step() {
    const ROWS: u32 = 1_000;
    let ids = |generation: u32| {
        (0..ROWS).map(move |row| (generation * ROWS + row).wrapping_mul(0x9e37_79b1))
    };
    for reverse in [false, true] {
        let (engine, all) = (Engine::in_memory(MemDisk::new()), index_span(TABLE, 1));
        let replace = |generation: u32| {
            let (old, new) = (ids(generation - 1), ids(generation));
            let mut both: Vec<_> =
                old.map(|id| (id, None)).chain(new.map(|id| (id, Some(4)))).collect();
            both.sort_unstable();
            write(&engine, generation.into(), both);
        };
        let steps = |span: &Span, at| {
            check((&engine.snapshot(), span, at, reverse), &[usize::MAX], &mut || {})
        };

        (1..=10).for_each(replace);
        let first = [(); 3].map(|()| steps(&all, 10));
        assert!(first[0] > 15_000 && first[2] == 0, "{first:?}");
        assert_eq!(steps(&span(1 << 30..1 << 31), 10), 0);

        // Neither large writes nor garbage collection bring the history back.
        for generation in 11..15 {
            replace(generation);
            collect(&engine, (generation - 5).into(), 1_000, usize::MAX);
            assert_eq!(steps(&all, generation.into()), 0);
        }

        // A reader that is a little behind asks the store for what has changed.
        write(&engine, 15, ids(14).take(3).map(|id| (id, None)));
        assert!((3..20).contains(&steps(&all, 14)));
    }
}
