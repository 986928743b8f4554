//! Brings keys to the ranges in which they belong. Empty spans are transferred. Others are split off, moved to the nodes of that range, and merged into it.
//!
//! Keys for many ranges are halved, and pieces for one range merge in pairs, so the rounds grow with the logarithm of their number.

use super::bounds::only_in;
use super::{Layout, RangeView, Reason, Round};
use base::colocation::{AffinitySet, system_span};
use base::layout::{INDEX_PREFIX_LEN, index_span, split_key};
use base::placement::{Action, Reassignment};
use base::{Key, RangeDescriptor, RangeId, Span, SpanSet};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// A range sheds spans between indexes when it has so many.
const GAPS_MAX: usize = 8;
const BORDERS_MAX: usize = 1024;

/// What belongs together, and what is not together yet.
#[derive(Clone, Debug, Default)]
pub struct Colocation {
    /// What splits must respect.
    pub sets: Arc<[AffinitySet]>,
    pub handovers: Vec<Handover>,
    /// The ranges of each affinity set, by their places in the layout.
    pub set_ranges: Vec<BTreeSet<usize>>,
    /// The keys of all indexes and of the system tables. The others go with whatever lies beside them.
    pub known: SpanSet,
    /// The spans without such keys.
    pub unused: Vec<Leftover>,
    /// Each small quiet range, with each range that begins at the end of one of its spans.
    pub neighbours: Vec<(usize, usize)>,
    /// The keys of the databases that prefer a zone.
    pub zones: BTreeMap<String, SpanSet>,
    /// Most bytes of what is kept together.
    pub bytes_max: u64,
    /// The tables or the ranges are not all known yet, so no bounds change.
    pub is_incomplete: bool,
}

/// The spans of a range that belong to no index. Ranges are named by their places in the layout.
#[derive(Clone, Debug)]
pub struct Leftover {
    pub range: usize,
    pub keys: SpanSet,
    /// For each span, the range in which the index before it ends.
    pub homes: Vec<usize>,
}

/// Keys that belong in another range. Both are named by their places in the layout.
#[derive(Clone, Debug)]
pub struct Handover {
    pub from: usize,
    pub to: usize,
    pub keys: SpanSet,
    /// All keys of their group or set.
    pub related: SpanSet,
    /// True for a group.
    pub has_key: bool,
}

impl RangeView {
    /// The keys that regrouping leaves in it: the system tables, or the part of an index in front of which an operator has split.
    pub(crate) fn fixed_keys(&self) -> SpanSet {
        let Some(first) = self.spans.first() else { return SpanSet::default() };
        let kept = match split_key(&first.start) {
            _ if system_span().contains(&first.start) => system_span(),
            _ if self.may_merge => return SpanSet::default(),
            Some((storage, index, _)) => index_span(storage, index),
            None => Span::prefix(first.start.clone()),
        };
        first.intersect(&kept).into()
    }
}

impl Round<'_> {
    pub(super) fn regroup(&mut self, layout: &Layout, colocation: &Colocation) {
        self.separate_zones(layout, colocation);

        // For each range what it gives to each other one.
        let mut leaving: BTreeMap<usize, BTreeMap<usize, (SpanSet, Reason)>> = BTreeMap::new();
        let mut involved = Vec::new();
        for handover in &colocation.handovers {
            let (from, to) = (&layout.ranges[handover.from], &layout.ranges[handover.to]);
            let (mut keys, fixed) = (handover.keys.subtract(&from.fixed_keys()), to.fixed_keys());
            let is_foreign = !fixed.is_empty()
                && fixed.intersect(&colocation.known).is_disjoint(&handover.related);
            if !to.may_merge && !is_foreign {
                keys = keys.intersect(&Span::new(to.spans.start().clone(), Key::max()).into());
            }
            if keys.is_disjoint(&colocation.known) || !self.can_take(to, from, &keys, colocation) {
                continue;
            }

            involved.extend([from.range, to.range]);
            let reason = |other: RangeId| {
                if handover.has_key { Reason::SameKey(other) } else { Reason::Affinity(other) }
            };
            if is_foreign {
                self.split_off(to, &handover.related.subtract(&fixed), reason(from.range));
            } else {
                let own = leaving.entry(handover.from).or_default();
                let (all, _) = own
                    .entry(handover.to)
                    .or_insert_with(|| (SpanSet::default(), reason(to.range)));
                *all = all.union(&keys);
            }
        }

        for (to, pieces) in self.isolate(layout, colocation, leaving) {
            self.gather(&layout.ranges[to], &pieces);
        }
        // Between their steps, nothing else may split them or move them apart.
        self.busy.extend(involved);
        self.shed_leftovers(layout, colocation);
    }

    /// False if the handover could not end now. Its ranges then get other steps.
    fn can_take(
        &self,
        to: &RangeView,
        from: &RangeView,
        keys: &SpanSet,
        colocation: &Colocation,
    ) -> bool {
        let stays = |node: &base::NodeId| {
            self.tally.is_up(*node) && self.tally.node(*node).view.departure().is_none()
        };
        to.voters.len() == from.voters.len()
            && to.home.is_shared_with(&from.home)
            && to.voters.iter().chain(&from.voters).all(stays)
            && to.holders().chain(from.holders()).all(|node| self.tally.is_up(node))
            && only_in(to, from).iter().all(|node| self.tally.node(*node).suits(from))
            && to.bytes <= colocation.bytes_max
            && RangeDescriptor::can_hold_both(&to.spans, keys)
    }

    /// Splits the ranges that hold keys for several. Returns the others by the range that takes them.
    fn isolate<'l>(
        &mut self,
        layout: &'l Layout,
        colocation: &Colocation,
        leaving: BTreeMap<usize, BTreeMap<usize, (SpanSet, Reason)>>,
    ) -> BTreeMap<usize, Vec<(&'l RangeView, Reason)>> {
        let mut pieces: BTreeMap<usize, Vec<_>> = BTreeMap::new();
        for (from, parts) in leaving {
            let range = &layout.ranges[from];
            let Some((to, (keys, reason))) = parts.last_key_value() else { continue };
            let taker = &layout.ranges[*to];

            if range.may_merge
                && range.may_join(taker)
                && keys.is_superset(&range.spans.intersect(&colocation.known))
            {
                pieces.entry(*to).or_default().push((range, *reason));
            } else if !self.occupied.contains(&range.range) {
                let parts = parts.iter().map(|(to, (keys, _))| Reassignment {
                    from: range.range,
                    to: layout.ranges[*to].range,
                    keys: keys.clone(),
                });
                self.reassign(range, parts.collect(), *reason);
            } else {
                let half = parts
                    .values()
                    .skip(parts.len() / 2)
                    .flat_map(|(keys, _)| keys)
                    .cloned()
                    .collect();
                self.split_off(range, &half, *reason);
            }
        }
        pieces
    }

    fn gather(&mut self, home: &RangeView, pieces: &[(&RangeView, Reason)]) {
        let mut waiting = Some(home).filter(|home| self.is_ready(home));
        for &(piece, reason) in pieces {
            if !self.is_ready(piece) {
                continue;
            }

            if !only_in(home, piece).is_empty() {
                // While the home changes its voters, it is not known where to go.
                if !home.is_changing {
                    self.bring(piece, home, reason);
                }
            } else if let Some(other) = waiting.take().filter(|other| other.may_join(piece)) {
                self.absorb(other, piece, reason);
            } else {
                waiting = Some(piece);
            }
        }
    }

    /// A range has one leader, so a database that prefers a zone shares it with no other.
    fn separate_zones(&mut self, layout: &Layout, colocation: &Colocation) {
        for keys in colocation.zones.values() {
            let known = keys.intersect(&colocation.known);
            for range in layout
                .ranges
                .iter()
                .filter(|range| range.range != RangeId::META && range.leader_zone.is_none())
            {
                if !range.spans.is_disjoint(keys) && !range.spans.is_disjoint(&known) {
                    self.split_off(range, keys, Reason::OwnZone);
                }
            }
        }
    }

    /// A dropped member leaves a span in each range of its group. Those that are not empty are split off, and merge as small quiet ranges do.
    fn shed_leftovers(&mut self, layout: &Layout, colocation: &Colocation) {
        let mut returning: BTreeMap<usize, Vec<Reassignment>> = BTreeMap::new();
        let mut splits = Vec::new();
        for Leftover { range: at, keys: unused, homes } in &colocation.unused {
            let range = &layout.ranges[*at];
            let is_fixed = !range.may_merge && unused.start() == range.spans.start();
            let unused: SpanSet = unused.iter().skip(usize::from(is_fixed)).cloned().collect();
            let was_cut =
                unused.iter().any(|span| span.start.len().max(span.end.len()) > INDEX_PREFIX_LEN);

            // Gaps between the storages of other tablespaces have no neighbour to merge with.
            let gaps_max = GAPS_MAX + range.home.borders.min(BORDERS_MAX);
            if (!was_cut && unused.len() < gaps_max) || range.spans.is_disjoint(&colocation.known) {
                continue;
            }

            let homes = &homes[usize::from(is_fixed)..];
            match homes
                .iter()
                .find(|home| *home != at && range.home.is_shared_with(&layout.ranges[**home].home))
            {
                Some(home) if was_cut && !self.occupied.contains(&range.range) => {
                    let spans = unused.iter().zip(homes).filter(|(_, own)| *own == home);
                    let keys = spans.map(|(span, _)| span.clone()).collect();
                    let part =
                        Reassignment { from: range.range, to: layout.ranges[*home].range, keys };
                    returning
                        .entry(*home)
                        .or_default()
                        .extend(self.is_ready(range).then_some(part));
                }
                _ => splits.push((*at, unused)),
            }
        }

        // The spans that come back to a range may join its own.
        for (at, unused) in splits.iter().filter(|(at, _)| !returning.contains_key(at)) {
            self.split_off(&layout.ranges[*at], unused, Reason::Dropped);
        }
        for (home, parts) in returning.into_iter().filter(|(_, parts)| !parts.is_empty()) {
            self.reassign(&layout.ranges[home], parts, Reason::Dropped);
        }
    }

    /// `range` takes part in all of the transfers. The others may be resting: most such steps only find rows.
    fn reassign(&mut self, range: &RangeView, mut parts: Vec<Reassignment>, reason: Reason) {
        let mut ranges = parts.iter().flat_map(|part| [part.from, part.to]);
        if self.is_ready(range)
            && self.tally.splits < self.reshapes_max
            && !ranges.any(|range| self.transferring.contains(&range))
        {
            // In key order, what is left stays in few spans.
            parts.sort_by(|one, other| one.keys.start().cmp(other.keys.start()));
            self.note_transfers(&parts);
            self.busy.extend(&self.transferring);
            self.take(range, Action::Reassign(parts), reason);
        }
    }

    pub(super) fn note_transfers(&mut self, parts: &[Reassignment]) {
        self.transferring.extend(parts.iter().flat_map(|part| [part.from, part.to]));
    }

    pub(super) fn split_off(&mut self, range: &RangeView, keys: &SpanSet, reason: Reason) {
        let keys = keys.intersect(&range.spans);
        if self.is_ready(range)
            && self.tally.splits < self.reshapes_max
            && !keys.is_empty()
            && keys != range.spans
        {
            self.take(range, Action::SplitOff(keys), reason);
        }
    }
}
