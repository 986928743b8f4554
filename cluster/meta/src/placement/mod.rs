//! Decides what the cluster does to its ranges next. [`plan`] is a pure function of a [`Layout`].
//!
//! In the order of urgency: repair, separate tablespaces, relieve slow nodes, lead in the first region, add non-voters, regroup, split, merge, remove non-voters, keep zones apart, spread replicas, spread leaders.
//!
//! * **One step a range at a time**, and only for a range whose majority is alive.
//! * **No step leaves a range with fewer voters than it should have**: a replacement adds and removes in
//!   one change. Only a voter that cannot catch up may go first ([`rebuild`]).
//! * **No step of balancing puts more voters into one region or zone, and no step puts one outside its rule.**
//! * **It comes to rest**: each step of balancing makes the sum of the squares of the nodes' figures smaller,
//!   and two ranges merge only far below the size and the load at which they would split.

mod balance;
mod bottleneck;
mod bounds;
mod layout;
mod leaders;
mod non_voters;
mod rebuild;
mod regions;
mod regroup;
mod repair;
mod tally;

pub use bottleneck::bottleneck;
pub use layout::{
    Demand, Goal, Health, Home, Layout, NodeView, RangeView, ReadDemand, Reason, SpaceUsage,
};
pub(crate) use regions::{breaks_rule, storage_step};
pub use regroup::{Colocation, Handover, Leftover};

use base::placement::{Action, PlacementMode, Step};
use base::{Key, RangeId, SpanSet};
use std::collections::{BTreeMap, BTreeSet};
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
    /// Ranges from which no spans could be transferred just now. They are split instead.
    pub occupied: BTreeSet<RangeId>,
}

impl Pending {
    /// A step has failed, or found nothing to do.
    pub fn note_failure(&mut self, step: &Step) {
        match &step.action {
            Action::Divide(_) => self.unsplit.extend([step.range]),
            Action::Reassign(parts) => self.occupied.extend(parts.iter().map(|part| part.from)),
            _ => self.failed.extend([step.range]),
        }
    }
}

/// The steps to begin now.
pub fn plan(layout: &Layout, goal: &Goal, pending: &Pending) -> Vec<(Step, Reason)> {
    let mut round = Round::new(layout, goal, pending);
    if goal.mode >= PlacementMode::Repair {
        round.repair(layout);
        round.rebuild_outdated(layout);
        round.separate_tablespaces(layout);
        round.evict_non_voters(layout);
        round.relieve_slow_nodes(layout);
        round.follow_regions(layout);
    }

    // Repairs do not wait for a long series of transfers.
    round.busy.extend(&round.transferring);
    if goal.mode >= PlacementMode::Balance {
        round.add_non_voters(layout);
        if !layout.colocation.is_incomplete {
            round.regroup(layout, &layout.colocation);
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
    occupied: &'a BTreeSet<RangeId>,
    /// The donors and recipients of running span transfers.
    transferring: BTreeSet<RangeId>,
    steps: Vec<(Step, Reason)>,
}

impl<'a> Round<'a> {
    fn new(layout: &'a Layout, goal: &'a Goal, pending: &'a Pending) -> Round<'a> {
        let mut round = Round {
            goal,
            tally: Tally::of(layout, goal),
            reshapes_max: bounds::RESHAPES_MIN.max(layout.shards() / 2),
            busy: pending.failed.clone(),
            occupied: &pending.occupied,
            transferring: BTreeSet::new(),
            steps: Vec::new(),
        };
        round.count_pending(layout, pending);
        round
    }

    fn count_pending(&mut self, layout: &Layout, pending: &Pending) {
        // One pass over the ranges, however many steps there are.
        let all = || pending.running.iter().chain(&pending.done);
        let mut ranges: BTreeMap<RangeId, Option<&RangeView>> =
            all().map(|step| (step.range, None)).collect();
        let split_off: BTreeMap<&Key, &SpanSet> = all()
            .filter_map(|step| match &step.action {
                Action::SplitOff(keys) => Some((keys.start(), keys)),
                _ => None,
            })
            .collect();
        for range in &layout.ranges {
            ranges.entry(range.range).and_modify(|found| *found = Some(range));
            // The new range has not reported its size either.
            if split_off.get(range.spans.start()).is_some_and(|keys| **keys == range.spans) {
                self.busy.insert(range.range);
            }
        }

        for (at, step) in all().enumerate() {
            let is_running = at < pending.running.len();
            self.busy.insert(step.range);
            match &step.action {
                Action::Merge { right, .. } => self.busy.extend([*right]),
                Action::Reassign(parts) if is_running => self.note_transfers(parts),
                _ => {}
            }
            self.tally.count(step, ranges[&step.range], is_running);
        }
    }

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
