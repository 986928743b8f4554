//! Removes versions that no snapshot at or above a safe point can see.

use super::layout::{seek_key, split_version_key};
use super::version::RawVersion;
use crate::batch::BatchEnd;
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
    collect_before_run(snapshot, span, safe_point, resume, (limit, usize::MAX))
}

/// [`collect`] that also ends in front of a [`DeadRun`] with `run_min` versions, unless it begins with that.
pub fn collect_before_run(
    snapshot: &Snapshot,
    span: &Span,
    safe_point: Timestamp,
    resume: Option<Key>,
    (limit, run_min): (usize, usize),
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

    // The first row of the dead ones that were passed last, with the batch's end in front of it.
    let mut run: Option<(Key, BatchEnd, usize)> = None;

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

            if ts > safe_point || !ends_row(key, iter.value())? {
                run = None;
            } else if run.is_none() {
                run = Some((Key::copy_from(key), batch.end(), visited));
            }
        } else if is_full(&batch) {
            // In the middle of a key: its tombstone, if any, waits until the rest is gone.
            return Ok((batch, Some(Key::copy_from(key))));
        }

        if let Some((first, end, since @ 2..)) = &run
            && visited - since + 1 >= run_min
        {
            batch.truncate(*end);
            return Ok((batch, Some(first.clone())));
        }

        // Snapshots above the safe point may need every newer version.
        if ts <= safe_point {
            current.take(iter.key(), ends_row(key, iter.value())?, &mut batch);
        }

        is_valid = iter.next()?;
    }

    // No other key follows, which would have finished the last one.
    current.finish(&mut batch);
    Ok((batch, (part.end < span.end).then_some(part.end)))
}

/// Neighbouring rows of which no snapshot at or above the safe point sees any version.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeadRun {
    pub span: Span,
    pub versions: usize,
}

/// The run with which a span begins, if that has `least` versions. It ends with the row of its `most`th version.
pub fn dead_run(
    snapshot: &Snapshot,
    span: &Span,
    safe_point: Timestamp,
    (least, most): (usize, usize),
) -> StorageResult<Option<DeadRun>> {
    let part = snapshot.bounded(span.clone(), false);
    let mut iter = snapshot.iter(Keyspace::Data, &part.start, &part.end);
    let (mut first, mut last, mut versions) = (None, Vec::new(), 0);

    let mut is_valid = iter.seek_to_first()?;
    while is_valid && versions < most {
        let (key, ts) = split_version_key(iter.key())?;
        // The newest version of a row decides.
        if key != last {
            if ts > safe_point || !ends_row(key, iter.value())? {
                break;
            }
            first.get_or_insert_with(|| Key::copy_from(key));
            key.clone_into(&mut last);
        }
        versions += 1;
        is_valid = iter.next()?;
    }

    let run = |first| DeadRun { span: Span::new(first, Key::from(last).after()), versions };
    Ok(first.filter(|_| versions >= least).map(run))
}

/// True for a version that is garbage itself once the safe point has passed it. No feed begins below the safe point, and
/// nothing else reads a change log.
fn ends_row(key: &[u8], stored: &[u8]) -> StorageResult<bool> {
    Ok(RawVersion::parse(stored)?.value.is_none() || chunk_number(key).is_some())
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
        let place = base::change_log::LogPlace { database: 5, storage: None };
        let key = base::change_log::chunk_key(place, base::TxnId(7), 0);
        put_version(&mut batch, &key, Timestamp(5), Some(b"v"), None);
        engine.write(batch, Durability::Buffered).expect("writes");

        let (snapshot, all) = (engine.snapshot(), Span::all());
        let removed =
            |ts| collect(&snapshot, &all, Timestamp(ts), None, 10).expect("collects").0.len();
        assert_eq!([removed(4), removed(5)], [0, 1]);
    }

    #[test]
    fn a_dead_run_ends_at_the_first_row_that_a_snapshot_can_see() {
        let (engine, mut batch) = (Engine::in_memory(MemDisk::new()), WriteBatch::new());
        let key = |row: u8| Key::from(vec![row]);
        for (row, deleted) in [(2, 20), (3, 20), (4, 30), (5, 20)] {
            put_version(&mut batch, &key(row), Timestamp(10), Some(b"v"), None);
            put_version(&mut batch, &key(row), Timestamp(deleted), None, None);
        }
        put_version(&mut batch, &key(5), Timestamp(25), Some(b"again"), None);
        engine.write(batch, Durability::Buffered).expect("writes");

        let end = |ts, limits| {
            let run = dead_run(&engine.snapshot(), &Span::all(), Timestamp(ts), limits);
            run.expect("reads")
                .inspect(|run| assert_eq!(run.span.start, key(2)))
                .map(|run| run.span.end)
        };
        assert_eq!([19, 20, 99].map(|ts| end(ts, (1, 99))), [None, Some(key(4)), Some(key(5))]);
        let page = |limits| {
            let page =
                collect_before_run(&engine.snapshot(), &Span::all(), Timestamp(99), None, limits);
            page.map(|(batch, next)| (batch.len(), next)).expect("reads")
        };
        assert_eq!(page((99, 1)), (8, None));
        assert_eq!([end(99, (7, 99)), end(99, (1, 3))], [None, Some(key(4))]);

        let mut batch = WriteBatch::new();
        (1..=2).for_each(|ts| put_version(&mut batch, &key(1), Timestamp(ts), Some(b"v"), None));
        engine.write(batch, Durability::Buffered).expect("writes");
        assert_eq!([page((99, 6)), page((99, 7))], [(1, Some(key(2))), (9, None)]);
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
