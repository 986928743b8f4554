//! The stored form of the RangeMap: a record for each range, or below [`Version::PAGED_RANGES`] for each span.
//!
//! **A state has only one of the two forms.** The first report at that version rewrites all records, alike on every replica.

use super::MetaState;
use super::pairs::{Change, put, tag, tagged};
use crate::range_map::{EntryId, RangeEntry};
use crate::roster;
use base::meta_api::RangeReport;
use base::{SpanSet, Version};
use bytes::Bytes;
use std::collections::BTreeMap;

impl MetaState {
    /// Updates the map, and returns the records that have changed.
    pub(super) fn report(&mut self, reports: &[RangeReport]) -> Vec<Change> {
        let mut changes: BTreeMap<Bytes, Option<Bytes>> = BTreeMap::new();
        if !self.has_range_records
            && roster::active_version(&self.settings) >= Version::PAGED_RANGES
        {
            for entry in self.ranges.entries() {
                changes.extend(self.removals(entry.id(), &entry.descriptor.spans));
            }
            self.has_range_records = true;
            changes.extend(self.ranges.entries().flat_map(|entry| self.records(entry)));
        }

        // Removals go first: the record of a span may pass from one entry to another.
        let changed = self.ranges.update_all(reports);
        changes.extend(changed.iter().flat_map(|(id, before)| self.removals(*id, before)));
        let entries = changed.keys().filter_map(|id| self.ranges.entry(*id));
        changes.extend(entries.flat_map(|entry| self.records(entry)));
        changes.into_iter().collect()
    }

    pub(super) fn records(&self, entry: &RangeEntry) -> Vec<Change> {
        let spans = entry.descriptor.spans.iter();
        match self.has_range_records {
            true => vec![put(range_key(entry.id()), entry)],
            false => {
                spans.map(|span| put(tagged(tag::SPAN, &span.start), &entry.cut(span))).collect()
            }
        }
    }

    fn removals(&self, id: EntryId, spans: &SpanSet) -> Vec<Change> {
        match self.has_range_records {
            true => vec![(range_key(id).into(), None)],
            false => {
                spans.iter().map(|span| (tagged(tag::SPAN, &span.start).into(), None)).collect()
            }
        }
    }
}

fn range_key((range, epoch): EntryId) -> Vec<u8> {
    tagged(tag::RANGE, &[range.0.to_be_bytes(), epoch.to_be_bytes()].concat())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::Command;
    use base::{Key, NodeId, RangeDescriptor, RangeId, Span};

    fn report(range: u64, epoch: u64, term: u64, keys: &[u8]) -> Command {
        let spans = keys.iter().map(|key| Span::point(Key::copy_from(&[*key]))).collect();
        let descriptor = RangeDescriptor {
            spans,
            epoch,
            ..RangeDescriptor::bootstrap(RangeId(range), &[NodeId(1)])
        };
        let span_bytes = Default::default();
        Command::ReportRanges {
            reports: vec![RangeReport {
                descriptor,
                leader: NodeId(1),
                term,
                bytes: 0,
                span_bytes,
            }],
        }
    }

    #[test]
    fn a_key_has_its_kept_bytes() {
        assert_eq!(range_key((RangeId(2), 3)), b"R\0\0\0\0\0\0\0\x02\0\0\0\0\0\0\0\x03");
    }

    #[test]
    fn records_of_spans_become_records_of_ranges() {
        let mut state = MetaState::default();
        let mut disk: BTreeMap<Bytes, Bytes> = state.pairs().into_iter().collect();
        let mut writes = |command: Command| {
            let (_, changes) = state.apply(command);
            for (key, value) in changes.clone() {
                disk.remove(&key);
                disk.extend(value.map(|value| (key, value)));
            }
            assert_eq!(disk, state.pairs().into_iter().collect());
            assert_eq!(MetaState::from_pairs(state.pairs()), Ok(state.clone()));
            changes.len()
        };

        writes(roster::activation(Version::INTEGRITY));
        writes(report(1, 1, 1, &[1, 2, 3, 4, 5, 6]));
        writes(report(1, 2, 1, &[1, 3, 5]));
        assert_eq!(writes(report(1, 2, 2, &[1, 3, 5])), 3);

        writes(roster::activation(Version::PAGED_RANGES));
        writes(report(2, 2, 1, &[2, 4, 6]));
        assert_eq!(writes(report(1, 2, 3, &[1, 3, 5])), 1);
    }
}
