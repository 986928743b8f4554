//! The engine in memory. It keeps the contract of the RocksDB engine, on a simulated disk.
//!
//! Writes are numbered. For every key the old values are kept as long as a snapshot needs them.

mod disk;
mod spool_files;
mod table;

use crate::damage::DamageLog;
use crate::{DiskUsage, KeyBuf, Keyspace, Room, StorageResult, WriteBatch};
use bytes::Bytes;
pub use disk::MemDisk;
use parking_lot::RwLock;
use std::ops::Bound::{self, Excluded, Included, Unbounded};
use std::sync::Arc;
pub(crate) use table::Tables;

/// An open engine on a [`MemDisk`].
pub(crate) struct MemEngine {
    tables: Arc<RwLock<Tables>>,
    disk: MemDisk,
    /// The number of this opening of the disk. A later opening ends the writes of this engine.
    opening: u64,
    pub(crate) damage_log: DamageLog,
}

impl MemEngine {
    pub(crate) fn open(disk: MemDisk) -> MemEngine {
        let mut tables = Tables::default();
        let opening = disk.open(|batch| tables.apply(batch));
        MemEngine {
            tables: Arc::new(RwLock::new(tables)),
            disk,
            opening,
            damage_log: DamageLog::default(),
        }
    }

    pub(crate) fn snapshot(&self) -> Arc<MemSnapshot> {
        MemSnapshot::pin(&self.tables)
    }

    pub(crate) fn get(&self, keyspace: Keyspace, key: &[u8]) -> StorageResult<Option<Bytes>> {
        Ok(self.tables.read().get(keyspace, key, u64::MAX))
    }

    pub(crate) fn write(&self, batch: &WriteBatch) -> StorageResult<()> {
        // The lock keeps the same order of batches on the disk and in the tables.
        let mut tables = self.tables.write();
        self.disk.append(self.opening, batch.clone())?;
        tables.apply(batch);
        Ok(())
    }

    pub(crate) fn sync(&self) -> StorageResult<()> {
        self.disk.sync(self.opening)
    }

    pub(crate) fn disk(&self) -> DiskUsage {
        let all: usize =
            Keyspace::ALL.iter().map(|ks| self.tables.read().bytes(*ks, &[], &[])).sum();
        DiskUsage { used_bytes: all as u64, free_bytes: self.disk.free_bytes() }
    }

    pub(crate) fn has_room(&self, wanted: Room) -> bool {
        self.disk.free_bytes() > 0 && (wanted == Room::CleanUp || !self.disk.is_in_reserve())
    }

    pub(crate) fn approximate_bytes(&self, keyspace: Keyspace, lower: &[u8], upper: &[u8]) -> u64 {
        self.tables.read().bytes(keyspace, lower, upper) as u64
    }
}

/// A pinned state of some [`Tables`].
pub(crate) struct MemSnapshot {
    tables: Arc<RwLock<Tables>>,
    sequence: u64,
}

impl MemSnapshot {
    pub(crate) fn pin(tables: &Arc<RwLock<Tables>>) -> Arc<MemSnapshot> {
        let sequence = tables.write().pin();
        Arc::new(MemSnapshot { tables: tables.clone(), sequence })
    }

    pub(crate) fn get(&self, keyspace: Keyspace, key: &[u8]) -> Option<Bytes> {
        self.tables.read().get(keyspace, key, self.sequence)
    }

    /// Iterates over `[lower, upper)`. An empty `upper` is no bound.
    pub(crate) fn iter(
        self: &Arc<Self>,
        keyspace: Keyspace,
        lower: &[u8],
        upper: &[u8],
    ) -> MemIter {
        let (lower, upper) = (KeyBuf::from(lower), KeyBuf::from(upper));
        MemIter { snapshot: self.clone(), keyspace, lower, upper, entry: None }
    }
}

impl Drop for MemSnapshot {
    fn drop(&mut self) {
        self.tables.write().unpin(self.sequence);
    }
}

/// An iterator over one keyspace of a pinned state. Each step searches the table again, so that the
/// table may change in between.
pub(crate) struct MemIter {
    snapshot: Arc<MemSnapshot>,
    keyspace: Keyspace,
    lower: KeyBuf,
    upper: KeyBuf,
    entry: Option<(Bytes, Bytes)>,
}

impl MemIter {
    pub(crate) fn seek(&mut self, key: &[u8]) -> StorageResult<bool> {
        Ok(self.forward(Included(key)))
    }

    pub(crate) fn seek_for_prev(&mut self, key: &[u8]) -> StorageResult<bool> {
        Ok(self.backward(Included(key)))
    }

    pub(crate) fn seek_before(&mut self, key: &[u8]) -> StorageResult<bool> {
        Ok(self.backward(Excluded(key)))
    }

    pub(crate) fn seek_to_last(&mut self) -> StorageResult<bool> {
        Ok(self.backward(Unbounded))
    }

    pub(crate) fn next(&mut self) -> StorageResult<bool> {
        Ok(self.entry.take().is_some_and(|(key, _)| self.forward(Excluded(&key))))
    }

    pub(crate) fn prev(&mut self) -> StorageResult<bool> {
        let Some((key, _)) = self.entry.take() else { return Ok(false) };
        self.seek_before(&key)
    }

    pub(crate) fn key(&self) -> &[u8] {
        self.entry.as_ref().map_or(&[], |(key, _)| key)
    }

    pub(crate) fn value(&self) -> &[u8] {
        self.entry.as_ref().map_or(&[], |(_, value)| value)
    }

    fn forward(&mut self, from: Bound<&[u8]>) -> bool {
        let MemSnapshot { tables, sequence } = &*self.snapshot;
        self.entry = tables.read().first_from(self.keyspace, (from, &self.upper), *sequence);
        self.entry.is_some()
    }

    fn backward(&mut self, to: Bound<&[u8]>) -> bool {
        let MemSnapshot { tables, sequence } = &*self.snapshot;
        self.entry = tables.read().last_to(self.keyspace, (&self.lower, to), *sequence);
        self.entry.is_some()
    }
}
