//! Spreads the writes of an affinity set over many leaders. Two halves share nearly every commit and gain nothing, so the
//! first cut is judged by where the later ones lead.

use super::from_key;
use super::load::RowFinder;
use crate::replica::load::{RequestKind, Sample};
use base::colocation::{AffinitySet, COMMIT_COST, CROSSING_COST, Group, REMOTE_COST, with_gaps};
use base::layout::split_key;
use base::{Key, SpanSet};
use std::collections::{BTreeMap, BTreeSet};

/// The place of a group in its set, and a value of that group, or a key of its only member.
type Position = (usize, Key);

/// Half of a partition into one range for each leader, if the busiest of those would have a quarter less to do.
pub(super) fn first_cut(
    samples: &[Sample],
    owned: &SpanSet,
    set: &AffinitySet,
    leaders: usize,
    row: RowFinder<'_>,
) -> Option<SpanSet> {
    let requests = positions(samples, set);
    let (older, newer) = requests.split_at(requests.len() / 2);
    let mut sorted: Vec<&Position> = older.iter().flat_map(|(_, positions)| positions).collect();
    sorted.sort_unstable();
    let bounds = (1..leaders).map(|part| sorted.get(part * sorted.len() / leaders).copied());
    let bounds: Vec<&Position> = bounds.collect::<Option<_>>()?;
    if !relieves(newer, &bounds) {
        return None;
    }

    let (place, from) = bounds[bounds.len() / 2];
    let group = &set.groups[*place];
    let first = if group.members.len() > 1 {
        group.between(from, &Key::max())
    } else {
        let keys = group.spans().intersect(owned);
        from_key(&keys, row(&from_key(&keys, from.clone()))?)
    };

    let cut =
        set.groups[place + 1..].iter().map(Group::spans).fold(first, |all, own| all.union(&own));
    let cut = with_gaps(&cut.intersect(owned), set.members(), |_| true).intersect(owned);
    (!cut.is_superset(&set.spans().intersect(owned))).then_some(cut)
}

fn positions(samples: &[Sample], set: &AffinitySet) -> Vec<(RequestKind, BTreeSet<Position>)> {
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

fn relieves(requests: &[(RequestKind, BTreeSet<Position>)], bounds: &[&Position]) -> bool {
    let (mut whole, mut remote, mut costs) = (0, 0, vec![0; bounds.len() + 1]);
    for (kind, positions) in requests {
        let mut parts: BTreeSet<usize> =
            positions.iter().map(|own| bounds.partition_point(|bound| *bound <= own)).collect();
        // Other tables stay with the first part.
        if parts.is_empty() {
            parts.insert(0);
        }

        let (before, after) = match kind {
            RequestKind::Commit if parts.len() == 1 => (COMMIT_COST, COMMIT_COST),
            RequestKind::Commit => (COMMIT_COST, CROSSING_COST),
            RequestKind::Prewrite => (CROSSING_COST, CROSSING_COST),
            RequestKind::Lookup | RequestKind::Lock | RequestKind::Scan => (1, 1),
        };
        whole += before;
        remote += REMOTE_COST * (parts.len() as u32 - 1);
        parts.into_iter().for_each(|part| costs[part] += after);
    }

    let mean = (costs.iter().sum::<u32>() + remote) / costs.len() as u32;
    4 * costs.into_iter().fold(mean, u32::max) <= 3 * whole
}
