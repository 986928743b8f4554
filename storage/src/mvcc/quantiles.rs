//! Finds rows by their position among the bytes of a span, at a cost that follows the number of positions.
//!
//! It bisects the keys by the store's size estimates, and reads only the last few blocks. **The row at a position does not
//! depend on which others are wanted.** So a wrong estimate adds variance to a sample, but no bias.

use super::layout::{intent_key, row_in};
use crate::{Engine, Iter, Keyspace, Snapshot, StorageResult};
use base::{Key, RowBuffer, Span};
use std::ops::Range;

/// Estimates count whole blocks of each file, so a smaller interval is read instead.
const LEAF_BYTES: u64 = 32 << 10;

/// A half with less than this part of the bytes suggests a gap among the keys.
const LOPSIDED: u64 = 16;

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

    /// The row at each of some ascending positions between 0 and 1, or the end of the span. Rows may be deleted ones.
    pub fn rows_at(&self, positions: &[f64]) -> StorageResult<Vec<Key>> {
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
            let mut only = rows.last().filter(|last| **last >= interval.keys.end).cloned();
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

    /// Moves the bounds to the outermost rows. With fewer than two, it returns the answer for all positions.
    fn shrink(&self, keys: &mut Span) -> StorageResult<Option<Key>> {
        let (first, mut last) = (self.next_row(&keys.start)?, Key::MIN);
        for keyspace in self.keyspaces.iter().filter(|_| first < keys.end) {
            let rest = Span::new(last.clone().max(keys.start.clone()), keys.end.clone());
            let mut iter = self.iter(*keyspace, &rest);
            if iter.seek_to_last()? {
                last = last.max(Key::copy_from(row_at(*keyspace, &iter)));
            }
        }

        if first >= last {
            return Ok(Some(first));
        }
        *keys = keys.intersect(&Span::new(first, last.after()));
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
    fn read(&self, interval: &Interval<'_>, rows: &mut Vec<Key>) -> StorageResult<()> {
        let (Interval { keys, share, positions, .. }, mut entries) =
            (interval, RowBuffer::default());
        for keyspace in self.keyspaces {
            let mut iter = self.iter(*keyspace, keys);
            iter.seek_to_first()?;
            while iter.valid() {
                entries.push(row_at(*keyspace, &iter), &[]);
                iter.next()?;
            }
        }
        if entries.is_empty() {
            rows.resize(rows.len() + positions.len(), self.next_row(&keys.end)?);
            return Ok(());
        }

        let mut sorted: Vec<&[u8]> = entries.iter().map(|(row, _)| row).collect();
        sorted.sort_unstable();
        rows.extend(positions.iter().map(|position| {
            let at = (position - share.start) / (share.end - share.start) * sorted.len() as f64;
            Key::copy_from(sorted[(at as usize).min(sorted.len() - 1)])
        }));
        Ok(())
    }

    /// The row of the first entry from a bound on, or the end of the span.
    fn next_row(&self, from: &Key) -> StorageResult<Key> {
        let mut rest = Span::new(from.clone(), self.span.end.clone());
        for keyspace in self.keyspaces {
            let mut iter = self.iter(*keyspace, &rest);
            if !rest.is_empty() && iter.seek_to_first()? {
                rest.end = Key::copy_from(row_at(*keyspace, &iter));
            }
        }
        Ok(rest.end)
    }

    fn bytes_in(&self, keys: &Span) -> u64 {
        let estimate = |keyspace: &Keyspace| {
            with_bounds(*keyspace, keys, |lower, upper| {
                self.engine.approximate_bytes(*keyspace, lower, upper)
            })
        };
        if keys.is_empty() { 0 } else { self.keyspaces.iter().map(estimate).sum() }
    }

    fn iter(&self, keyspace: Keyspace, keys: &Span) -> Iter {
        with_bounds(keyspace, keys, |lower, upper| self.snapshot.iter(keyspace, lower, upper))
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
    use crate::mvcc::put_version;
    use crate::{Durability, MemDisk, WriteBatch};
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
        let rows = Quantiles::new(&engine, &Span::all(), true).rows_at(&positions);
        assert_eq!(rows, Ok([10, 2_000, 3_999, 4_000].map(key).to_vec()));
    }
}
