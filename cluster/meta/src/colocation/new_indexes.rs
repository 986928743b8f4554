//! Indexes that open transactions build. They count as members of their groups, so splits cut them like the others, and their
//! spans are not taken for those of dropped indexes.

use super::Colocator;
use super::targets::slices_of;
use crate::RangeMap;
use base::colocation::{LeadingColumn, Member, NewIndex, TableKeys};
use base::{Key, MonoTime, RangeId, Span, SpanSet};
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::time::Duration;

/// An index is kept for so long after its last report. If it has committed, the tables show it by then.
const EXPIRY: Duration = Duration::from_secs(30);

/// Their first columns and last reports, by storage and number.
#[derive(Debug, Default)]
pub(super) struct NewIndexes(BTreeMap<(u32, u16), (LeadingColumn, MonoTime)>);

impl NewIndexes {
    pub(super) fn contains(&self, member: &Member) -> bool {
        self.0.contains_key(&(member.storage, member.index))
    }

    /// Adds them to their tables, and forgets those that are there.
    pub(super) fn add_to<'t>(&mut self, committed: &'t [TableKeys]) -> Cow<'t, [TableKeys]> {
        let mut tables = Cow::Borrowed(committed);
        for (at, table) in committed.iter().enumerate() {
            for (index, _) in &table.indexes {
                self.0.remove(&(table.storage, *index));
            }
            for ((_, index), (key, _)) in
                self.0.range((table.storage, 0)..=(table.storage, u16::MAX))
            {
                tables.to_mut()[at].indexes.push((*index, Some(*key)));
            }
        }
        tables
    }
}

impl Colocator {
    /// Takes a node's report of them, and drops those that have expired.
    pub(super) fn note_new_indexes(&mut self, reported: &[NewIndex], now: MonoTime) {
        let (known, mut has_changed) = (&mut self.new_indexes.0, false);
        for new in reported {
            has_changed |= known.insert((new.storage, new.index), (new.key, now)).is_none();
        }
        has_changed |= known.extract_if(.., |_, (_, seen)| now.since(*seen) > EXPIRY).count() > 0;
        self.grouped_by.take_if(|_| has_changed);
    }

    /// The keys of a new index that each range of its group lacks. It reads the spans of one member.
    pub(crate) fn place_index(
        &mut self,
        new: NewIndex,
        ranges: &RangeMap,
        now: MonoTime,
    ) -> Vec<(RangeId, SpanSet)> {
        let Some(members) = self.grouping.group_for(&new) else { return Vec::new() };
        let member = |(storage, index), key| Member { storage, index, key, gap_end: Key::MIN };
        let pivot = members[self.memory.pivot_of(&members).unwrap_or(0)];
        let pivot = member(pivot, self.grouping.indexes[&pivot].key);
        let (index, all) = (member((new.storage, new.index), Some(new.key)), pivot.span());

        let pieces = ranges.spans_from(&all.start).take_while(|(span, _)| span.start < all.end);
        let pieces = pieces.map(|(span, entry)| (span.intersect(&all), &entry.descriptor));
        let mut lacking: BTreeMap<RangeId, Vec<Span>> = BTreeMap::new();
        for (from, to, home) in slices_of(&pivot, pieces) {
            let keys = index.between(&from, &to);
            if !keys.is_empty() && !home.spans.covers(&keys) {
                lacking.entry(home.range).or_default().push(keys);
            }
        }

        if !lacking.is_empty() {
            self.note_new_indexes(&[new], now);
        }

        // In key order, what the donor has left stays one span.
        let mut slices: Vec<(RangeId, SpanSet)> =
            lacking.into_iter().map(|(range, keys)| (range, keys.into_iter().collect())).collect();
        slices.sort_by(|one, other| one.1.start().cmp(other.1.start()));
        slices
    }
}
