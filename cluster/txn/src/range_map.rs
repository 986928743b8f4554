//! The cache of ranges: which range holds a key, and which node leads it.

use crate::router::Route;
use base::{NodeId, RangeDescriptor, RangeId};
use bytes::Bytes;
use std::collections::BTreeMap;
use std::ops::Bound;
use std::sync::Arc;

/// The known ranges. They never overlap, and there may be gaps between them.
#[derive(Debug, Default)]
pub(crate) struct RangeMap {
    by_start: BTreeMap<Bytes, Arc<Route>>,
    /// The highest epoch seen of every range, and the start of its last entry. Meta may still
    /// return an old descriptor for keys that the range no longer holds; the epoch shows that.
    newest: BTreeMap<RangeId, (u64, Bytes)>,
}

impl RangeMap {
    /// The range that holds a key.
    pub(crate) fn get(&self, key: &[u8]) -> Option<&Arc<Route>> {
        let upto = (Bound::Unbounded, Bound::Included(key));
        let (_, route) = self.by_start.range::<[u8], _>(upto).next_back()?;
        route.descriptor.contains(key).then_some(route)
    }

    /// The range that holds the keys just below a bound.
    pub(crate) fn get_before(&self, end: &[u8]) -> Option<&Arc<Route>> {
        let below = (Bound::Unbounded, Bound::Excluded(end));
        let (_, route) = self.by_start.range::<[u8], _>(below).next_back()?;
        (end <= &route.descriptor.span.end[..]).then_some(route)
    }

    /// Adds a descriptor, unless a newer one of the same range is known. Removes the ranges that it
    /// overlaps. If two ranges claim a key, the descriptor that came last wins. If it was wrong,
    /// the range itself will refuse the request.
    pub(crate) fn insert(&mut self, descriptor: RangeDescriptor, leader: Option<NodeId>) {
        let range = descriptor.range;

        // A late answer must not bring back old bounds.
        if self.newest.get(&range).is_some_and(|(epoch, _)| *epoch > descriptor.epoch) {
            return;
        }

        let known = self.find(range).cloned();

        // A new descriptor does not change the leader, as long as its node still has a replica.
        let leader = leader.or_else(|| {
            let kept = known.as_ref().and_then(|known| known.leader)?;
            descriptor.replica_on(kept).map(|replica| replica.node)
        });

        // Remove the range's own old entry too: its bounds may have changed.
        for route in self.overlapping(&descriptor).iter().chain(&known) {
            self.by_start.remove(&route.descriptor.span.start.0);
        }

        let start = descriptor.span.start.0.clone();
        self.newest.insert(range, (descriptor.epoch, start.clone()));
        self.by_start.insert(start, Arc::new(Route { descriptor, leader }));
    }

    /// Records the leader of a range, if its descriptor has not changed.
    pub(crate) fn set_leader(&mut self, of: &Route, leader: Option<NodeId>) {
        if let Some(route) = self.by_start.get_mut(&of.descriptor.span.start.0)
            && route.descriptor == of.descriptor
            && route.leader != leader
        {
            *route = Arc::new(Route { descriptor: of.descriptor.clone(), leader });
        }
    }

    /// The range with this id, if it is known.
    pub(crate) fn find(&self, range: RangeId) -> Option<&Arc<Route>> {
        let (_, start) = self.newest.get(&range)?;
        self.by_start.get(start).filter(|route| route.descriptor.range == range)
    }

    /// Removes all ranges.
    pub(crate) fn clear(&mut self) {
        self.by_start.clear();
    }

    /// The known ranges that overlap a descriptor.
    fn overlapping(&self, descriptor: &RangeDescriptor) -> Vec<Arc<Route>> {
        let below = (Bound::Unbounded, Bound::Excluded(&descriptor.span.end[..]));
        self.by_start
            .range::<[u8], _>(below)
            .rev()
            .map(|(_, route)| route)
            .take_while(|route| route.descriptor.span.end > descriptor.span.start)
            .cloned()
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::{Key, Span};

    fn descriptor(range: u64, start: &str, end: &str, epoch: u64) -> RangeDescriptor {
        let mut descriptor = RangeDescriptor::bootstrap(RangeId(range), &[NodeId(1), NodeId(2)]);
        let end = if end.is_empty() { Key::max() } else { Key::copy_from(end.as_bytes()) };
        descriptor.span = Span::new(Key::copy_from(start.as_bytes()), end);
        descriptor.epoch = epoch;
        descriptor
    }

    fn range_of(map: &RangeMap, key: &str) -> Option<u64> {
        map.get(key.as_bytes()).map(|route| route.descriptor.range.0)
    }

    #[test]
    fn a_split_replaces_the_old_bounds_and_old_news_is_ignored() {
        let mut map = RangeMap::default();
        map.insert(descriptor(1, "", "", 1), Some(NodeId(2)));
        map.insert(descriptor(1, "", "m", 2), None);
        assert_eq!(range_of(&map, "z"), None);
        assert_eq!(map.get(b"a").and_then(|route| route.leader), Some(NodeId(2)));
        map.insert(descriptor(2, "m", "", 1), None);
        map.insert(descriptor(1, "", "", 1), None);
        assert_eq!((range_of(&map, "a"), range_of(&map, "z")), (Some(1), Some(2)));
    }

    #[test]
    fn remains_of_an_old_descriptor_do_not_stay() {
        let mut map = RangeMap::default();
        map.insert(descriptor(1, "m", "", 7), None);
        map.insert(descriptor(1, "", "m", 8), None);
        assert_eq!((range_of(&map, "a"), range_of(&map, "z")), (Some(1), None));
        map.insert(descriptor(1, "m", "", 7), None);
        assert_eq!(range_of(&map, "z"), None);
    }

    #[test]
    fn backward_lookup_takes_the_range_below_the_bound() {
        let mut map = RangeMap::default();
        map.insert(descriptor(1, "", "m", 2), None);
        map.insert(descriptor(2, "m", "", 1), None);
        let before = |end: &[u8]| map.get_before(end).map(|route| route.descriptor.range.0);
        assert_eq!(before(b"m"), Some(1));
        assert_eq!(before(b"n"), Some(2));
        assert_eq!(before(&[0xff]), Some(2));
        assert_eq!(before(b""), None);
    }

    #[test]
    fn a_leader_is_noted_only_for_the_same_descriptor() {
        let mut map = RangeMap::default();
        map.insert(descriptor(1, "", "", 1), None);
        let old = map.get(b"a").cloned().unwrap_or_else(|| unreachable!());
        map.insert(descriptor(1, "", "", 2), None);
        map.set_leader(&old, Some(NodeId(2)));
        assert_eq!(map.get(b"a").and_then(|route| route.leader), None);
    }
}
