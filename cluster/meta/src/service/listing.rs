//! Lookups and pages of the RangeMap.

use super::MetaService;
use crate::range_map::RangeEntry;
use base::codec::Since;
use base::layout::{table_of, table_span};
use base::meta_api::{MetaResponse, RangeStatus};
use base::range_listing::SpanDetail;
use base::{Key, KvError, KvResult, RangeId, Span};
use std::collections::BTreeSet;

/// A page ends with the range that takes it to about this size.
const PAGE_BYTES: usize = 1 << 20;

/// A page in key order looks at so many spans for each range that is asked for.
const SPANS_PER_RANGE: usize = 8;

/// About what an entry takes in a message.
fn weight(entry: &RangeEntry) -> usize {
    let spans = entry.descriptor.spans.iter();
    64 + spans.map(|span| span.start.len() + span.end.len() + 4).sum::<usize>()
}

impl MetaService {
    /// The range that holds a key.
    pub(super) fn lookup(&self, key: &Key) -> KvResult<MetaResponse> {
        let found = self.view.read(|state| state.ranges.get(key).map(|entry| entry.status()));
        let status = found
            .ok_or_else(|| KvError::Unavailable(format!("no range has reported key {key} yet")))?;
        Ok(MetaResponse::Ranges(vec![self.with_size(status)]))
    }

    /// The ranges from a key on: a page of at most `limit`.
    pub(super) fn ranges(&self, from: &Key, limit: u64) -> MetaResponse {
        let limit = limit as usize;
        let (mut found, mut seen, mut bytes) = (Vec::new(), BTreeSet::new(), 0);

        self.view.read(|state| {
            let spans = state.ranges.spans_from(from).take(limit.saturating_mul(SPANS_PER_RANGE));
            for (_, entry) in spans.filter(|(_, entry)| seen.insert(entry.id())) {
                found.push(entry.status());
                bytes += weight(entry);
                if found.len() >= limit || bytes >= PAGE_BYTES {
                    break;
                }
            }
        });
        MetaResponse::Ranges(found.into_iter().map(|status| self.with_size(status)).collect())
    }

    /// A page of the ranges from an id on.
    pub(super) fn range_page(&self, from: RangeId, limit: u64, detail: SpanDetail) -> MetaResponse {
        let (mut found, mut bytes) = (Vec::new(), 0);
        let next = self.view.read(|state| {
            for entry in state.ranges.current_from(from) {
                if found.len() as u64 >= limit || bytes >= PAGE_BYTES {
                    return Some(entry.descriptor.range);
                }
                let entry = match detail {
                    SpanDetail::All => entry.clone(),
                    SpanDetail::First => entry.cut(&entry.descriptor.spans[0]),
                };
                bytes += weight(&entry);
                found.push(entry.status());
            }
            None
        });

        let ranges = found.into_iter().map(|status| self.with_size(status)).collect();
        MetaResponse::RangePage { ranges, next }
    }

    /// A page of the spans that begin within a span. It seeks for each, so those that it skips cost nothing.
    pub(super) fn span_page(&self, within: &Span, is_one_per_table: bool) -> MetaResponse {
        let (mut found, mut bytes, mut from) = (Vec::new(), 0, within.start.clone());
        let next = self.view.read(|state| {
            while bytes < PAGE_BYTES {
                let first = state.ranges.spans_from(&from).find(|(span, _)| span.start >= from);
                let (span, entry) = first.filter(|(span, _)| span.start < within.end)?;
                bytes += weight(&entry.cut(span));
                found.push((entry.status(), span.clone()));

                let table = table_of(&span.start).filter(|_| is_one_per_table);
                from = table.map_or_else(|| span.end.clone(), |table| table_span(table).end);
            }
            Some(from)
        });

        let cut = |(status, span): (RangeStatus, Span)| {
            let mut status = self.with_size(status);
            let at = status.descriptor.spans.partition_point(|own| own.start < span.start);
            status.bytes = status.bytes_of_span(at);
            (status.descriptor.spans, status.span_bytes) = (span.into(), Since::default());
            status
        };
        MetaResponse::SpanPage { spans: found.into_iter().map(cut).collect(), next }
    }

    /// Replaces the replicated size, which may be old, by the last reported one.
    fn with_size(&self, mut status: RangeStatus) -> RangeStatus {
        let (range, leading) = (status.descriptor.range, self.leading.lock());
        status.bytes = leading.liveness.bytes(range).unwrap_or(status.bytes);
        if status.descriptor.spans.len() > 1 {
            status.span_bytes = Since(leading.liveness.span_bytes(range));
        }
        status
    }
}
