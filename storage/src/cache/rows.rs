//! The row cache: the newest version of a key or its absence, and the absence of its intent.
//!
//! Reads add records, and writes update those that exist. Each shard appends them to a queue of segments and drops the
//! oldest segment, so a record takes no allocation. One that is read near that end is appended again.

use super::partition::{self, Content};
use super::{Caches, Tick};
use crate::mvcc::{INTENT, TIMESTAMP_LEN};
use crate::{BatchOp, KeyBuf, Keyspace, WriteBatch};
use base::zoo::Bug;
use parking_lot::{Mutex, MutexGuard};
use rustc_hash::{FxBuildHasher, FxHashMap};
use std::collections::VecDeque;
use std::hash::BuildHasher;
use std::sync::atomic::Ordering;

const SHARDS: usize = 64;

/// A shard has at least so many segments, of at most this size.
const SEGMENTS_MIN: usize = 4;
const SEGMENT_BYTES_MAX: usize = 32 << 10;

/// Larger rows are not cached.
const RECORD_BYTES_MAX: usize = 8 << 10;

/// What a record takes in the hash table, which is half empty at times, and in the list of its segment.
const SLOT_BYTES: usize = 96;

/// The hashes of the records that a write has changed.
pub(super) type PendingRows = smallvec::SmallVec<u64, 32>;

pub(crate) struct RowCache {
    shards: Box<[PaddedShard]>,
}

#[repr(align(128))]
struct PaddedShard(Mutex<Shard>);

#[derive(Default)]
struct Shard {
    bytes_max: usize,
    segment_bytes: usize,
    /// By the hash of keyspace and key. Two keys with one hash replace each other.
    slots: FxHashMap<u64, Slot>,
    segments: VecDeque<Segment>,
    /// The number of the oldest segment. It wraps around.
    first: u32,
    /// Records in the segments, outdated ones too.
    records: usize,
}

#[derive(Default)]
struct Segment {
    /// Each record is a key. For a version, the rest of its stored key and its stored value follow.
    bytes: Vec<u8>,
    hashes: Vec<u64>,
}

#[derive(Clone, Copy, Default)]
struct Slot {
    /// While `is_pending`, the write whose version this is.
    valid_from: Tick,
    is_pending: bool,
    partition: u8,
    generation: u64,
    segment: u32,
    offset: u16,
    key_len: u16,
    len: u16,
}

impl RowCache {
    pub(super) fn new(bytes_max: usize) -> RowCache {
        let bytes_max = bytes_max / SHARDS;
        let segment_bytes = (bytes_max / SEGMENTS_MIN).min(SEGMENT_BYTES_MAX);
        let shard =
            |_| PaddedShard(Mutex::new(Shard { bytes_max, segment_bytes, ..Shard::default() }));
        RowCache { shards: (0..SHARDS).map(shard).collect() }
    }

    pub(super) fn clear(&self) {
        for mut shard in self.shards.iter().filter_map(|shard| shard.0.try_lock()) {
            while shard.evict().is_some() {}
            shard.slots.shrink_to_fit();
        }
    }

    /// What it takes in memory.
    pub(crate) fn bytes(&self) -> usize {
        self.shards.iter().map(|shard| shard.0.lock().bytes()).sum()
    }

    /// The shard of a row's version or intent, and the hash there.
    fn shard(&self, keyspace: Keyspace, row: &[u8]) -> (MutexGuard<'_, Shard>, u64) {
        let hash = FxBuildHasher.hash_one(row) ^ keyspace as u64;
        (self.shard_of(hash), hash)
    }

    fn shard_of(&self, hash: u64) -> MutexGuard<'_, Shard> {
        self.shards[(hash >> 8) as usize % SHARDS].0.lock()
    }

    /// Rule 1. Adds the records that wait for [`RowCache::end`] to `pending`.
    pub(super) fn begin(&self, batch: &WriteBatch, write: Tick, pending: &mut PendingRows) {
        for (keyspace, op) in batch.iter() {
            let (entry, value) = match (keyspace, op) {
                (Keyspace::Locks, BatchOp::Put([INTENT, row @ ..], _))
                    if !Bug::AbsenceOutlivesIntent.is_planted() =>
                {
                    let (mut shard, hash) = self.shard(keyspace, row);
                    shard.slots.remove(&hash);
                    continue;
                }
                _ if Bug::RowOutlivesWrite.is_planted() => continue,
                (Keyspace::Data, BatchOp::Put(entry, value)) => (entry, Some(value)),
                (Keyspace::Data, BatchOp::Delete(entry)) => (entry, None),
                _ => continue,
            };

            if let Some((row, suffix)) = entry.split_last_chunk::<TIMESTAMP_LEN>() {
                let (mut shard, hash) = self.shard(keyspace, row);
                if shard.overwrite(hash, row, suffix, value, write) {
                    pending.push(hash);
                }
            }
        }
    }

    /// Puts the versions of a write to use from its end on. `None`: it has failed.
    pub(super) fn end(&self, pending: PendingRows, write: Tick, ended: Option<Tick>) {
        for hash in pending {
            let mut shard = self.shard_of(hash);
            let own = shard
                .slots
                .get_mut(&hash)
                .filter(|slot| slot.is_pending && slot.valid_from == write);
            match (own, ended) {
                (Some(slot), Some(ended)) => (slot.is_pending, slot.valid_from) = (false, ended),
                (Some(_), None) => _ = shard.slots.remove(&hash),
                (None, _) => {}
            }
        }
    }
}

impl Caches {
    /// Looks at what is cached of a row: the end of the stored key and the stored value in one piece, empty for an absence.
    pub(crate) fn find_row<R>(
        &self,
        keyspace: Keyspace,
        row: &[u8],
        begun: Tick,
        look: impl FnOnce(&[u8]) -> R,
    ) -> Option<R> {
        let (mut shard, hash) = self.rows.shard(keyspace, row);
        let (slot, stored) = shard.find(hash, row)?;
        let generation =
            self.partitions[usize::from(slot.partition)].generation.load(Ordering::SeqCst);
        if slot.is_pending || !slot.valid_from.is_valid_for(begun) || slot.generation != generation
        {
            return None;
        }

        let found = look(stored);
        if shard.is_about_to_go(slot) {
            let stored = smallvec::SmallVec::<u8, 512>::from(stored);
            base::memory::uncharged(|| shard.append(hash, slot, [row, &stored, &[]]));
        }
        Some(found)
    }

    /// Rule 2: keeps what a reader has found, as the two parts of that piece.
    pub(crate) fn keep_row(
        &self,
        keyspace: Keyspace,
        row: &[u8],
        begun: Tick,
        [suffix, value]: [&[u8]; 2],
    ) {
        let mut upper = KeyBuf::from(&[INTENT][..partition::side(keyspace)]);
        upper.extend_from_slice_copy(row);
        upper.extend_from_slice_copy(&[0xff; TIMESTAMP_LEN + 1]);
        let lower = &upper[..upper.len() - TIMESTAMP_LEN - 1];
        let Some(number) = partition::of_span(keyspace, lower, &upper) else { return };

        // A write that is not in the log yet comes to this shard afterwards.
        let ((mut shard, hash), partition) =
            (self.rows.shard(keyspace, row), &self.partitions[number]);
        let generation = {
            let mut state = partition.state.lock();
            if !state.changes.is_unchanged(begun, None, keyspace, (lower, &upper)) {
                return;
            }
            partition.note_held(Content::Rows);
            partition.generation.load(Ordering::SeqCst)
        };
        let slot =
            Slot { valid_from: begun, partition: number as u8, generation, ..Slot::default() };
        base::memory::uncharged(|| shard.append(hash, slot, [row, suffix, value]));
    }
}

impl Shard {
    fn bytes(&self) -> usize {
        self.segments.len() * self.segment_bytes + self.records * SLOT_BYTES
    }

    /// The place of a record's segment in the queue.
    fn place(&self, slot: Slot) -> usize {
        slot.segment.wrapping_sub(self.first) as usize
    }

    fn is_about_to_go(&self, slot: Slot) -> bool {
        self.place(slot) < self.segments.len() / 4 && self.bytes() > self.bytes_max / 4 * 3
    }

    /// The slot of a key, and what follows the key in its record.
    fn find(&self, hash: u64, row: &[u8]) -> Option<(Slot, &[u8])> {
        let slot = *self.slots.get(&hash)?;
        let record = &self.segments[self.place(slot)].bytes[usize::from(slot.offset)..]
            [..usize::from(slot.len)];
        let (key, stored) = record.split_at(usize::from(slot.key_len));
        (key == row).then_some((slot, stored))
    }

    /// A version of the row is about to be written, or without a value removed. True if the record waits for the write's end.
    fn overwrite(
        &mut self,
        hash: u64,
        row: &[u8],
        suffix: &[u8],
        value: Option<&[u8]>,
        write: Tick,
    ) -> bool {
        let Some((slot, stored)) = self.find(hash, row) else { return false };

        // Nobody knows in which order the store takes two writes that are both under way.
        let is_contended = slot.is_pending && slot.valid_from != write;
        let is_older = stored.get(..TIMESTAMP_LEN).is_some_and(|newest| newest < suffix);
        if is_older && !is_contended {
            return false;
        }
        let Some(value) = value.filter(|_| !is_contended) else {
            self.slots.remove(&hash);
            return false;
        };

        let (slot, len) =
            (Slot { valid_from: write, is_pending: true, ..slot }, suffix.len() + value.len());
        if len > stored.len() {
            self.append(hash, slot, [row, suffix, value]);
        } else {
            let (place, start) = (self.place(slot), usize::from(slot.offset) + row.len());
            let stored = &mut self.segments[place].bytes[start..start + len];
            stored[..suffix.len()].copy_from_slice(suffix);
            stored[suffix.len()..].copy_from_slice(value);
            self.slots.insert(hash, Slot { len: (row.len() + len) as u16, ..slot });
        }
        true
    }

    /// Replaces the record with this hash. The first part is the key.
    fn append(&mut self, hash: u64, slot: Slot, parts: [&[u8]; 3]) {
        let len = parts.iter().map(|part| part.len()).sum::<usize>();
        if len >= self.segment_bytes.min(RECORD_BYTES_MAX) {
            self.slots.remove(&hash);
            return;
        }

        let mut spare = None;
        while !self.segments.is_empty()
            && self.bytes() + self.segment_bytes + SLOT_BYTES > self.bytes_max
        {
            spare = self.evict();
        }
        if self.segments.back().is_none_or(|last| last.bytes.len() + len > self.segment_bytes) {
            let mut segment = spare.unwrap_or_default();
            segment.bytes.reserve_exact(self.segment_bytes);
            self.segments.push_back(segment);
        }

        let place = self.segments.len() - 1;
        let (last, segment) = (&mut self.segments[place], self.first.wrapping_add(place as u32));
        let (offset, key_len, len) = (last.bytes.len() as u16, parts[0].len() as u16, len as u16);
        parts.iter().for_each(|part| last.bytes.extend_from_slice(part));
        last.hashes.push(hash);
        self.records += 1;
        self.slots.insert(hash, Slot { segment, offset, key_len, len, ..slot });
    }

    /// Drops the records of the oldest segment, and returns its memory.
    fn evict(&mut self) -> Option<Segment> {
        let mut oldest = self.segments.pop_front()?;
        self.records -= oldest.hashes.len();
        for hash in oldest.hashes.drain(..) {
            if self.slots.get(&hash).is_some_and(|slot| slot.segment == self.first) {
                self.slots.remove(&hash);
            }
        }

        self.first = self.first.wrapping_add(1);
        oldest.bytes.clear();
        Some(oldest)
    }
}
