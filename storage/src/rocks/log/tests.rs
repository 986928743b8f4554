//! Flushes and failures between the append of a batch and its insertion.

use super::*;
use crate::EngineOptions;
use crate::rocks::RocksEngine;

fn open(path: &Path) -> RocksEngine {
    RocksEngine::open(path, &EngineOptions::default()).unwrap()
}

fn put(key: &str, value: u8) -> WriteBatch {
    let mut batch = WriteBatch::new();
    batch.put(Keyspace::Local, key.as_bytes(), &[value]);
    batch
}

fn values(engine: &RocksEngine) -> [Option<u8>; 2] {
    [b"slow", b"fast"].map(|key| engine.get(Keyspace::Local, key).unwrap().map(|value| value[0]))
}

fn append_slow(engine: &RocksEngine) -> Appended {
    let log = &engine.log;
    log.append(&mut log.tail.lock(), &engine.db, &put("slow", 1), false).unwrap()
}

#[test]
fn a_start_replays_only_what_a_flush_has_left_out() {
    for records in 0..=3 {
        let directory = tempfile::tempdir().unwrap();
        let engine = open(directory.path());
        let log = &engine.log;
        let mut ends = vec![append_slow(&engine).start, log.tail.lock().newest.len()];
        for value in [1, 2] {
            engine.write(&put("fast", value)).unwrap();
            ends.push(log.tail.lock().newest.len());
        }

        flush_all(&engine.db, true);
        let flushed = StoredNumbers::read(&engine.db, ReadTier::Persisted).unwrap();
        assert_eq!((flushed.prefix, flushed.later), (0, vec![2, 3]));

        // The power fails, and so many records survive.
        log.tail.lock().cut(ends[records]).unwrap();
        drop(engine);
        let (engine, slow) = (open(directory.path()), (records > 0).then_some(1));
        assert_eq!(values(&engine), [slow, Some(2)], "{records} records");

        engine.write(&put("fast", 3)).and_then(|()| engine.sync()).unwrap();
        drop(engine);
        assert_eq!(values(&open(directory.path())), [slow, Some(3)]);
    }
}

#[test]
fn a_refused_batch_is_taken_back_unless_another_follows() {
    for is_followed in [false, true] {
        let directory = tempfile::tempdir().unwrap();
        let engine = open(directory.path());
        let (log, slow) = (&engine.log, append_slow(&engine));
        if is_followed {
            engine.write(&put("fast", 1)).and_then(|()| engine.sync()).unwrap();
        }

        let outcome =
            log.take_back(None, &engine.db, &put("slow", 1), &slow, StorageError::DiskFull);
        assert_eq!(outcome.is_ok(), is_followed);
        engine.write(&put("fast", 2)).and_then(|()| engine.sync()).unwrap();
        drop(engine);
        assert_eq!(values(&open(directory.path())), [is_followed.then_some(1), Some(2)]);
    }
}

#[test]
fn the_prefix_grows_while_all_batches_overlap() {
    let directory = tempfile::tempdir().unwrap();
    let engine = open(directory.path());
    for number in (1..=200).filter(|number| *number != 198) {
        insert(&engine.db, &WriteBatch::new(), number, true).unwrap();
    }
    let stored = StoredNumbers::read(&engine.db, ReadTier::All).unwrap();
    assert_eq!((stored.prefix, stored.later), (197, vec![199, 200]));
}

#[test]
fn own_records_are_read_from_the_files_and_the_log() {
    let directory = tempfile::tempdir().unwrap();
    let engine = open(directory.path());
    let write = |batch| engine.write(&batch).and_then(|()| engine.sync()).unwrap();
    for key in ["\0kept", "\0changed", "\0gone"] {
        write(put(key, 1));
    }
    flush_all(&engine.db, true);

    let mut batch = put("\0changed", 2);
    batch.delete(Keyspace::Local, b"\0gone");
    for batch in [batch, put("\x10new", 3), put("\x12of meta", 4)] {
        write(batch);
    }

    let copy = crate::Engine::own_records(directory.path(), &EngineOptions::default()).unwrap();
    let read = |key: &str| copy.get(Keyspace::Local, key.as_bytes()).unwrap().map(|value| value[0]);
    let found = ["\0kept", "\0changed", "\0gone", "\x10new", "\x12of meta"].map(read);
    assert_eq!(found, [Some(1), Some(2), None, Some(3), None]);
}
