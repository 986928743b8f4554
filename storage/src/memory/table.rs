//! Sorted tables that keep an old value exactly as long as a snapshot sees it.

use crate::{BatchOp, Keyspace, WriteBatch};
use base::memory::uncharged;
use bytes::Bytes;
use smallvec::SmallVec;
use std::collections::BTreeMap;
use std::ops::Bound::{self, Excluded, Included, Unbounded};

/// The values of a key, oldest first, each with the number of the batch that wrote it. `None` means
/// deleted.
type History = SmallVec<(u64, Option<Bytes>), 2>;

/// The tables of all keyspaces.
#[derive(Default)]
pub(crate) struct Tables {
    tables: [BTreeMap<Bytes, History>; 4],
    /// The number of the newest batch.
    sequence: u64,
    /// The pinned numbers, and how many snapshots pin each of them.
    pins: BTreeMap<u64, usize>,
    /// The keys with an old value, under the highest pinned number that sees it.
    stale: BTreeMap<u64, Vec<(Keyspace, Bytes)>>,
    /// The size of the keys and their present values.
    present_bytes: usize,
}

impl Tables {
    /// Applies a batch under the next number.
    pub(crate) fn apply(&mut self, batch: &WriteBatch) {
        self.sequence += 1;
        for (keyspace, op) in batch.iter() {
            match op {
                BatchOp::Put(key, value) => self.set(keyspace, key, Some(value)),
                BatchOp::Delete(key) => self.set(keyspace, key, None),
                BatchOp::DeleteRange(lower, upper) => {
                    // Each key gets its own deletion, because snapshots may still need the old
                    // values.
                    let keys: Vec<Bytes> = self
                        .table(keyspace)
                        .range::<[u8], _>(stretch(lower, Some((upper.max(lower), false))))
                        .map(|(key, _)| key.clone())
                        .collect();
                    keys.iter().for_each(|key| self.set(keyspace, key, None));
                }
            }
        }
    }

    /// Returns the present state as one batch.
    pub(crate) fn to_batch(&self) -> WriteBatch {
        let mut batch = WriteBatch::new();
        for keyspace in Keyspace::ALL {
            for (key, history) in self.table(keyspace) {
                if let Some(value) = visible(history, u64::MAX) {
                    batch.put(keyspace, key, &value);
                }
            }
        }
        batch
    }

    /// Pins the present state. Returns its number.
    pub(crate) fn pin(&mut self) -> u64 {
        *self.pins.entry(self.sequence).or_default() += 1;
        self.sequence
    }

    /// Ends a snapshot, and drops the values that only it needed.
    pub(crate) fn unpin(&mut self, sequence: u64) {
        let Some(count) = self.pins.get_mut(&sequence) else { return };
        *count -= 1;
        if *count > 0 {
            return;
        }

        self.pins.remove(&sequence);
        if let Some(keys) = self.stale.remove(&sequence) {
            // The values belong to the store, and not to the session that has read them last.
            uncharged(|| {
                keys.into_iter().for_each(|(keyspace, key)| self.release(keyspace, key, sequence))
            });
        }
    }

    /// The size of all keys and their present values.
    pub(crate) fn present_bytes(&self) -> usize {
        self.present_bytes
    }

    /// The value of a key at a number.
    pub(crate) fn get(&self, keyspace: Keyspace, key: &[u8], at: u64) -> Option<Bytes> {
        visible(self.table(keyspace).get(key)?, at)
    }

    /// The first entry from a bound on, and before `upper`. An empty `upper` is no bound.
    pub(crate) fn first_from(
        &self,
        keyspace: Keyspace,
        (from, upper): (Bound<&[u8]>, &[u8]),
        at: u64,
    ) -> Option<(Bytes, Bytes)> {
        // Many keys behind `upper` may have values for other snapshots only.
        let range = self.table(keyspace).range::<[u8], _>((from, Unbounded));
        let mut range = range.take_while(|(key, _)| upper.is_empty() || &key[..] < upper);
        range.find_map(|(key, history)| visible(history, at).map(|value| (key.clone(), value)))
    }

    /// The last entry up to a bound, and not before `lower`.
    pub(crate) fn last_to(
        &self,
        keyspace: Keyspace,
        (lower, to): (&[u8], Bound<&[u8]>),
        at: u64,
    ) -> Option<(Bytes, Bytes)> {
        let range = self.table(keyspace).range::<[u8], _>((Unbounded, to)).rev();
        let mut range = range.take_while(|(key, _)| &key[..] >= lower);
        range.find_map(|(key, history)| visible(history, at).map(|value| (key.clone(), value)))
    }

    /// Size of the keys and their present values in `[lower, upper)`. An empty `upper` is no bound.
    pub(crate) fn bytes(&self, keyspace: Keyspace, lower: &[u8], upper: &[u8]) -> usize {
        let end = (!upper.is_empty()).then_some((upper.max(lower), false));
        let range = self.table(keyspace).range::<[u8], _>(stretch(lower, end));
        range.filter_map(|(key, history)| Some(key.len() + history.last()?.1.as_ref()?.len())).sum()
    }

    fn table(&self, keyspace: Keyspace) -> &BTreeMap<Bytes, History> {
        &self.tables[keyspace as usize - 1]
    }

    fn set(&mut self, keyspace: Keyspace, key: &[u8], value: Option<&[u8]>) {
        let table = &mut self.tables[keyspace as usize - 1];
        let history = match value {
            Some(_) => Some(table.entry(Bytes::copy_from_slice(key)).or_default()),
            None => table.get_mut(key),
        };
        let Some(history) = history else { return };

        if let Some((from, old)) = history.last() {
            self.present_bytes -= old.as_ref().map_or(0, |old| key.len() + old.len());
            match self.pins.range(from..).next_back() {
                Some((pin, _)) => self
                    .stale
                    .entry(*pin)
                    .or_default()
                    .push((keyspace, Bytes::copy_from_slice(key))),
                None => drop(history.pop()),
            }
        }
        self.present_bytes += value.map_or(0, |value| key.len() + value.len());
        history.push((self.sequence, value.map(Bytes::copy_from_slice)));
        if is_void(history) {
            table.remove(key);
        }
    }

    /// Drops the old value that a pin has seen, or leaves it to an older pin that sees it too.
    fn release(&mut self, keyspace: Keyspace, key: Bytes, pin: u64) {
        let table = &mut self.tables[keyspace as usize - 1];
        let Some(history) = table.get_mut(&key) else { return };
        let Some(seen) = history.iter().rposition(|(from, _)| *from <= pin) else { return };
        if let Some((older, _)) = self.pins.range(history[seen].0..pin).next_back() {
            return self.stale.entry(*older).or_default().push((keyspace, key));
        }

        history.remove(seen);
        if is_void(history) {
            table.remove(&key);
        }
    }
}

/// True if no snapshot finds a value in it.
fn is_void(history: &History) -> bool {
    history.iter().all(|(_, value)| value.is_none())
}

fn visible(history: &History, at: u64) -> Option<Bytes> {
    history.iter().rev().find(|(from, _)| *from <= at)?.1.clone()
}

fn stretch<'a>(
    lower: &'a [u8],
    upper: Option<(&'a [u8], bool)>,
) -> (Bound<&'a [u8]>, Bound<&'a [u8]>) {
    let upper = match upper {
        None => Unbounded,
        Some((key, true)) => Included(key),
        Some((key, false)) => Excluded(key),
    };
    (Included(lower), upper)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The export of a large range pins the intent buffer for minutes.
    #[test]
    fn a_long_snapshot_keeps_only_what_it_sees() {
        let (mut tables, mut batch) = (Tables::default(), WriteBatch::new());
        batch.put(Keyspace::Locks, &0_u32.to_be_bytes(), b"first");
        tables.apply(&batch);
        let long = tables.pin();

        for number in 1..1000_u32 {
            let short = tables.pin();
            batch.clear();
            batch.delete(Keyspace::Locks, &(number - 1).to_be_bytes());
            batch.put(Keyspace::Locks, &number.to_be_bytes(), b"later");
            tables.apply(&batch);
            tables.unpin(short);
        }
        assert_eq!(tables.get(Keyspace::Locks, &[0; 4], long), Some("first".into()));
        assert_eq!(tables.table(Keyspace::Locks).len(), 2);

        tables.unpin(long);
        assert_eq!((tables.table(Keyspace::Locks).len(), tables.present_bytes()), (1, 9));
    }
}
