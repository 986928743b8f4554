//! Removes versions that no snapshot at or above a safe point can see.

use super::layout::{seek_key, split_version_key};
use super::version::RawVersion;
use crate::{Keyspace, Snapshot, StorageResult, WriteBatch};
use base::change_log::chunk_number;
use base::{Key, Span, Timestamp};

/// The largest number of versions that one round examines, so that it is short even if there is
/// little to remove.
const VISITED_MAX: usize = 4_096;

/// A round ends when the removed keys have this many bytes.
const BYTES_MAX: usize = 1 << 20;

/// Where a probe ends.
const PROBED_VERSIONS: usize = 64;
const PROBED_BYTES: u64 = 32 << 10;

/// One round of garbage collection over a span. It finds up to about `limit` versions that no
/// snapshot at or above the safe point can see.
///
/// Returns a batch that removes them, and the key from which the next round must continue. `None`
/// means that the span is finished. A round may find nothing and still need a next one.
///
/// For example, with the safe point 50 and `limit` large enough:
///
/// ```text
///   key a:  70 "z"   40 "y"   30 "x"     removes 30: snapshots from 50 on see 40 or 70
///   key b:  40 deleted   20 "v"          removes both, 20 before 40
/// ```
///
/// **A tombstone is removed last.** If it went before the older versions, they would become visible
/// again.
pub fn collect(
    snapshot: &Snapshot,
    span: &Span,
    safe_point: Timestamp,
    resume: Option<Key>,
    limit: usize,
) -> StorageResult<(WriteBatch, Option<Key>)> {
    let start = resume.unwrap_or_default().max(span.start.clone());
    let mut batch = WriteBatch::new();
    if start >= span.end {
        return Ok((batch, None));
    }

    let part = snapshot.bounded(Span::new(start, span.end.clone()), false);
    let mut iter = snapshot.iter(Keyspace::Data, &part.start, &part.end);
    let mut current = Current::default();
    let mut is_valid = iter.seek_to_first()?;
    let is_full = |batch: &WriteBatch| batch.len() >= limit || batch.bytes() >= BYTES_MAX;
    let mut visited = 0;

    while is_valid {
        visited += 1;
        let (key, ts) = split_version_key(iter.key())?;
        if !current.is(key) {
            // The older versions of the last key are in the batch now, so its tombstone may follow.
            current.finish(&mut batch);
            if is_full(&batch) || visited > VISITED_MAX {
                return Ok((batch, Some(Key::copy_from(key))));
            }
            current.start(key);
        } else if is_full(&batch) {
            // In the middle of a key: its tombstone, if any, waits until the rest is gone.
            return Ok((batch, Some(Key::copy_from(key))));
        }

        // Snapshots above the safe point may need every newer version.
        if ts <= safe_point {
            // No feed begins below the safe point, and nothing else reads a change log.
            let is_tombstone =
                RawVersion::parse(iter.value())?.value.is_none() || chunk_number(key).is_some();
            current.take(iter.key(), is_tombstone, &mut batch);
        }

        is_valid = iter.next()?;
    }

    // No other key follows, which would have finished the last one.
    current.finish(&mut batch);
    Ok((batch, (part.end < span.end).then_some(part.end)))
}

/// What a probe has seen.
#[derive(Clone, Copy, Default)]
pub struct Probe {
    pub bytes: u64,
    /// The versions that [`collect`] would remove.
    pub dead_versions: u64,
    pub dead_bytes: u64,
}

impl Probe {
    /// The dead share of its bytes.
    pub fn share(&self) -> f64 {
        self.dead_bytes as f64 / self.bytes.max(1) as f64
    }
}

/// Examines a few versions, from that of the span's first row at the safe point.
pub fn probe(snapshot: &Snapshot, span: &Span, safe_point: Timestamp) -> StorageResult<Probe> {
    let span = snapshot.bounded(span.clone(), false);
    let mut iter = snapshot.iter(Keyspace::Data, &span.start, &span.end);
    let (mut probe, mut settled) = (Probe::default(), Vec::new());
    iter.seek(&seek_key(&span.start, safe_point))?;

    // Two versions show a dead one, however large they are.
    for seen in 0..PROBED_VERSIONS {
        if !iter.valid() || (seen >= 2 && probe.bytes >= PROBED_BYTES) {
            break;
        }
        let (key, ts) = split_version_key(iter.key())?;
        let bytes = (iter.key().len() + iter.value().len()) as u64;
        probe.bytes += bytes;
        if ts <= safe_point {
            if key == settled || super::is_tombstone(iter.value()) || chunk_number(key).is_some() {
                probe.dead_versions += 1;
                probe.dead_bytes += bytes;
            }
            key.clone_into(&mut settled);
        }
        iter.next()?;
    }
    Ok(probe)
}

/// The key that is being examined.
#[derive(Default)]
struct Current {
    key: Option<Vec<u8>>,
    /// True if a version at or below the safe point was found. All older ones are invisible.
    is_settled: bool,
    /// That version, if it is a tombstone. It is removed last.
    tombstone: Option<Vec<u8>>,
}

impl Current {
    fn is(&self, key: &[u8]) -> bool {
        self.key.as_deref() == Some(key)
    }

    fn start(&mut self, key: &[u8]) {
        self.key = Some(key.to_vec());
        self.is_settled = false;
        self.tombstone = None;
    }

    /// Handles the next version at or below the safe point. They come newest first.
    fn take(&mut self, entry_key: &[u8], is_tombstone: bool, batch: &mut WriteBatch) {
        if self.is_settled {
            batch.delete(Keyspace::Data, entry_key);
            return;
        }

        // This is the version that a snapshot at the safe point sees, so it stays, unless it is a tombstone.
        self.is_settled = true;
        self.tombstone = is_tombstone.then(|| entry_key.to_vec());
    }

    /// Call this when all versions of the key were examined.
    fn finish(&mut self, batch: &mut WriteBatch) {
        if let Some(entry_key) = self.tombstone.take() {
            batch.delete(Keyspace::Data, &entry_key);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::mvcc::put_version;
    use crate::{Durability, Engine, MemDisk};

    #[test]
    fn change_logs_go_when_the_safe_point_has_passed_them() {
        let (engine, mut batch) = (Engine::in_memory(MemDisk::new()), WriteBatch::new());
        let key = base::change_log::chunk_key(5, base::TxnId(7), 0);
        put_version(&mut batch, &key, Timestamp(5), Some(b"v"), None);
        engine.write(batch, Durability::Buffered).expect("writes");

        let (snapshot, all) = (engine.snapshot(), Span::all());
        let removed =
            |ts| collect(&snapshot, &all, Timestamp(ts), None, 10).expect("collects").0.len();
        assert_eq!([removed(4), removed(5)], [0, 1]);
    }

    #[test]
    fn a_round_ends_where_there_is_nothing_to_remove() {
        let engine = Engine::in_memory(MemDisk::new());
        let mut batch = WriteBatch::new();
        let key = |i: usize| Key::copy_from(format!("k{i:06}").as_bytes());
        for i in 0..=VISITED_MAX {
            put_version(&mut batch, &key(i), Timestamp(5), Some(b"v"), None);
        }
        engine.write(batch, Durability::Buffered).expect("writes");
        let (snapshot, all) = (engine.snapshot(), Span::all());
        let round = |resume| collect(&snapshot, &all, Timestamp(9), resume, 10).expect("collects");
        let (batch, next) = round(None);
        assert_eq!((batch.len(), &next), (0, &Some(key(VISITED_MAX))));
        assert_eq!(round(next).1, None);
    }
}
