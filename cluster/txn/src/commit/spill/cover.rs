//! Where keys lie, in memory that does not grow with their number: one span for each index.

use base::layout::INDEX_PREFIX_LEN;
use base::{Key, Span};
use std::collections::BTreeMap;

/// The spans by the prefixes of their indexes.
#[derive(Clone, Debug, Default)]
pub(super) struct Cover(BTreeMap<Key, Span>);

fn prefix(key: &Key) -> &[u8] {
    &key[..key.len().min(INDEX_PREFIX_LEN)]
}

impl Cover {
    /// Of sorted keys. They are copied: they may share memory with their values.
    pub(super) fn of(keys: &[&Key]) -> Cover {
        let indexes = keys.chunk_by(|a, b| prefix(a) == prefix(b));
        let entry = |keys: &[&Key]| {
            let (first, last) = (keys.first()?, keys.last()?);
            Some((Key::copy_from(prefix(first)), Span::new(Key::copy_from(first), last.after())))
        };
        Cover(indexes.filter_map(entry).collect())
    }

    pub(super) fn add(&mut self, other: &Cover) {
        other.0.values().for_each(|span| self.add_span(span));
    }

    /// Adds a span within one index.
    pub(super) fn add_span(&mut self, span: &Span) {
        let known =
            self.0.entry(Key::copy_from(prefix(&span.start))).or_insert_with(|| span.clone());
        known.start = known.start.clone().min(span.start.clone());
        known.end = known.end.clone().max(span.end.clone());
    }

    pub(super) fn contains(&self, key: &Key) -> bool {
        self.0.range::<Key, _>(..=key).next_back().is_some_and(|(_, own)| own.contains(key))
    }

    pub(super) fn overlaps(&self, span: &Span) -> bool {
        self.0.values().any(|own| own.overlaps(span))
    }

    /// True if both may have the same key.
    pub(super) fn meets(&self, other: &Cover) -> bool {
        self.0
            .iter()
            .any(|(prefix, own)| other.0.get(prefix).is_some_and(|span| span.overlaps(own)))
    }

    pub(super) fn spans(&self) -> Vec<Span> {
        self.0.values().cloned().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::layout::index_prefix;

    fn key(index: u16, row: u8) -> Key {
        [index_prefix(1, index), vec![row]].concat().into()
    }

    fn cover(keys: &[(u16, u8)]) -> Cover {
        let keys: Vec<Key> = keys.iter().map(|&(index, row)| key(index, row)).collect();
        Cover::of(&keys.iter().collect::<Vec<_>>())
    }

    #[test]
    fn each_index_has_a_span_of_its_own() {
        let mut all = cover(&[(1, 3), (1, 5), (2, 9)]);
        assert!(all.meets(&cover(&[(1, 5)])) && !all.meets(&cover(&[(1, 6), (2, 8), (3, 9)])));
        assert!(!all.overlaps(&Span::new(key(1, 6), key(2, 9))));

        all.add(&cover(&[(1, 1), (2, 12)]));
        let span = |index, from, to| Span::new(key(index, from), key(index, to).after());
        assert_eq!(all.spans(), [span(1, 1, 5), span(2, 9, 12)]);
    }
}
