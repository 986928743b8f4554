//! Moves the intents between their own keys and the journal.
//!
//! Bulk work, such as a load, has too many intents for memory and removes them by span. So the first such batch writes
//! the buffer back. Once only small batches come again, the store reads its intents into memory.
//!
//! No intent changes during a move. So readers may use either place, as long as that has all intents.

use super::journal::Journal;
use super::{Buffered, Change, IntentBuffer, Limits, changes_intent};
use crate::memory::Tables;
use crate::mvcc::INTENT_TAGS;
use crate::{BatchOp, Engine, Keyspace, StorageError, StorageResult, WriteBatch};
use base::memory::uncharged;
use base::zoo::Bug;
use parking_lot::{Mutex, RwLock};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

/// The search for the stored intents passes at most so many removed ones.
const STEPS_MAX: u64 = 4_000_000;

/// Each small batch pays for so many steps of a search. So searches in vain take a small part of the time.
const STEPS_PER_BATCH: u64 = 32;

/// All snapshots queue behind a move that waits for a reader of the disk, so it gives up soon.
const READER_PATIENCE: Duration = Duration::from_millis(10);

/// What the writers have done while the intents are under their own keys.
#[derive(Default)]
pub(super) struct Watch {
    /// Small batches since the last bulk one, or the last search.
    batches: u64,
    /// So many further ones pay for that search.
    debt: u64,
    /// Their changes since a running search has begun. `None` if there is none, or if they were too many.
    changes: Option<WriteBatch>,
}

impl Watch {
    /// The engine has this batch.
    pub(super) fn note(&mut self, batch: &WriteBatch, change: Change, limits: Limits) {
        if matches!(change, Change::Bulk) {
            (self.batches, self.changes) = (0, None);
            return;
        }

        self.batches += 1;
        self.changes.take_if(|changes| changes.bytes() > limits.bytes);
        if let Some(changes) = &mut self.changes {
            uncharged(|| changes.append(&batch.filtered(changes_intent)));
        }
    }
}

impl Engine {
    /// True if so many small batches have changed intents that [`Engine::buffer_intents`] is worth its time.
    pub fn should_buffer_intents(&self) -> bool {
        let buffer = &self.caches.intents;
        let watch = buffer.watch.lock();
        !buffer.is_in_use() && watch.batches >= buffer.limits.batches_min + watch.debt
    }

    /// Takes the intents into memory, unless they are many. Returns whether it has done so. This may be slow.
    ///
    /// **The data directory must have the format [`base::Version::BUFFERED_INTENTS`].** An older program would not find them.
    pub fn buffer_intents(&self) -> StorageResult<bool> {
        let buffer = &self.caches.intents;
        let Some(_loading) = buffer.loading.try_lock().filter(|_| !buffer.is_in_use()) else {
            return Ok(false);
        };
        let found = buffer.search(self);
        let _gate = self.gate.read();
        buffer.take_over(self, found)
    }

    /// True while the intents are in memory.
    pub fn has_buffered_intents(&self) -> bool {
        self.caches.intents.is_in_use()
    }
}

impl IntentBuffer {
    /// For a store that opens.
    pub(crate) fn recover(&self, engine: &Engine) -> StorageResult<()> {
        let mut tables = Tables::default();
        if let Some(journal) = Journal::replay(engine, &mut tables)? {
            if Bug::IntentJournalNotReplayed.is_planted() {
                tables = Tables::default();
            }
            self.set(&mut self.buffered.write(), Some(Buffered::new(tables, journal)));
        }
        Ok(())
    }

    /// Reads the stored intents while the writers go on. `None` if they are many, or hard to find.
    pub(super) fn search(&self, engine: &Engine) -> StorageResult<Option<WriteBatch>> {
        // A batch may be both in the snapshot and among the changes. Applying it again does no harm.
        *self.watch.lock() = Watch { changes: Some(WriteBatch::new()), ..Watch::default() };
        let (snapshot, mut found, mut steps) = (engine.snapshot(), WriteBatch::new(), 0);
        for tag in INTENT_TAGS {
            let mut iter = snapshot.near_iter(Keyspace::Locks, &[tag], &[tag + 1], STEPS_MAX);
            let mut moved = iter.seek_to_first();
            while moved == Ok(true)
                && found.bytes() < self.limits.bytes / 2
                && iter.steps() < STEPS_MAX
            {
                found.put(Keyspace::Locks, iter.key(), iter.value());
                moved = iter.next();
            }

            steps += iter.steps();
            self.watch.lock().debt = steps / STEPS_PER_BATCH;
            if moved == Err(StorageError::TooFar) || moved? {
                return Ok(None);
            }
        }
        Ok(Some(found))
    }

    /// Ends a search: moves the intents that it has found, with all later changes, into the journal.
    pub(super) fn take_over(
        &self,
        engine: &Engine,
        found: StorageResult<Option<WriteBatch>>,
    ) -> StorageResult<bool> {
        let _alone = matches!(found, Ok(Some(_))).then(|| self.writers.write());
        let changes = self.watch.lock().changes.take();
        let (Some(found), Some(changes)) = (found?, changes) else { return Ok(false) };

        let (mut tables, mut batch) = (Tables::default(), WriteBatch::new());
        tables.apply(&found);
        tables.apply(&changes);
        let intents = tables.to_batch();
        for (keyspace, op) in intents.iter() {
            if let BatchOp::Put(key, _) = op {
                batch.delete(keyspace, key);
            }
        }
        let journal = Journal::default().compacted(&intents, &mut batch);

        // The readers have to turn to memory before the keys go.
        let Some(mut place) = self.buffered.try_write_for(READER_PATIENCE) else {
            return Ok(false);
        };
        self.set(&mut place, Some(Buffered::new(tables, journal)));
        drop(place);

        let written = engine.write_to_engine(&batch);
        written.inspect_err(|_| self.set(&mut self.buffered.write(), None)).map(|()| true)
    }

    /// Writes the intents back if the buffer cannot take a change, or else compacts a long journal.
    pub(super) fn make_room(&self, engine: &Engine, change: Change) -> StorageResult<()> {
        let _alone = self.writers.write();
        let Some(buffered) = self.buffered.read().clone() else { return Ok(()) };
        let stays = buffered.takes(change, self.limits);
        if stays && !buffered.is_journal_long(self.limits) {
            return Ok(());
        }

        uncharged(move || {
            let mut intents = buffered.tables.read().to_batch();
            if stays {
                let mut batch = WriteBatch::new();
                let compacted = buffered.journal.lock().compacted(&intents, &mut batch);
                engine.write_to_engine(&batch)?;
                *buffered.journal.lock() = compacted;
                return Ok(());
            }

            if Bug::IntentsNotWrittenBack.is_planted() {
                intents.clear();
            }
            buffered.journal.lock().remove(&mut intents);
            engine.write_to_engine(&intents)?;
            self.watch.lock().batches = 0;
            self.set(&mut self.buffered.write(), None);
            Ok(())
        })
    }

    fn set(&self, place: &mut Option<Arc<Buffered>>, buffered: Option<Arc<Buffered>>) {
        self.is_in_use.store(buffered.is_some(), Ordering::Relaxed);
        *place = buffered;
    }
}

impl Buffered {
    fn new(tables: Tables, journal: Journal) -> Arc<Buffered> {
        Arc::new(Buffered { tables: Arc::new(RwLock::new(tables)), journal: Mutex::new(journal) })
    }
}
