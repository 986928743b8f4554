//! Splits large and busy ranges, and merges small quiet ones.

use super::{Layout, RangeView, Reason, Round};
use base::placement::Action;
use base::{NodeId, RangeId};
use std::cmp::Reverse;
use std::collections::BTreeSet;

/// Most splits and merges that run at a time.
const SPLITS_MAX: usize = 4;

/// Two neighbours merge below this share of the limit.
const MERGED_SHARE: u64 = 4;

impl Round<'_> {
    pub(super) fn split(&mut self, layout: &Layout, unsplit: &BTreeSet<RangeId>) {
        let (above, load_max) = (self.goal.range_bytes_max, self.goal.range_load_max);
        let is_amiss = |range: &&RangeView| range.bytes > above || range.load > load_max;
        let mut amiss: Vec<&RangeView> = layout.ranges.iter().filter(is_amiss).collect();
        amiss.sort_by_key(|range| Reverse(range.bytes));

        for range in amiss {
            if self.tally.splits >= SPLITS_MAX
                || !self.is_ready(range)
                || unsplit.contains(&range.range)
            {
                continue;
            }
            if range.bytes > above {
                self.take(range, Action::Split { above }, Reason::Large(range.bytes));
            } else if self.relief(range, range.load / 2).is_some() {
                self.take(range, Action::SplitByLoad, Reason::Busy(range.load));
            }
        }
    }

    pub(super) fn merge(&mut self, layout: &Layout) {
        let mut waiting = Vec::new();
        for pair in layout.ranges.windows(2) {
            let [left, right] = pair else { continue };
            let bytes = left.bytes + right.bytes;
            let is_due = left.range != RangeId::META
                && right.may_merge
                && (left.is_quiet && right.is_quiet)
                && bytes <= self.goal.range_bytes_max / MERGED_SHARE
                && left.voters.len() == right.voters.len();

            if is_due && self.is_sound(left) && self.is_sound(right) {
                self.join(left, right, Reason::Small(bytes));
                self.busy.extend([left.range, right.range]);
            } else if is_due {
                waiting.extend([left.range, right.range]);
            }
        }

        // While one of two rests, balancing must not move the other one away from it.
        self.busy.extend(waiting);
    }

    /// Merges two ranges, or first brings the right one to the nodes of the left one.
    fn join(&mut self, left: &RangeView, right: &RangeView, reason: Reason) {
        let only = |one: &RangeView, other: &RangeView| -> Vec<NodeId> {
            one.voters.iter().copied().filter(|node| !other.voters.contains(node)).collect()
        };
        let (add, remove) = (only(left, right), only(right, left));

        let may_move =
            self.tally.changes == 0 && add.iter().all(|node| self.tally.node(*node).suits(right));
        if add.is_empty() && self.tally.splits < SPLITS_MAX {
            self.take(left, Action::Merge { right: right.range, epoch: right.epoch }, reason);
        } else if !add.is_empty() && may_move {
            self.take(right, Action::Change { add, remove }, reason);
        }
    }
}
