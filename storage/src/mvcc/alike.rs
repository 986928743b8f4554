//! Intents of one transaction side by side, as a load leaves them: a scan takes many at once.

use super::layout::INTENT;
use super::raw_intent::{Head, RawIntent, short_put};
use crate::StorageResult;
use crate::cache::pages::Page;
use base::{OwnBytes, RowEntries, StoredRows};
use std::ops::Range;
use std::sync::Arc;

/// Says that some entries are intents which put rows, and are equal but for these.
pub(crate) struct Alike(OwnBytes);

impl Alike {
    /// Looks at neighbouring entries.
    pub(crate) fn of<'a>(
        mut entries: impl Iterator<Item = (&'a [u8], &'a [u8])> + Clone,
    ) -> Option<Alike> {
        let head = Head::of(entries.clone().next()?.1).ok()?;
        let head = head.as_bytes();
        let is_alike = |(key, value): (&[u8], &[u8])| {
            key.first() == Some(&INTENT) && value.strip_prefix(head).and_then(short_put).is_some()
        };

        // The operation takes one byte for its kind and one for the length of the row.
        let own = OwnBytes { before_key: 1, behind_key: 0, before_value: head.len() + 2 };
        entries.all(is_alike).then_some(Alike(own))
    }

    /// The rows that some of the entries put. `ends` are the places of all entries in the buffer: see
    /// [`StoredRows::new`].
    pub(crate) fn rows<'a>(
        &self,
        entries: RowEntries<'a>,
        bytes: &'a [u8],
        ends: &'a [u32],
    ) -> StoredRows<'a> {
        StoredRows::new(bytes, ends, entries, self.0)
    }
}

/// Neighbouring intents that are equal but for their rows.
pub struct IntentRun {
    page: Arc<Page>,
    entries: Range<usize>,
}

impl IntentRun {
    /// These entries of a page, all of which are alike.
    pub(crate) fn new(page: Arc<Page>, entries: Range<usize>) -> IntentRun {
        IntentRun { page, entries }
    }

    /// The number of the first one in its page.
    pub(super) fn first_entry(&self) -> usize {
        self.entries.start
    }

    /// How many intents.
    pub fn len(&self) -> usize {
        self.entries.len()
    }

    /// There is always at least one.
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// The first intent. The others have the same transaction and the same timestamp.
    pub fn first(&self) -> StorageResult<RawIntent<'_>> {
        RawIntent::parse(self.page.entry(self.entries.start).1)
    }

    /// Forgets all but the first ones.
    pub fn truncate(&mut self, len: usize) {
        self.entries.end = self.entries.end.min(self.entries.start + len);
    }

    /// Some of the rows that they put.
    pub fn rows(&self, rows: Range<usize>) -> StoredRows<'_> {
        let start = self.entries.start;
        let entries = RowEntries::All(start + rows.start..start + rows.end);
        self.page.stored(entries)
    }
}
