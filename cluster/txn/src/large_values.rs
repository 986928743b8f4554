//! Reads the chunks of large values, and tells writers what their rows refer to (`docs/design/storage.md#large-values`).
//!
//! A row may come from the snapshot, a lock or the buffer. Its reader need not say which: a chunk is either absent or right.

use crate::reply::Reply;
use crate::txn::Txn;
use crate::view::View;
use crate::view_scope::ViewScope;
use base::chunks::{Chunk, has_references, owner_of};
use base::layout::{CHUNK_INDEX, FIRST_USER_OID, PRIMARY_INDEX, split_key, table_of};
use base::zoo::Bug;
use base::{BoxFuture, Key, KvError, KvResult, Span, Timestamp};
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};

/// About how many bytes of chunks one request asks for.
const REQUEST_BYTES: usize = 4 << 20;

#[derive(Default)]
pub(crate) struct LargeValues {
    /// Where the transaction has locked or written a row with references. Writers of other tables ask nothing more.
    storages: BTreeSet<u32>,
    /// The last row that was locked there, and its version. It saves a point write a request.
    last_locked: Option<Box<(Key, Timestamp, Bytes)>>,
    /// When a statement without a snapshot has last read a row without a lock.
    pub(crate) candidate_ts: Option<Timestamp>,
}

/// The stored row that a write replaces.
#[derive(Clone, Debug, Default)]
pub struct PreviousRow {
    /// Empty if it has no references.
    pub value: Bytes,
    /// False if the transaction may have written it.
    pub is_committed: bool,
}

impl PreviousRow {
    /// For a caller that has kept what the lock has returned.
    pub fn new(txn: &Txn, key: &Key, value: Option<Bytes>) -> PreviousRow {
        let is_spilled =
            txn.spilled.as_ref().is_some_and(|own| own.may_be_in(&Span::point(key.clone())));
        let value = value.filter(|row| has_references(row)).unwrap_or_default();
        PreviousRow { value, is_committed: !is_spilled && !txn.buffer.contains(key) }
    }
}

impl LargeValues {
    pub(crate) fn note_write(&mut self, key: &Key) {
        if let Some((storage, CHUNK_INDEX, _)) = split_key(key)
            && !Bug::OwnReferencesMissed.is_planted()
        {
            self.storages.insert(storage);
        }
    }

    pub(crate) fn note_lock(&mut self, key: &Key, observed: Timestamp, row: &Bytes) {
        if (has_references(row) || !self.storages.is_empty())
            && let Some((storage @ FIRST_USER_OID.., PRIMARY_INDEX, _)) = split_key(key)
            && (has_references(row) || self.storages.contains(&storage))
            && !Bug::LockedReferencesMissed.is_planted()
        {
            self.storages.insert(storage);
            self.last_locked = Some(Box::new((key.clone(), observed, row.clone())));
        }
    }
}

impl Txn {
    /// The newest versions of locked rows. Tables in which none has references are left out, so mostly no key is asked for.
    pub fn previous_rows(
        &mut self,
        keys: impl FnOnce() -> Vec<Key>,
    ) -> Reply<'_, BTreeMap<Key, PreviousRow>> {
        match self.large.storages.is_empty() {
            true => Reply::ready(Ok(BTreeMap::new())),
            false => self.read_previous_rows(keys()),
        }
    }

    #[inline(never)]
    fn read_previous_rows(&mut self, mut keys: Vec<Key>) -> Reply<'_, BTreeMap<Key, PreviousRow>> {
        Reply::later(async move {
            keys.retain(|key| table_of(key).is_some_and(|own| self.large.storages.contains(&own)));
            let values =
                match keys.iter().map(|key| self.known_row(key)).collect::<Option<Vec<_>>>() {
                    Some(values) => values,
                    None => ViewScope::latest(&mut *self).await?.get(&keys).await?,
                };
            let rows = keys.iter().zip(values);
            Ok(rows.map(|(key, value)| (key.clone(), PreviousRow::new(self, key, value))).collect())
        })
    }

    fn known_row(&self, key: &Key) -> Option<Option<Bytes>> {
        if let Some(slot) = self.buffer.get(key) {
            return Some(slot.change.value().cloned());
        }
        let (locked, observed, row) = self.large.last_locked.as_deref()?;
        let is_current =
            locked == key && !self.has_spilled() && self.locks.get(key)?.observed == *observed;
        is_current.then(|| Some(row.clone()))
    }

    /// The chunks of rows that the statement has read or locked.
    #[inline(never)]
    pub fn get_chunks<'a>(
        &'a mut self,
        chunks: &'a [Chunk],
    ) -> BoxFuture<'a, KvResult<Vec<Bytes>>> {
        Box::pin(async move {
            let mut found = vec![None; chunks.len()];

            // A statement without a snapshot stays so.
            if !matches!(self.view, View::Open) {
                unless_collected(self.fill_chunks(chunks, &mut found).await)?;
            }

            if let Some(missing) = found.iter().position(Option::is_none) {
                if Bug::ChunksOnlyAtSnapshot.is_planted() && !matches!(self.view, View::Open) {
                    return Err(KvError::missing_chunk(&chunks[missing].key));
                }
                let mut latest = ViewScope::latest(&mut *self).await?;
                latest.fill_chunks(chunks, &mut found).await?;
                for at in missing..chunks.len() {
                    if found[at].is_none() {
                        found[at] = Some(latest.superseded_chunk(&chunks[at].key).await?);
                    }
                }
            }
            Ok(found.into_iter().flatten().collect())
        })
    }

    /// Reads those that are not found yet, as far as the snapshot has them.
    #[inline(never)]
    pub fn fill_chunks<'a>(
        &'a mut self,
        chunks: &'a [Chunk],
        found: &'a mut [Option<Bytes>],
    ) -> BoxFuture<'a, KvResult<()>> {
        Box::pin(async move {
            let (mut places, mut bytes) = (Vec::new(), 0);
            for (at, chunk) in chunks.iter().enumerate() {
                if found[at].is_none() {
                    places.push(at);
                    bytes += chunk.key.len() + chunk.bytes;
                }
                if bytes >= REQUEST_BYTES || at + 1 == chunks.len() {
                    let keys: Vec<Key> = places.iter().map(|at| chunks[*at].key.clone()).collect();
                    let values = self.get(&keys).await?;
                    places.drain(..).zip(values).for_each(|(at, value)| found[at] = value);

                    bytes = 0;
                    let clock = &self.core.env.clock;
                    base::yield_if_due(|| clock.is_time_slice_over()).await;
                }
            }
            Ok(())
        })
    }

    /// A chunk that neither the snapshot nor the latest state has: no lock has kept its row from changing.
    async fn superseded_chunk(&mut self, key: &Key) -> KvResult<Bytes> {
        let (row, id) = owner_of(key).ok_or_else(|| KvError::missing_chunk(key))?;
        let locked = self.locks.get(&row).map(|held| held.observed);
        for ts in [locked, self.large.candidate_ts, self.snapshot_ts()] {
            let Some(ts) = ts else { continue };
            let stored = self.get_stored(vec![key.clone()], ts, self.id.or(self.reads_for)).await;
            if let Some(chunk) = unless_collected(stored)?.remove(key) {
                return Ok(chunk.0);
            }
        }

        // An own write proves no damage: after the loss of its lock, it may refer to a value that a rival has replaced.
        let refers = |row: &[u8]| row.windows(id.len()).any(|bytes| bytes == id);
        let ts = self.read_ts().expect("the latest state has a timestamp");
        let mut stored = self.get_stored(vec![row.clone()], ts, self.id.or(self.reads_for)).await?;
        let is_stored = stored.remove(&row).is_some_and(|row| refers(&row.0));
        let is_damage = (is_stored || Bug::OwnRowProvesDamage.is_planted())
            && self.get_one(&row).await?.is_some_and(|row| refers(&row));
        Err(match is_damage {
            true => KvError::missing_chunk(key),
            false => KvError::WriteConflict { key: row, newer: Timestamp::ZERO },
        })
    }
}

/// Nothing pins the timestamps of locks and of optimistic reads.
fn unless_collected<T: Default>(read: KvResult<T>) -> KvResult<T> {
    match read {
        Err(KvError::SnapshotTooOld { .. }) => Ok(T::default()),
        other => other,
    }
}
