//! Checksums of rows, by which replicas are compared (`docs/design/replication.md#comparison`).
//!
//! **They cover what reads at or above the safe point can see**: replicas may differ in their garbage. The bytes that
//! are summed are a sent form.

use crate::mvcc::{is_tombstone, range_parts, row_in, split_version_key};
use crate::{Keyspace, Snapshot, StorageResult};
use base::change_log::chunk_number;
use base::{Key, SpanSet, Timestamp};
use bincode::{Decode, Encode};

/// A step of [`page_end`] takes at most so many spans, however empty they are.
const PAGE_SPANS_MAX: usize = 256;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Checksum {
    crc: u32,
    entries: u64,
}

/// That of the versions, intents and records of some spans.
pub fn of_spans(
    view: &Snapshot,
    spans: &SpanSet,
    safe_point: Timestamp,
) -> StorageResult<Checksum> {
    let (mut crc, mut entries) = (crc32fast::Hasher::new(), 0);
    for (keyspace, lower, upper) in spans.iter().flat_map(range_parts) {
        let mut iter = view.iter_once(keyspace, &lower, &upper);
        let (mut is_valid, mut settled) = (iter.seek_to_first()?, Vec::new());

        while is_valid {
            let (key, value) = (iter.key(), iter.value());
            if keyspace != Keyspace::Data || is_visible(key, value, safe_point, &mut settled)? {
                crc.update(&[key, value].map(|part| (part.len() as u32).to_le_bytes()).concat());
                crc.update(key);
                crc.update(value);
                entries += 1;
            }
            is_valid = iter.next()?;
        }
    }
    Ok(Checksum { crc: crc.finalize(), entries })
}

/// False for what [`crate::mvcc::gc::collect`] removes. `settled` is the last row with a version at or below the safe point.
fn is_visible(
    key: &[u8],
    value: &[u8],
    safe_point: Timestamp,
    settled: &mut Vec<u8>,
) -> StorageResult<bool> {
    let (row, ts) = split_version_key(key)?;
    if ts > safe_point || row == &settled[..] {
        return Ok(ts > safe_point);
    }
    row.clone_into(settled);
    Ok(!is_tombstone(value) && chunk_number(row).is_none())
}

/// The bound behind the first rows of some spans that have about `bytes_max` bytes, and their bytes.
pub fn page_end(view: &Snapshot, spans: &SpanSet, bytes_max: usize) -> StorageResult<(Key, usize)> {
    let (mut bytes, mut end, mut row) = (0, Key::max(), Vec::new());
    for span in spans.iter().take(PAGE_SPANS_MAX) {
        let part = view.bounded(span.clone(), false);
        let mut iter = view.iter_once(Keyspace::Data, &part.start, &part.end);
        let mut is_valid = iter.seek_to_first()?;
        while is_valid {
            if row_in(iter.key()) != row {
                row_in(iter.key()).clone_into(&mut row);
                if bytes >= bytes_max {
                    return Ok((row.into(), bytes));
                }
            }
            bytes += iter.key().len() + iter.value().len();
            is_valid = iter.next()?;
        }

        if part.end < span.end {
            return Ok((part.end, bytes));
        }
        end = span.end.clone();
    }
    Ok((end, bytes))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::mvcc::{gc, put_version};
    use crate::{Durability, Engine, MemDisk, WriteBatch};
    use base::Span;

    fn store(versions: &[(u8, u64, Option<&[u8]>)]) -> Engine {
        let (engine, mut batch) = (Engine::in_memory(MemDisk::new()), WriteBatch::new());
        for (row, ts, value) in versions {
            put_version(&mut batch, &vec![*row].into(), Timestamp(*ts), *value, None);
        }
        engine.write(batch, Durability::Buffered).expect("writes");
        engine
    }

    #[test]
    fn garbage_does_not_count_and_all_else_does() {
        let sum = |engine: &Engine| {
            of_spans(&engine.snapshot(), &SpanSet::all(), Timestamp(50)).expect("reads")
        };
        let value = Some(&b"value"[..]);
        let live = [(1, 70, value), (1, 40, value), (2, 60, None), (2, 50, value)];
        let garbage = [(1, 30, value), (2, 10, None), (3, 40, None), (3, 20, value)];
        let engine = store(&[live, garbage].concat());
        let whole = sum(&engine);
        assert_eq!(whole, Checksum { crc: 0xc2d8_15ff, entries: 4 });

        let round = gc::collect(&engine.snapshot(), &Span::all(), Timestamp(50), None, 100);
        engine.write(round.expect("collects").0, Durability::Buffered).expect("writes");
        assert_eq!([sum(&engine), sum(&store(&live))], [whole; 2]);

        for at in 0..live.len() {
            let (mut lacking, mut changed) = (live.to_vec(), live);
            lacking.remove(at);
            changed[at].2 = Some(b"other");
            assert!(sum(&store(&lacking)) != whole && sum(&store(&changed)) != whole, "{at}");
        }
    }
}
