//! Compares a layout with the grouping: which keys should go to which range. Ranges are named by their places in the layout.
//!
//! **A target stays until it is reached**, although the steps towards it change the sizes and loads by which it was chosen.

use super::cost::{CommitRates, Estimate};
use super::{Colocator, Grouping};
use crate::placement::{Colocation, Goal, Handover, Layout, Owners};
use base::colocation::{AffinitySet, Group, IndexRef, Member, with_gaps};
use base::{Key, MonoTime, Span, SpanSet};
use std::cell::OnceCell;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// What a split has just parted is not gathered for so many windows.
const WINDOWS_AFTER_SPLIT: u32 = 10;
/// Nor is what has just had too much load: a range shows none for a while after each change.
const WINDOWS_AFTER_LOAD: u32 = 2;

/// A colocated range takes at most this share of a node's free space, so that it can still be moved.
const FREE_SHARE: u64 = 4;

/// The parts of one value count as large or busy above this share of the limits.
const PART_SHARE: u64 = 8;

/// The storage and number of each member. A group or set with other members is judged anew.
type Identity = Vec<(u32, u16)>;

fn identity<'m>(members: impl Iterator<Item = &'m Member>) -> Identity {
    members.map(|member| (member.storage, member.index)).collect()
}

/// The decisions that last from round to round.
#[derive(Debug, Default)]
pub(super) struct Memory {
    sets: BTreeMap<Identity, SetState>,
    groups: BTreeMap<Identity, GroupState>,
}

#[derive(Debug, Default)]
struct SetState {
    /// While it is gathered: a key of the range that takes it.
    home: Option<Key>,
    apart_until: Option<MonoTime>,
}

#[derive(Debug, Default)]
struct GroupState {
    /// While it is not aligned: the member that the others follow.
    pivot: Option<usize>,
    /// A value among these keys may be divided for its load, until then.
    busy: Vec<(SpanSet, MonoTime)>,
}

impl GroupState {
    fn note_busy(&mut self, keys: SpanSet, until: MonoTime) {
        self.busy.retain(|(known, _)| *known != keys);
        self.busy.push((keys, until));
    }
}

impl Memory {
    pub(super) fn note_busy(
        &mut self,
        grouping: &Grouping,
        keys: &SpanSet,
        now: MonoTime,
        window: Duration,
    ) {
        for group in grouping
            .sets
            .iter()
            .flat_map(|set| &set.groups)
            .filter(|group| !group.spans().is_disjoint(keys))
        {
            let state = self.groups.entry(identity(group.members.iter())).or_default();
            state.note_busy(keys.clone(), now + window * WINDOWS_AFTER_SPLIT);
        }
    }
}

/// Keys that are not in their range, by the range that has them and the one that should.
type Strays = BTreeMap<(usize, usize), Vec<Span>>;

/// One comparison.
pub(super) struct Targets<'a> {
    colocator: &'a Colocator,
    layout: &'a Layout,
    goal: &'a Goal,
    now: MonoTime,
    window: Duration,
    owners: Owners,
    bytes_max: u64,
    rates: OnceCell<CommitRates>,
    used: OnceCell<BTreeSet<IndexRef>>,
}

impl<'a> Targets<'a> {
    pub(super) fn new(
        colocator: &'a Colocator,
        layout: &'a Layout,
        goal: &'a Goal,
        (now, window): (MonoTime, Duration),
    ) -> Targets<'a> {
        // The median, so that one full node does not take all sets apart.
        let mut free: Vec<u64> = layout
            .nodes
            .iter()
            .filter(|node| node.holds_ranges && node.is_up())
            .map(|node| node.free_bytes)
            .collect();
        free.sort_unstable();
        let room = free.get(free.len() / 2).map_or(u64::MAX, |free| free / FREE_SHARE);
        let bytes_max = goal.colocated_bytes_max.min(room).max(goal.range_bytes_max);
        Targets {
            colocator,
            layout,
            goal,
            now,
            window,
            owners: Owners::of(layout),
            bytes_max,
            rates: OnceCell::new(),
            used: OnceCell::new(),
        }
    }

    pub(super) fn find(&self, mut before: Memory) -> (Colocation, Memory) {
        let grouping = &self.colocator.grouping;
        let mut found = Colocation {
            known: grouping.known.clone(),
            zones: grouping.zones.clone(),
            bytes_max: self.bytes_max,
            is_incomplete: !self.owners.is_complete(),
            ..Colocation::default()
        };
        if found.is_incomplete {
            return (found, before);
        }

        let mut memory = Memory::default();
        for set in &grouping.sets {
            let ranges = self.owners.of_keys(&set.spans());
            if set.is_kept_whole && self.bytes(&ranges) <= self.bytes_max {
                let id = identity(set.members());
                let mut state = before.sets.remove(&id).unwrap_or_default();
                let home = self.home_of_set(set, &ranges, &mut state);
                memory.sets.insert(id, state);
                found.sets.push(set.clone());

                if let Some(home) = home {
                    let mut strays = Strays::new();
                    set.members()
                        .for_each(|member| self.add_strays(&member.span(), home, &mut strays));
                    self.hand_over(strays, &set.members().collect::<Vec<_>>(), false, &mut found);
                    continue;
                }
            } else {
                let groups = set.groups.iter().filter(|group| group.members.len() > 1);
                found.sets.extend(groups.map(|group| AffinitySet {
                    groups: vec![group.clone()],
                    is_kept_whole: false,
                }));
            }

            for group in set.groups.iter().filter(|group| group.members.len() > 1) {
                let id = identity(group.members.iter());
                let mut state = before.groups.remove(&id).unwrap_or_default();
                let strays = self.align(group, &mut state);
                self.hand_over(strays, &group.members.iter().collect::<Vec<_>>(), true, &mut found);
                memory.groups.insert(id, state);
            }
        }
        (found, memory)
    }

    /// The range in which a set is being gathered.
    fn home_of_set(
        &self,
        set: &AffinitySet,
        ranges: &BTreeSet<usize>,
        state: &mut SetState,
    ) -> Option<usize> {
        let spans = set.spans();
        let is_split_by_hand =
            ranges.iter().any(|range| !self.layout.ranges[*range].fixed_keys().is_disjoint(&spans));
        if ranges.len() == 1 || is_split_by_hand {
            *state = SetState {
                home: None,
                apart_until: Some(self.now + self.window * WINDOWS_AFTER_SPLIT),
            };
            return None;
        }

        if state.home.is_none() {
            // An idle set stays as its load has left it, unless it is new.
            let estimate = self.estimate(ranges);
            let is_useful =
                estimate.saves_crossings || (state.apart_until.is_none() && self.was_used(set));
            if !is_useful || !estimate.is_bearable || self.bytes(ranges) > self.bytes_max / 2 {
                state.apart_until =
                    state.apart_until.max(Some(self.now + self.window * WINDOWS_AFTER_LOAD));
            } else if state.apart_until <= Some(self.now) {
                let largest = ranges
                    .iter()
                    .map(|range| &self.layout.ranges[*range])
                    .max_by_key(|range| range.bytes)?;
                state.home = Some(largest.spans.intersect(&spans).start().clone());
            }
        }
        self.owners.of_key(state.home.as_ref()?)
    }

    fn was_used(&self, set: &AffinitySet) -> bool {
        let used = self.used.get_or_init(|| self.colocator.history.indexes());
        set.members().any(|member| {
            used.contains(&self.colocator.grouping.indexes[&(member.storage, member.index)].name)
        })
    }

    /// Each value belongs in the range that holds it in the pivot. The member in most ranges is the largest, and dearest to move.
    fn align(&self, group: &Group, state: &mut GroupState) -> Strays {
        // Only the widest integer shows all cuts.
        let rank = |at: &usize| {
            let member = &group.members[*at];
            (
                self.owners.pieces(&member.span()).count(),
                member.key.map(|key| (key.form, !key.is_descending)),
                Reverse(*at),
            )
        };
        let at =
            state.pivot.or_else(|| (0..group.members.len()).max_by_key(rank)).unwrap_or_default();
        let pivot = &group.members[at];

        let mut homes: Vec<(Key, usize)> = self
            .owners
            .pieces(&pivot.span())
            .map(|(piece, range)| (pivot.lowest_value(&piece), range))
            .collect();
        if pivot.key.is_some_and(|key| key.is_descending) {
            homes.reverse();
        }
        let mut strays = Strays::new();
        for (at, (from, home)) in homes.iter().enumerate() {
            let to = homes.get(at + 1).map_or_else(Key::max, |(next, _)| next.clone());
            group
                .members
                .iter()
                .for_each(|member| self.add_strays(&member.between(from, &to), *home, &mut strays));
        }

        state.pivot = (!strays.is_empty()).then_some(at);
        state.busy.retain(|(_, until)| *until > self.now);
        self.spare_divided_values(group, state, &mut strays);
        strays
    }

    /// Ranges that hold nothing but a part of one value stay while that value is too large or too busy for one range.
    fn spare_divided_values(&self, group: &Group, state: &mut GroupState, strays: &mut Strays) {
        let mut values: BTreeMap<(Key, usize), BTreeSet<usize>> = BTreeMap::new();
        for (&(from, home), spans) in strays.iter() {
            let Some(member) =
                group.members.iter().find(|member| member.span().overlaps(&spans[0]))
            else {
                continue;
            };
            let value = member.lowest_value(&spans[0]);
            let known = self.layout.ranges[from].spans.intersect(&self.colocator.grouping.known);
            if !value.is_empty() && group.with_value(&value).is_superset(&known) {
                values.entry((value, home)).or_default().insert(from);
            }
        }

        for ((value, home), parts) in values {
            let all: BTreeSet<usize> = parts.iter().copied().chain([home]).collect();
            let (keys, load) = (
                group.with_value(&value),
                parts.iter().map(|range| self.layout.ranges[*range].load).sum::<u64>(),
            );
            let estimate =
                (load > self.goal.range_load_max / PART_SHARE).then(|| self.estimate(&all));
            let overload = estimate.filter(|estimate| !estimate.is_bearable);

            // Only a split by load has weighed the commits that cross it. Other cuts are undone, and the leader judges anew.
            let was_split = state.busy.iter().any(|(busy, _)| !busy.is_disjoint(&keys));
            if was_split && overload.is_some() {
                state.note_busy(keys, self.now + self.window * WINDOWS_AFTER_LOAD);
            }

            let is_large = self.bytes(&parts) > self.bytes_max / PART_SHARE
                && self.bytes(&all) > self.bytes_max / 2;
            if is_large || was_split || overload.is_some_and(|estimate| !estimate.saves_crossings) {
                for part in parts {
                    strays.remove(&(part, home));
                }
            }
        }
    }

    fn add_strays(&self, span: &Span, home: usize, strays: &mut Strays) {
        for (piece, range) in self.owners.pieces(span).filter(|(_, range)| *range != home) {
            strays.entry((range, home)).or_default().push(piece);
        }
    }

    fn hand_over(
        &self,
        strays: Strays,
        members: &[&Member],
        has_key: bool,
        found: &mut Colocation,
    ) {
        if strays.is_empty() {
            return;
        }
        let padded = |keys: SpanSet| with_gaps(&keys, members.iter().copied(), |_| true);
        let related = padded(members.iter().map(|member| member.span()).collect());
        for ((from, to), spans) in strays {
            let keys =
                padded(spans.into_iter().collect()).intersect(&self.layout.ranges[from].spans);
            found.handovers.push(Handover { from, to, keys, related: related.clone(), has_key });
        }
    }

    fn bytes(&self, ranges: &BTreeSet<usize>) -> u64 {
        ranges.iter().map(|range| self.layout.ranges[*range].bytes).sum()
    }

    fn estimate(&self, ranges: &BTreeSet<usize>) -> Estimate {
        let rates = self
            .rates
            .get_or_init(|| CommitRates::of(&self.colocator.recent, &self.owners, self.now));
        rates.estimate(ranges, self.layout, self.goal)
    }
}
