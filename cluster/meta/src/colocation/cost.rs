//! Whether some ranges do their work better apart or as one. It is the cost model of splits by load, with a margin to them.

use super::owners::Owners;
use crate::placement::{Goal, Layout, ReadDemand};
use base::MonoTime;
use base::colocation::{COMMIT_COST, CROSSING_COST, CommitSample, FOLLOWERS_COST, REMOTE_COST};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// Ranges stay apart if their busiest leader has less than this share of what a single one would have.
const APART_BELOW: f64 = 0.95;

/// Commits a second, by the places of their ranges in the layout.
pub(super) struct CommitRates(BTreeMap<BTreeSet<usize>, f64>);

/// What merging some ranges would do.
pub(super) struct Estimate {
    /// Some commits cross them now.
    pub(super) saves_crossings: bool,
    /// One leader could take their load, or would have no more than the busiest has now.
    pub(super) is_bearable: bool,
}

impl CommitRates {
    pub(super) fn of(
        recent: &VecDeque<(MonoTime, CommitSample)>,
        owners: &Owners,
        now: MonoTime,
    ) -> CommitRates {
        // A report tells of the second before it, and the latest is half a second old on average.
        let seconds =
            recent.front().map_or(0.0, |(at, _)| now.since(*at).as_secs_f64()).max(0.5) + 0.5;
        let mut rates: BTreeMap<BTreeSet<usize>, f64> = BTreeMap::new();
        for (_, commit) in recent {
            let ranges =
                commit.written.iter().chain(&commit.checked).filter_map(|key| owners.of_key(key));
            *rates.entry(ranges.collect()).or_default() += f64::from(commit.weight) / seconds;
        }
        CommitRates(rates)
    }

    /// Those of some ranges that share commits with another of them.
    pub(super) fn crossed(&self, ranges: &BTreeSet<usize>) -> BTreeSet<usize> {
        let shared = self.0.keys().map(|used| used & ranges).filter(|used| used.len() > 1);
        shared.flatten().collect()
    }

    /// Reads do not count for an affinity set, since its replicas can take them.
    pub(super) fn estimate(
        &self,
        ranges: &BTreeSet<usize>,
        layout: &Layout,
        goal: &Goal,
        is_set: bool,
    ) -> Estimate {
        let price = |crosses: bool| f64::from(if crosses { CROSSING_COST } else { COMMIT_COST });
        // The commits and their cost for each range, and for the merged one.
        let mut each: BTreeMap<usize, (f64, f64)> =
            ranges.iter().map(|range| (*range, (0.0, 0.0))).collect();
        let (mut requests, mut merged, mut remote) = (0.0, 0.0, 0.0_f64);
        for (used, &rate) in self.0.iter().filter(|(used, _)| !used.is_disjoint(ranges)) {
            for range in used.intersection(ranges) {
                let (commits, cost) = each.entry(*range).or_default();
                *commits += rate;
                *cost += rate * price(used.len() > 1);
            }
            requests += rate;
            merged += rate * price(!used.is_subset(ranges));
            remote += rate * (used.intersection(ranges).count() - 1) as f64;
        }

        let further_range = REMOTE_COST + if is_set { FOLLOWERS_COST } else { 0 };
        let (mut sum, mut busiest) = (remote * f64::from(further_range), 0.0_f64);
        for (range, (commits, cost)) in each {
            let range = &layout.ranges[range];
            let others = match is_set {
                true => range.demand.write_load as f64 - (cost - commits * (price(false) - 1.0)),
                false => range.load as f64 - commits,
            };
            let others = others.max(0.0);
            requests += others;
            merged += others;
            sum += others + cost;
            busiest = busiest.max(others + cost);
        }

        let nodes =
            layout.nodes.iter().filter(|node| node.holds_ranges && node.is_up()).count().max(1);

        // If most nodes apply every part of a commit for their reads, it is as if there were only the voters.
        let reads = ReadDemand::sums(ranges.iter().flat_map(|at| &layout.ranges[*at].demand.reads));
        let is_reading = |id| reads.get(&id).is_some_and(|(reads, commits)| reads > commits);
        let readers = layout.nodes.iter().filter(|node| node.holds_ranges && is_reading(node.id));
        let nodes =
            if is_set && 2 * readers.count() > nodes { nodes.min(goal.factor) } else { nodes };

        let apart = busiest.max(sum / nodes as f64);
        let is_bearable =
            requests <= goal.range_load_max as f64 / 2.0 || apart >= APART_BELOW * merged;
        Estimate { saves_crossings: remote > 0.0, is_bearable }
    }
}
