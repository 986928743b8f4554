//! Finds rows by their position among the bytes of a span, at a cost that follows the number of positions.
//!
//! It bisects the keys by the store's size estimates, and reads only the last few blocks. **The row at a position does not
//! depend on which others are wanted.** So a wrong estimate adds variance to a sample, but no bias.
//! Collected rows have bytes until a compaction, but no keys that a read could find. It does not search for their end.

use super::layout::{intent_key, row_in};
use crate::{Engine, Iter, Keyspace, Snapshot, StorageError, StorageResult};
use base::{Key, RowBuffer, Span};
use std::ops::Range;

/// Estimates count whole blocks of each file, so a smaller interval is read instead.
const LEAF_BYTES: u64 = 32 << 10;

/// A half with less than this part of the bytes suggests a gap among the keys.
const LOPSIDED: u64 = 16;

/// A search for a row gives up after so many deleted entries.
const SEARCH_STEPS: u64 = 128;

/// What lies at a position.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Quantile {
    /// The key of a row, which may be a deleted one, or a bound of the span.
    Row(Key),
    /// A place among collected rows. **It is no valid key.**
    Gap(Key),
}

impl Quantile {
    pub fn row(&self) -> Option<&Key> {
        matches!(self, Quantile::Row(_)).then(|| self.bound())
    }

    fn bound(&self) -> &Key {
        let (Quantile::Row(bound) | Quantile::Gap(bound)) = self;
        bound
    }
}

#[derive(Clone, Copy)]
enum Search {
    /// It fails with [`StorageError::TooFar`] after [`SEARCH_STEPS`].
    Short,
    /// For spans of a known, small size.
    Complete,
}

/// The quantile function of one span.
pub struct Quantiles<'a> {
    engine: &'a Engine,
    snapshot: Snapshot,
    span: &'a Span,
    keyspaces: &'static [Keyspace],
}

/// A node of the bisection.
struct Interval<'p> {
    /// Its bounds need not be valid keys.
    keys: Span,
    bytes: u64,
    /// Its part of the span, which goes from 0 to 1.
    share: Range<f64>,
    positions: &'p [f64],
    may_have_gap: bool,
}

impl<'a> Quantiles<'a> {
    /// With `has_intents`, intents count as rows.
    pub fn new(engine: &'a Engine, span: &'a Span, has_intents: bool) -> Quantiles<'a> {
        let keyspaces: &[Keyspace] =
            if has_intents { &[Keyspace::Data, Keyspace::Locks] } else { &[Keyspace::Data] };
        Quantiles { engine, snapshot: engine.snapshot(), span, keyspaces }
    }

    /// The estimated size of the span.
    pub fn bytes(&self) -> u64 {
        self.bytes_in(self.span)
    }

    /// What lies at each of some ascending positions between 0 and 1.
    pub fn at(&self, positions: &[f64]) -> StorageResult<Vec<Quantile>> {
        let (keys, mut rows) = (self.span.clone(), Vec::with_capacity(positions.len()));
        let mut stack = vec![Interval {
            keys,
            bytes: self.bytes(),
            share: 0.0..1.0,
            positions,
            may_have_gap: true,
        }];
        while let Some(mut interval) = stack.pop() {
            if interval.positions.is_empty() {
                continue;
            }

            // The search from an earlier, empty interval may have passed this one.
            let mut only =
                rows.last().filter(|last: &&Quantile| *last.bound() >= interval.keys.end).cloned();
            let is_large = interval.bytes > LEAF_BYTES;
            if only.is_none() && is_large && interval.may_have_gap {
                only = self.shrink(&mut interval.keys)?;
            }

            if let Some(row) = only {
                rows.resize(rows.len() + interval.positions.len(), row);
            } else if let Some([left, right]) = is_large.then(|| self.halves(&interval)).flatten() {
                stack.extend([right, left]);
            } else {
                self.read(&interval, &mut rows)?;
            }
        }
        Ok(rows)
    }

    /// A span of valid keys with the rows between two close quantiles.
    pub fn between(&self, from: &Quantile, to: &Quantile) -> StorageResult<Option<Span>> {
        let keys = Span::new(from.bound().clone(), to.bound().clone());
        let start = match from {
            Quantile::Row(row) => Some(row.clone()),
            Quantile::Gap(_) => self.first_row(&keys, Search::Complete)?,
        };
        let Some(start) = start else { return Ok(None) };
        let end = match to {
            Quantile::Row(row) => Some(row.clone()),
            Quantile::Gap(_) => self.last_row(&keys, Search::Complete)?.map(|last| last.after()),
        };
        Ok(end.map(|end| Span::new(start, end)))
    }

    /// A valid key behind a quantile, with at most one row between them. It reads no further than to a guidepost.
    pub fn behind(&self, quantile: &Quantile) -> StorageResult<Key> {
        let rest = Span::new(quantile.bound().clone(), self.span.end.clone());
        let key = match quantile {
            Quantile::Row(row) => row.after(),
            Quantile::Gap(_) => {
                let part = self.snapshot.bounded(rest, false);
                let first = self.first_row(&part, Search::Complete)?;

                // A gap may lie among the versions of the span's first row.
                first.map_or(part.end, |row| if row > self.span.start { row } else { row.after() })
            }
        };
        Ok(key.min(self.span.end.clone()))
    }

    /// Moves the bounds to the outermost rows, if those are near. With fewer than two, it returns the answer for all positions.
    fn shrink(&self, keys: &mut Span) -> StorageResult<Option<Quantile>> {
        let first = match self.first_row(keys, Search::Short) {
            Ok(None) => return self.in_empty(keys).map(Some),
            Err(StorageError::TooFar) => None,
            found => found?,
        };
        let last = match self.last_row(keys, Search::Short) {
            Err(StorageError::TooFar) => None,
            found => found?,
        };
        if first.is_some() && first == last {
            return Ok(first.map(Quantile::Row));
        }

        let end = last.map_or_else(|| keys.end.clone(), |last| last.after());
        *keys = keys.intersect(&Span::new(first.unwrap_or_default(), end));
        Ok(None)
    }

    fn halves<'p>(&self, interval: &Interval<'p>) -> Option<[Interval<'p>; 2]> {
        let Interval { keys, share, positions, .. } = interval;
        let middle = midpoint(&keys.start, &keys.end);
        let (left, right) =
            (Span::new(keys.start.clone(), middle.clone()), Span::new(middle, keys.end.clone()));
        let (before, behind) = (self.bytes_in(&left), self.bytes_in(&right));
        if left.is_empty() || right.is_empty() || before + behind == 0 {
            return None;
        }

        let cut =
            share.start + (share.end - share.start) * before as f64 / (before + behind) as f64;
        let (early, late) =
            positions.split_at(positions.partition_point(|position| *position < cut));
        let may_have_gap = LOPSIDED * before.min(behind) < before + behind;
        Some([
            Interval {
                keys: left,
                bytes: before,
                share: share.start..cut,
                positions: early,
                may_have_gap,
            },
            Interval {
                keys: right,
                bytes: behind,
                share: cut..share.end,
                positions: late,
                may_have_gap,
            },
        ])
    }

    /// Spreads the entries of an interval evenly over its share.
    fn read(&self, interval: &Interval<'_>, rows: &mut Vec<Quantile>) -> StorageResult<()> {
        let (Interval { keys, share, positions, .. }, mut entries) =
            (interval, RowBuffer::default());
        for keyspace in self.keyspaces {
            let mut iter = self.iter(*keyspace, keys, Search::Complete);
            iter.seek_to_first()?;
            while iter.valid() {
                entries.push(row_at(*keyspace, &iter), &[]);
                iter.next()?;
            }
        }
        if entries.is_empty() {
            rows.resize(rows.len() + positions.len(), self.in_empty(keys)?);
            return Ok(());
        }

        let mut sorted: Vec<&[u8]> = entries.iter().map(|(row, _)| row).collect();
        sorted.sort_unstable();
        rows.extend(positions.iter().map(|position| {
            let at = (position - share.start) / (share.end - share.start) * sorted.len() as f64;
            Quantile::Row(Key::copy_from(sorted[(at as usize).min(sorted.len() - 1)]))
        }));
        Ok(())
    }

    /// The answer for an interval without entries: the next row or the end of the span, if that is near.
    fn in_empty(&self, keys: &Span) -> StorageResult<Quantile> {
        let rest = Span::new(keys.end.clone(), self.span.end.clone());
        match self.first_row(&rest, Search::Short) {
            Err(StorageError::TooFar) => Ok(Quantile::Gap(rest.start)),
            found => Ok(Quantile::Row(found?.unwrap_or(rest.end))),
        }
    }

    fn first_row(&self, keys: &Span, search: Search) -> StorageResult<Option<Key>> {
        let mut rest = keys.clone();
        for keyspace in self.keyspaces {
            let mut iter = self.iter(*keyspace, &rest, search);
            if !rest.is_empty() && iter.seek_to_first()? {
                rest.end = Key::copy_from(row_at(*keyspace, &iter));
            }
        }
        Ok((rest.end < keys.end).then_some(rest.end))
    }

    fn last_row(&self, keys: &Span, search: Search) -> StorageResult<Option<Key>> {
        let mut last: Option<Key> = None;
        for keyspace in self.keyspaces.iter().filter(|_| !keys.is_empty()) {
            let start = last.clone().unwrap_or_default().max(keys.start.clone());
            let mut iter = self.iter(*keyspace, &Span::new(start, keys.end.clone()), search);
            if iter.seek_to_last()? {
                last = last.max(Some(Key::copy_from(row_at(*keyspace, &iter))));
            }
        }
        Ok(last)
    }

    fn bytes_in(&self, keys: &Span) -> u64 {
        let estimate = |keyspace: &Keyspace| {
            with_bounds(*keyspace, keys, |lower, upper| {
                self.engine.approximate_bytes(*keyspace, lower, upper)
            })
        };
        if keys.is_empty() { 0 } else { self.keyspaces.iter().map(estimate).sum() }
    }

    fn iter(&self, keyspace: Keyspace, keys: &Span, search: Search) -> Iter {
        with_bounds(keyspace, keys, |lower, upper| match search {
            Search::Short => self.snapshot.near_iter(keyspace, lower, upper, SEARCH_STEPS),
            Search::Complete => self.snapshot.iter(keyspace, lower, upper),
        })
    }
}

fn with_bounds<T>(keyspace: Keyspace, keys: &Span, take: impl FnOnce(&[u8], &[u8]) -> T) -> T {
    match keyspace {
        Keyspace::Data => take(&keys.start, &keys.end),
        _ => take(&intent_key(&keys.start), &intent_key(&keys.end)),
    }
}

fn row_at(keyspace: Keyspace, iter: &Iter) -> &[u8] {
    if keyspace == Keyspace::Data { row_in(iter.key()) } else { &iter.key()[1..] }
}

/// The mean of two byte strings, read as fractions in base 256. It need not be a valid key.
pub fn midpoint(low: &[u8], high: &[u8]) -> Key {
    let digit = |bytes: &[u8], at: usize| u16::from(bytes.get(at).copied().unwrap_or(0));
    let (mut mean, mut carry) = (vec![0; low.len().max(high.len()) + 1], 0);
    for (at, byte) in mean.iter_mut().enumerate().rev() {
        let sum = digit(low, at) + digit(high, at) + carry;
        (*byte, carry) = (sum as u8, sum >> 8);
    }

    for byte in &mut mean {
        let sum = (carry << 8) + u16::from(*byte);
        (*byte, carry) = ((sum / 2) as u8, sum % 2);
    }
    mean.pop_if(|last| *last == 0);
    mean.into()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::mvcc::layout::seek_key;
    use crate::mvcc::put_version;
    use crate::{Durability, EngineOptions, MemDisk, WriteBatch};
    use base::Timestamp;

    #[test]
    fn positions_follow_bytes_however_the_keys_are_spread() {
        let key = |row: u64| Key::copy_from(&row.pow(4).to_be_bytes());
        let (engine, mut batch) = (Engine::in_memory(MemDisk::new()), WriteBatch::new());

        // The last row has half of all versions.
        for version in 0..8_000 {
            put_version(
                &mut batch,
                &key(version.min(4_000)),
                Timestamp(version),
                Some(&[7; 100]),
                None,
            );
        }
        engine.write(batch, Durability::Buffered).expect("writes");

        let positions = [10.5, 2_000.5, 3_999.5, 7_000.0].map(|version| version / 8_000.0);
        let rows = Quantiles::new(&engine, &Span::all(), true).at(&positions);
        assert_eq!(rows, Ok([10, 2_000, 3_999, 4_000].map(key).map(Quantile::Row).to_vec()));
    }

    const ROWS: u32 = 100_000;

    fn key(row: u32) -> Key {
        Key::copy_from(&row.to_be_bytes())
    }

    /// Of the first half only a few rows are left, and no compaction has followed.
    fn after_a_collection(directory: &tempfile::TempDir) -> (Engine, Vec<Key>) {
        let engine = Engine::open(directory.path(), &EngineOptions::default()).expect("opens");
        let (mut load, mut collection, mut left) = (WriteBatch::new(), WriteBatch::new(), vec![]);
        for row in 0..ROWS {
            let noise =
                (1..9).flat_map(|i| u64::from((row * i) | 1).wrapping_pow(11 + i).to_le_bytes());
            put_version(&mut load, &key(row), Timestamp(1), Some(&Vec::from_iter(noise)), None);
            if row >= ROWS / 2 || row % 15_000 == 14_999 {
                left.push(key(row));
            } else {
                collection.delete(Keyspace::Data, &seek_key(&key(row), Timestamp(1)));
            }
        }
        engine.write(load, Durability::Buffered).expect("writes");
        engine.compact(Keyspace::Data, &key(0), &key(ROWS));
        engine.write(collection, Durability::Buffered).expect("writes");
        (engine, left)
    }

    #[test]
    #[cfg_attr(not(feature = "rocksdb"), ignore = "needs RocksDB")]
    fn collected_rows_are_not_passed() {
        let directory = tempfile::tempdir().expect("a directory");
        let (engine, _) = after_a_collection(&directory);

        // It counts for all iterators of the thread.
        let counter = engine.iter(Keyspace::Data, &[], &[]);
        let found = Quantiles::new(&engine, &Span::all(), false).at(&[0.05, 0.95]).expect("reads");
        assert!(matches!(found[..], [Quantile::Gap(_), Quantile::Row(_)]), "{found:?}");
        assert!((1..10_000).contains(&counter.tombstones_passed()));
    }

    #[test]
    #[cfg_attr(not(feature = "rocksdb"), ignore = "needs RocksDB")]
    fn rows_among_collected_ones_keep_their_chance() {
        let (directory, span) =
            (tempfile::tempdir().expect("a directory"), Span::new(key(0), key(ROWS)));
        let (engine, left) = after_a_collection(&directory);
        let quantiles = Quantiles::new(&engine, &span, true);
        for parts in [13, 50, 2_000] {
            let positions = Vec::from_iter((1..parts).map(|i| f64::from(i) / f64::from(parts)));
            let mut bounds = vec![Quantile::Row(key(0))];
            bounds.extend(quantiles.at(&positions).expect("reads"));
            bounds.push(Quantile::Row(key(ROWS)));
            assert_eq!(quantiles.behind(&bounds[1]), Ok(key(14_999)));

            let mut met = Vec::new();
            for pair in bounds.windows(2) {
                let Some(block) = quantiles.between(&pair[0], &pair[1]).expect("reads") else {
                    continue;
                };
                assert!(block.start.len() <= 4 && block.end.len() <= 4, "{block:?}");
                let [from, to] =
                    [block.start, block.end].map(|at| left.partition_point(|row| *row < at));
                met.extend_from_slice(&left[from..to]);
            }
            assert!(met == left, "{} of {} rows in {parts} parts", met.len(), left.len());
        }
    }
}
