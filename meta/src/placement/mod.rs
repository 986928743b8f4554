//! Decides what the cluster does to its ranges next. [`plan`] is a pure function of a [`Layout`].
//!
//! In the order of urgency: repair, split, keep zones apart, spread replicas, spread leaders.
//!
//! * **One step a range at a time**, and only for a range whose majority is alive.
//! * **No step leaves a range with fewer voters than it should have**: a replacement adds and removes in
//!   one change.
//! * **No step of balancing puts more voters into one zone.**
//! * **It comes to rest**: each step of balancing makes the sum of the squares of the counts smaller.

mod balance;
mod layout;
mod repair;
mod tally;

pub use layout::{Goal, Health, Layout, NodeView, RangeView, Reason};

use base::RangeId;
use base::placement::{Action, PlacementMode, Step};
use std::collections::BTreeSet;
use tally::Tally;

/// Most splits that run at a time.
const SPLITS_MAX: usize = 4;

/// The steps that the layout does not show yet.
#[derive(Clone, Debug, Default)]
pub struct Pending {
    /// Under way.
    pub running: Vec<Step>,
    /// Just done: the leaders' reports may not have arrived.
    pub done: Vec<Step>,
    /// Ranges on which a step has just failed.
    pub failed: BTreeSet<RangeId>,
}

/// The steps to begin now.
pub fn plan(layout: &Layout, goal: &Goal, pending: &Pending) -> Vec<(Step, Reason)> {
    let mut round =
        Round { goal, tally: Tally::of(layout), busy: pending.failed.clone(), steps: Vec::new() };
    for (steps, is_running) in [(&pending.running, true), (&pending.done, false)] {
        for step in steps {
            round.busy.insert(step.range);
            let range = layout.ranges.iter().find(|range| range.range == step.range);
            round.tally.count(step, range, is_running);
        }
    }

    if goal.mode >= PlacementMode::Repair {
        round.repair(layout);
    }
    if goal.mode >= PlacementMode::Balance {
        round.split(layout);
        round.balance(layout);
    }
    round.steps
}

/// A plan in the making.
struct Round<'a> {
    goal: &'a Goal,
    tally: Tally<'a>,
    /// Ranges that get no further step.
    busy: BTreeSet<RangeId>,
    steps: Vec<(Step, Reason)>,
}

impl Round<'_> {
    /// True if the range can carry out a step now. One with a learner is being changed by someone else.
    fn is_ready(&self, range: &RangeView) -> bool {
        !range.has_learners
            && !self.busy.contains(&range.range)
            && self.tally.is_up(range.leader)
            && 2 * self.tally.up(&range.voters) > range.voters.len()
    }

    fn take(&mut self, range: &RangeView, action: Action, reason: Reason) {
        let step = Step { range: range.range, epoch: range.epoch, leader: range.leader, action };
        self.tally.count(&step, Some(range), true);
        self.busy.insert(range.range);
        self.steps.push((step, reason));
    }

    fn split(&mut self, layout: &Layout) {
        let above = self.goal.range_bytes_max;
        let mut large: Vec<&RangeView> = layout.ranges.iter().filter(|r| r.bytes > above).collect();
        large.sort_by_key(|range| std::cmp::Reverse(range.bytes));
        for range in large {
            if self.tally.splits < SPLITS_MAX && self.is_ready(range) {
                self.take(range, Action::Split { above }, Reason::Large(range.bytes));
            }
        }
    }
}
