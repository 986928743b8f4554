//! Which range of a layout holds which keys. Ranges are named by their places in the layout.
//!
//! It lasts from round to round, so **the spans of a range are read only when they or their tables have changed.**

use super::Grouping;
use crate::placement::Layout;
use base::{Key, RangeId, Span, SpanSet};
use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hasher};

/// Stands for the spans of one range. It is never used again.
pub(super) type Generation = u64;

#[derive(Debug, Default)]
pub(super) struct Owners {
    by_start: BTreeMap<Key, RangeId>,
    ranges: BTreeMap<RangeId, IndexedRange>,
    /// The hashes of all bounds, XORed. Where two spans meet, theirs cancel.
    open_bounds: u64,
    last_generation: Generation,
}

#[derive(Debug)]
struct IndexedRange {
    spans: SpanSet,
    generation: Generation,
    place: usize,
    contents: Option<Contents>,
    /// The ranges behind its spans. The list holds while none of them changes.
    successors: Option<Vec<(RangeId, Generation)>>,
}

/// What the tables say about the spans of a range.
#[derive(Debug)]
pub(super) struct Contents {
    /// The spans that belong to no index.
    pub(super) unused: SpanSet,
    /// The zone that all its tables prefer.
    pub(super) zone: Option<String>,
}

impl Contents {
    fn of(spans: &SpanSet, grouping: &Grouping) -> Contents {
        let is_unused = |span: &&Span| span.end != Key::max() && !grouping.known.overlaps(span);
        let mut zones = grouping.zones.iter().filter(|(_, keys)| !spans.is_disjoint(keys));
        let zone = zones.find(|(_, keys)| {
            let known = spans.intersect(&grouping.known);
            !known.is_empty() && keys.is_superset(&known)
        });
        Contents {
            unused: spans.iter().filter(is_unused).cloned().collect(),
            zone: zone.map(|(zone, _)| zone.clone()),
        }
    }
}

fn hash_bounds(spans: &[Span]) -> u64 {
    let hash = |key: &Key| {
        let mut hasher = DefaultHasher::new();
        hasher.write(key);
        hasher.finish()
    };
    spans.iter().fold(0, |sum, span| sum ^ hash(&span.start) ^ hash(&span.end))
}

impl Owners {
    pub(super) fn update(&mut self, layout: &Layout) {
        const GONE: usize = usize::MAX;
        self.ranges.values_mut().for_each(|own| own.place = GONE);
        let mut changed = Vec::new();
        for (place, range) in layout.ranges.iter().enumerate() {
            match self.ranges.get_mut(&range.range).filter(|own| own.spans == range.spans) {
                Some(own) => own.place = place,
                None if range.range == RangeId::META => {}
                None => changed.push((place, range)),
            }
        }

        for (_, gone) in self.ranges.extract_if(.., |_, own| own.place == GONE) {
            self.open_bounds ^= hash_bounds(&gone.spans);
            for span in &gone.spans {
                self.by_start.remove(&span.start);
            }
        }

        for (place, range) in changed {
            self.last_generation += 1;
            let (spans, generation) = (range.spans.clone(), self.last_generation);
            self.open_bounds ^= hash_bounds(&spans);
            self.by_start.extend(spans.iter().map(|span| (span.start.clone(), range.range)));
            let indexed =
                IndexedRange { spans, generation, place, contents: None, successors: None };
            self.ranges.insert(range.range, indexed);
        }
    }

    /// Forgets the contents of the ranges about whose keys two groupings disagree.
    pub(super) fn invalidate(&mut self, old: &Grouping, new: &Grouping) {
        let (mut changed, none) = (Vec::new(), SpanSet::default());
        for (one, other) in [(old, new), (new, old)] {
            changed.extend_from_slice(&one.known.subtract(&other.known));
            for (zone, keys) in &one.zones {
                changed.extend_from_slice(&keys.subtract(other.zones.get(zone).unwrap_or(&none)));
            }
        }

        let changed: SpanSet = changed.into_iter().collect();
        for own in self.ranges.values_mut().filter(|own| !own.spans.is_disjoint(&changed)) {
            own.contents = None;
        }
    }

    /// `None` for meta.
    pub(super) fn contents(&mut self, range: RangeId, grouping: &Grouping) -> Option<&Contents> {
        let own = self.ranges.get_mut(&range)?;
        Some(own.contents.get_or_insert_with(|| Contents::of(&own.spans, grouping)))
    }

    pub(super) fn generation(&self, range: RangeId) -> Generation {
        self.ranges.get(&range).map_or(0, |own| own.generation)
    }

    /// False while a split has reported only one of its halves. The methods below need a complete layout.
    pub(super) fn is_complete(&self) -> bool {
        self.open_bounds == hash_bounds(&[Span::all()])
    }

    /// The ranges that begin where a span of this one ends.
    pub(super) fn successors(&mut self, range: RangeId) -> Vec<usize> {
        let known = self.ranges.get_mut(&range).and_then(|own| own.successors.take());
        let known = known.filter(|all| all.iter().all(|(id, seen)| self.generation(*id) == *seen));
        let successors = known.unwrap_or_else(|| {
            let spans = self.ranges.get(&range).into_iter().flat_map(|own| &own.spans);
            let ids: BTreeSet<RangeId> =
                spans.filter_map(|span| self.by_start.get(&span.end).copied()).collect();
            ids.into_iter().map(|id| (id, self.generation(id))).collect()
        });

        let places = successors.iter().map(|(id, _)| self.ranges[id].place).collect();
        self.ranges.entry(range).and_modify(|own| own.successors = Some(successors));
        places
    }

    pub(super) fn of_key(&self, key: &Key) -> Option<usize> {
        let (_, range) = self.by_start.range::<Key, _>(..=key).next_back()?;
        Some(self.ranges[range].place)
    }

    /// The range of the keys just below a bound.
    pub(super) fn before(&self, bound: &Key) -> Option<usize> {
        let (_, range) = self.by_start.range::<Key, _>(..bound).next_back()?;
        Some(self.ranges[range].place)
    }

    pub(super) fn of_keys(&self, keys: &SpanSet) -> BTreeSet<usize> {
        keys.iter().flat_map(|span| self.pieces(span)).map(|(_, range)| range).collect()
    }

    /// The parts of a span, each with its range.
    pub(super) fn pieces<'a>(&'a self, span: &'a Span) -> impl Iterator<Item = (Span, usize)> + 'a {
        let first = self.by_start.range::<Key, _>(..=&span.start).next_back();
        let first = first.map_or(&span.start, |(start, _)| start);
        let mut starts = self.by_start.range::<Key, _>(first..).peekable();
        std::iter::from_fn(move || {
            let (start, range) = starts.next()?;
            let end: &Key = starts.peek().map_or(&span.end, |(next, _)| *next);
            let (start, end) = (std::cmp::max(start, &span.start), std::cmp::min(end, &span.end));
            (start < end).then(|| (Span::new(start.clone(), end.clone()), self.ranges[range].place))
        })
    }
}
