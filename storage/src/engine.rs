//! The store of a process.

use crate::cache::Caches;
use crate::cache::pages::Loads;
use crate::counts::{Event, ReadCounts};
use crate::damage::DamageLog;
use crate::holes;
use crate::intent_buffer::{IntentView, is_intent};
use crate::memory::{MemDisk, MemEngine};
use crate::rocks::RocksEngine;
use crate::snapshot::Source;
use crate::sorted_files::{Entries, SortedFiles};
use crate::spool::SpoolFiles;
use crate::{DiskUsage, Durability, EngineOptions, Iter, Keyspace, Room, Snapshot};
use crate::{StorageError, StorageResult, WriteBatch};
use base::meta_api::DiskState;
use base::{Span, SpanSet};
use bytes::Bytes;
use parking_lot::RwLock;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

/// A store: RocksDB in a directory, or a simulated disk in memory. It is cheap to clone. The store
/// closes when its last clone, snapshot and iterator is dropped.
#[derive(Clone)]
pub struct Engine {
    pub(crate) inner: Inner,
    pub(crate) caches: Arc<Caches>,
    pub(crate) is_replicated: Arc<AtomicBool>,
    /// Writers share it, and [`Engine::rewrite`] has it alone.
    pub(crate) gate: Arc<RwLock<()>>,
}

#[derive(Clone)]
pub(crate) enum Inner {
    Rocks(Arc<RocksEngine>),
    Memory(Arc<MemEngine>),
}

impl Engine {
    /// Opens the store in a directory. Creates both if they do not exist. Raises an older format to [`base::Version::FLOOR`].
    pub fn open(path: &Path, options: &EngineOptions) -> StorageResult<Engine> {
        let engine = Arc::new(RocksEngine::open(path, options)?);
        let is_replicated = engine.is_replicated();
        let caches = base::memory::reclaimable(Arc::new(Caches::on_disk(options)));
        Engine::new(Inner::Rocks(engine), caches, is_replicated)
    }

    /// A copy in memory of what a process keeps about itself and its replicas, without meta's state. It changes no file.
    pub fn own_records(path: &Path, options: &EngineOptions) -> StorageResult<Engine> {
        let copy = Engine::in_memory(MemDisk::new());
        copy.write(RocksEngine::own_records(path, options)?, Durability::Synced)?;
        Ok(copy)
    }

    /// Opens a simulated disk. An engine that was open on it can write no more, like a process that
    /// has died.
    pub fn in_memory(disk: MemDisk) -> Engine {
        let inner = Inner::Memory(Arc::new(MemEngine::open(disk)));
        Engine::new(inner, Arc::new(Caches::simulated()), false).expect("memory is readable")
    }

    fn new(inner: Inner, caches: Arc<Caches>, is_replicated: bool) -> StorageResult<Engine> {
        let (is_replicated, gate) = (Arc::new(is_replicated.into()), Arc::default());
        let engine = Engine { inner, caches, is_replicated, gate };
        engine.load_holes()?;
        engine.caches.intents.recover(&engine).map(|()| engine)
    }

    /// Gives the block cache what the others leave of [`EngineOptions::lent_cache_bytes`]. This may be slow. Call it every few seconds.
    pub fn balance_caches(&self) {
        if let Inner::Rocks(engine) = &self.inner {
            engine.balance_caches(self.caches.bytes());
        }
    }

    pub(crate) fn spool_files(&self) -> &dyn SpoolFiles {
        match &self.inner {
            Inner::Rocks(engine) => engine.spool_files(),
            Inner::Memory(engine) => &**engine,
        }
    }

    pub(crate) fn ingest_spooled(&self, names: &[String], spans: &[Span]) -> StorageResult<()> {
        let (_gate, _writing) = (self.gate.read(), self.caches.begin_spans(spans));
        self.spool_files().ingest_tables(names)
    }

    /// Pins the present state.
    pub fn snapshot(&self) -> Snapshot {
        self.caches.counters.count(Event::Snapshot);
        let pin = || match &self.inner {
            Inner::Rocks(engine) => Source::Rocks(engine.snapshot()),
            Inner::Memory(engine) => Source::Memory(engine.snapshot()),
        };
        Snapshot::new(&self.caches, || self.caches.intents.pin(pin))
    }

    /// A view that pins nothing, and so costs next to nothing. **It shows each entry as of some moment from now on**, and
    /// an iterator or a [`crate::mvcc::Reader`] no earlier one than that of its own creation.
    pub fn live(&self) -> Snapshot {
        Snapshot::new(&self.caches, || match &self.inner {
            Inner::Rocks(engine) => (Source::Rocks(engine.live()), IntentView::Live),
            Inner::Memory(engine) => (Source::LiveMemory(engine.clone()), IntentView::Live),
        })
    }

    /// Reads the present value of a key.
    pub fn get(&self, keyspace: Keyspace, key: &[u8]) -> StorageResult<Option<Bytes>> {
        let before = self.caches.holes.current();
        let stored = || match &self.inner {
            Inner::Rocks(engine) => engine.get(keyspace, key),
            Inner::Memory(engine) => engine.get(keyspace, key),
        };
        let value = match is_intent(keyspace, key) {
            true => self.caches.intents.get(&IntentView::Live, key, stored),
            false => stored(),
        };
        self.caches.holes.check(before.as_deref(), keyspace, || holes::entry(key)).and(value)
    }

    /// Iterates over the present state of `[lower, upper)`. An empty `upper` is no bound.
    pub fn iter(&self, keyspace: Keyspace, lower: &[u8], upper: &[u8]) -> Iter {
        self.live().iter(keyspace, lower, upper)
    }

    /// Writes a batch: all of it or nothing. The batches of several threads enter the store side by side, so they must not
    /// share a key, unless one of them deletes a span.
    pub fn write(&self, batch: WriteBatch, durability: Durability) -> StorageResult<()> {
        self.write_batch(&batch, durability)
    }

    fn write_batch(&self, batch: &WriteBatch, durability: Durability) -> StorageResult<()> {
        let _gate = self.gate.read();
        self.write_ungated(batch, durability)
    }

    pub(crate) fn write_ungated(
        &self,
        batch: &WriteBatch,
        durability: Durability,
    ) -> StorageResult<()> {
        let Some(writing) = self.caches.begin(batch) else {
            return self.write_through(batch, durability);
        };
        let loads = Loads::of(self, batch, &writing);
        self.write_through(batch, durability)?;
        loads.keep(&self.caches, writing.succeed());
        Ok(())
    }

    /// The batch is visible when this returns.
    fn write_through(&self, batch: &WriteBatch, durability: Durability) -> StorageResult<()> {
        self.caches.intents.write(self, batch)?;
        if durability == Durability::Synced { self.sync() } else { Ok(()) }
    }

    /// Passes the caches and the intent buffer by, and does not sync.
    pub(crate) fn write_to_engine(&self, batch: &WriteBatch) -> StorageResult<()> {
        self.caches.counters.add(Event::KeyWritten, batch.len());
        match &self.inner {
            Inner::Rocks(engine) => engine.write(batch),
            Inner::Memory(engine) => engine.write(batch),
        }
    }

    /// Like [`Engine::write`], for writes that must succeed in the end. Returns false if the disk
    /// is full: then nothing was written, and the caller may repeat the batch when there is space.
    pub fn write_if_room(&self, batch: &WriteBatch, durability: Durability) -> StorageResult<bool> {
        match self.write_batch(batch, durability) {
            Ok(()) => Ok(true),
            Err(StorageError::DiskFull) => Ok(false),
            Err(error) => Err(error),
        }
    }

    /// Begins files with the versions of some spans. `None` if they have versions already.
    pub fn sorted_files(&self, spans: &SpanSet) -> StorageResult<Option<SortedFiles>> {
        for span in spans {
            if self.iter(Keyspace::Data, &span.start, &span.end).seek_to_first()? {
                return Ok(None);
            }
        }
        let entries = match &self.inner {
            Inner::Rocks(engine) => Entries::Rocks(engine.table_files()?),
            Inner::Memory(_) => Entries::Memory(WriteBatch::new()),
        };
        Ok(Some(SortedFiles { spans: spans.clone(), current: 0, entries }))
    }

    /// Makes the files' entries visible and durable, all or none. Older snapshots may see them too. It fails where
    /// the store has deletions that are not flushed: then they have to be written as batches.
    pub fn ingest(&self, files: SortedFiles) -> StorageResult<()> {
        let SortedFiles { spans, entries, .. } = files;
        let (_gate, _writing) = (self.gate.read(), self.caches.begin_spans(&spans));

        match (entries, &self.inner) {
            (Entries::Rocks(files), Inner::Rocks(engine)) => engine.ingest(files),
            (Entries::Memory(batch), Inner::Memory(engine)) => {
                engine.write(&batch).and_then(|()| engine.sync())
            }
            _ => unreachable!("files go into the store that has begun them"),
        }
    }

    /// Tells the store a timestamp that was drawn since its opening. Searches for later versions can then skip its older files.
    pub fn note_draw(&self, draw: base::Timestamp) {
        if let Inner::Rocks(engine) = &self.inner {
            engine.note_draw(draw);
        }
    }

    /// Makes all earlier writes durable.
    pub fn sync(&self) -> StorageResult<()> {
        match &self.inner {
            Inner::Rocks(engine) => engine.sync(),
            Inner::Memory(engine) => engine.sync(),
        }
    }

    /// True if many writes wait for their flush. Large work should pause then: soon the store would slow
    /// down all writes, even the smallest.
    pub fn is_behind(&self) -> bool {
        match &self.inner {
            Inner::Rocks(engine) => engine.is_behind(),
            Inner::Memory(_) => false,
        }
    }

    /// The same for files that wait for their compaction. Ingested ones may add to them.
    pub fn has_compaction_backlog(&self) -> bool {
        matches!(&self.inner, Inner::Rocks(engine) if engine.has_compaction_backlog())
    }

    pub(crate) fn damage_log(&self) -> &DamageLog {
        match &self.inner {
            Inner::Rocks(engine) => engine.damage_log(),
            Inner::Memory(engine) => &engine.damage_log,
        }
    }

    /// The used and the free space of the disk.
    pub fn disk(&self) -> DiskUsage {
        match &self.inner {
            Inner::Rocks(engine) => engine.disk(),
            Inner::Memory(engine) => engine.disk(),
        }
    }

    /// Fails with [`StorageError::DiskFull`] if less is free than such work has to leave.
    ///
    /// Call this before you accept work. [`Engine::write`] does not check, so that accepted work
    /// can still be completed. The check is cheap: it rarely asks the file system.
    pub fn check_room(&self, wanted: Room) -> Result<(), StorageError> {
        let has_room = match &self.inner {
            Inner::Rocks(engine) => engine.has_room(wanted),
            Inner::Memory(engine) => engine.has_room(wanted),
        };
        if has_room { Ok(()) } else { Err(StorageError::DiskFull) }
    }

    /// How the free space compares with the reserve. It asks the file system.
    pub fn space(&self) -> DiskState {
        match &self.inner {
            Inner::Rocks(engine) => engine.space(),
            Inner::Memory(engine) if engine.has_room(Room::Growth) => DiskState::Healthy,
            Inner::Memory(_) => DiskState::Full,
        }
    }

    /// With fewer free bytes the disk is [`DiskState::Low`], as of the last call of [`Engine::space`].
    pub fn low_space_bytes(&self) -> u64 {
        match &self.inner {
            Inner::Rocks(engine) => engine.low_space_bytes(),
            Inner::Memory(_) => 0,
        }
    }

    /// True while compactions wait because one has found the disk full.
    pub fn are_compactions_paused(&self) -> bool {
        matches!(&self.inner, Inner::Rocks(engine) if engine.are_compactions_paused())
    }

    /// Frees the space of deleted entries, and merges small files, where that pays. This is slow. Call it every few seconds.
    pub fn reclaim(&self) {
        if let Inner::Rocks(engine) = &self.inner {
            engine.reclaim();
        }
    }

    /// Verifies the checksums of about so many bytes of entries, without caching them. Returns the key to go on from.
    pub fn verify(
        &self,
        keyspace: Keyspace,
        from: &[u8],
        bytes: usize,
    ) -> StorageResult<Option<Vec<u8>>> {
        match &self.inner {
            Inner::Rocks(engine) => engine.verify(keyspace, from, bytes),
            // It has no checksums.
            Inner::Memory(_) => Ok(None),
        }
    }

    /// Estimates the size of the keys and values in `[lower, upper)`.
    pub fn approximate_bytes(&self, keyspace: Keyspace, lower: &[u8], upper: &[u8]) -> u64 {
        match &self.inner {
            Inner::Rocks(engine) => engine.approximate_bytes(keyspace, lower, upper),
            Inner::Memory(engine) => engine.approximate_bytes(keyspace, lower, upper),
        }
    }

    /// The same without the write buffers. Their share is only a guess: a count of entries, dead ones too, by the
    /// average size of all.
    pub fn bytes_in_files(&self, keyspace: Keyspace, lower: &[u8], upper: &[u8]) -> u64 {
        match &self.inner {
            Inner::Rocks(engine) => engine.bytes_in_files(keyspace, lower, upper),
            Inner::Memory(engine) => engine.approximate_bytes(keyspace, lower, upper),
        }
    }

    /// The same with the true size of what the write buffers hold there. It reads those entries.
    pub fn stored_bytes(&self, keyspace: Keyspace, lower: &[u8], upper: &[u8]) -> u64 {
        match &self.inner {
            Inner::Rocks(engine) => engine.stored_bytes(keyspace, lower, upper),
            Inner::Memory(engine) => engine.approximate_bytes(keyspace, lower, upper),
        }
    }

    /// Begins to write the write buffers to files.
    pub fn start_flush(&self) {
        if let Inner::Rocks(engine) = &self.inner {
            engine.start_flush();
        }
    }

    /// Frees the disk space of overwritten and deleted entries in `[lower, upper)`. This is slow.
    pub fn compact(&self, keyspace: Keyspace, lower: &[u8], upper: &[u8]) {
        if let Inner::Rocks(engine) = &self.inner {
            engine.compact(keyspace, lower, upper);
        }
    }

    /// The number of column blocks in memory, and their bytes.
    pub fn column_blocks(&self) -> (usize, usize) {
        self.caches.blocks.size()
    }

    /// What the row cache takes in memory.
    pub fn row_cache_bytes(&self) -> usize {
        self.caches.rows.bytes()
    }

    /// What reads have asked of the engine so far.
    pub fn read_counts(&self) -> ReadCounts {
        self.caches.counters.read()
    }

    /// The puts and deletes that the engine has got so far. The buffered intents of a batch count as one.
    pub fn keys_written(&self) -> u64 {
        self.caches.counters.sum(Event::KeyWritten)
    }

    /// An integer property of the engine, summed over the keyspaces, for metrics. `None` if there
    /// is no such property. Names are those of RocksDB, for example `rocksdb.estimate-num-keys`.
    pub fn property(&self, name: &str) -> Option<u64> {
        match &self.inner {
            Inner::Rocks(engine) => engine.property(name),
            Inner::Memory(_) => None,
        }
    }
}
