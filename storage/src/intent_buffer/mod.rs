//! The intent buffer keeps intents out of the engine (`docs/design/storage.md#intent-buffer`).
//!
//! A commit across ranges writes an intent for each key, and removes it a moment later. In RocksDB that is two
//! insertions on each replica, and every reader then searches among the tombstones. So while a store has few intents,
//! it holds all of them in memory. Each batch stores its changes of them as one entry of a [`journal`]:
//!
//! ```text
//!   batch                          the engine gets                      memory afterwards
//!   put intents a, b               journal 1: +a +b                     a, b
//!   put versions a, b;             versions a, b; journal 2: -a -b      nothing
//!     remove intents a, b
//! ```
//!
//! 1. **The intents are either all under their own keys or all in the journal.** One batch moves them ([`switch`]).
//! 2. **A snapshot has a batch's intents exactly if it has the rest of that batch.** The journal's entry decides that.
//! 3. **A live view sees an intent go only after the versions of that batch have come.**

mod journal;
mod switch;
#[cfg(test)]
mod tests;

use crate::memory::{MemSnapshot, Tables};
use crate::mvcc::INTENT_TAGS;
use crate::snapshot::Source;
use crate::{BatchOp, Engine, EngineOptions, Keyspace, StorageError, StorageResult, WriteBatch};
use base::memory::uncharged;
use bytes::Bytes;
use journal::Journal;
use parking_lot::{Mutex, RwLock};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// Where the intents of a store are.
pub(crate) struct IntentBuffer {
    limits: Limits,
    /// Writers of intents share it. Whoever moves the intents or compacts the journal has it alone.
    writers: RwLock<()>,
    /// `None` while the intents are under their own keys. Readers hold it until they have their state.
    buffered: RwLock<Option<Arc<Buffered>>>,
    /// Follows `buffered`, for those to whom a wrong answer costs only time.
    is_in_use: AtomicBool,
    watch: Mutex<switch::Watch>,
    /// Held while the stored intents are read into memory.
    loading: Mutex<()>,
}

#[derive(Clone, Copy)]
pub(crate) struct Limits {
    /// The keys and values of all intents in memory.
    bytes: usize,
    /// A batch that puts more bytes of intents is bulk work.
    batch_bytes: usize,
    /// The journal may be so much larger than four times its intents.
    journal_slack_bytes: usize,
    /// So many small batches with intents have to come in a row before the buffer is used.
    batches_min: u64,
}

impl Limits {
    /// So small that the few rows of a simulation reach each of them.
    pub(crate) const SIMULATED: Limits = Limits {
        bytes: 32 << 10,
        batch_bytes: 8 << 10,
        journal_slack_bytes: 2 << 10,
        batches_min: 2,
    };

    pub(crate) fn on_disk(options: &EngineOptions) -> Limits {
        Limits {
            bytes: (options.write_buffer_bytes / 16).clamp(1 << 20, 8 << 20),
            batch_bytes: 256 << 10,
            journal_slack_bytes: 256 << 10,
            batches_min: 128,
        }
    }
}

/// All intents of a store, in memory.
#[derive(Default)]
struct Buffered {
    /// Only [`Keyspace::Locks`] is used.
    tables: Arc<RwLock<Tables>>,
    /// Locked before `tables`.
    journal: Mutex<Journal>,
}

/// Where a view of the store finds the intents.
#[derive(Clone)]
pub(crate) enum IntentView {
    Stored,
    Buffered(Arc<MemSnapshot>),
    /// Wherever they are at the time of each read.
    Live,
    /// A damaged engine could not tell whether it has a running batch. Each read of [`Keyspace::Locks`] fails.
    Unknown(Arc<StorageError>),
}

/// What a batch does to the intents.
#[derive(Clone, Copy)]
enum Change {
    /// It puts so many bytes.
    Small(usize),
    /// It puts many, or removes a span.
    Bulk,
}

/// True for the key of an intent or of a check intent.
pub(crate) fn is_intent(keyspace: Keyspace, key: &[u8]) -> bool {
    keyspace == Keyspace::Locks && key.first().is_some_and(|tag| INTENT_TAGS.contains(tag))
}

/// True if an intent may lie in `[lower, upper)`. An empty `upper` is no bound.
pub(crate) fn meets_intents(keyspace: Keyspace, lower: &[u8], upper: &[u8]) -> bool {
    let meets = |tag: &u8| lower < &[tag + 1][..] && (upper.is_empty() || upper > &[*tag][..]);
    keyspace == Keyspace::Locks && INTENT_TAGS.iter().any(meets)
}

fn changes_intent(keyspace: Keyspace, op: BatchOp<'_>) -> bool {
    matches!(op, BatchOp::Put(key, _) | BatchOp::Delete(key) if is_intent(keyspace, key))
}

impl IntentBuffer {
    pub(crate) fn new(limits: Limits) -> IntentBuffer {
        IntentBuffer {
            limits,
            writers: RwLock::default(),
            buffered: RwLock::default(),
            is_in_use: AtomicBool::new(false),
            watch: Mutex::default(),
            loading: Mutex::default(),
        }
    }

    pub(crate) fn is_in_use(&self) -> bool {
        self.is_in_use.load(Ordering::Relaxed)
    }

    /// Pins the engine and the intents at one moment.
    pub(crate) fn pin(&self, pin_engine: impl Fn() -> Source) -> (Source, IntentView) {
        let place = self.buffered.read();
        let Some(buffered) = &*place else { return (pin_engine(), IntentView::Stored) };
        let mut journal = buffered.journal.lock();
        let source = pin_engine();
        let view = match journal.apply_visible(&source, &buffered.tables) {
            Ok(()) => IntentView::Buffered(MemSnapshot::pin(&buffered.tables)),
            Err(error) => IntentView::Unknown(Arc::new(error)),
        };
        (source, view)
    }

    /// Reads an intent. `stored` reads it from the engine.
    pub(crate) fn get(
        &self,
        view: &IntentView,
        key: &[u8],
        stored: impl FnOnce() -> StorageResult<Option<Bytes>>,
    ) -> StorageResult<Option<Bytes>> {
        match view {
            IntentView::Stored | IntentView::Unknown(_) => stored(),
            IntentView::Buffered(pinned) => Ok(pinned.get(Keyspace::Locks, key)),
            IntentView::Live => match &*self.buffered.read() {
                Some(buffered) => Ok(buffered.tables.read().get(Keyspace::Locks, key, u64::MAX)),
                None => stored(),
            },
        }
    }

    /// Opens an iterator. `open` gets the intents if they are in memory, and they do not move while it runs.
    pub(crate) fn open<T>(
        &self,
        view: &IntentView,
        open: impl FnOnce(Option<&Arc<MemSnapshot>>) -> T,
    ) -> T {
        match view {
            IntentView::Stored | IntentView::Unknown(_) => open(None),
            IntentView::Buffered(pinned) => open(Some(pinned)),
            IntentView::Live => {
                let place = self.buffered.read();
                open(place.as_ref().map(|buffered| MemSnapshot::pin(&buffered.tables)).as_ref())
            }
        }
    }

    /// Writes a batch, without a sync.
    pub(crate) fn write(&self, engine: &Engine, batch: &WriteBatch) -> StorageResult<()> {
        let Some(change) = self.change_of(batch) else {
            return engine.write_to_engine(batch);
        };
        loop {
            let shared = self.writers.read();
            let Some(buffered) = self.buffered.read().clone() else {
                engine.write_to_engine(batch)?;
                self.watch.lock().note(batch, change, self.limits);
                return Ok(());
            };
            if buffered.takes(change, self.limits) && !buffered.is_journal_long(self.limits) {
                return buffered.write(engine, batch);
            }

            drop(shared);
            self.make_room(engine, change)?;
        }
    }

    /// `None` if the batch leaves all intents as they are.
    fn change_of(&self, batch: &WriteBatch) -> Option<Change> {
        if !batch.has(Keyspace::Locks) {
            return None;
        }

        let (mut bytes, mut is_changed) = (0, false);
        for (keyspace, op) in batch.iter() {
            match op {
                BatchOp::DeleteRange(lower, upper) if meets_intents(keyspace, lower, upper) => {
                    return Some(Change::Bulk);
                }
                _ if !changes_intent(keyspace, op) => continue,
                BatchOp::Put(key, value) => bytes += key.len() + value.len(),
                _ => {}
            }
            if bytes > self.limits.batch_bytes {
                return Some(Change::Bulk);
            }
            is_changed = true;
        }
        is_changed.then_some(Change::Small(bytes))
    }
}

impl Buffered {
    fn takes(&self, change: Change, limits: Limits) -> bool {
        matches!(change, Change::Small(bytes) if self.bytes() + bytes <= limits.bytes)
    }

    fn is_journal_long(&self, limits: Limits) -> bool {
        let journal_bytes = self.journal.lock().bytes();
        journal_bytes > limits.journal_slack_bytes + 4 * self.bytes()
    }

    fn bytes(&self) -> usize {
        self.tables.read().present_bytes()
    }

    fn write(&self, engine: &Engine, batch: &WriteBatch) -> StorageResult<()> {
        uncharged(|| {
            let mut rest = batch.filtered(|keyspace, op| !changes_intent(keyspace, op));
            let intents = batch.filtered(changes_intent);
            let entry = journal::encode(&intents);
            let number = self.journal.lock().begin(intents);
            journal::put(&mut rest, number, &entry);

            let written = engine.write_to_engine(&rest);
            let mut journal = self.journal.lock();
            match written {
                Ok(()) => journal.succeed(number, entry.len(), &self.tables),
                Err(_) => journal.fail(number),
            }
            written
        })
    }
}
