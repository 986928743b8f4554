//! Pages: copies of stretches of versions or intents, for scans (`docs/design/storage.md#scan-pages`).
//!
//! RocksDB merges its levels entry by entry, which takes most of a large scan's time. A scan that
//! reads many entries in a row copies them into pages on its way, and later scans read the pages:
//!
//! ```text
//!   keys        a ·········· f ·········· m ·········· t ·········
//!   a scan      │ RocksDB    │ page 1     │ page 2     │ RocksDB, making page 3
//! ```
//!
//! A load leaves pages, too ([`loaded`]): it writes many entries in a row where there were none.

mod heads;
mod loaded;
mod page;
mod reader;

use super::spans::Origin;
use super::writing::Writing;
use super::{Caches, Tick};
use crate::counts::Event;
use crate::cursor::{Cursor, Reach, TOMBSTONES_PER_READ};
use crate::{Engine, Keyspace, WriteBatch};
use loaded::Run;
pub(crate) use page::Page;
pub(crate) use reader::{PageReader, Purpose};
use std::ops::Bound::{Excluded, Unbounded};
use std::sync::Arc;

impl Caches {
    /// The page with this key in it.
    fn find_page(&self, keyspace: Keyspace, key: &[u8], begun: Tick) -> Option<Arc<Page>> {
        let found = self.pages.find(self, keyspace, key, |_, entry| {
            entry.valid_from.is_valid_for(begun).then(|| entry.value.clone())
        });
        found.inspect(|_| self.counters.count(Event::PageHit))
    }

    /// The page without entries that ends at this key.
    fn gap_before(&self, keyspace: Keyspace, key: &[u8], begun: Tick) -> Option<Arc<Page>> {
        self.pages.look(self, keyspace, key, |pages| {
            let (_, entry) = pages.range::<[u8], _>((Unbounded, Excluded(key))).next_back()?;
            let is_gap = entry.value.len() == 0
                && &entry.end[..] == key
                && entry.valid_from.is_valid_for(begun);
            is_gap.then(|| entry.value.clone())
        })
    }

    /// False if there is no room.
    fn keep_page(&self, keyspace: Keyspace, page: Page, origin: Origin) -> bool {
        let has_room = self.pages.make_room(self);
        if has_room {
            let page = Arc::new(page);
            self.pages.keep(
                self,
                keyspace,
                (page.start(), page.end()),
                origin,
                page.clone(),
                page.bytes(),
            );
        }
        has_room
    }
}

/// What a batch puts into empty stretches.
pub(crate) struct Loads<'a> {
    runs: Vec<(Keyspace, Run<'a>)>,
    begun: Tick,
}

impl<'a> Loads<'a> {
    /// For a write that has not reached the store yet.
    pub(crate) fn of(engine: &Engine, batch: &'a WriteBatch, writing: &Writing<'_>) -> Loads<'a> {
        let mut runs = Vec::new();
        for keyspace in [Keyspace::Data, Keyspace::Locks].into_iter().filter(|own| batch.has(*own))
        {
            let is_free = |run: &Run<'_>| {
                let reach = Reach::Near(TOMBSTONES_PER_READ * run.len() as u64);
                let (lower, upper) = (run.first(), loaded::behind(run.last()));
                Cursor::new(&engine.live(), keyspace, reach, lower, &upper).seek(lower) == Ok(false)
            };
            runs.extend(
                loaded::runs(batch, keyspace)
                    .into_iter()
                    .filter(is_free)
                    .map(|run| (keyspace, run)),
            );
        }
        Loads { runs, begun: writing.begun }
    }

    /// The write has succeeded: they become pages.
    pub(crate) fn keep(self, caches: &Caches, ended: Tick) {
        for (keyspace, run) in &self.runs {
            for page in run.pages(*keyspace, caches.page_bytes) {
                if !caches.keep_page(*keyspace, page, Origin::Write { begun: self.begun, ended }) {
                    return;
                }
            }
        }
    }
}

#[cfg(all(test, feature = "rocksdb"))]
mod tests;
