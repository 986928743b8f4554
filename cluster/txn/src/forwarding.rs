//! Rows whose primary key changes leave forwarding entries, by which a statement that has waited finds them again.
//!
//! ```text
//! prefix(storage, 0) | old key | step | DEPARTURE | new key
//! prefix(storage, 0) | new key | step | ARRIVAL   | old key
//! prefix(storage, 0) | old key | step | EXIT                   to another partition
//! ```
//!
//! **The entries of a move commit with it, and last as long as a snapshot that shows the row in its old place.** They are
//! tombstones: only the feed shows them, and garbage collection removes them
//! (`docs/design/transactions.md#moved-rows`).

use crate::client::TxnClient;
use crate::lock_rows::newest;
use crate::txn::Txn;
use base::api::local::LockMode;
use base::api::lock::{LockRequest, LockWait};
use base::layout::{FORWARDING_INDEX, INDEX_PREFIX_LEN, index_prefix, table_of};
use base::{Key, KvError, KvResult, Span, Timestamp};
use bytes::Bytes;

/// Kinds of entries. Within a step, all rows leave before any arrives.
pub(crate) const DEPARTURE: u8 = 0;
pub(crate) const EXIT: u8 = 1;
pub(crate) const ARRIVAL: u8 = 2;

/// A row that leaves its key.
pub struct RowMove {
    pub from: Key,
    /// `None`: to another partition.
    pub to: Option<Key>,
}

/// What has become of a row since the statement's snapshot.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RowFate {
    /// It has not moved, and no other row has moved to its key.
    InPlace,
    /// It is locked under this key, and has this value.
    Moved(Key, Bytes),
    /// It was deleted, whatever its key holds now.
    Deleted,
    InOtherPartition,
    /// The statement has no snapshot since which the row could be followed.
    Unknown,
}

/// When a row has moved: the commit, and the step within that transaction.
type MoveTime = (Timestamp, u64);

/// A forwarding entry of some key.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ForwardingEntry {
    pub(crate) time: MoveTime,
    pub(crate) kind: u8,
    pub(crate) other: Key,
}

/// A row that is being followed.
struct Trail {
    /// Its place among the answers.
    place: usize,
    key: Key,
    /// Since when it is under that key.
    since: MoveTime,
    /// The key was locked after that.
    is_locked: bool,
}

impl Txn {
    /// Writes the entries of rows that move at the same time, so that they may take each other's keys.
    pub fn forward_rows(&mut self, moves: Vec<RowMove>) {
        self.move_step += 1;
        let step = self.move_step;
        self.note_own_moves(&moves);

        for RowMove { from, to } in moves {
            let Some(to) = to else {
                self.delete_unconditional(entry_key(&from, step, EXIT, &[]));
                continue;
            };
            self.delete_unconditional(entry_key(&from, step, DEPARTURE, columns_of(&to)));
            self.delete_unconditional(entry_key(&to, step, ARRIVAL, columns_of(&from)));
        }
    }

    /// Finds and locks the rows that the snapshot shows under these keys, which [`Txn::lock_rows`] has found changed.
    pub async fn follow_rows(
        &mut self,
        keys: Vec<Key>,
        mode: LockMode,
        wait: LockWait,
    ) -> KvResult<Vec<RowFate>> {
        let Some(snapshot) = self.view.ts() else {
            return Ok(vec![RowFate::Unknown; keys.len()]);
        };
        let mut fates = vec![RowFate::InPlace; keys.len()];
        let begin =
            |(place, key)| Trail { place, key, since: (snapshot, u64::MAX), is_locked: true };
        let mut trails: Vec<Trail> = keys.into_iter().enumerate().map(begin).collect();

        // A trail ends where no entry has followed the lock: the row may move on while that is waited for.
        while !trails.is_empty() {
            let entries = self.next_entries(&trails, snapshot).await?;
            let mut arrived = Vec::new();
            for (trail, entry) in std::mem::take(&mut trails).into_iter().zip(entries) {
                match entry {
                    None if trail.is_locked => {}
                    None => arrived.push(Trail { is_locked: true, ..trail }),
                    Some(ForwardingEntry { kind: DEPARTURE, time, other }) => {
                        trails.push(Trail { key: other, since: time, is_locked: false, ..trail });
                    }
                    Some(ForwardingEntry { kind: EXIT, .. }) => {
                        fates[trail.place] = RowFate::InOtherPartition
                    }
                    // Another row has found the key free.
                    Some(_) => fates[trail.place] = RowFate::Deleted,
                }
            }

            let keys = arrived.iter().map(|trail| trail.key.clone()).collect();
            let request = LockRequest::new(keys, mode, wait);
            let locked = self.send_lock(request).await?;
            for trail in arrived {
                let value = match self.buffer.get(&trail.key) {
                    Some(slot) => slot.change.value().cloned(),
                    None => locked.get(&trail.key).and_then(newest).and_then(|(value, _)| value),
                };
                fates[trail.place] = value
                    .map_or(RowFate::Deleted, |value| RowFate::Moved(trail.key.clone(), value));
                trails.push(trail);
            }
        }
        Ok(fates)
    }

    /// The key to which other transactions have moved the row that a snapshot shows under this one; `None` if it is gone.
    pub(crate) async fn moved_since(
        &mut self,
        key: Key,
        snapshot: Timestamp,
    ) -> KvResult<Option<Key>> {
        let mut trail = [Trail { place: 0, key, since: (snapshot, u64::MAX), is_locked: false }];
        while let Some(entry) = self.next_entries(&trail, snapshot).await?.pop().flatten() {
            if entry.kind != DEPARTURE {
                return Ok(None);
            }
            (trail[0].key, trail[0].since) = (entry.other, entry.time);
        }
        let [Trail { key, .. }] = trail;
        Ok(Some(key))
    }

    /// How many of the first keys no row has left or reached by a move, from the snapshot up to `upto`.
    pub(crate) async fn count_unmoved(
        &mut self,
        keys: &[Key],
        snapshot: Timestamp,
        upto: Timestamp,
    ) -> KvResult<usize> {
        let since = (snapshot, u64::MAX);
        let begin = |key: &Key| Trail { place: 0, key: key.clone(), since, is_locked: true };
        let trails: Vec<Trail> = keys.iter().map(begin).collect();
        let entries = self.entries_upto(&trails, snapshot, upto).await?;
        Ok(entries.iter().take_while(|entry| entry.is_none()).count())
    }

    /// For each trail, the first entry of its key since the row has come there.
    async fn next_entries(
        &mut self,
        trails: &[Trail],
        snapshot: Timestamp,
    ) -> KvResult<Vec<Option<ForwardingEntry>>> {
        let now = self.core.oracle.now().await?;
        self.entries_upto(trails, snapshot, now).await
    }

    /// The same among the entries up to a timestamp.
    async fn entries_upto(
        &mut self,
        trails: &[Trail],
        snapshot: Timestamp,
        upto: Timestamp,
    ) -> KvResult<Vec<Option<ForwardingEntry>>> {
        let keys: Vec<Key> = trails.iter().map(|trail| trail.key.clone()).collect();
        let client = TxnClient { core: self.core.clone() };
        let entries = client.forwarding_entries(&keys, snapshot, upto).await?;
        let next = |(trail, entries): (&Trail, Vec<ForwardingEntry>)| {
            entries.into_iter().find(|entry| entry.time > trail.since)
        };
        Ok(trails.iter().zip(entries).map(next).collect())
    }
}

impl TxnClient {
    /// The entries of each key between two timestamps, in the order in which they were made.
    pub(crate) async fn forwarding_entries(
        &self,
        keys: &[Key],
        after: Timestamp,
        upto: Timestamp,
    ) -> KvResult<Vec<Vec<ForwardingEntry>>> {
        let prefixes: Vec<Key> = keys.iter().map(|key| entry_prefix(key).into()).collect();
        let spans = prefixes.iter().cloned().map(Span::prefix).collect();
        let (mut feed, mut changes) = (self.feed(spans, after, upto), Vec::new());
        while let Some(page) = feed.next().await? {
            changes.extend(page);
        }

        let of_key = |(key, prefix): (&Key, &Key)| -> KvResult<Vec<ForwardingEntry>> {
            let first = changes.partition_point(|change| change.key < *prefix);
            let own = changes[first..].iter().take_while(|change| change.key.starts_with(prefix));
            let entries = own.map(|change| decode(key, &change.key[prefix.len()..], change.ts));
            let mut entries = entries.collect::<KvResult<Vec<_>>>()?;
            entries.sort();
            Ok(entries)
        };
        keys.iter().zip(&prefixes).map(of_key).collect()
    }
}

fn columns_of(row: &Key) -> &[u8] {
    &row[INDEX_PREFIX_LEN..]
}

pub(crate) fn entry_prefix(row: &Key) -> Vec<u8> {
    let mut prefix = index_prefix(table_of(row).unwrap_or_default(), FORWARDING_INDEX);
    prefix.extend_from_slice(columns_of(row));
    prefix
}

fn entry_key(row: &Key, step: u64, kind: u8, other: &[u8]) -> Key {
    [&entry_prefix(row)[..], &step.to_be_bytes(), &[kind], other].concat().into()
}

/// Reads what stands behind the prefix of a row's entry.
fn decode(row: &Key, rest: &[u8], commit: Timestamp) -> KvResult<ForwardingEntry> {
    let Some((step, [kind, other @ ..])) = rest.split_first_chunk::<8>() else {
        return Err(KvError::Fatal("a forwarding entry is damaged".into()));
    };
    let other = [&row[..INDEX_PREFIX_LEN], other].concat().into();
    Ok(ForwardingEntry { time: (commit, u64::from_be_bytes(*step)), kind: *kind, other })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entries_keep_their_stored_form() {
        let row = |id: u8| Key::from(vec![8, 0, 0, 64, 0, 0, 1, id]);
        let key = entry_key(&row(5), 3, ARRIVAL, columns_of(&row(9)));
        assert_eq!(key[..], [8, 0, 0, 64, 0, 0, 0, 5, 0, 0, 0, 0, 0, 0, 0, 3, 2, 9]);

        let entry = decode(&row(5), &key[8..], Timestamp(7)).expect("an entry");
        assert_eq!((entry.time, entry.kind, entry.other), ((Timestamp(7), 3), ARRIVAL, row(9)));
        assert!(decode(&row(5), &key[8..16], Timestamp(7)).is_err());
    }
}
