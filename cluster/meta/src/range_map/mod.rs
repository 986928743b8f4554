//! The RangeMap: which range holds which key, as range leaders have reported it.
//!
//! The map has an entry for each range, and no two overlap. From the first report on, they cover the whole
//! key space. Where reports disagree about a key, the one with the higher epoch is right: a split
//! or merge gives its results a higher epoch than the ranges had before.
//!
//! For example, range 1 (epoch 1) holds everything and splits at `m`. If only the left half has
//! reported yet:
//!
//! ```text
//!   before:            [ r1, epoch 1                     )
//!   r1 epoch 2 is a–m: [ r1, epoch 2   )[ r1, epoch 1    )   the old entry stays
//!   r2 epoch 2 is m–z: [ r1, epoch 2   )[ r2, epoch 2    )
//! ```
//!
//! So a lookup always finds a range to ask, even if it is an old one that answers with the right
//! one.

mod claim;
mod entry;

pub use entry::{EntryId, RangeEntry};

use base::meta_api::RangeReport;
use base::{Key, RangeId, Span, SpanSet};
use std::collections::BTreeMap;

/// The map from keys to ranges.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RangeMap {
    entries: BTreeMap<EntryId, RangeEntry>,
    /// The entry of each span.
    by_start: BTreeMap<Key, EntryId>,
}

/// The entries that an update wrote or removed, with the keys that they had before. The caller persists them.
pub type Changes = BTreeMap<EntryId, SpanSet>;

impl RangeMap {
    /// Builds a map from what was persisted: whole entries, or a piece for each of their spans.
    pub fn from_pieces(pieces: impl IntoIterator<Item = RangeEntry>) -> RangeMap {
        let mut entries: BTreeMap<EntryId, (RangeEntry, Vec<Span>)> = BTreeMap::new();
        for piece in pieces {
            let spans = piece.descriptor.spans.clone();
            entries.entry(piece.id()).or_insert((piece, Vec::new())).1.extend_from_slice(&spans);
        }

        let mut map = RangeMap::default();
        for (mut entry, spans) in entries.into_values() {
            entry.descriptor.spans = spans.into_iter().collect();
            map.insert(entry);
        }
        map
    }

    /// The entry that holds a key.
    pub fn get(&self, key: &Key) -> Option<&RangeEntry> {
        let (_, id) = self.by_start.range::<Key, _>(..=key).next_back()?;
        self.entry(*id).filter(|entry| entry.descriptor.contains(key))
    }

    pub fn entry(&self, id: EntryId) -> Option<&RangeEntry> {
        self.entries.get(&id)
    }

    /// All entries, outdated ones included.
    pub fn entries(&self) -> impl Iterator<Item = &RangeEntry> {
        self.entries.values()
    }

    /// The newest entry of each range, by id.
    pub fn current(&self) -> impl Iterator<Item = &RangeEntry> {
        self.current_from(RangeId(0))
    }

    /// The same from an id on.
    pub fn current_from(&self, range: RangeId) -> impl Iterator<Item = &RangeEntry> {
        let mut entries = self.entries.range((range, 0)..).peekable();
        std::iter::from_fn(move || {
            let (id, mut newest) = entries.next()?;
            while let Some((_, newer)) = entries.next_if(|(next, _)| next.0 == id.0) {
                newest = newer;
            }
            Some(newest)
        })
    }

    /// The spans of those entries that end behind a key, in order.
    pub fn spans_from<'a>(
        &'a self,
        from: &'a Key,
    ) -> impl Iterator<Item = (&'a Span, &'a RangeEntry)> {
        let first = self.get(from).and_then(|entry| entry.descriptor.spans.span_of(from));
        let starts = self.by_start.range::<Key, _>(first.map_or(from, |span| &span.start)..);
        starts.filter_map(move |(start, id)| {
            let entry = self.find(id.0).filter(|newest| newest.id() == *id)?;
            Some((entry.descriptor.spans.span_of(start)?, entry))
        })
    }

    /// The newest entry of a range.
    pub fn find(&self, range: RangeId) -> Option<&RangeEntry> {
        self.entries.range((range, 0)..=(range, u64::MAX)).next_back().map(|(_, entry)| entry)
    }

    /// True when the report would change more than the size of the range.
    pub fn is_news(&self, report: &RangeReport) -> bool {
        match self.find(report.descriptor.range) {
            Some(known) if known.descriptor.epoch > report.descriptor.epoch => false,
            Some(known) if known.descriptor.epoch == report.descriptor.epoch => {
                report.term > known.term
                    || report.term == known.term && known.leader != Some(report.leader)
            }
            _ => !report.descriptor.spans.is_empty(),
        }
    }

    /// Applies a leader's report. A higher epoch wins, then a higher term.
    pub fn update(&mut self, report: &RangeReport) -> Changes {
        if !self.is_news(report) {
            return Changes::new();
        }

        let entry = RangeEntry {
            descriptor: report.descriptor.clone(),
            leader: Some(report.leader),
            term: report.term,
            bytes: report.bytes,
        };
        let Some(known) = self.entries.get_mut(&entry.id()) else { return self.claim(entry) };

        // The same epoch means the same bounds: only the leader is new.
        (known.leader, known.term, known.bytes) = (entry.leader, entry.term, entry.bytes);
        Changes::from([(known.id(), known.descriptor.spans.clone())])
    }

    /// Applies reports together, such as those of both halves of a split.
    pub fn update_all(&mut self, reports: &[RangeReport]) -> Changes {
        let mut changes = Changes::new();
        for (id, before) in reports.iter().flat_map(|report| self.update(report)) {
            changes.entry(id).or_insert(before);
        }
        changes
    }

    /// True for an entry whose range has reported newer bounds. It stays in the map until other ranges claim its keys.
    fn is_outdated(&self, id: EntryId) -> bool {
        self.find(id.0).is_some_and(|newest| newest.id() > id)
    }

    /// Adds an entry where there is none. A range that has lost all its keys is forgotten, and may report again with any epoch.
    fn insert(&mut self, entry: RangeEntry) {
        let (id, spans) = (entry.id(), &entry.descriptor.spans);
        self.by_start.extend(spans.iter().map(|span| (span.start.clone(), id)));
        if !spans.is_empty() {
            self.entries.insert(id, entry);
        }
    }

    fn remove(&mut self, id: EntryId) -> Option<RangeEntry> {
        let entry = self.entries.remove(&id)?;
        for span in &entry.descriptor.spans {
            self.by_start.remove(&span.start);
        }
        Some(entry)
    }
}
