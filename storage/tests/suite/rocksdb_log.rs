//! The migration of a directory up to format 5, whose batches lie in RocksDB's log.

use base::Version;
use std::fs;
use std::path::{Path, PathBuf};
use storage::{Durability, Engine, EngineOptions, Keyspace, StorageError, WriteBatch};

/// Bytes of a block of a log file, and of the header of a record.
const BLOCK: usize = 32 << 10;
const HEADER: usize = 7;

const ROWS_IN_FILE: u32 = 400;

fn open(path: &Path) -> Result<Engine, StorageError> {
    Engine::open(path, &EngineOptions::default())
}

/// How an old program has left its store.
#[derive(Clone, Copy, Debug, Default)]
struct History {
    files: u32,
    /// The number of rows that were synced.
    synced: u32,
    /// The manifest knows the last sequence number.
    ends_with_flush: bool,
    /// The rows of the first file were flushed.
    flushes_first: bool,
    /// The manifest lists no log files, and the mark has no count of batches.
    is_earliest: bool,
}

/// A closed store whose numbered rows lie in RocksDB's log files.
struct Logs {
    directory: tempfile::TempDir,
    rows: u32,
}

impl Logs {
    fn write(history: History) -> Logs {
        let directory = tempfile::tempdir().unwrap();
        fs::write(directory.path().join("FORMAT"), "sharddb data directory\nformat 3\n").unwrap();
        let mut options = rocksdb::Options::default();
        options.create_if_missing(true);
        options.create_missing_column_families(true);
        options.set_track_and_verify_wals_in_manifest(!history.is_earliest);
        let store = directory.path().join("store");
        let db = rocksdb::DB::open_cf(&options, store, Keyspace::ALL.map(Keyspace::name)).unwrap();
        let [locks, local] = ["locks", "local"].map(|name| db.cf_handle(name).unwrap());

        let rows = history.files * ROWS_IN_FILE;
        for row in 0..rows {
            // The flush of another keyspace begins a new file, and the old one is still needed.
            if row > 0 && row.is_multiple_of(ROWS_IN_FILE) {
                db.flush_cf(local).unwrap();
            }
            if row == ROWS_IN_FILE && history.flushes_first {
                db.flush_cf(locks).unwrap();
            }

            let mut batch = rocksdb::WriteBatch::default();
            batch.put_cf(local, b"other", b"value");
            batch.put_cf(locks, row.to_be_bytes(), vec![1; 200 + row as usize % 500]);
            let is_synced = row + 1 == history.synced;
            if is_synced && !history.is_earliest {
                batch.put(b"synced batches", 1_u64.to_le_bytes());
            }
            db.write(batch).unwrap();

            if is_synced {
                db.flush_wal(true).unwrap();
                let change = db.latest_sequence_number();
                let mark = [change, !change, 1, !1].map(u64::to_le_bytes).concat();
                let length = if history.is_earliest { 16 } else { 32 };
                fs::write(directory.path().join("SYNCED"), &mark[..length]).unwrap();
            }
        }
        if history.ends_with_flush {
            db.compact_range_cf(local, None::<&[u8]>, None::<&[u8]>);
        }
        drop(db);
        Logs { directory, rows }
    }

    /// The log files that are not empty, oldest first.
    fn files(&self) -> Vec<PathBuf> {
        let files = fs::read_dir(self.directory.path().join("store")).unwrap();
        let mut files: Vec<PathBuf> = files.map(|entry| entry.unwrap().path()).collect();
        files.retain(|path| path.extension().is_some_and(|ending| ending == "log"));
        files.retain(|path| fs::metadata(path).unwrap().len() > 0);
        files.sort();
        files
    }

    /// Opens the store, checks that no row is missing before another one, and counts them.
    fn count(&self) -> Result<u32, StorageError> {
        let mut iter = open(self.directory.path())?.iter(Keyspace::Locks, &[], &[]);
        let mut is_valid = iter.seek_to_first()?;
        let mut count = 0u32;
        while is_valid {
            assert_eq!(iter.key(), count.to_be_bytes(), "a row from the middle is lost");
            count += 1;
            is_valid = iter.next()?;
        }
        Ok(count)
    }
}

/// The offsets at which the batches of a log file begin.
fn batch_starts(file: &[u8]) -> Vec<usize> {
    let (mut starts, mut at) = (Vec::new(), 0);
    while at + HEADER <= file.len() {
        if matches!(file[at + 6], 1 | 2) {
            starts.push(at);
        }
        at += HEADER + usize::from(u16::from_le_bytes([file[at + 4], file[at + 5]]));
        if BLOCK - at % BLOCK < HEADER {
            at = at.next_multiple_of(BLOCK);
        }
    }
    starts
}

/// A log file with holes of every shape. `None` is a missing file.
fn with_holes(file: &[u8]) -> Vec<(&'static str, Option<Vec<u8>>)> {
    let zeroed = |range: std::ops::Range<usize>| {
        let mut file = file.to_vec();
        file[range].fill(0);
        Some(file)
    };
    let starts = batch_starts(file);
    let batch = starts[starts.len() / 2];

    // RocksDB notices zeroes only if a fragment follows them, so whole batches are moved up to the
    // next block.
    let unnoticed = |from: usize| {
        let next = starts[starts.iter().position(|start| *start == from).unwrap() + 3];
        let end = starts.iter().rfind(|start| **start <= next.next_multiple_of(BLOCK)).unwrap();
        let mut holed = file[..from].to_vec();
        holed.resize((from + HEADER).next_multiple_of(BLOCK), 0);
        holed.extend(&file[next..*end.max(&next)]);
        Some(holed)
    };

    vec![
        ("cut in a batch", Some(file[..batch + 20].to_vec())),
        ("cut between batches", Some(file[..batch].to_vec())),
        ("zeroes up to a block's end", zeroed(batch..(batch + 1).next_multiple_of(BLOCK))),
        ("a zeroed header", zeroed(batch..batch + HEADER)),
        ("zeroed blocks", zeroed(BLOCK..3 * BLOCK)),
        ("zeroes before whole batches", unnoticed(batch)),
        ("zeroes before the first batch", unnoticed(0)),
        ("a zeroed first block", zeroed(0..BLOCK)),
        ("nothing but zeroes", zeroed(0..file.len())),
        (
            "a wrong bit",
            Some([&file[..batch + 30], &[file[batch + 30] ^ 0x40], &file[batch + 31..]].concat()),
        ),
        ("empty", Some(Vec::new())),
        ("missing", None),
    ]
}

fn replace(path: &Path, contents: Option<&[u8]>) {
    contents.map_or_else(|| fs::remove_file(path), |bytes| fs::write(path, bytes)).unwrap();
}

#[test]
fn a_hole_among_synced_writes_is_refused_whatever_its_shape() {
    let whole = History { files: 3, synced: 3 * ROWS_IN_FILE, ..History::default() };
    let flushed = History { ends_with_flush: true, ..whole };
    for history in [
        whole,
        flushed,
        History { files: 1, synced: ROWS_IN_FILE, ..flushed },
        History { is_earliest: true, ..flushed },
        History { is_earliest: true, flushes_first: true, ..flushed },
    ] {
        let logs = Logs::write(history);
        let files = logs.files();
        assert_eq!(files.len() as u32, history.files - u32::from(history.flushes_first));

        for path in &files {
            let whole = fs::read(path).unwrap();
            for (shape, holed) in with_holes(&whole) {
                replace(path, holed.as_deref());
                let (opened, case) = (logs.count(), format!("{history:?}, {path:?}, {shape}"));
                assert!(matches!(opened, Err(StorageError::Corrupt(_))), "{case}: {opened:?}");
                assert!(fs::read(path).ok() == holed, "{case}: the file was changed");
            }
            replace(path, Some(&whole));
        }

        // The old program can still open a directory that was refused.
        assert_eq!(storage::format_of(logs.directory.path()), Ok(Version(3)));
        assert_eq!((logs.count(), logs.count()), (Ok(logs.rows), Ok(logs.rows)), "{history:?}");
    }
}

#[test]
fn the_log_ends_at_a_hole_behind_the_last_sync() {
    let history = History { files: 2, synced: ROWS_IN_FILE, ..History::default() };
    let shapes = with_holes(&fs::read(&Logs::write(history).files()[1]).unwrap()).len();
    for shape in 0..shapes {
        let logs = Logs::write(history);
        let path = &logs.files()[1];
        let (shape, holed) = with_holes(&fs::read(path).unwrap()).swap_remove(shape);
        replace(path, holed.as_deref());

        let count = logs.count().unwrap_or_else(|error| panic!("{shape}: {error}"));
        assert!((ROWS_IN_FILE..logs.rows).contains(&count), "{shape}: {count}");
        assert_eq!(logs.count(), Ok(count), "{shape}");
    }
}

#[test]
fn without_the_mark_the_log_ends_at_a_hole() {
    let logs = Logs::write(History { files: 1, synced: ROWS_IN_FILE, ..History::default() });
    let path = &logs.files()[0];
    let mut bytes = fs::read(path).unwrap();
    bytes[BLOCK..3 * BLOCK].fill(0);
    fs::write(path, bytes).unwrap();
    fs::remove_file(logs.directory.path().join("SYNCED")).unwrap();
    assert!((1..ROWS_IN_FILE).contains(&logs.count().unwrap()));
}

#[test]
fn a_migrated_store_needs_only_its_own_log() {
    let logs = Logs::write(History { files: 3, synced: 3 * ROWS_IN_FILE, ..History::default() });
    let (path, oldest) = (logs.directory.path(), logs.files().swap_remove(0));
    let contents = fs::read(&oldest).unwrap();

    let mut batch = WriteBatch::new();
    batch.put(Keyspace::Locks, &logs.rows.to_be_bytes(), b"one more");
    open(path).unwrap().write(batch, Durability::Synced).unwrap();
    assert_eq!(storage::format_of(path), Ok(Version::FLOOR));
    assert_eq!(logs.files(), Vec::<PathBuf>::new());

    // A file that still waits for its deletion is no hole.
    fs::write(&oldest, contents).unwrap();
    assert_eq!(logs.count(), Ok(logs.rows + 1));
}
