//! Each file of a data directory is cut, changed and removed. The answers stay right, or an error names the file.

use base::{Key, RangeId, Span, SpanSet};
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use storage::raft_log::{self, LogEntry};
use storage::spool::{SegmentLimits, Spool};
use storage::{Durability, Engine, EngineOptions, Keyspace, Patch, StorageError, WriteBatch};
use storage::{StorageResult, chunks};
use tempfile::TempDir;

type Files = BTreeMap<PathBuf, Vec<u8>>;
type Entries = Vec<(Keyspace, Vec<u8>, Vec<u8>)>;

const FAULTS: [(&str, fn(&[u8]) -> Option<Vec<u8>>); 7] = [
    ("removed", |_| None),
    ("emptied", |_| Some(Vec::new())),
    ("halved", |bytes| Some(bytes[..used(bytes) / 2].to_vec())),
    ("without its last byte", |bytes| Some(bytes[..used(bytes).saturating_sub(1)].to_vec())),
    ("with a wrong first bit", |bytes| Some(flipped(bytes, 0))),
    ("with a wrong bit in the middle", |bytes| Some(flipped(bytes, used(bytes) / 2))),
    ("with a wrong last bit", |bytes| Some(flipped(bytes, used(bytes).saturating_sub(1)))),
];

const LIMITS: SegmentLimits = SegmentLimits { bytes: 1 << 20, batch_bytes: 4 << 10 };

/// A segment of the log ends with zeroes.
fn used(bytes: &[u8]) -> usize {
    bytes.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1)
}

fn flipped(bytes: &[u8], at: usize) -> Vec<u8> {
    let mut bytes = bytes.to_vec();
    bytes.get_mut(at).into_iter().for_each(|byte| *byte ^= 0x10);
    bytes
}

fn open(path: &Path) -> StorageResult<Engine> {
    let options = EngineOptions {
        may_lose_files: true,
        log_segment_bytes: 40 << 10,
        ..EngineOptions::default()
    };
    Engine::open(path, &options)
}

/// Those that an open store deletes meanwhile are left out.
fn read_files(root: &Path) -> Files {
    let (mut files, mut folders) = (Files::new(), vec![root.to_path_buf()]);
    while let Some(folder) = folders.pop() {
        for path in fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()) {
            match fs::read(&path) {
                Ok(bytes) => drop(files.insert(path.strip_prefix(root).unwrap().into(), bytes)),
                Err(_) => folders.extend(path.is_dir().then_some(path)),
            }
        }
    }
    files
}

fn write_files(files: &Files) -> TempDir {
    let directory = tempfile::tempdir().unwrap();
    for (name, bytes) in files {
        let path = directory.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, bytes).unwrap();
    }
    directory
}

/// With a timestamp, and a value that does not compress.
fn row(table: u8, number: u32) -> (Vec<u8>, Vec<u8>) {
    let mix = |word: u64| (u64::from(number) * 8 + word + 1).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    let value = (0..8).flat_map(|word| mix(word).to_le_bytes()).collect();
    ([&[table][..], &number.to_be_bytes(), &[7; 8]].concat(), value)
}

fn write_rows(engine: &Engine, keyspace: Keyspace, table: u8, numbers: impl Iterator<Item = u32>) {
    let mut batch = WriteBatch::new();
    for (key, value) in numbers.map(|number| row(table, number)) {
        batch.put(keyspace, &key, &value);
    }
    engine.write(batch, Durability::Synced).unwrap();
}

fn flush(engine: &Engine) {
    Spool::new(engine, RangeId(1), 1).prepare_store().unwrap();
}

fn table(number: u8) -> SpanSet {
    Span::prefix(vec![number].into()).into()
}

fn entries(engine: &Engine) -> StorageResult<Entries> {
    let mut all = Entries::new();
    for keyspace in Keyspace::ALL {
        // The store keeps records of its own below this key.
        let mut iter =
            engine.iter(keyspace, if keyspace == Keyspace::Local { &[1] } else { &[] }, &[]);
        let mut is_valid = iter.seek_to_first()?;
        while is_valid {
            all.push((keyspace, iter.key().to_vec(), iter.value().to_vec()));
            is_valid = iter.next()?;
        }
    }
    Ok(all)
}

/// Table files of two levels and of a load, a blob file, a spool, and a log that a kill has left.
fn directory(is_replicated: bool) -> (Files, Entries) {
    let directory = tempfile::tempdir().unwrap();
    let engine = open(directory.path()).unwrap();
    engine.set_replicated(is_replicated).unwrap();

    let mut batch = WriteBatch::new();
    let entry = |index| LogEntry {
        index,
        term: 1,
        data: vec![3; if index == 2 { 70_000 } else { 9 }].into(),
    };
    raft_log::append(&mut batch, RangeId(1), &[1, 2, 3, 4, 5].map(entry), None);
    engine.write(batch, Durability::Synced).unwrap();
    for keyspace in [Keyspace::Data, Keyspace::Locks, Keyspace::Local] {
        write_rows(&engine, keyspace, 1, 0..600);
    }
    engine.compact(Keyspace::Data, &[], &[]);

    // If these files were forgotten, a deleted row would come back.
    let mut batch = WriteBatch::new();
    batch.delete(Keyspace::Data, &row(1, 301).0);
    engine.write(batch, Durability::Synced).unwrap();
    write_rows(&engine, Keyspace::Data, 1, (0..900).step_by(2));
    flush(&engine);

    let mut spool = Spool::new(&engine, RangeId(2), 1).writer(table(1), Vec::new(), LIMITS);
    chunks::export(&engine.live(), &table(1), 1 << 20)
        .for_each(|chunk| spool.add(&chunk.unwrap()).unwrap());
    spool.checkpoint().unwrap();
    let mut load = engine.sorted_files(&table(2)).unwrap().unwrap();
    (0..600).map(|number| row(2, number)).for_each(|(key, value)| load.put(&key, &value).unwrap());
    engine.ingest(load).unwrap();
    drop((spool, engine));

    // The closed store gets the log of its next start. So no compaction changes what is copied.
    let mut files = read_files(directory.path());
    let engine = open(directory.path()).unwrap();
    (0..10).for_each(|part| write_rows(&engine, Keyspace::Data, 3, part * 100..(part + 1) * 100));
    let is_log = |name: &Path| name.starts_with("log") || name == Path::new("SYNCED");
    files.retain(|name, _| !is_log(name));
    files.extend(read_files(directory.path()).into_iter().filter(|(name, _)| is_log(name)));
    (files, entries(&engine).unwrap())
}

fn with_fault(whole: &Files, name: &Path, fault: fn(&[u8]) -> Option<Vec<u8>>) -> Files {
    let mut files = whole.clone();
    files.remove(name);
    files.extend(fault(&whole[name]).map(|bytes| (name.into(), bytes)));
    files
}

fn assert_names(error: &StorageError, files: &Files, name: &Path, case: &str) {
    let expected = match name.extension().and_then(|ending| ending.to_str()) {
        // Nothing knows the name of a missing segment, and RocksDB tells that of no blob file.
        Some("wal") if !files.contains_key(name) => "/log",
        Some("blob") => ".blob",
        // It may have got another name in the store.
        Some("sst") if name.starts_with("raft-snapshots") => ".sst",
        _ => name.file_name().unwrap().to_str().unwrap(),
    };
    assert!(error.to_string().contains(expected), "{case}: {error}");
}

/// A spool is begun anew, or installs the right rows.
fn install_spool(engine: &Engine) -> StorageResult<()> {
    let spool = Spool::new(engine, RangeId(2), 1);
    spool.resume(LIMITS)?.map_or(Ok(()), |_| spool.install(0, &table(1)).map(drop))
}

#[test]
fn a_single_store_answers_right_or_names_the_file() {
    let (whole, right) = directory(false);
    for ending in ["sst", "blob", "wal", "log"] {
        assert!(whole.keys().any(|name| name.extension() == Some(ending.as_ref())), "{ending}");
    }

    let mut refused = Vec::new();
    for (name, (how, fault)) in whole.keys().flat_map(|name| FAULTS.map(|fault| (name, fault))) {
        let (files, case) = (with_fault(&whole, name, fault), format!("{} {how}", name.display()));
        let directory = write_files(&files);
        match open(directory.path()) {
            Err(error) => {
                assert_names(&error, &files, name, &case);
                assert!(
                    read_files(directory.path()) == files,
                    "{case}: the refusal has changed files"
                );
                refused.push(case);
            }
            Ok(engine) => {
                let installed = if name.starts_with("raft-snapshots") {
                    install_spool(&engine)
                } else {
                    Ok(())
                };
                match installed.and_then(|()| entries(&engine)) {
                    Ok(found) => assert!(found == right, "{case}: wrong answers"),
                    Err(error) => assert_names(&error, &files, name, &case),
                }
            }
        }
    }
    assert_eq!(refused.iter().filter(|case| case.contains("MANIFEST-")).count(), FAULTS.len());
}

/// Does what a node does, with a store that has the same entries in place of its peers. It ends after so many patches.
fn repair(engine: &Engine, peer: &Engine, patches: usize) {
    let fetch = |keyspace, rest: &Span| {
        let patch = peer.snapshot().patch(keyspace, rest, 16 << 10).unwrap();
        engine.apply_patch(&patch).map(|()| patch.span.end)
    };
    let mut turns = 0..patches;
    for keyspace in Keyspace::ALL {
        while let Some(hole) = engine.holes(keyspace).first() {
            let Some(_) = turns.next() else { return };
            fetch(keyspace, hole).unwrap();
        }
    }

    let mut files = Vec::new();
    while engine.begin_repairs(&mut files).is_err() {
        std::thread::yield_now();
    }
    for mut file in files {
        let mut rest = file.span.clone();
        while !rest.is_empty() {
            let Some(_) = turns.next() else { return };
            let copied = engine.rewrite(|view| view.patch(file.keyspace, &rest, 16 << 10));
            rest.start = copied.or_else(|_| fetch(file.keyspace, &rest)).unwrap();
        }
        assert_eq!(engine.drop_file(&mut file), Ok(true));
    }
    engine.end_repairs().unwrap();
}

fn files_of_rows(files: &Files) -> Vec<&PathBuf> {
    let has = |bytes: &[u8], text: &[u8]| bytes.windows(text.len()).any(|window| window == text);
    let is_of_rows = |(name, bytes): &(&PathBuf, &Vec<u8>)| {
        name.starts_with("store")
            && name.extension() == Some("sst".as_ref())
            && (has(bytes, b"without_timestamp") || has(bytes, b"namelocks"))
    };
    files.iter().filter(is_of_rows).map(|(name, _)| name).collect()
}

#[test]
fn a_replicated_store_is_repaired_although_the_repair_is_interrupted() {
    let (whole, right) = directory(true);
    let peer_directory = write_files(&whole);
    let (peer, names) = (open(peer_directory.path()).unwrap(), files_of_rows(&whole));
    assert_eq!(names.len(), 4);

    let mut reopenings = 0;
    for (name, (how, fault)) in
        names.iter().flat_map(|name| [0, 2, 5, 6].map(|at| (name, FAULTS[at])))
    {
        let (files, case) = (with_fault(&whole, name, fault), format!("{} {how}", name.display()));
        let directory = write_files(&files);
        let mut engine = open(directory.path()).unwrap_or_else(|error| panic!("{case}: {error}"));
        assert_names(&entries(&engine).expect_err(&case), &files, name, &case);

        repair(&engine, &peer, 1);
        drop(engine);
        engine = open(directory.path()).unwrap();
        assert!(
            engine.is_damaged() && entries(&engine).ok().is_none_or(|found| found == right),
            "{case}"
        );

        repair(&engine, &peer, usize::MAX);
        if engine.needs_reopening() {
            drop(engine);
            (engine, reopenings) = (open(directory.path()).unwrap(), reopenings + 1);
        }
        Keyspace::ALL.into_iter().for_each(|keyspace| engine.compact(keyspace, &[], &[]));
        assert!(entries(&engine).unwrap() == right, "{case}: wrong answers");
        assert_eq!(engine.damage(), None, "{case}");

        drop(engine);
        assert_eq!(open(directory.path()).unwrap().damage(), None, "{case}");
        let left = read_files(directory.path());
        assert!(!left.keys().any(|own| own.file_stem() == name.file_stem()), "{case}: it stays");
    }
    assert!((1..=2).contains(&reopenings), "only the first level needs one: {reopenings}");
}

#[test]
fn a_damaged_file_stays_while_an_older_snapshot_may_read_it() {
    let directory = tempfile::tempdir().unwrap();
    let engine = open(directory.path()).unwrap();
    write_rows(&engine, Keyspace::Data, 1, 0..600);
    engine.compact(Keyspace::Data, &[], &[]);
    let name = files_of_rows(&read_files(directory.path()))[0].clone();
    engine.report_damage(&format!("a wrong checksum in {}", name.display()));

    let (old, mut files) = (engine.snapshot(), Vec::new());
    while engine.begin_repairs(&mut files).is_err() {
        std::thread::yield_now();
    }
    engine.rewrite(|view| view.patch(Keyspace::Data, &files[0].span, usize::MAX)).unwrap();
    assert_eq!(engine.drop_file(&mut files[0]), Ok(false));
    assert!(old.get(Keyspace::Data, &row(1, 7).0).unwrap().is_some());

    drop(old);
    assert_eq!(engine.drop_file(&mut files[0]), Ok(true));
    engine.end_repairs().unwrap();
    assert_eq!((engine.damage(), entries(&engine).unwrap().len()), (None, 600));
}

#[test]
fn a_hole_fails_its_reads_also_in_caches_and_older_snapshots() {
    let directory = tempfile::tempdir().unwrap();
    let engine = open(directory.path()).unwrap();
    let (key, mut batch) = (Key::from(vec![8, 0, 0, 0, 7, 0, 1, 9]), WriteBatch::new());
    storage::mvcc::put_version(&mut batch, &key, base::Timestamp(5), Some(b"v"), None);
    engine.write(batch, Durability::Synced).unwrap();
    let read = |view: &storage::Snapshot| {
        storage::mvcc::get(view, &key, base::Timestamp::MAX).map(|found| found.is_some())
    };
    assert_eq!(read(&engine.live()), Ok(true));

    let span = Span::point(key.clone());
    engine.add_holes(Keyspace::Data, &span.clone().into(), "a reason").unwrap();
    let (during, failed) = (engine.snapshot(), Err(StorageError::Corrupt("a reason".into())));
    assert_eq!(read(&engine.live()), failed);
    assert_eq!(engine.get(Keyspace::Data, &span.end), Ok(None));

    engine.apply_patch(&Patch { keyspace: Keyspace::Data, span, entries: Vec::new() }).unwrap();
    assert_eq!((read(&during), read(&engine.live())), (failed, Ok(false)));
    assert!(!engine.is_damaged());
}
