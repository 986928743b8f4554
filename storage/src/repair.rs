//! What a store does for its own repair (`docs/design/storage.md#damage`). The caller brings the other copies.
//!
//! **An entry is removed only by the batch that writes its replacement, and a damaged file only when newer entries
//! hide all of its keys.** So a crash at any point leaves a store that is no worse.

use crate::damage::BLOB;
use crate::engine::Inner;
use crate::holes::{self, HoleSet};
use crate::{Damage, Durability, Engine, Keyspace, Room, Snapshot};
use crate::{StorageError, StorageResult, WriteBatch};
use base::codec::Blob;
use base::{Key, Span, SpanSet};
use bincode::{Decode, Encode};
use std::collections::BTreeSet;
use std::sync::atomic::Ordering;
use std::time::Duration;

/// All writers queue behind a rewrite that waits for an ingestion, so it gives up soon.
const GATE_PATIENCE: Duration = Duration::from_millis(100);

/// All entries between two stored keys.
#[derive(Clone, Debug, Encode, Decode)]
pub struct Patch {
    pub keyspace: Keyspace,
    pub span: Span,
    pub entries: Vec<(Blob, Blob)>,
}

/// A table file whose repair has begun.
#[derive(Clone, Debug)]
#[cfg_attr(not(feature = "rocksdb"), expect(dead_code, reason = "only RocksDB has files"))]
pub struct DamagedFile {
    pub name: String,
    pub keyspace: Keyspace,
    /// Its stored keys. All of them have to be written anew.
    pub span: Span,
    /// The files below the first level when the repair began. They hold nothing that it writes.
    pub(crate) old_files: BTreeSet<String>,
    /// Older snapshots do not see all that it has written.
    pub(crate) rewritten_at: Option<u64>,
}

impl Snapshot {
    /// The first entries of a span of stored keys: about so many bytes, and none behind damage. Fails if
    /// the damage comes first.
    pub fn patch(&self, keyspace: Keyspace, span: &Span, bytes_max: usize) -> StorageResult<Patch> {
        let mut span = span.clone();
        if let Some(hole) =
            self.holes.as_ref().and_then(|set| set.of(keyspace).overlapping(&span).first())
            && hole.start > span.start
        {
            span.end = hole.start.clone();
        }

        let mut iter = self.iter_once(keyspace, &span.start, &span.end);
        let (mut entries, mut bytes) = (Vec::new(), 0);
        let mut is_valid = iter.seek_to_first()?;
        while is_valid {
            let key = iter.key().to_vec();
            bytes += key.len() + iter.value().len();
            entries.push((Blob::from(key.clone()), Blob::from(iter.value().to_vec())));
            match iter.next() {
                Ok(true) if bytes < bytes_max => {}
                Ok(false) => is_valid = false,
                Ok(true) => (span.end, is_valid) = (Key::copy_from(iter.key()), false),
                Err(_) => (span.end, is_valid) = (holes::entry(&key).end, false),
            }
        }
        Ok(Patch { keyspace, span, entries })
    }
}

impl Engine {
    /// True while the store has damage that is not repaired. The check is cheap.
    pub fn is_damaged(&self) -> bool {
        !self.damage_log().is_empty() || self.caches.holes.is_any()
    }

    /// That damage, also if it was found before the store was opened.
    pub fn damage(&self) -> Option<Damage> {
        let in_holes = || Some(self.caches.holes.current()?.cause.clone());
        let first = self.damage_log().first().or_else(in_holes)?;
        Some(Damage { errors: self.damage_errors(), first })
    }

    /// How many errors damage has caused since the store was opened, repaired or not.
    pub fn damage_errors(&self) -> u64 {
        self.damage_log().errors()
    }

    /// Logs and counts damage that only the caller can see, such as a Raft log that has lost entries.
    pub fn report_damage(&self, error: &str) {
        self.damage_log().report(error);
    }

    /// True if other nodes can repair the ranges of this store, as far as it was last told.
    pub fn is_replicated(&self) -> bool {
        self.is_replicated.load(Ordering::Relaxed)
    }

    /// Only such a store gets holes.
    pub fn set_replicated(&self, is_replicated: bool) -> StorageResult<()> {
        if is_replicated != self.is_replicated() {
            if let Inner::Rocks(engine) = &self.inner {
                engine.set_replicated(is_replicated)?;
            }
            self.is_replicated.store(is_replicated, Ordering::Relaxed);
        }
        Ok(())
    }

    pub(crate) fn load_holes(&self) -> StorageResult<()> {
        let set = HoleSet::decode(self.get(Keyspace::Local, holes::RECORD)?.as_deref())?;
        self.caches.holes.publish(set);
        if let Some(set) = self.caches.holes.current() {
            tracing::error!("storage is damaged: {}", set.cause);
            self.damage_log().count();
        }
        Ok(())
    }

    /// The stored keys of a keyspace that wait for a [`Patch`].
    pub fn holes(&self, keyspace: Keyspace) -> SpanSet {
        self.caches.holes.current().map(|set| set.of(keyspace).clone()).unwrap_or_default()
    }

    pub fn is_in_hole(&self, keyspace: Keyspace, key: &[u8]) -> bool {
        self.holes(keyspace).contains(key)
    }

    /// Lets reads of these stored keys fail until they are patched. Their entries stay meanwhile.
    pub fn add_holes(&self, keyspace: Keyspace, spans: &SpanSet, cause: &str) -> StorageResult<()> {
        let (_gate, _changing) = (self.gate.read(), self.caches.holes.changing.lock());
        let mut set = self.caches.holes.current().as_deref().cloned().unwrap_or_default();
        if !self.caches.holes.is_any() {
            tracing::error!("storage is damaged: {cause}");
        }
        set.add(keyspace, spans, cause);
        self.damage_log().count();

        let (mut record, mut locks) = (WriteBatch::new(), WriteBatch::new());
        set.put(&mut record);
        self.write_ungated(&record, Durability::Buffered)?;

        // No cache may answer in place of the store.
        locks.delete_range(Keyspace::Locks, &Key::MIN, &Key::max());
        let _writing = (self.caches.begin_spans(&[Span::all()]), self.caches.begin(&locks));
        self.caches.holes.publish(set);
        Ok(())
    }

    /// Replaces the entries of a span, for the one thread that writes there.
    pub fn apply_patch(&self, patch: &Patch) -> StorageResult<()> {
        let _gate = self.gate.read();
        self.write_patch(patch)
    }

    /// Stops all writers, and applies the patch that `make` derives from the present state. Returns where that ends.
    pub fn rewrite(
        &self,
        make: impl FnOnce(&Snapshot) -> StorageResult<Patch>,
    ) -> StorageResult<Key> {
        let busy = || StorageError::Io("the store is busy".into());
        let _gate = self.gate.try_write_for(GATE_PATIENCE).ok_or_else(busy)?;
        let patch = make(&self.snapshot())?;
        self.write_patch(&patch).map(|()| patch.span.end)
    }

    fn write_patch(&self, Patch { keyspace, span, entries }: &Patch) -> StorageResult<()> {
        self.check_room(Room::Growth)?;
        let mut batch = WriteBatch::new();
        batch.delete_range(*keyspace, &span.start, &span.end);
        for (key, value) in entries {
            if !span.contains(key) {
                return Err(StorageError::Io("a patch reaches beyond its span".into()));
            }
            batch.put(*keyspace, key, value);
        }

        let _changing = self.caches.holes.changing.lock();
        let Some(mut set) = self.caches.holes.current().as_deref().cloned() else {
            return self.write_ungated(&batch, Durability::Buffered);
        };
        set.remove(*keyspace, span);
        set.put(&mut batch);
        self.write_ungated(&batch, Durability::Buffered)?;
        self.caches.holes.publish(set);
        Ok(())
    }

    /// The stored keys of each table file that is known to be damaged.
    pub fn damaged_spans(&self) -> StorageResult<Vec<(Keyspace, Span)>> {
        match &self.inner {
            Inner::Rocks(engine) => engine.damaged_spans(),
            Inner::Memory(_) => Ok(Vec::new()),
        }
    }

    /// Begins the repair of each damaged table file that is not in `begun`. Fails if one cannot begin now.
    pub fn begin_repairs(&self, begun: &mut Vec<DamagedFile>) -> StorageResult<()> {
        match &self.inner {
            Inner::Rocks(engine) => engine.begin_repairs(begun),
            Inner::Memory(_) => Ok(()),
        }
    }

    /// Call this once patches have covered the file's span. False while it has to wait for older snapshots.
    pub fn drop_file(&self, file: &mut DamagedFile) -> StorageResult<bool> {
        match &self.inner {
            Inner::Rocks(engine) => engine.drop_file(file),
            Inner::Memory(_) => Ok(true),
        }
    }

    /// Forgets the damage of files that are gone. If none is left, the store works as before.
    pub fn end_repairs(&self) -> StorageResult<()> {
        match &self.inner {
            Inner::Rocks(engine) => engine.end_repairs(self.caches.holes.is_any()),
            Inner::Memory(_) => Ok(()),
        }
    }

    pub fn has_damaged_blobs(&self) -> bool {
        self.damage_log().has_blobs()
    }

    /// Forgets the damage of blob files if no entry needs a damaged part any more.
    pub fn verify_blobs(&self) -> StorageResult<()> {
        for keyspace in [Keyspace::Raft, Keyspace::Local] {
            self.verify(keyspace, &[], usize::MAX)?;
        }
        self.damage_log().retain(|error| !error.contains(BLOB));
        Ok(())
    }

    /// True if a repaired file waits for the next opening, which drops it.
    pub fn needs_reopening(&self) -> bool {
        matches!(&self.inner, Inner::Rocks(engine) if engine.needs_reopening())
    }
}
