//! Spreads the writes of an affinity set over many leaders (`docs/design/placement.md#dividing-a-set-for-its-writes`).
//! Two halves share nearly every commit and gain nothing, so the first cut is judged by where the later ones lead.
//!
//! A reply in a forum appends a post, locks its topic and its author, and moves the topic's entry in an index by category.
//! Every reply reaches the end of the posts, however they are cut. The entry needs no lock, so it costs no request if it lies
//! in the same range. That leaves the topics and the authors for the other leaders.

use super::from_key;
use super::load::RowFinder;
use crate::replica::load::{RequestKind, Sample};
use base::colocation::{
    AffinitySet, COMMIT_COST, CROSSING_COST, FOLLOWERS_COST, Group, Member, REMOTE_COST, with_gaps,
};
use base::layout::split_key;
use base::{Key, SpanSet};
use std::collections::{BTreeMap, BTreeSet};

/// The place of a group in its set, and a value of that group, or a key of its only member.
type Position = (usize, Key);

type Request = (RequestKind, BTreeSet<Position>);

/// One part for each leader. Part 0 is what stays in the range.
struct Partition<'r> {
    /// The places of the groups that make up part 0, if there are any.
    tail: BTreeSet<usize>,
    /// They divide all other groups.
    bounds: Vec<&'r Position>,
}

/// The first step towards one range for each leader, if the busiest of those would have a quarter less to do.
pub(super) fn first_cut(
    samples: &[Sample],
    owned: &SpanSet,
    set: &AffinitySet,
    leaders: usize,
    row: RowFinder<'_>,
) -> Option<SpanSet> {
    let requests = positions(samples, set);
    let (older, newer) = requests.split_at(requests.len() / 2);

    // If the tail alone is too much for a leader, the ends of its indexes may go to several.
    let tails = [tail(older, newer), BTreeSet::new()];
    let mut partitions = tails.into_iter().filter_map(|tail| Partition::of(older, tail, leaders));
    let partition = partitions.find(|partition| partition.relieves(newer))?;

    let cut = partition.first_step(owned, set, row)?;
    let cut = with_gaps(&cut.intersect(owned), set.members(), |_| true).intersect(owned);
    (!cut.is_superset(&set.spans().intersect(owned))).then_some(cut)
}

fn positions(samples: &[Sample], set: &AffinitySet) -> Vec<Request> {
    let mut members = BTreeMap::new();
    for (place, group) in set.groups.iter().enumerate() {
        members.extend(group.members.iter().map(|own| ((own.storage, own.index), (place, own))));
    }

    let position = |key: &Key| {
        let (storage, index, _) = split_key(key)?;
        let (place, member) = members.get(&(storage, index))?;
        Some((*place, member.value(key).unwrap_or_else(|| key.clone())))
    };
    samples.iter().map(|own| (own.kind, own.keys.iter().filter_map(position).collect())).collect()
}

fn sorted(requests: &[Request]) -> Vec<&Position> {
    let mut all: Vec<&Position> = requests.iter().flat_map(|(_, positions)| positions).collect();
    all.sort_unstable();
    all
}

/// The groups that grow at one end, and with them those that are written without a lock. It is empty if none grows like that.
fn tail(older: &[Request], newer: &[Request]) -> BTreeSet<usize> {
    let (before, after) = (sorted(older), sorted(newer));
    let mut tail = BTreeSet::new();
    for new in after.chunk_by(|a, b| a.0 == b.0) {
        let place = new[0].0;
        let old = &before[before.partition_point(|own| own.0 < place)..];
        let old = &old[..old.partition_point(|own| own.0 == place)];

        // Nodes take the values of a sequence in blocks, so their keys overlap a little.
        if let Some(((old_low, old_high), (new_low, new_high))) = quartiles(old).zip(quartiles(new))
            && (new_low > old_high || new_high < old_low)
        {
            tail.insert(place);
        }
    }

    if !tail.is_empty() {
        let locks = older.iter().chain(newer).filter(|(kind, _)| *kind == RequestKind::Lock);
        let locked: BTreeSet<usize> = locks.flat_map(|(_, own)| own).map(|own| own.0).collect();
        tail.extend(after.iter().map(|own| own.0).filter(|place| !locked.contains(place)));
    }
    tail
}

/// The lower and the upper one of sorted positions. A few positions show no direction.
fn quartiles<'r>(sorted: &[&'r Position]) -> Option<(&'r Position, &'r Position)> {
    (sorted.len() >= 16).then(|| (sorted[sorted.len() / 4], sorted[3 * sorted.len() / 4]))
}

impl<'r> Partition<'r> {
    /// Gives each leader but the tail's an equal share of the other positions.
    fn of(requests: &'r [Request], tail: BTreeSet<usize>, leaders: usize) -> Option<Partition<'r>> {
        let mut rest = sorted(requests);
        rest.retain(|own| !tail.contains(&own.0));
        let parts = leaders - usize::from(!tail.is_empty());
        let bounds = (1..parts).map(|part| rest.get(part * rest.len() / parts).copied());
        Some(Partition { bounds: bounds.collect::<Option<_>>()?, tail })
    }

    fn part_of(&self, position: &Position) -> usize {
        if self.tail.contains(&position.0) {
            return 0;
        }
        usize::from(!self.tail.is_empty()) + self.bounds.partition_point(|bound| *bound <= position)
    }

    fn relieves(&self, requests: &[Request]) -> bool {
        let leaders = self.bounds.len() + 1 + usize::from(!self.tail.is_empty());
        let (mut whole, mut shared, mut costs) = (0, 0, vec![0; leaders]);
        for (kind, positions) in requests {
            let mut parts: BTreeSet<usize> =
                positions.iter().map(|own| self.part_of(own)).collect();
            // Other tables stay in the range.
            if parts.is_empty() {
                parts.insert(0);
            }

            // The first cut has priced the followers of all parts. Charged again, they could stop a set halfway.
            let (before, after, followers) = match kind {
                RequestKind::Commit if parts.len() == 1 => (COMMIT_COST, COMMIT_COST, 0),
                RequestKind::Commit => (COMMIT_COST, CROSSING_COST, FOLLOWERS_COST),
                RequestKind::Prewrite => (CROSSING_COST, CROSSING_COST, 0),
                RequestKind::Lookup | RequestKind::Lock | RequestKind::Scan => (1, 1, 0),
            };
            whole += before;
            shared += (REMOTE_COST + followers) * (parts.len() as u32 - 1);
            parts.into_iter().for_each(|part| costs[part] += after);
        }

        let mean = (costs.iter().sum::<u32>() + shared) / leaders as u32;
        4 * costs.into_iter().fold(mean, u32::max) <= 3 * whole
    }

    /// All but the tail, or else the upper half of the parts.
    fn first_step(
        &self,
        owned: &SpanSet,
        set: &AffinitySet,
        row: RowFinder<'_>,
    ) -> Option<SpanSet> {
        if !self.tail.is_empty() {
            let others = set.groups.iter().enumerate().filter(|(at, _)| !self.tail.contains(at));
            return Some(others.flat_map(|(_, group)| &group.members).map(Member::span).collect());
        }

        let (place, from) = self.bounds[self.bounds.len() / 2];
        let group = &set.groups[*place];
        let first = if group.members.len() > 1 {
            group.between(from, &Key::max())
        } else {
            let keys = group.spans().intersect(owned);
            from_key(&keys, row(&from_key(&keys, from.clone()))?)
        };
        Some(
            set.groups[place + 1..]
                .iter()
                .map(Group::spans)
                .fold(first, |all, own| all.union(&own)),
        )
    }
}
