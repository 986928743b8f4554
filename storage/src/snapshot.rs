//! A pinned view of the whole store.

use crate::blocks::Blocks;
use crate::dead_spans::{AllDeadSpans, Contained, DeadSpans, Kind};
use crate::memory::MemSnapshot;
use crate::rocks::RocksSnapshot;
use crate::{Iter, Keyspace, StorageResult};
use bytes::Bytes;
use std::sync::Arc;

/// The state of the store at one moment, in all keyspaces. It is cheap to clone. While it exists,
/// the disk keeps the overwritten data that it shows, so do not hold it for long.
#[derive(Clone)]
pub struct Snapshot {
    pinned: Pinned,
    dead_spans: Arc<AllDeadSpans>,
    contained: [Contained; 3],
    blocks: Arc<Blocks>,
    /// See [`Blocks::seen`].
    seen: u64,
}

/// The snapshot of one of the engines.
#[derive(Clone)]
pub(crate) enum Pinned {
    Rocks(Arc<RocksSnapshot>),
    Memory(Arc<MemSnapshot>),
}

impl Snapshot {
    pub(crate) fn new(
        dead_spans: &Arc<AllDeadSpans>,
        blocks: &Arc<Blocks>,
        pin: impl FnOnce() -> Pinned,
    ) -> Snapshot {
        let seen = blocks.seen();
        let (pinned, contained) = dead_spans.pin(pin);
        Snapshot { pinned, dead_spans: dead_spans.clone(), contained, blocks: blocks.clone(), seen }
    }

    /// Those of the store, and the number up to which it contains all writes.
    pub(crate) fn blocks(&self) -> (&Blocks, u64) {
        (&self.blocks, self.seen)
    }

    /// Those of the store, as they are now.
    pub(crate) fn dead_spans(&self, kind: Kind) -> &DeadSpans {
        self.dead_spans.of(kind)
    }

    /// The writes that it contains.
    pub(crate) fn contained(&self, kind: Kind) -> Contained {
        self.contained[kind as usize]
    }

    /// True if a walk through `[lower, upper)` takes so many steps. It takes no more to find out. An error is left
    /// to the read that needs these entries.
    pub(crate) fn takes_steps(
        &self,
        keyspace: Keyspace,
        lower: &[u8],
        upper: &[u8],
        steps: u64,
    ) -> bool {
        let mut iter = match &self.pinned {
            Pinned::Rocks(snapshot) => {
                let iter = RocksSnapshot::impatient_iter(snapshot, keyspace, (lower, upper), steps);
                Iter::rocks(iter, lower, upper)
            }
            Pinned::Memory(_) => self.iter(keyspace, lower, upper),
        };

        // RocksDB fails a step that passes too many of its tombstones.
        let mut moved = iter.seek_to_first();
        while moved == Ok(true) && iter.steps() < steps {
            moved = iter.next();
        }
        moved.is_err() || iter.steps() >= steps
    }

    /// Reads one key.
    pub fn get(&self, keyspace: Keyspace, key: &[u8]) -> StorageResult<Option<Bytes>> {
        match &self.pinned {
            Pinned::Rocks(snapshot) => snapshot.get(keyspace, key),
            Pinned::Memory(snapshot) => Ok(snapshot.get(keyspace, key)),
        }
    }

    /// Reads several keys of one keyspace. The values have the order of the keys.
    pub fn multi_get(
        &self,
        keyspace: Keyspace,
        keys: &[&[u8]],
    ) -> StorageResult<Vec<Option<Bytes>>> {
        keys.iter().map(|key| self.get(keyspace, key)).collect()
    }

    /// Iterates over `[lower, upper)`. An empty `upper` is no bound.
    pub fn iter(&self, keyspace: Keyspace, lower: &[u8], upper: &[u8]) -> Iter {
        match &self.pinned {
            Pinned::Rocks(snapshot) => {
                Iter::rocks(RocksSnapshot::iter(snapshot, keyspace, lower, upper), lower, upper)
            }
            Pinned::Memory(snapshot) => Iter::memory(snapshot.iter(keyspace), lower, upper),
        }
    }

    /// Iterates over `[lower, upper)` of [`Keyspace::Data`], for reads of many rows: entries that such
    /// a read has gone through stay in memory, and the next one finds them there.
    pub fn scan(&self, lower: &[u8], upper: &[u8]) -> Iter {
        match &self.pinned {
            Pinned::Rocks(snapshot) => {
                Iter::pages(RocksSnapshot::scan(snapshot, lower, upper), lower, upper)
            }
            Pinned::Memory(_) => self.iter(Keyspace::Data, lower, upper),
        }
    }

    /// The same for [`Keyspace::Locks`]. `are_many`: there may be many entries, or many may have been deleted of
    /// late, as after a load.
    pub(crate) fn scan_locks(&self, lower: &[u8], upper: &[u8], are_many: bool) -> Iter {
        match &self.pinned {
            Pinned::Rocks(snapshot) => {
                let iter = RocksSnapshot::scan_locks(snapshot, lower, upper, are_many);
                Iter::pages(iter, lower, upper)
            }
            Pinned::Memory(_) => self.iter(Keyspace::Locks, lower, upper),
        }
    }

    /// Iterates over the versions of single keys in [`Keyspace::Data`]. It uses filters to skip
    /// files without the key, so it may miss entries of other keys. After `seek(key ++ ts)` only
    /// entries of that key are reliable.
    pub(crate) fn point_iter(&self) -> Iter {
        match &self.pinned {
            Pinned::Rocks(snapshot) => Iter::pages(RocksSnapshot::point_iter(snapshot), &[], &[]),
            Pinned::Memory(snapshot) => Iter::memory(snapshot.iter(Keyspace::Data), &[], &[]),
        }
    }
}
