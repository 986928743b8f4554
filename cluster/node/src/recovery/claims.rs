//! Decides which surviving replicas count: whose logs are replayed, and who gets which keys.

use super::{Fate, Inventory};
use base::zoo::Bug;
use base::{Key, MergePhase, NodeId, RangeId, ReplicaKind, Span, SpanSet};
use shard::raft::recover::{Replay, Survivor};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

/// A replica and its node.
pub(super) type Located<'a> = (NodeId, &'a Survivor);

/// The surviving replicas, by group.
pub(super) struct Replicas<'a>(BTreeMap<RangeId, Vec<Located<'a>>>);

/// Keys, and the replica that has their newest rows.
pub(super) struct Claim<'a> {
    pub(super) spans: SpanSet,
    pub(super) source: Located<'a>,
    /// The replicas that go on as the source's range. Empty if better ones have that id.
    pub(super) members: Vec<(Located<'a>, ReplicaKind)>,
    pub(super) fate: Fate,
}

impl<'a> Replicas<'a> {
    pub(super) fn of(inventories: &'a [Inventory]) -> Replicas<'a> {
        let mut groups: BTreeMap<RangeId, Vec<Located<'a>>> = BTreeMap::new();
        for inventory in inventories {
            for replica in &inventory.holdings.replicas {
                groups
                    .entry(replica.descriptor.range)
                    .or_default()
                    .push((inventory.node.node, replica));
            }
        }
        groups
            .values_mut()
            .for_each(|group| group.sort_by_key(|(_, own)| Reverse((own.last, own.applied))));
        Replicas(groups)
    }

    /// The replicas of a group, the best log first.
    pub(super) fn group(&self, range: RangeId) -> &[Located<'a>] {
        self.0.get(&range).map(Vec::as_slice).unwrap_or_default()
    }

    /// The logs to apply next. Merges come last: the log of the other range may show that they have failed.
    pub(super) fn replays(&self) -> Vec<(NodeId, Replay)> {
        let (mut plain, mut merging) = (Vec::new(), Vec::new());
        for (&range, group) in &self.0 {
            let best = group.iter().filter(|(_, own)| own.last == group[0].1.last);
            for (node, own) in best.filter(|(_, own)| own.applied < own.last.1) {
                match own.descriptor.merge_phase() {
                    MergePhase::Absorbing { right, epoch, .. } => {
                        let may_merge = self
                            .group(right)
                            .iter()
                            .all(|(_, own)| own.descriptor.epoch <= epoch + 1);
                        merging.push((*node, Replay { range, may_merge }));
                    }
                    _ => plain.push((*node, Replay { range, may_merge: true })),
                }
            }
        }
        if plain.is_empty() { merging } else { plain }
    }

    /// For each set of voters that a replica knows: how many have survived, and how many there are.
    fn quorums(&self, own: &Survivor) -> Vec<(usize, usize)> {
        let group = self.group(own.descriptor.range);
        let sets = [&own.membership.voters, &own.membership.outgoing]
            .into_iter()
            .filter(|set| !set.is_empty());
        sets.map(|set| {
            (group.iter().filter(|(_, other)| set.contains(&other.replica.0)).count(), set.len())
        })
        .collect()
    }

    pub(super) fn has_majority(&self, own: &Survivor) -> bool {
        self.quorums(own).iter().all(|(left, all)| 2 * left > *all)
    }

    /// A group is complete if nothing could commit without a survivor.
    pub(super) fn fate(&self, own: &Survivor) -> Fate {
        let keeps_half =
            |own: &Survivor| self.quorums(own).iter().all(|(left, all)| 2 * left >= *all);

        // Only the log of the other range tells whether that has taken the keys, and written to them.
        let owns_keys = match own.descriptor.merge_phase() {
            MergePhase::Frozen { left } => {
                self.group(left).first().is_some_and(|(_, best)| keeps_half(best))
            }
            _ => true,
        };
        if keeps_half(own) && owns_keys { Fate::Complete } else { Fate::Behind }
    }

    /// A donor gets its withdrawn keys back if the recipient's complete log has not committed the transfer.
    fn owned_spans(&self, own: &Survivor) -> SpanSet {
        let is_aborted = own.descriptor.transfer().is_some_and(|(_, transfer)| {
            self.group(transfer.recipient).first().is_some_and(|(_, best)| {
                best.descriptor.transfer().is_some_and(|(_, other)| other == transfer)
                    && best.descriptor.spans.is_disjoint(&transfer.keys)
                    && self.fate(best) == Fate::Complete
            })
        });
        if is_aborted {
            own.descriptor.spans_with_withdrawn()
        } else {
            own.descriptor.spans.clone()
        }
    }

    /// Gives each key to the newest replica that has it. Also returns the keys that none has.
    pub(super) fn claims(&self) -> (Vec<Claim<'a>>, Vec<Span>) {
        let mut all: Vec<Located<'a>> = self.0.values().flatten().copied().collect();
        all.retain(|(_, own)| own.descriptor.range != RangeId::META);
        all.sort_by_key(|(_, own)| Reverse((own.descriptor.epoch, own.written, own.last)));

        let (mut free, mut used, mut claims) = (FreeKeys::all(), BTreeSet::new(), Vec::new());
        for source @ (_, own) in all {
            let owned = self.owned_spans(own);
            let spans: SpanSet = owned.iter().flat_map(|span| free.take(span)).collect();
            let is_best = used.insert(own.descriptor.range);
            if spans.is_empty() {
                continue;
            }

            let is_whole = is_best && spans == owned;
            let members = if is_best { self.members(own, is_whole) } else { Vec::new() };
            claims.push(Claim {
                spans,
                source,
                members,
                fate: if is_whole { self.fate(own) } else { Fate::Behind },
            });
        }
        (claims, free.take(&Span::all()))
    }

    /// The voters with the best log, and at most as many that lag: more could elect one of their own. Non-voters stay what they
    /// are, unless no voter has that log.
    fn members(&self, best: &Survivor, is_whole: bool) -> Vec<(Located<'a>, ReplicaKind)> {
        // Under other bounds or in another phase, those that lag might accept an entry that the best have refused.
        let is_steady = is_whole
            && best.descriptor.merge_phase() == MergePhase::Idle
            && best.membership.outgoing.is_empty()
            && !best.descriptor.has_learner();
        let alike = self.group(best.descriptor.range).iter().copied().filter(|(_, own)| {
            own.descriptor == best.descriptor
                && (own.last == best.last || (is_steady && own.last < best.last))
        });
        let (mut non_voters, mut voters): (Vec<Located<'a>>, Vec<Located<'a>>) = alike
            .partition(|(node, _)| best.descriptor.kind_on(*node) == Some(ReplicaKind::NON_VOTER));

        // Both lists begin with their best logs.
        if voters.first().is_none_or(|(_, own)| own.last < best.last) {
            voters.insert(0, non_voters.remove(0));
        }
        if !Bug::RecoveryKeepsLaggards.is_planted() {
            voters.truncate(2 * voters.iter().filter(|(_, own)| own.last == best.last).count());
        }

        let mut members: Vec<_> = voters.into_iter().map(|own| (own, ReplicaKind::Voter)).collect();
        members.extend(non_voters.into_iter().map(|own| (own, ReplicaKind::NON_VOTER)));
        members.sort_by_key(|((_, own), _)| own.replica);
        members
    }
}

/// The keys that no replica has claimed yet: the ends of their spans, by start.
struct FreeKeys(BTreeMap<Key, Key>);

impl FreeKeys {
    fn all() -> FreeKeys {
        FreeKeys(BTreeMap::from([(Key::MIN, Key::max())]))
    }

    /// Takes what is free of a span.
    fn take(&mut self, wanted: &Span) -> Vec<Span> {
        let before =
            self.0.range(..wanted.end.clone()).rev().take_while(|(_, end)| **end > wanted.start);
        let met: Vec<Span> =
            before.map(|(start, end)| Span::new(start.clone(), end.clone())).collect();
        for span in &met {
            self.0.remove(&span.start);
            let sides = [
                (span.start.clone(), wanted.start.clone()),
                (wanted.end.clone(), span.end.clone()),
            ];
            self.0.extend(sides.into_iter().filter(|(start, end)| start < end));
        }
        met.iter().rev().map(|span| span.intersect(wanted)).collect()
    }
}
