//! Spans that were read. They must not have changed when a transaction or a statement moves on to a later
//! snapshot: COMMIT of SERIALIZABLE checks that, and [`crate::optimistic`].

use base::{Key, Span};
use std::collections::BTreeMap;

/// Most spans in a set. If there are more, they are merged into one. A larger span can cause a
/// needless retry, but never a wrong result.
const SPANS_MAX: usize = 4096;

/// A set of spans. Overlapping and adjacent ones are merged.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct ReadSet {
    /// The end of each span by its start.
    spans: BTreeMap<Key, Key>,
}

impl ReadSet {
    /// Adds a span.
    pub(crate) fn add(&mut self, span: &Span) {
        if span.is_empty() {
            return;
        }
        let mut merged = span.clone();

        // Merge with every span that overlaps or touches the new one, from right to left.
        while let Some((start, end)) = self.spans.range(..=merged.end.clone()).next_back() {
            if *end < merged.start {
                break;
            }
            merged.start = merged.start.min(start.clone());
            merged.end = merged.end.max(end.clone());
            let start = start.clone();
            self.spans.remove(&start);
        }

        self.spans.insert(merged.start, merged.end);

        // One long span needs less memory. It may report a false conflict, but never misses a real one.
        if self.spans.len() > SPANS_MAX {
            self.collapse();
        }
    }

    /// Moves all spans of another set into this one.
    pub(crate) fn append(&mut self, other: &mut ReadSet) {
        for (start, end) in std::mem::take(&mut other.spans) {
            self.add(&Span::new(start, end));
        }
    }

    /// True when nothing was read.
    pub(crate) fn is_empty(&self) -> bool {
        self.spans.is_empty()
    }

    /// The spans in key order.
    pub(crate) fn spans(&self) -> Vec<Span> {
        self.spans.iter().map(|(start, end)| Span::new(start.clone(), end.clone())).collect()
    }

    /// Replaces all spans by one that covers them.
    fn collapse(&mut self) {
        let first = self.spans.first_key_value().map(|(start, _)| start.clone());
        let last = self.spans.last_key_value().map(|(_, end)| end.clone());
        if let (Some(start), Some(end)) = (first, last) {
            self.spans.clear();
            self.spans.insert(start, end);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn span(start: &str, end: &str) -> Span {
        Span::new(Key::copy_from(start.as_bytes()), Key::copy_from(end.as_bytes()))
    }

    #[test]
    fn overlapping_and_touching_spans_merge() {
        let mut set = ReadSet::default();
        for (start, end) in [("a", "b"), ("d", "e"), ("b", "c"), ("m", "z"), ("n", "o")] {
            set.add(&span(start, end));
        }
        assert_eq!(set.spans(), vec![span("a", "c"), span("d", "e"), span("m", "z")]);
        set.add(&span("a", "n"));
        assert_eq!(set.spans(), vec![span("a", "z")]);
    }
}
