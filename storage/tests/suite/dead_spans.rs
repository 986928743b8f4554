//! Scans jump over dead spans, and read hot spans: they find what a walk over every entry finds, and take few steps.

use base::api::{TxnAnchor, WriteOp};
use base::{Key, Span, Timestamp, TxnId};
use proptest::prelude::*;
use std::ops::{ControlFlow, Range};
use std::sync::atomic::{AtomicU64, Ordering};
use storage::mvcc::{self, Intent, Scan, ScanMode};
use storage::{Durability, Engine, EngineOptions, Keyspace, MemDisk, Snapshot, WriteBatch};

fn key(id: u32) -> Key {
    Key::from([b"t".as_slice(), &id.to_be_bytes()].concat())
}

fn id_of(key: &[u8]) -> u32 {
    u32::from_be_bytes(key[1..5].try_into().expect("four bytes"))
}

fn span(ids: Range<u32>) -> Span {
    Span::new(key(ids.start), key(ids.end))
}

const ALL: Range<u32> = 0..u32::MAX;

/// A store with one table, and its clock.
struct Table {
    engine: Engine,
    now: u64,
    _directory: Option<tempfile::TempDir>,
}

impl Table {
    fn on_disk() -> Table {
        let directory = tempfile::tempdir().expect("a directory");
        let options = EngineOptions { scan_page_bytes: 2_000, ..EngineOptions::default() };
        let engine = Engine::open(directory.path(), &options).expect("opens");
        Table { engine, now: 0, _directory: Some(directory) }
    }

    fn in_memory() -> Table {
        Table { engine: Engine::in_memory(MemDisk::new()), now: 0, _directory: None }
    }

    fn write(&self, fill: impl FnOnce(&mut WriteBatch)) {
        let mut batch = WriteBatch::new();
        fill(&mut batch);
        self.engine.write(batch, Durability::Buffered).expect("writes");
    }

    fn versions(&self, ids: impl IntoIterator<Item = u32>, ts: u64, is_row: bool) {
        let value = is_row.then_some(&b"row"[..]);
        let put =
            |batch: &mut _, id| mvcc::put_version(batch, &key(id), Timestamp(ts), value, None);
        self.write(|batch| ids.into_iter().for_each(|id| put(batch, id)));
    }

    fn put(&mut self, ids: impl IntoIterator<Item = u32>) {
        self.now += 1;
        self.versions(ids, self.now, true);
    }

    fn delete(&mut self, ids: impl IntoIterator<Item = u32>) {
        self.now += 1;
        self.versions(ids, self.now, false);
    }

    fn intents(&self, ids: Range<u32>, are_there: bool) {
        let anchor = TxnAnchor { txn: TxnId(1), anchor: key(0) };
        let intent = Intent::new(anchor, Timestamp(1), WriteOp::Put(vec![1].into()));
        self.write(|batch| match are_there {
            true => ids.for_each(|id| mvcc::put_intent(batch, &key(id), &intent)),
            false => ids.for_each(|id| mvcc::remove_intent(batch, &key(id))),
        });
    }

    /// Up to so many rounds of garbage collection.
    fn collect(&self, safe_point: u64, limit: usize, rounds: usize) {
        let mut resume = None;
        for _ in 0..rounds {
            let (snapshot, ts) = (self.engine.snapshot(), Timestamp(safe_point));
            let round = mvcc::gc::collect(&snapshot, &span(ALL), ts, resume, limit);
            let (batch, next) = round.expect("collects");
            self.engine.write(batch, Durability::Buffered).expect("writes");
            let Some(next) = next else { return };
            resume = Some(next);
        }
    }

    /// The first rows for a reader that is `lag` behind, and the steps that they take.
    fn first(&self, count: usize, reverse: bool, lag: u64) -> (Vec<u32>, u64) {
        let at = Timestamp(self.now.saturating_sub(lag));
        let mut scan = Scan::new(&self.engine.snapshot(), &span(ALL), at, reverse);
        let rows = take(&mut scan, count);
        (rows.into_iter().map(|(id, _)| id).collect(), scan.steps())
    }
}

fn take(scan: &mut Scan, count: usize) -> Vec<(u32, u64)> {
    let rows = std::iter::from_fn(|| scan.next().expect("scans")).take(count);
    rows.map(|(key, version)| (id_of(&key), version.ts.0)).collect()
}

/// The same as a sink takes them, many at once.
fn visit(scan: &mut Scan, count: usize) -> Vec<u32> {
    let mut ids = Vec::new();
    let visited = scan.visit(&mut |key, _| {
        ids.push(id_of(key));
        if ids.len() == count { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    });
    let _ = visited.expect("scans");
    ids
}

// The work of a scan.

/// A walk over the dead rows takes tens of thousands.
const FEW_STEPS: u64 = 400;

#[test]
fn a_batch_of_scattered_keys_does_not_pass_all_deleted_entries() {
    let passed =
        || rocksdb::PerfContext::default().metric(rocksdb::PerfMetric::InternalDeleteSkippedCount);

    // With none of the keys there, one step passes all entries. With all of them, each step passes some.
    for live_every in [1, 3, 150, 1_000] {
        let mut table = Table::on_disk();
        table.put(0..60_000);
        table.delete(0..60_000);
        table.collect(table.now, 50_000, 100);
        table.intents(0..60_000, true);
        table.intents(0..60_000, false);

        let is_live = |number: &u32| number.is_multiple_of(live_every);
        let live = || (1..300).filter(is_live).map(|number| number * 200);
        let keys: Vec<Key> = (1..300).map(|number| key(number * 200)).collect();
        let before = passed();
        table.put(live());
        live().for_each(|id| table.intents(id..id + 1, true));

        let (snapshot, keys) = (table.engine.snapshot(), Vec::from_iter(&keys));
        let versions = mvcc::newest_of(&snapshot, &keys).expect("reads");
        let intents = mvcc::intents_of(&snapshot, &keys).expect("reads");
        let expected: Vec<bool> = (1..300).map(|number| is_live(&number)).collect();
        assert_eq!(Vec::from_iter(versions.iter().map(Option::is_some)), expected);
        assert_eq!(Vec::from_iter(intents.iter().map(Option::is_some)), expected);
        assert!((1..15_000).contains(&(passed() - before)), "{}", passed() - before);
    }
}

#[test]
fn a_queue_takes_as_few_steps_at_its_end_as_at_its_start() {
    for (reverse, is_collected) in [(false, false), (true, false), (false, true), (true, true)] {
        let id = |job: u32| if reverse { 1_000_000 - job } else { job };
        let mut table = Table::on_disk();
        table.put((0..10).map(id));
        for job in 0..10_000 {
            table.put([id(job + 10)]);
            let (rows, steps) = table.first(1, reverse, 0);
            assert_eq!(rows, [id(job)]);
            assert!(steps < FEW_STEPS, "{steps} steps for job {job}");
            table.delete(rows);

            // A reader that is a little behind walks over a little more.
            if job % 1_000 == 999 {
                let (rows, steps) = table.first(1, reverse, 400);
                assert_eq!(rows, [id(job - 199)]);
                assert!(steps < 2 * FEW_STEPS, "{steps} steps behind job {job}");
            }
            if is_collected && job % 2_000 == 0 {
                table.collect(table.now.saturating_sub(500), 1_000, usize::MAX);
            }
        }
    }
}

#[test]
fn jobs_in_the_middle_of_a_dead_span_leave_the_rest_of_it() {
    for reverse in [false, true] {
        let mut table = Table::on_disk();
        table.put(0..20_000);
        table.delete(0..20_000);
        table.collect(table.now, 1_000, 20);
        assert!(table.first(1, reverse, 0).1 > 20_000);

        for job in 0..1_000 {
            let id = job * 7_919 % 20_000;
            table.put([id]);
            let (rows, steps) = table.first(2, reverse, 0);
            assert_eq!(rows, [id]);
            assert!(steps < FEW_STEPS, "{steps} steps for job {job}");
            table.delete([id]);
        }
    }
}

#[test]
fn collected_rows_and_versions_are_passed_once() {
    // Row 1 is hot. Many between the rows 2 and 9,000 are gone.
    for (reverse, count) in [(false, 4), (true, 4), (true, 1), (true, 2), (false, 2)] {
        let mut table = Table::on_disk();
        table.put(1..=9_000);
        table.delete(3..9_000);
        for _ in 0..3 {
            (0..2_000).for_each(|_| table.put([1]));
            table.collect(table.now, 1_000, usize::MAX);

            let (rows, steps) = table.first(count, reverse, 0);
            let expected = if reverse { [9_000, 2, 1] } else { [1, 2, 9_000] };
            assert_eq!(rows, expected[..count.min(3)]);
            assert!(steps > 1_000 || (reverse && count < 3), "RocksDB's tombstones count");
            let (again, steps) = table.first(count, reverse, 0);
            assert!(again == rows && steps < FEW_STEPS, "{steps} steps, {reverse} {count}");
        }
    }
}

#[test]
fn hot_rows_take_one_seek_each() {
    let mut table = Table::on_disk();
    table.put(0..400);
    (0..20).for_each(|_| table.put(100..300));

    let (rows, steps) = table.first(400, false, 0);
    assert_eq!(rows, Vec::from_iter(0..400));
    assert!(steps < 520, "{steps} steps");
}

#[test]
fn a_table_that_is_filled_again_has_no_dead_spans() {
    let mut table = Table::on_disk();
    table.put(0..1_000);
    table.delete(0..1_000);
    assert_eq!(table.first(1, true, 0).0, []);
    (10_000..11_000).for_each(|id| table.put([id]));

    // Each jump would take a step more.
    let (rows, steps) = table.first(1_000, true, 0);
    assert!(rows.len() == 1_000 && steps < 1_010, "{steps} steps");
}

#[test]
fn resolved_intents_are_passed_once() {
    let passed =
        || rocksdb::PerfContext::default().metric(rocksdb::PerfMetric::InternalDeleteSkippedCount);
    for mode in [ScanMode::Forward, ScanMode::ThroughMany, ScanMode::Backward] {
        let table = Table::on_disk();
        table.intents(0..10_000, true);
        table.intents(0..10_000, false);

        // As a queue over two ranges has them: at its head and at its tail.
        for job in 0..1_000 {
            let (head, tail) = (5_000 + job, 10_000 + job);
            [head, tail].into_iter().for_each(|id| table.intents(id..id + 1, true));
            let before = passed();
            assert_eq!(intents(&table.engine.snapshot(), ALL, mode).len(), 2);
            let steps = passed() - before;
            assert!(if job == 0 { steps > 9_000 } else { steps < FEW_STEPS }, "{steps}, job {job}");
            [head, tail].into_iter().for_each(|id| table.intents(id..id + 1, false));
        }
    }
}

#[test]
#[cfg(feature = "rocksdb")]
fn intents_that_were_resolved_by_span_are_passed_once() {
    let compared =
        || rocksdb::PerfContext::default().metric(rocksdb::PerfMetric::UserKeyComparisonCount);
    let table = Table::on_disk();
    table.intents(0..10_001, true);
    table.write(|batch| mvcc::remove_intents(batch, &span(0..10_000)));

    let costs = [(); 2].map(|()| {
        let before = compared();
        assert_eq!(intents(&table.engine.snapshot(), ALL, ScanMode::Forward), [10_000]);
        compared() - before
    });
    assert!(costs[0] > 10_000 && costs[1] < 1_000, "{costs:?} comparisons");
}

#[test]
fn rows_that_intents_delete_stay_out_of_scans_until_a_row_may_come() {
    let mut table = Table::in_memory();
    table.put(0..100);
    table.intents(0..100, true);
    let rest = |table: &Table, at, reverse| {
        mvcc::without_deleted(&table.engine.snapshot(), &span(0..100), Timestamp(at), reverse)
    };
    let before = table.engine.snapshot();
    table.put([90]);
    mvcc::note_deleted(&before, &span(0..100), Timestamp(1), 100);
    assert_eq!(rest(&table, 0, false), span(0..100));

    // The intents are resolved.
    table.delete(0..90);
    table.intents(0..100, false);
    assert_eq!(rest(&table, 9, false), span(90..100));

    table.intents(40..41, true);
    assert_eq!(rest(&table, 9, false), span(40..100));
    table.put([95]);
    let Span { start, end } = rest(&table, 9, true);
    assert!(start == key(0) && key(95) < end && end <= key(96));
}

// The answers of a scan.

fn intents(snapshot: &Snapshot, ids: Range<u32>, mode: ScanMode) -> Vec<u32> {
    let mut found = Vec::new();
    let visited = mvcc::visit_intents(snapshot, &span(ids), mode, &mut |key, _| {
        found.push(id_of(key));
        ControlFlow::Continue(())
    });
    visited.expect("reads");
    found
}

/// The key and value of every entry.
fn entries(snapshot: &Snapshot, keyspace: Keyspace) -> Vec<(Vec<u8>, Vec<u8>)> {
    let (mut iter, mut all) = (snapshot.iter(keyspace, &[], &[]), Vec::new());
    let mut is_valid = iter.seek_to_first().expect("iterates");
    while is_valid {
        all.push((iter.key().to_vec(), iter.value().to_vec()));
        is_valid = iter.next().expect("iterates");
    }
    all
}

/// Every version: its row, its timestamp, and whether it has a value.
fn versions(snapshot: &Snapshot, ids: &Range<u32>) -> Vec<(u32, u64, bool)> {
    let all = entries(snapshot, Keyspace::Data).into_iter().map(|(key, value)| {
        let version = mvcc::version_in(&key.clone().into(), &value.into()).expect("a version");
        (id_of(&key), version.ts.0, version.value.is_some())
    });
    all.filter(|(id, ..)| ids.contains(id)).collect()
}

/// The rows that a walk over every entry finds.
fn rows(snapshot: &Snapshot, ids: &Range<u32>, at: u64, reverse: bool) -> Vec<(u32, u64)> {
    let mut visible = versions(snapshot, ids);
    visible.retain(|(_, ts, _)| *ts <= at);
    visible.dedup_by_key(|(id, ..)| *id);
    let rows = visible.into_iter().filter(|(.., is_row)| *is_row).map(|(id, ts, _)| (id, ts));
    if reverse { rows.rev().collect() } else { rows.collect() }
}

#[derive(Clone, Debug)]
enum Op {
    /// Rows or tombstones, so far in the past.
    Write(Range<u32>, bool, u64),
    Update(u32, usize),
    Intents(Range<u32>, bool),
    Collect {
        lag: u64,
        rounds: usize,
    },
    Clear(Range<u32>),
    Snapshot,
    Read(Read),
}

#[derive(Clone, Debug)]
struct Read {
    /// So many snapshots and timestamps back.
    age: usize,
    lag: u64,
    ids: Range<u32>,
    reverse: bool,
    /// Rows after which the scan pauses, and keys that it skips then.
    pause: usize,
    skipped: u32,
}

fn op(keys: u32) -> impl Strategy<Value = Op> {
    let ids = move || {
        let length = prop_oneof![1..3u32, 1..keys];
        (0..keys, length).prop_map(|(start, length)| start..start + length)
    };
    let lag = || prop_oneof![3 => Just(0u64), 1 => 0..12u64];
    let read =
        (lag(), lag(), prop_oneof![ids(), Just(0..9_999)], any::<bool>(), 1..4usize, 0..keys);
    prop_oneof![
        10 => (ids(), prop::bool::weighted(0.4), lag())
            .prop_map(|(ids, is_row, lag)| Op::Write(ids, is_row, lag)),
        1 => (0..keys, 1..keys as usize).prop_map(|(id, times)| Op::Update(id, times)),
        4 => (ids(), prop::bool::weighted(0.4)).prop_map(|(ids, on)| Op::Intents(ids, on)),
        2 => (lag(), 1..40usize).prop_map(|(lag, rounds)| Op::Collect { lag, rounds }),
        1 => ids().prop_map(Op::Clear),
        3 => Just(Op::Snapshot),
        14 => read.prop_map(|(age, lag, ids, reverse, pause, skipped)| {
            Op::Read(Read { age: age as usize, lag, ids, reverse, pause, skipped })
        }),
    ]
}

fn run(mut table: Table, ops: Vec<Op>) {
    let (mut snapshots, mut safe_point) = (Vec::new(), 0);
    for op in ops {
        match op {
            Op::Write(ids, is_row, lag) => {
                table.now += 1;
                table.versions(ids, table.now.saturating_sub(lag).max(safe_point + 1), is_row);
            }
            Op::Update(id, times) => (0..times).for_each(|_| table.put([id])),
            Op::Intents(ids, are_there) => table.intents(ids, are_there),
            Op::Collect { lag, rounds } => {
                safe_point = safe_point.max(table.now.saturating_sub(lag));
                table.collect(safe_point, 37, rounds);
            }
            Op::Clear(ids) => table.write(|batch| mvcc::clear(batch, &span(ids))),
            Op::Snapshot => snapshots.push((table.engine.snapshot(), safe_point)),
            Op::Read(read) => {
                let old = read.age.checked_sub(1).and_then(|age| snapshots.iter().rev().nth(age));
                let present = (table.engine.snapshot(), safe_point);
                let (snapshot, safe_point) = old.unwrap_or(&present);
                check(snapshot, table.now.saturating_sub(read.lag).max(*safe_point), &read);
            }
        }
    }
}

fn check(snapshot: &Snapshot, at: u64, read: &Read) {
    let Read { ids, reverse, pause, skipped, .. } = read.clone();
    let (all, ts) = (span(ids.clone()), Timestamp(at));
    let expected = rows(snapshot, &ids, at, reverse);
    let (head, mut tail) = (&expected[..pause.min(expected.len())], &expected[..]);

    // A scan that ends early notes other spans than one that goes on.
    let mut scan = Scan::new(snapshot, &all, ts, reverse);
    assert_eq!(take(&mut scan, pause), head);
    tail = &tail[head.len()..];
    if let Some((last, _)) = head.last().filter(|_| !reverse && skipped % 2 == 1) {
        scan.skip_to(&key(last + skipped)).expect("skips");
        tail = &tail[tail.partition_point(|(id, _)| *id < last + skipped)..];
    }
    if skipped % 3 > 0 {
        assert!(visit(&mut scan, usize::MAX).iter().eq(tail.iter().map(|(id, _)| id)));
    }

    let stored = versions(snapshot, &ids);
    let newer = mvcc::any_newer(snapshot, &all, ts, Timestamp::MAX).expect("reads");
    assert_eq!(newer.is_some(), stored.iter().any(|(_, ts, _)| *ts > at));

    let keys: Vec<Key> = ids.clone().take(400).map(key).collect();
    let keys: Vec<&Key> = keys.iter().collect();
    for (key, found) in keys.iter().zip(mvcc::newest_of(snapshot, &keys).expect("reads")) {
        assert_eq!(found, mvcc::newest(snapshot, key).expect("reads"));
    }

    let locks = entries(snapshot, Keyspace::Locks).into_iter().map(|(key, _)| id_of(&key[1..]));
    let mut locks: Vec<u32> = locks.filter(|id| ids.contains(id)).collect();
    for (key, found) in keys.iter().zip(mvcc::intents_of(snapshot, &keys).expect("reads")) {
        assert_eq!(found.is_some(), locks.binary_search(&id_of(key)).is_ok());
    }
    let forward = if pause == 1 { ScanMode::ThroughMany } else { ScanMode::Forward };
    if reverse {
        locks.reverse();
    }
    assert_eq!(intents(snapshot, ids, if reverse { ScanMode::Backward } else { forward }), locks);
}

proptest! {
    #[test]
    fn every_snapshot_finds_its_rows_in_memory(ops in prop::collection::vec(op(24), 1..150)) {
        run(Table::in_memory(), ops);
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 40, ..ProptestConfig::default() })]

    #[test]
    fn every_snapshot_finds_its_rows_on_disk(ops in prop::collection::vec(op(300), 1..120)) {
        run(Table::on_disk(), ops);
    }
}

/// A write that is too long ago to be remembered may lie in what the scan has passed.
#[test]
fn a_scan_of_an_old_snapshot_notes_nothing() {
    let mut table = Table::in_memory();
    table.delete(0..100);
    let old = table.engine.snapshot();
    table.put([50]);
    (0..70_000).for_each(|n| table.delete([1_000 + n]));

    assert_eq!(take(&mut Scan::new(&old, &span(0..100), Timestamp(1), false), 1), []);
    assert_eq!(table.first(1, false, 0).0, [50]);
}

/// Each write moves the only row to another key.
#[test]
fn scans_beside_a_writer_find_its_row() {
    let table = Table::on_disk();
    let (id, last) = (|ts: u64| (ts * 7_919 % 3_000) as u32, 5_000);
    table.versions([id(1)], 1, true);

    let written = AtomicU64::new(1);
    std::thread::scope(|scope| {
        for reverse in [false, true] {
            let (table, written) = (&table, &written);
            scope.spawn(move || {
                let times = std::iter::repeat_with(|| written.load(Ordering::SeqCst));
                for at in times.take_while(|at| *at < last) {
                    let snapshot = table.engine.snapshot();
                    let mut scan = Scan::new(&snapshot, &span(ALL), Timestamp(at), reverse);
                    assert_eq!(take(&mut scan, 2), [(id(at), at)]);
                }
            });
        }
        for ts in 2..=last {
            table.write(|batch| {
                mvcc::put_version(batch, &key(id(ts - 1)), Timestamp(ts), None, None);
                mvcc::put_version(batch, &key(id(ts)), Timestamp(ts), Some(b"row"), None);
            });
            written.store(ts, Ordering::SeqCst);
            std::thread::yield_now();
        }
    });
}

/// The ids and values of the first rows, in two calls.
fn visited(
    snapshot: &Snapshot,
    ids: Range<u32>,
    at: u64,
    limits: [usize; 2],
) -> Vec<(u32, Vec<u8>)> {
    let (mut scan, mut rows) = (Scan::new(snapshot, &span(ids), Timestamp(at), false), Vec::new());
    for limit in limits.into_iter().filter(|limit| *limit > 0) {
        let full = rows.len() + limit;
        let flow = scan.visit(&mut |key, value| {
            rows.push((id_of(key), value.to_vec()));
            if rows.len() == full { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        });
        assert!(flow.is_ok());
    }
    rows
}

#[test]
#[cfg_attr(not(feature = "rocksdb"), ignore = "needs RocksDB")]
fn scans_of_hot_rows_need_no_seek() {
    let mut table = Table::on_disk();
    (0..100).for_each(|_| table.put(0..50));
    let mut round = |id: u32| {
        table.put([id % 50, 101 + id]);
        table.delete([100 + id]);
        assert_eq!(visited(&table.engine.snapshot(), ALL, table.now, [99, 0]).len(), 51);
        table.engine.read_counts().seeks
    };

    let seeks: Vec<u64> = (0..200).map(&mut round).collect();
    assert!(seeks[0] > 0);
    assert_eq!(seeks[3], seeks[199]);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    /// Versions come out of order.
    #[test]
    fn hot_spans_show_the_stored_rows(steps in prop::collection::vec((0..200u32, 0..60u32, 0..400u64), 1_000)) {
        let (table, mut model) = (Table::in_memory(), std::collections::BTreeMap::<(u32, u64), Option<Vec<u8>>>::new());
        let mut pinned = (table.engine.snapshot(), model.clone());
        for (now, (kind, id, age)) in (1_000..).zip(steps) {
            let ts = now - [0, 0, 0, 0, 0, 0, 0, 0, age % 8, age][age as usize / 8 % 10];
            match kind {
                0 => {
                    // Only garbage collection removes versions, and it uncovers none.
                    for ((_, ts), _) in model.extract_if((id, 0)..(id + 1, 0), |_, _| true) {
                        table.write(|batch| mvcc::remove_version(batch, &key(id), Timestamp(ts)));
                    }
                }
                1..4 => pinned = (table.engine.snapshot(), model.clone()),
                4..120 if !model.contains_key(&(id, ts)) => {
                    let value = (kind % 3 == 0).then(|| now.to_string().into_bytes());
                    table.write(|batch| mvcc::put_version(batch, &key(id), Timestamp(ts), value.as_deref(), None));
                    model.insert((id, ts), value);
                }
                _ => {
                    let latest = table.engine.snapshot();
                    let (snapshot, model) = if kind % 10 == 0 { (&pinned.0, &pinned.1) } else { (&latest, &model) };
                    let (ids, limits) = (id % 3 * 5..60 - id % 2 * 20, [1 + id as usize / 2, kind as usize % 3]);
                    let row = |id| Some((id, model.range((id, 0)..=(id, ts)).next_back()?.1.clone()?));
                    let expected: Vec<_> = ids.clone().filter_map(row).take(limits[0] + limits[1]).collect();
                    prop_assert_eq!(visited(snapshot, ids, ts, limits), expected);
                }
            }
        }
    }
}
