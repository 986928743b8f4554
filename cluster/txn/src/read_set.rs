//! Spans that were read. They must not have changed when a transaction or a statement moves on to a later
//! snapshot: COMMIT of SERIALIZABLE checks that, and [`crate::optimistic`].

use base::layout::INDEX_PREFIX_LEN;
use base::{Key, Span};
use std::collections::BTreeMap;

/// Beyond so many spans, neighbours are merged. A larger span can cause a needless retry, but never a wrong result.
/// **No merged span leaves its index**, so a write to an index that was not read conflicts with nothing.
const SPANS_MAX: usize = 4096;

/// A set of spans. Overlapping and adjacent ones are merged.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct ReadSet {
    /// The end of each span by its start.
    spans: BTreeMap<Key, Key>,
    /// So many were left by the last coarsening. They are many only if so many indexes were read.
    coarsened: usize,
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

        if self.spans.len() > SPANS_MAX.max(2 * self.coarsened) {
            self.coarsen();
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

    /// Halves the set at the cost of the indexes with the most spans. Their nearest neighbours are merged first.
    fn coarsen(&mut self) {
        let spans = self.spans();
        let indexes = || spans.chunk_by(|a, b| shared_bytes(&a.end, &b.start) >= INDEX_PREFIX_LEN);
        let mut share = SPANS_MAX / 2;
        while share > 1 && indexes().map(|own| own.len().min(share)).sum::<usize>() > SPANS_MAX / 2
        {
            share /= 2;
        }

        self.spans.clear();
        for own in indexes() {
            // The places of the spans that stay apart from the one before.
            let mut starts: Vec<usize> = (1..own.len()).collect();
            starts.sort_by_key(|at| shared_bytes(&own[at - 1].end, &own[*at].start));
            starts.truncate(share - 1);
            starts.extend([0, own.len()]);
            starts.sort_unstable();

            let merged = |run: &[usize]| (own[run[0]].start.clone(), own[run[1] - 1].end.clone());
            self.spans.extend(starts.windows(2).map(merged));
        }
        self.coarsened = self.spans.len();
    }
}

fn shared_bytes(a: &[u8], b: &[u8]) -> usize {
    a.iter().zip(b).take_while(|(a, b)| a == b).count()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn span(start: &str, end: &str) -> Span {
        Span::new(Key::copy_from(start.as_bytes()), Key::copy_from(end.as_bytes()))
    }

    fn row(table: u32, id: u32) -> Key {
        [base::layout::index_prefix(table, 1), id.to_be_bytes().into()].concat().into()
    }

    fn of_rows(rows: &[Key]) -> Vec<Span> {
        let mut set = ReadSet::default();
        rows.iter().for_each(|key| set.add(&Span::point(key.clone())));
        set.spans()
    }

    fn has(spans: &[Span], key: &Key) -> bool {
        spans.get(spans.partition_point(|own| own.end <= *key)).is_some_and(|own| own.contains(key))
    }

    #[test]
    fn many_reads_widen_only_their_own_index() {
        let mut rows = vec![row(3, 1), row(3, 3), row(1, 1 << 30)];
        rows.extend((0..20_000).map(|id| row(1, 2 * id)));
        let spans = of_rows(&rows);
        assert!(spans.len() <= SPANS_MAX && rows.iter().all(|key| has(&spans, key)));
        assert!(![row(2, 1), row(3, 2), row(1, 1 << 29)].iter().any(|key| has(&spans, key)));
    }

    #[test]
    fn more_indexes_than_spans_stay_apart() {
        let rows: Vec<Key> = (0..3 * SPANS_MAX as u32).map(|table| row(2 * table, 1)).collect();
        assert_eq!(of_rows(&rows).len(), rows.len());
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
