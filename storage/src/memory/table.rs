//! Sorted tables that keep old values for snapshots.

use crate::{BatchOp, Keyspace, WriteBatch};
use bytes::Bytes;
use std::collections::BTreeMap;
use std::ops::Bound::{self, Excluded, Included, Unbounded};

/// The values of a key, oldest first, each with the number of the batch that wrote it. `None` means
/// deleted.
type History = Vec<(u64, Option<Bytes>)>;

/// The tables of all keyspaces.
#[derive(Default)]
pub(crate) struct Tables {
    tables: [BTreeMap<Bytes, History>; 4],
    /// The number of the newest batch.
    sequence: u64,
    /// The pinned numbers, and how many snapshots pin each of them.
    pins: BTreeMap<u64, usize>,
    /// Keys with old values that can be dropped when no snapshot at or below this number is left.
    stale: BTreeMap<u64, Vec<(Keyspace, Bytes)>>,
}

impl Tables {
    /// Applies a batch under the next number.
    pub(crate) fn apply(&mut self, batch: &WriteBatch) {
        self.sequence += 1;
        for (keyspace, op) in batch.iter() {
            match op {
                BatchOp::Put(key, value) => {
                    self.set(keyspace, Bytes::copy_from_slice(key), Some(value));
                }
                BatchOp::Delete(key) => self.set(keyspace, Bytes::copy_from_slice(key), None),
                BatchOp::DeleteRange(lower, upper) => {
                    // Each key gets its own deletion, because snapshots may still need the old
                    // values.
                    let keys: Vec<Bytes> = self
                        .table(keyspace)
                        .range::<[u8], _>(stretch(lower, Some((upper.max(lower), false))))
                        .map(|(key, _)| key.clone())
                        .collect();
                    keys.into_iter().for_each(|key| self.set(keyspace, key, None));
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
        if let Some(count) = self.pins.get_mut(&sequence) {
            *count -= 1;
            if *count == 0 {
                self.pins.remove(&sequence);
            }
        }

        let oldest = self.pins.keys().next().copied().unwrap_or(u64::MAX);

        // An overwritten value is needed only by snapshots from before the write that replaced it.
        while let Some(entry) = self.stale.first_entry().filter(|entry| *entry.key() <= oldest) {
            for (keyspace, key) in entry.remove() {
                self.trim(keyspace, key);
            }
        }
    }

    /// The value of a key at a number.
    pub(crate) fn get(&self, keyspace: Keyspace, key: &[u8], at: u64) -> Option<Bytes> {
        visible(self.table(keyspace).get(key)?, at)
    }

    /// The first entry after the key, or at the key if `or_at` is true.
    pub(crate) fn first_from(
        &self,
        keyspace: Keyspace,
        key: &[u8],
        or_at: bool,
        at: u64,
    ) -> Option<(Bytes, Bytes)> {
        let lower = if or_at { Included(key) } else { Excluded(key) };
        let mut range = self.table(keyspace).range::<[u8], _>((lower, Unbounded));
        range.find_map(|(key, history)| Some((key.clone(), visible(history, at)?)))
    }

    /// The last entry before the key, or at the key if the flag is true. Without a key, the last
    /// entry of all.
    pub(crate) fn last_to(
        &self,
        keyspace: Keyspace,
        key: Option<(&[u8], bool)>,
        at: u64,
    ) -> Option<(Bytes, Bytes)> {
        let mut range = self.table(keyspace).range::<[u8], _>(stretch(&[], key)).rev();
        range.find_map(|(key, history)| Some((key.clone(), visible(history, at)?)))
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

    fn set(&mut self, keyspace: Keyspace, key: Bytes, value: Option<&[u8]>) {
        let sequence = self.sequence;
        let table = &mut self.tables[keyspace as usize - 1];
        let history = table.entry(key.clone()).or_default();
        let value = value.map(Bytes::copy_from_slice);

        // Snapshots see a whole batch or nothing of it, so only its last value for a key counts.
        match history.last_mut() {
            Some((newest, last)) if *newest == sequence => *last = value,
            _ => history.push((sequence, value)),
        }

        // Without snapshots the old value is needed no more.
        if self.pins.is_empty() {
            self.trim(keyspace, key);
        } else {
            // `unpin` drops the old value when the last snapshot that sees it has ended.
            self.stale.entry(sequence).or_default().push((keyspace, key));
        }
    }

    /// Drops the values of a key that no snapshot can see.
    fn trim(&mut self, keyspace: Keyspace, key: Bytes) {
        let oldest = self.pins.keys().next().copied().unwrap_or(u64::MAX);
        let table = &mut self.tables[keyspace as usize - 1];
        let Some(history) = table.get_mut(&key) else { return };

        // Keep the newest value that the oldest snapshot sees, and everything after it.
        let seen = history.partition_point(|(from, _)| *from <= oldest);
        history.drain(..seen.saturating_sub(1));

        // A deletion that all snapshots see needs no entry.
        if let [(from, None)] = history[..]
            && from <= oldest
        {
            table.remove(&key);
        }
    }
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
