//! The feed skips old table files, and misses no version by that. The simulator's store has no files.
//!
//! The bounds of files belong to a process. So the test starts itself several times, and each run goes on with the same store.

use base::api::changes::ChangesRequest;
use base::layout::{index_prefix, table_span};
use base::{Key, Span, SpanSet, Timestamp};
use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;
use storage::mvcc::{History, put_version};
use storage::{BatchOp, Durability, Engine, EngineOptions, Keyspace, WriteBatch};

const TABLE: u32 = 20_000;
/// Three pages of the feed, if it reads them.
const OLD_ROWS: u32 = 70_000;
const RUNS: u64 = 3;
const STEPS: u64 = 60;

const FOLDER: &str = "FILE_TIMES_FOLDER";
const RUN: &str = "FILE_TIMES_RUN";

type Versions = BTreeSet<(Timestamp, Key)>;

fn key(index: u16, row: u32) -> Key {
    [&index_prefix(TABLE, index)[..], &row.to_be_bytes()].concat().into()
}

fn random(step: u64, draw: u64) -> u64 {
    let mixed = (step * 16 + draw + 1).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    (mixed ^ mixed >> 29).wrapping_mul(0xbf58_476d_1ce4_e5b9) >> 32
}

fn is_load(step: u64) -> bool {
    step % 7 == 3
}

/// The ascending keys that a step writes. A load has an index of its own.
fn keys_of(step: u64) -> BTreeSet<Key> {
    match step {
        0 => (0..OLD_ROWS).map(|row| key(1, row)).collect(),
        _ if is_load(step) => (0..50).map(|row| key(2 + step as u16, row)).collect(),
        _ => (0..4).map(|draw| key(1, random(step, draw) as u32 % OLD_ROWS)).collect(),
    }
}

/// Some intents are resolved after later commits, but no version is newer than its step.
fn timestamp_of(step: u64) -> Timestamp {
    Timestamp(if step % 5 == 4 { 10 * step - 15 } else { 10 * step + 10 })
}

fn write(engine: &Engine, step: u64) {
    let (keys, mut batch) = (keys_of(step), WriteBatch::new());
    for key in &keys {
        put_version(&mut batch, key, timestamp_of(step), Some(&b"value"[..]), None);
    }
    if !is_load(step) {
        return engine.write(batch, Durability::Synced).expect("a write");
    }

    let span = Span::new(key(2 + step as u16, 0), key(2 + step as u16, u32::MAX));
    let mut files = engine.sorted_files(&SpanSet::from(span)).expect("files").expect("no versions");
    for (_, op) in batch.iter() {
        if let BatchOp::Put(key, value) = op {
            files.put(key, value).expect("an entry");
        }
    }
    engine.ingest(files).expect("an ingestion");
}

/// The versions above a timestamp, and the number of pages.
fn feed(engine: &Engine, after: Timestamp) -> (Versions, usize) {
    let (table, upto) = (table_span(TABLE), Timestamp(1 << 40));
    let (mut found, mut pages, mut next) = (Versions::new(), 0, Some((table.start.clone(), upto)));
    while let Some((start, first_upto)) = next {
        let spans = vec![Span::new(start, table.end.clone())];
        let (with_previous, limit_bytes) = (false, u64::MAX);
        let request = ChangesRequest { spans, after, upto, first_upto, with_previous, limit_bytes };
        let mut history = History::new(&engine.snapshot(), &table, &request);
        next = history.read(&request.spans[0]).expect("a page");
        found.extend(history.changes.into_iter().map(|change| (change.ts, change.key)));
        pages += 1;
    }
    (found, pages)
}

fn go_on(folder: &Path, run: u64) {
    let engine = Engine::open(folder, &EngineOptions::default()).expect("opens");
    let draw = Timestamp(10 * run * STEPS + 1);
    engine.note_draw(draw);
    if run > 0 {
        assert_eq!(feed(&engine, draw), (Versions::new(), 1), "old files are skipped");
    }

    for step in run * STEPS..(run + 1) * STEPS {
        write(&engine, step);
        let row = random(step, 4) as u32 % OLD_ROWS;
        match random(step, 5) % 8 {
            0..=3 => engine.start_flush(),
            4 => engine.compact(Keyspace::Data, &key(1, row), &key(1, row + 1_000)),
            5 => engine.compact(Keyspace::Data, &key(2, 0), &table_span(TABLE).end),
            _ => {}
        }

        // Also from before the draw.
        let after = Timestamp((10 * step).saturating_sub(random(step, 6) % 150).max(10));
        let wanted = (1..=step).filter(|earlier| timestamp_of(*earlier) > after);
        let versions = |step| keys_of(step).into_iter().map(move |key| (timestamp_of(step), key));
        assert_eq!(feed(&engine, after).0, wanted.flat_map(versions).collect(), "step {step}");
    }
    engine.compact(Keyspace::Data, &[], &[]);
}

#[test]
fn no_version_is_missed() {
    if let (Some(folder), Ok(run)) = (std::env::var_os(FOLDER), std::env::var(RUN)) {
        return go_on(Path::new(&folder), run.parse().expect("a number"));
    }

    let folder = tempfile::tempdir().expect("a folder");
    for run in 0..RUNS {
        let output = Command::new(std::env::current_exe().expect("this program"))
            .args(["--exact", "file_times::no_version_is_missed"])
            .env(FOLDER, folder.path())
            .env(RUN, run.to_string())
            .output()
            .expect("runs");
        let printed = String::from_utf8_lossy(&output.stdout);
        assert!(printed.contains("ok. 1 passed"), "run {run}: {printed}");
    }
}
