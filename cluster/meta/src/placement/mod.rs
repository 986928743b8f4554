//! Decides what the cluster does to its ranges next. [`plan`] is a pure function of a [`Layout`].
//!
//! In the order of urgency: repair, add non-voters, regroup, split, merge, remove non-voters, keep zones apart, spread replicas, spread leaders.
//!
//! * **One step a range at a time**, and only for a range whose majority is alive.
//! * **No step leaves a range with fewer voters than it should have**: a replacement adds and removes in
//!   one change.
//! * **No step of balancing puts more voters into one zone.**
//! * **It comes to rest**: each step of balancing makes the sum of the squares of the nodes' figures smaller,
//!   and two ranges merge only far below the size and the load at which they would split.

mod balance;
mod bottleneck;
mod bounds;
mod layout;
mod leaders;
mod non_voters;
mod regroup;
mod repair;
mod tally;

pub use bottleneck::bottleneck;
pub use layout::{Demand, Goal, Health, Layout, NodeView, RangeView, ReadDemand, Reason};
pub use regroup::{Colocation, Handover};

use base::RangeId;
use base::placement::{Action, PlacementMode, Step};
use std::collections::BTreeSet;
use tally::Tally;

/// The steps that the layout does not show yet.
#[derive(Clone, Debug, Default)]
pub struct Pending {
    /// Under way.
    pub running: Vec<Step>,
    /// Just done: the leaders' reports may not have arrived.
    pub done: Vec<Step>,
    /// Ranges on which a step has just failed.
    pub failed: BTreeSet<RangeId>,
    /// Ranges in which no key for a split was just found. They may never have one, and get other steps meanwhile.
    pub unsplit: BTreeSet<RangeId>,
}

/// The steps to begin now.
pub fn plan(layout: &Layout, goal: &Goal, pending: &Pending) -> Vec<(Step, Reason)> {
    let mut round = Round {
        goal,
        tally: Tally::of(layout, goal),
        reshapes_max: bounds::RESHAPES_MIN.max(layout.shards() / 2),
        busy: pending.failed.clone(),
        steps: Vec::new(),
    };
    for (steps, is_running) in [(&pending.running, true), (&pending.done, false)] {
        for step in steps {
            round.busy.insert(step.range);
            if let Action::Merge { right, .. } = step.action {
                round.busy.insert(right);
            }
            // The new range has not reported its size either.
            if let Action::SplitOff(keys) = &step.action {
                round.busy.extend(
                    layout
                        .ranges
                        .iter()
                        .filter(|range| range.spans == *keys)
                        .map(|range| range.range),
                );
            }

            let range = layout.ranges.iter().find(|range| range.range == step.range);
            round.tally.count(step, range, is_running);
        }
    }

    if goal.mode >= PlacementMode::Repair {
        round.repair(layout);
        round.evict_non_voters(layout);
    }
    if goal.mode >= PlacementMode::Balance {
        round.add_non_voters(layout);
        if !layout.colocation.as_ref().is_some_and(|colocation| colocation.is_incomplete) {
            if let Some(colocation) = &layout.colocation {
                round.regroup(layout, colocation);
            }
            round.split(layout, &pending.unsplit);
            round.merge(layout);
            round.remove_non_voters(layout);
        }
        round.balance(layout);
    }
    round.steps
}

/// A plan in the making.
struct Round<'a> {
    goal: &'a Goal,
    tally: Tally<'a>,
    /// Most splits and merges that run at a time.
    reshapes_max: usize,
    /// Ranges that get no further step.
    busy: BTreeSet<RangeId>,
    steps: Vec<(Step, Reason)>,
}

impl Round<'_> {
    /// True if the range can carry out a step now.
    fn is_ready(&self, range: &RangeView) -> bool {
        !range.is_changing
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
}
