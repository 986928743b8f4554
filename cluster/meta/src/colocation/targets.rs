//! Compares a layout with the grouping: which keys should go to which range. Ranges are named by their places in the layout.
//!
//! **A target stays until it is reached**, although the steps towards it change the sizes and loads by which it was chosen.

use super::cost::CommitRates;
use super::owners::{Generation, Owners};
use super::probes::{IndexKey, Probes};
use super::{Colocator, Grouping};
use crate::placement::{Colocation, Goal, Handover, Layout};
use base::colocation::{AffinitySet, Group, IndexRef, Member, with_gaps};
use base::layout::split_key;
use base::{Key, MonoTime, NodeId, Span, SpanSet};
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

/// A transfer logs whole descriptors. So in a group with more spans, an empty member waits for its first row.
const EAGER_SPANS_MAX: usize = 8192;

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
    pub(super) probes: Probes,
}

#[derive(Debug, Default)]
struct SetState {
    /// While it is gathered: a key of the range that takes it, and the keys that go there.
    target: Option<(Key, SpanSet)>,
    apart_until: Option<MonoTime>,
    /// In how many ranges it was last seen, and until when no part of it is gathered because that number has grown.
    ranges: usize,
    split_until: MonoTime,
}

#[derive(Debug, Default)]
struct GroupState {
    /// While it is not aligned: the member that the others follow.
    pivot: Option<usize>,
    /// The member with which the others were last compared.
    last_pivot: Option<usize>,
    /// The members that have keys of a slice outside of its range.
    misplaced: BTreeMap<Slice, Vec<usize>>,
    /// A value among these keys may be divided for its load, until then.
    busy: Vec<(SpanSet, MonoTime)>,
}

/// The values from one up to another, and the spans of the range in which they belong.
type Slice = (Generation, Key, Key);

impl GroupState {
    fn note_busy(&mut self, keys: SpanSet, until: MonoTime) {
        self.busy.retain(|(known, _)| *known != keys);
        self.busy.push((keys, until));
    }
}

impl Memory {
    /// The place of the member with which the others were last compared.
    pub(super) fn pivot_of(&self, members: &[(u32, u16)]) -> Option<usize> {
        self.groups.get(members)?.last_pivot
    }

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

/// The values at which the pieces of a member begin and end, each with its range.
pub(super) fn slices_of<R: Copy>(
    pivot: &Member,
    pieces: impl Iterator<Item = (Span, R)>,
) -> Vec<(Key, Key, R)> {
    let mut homes: Vec<(Key, R)> =
        pieces.map(|(piece, range)| (pivot.lowest_value(&piece), range)).collect();
    if pivot.key.is_some_and(|key| key.is_descending) {
        homes.reverse();
    }

    let ends = homes.iter().skip(1).map(|(next, _)| next.clone()).chain([Key::max()]);
    homes.iter().zip(ends).map(|((from, home), to)| (from.clone(), to, *home)).collect()
}

/// The bytes that the disks allow one range. Where every node stores everything, a cut frees no space.
fn room(layout: &Layout, goal: &Goal) -> u64 {
    if layout.shards() <= goal.factor {
        return u64::MAX;
    }

    // Non-voters give way, so their space counts as free.
    let shards = layout.nodes.iter().filter(|node| node.holds_ranges && node.is_up());
    let mut free: BTreeMap<NodeId, u64> = shards.map(|node| (node.id, node.free_bytes)).collect();
    for range in &layout.ranges {
        for node in &range.non_voters {
            free.entry(*node).and_modify(|free| *free = free.saturating_add(range.bytes));
        }
    }

    // The median, so that one full node does not take all sets apart.
    let mut free: Vec<u64> = free.into_values().collect();
    free.sort_unstable();
    free.get(free.len() / 2).map_or(u64::MAX, |free| free / FREE_SHARE)
}

/// One comparison.
pub(super) struct Targets<'a> {
    colocator: &'a Colocator,
    layout: &'a Layout,
    goal: &'a Goal,
    now: MonoTime,
    window: Duration,
    owners: &'a Owners,
    /// The indexes in which an operator has split.
    split_by_hand: BTreeSet<IndexKey>,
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
        let bytes_max = goal.colocated_bytes_max.min(room(layout, goal)).max(goal.range_bytes_max);
        let fixed = layout.ranges.iter().filter(|range| !range.may_merge);
        let fixed = fixed.filter_map(|range| split_key(range.spans.start()));

        Targets {
            colocator,
            layout,
            goal,
            now,
            window,
            owners: &colocator.owners,
            split_by_hand: fixed.map(|(storage, index, _)| (storage, index)).collect(),
            bytes_max,
            rates: OnceCell::new(),
            used: OnceCell::new(),
        }
    }

    pub(super) fn find(&self, mut before: Memory) -> (Colocation, Memory) {
        let grouping = &self.colocator.grouping;
        let mut found = Colocation {
            sets: grouping.sets.clone(),
            known: grouping.known.clone(),
            zones: grouping.zones.clone(),
            bytes_max: self.bytes_max,
            is_incomplete: !self.owners.is_complete(),
            ..Colocation::default()
        };
        if found.is_incomplete {
            return (found, before);
        }

        let mut memory = Memory { probes: std::mem::take(&mut before.probes), ..Memory::default() };
        for set in grouping.sets.iter() {
            if set.is_kept_whole {
                let (id, ranges) = (identity(set.members()), self.owners.of_keys(&set.spans()));
                let mut state = before.sets.remove(&id).unwrap_or_default();
                let strays = self.gather(set, &ranges, &mut state);
                memory.sets.insert(id, state);
                found.set_ranges.push(ranges);

                if !strays.is_empty() {
                    self.hand_over(strays, &set.members().collect::<Vec<_>>(), false, &mut found);
                    continue;
                }
            }

            for group in set.groups.iter().filter(|group| group.members.len() > 1) {
                let id = identity(group.members.iter());
                let mut state = before.groups.remove(&id).unwrap_or_default();
                let strays = self.align(group, &mut state, &mut memory.probes);
                self.hand_over(strays, &group.members.iter().collect::<Vec<_>>(), true, &mut found);
                memory.groups.insert(id, state);
            }
        }
        memory.probes.end_round();
        (found, memory)
    }

    /// Brings a set into one range, or else its written parts into few.
    fn gather(&self, set: &AffinitySet, ranges: &BTreeSet<usize>, state: &mut SetState) -> Strays {
        let (spans, mut strays) = (set.spans(), Strays::new());
        let after_split = self.now + self.window * WINDOWS_AFTER_SPLIT;
        let is_split_by_hand =
            ranges.iter().any(|range| !self.layout.ranges[*range].fixed_keys().is_disjoint(&spans));
        if ranges.len() == 1 || is_split_by_hand {
            *state = SetState { apart_until: Some(after_split), ranges: 1, ..SetState::default() };
            return strays;
        }

        let before = std::mem::replace(&mut state.ranges, ranges.len());
        if state.target.is_none() && (1..ranges.len()).contains(&before) {
            state.split_until = after_split;
        }
        state.target.take_if(|(_, keys)| {
            let holders = self.owners.of_keys(keys);
            holders.len() == 1 || self.bytes(&holders) > self.bytes_max
        });

        if state.target.is_none()
            && let Some(parts) = self.parts_to_gather(set, ranges, state)
        {
            let parts = parts.iter().map(|range| &self.layout.ranges[*range]);
            let keys: SpanSet = parts.clone().flat_map(|range| &range.spans).cloned().collect();
            let largest = parts.max_by_key(|range| range.bytes);
            state.target = largest.map(|range| {
                (range.spans.intersect(&spans).start().clone(), keys.intersect(&spans))
            });
        }
        if let Some((key, keys)) = &state.target
            && let Some(home) = self.owners.of_key(key)
        {
            keys.iter().for_each(|span| self.add_strays(span, home, &mut strays));
        }
        strays
    }

    fn parts_to_gather(
        &self,
        set: &AffinitySet,
        ranges: &BTreeSet<usize>,
        state: &mut SetState,
    ) -> Option<BTreeSet<usize>> {
        let fits = |ranges: &BTreeSet<usize>| {
            self.bytes(ranges) <= self.bytes_max / 2
                && self.rates().estimate(ranges, self.layout, self.goal, true).is_bearable
        };

        // An idle set stays as its load has left it, unless it is new.
        let written = self.rates().crossed(ranges);
        let is_useful = !written.is_empty() || (state.apart_until.is_none() && self.was_used(set));
        if is_useful && fits(ranges) {
            return (state.apart_until <= Some(self.now)).then(|| ranges.clone());
        }
        state.apart_until =
            state.apart_until.max(Some(self.now + self.window * WINDOWS_AFTER_LOAD));

        let is_unmeasured = |range: &usize| self.layout.ranges[*range].demand.is_unmeasured;
        if written.is_empty() || self.now < state.split_until || written.iter().any(is_unmeasured) {
            return None;
        }
        if fits(&written) { Some(written) } else { self.parts_of_one_leader(&written) }
    }

    /// Ranges with the same leader spread no work. They merge while they stay clearly below what would be split again.
    fn parts_of_one_leader(&self, written: &BTreeSet<usize>) -> Option<BTreeSet<usize>> {
        let load_max = (self.layout.write_share() * 6 / 5).max(self.goal.range_load_max / 2);
        let mut sorted: Vec<usize> = written.iter().copied().collect();
        sorted.sort_by_key(|at| self.layout.ranges[*at].bytes);

        let mut leaders: BTreeMap<NodeId, (BTreeSet<usize>, u64, u64)> = BTreeMap::new();
        for at in sorted {
            let range = &self.layout.ranges[at];
            let (parts, bytes, load) = leaders.entry(range.leader).or_default();
            let sums = (*bytes + range.bytes, *load + range.demand.write_load);
            if sums.0 <= self.bytes_max / 2 && sums.1 <= load_max {
                parts.insert(at);
                (*bytes, *load) = sums;
            }
        }
        leaders
            .into_values()
            .map(|(parts, ..)| parts)
            .filter(|parts| parts.len() > 1)
            .max_by_key(BTreeSet::len)
    }

    fn was_used(&self, set: &AffinitySet) -> bool {
        let used = self.used.get_or_init(|| self.colocator.history.indexes());
        set.members().any(|member| {
            used.contains(&self.colocator.grouping.indexes[&(member.storage, member.index)].name)
        })
    }

    /// Each value belongs in the range that holds it in the pivot.
    fn align(&self, group: &Group, state: &mut GroupState, probes: &mut Probes) -> Strays {
        // Any member shows that a group is aligned, and choosing one looks at all its spans.
        let mut pivot = state.last_pivot.unwrap_or_else(|| self.choose_pivot(group));
        let mut strays = self.strays(group, pivot, state, probes);
        if !strays.is_empty() && state.pivot != state.last_pivot {
            pivot = self.choose_pivot(group);
            strays = self.strays(group, pivot, state, probes);
        }

        (state.pivot, state.last_pivot) = ((!strays.is_empty()).then_some(pivot), Some(pivot));
        state.busy.retain(|(_, until)| *until > self.now);
        self.spare_divided_values(group, state, &mut strays);
        strays
    }

    /// The member in most ranges is the largest, and dearest to move.
    fn choose_pivot(&self, group: &Group) -> usize {
        // Only the widest integer shows all cuts.
        let rank = |at: &usize| {
            let member = &group.members[*at];
            (
                self.owners.pieces(&member.span()).count(),
                member.key.map(|key| (key.form, !key.is_descending)),
                Reverse(*at),
            )
        };
        (0..group.members.len()).max_by_key(rank).unwrap_or_default()
    }

    /// The slices of a group, each with its range.
    fn slices(&self, pivot: &Member) -> Vec<(Slice, usize)> {
        let generation = |home: usize| self.owners.generation(self.layout.ranges[home].range);
        let slices = slices_of(pivot, self.owners.pieces(&pivot.span())).into_iter();
        slices.map(|(from, to, home)| ((generation(home), from, to), home)).collect()
    }

    /// Only the slices that have changed are compared with all members.
    fn strays(
        &self,
        group: &Group,
        pivot: usize,
        state: &mut GroupState,
        probes: &mut Probes,
    ) -> Strays {
        let slices = self.slices(&group.members[pivot]);
        let (mut known, mut moving) = (std::mem::take(&mut state.misplaced), BTreeSet::new());
        for (slice, home) in &slices {
            let is_misplaced = |at: &usize| {
                let keys = group.members[*at].between(&slice.1, &slice.2);
                !keys.is_empty() && !self.layout.ranges[*home].spans.covers(&keys)
            };
            let members = known
                .remove(slice)
                .unwrap_or_else(|| (0..group.members.len()).filter(is_misplaced).collect());
            moving.extend(members.iter().copied());
            state.misplaced.insert(slice.clone(), members);
        }

        // The transaction that builds an index places it.
        moving.retain(|at| !self.colocator.new_indexes.contains(&group.members[*at]));
        if slices.len() * group.members.len() > EAGER_SPANS_MAX && !moving.is_empty() {
            self.defer_empty(group, &mut moving, probes);
        }

        let mut strays = Strays::new();
        for (slice, home) in slices.iter().filter(|_| !moving.is_empty()) {
            for at in state.misplaced[slice].iter().filter(|at| moving.contains(*at)) {
                self.add_strays(
                    &group.members[*at].between(&slice.1, &slice.2),
                    *home,
                    &mut strays,
                );
            }
        }
        strays
    }

    /// Takes out the members without rows. An operator who splits a group wants it spread before they come.
    fn defer_empty(&self, group: &Group, moving: &mut BTreeSet<usize>, probes: &mut Probes) {
        if group.members.iter().any(|own| self.split_by_hand.contains(&(own.storage, own.index))) {
            return;
        }
        moving.retain(|at| {
            let (member, span) = (&group.members[*at], group.members[*at].span());
            let is_spread = self.owners.pieces(&span).nth(1).is_some();
            is_spread || probes.has_rows((member.storage, member.index)) == Some(true)
        });
    }

    /// Ranges that hold nothing but a part of one value stay while that value is too large or too busy for one range.
    fn spare_divided_values(&self, group: &Group, state: &mut GroupState, strays: &mut Strays) {
        let mut values: BTreeMap<(Key, usize), BTreeSet<usize>> = BTreeMap::new();
        for (&(from, home), spans) in strays.iter() {
            let index = split_key(&spans[0].start).map(|(storage, index, _)| (storage, index));
            let found =
                group.members.binary_search_by_key(&index, |own| Some((own.storage, own.index)));
            let Ok(member) = found.map(|at| &group.members[at]) else { continue };

            let value = member.lowest_value(&spans[0]);
            let is_one_value = member.between(&value, &group.next_value(&value)).covers(&spans[0]);
            let known = || self.layout.ranges[from].spans.intersect(&self.colocator.grouping.known);
            if !value.is_empty() && is_one_value && group.with_value(&value).is_superset(&known()) {
                values.entry((value, home)).or_default().insert(from);
            }
        }

        for ((value, home), parts) in values {
            let all: BTreeSet<usize> = parts.iter().copied().chain([home]).collect();
            let (keys, load) = (
                group.with_value(&value),
                parts.iter().map(|range| self.layout.ranges[*range].load).sum::<u64>(),
            );
            let estimate = (load > self.goal.range_load_max / PART_SHARE)
                .then(|| self.rates().estimate(&all, self.layout, self.goal, false));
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
        let by_end: BTreeMap<Key, &Member> =
            members.iter().map(|member| (member.span().end, *member)).collect();
        let padded = |keys: SpanSet| {
            let ending =
                keys.iter().flat_map(|span| by_end.range::<Key, _>(&span.start..=&span.end));
            with_gaps(&keys, ending.map(|(_, member)| *member), |_| true)
        };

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

    fn rates(&self) -> &CommitRates {
        self.rates.get_or_init(|| CommitRates::of(&self.colocator.recent, self.owners, self.now))
    }
}
