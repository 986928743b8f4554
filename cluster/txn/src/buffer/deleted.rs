//! Spans that a transaction has emptied, such as the head of a queue (`docs/design/transactions.md#deleted-spans`).
//!
//! **A deleted span has no row for a reader at its timestamp that sees all buffered changes.**

use base::{Key, Span, Timestamp};
use std::collections::BTreeMap;

/// Disjoint spans by their starts, each with its end.
#[derive(Debug, Default)]
pub(crate) struct DeletedSpans(BTreeMap<Key, (Key, Timestamp)>);

impl DeletedSpans {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn clear(&mut self) {
        self.0.clear();
    }

    /// The deleted part with which a scan of this span begins.
    pub(crate) fn head(&self, span: &Span, reverse: bool) -> Option<(Span, Timestamp)> {
        let (start, (end, ts)) = match reverse {
            false => self.0.range::<Key, _>(..=&span.start).next_back()?,
            true => self.0.range::<Key, _>(..&span.end).next_back()?,
        };
        let is_head = if reverse { *end >= span.end } else { *end > span.start };
        is_head.then(|| (Span::new(start.clone(), end.clone()).intersect(span), *ts))
    }

    pub(crate) fn insert(&mut self, span: Span, ts: Timestamp) {
        self.remove(&span);
        self.0.insert(span.start, (span.end, ts));
    }

    /// A key may have a row again.
    #[inline]
    pub(super) fn remove_key(&mut self, key: &Key) {
        if !self.is_empty() {
            self.remove(&Span::point(key.clone()));
        }
    }

    pub(crate) fn remove(&mut self, span: &Span) {
        while let Some((start, (end, ts))) = self.0.range::<Key, _>(..&span.end).next_back()
            && *end > span.start
        {
            let (start, end, ts) = (start.clone(), end.clone(), *ts);
            self.0.remove(&start);
            if end > span.end {
                self.0.insert(span.end.clone(), (end, ts));
            }
            if start < span.start {
                self.0.insert(start, (span.start.clone(), ts));
            }
        }
    }
}
