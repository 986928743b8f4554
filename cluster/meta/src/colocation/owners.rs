//! Which range of a layout holds which keys. Ranges are named by their places in the layout.

use super::Layout;
use base::{Key, RangeId, Span, SpanSet};
use std::collections::BTreeSet;

/// The spans of all ranges, in order.
pub(crate) struct Owners(Vec<(Span, usize)>);

impl Owners {
    pub(crate) fn of(layout: &Layout) -> Owners {
        let ranges =
            layout.ranges.iter().enumerate().filter(|(_, range)| range.range != RangeId::META);
        let mut spans: Vec<(Span, usize)> = ranges
            .flat_map(|(at, range)| range.spans.iter().map(move |span| (span.clone(), at)))
            .collect();
        spans.sort_by(|one, other| one.0.start.cmp(&other.0.start));
        Owners(spans)
    }

    /// False while a split has reported only one of its halves.
    pub(crate) fn is_complete(&self) -> bool {
        self.neighbours().count() + 1 == self.0.len()
            && self.0[self.0.len() - 1].0.end == Key::max()
    }

    /// The ranges on both sides of each bound.
    pub(super) fn neighbours(&self) -> impl Iterator<Item = (usize, usize)> {
        self.0
            .windows(2)
            .filter(|pair| pair[0].0.end == pair[1].0.start)
            .map(|pair| (pair[0].1, pair[1].1))
    }

    pub(crate) fn of_key(&self, key: &Key) -> Option<usize> {
        self.behind(key).first().filter(|(span, _)| span.contains(key)).map(|(_, range)| *range)
    }

    pub(crate) fn of_keys(&self, keys: &SpanSet) -> BTreeSet<usize> {
        keys.iter().flat_map(|span| self.pieces(span)).map(|(_, range)| range).collect()
    }

    /// The parts of a span, each with its range.
    pub(crate) fn pieces<'a>(&'a self, span: &'a Span) -> impl Iterator<Item = (Span, usize)> + 'a {
        let parts =
            self.behind(&span.start).iter().map(move |(own, range)| (own.intersect(span), *range));
        parts.take_while(|(part, _)| !part.is_empty())
    }

    fn behind(&self, key: &Key) -> &[(Span, usize)] {
        &self.0[self.0.partition_point(|(span, _)| span.end <= *key)..]
    }
}
