//! The near part of a span, for reads that should not look at all of it.

use super::layout::split_version_key;
use super::visit::ScanMode;
use crate::dead_spans::Sweep;
use crate::{Keyspace, Snapshot, StorageResult};
use base::{Key, Span, Timestamp};

/// The first part of a span with about so many versions, or with `reverse` the last part. It holds at least one
/// key, if there is any. Dead spans do not count.
pub fn near(
    snapshot: &Snapshot,
    span: &Span,
    reverse: bool,
    versions: usize,
) -> StorageResult<Span> {
    let mode = if reverse { ScanMode::Backward } else { ScanMode::Forward };
    let sweep =
        Sweep::new(snapshot, Keyspace::Data, (&span.start, &span.end), Timestamp::MAX, mode);
    let mut sweep = sweep.without_notes();
    let mut is_valid = sweep.start()?;

    let mut left = versions;
    while is_valid && left > 0 {
        // Scans have copies of many neighbouring rows in memory, and can jump over them.
        let jump = sweep.iter.rows(Timestamp::MAX).map(|rows| {
            let count = rows.len().min(left);
            (count, rows.entry(count - 1))
        });
        if let Some((_, last)) = jump {
            sweep.iter.go_to(last);
        }
        left -= jump.map_or(1, |(count, _)| count);
        is_valid = sweep.step()?;
    }
    if !is_valid {
        return Ok(span.clone());
    }

    // All versions of a key lie in the same part.
    let key = Key::copy_from(split_version_key(sweep.iter.key())?.0);
    Ok(match reverse {
        false => Span::new(span.start.clone(), key.after()),
        true => Span::new(key, span.end.clone()),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::mvcc::put_version;
    use crate::{Durability, Engine, EngineOptions, MemDisk, WriteBatch};

    #[test]
    #[cfg_attr(not(feature = "rocksdb"), ignore = "needs RocksDB")]
    fn the_near_part_ends_between_two_keys() {
        let key = |id: u32| Key::from([b"table".as_slice(), &id.to_be_bytes()].concat());
        let directory = tempfile::tempdir().expect("a directory");
        let options = EngineOptions { scan_page_bytes: 500, ..EngineOptions::default() };
        let rocks = Engine::open(directory.path(), &options).expect("opens");
        for engine in [Engine::in_memory(MemDisk::new()), rocks] {
            let mut batch = WriteBatch::new();
            for id in 0..1000 {
                for ts in 1..=3 {
                    put_version(&mut batch, &key(id), Timestamp(ts), Some(b"row"), None);
                }
            }
            engine.write(batch, Durability::Buffered).expect("writes");

            let all = Span::new(key(0), key(1000));
            let part = |reverse, versions| {
                near(&engine.snapshot(), &all, reverse, versions).expect("reads")
            };
            // The second time there are copies in memory, in which older versions are no rows.
            for _ in 0..2 {
                assert_eq!(part(false, 1), Span::new(key(0), key(0).after()));
                assert_eq!(part(true, 7), Span::new(key(997), key(1000)));
                assert_eq!(part(false, 3000), all);
                let Span { start, end } = part(false, 300);
                assert!(start == key(0) && key(100) < end && end < key(320), "{end}");
            }
        }
    }
}
