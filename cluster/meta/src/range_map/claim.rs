//! Gives keys to a range that has reported them.
//!
//! Other ranges lose these keys, unless they hold them with a higher epoch.

use super::{Changes, EntryId, RangeEntry, RangeMap};
use base::{Key, SpanSet};
use std::collections::BTreeSet;

impl RangeMap {
    /// Adds an entry with all its keys, except those that another range holds with a higher epoch.
    pub(super) fn claim(&mut self, mut entry: RangeEntry) -> Changes {
        let claimed = entry.descriptor.spans.clone();
        let (losers, winners): (Vec<EntryId>, Vec<EntryId>) =
            self.holders(&claimed).into_iter().partition(|id| self.yields(*id, &entry));
        for id in winners {
            entry.descriptor.spans =
                entry.descriptor.spans.subtract(&self.entries[&id].descriptor.spans);
        }

        let mut changes = Changes::from([(entry.id(), SpanSet::default())]);
        for id in losers {
            let Some(mut loser) = self.remove(id) else { continue };
            let before = loser.descriptor.spans.clone();
            // Placement knows unchanged spans by their address.
            if before == entry.descriptor.spans {
                entry.descriptor.spans = before.clone();
            }

            loser.descriptor.spans = before.subtract(&claimed);
            self.insert(loser);
            changes.insert(id, before);
        }
        self.insert(entry);
        changes
    }

    /// The entries with some of these keys; beside a gap of the map, also the one in front of that.
    fn holders(&self, keys: &SpanSet) -> BTreeSet<EntryId> {
        let mut holders = BTreeSet::new();
        for span in keys {
            for (start, id) in self.by_start.range::<Key, _>(..&span.end).rev() {
                holders.insert(*id);
                if *start <= span.start {
                    break;
                }
            }
        }
        holders
    }

    /// True when an entry loses its keys to a new one.
    fn yields(&self, (range, epoch): EntryId, to: &RangeEntry) -> bool {
        range == to.descriptor.range
            || self.is_outdated((range, epoch))
            || epoch <= to.descriptor.epoch
    }
}
