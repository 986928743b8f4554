//! The cache of ranges: which range holds a key, and which node leads it.

use crate::router::Route;
use base::{NodeId, RangeDescriptor, RangeId, Span};
use bytes::Bytes;
use std::collections::BTreeMap;
use std::ops::Bound;
use std::sync::Arc;

/// The known ranges. They never overlap, and there may be gaps between them.
#[derive(Debug, Default)]
pub(crate) struct RangeMap {
    /// The end and the range of each span. A range is here with all of its spans or with none.
    by_start: BTreeMap<Bytes, (Bytes, Arc<Route>)>,
    /// The highest epoch seen of every range, and the start of its last entry. Meta may still
    /// return an old descriptor for keys that the range no longer holds; the epoch shows that.
    newest: BTreeMap<RangeId, (u64, Bytes)>,
}

impl RangeMap {
    /// The range that holds a key.
    pub(crate) fn get(&self, key: &[u8]) -> Option<&Arc<Route>> {
        let upto = (Bound::Unbounded, Bound::Included(key));
        let (_, (end, route)) = self.by_start.range::<[u8], _>(upto).next_back()?;
        (key < &end[..]).then_some(route)
    }

    /// The range that holds the keys just below a bound.
    pub(crate) fn get_before(&self, bound: &[u8]) -> Option<&Arc<Route>> {
        let below = (Bound::Unbounded, Bound::Excluded(bound));
        let (_, (end, route)) = self.by_start.range::<[u8], _>(below).next_back()?;
        (bound <= &end[..]).then_some(route)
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

        if let Some(same) = known.as_ref().filter(|known| known.descriptor == descriptor) {
            return self.set_leader(same, leader);
        }

        // Remove the range's own old entry too: its bounds may have changed.
        known.iter().for_each(|route| self.remove(route));
        for span in descriptor.spans.iter() {
            while let Some(route) = self.last_in(span).cloned() {
                self.remove(&route);
            }
        }

        self.newest.insert(range, (descriptor.epoch, descriptor.start().0.clone()));
        self.put(Route { descriptor, leader });
    }

    /// The same if it displaces nothing: what the ranges themselves have told may be newer. False if it would.
    pub(crate) fn insert_if_unknown(
        &mut self,
        descriptor: RangeDescriptor,
        leader: Option<NodeId>,
    ) -> bool {
        let is_unknown = self.find(descriptor.range).is_none()
            && descriptor.spans.iter().all(|span| self.last_in(span).is_none());
        if is_unknown {
            self.insert(descriptor, leader);
        }
        is_unknown
    }

    /// Records the leader of a range, if its descriptor has not changed.
    pub(crate) fn set_leader(&mut self, of: &Route, leader: Option<NodeId>) {
        let known = self.find(of.descriptor.range);
        if known.is_some_and(|route| route.leader != leader && route.descriptor == of.descriptor) {
            self.put(Route { descriptor: of.descriptor.clone(), leader });
        }
    }

    /// The range with this id, if it is known.
    pub(crate) fn find(&self, range: RangeId) -> Option<&Arc<Route>> {
        let (_, start) = self.newest.get(&range)?;
        let (_, route) = self.by_start.get(start)?;
        (route.descriptor.range == range).then_some(route)
    }

    /// Removes all ranges.
    pub(crate) fn clear(&mut self) {
        self.by_start.clear();
    }

    /// The range of the last known key in a span.
    fn last_in(&self, span: &Span) -> Option<&Arc<Route>> {
        let below = (Bound::Unbounded, Bound::Excluded(&span.end[..]));
        let (_, (end, route)) = self.by_start.range::<[u8], _>(below).next_back()?;
        (*end > span.start.0).then_some(route)
    }

    fn put(&mut self, route: Route) {
        let route = Arc::new(route);
        for span in route.descriptor.spans.iter() {
            self.by_start.insert(span.start.0.clone(), (span.end.0.clone(), route.clone()));
        }
    }

    fn remove(&mut self, route: &Route) {
        for span in route.descriptor.spans.iter() {
            self.by_start.remove(&span.start.0);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::Key;

    fn descriptor(range: u64, start: &str, end: &str, epoch: u64) -> RangeDescriptor {
        let mut descriptor = RangeDescriptor::bootstrap(RangeId(range), &[NodeId(1), NodeId(2)]);
        let end = if end.is_empty() { Key::max() } else { Key::copy_from(end.as_bytes()) };
        descriptor.spans = Span::new(Key::copy_from(start.as_bytes()), end).into();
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
    fn a_range_comes_and_goes_with_all_of_its_spans() {
        let (mut map, mut outer) = (RangeMap::default(), descriptor(1, "a", "c", 2));
        outer.spans = outer.spans.union(&descriptor(1, "m", "p", 2).spans);
        map.insert(descriptor(2, "c", "m", 2), None);
        map.insert(outer, None);
        let owners = |map: &RangeMap| ["b", "d", "n", "p"].map(|key| range_of(map, key));
        assert_eq!(owners(&map), [Some(1), Some(2), Some(1), None]);

        let route = map.get(b"b").cloned().expect("cached");
        map.set_leader(&route, Some(NodeId(2)));
        assert_eq!(map.get(b"n").and_then(|route| route.leader), Some(NodeId(2)));

        map.insert(descriptor(3, "n", "p", 3), None);
        assert_eq!(owners(&map), [None, Some(2), Some(3), None]);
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
