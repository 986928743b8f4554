//! A view of the whole store.

use crate::cache::pages::Purpose;
use crate::cache::{Caches, Tick};
use crate::counts::Event;
use crate::cursor::{Cursor, Reach};
use crate::holes::{self, HoleSet};
use crate::intent_buffer::{IntentView, is_intent};
use crate::memory::{MemEngine, MemSnapshot};
use crate::rocks::RocksView;
use crate::{Iter, Keyspace, StorageResult};
use base::Span;
use bytes::Bytes;
use std::sync::Arc;

/// The state of the store at one moment, in all keyspaces. It is cheap to clone. While it exists,
/// the disk keeps the overwritten data that it shows, so do not hold it for long.
///
/// [`crate::Engine::live`] gives one that is not pinned.
#[derive(Clone)]
pub struct Snapshot {
    pub(crate) source: Source,
    pub(crate) intents: IntentView,
    pub(crate) caches: Arc<Caches>,
    /// It shows all writes that had ended by then.
    pub(crate) begun: Tick,
    /// Those at its beginning. It does not show what has filled them since.
    pub(crate) holes: Option<Arc<HoleSet>>,
}

/// One of the engines.
#[derive(Clone)]
pub(crate) enum Source {
    Rocks(RocksView),
    Memory(Arc<MemSnapshot>),
    LiveMemory(Arc<MemEngine>),
}

impl Source {
    /// Reads a key of the engine itself, which may lack the intents.
    pub(crate) fn get(&self, keyspace: Keyspace, key: &[u8]) -> StorageResult<Option<Bytes>> {
        match self {
            Source::Rocks(view) => view.get(keyspace, key),
            Source::Memory(pinned) => Ok(pinned.get(keyspace, key)),
            Source::LiveMemory(engine) => engine.get(keyspace, key),
        }
    }
}

impl Snapshot {
    pub(crate) fn new(
        caches: &Arc<Caches>,
        pin: impl FnOnce() -> (Source, IntentView),
    ) -> Snapshot {
        let (begun, holes) = (caches.now(), caches.holes.current());
        let (source, intents) = pin();
        Snapshot { source, intents, caches: caches.clone(), begun, holes }
    }

    /// Must follow a read of the keys that `bounds` gives. Fails if they meet a hole, or if the intents are unknown.
    #[inline]
    pub(crate) fn check_holes(
        &self,
        keyspace: Keyspace,
        bounds: impl Fn() -> Span,
    ) -> StorageResult<()> {
        if let (Keyspace::Locks, IntentView::Unknown(error)) = (keyspace, &self.intents) {
            return Err(crate::StorageError::clone(error));
        }
        self.caches.holes.check(self.holes.as_deref(), keyspace, bounds)
    }

    pub(crate) fn count(&self, keyspace: Keyspace, event: Event) {
        if matches!(keyspace, Keyspace::Data | Keyspace::Locks) {
            self.caches.counters.count(event);
        }
    }

    /// The first part of a span of versions, or the last, that is read in bounded time even if all its rows are deleted.
    pub fn bounded(&self, mut span: Span, reverse: bool) -> Span {
        if let Source::Rocks(view) = &self.source
            && let Some(key) = view.guidepost(&span, reverse)
        {
            *(if reverse { &mut span.start } else { &mut span.end }) = key;
        }
        span
    }

    /// Bounds at about equal distances in a span of versions; none in a small one.
    pub(crate) fn guideposts(&self, span: &Span) -> Vec<base::Key> {
        match &self.source {
            Source::Rocks(view) => view.guideposts(span),
            Source::Memory(_) | Source::LiveMemory(_) => Vec::new(),
        }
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
        let mut iter = self.near_iter(keyspace, lower, upper, steps);
        let mut moved = iter.seek_to_first();
        while moved == Ok(true) && iter.steps() < steps {
            moved = iter.next();
        }
        moved.is_err() || iter.steps() >= steps
    }

    /// An iterator whose move fails with [`crate::StorageError::TooFar`] rather than pass more than so many deleted entries.
    pub(crate) fn near_iter(
        &self,
        keyspace: Keyspace,
        lower: &[u8],
        upper: &[u8],
        steps: u64,
    ) -> Iter {
        Iter::plain(Cursor::new(self, keyspace, Reach::Near(steps), lower, upper))
    }

    /// Reads one key.
    pub fn get(&self, keyspace: Keyspace, key: &[u8]) -> StorageResult<Option<Bytes>> {
        let stored = || {
            self.count(keyspace, Event::Seek);
            self.source.get(keyspace, key)
        };
        let value = match is_intent(keyspace, key) {
            true => self.caches.intents.get(&self.intents, key, stored),
            false => stored(),
        };
        self.check_holes(keyspace, || holes::entry(key)).and(value)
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
        Iter::plain(Cursor::new(self, keyspace, Reach::Span, lower, upper).open())
    }

    /// Iterates over entries that nobody is going to read again, so it caches none.
    pub(crate) fn iter_once(&self, keyspace: Keyspace, lower: &[u8], upper: &[u8]) -> Iter {
        Iter::plain(Cursor::new(self, keyspace, Reach::Once, lower, upper).open())
    }

    /// Iterates over `[lower, upper)` of [`Keyspace::Data`], for reads of many rows: entries that such
    /// a read has gone through stay in memory, and the next one finds them there.
    pub fn scan(&self, lower: &[u8], upper: &[u8]) -> Iter {
        Iter::with_pages(
            Cursor::new(self, Keyspace::Data, Reach::Span, lower, upper),
            Purpose::Scan,
        )
    }

    /// The same, with pages from the first entry on.
    pub(crate) fn scan_whole(&self, lower: &[u8], upper: &[u8]) -> Iter {
        Iter::with_pages(
            Cursor::new(self, Keyspace::Data, Reach::Span, lower, upper),
            Purpose::WholeSpan,
        )
    }

    /// The same for [`Keyspace::Locks`]. `are_many`: there may be many entries, or many may have been deleted of
    /// late, as after a load.
    pub(crate) fn scan_locks(&self, lower: &[u8], upper: &[u8], are_many: bool) -> Iter {
        let purpose = if are_many { Purpose::PastDeleted } else { Purpose::Scan };
        Iter::with_pages(Cursor::new(self, Keyspace::Locks, Reach::Span, lower, upper), purpose)
    }

    /// Iterates over the versions of single keys in [`Keyspace::Data`]. It uses filters to skip
    /// files without the key, so it may miss entries of other keys. After `seek(key ++ ts)` only
    /// entries of that key are reliable.
    pub(crate) fn point_iter(&self) -> Iter {
        Iter::with_pages(Cursor::new(self, Keyspace::Data, Reach::Key, &[], &[]), Purpose::Points)
    }
}
