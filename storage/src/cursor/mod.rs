//! The iterator of either engine. It is opened when it is first moved: caches answer many reads without it.

/// Calls a method of whichever iterator this is.
macro_rules! any {
    ($opened:expr, $method:ident($($arg:expr),*)) => {
        match $opened {
            Opened::Rocks(iter) => iter.$method($($arg),*),
            Opened::Memory(iter) => iter.$method($($arg),*),
            Opened::Merged(iter) => iter.$method($($arg),*),
        }
    };
}

mod merged;

use crate::counts::Event;
use crate::intent_buffer::{is_intent, meets_intents};
use crate::memory::MemIter;
use crate::rocks::RocksIter;
use crate::snapshot::Source;
use crate::{KeyBuf, Keyspace, Snapshot, StorageResult, mvcc};
use base::zoo::Bug;
use base::{Key, Span};
use merged::Merged;

/// An iterator passes so many deleted entries in about the time of a single read.
pub(crate) const TOMBSTONES_PER_READ: u64 = 8;

/// Which entries an iterator has to show.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Reach {
    /// All between its bounds.
    Span,
    /// The versions of the key that it has sought. Filters let it skip files without that key.
    Key,
    /// Like `Span`, but a step may fail rather than pass more than so many deleted entries.
    Near(u64),
    /// Like `Span`, but it leaves the block cache as it is.
    Once,
    /// The versions above a timestamp, and any others, even some that were removed. It skips the files that are older.
    After(base::Timestamp),
    /// Those in the write buffers.
    #[cfg(feature = "rocksdb")]
    Buffered,
}

/// Iterates over `[lower, upper)`. An empty `upper` is no bound.
pub(crate) struct Cursor {
    opened: Option<Opened>,
    pub(crate) snapshot: Snapshot,
    pub(crate) keyspace: Keyspace,
    reach: Reach,
    pub(crate) lower: KeyBuf,
    pub(crate) upper: KeyBuf,
}

enum Opened {
    Rocks(RocksIter),
    Memory(MemIter),
    Merged(Box<Merged>),
}

/// Moves whichever engine's iterator this is. Tables in memory mind only the bound towards which they move.
macro_rules! step {
    ($self:ident, $method:ident($($arg:expr),*)) => {
        match $self.opened() {
            Opened::Rocks(iter) => iter.$method($($arg),*),
            other => Ok(any!(other, $method($($arg),*))? && $self.is_within_bounds()),
        }
    };
}

impl Cursor {
    pub(crate) fn new(
        snapshot: &Snapshot,
        keyspace: Keyspace,
        reach: Reach,
        lower: &[u8],
        upper: &[u8],
    ) -> Cursor {
        let (lower, upper) = (KeyBuf::from(lower), KeyBuf::from(upper));
        Cursor { opened: None, snapshot: snapshot.clone(), keyspace, reach, lower, upper }
    }

    /// Opens it now. In a live view, that fixes the state which it shows.
    pub(crate) fn open(mut self) -> Cursor {
        self.opened();
        self
    }

    pub(crate) fn seek(&mut self, key: &[u8]) -> StorageResult<bool> {
        self.snapshot.count(self.keyspace, Event::Seek);
        let found = step!(self, seek(key));
        self.check_holes(key).and(found)
    }

    pub(crate) fn seek_for_prev(&mut self, key: &[u8]) -> StorageResult<bool> {
        self.snapshot.count(self.keyspace, Event::Seek);
        let found = step!(self, seek_for_prev(key));
        self.check_holes(key).and(found)
    }

    /// Goes to the last entry before the key.
    pub(crate) fn seek_before(&mut self, key: &[u8]) -> StorageResult<bool> {
        self.snapshot.count(self.keyspace, Event::Seek);
        let found = step!(self, seek_before(key));
        self.check_holes(key).and(found)
    }

    pub(crate) fn seek_to_last(&mut self) -> StorageResult<bool> {
        self.snapshot.count(self.keyspace, Event::Seek);
        let found = step!(self, seek_to_last());
        self.check_holes(&[]).and(found)
    }

    /// After a seek. The steps that follow it show the same state, and may go anywhere within its reach.
    #[inline]
    fn check_holes(&self, sought: &[u8]) -> StorageResult<()> {
        self.snapshot.check_holes(self.keyspace, || match self.reach {
            Reach::Key => Span::prefix(Key::copy_from(mvcc::row_in(sought))),
            _ if self.upper.is_empty() => Span::new(Key::copy_from(&self.lower), Key::max()),
            _ => Span::new(Key::copy_from(&self.lower), Key::copy_from(&self.upper)),
        })
    }

    #[inline]
    pub(crate) fn next(&mut self) -> StorageResult<bool> {
        step!(self, next())
    }

    pub(crate) fn prev(&mut self) -> StorageResult<bool> {
        step!(self, prev())
    }

    #[inline]
    pub(crate) fn key(&self) -> &[u8] {
        self.opened.as_ref().map_or(&[], |opened| any!(opened, key()))
    }

    #[inline]
    pub(crate) fn value(&self) -> &[u8] {
        self.opened.as_ref().map_or(&[], |opened| any!(opened, value()))
    }

    /// The deleted entries that RocksDB has passed in its moves.
    #[inline]
    pub(crate) fn tombstones_passed(&self) -> u64 {
        match &self.opened {
            Some(Opened::Rocks(iter)) => iter.tombstones_passed(),
            _ => 0,
        }
    }

    fn is_within_bounds(&self) -> bool {
        &self.lower[..] <= self.key() && (self.upper.is_empty() || self.key() < &self.upper[..])
    }

    #[inline]
    fn opened(&mut self) -> &mut Opened {
        let Cursor { opened, snapshot, keyspace, reach, lower, upper } = self;
        opened.get_or_insert_with(|| Opened::new(snapshot, *keyspace, *reach, lower, upper))
    }
}

impl Opened {
    fn new(
        snapshot: &Snapshot,
        keyspace: Keyspace,
        reach: Reach,
        lower: &[u8],
        upper: &[u8],
    ) -> Opened {
        let of_engine = || {
            let opened = match &snapshot.source {
                Source::Rocks(view) => Opened::Rocks(view.iter(keyspace, reach, lower, upper)),
                Source::Memory(pinned) => Opened::Memory(pinned.iter(keyspace, lower, upper)),
                Source::LiveMemory(engine) => {
                    Opened::Memory(engine.snapshot().iter(keyspace, lower, upper))
                }
            };
            if !matches!(&opened, Opened::Rocks(iter) if iter.is_reused()) {
                snapshot.count(keyspace, Event::Iterator);
            }
            opened
        };
        if !meets_intents(keyspace, lower, upper) || Bug::BufferedIntentsNotScanned.is_planted() {
            return of_engine();
        }

        snapshot.caches.intents.open(&snapshot.intents, |buffered| {
            match buffered.map(|intents| Opened::Memory(intents.iter(keyspace, lower, upper))) {
                Some(intents) if is_intent(keyspace, lower) && lower.first() == upper.first() => {
                    intents
                }
                Some(intents) => Opened::Merged(Box::new(Merged::new([of_engine(), intents]))),
                None => of_engine(),
            }
        })
    }
}
