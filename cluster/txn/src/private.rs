//! Local copies of private spans: those that only the transaction's own session writes, as the indexes of a temporary table.
//!
//! **What is committed in a private span does not change while the transaction runs.** So one read of it serves all later
//! snapshots, and with the write buffer it answers them without a request. That ends when own writes reach the ranges before
//! the commit, by a spill or a load. Nor does it hold for a snapshot that is older than the transaction, or while an earlier
//! commit of unknown outcome may still arrive.

use crate::shortcuts::Shortcut;
use crate::span_copy::SpanCopy;
use crate::txn::Txn;
use base::{Key, KvResult, Span, Timestamp};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// A copy costs two requests, so the first reads go without one.
const READS_BEFORE_COPY: u32 = 2;

/// Larger spans are read faster next to the data.
const COPY_BYTES_MAX: usize = 192 << 10;

/// Bounds the memory of a transaction's copies.
const SPANS_MAX: usize = 128;

/// The private spans of a transaction.
#[derive(Default)]
pub(crate) struct PrivateSpans {
    /// By their starts.
    spans: BTreeMap<Key, PrivateSpan>,
    /// No copy is used here.
    excluded: Vec<Span>,
}

struct PrivateSpan {
    span: Span,
    reads: u32,
    copy: Option<Arc<SpanCopy>>,
}

impl PrivateSpans {
    pub(crate) fn is_unused(&self) -> bool {
        self.spans.is_empty() && self.excluded.is_empty()
    }

    pub(crate) fn exclude(&mut self, span: Span) {
        if !self.excluded.contains(&span) {
            self.excluded.push(span);
        }
    }

    /// When the span of a key was copied, if it was.
    pub(crate) fn copied_at(&self, key: &Key) -> Option<Timestamp> {
        let (_, private) = self.spans.range::<Key, _>(..=key).next_back()?;
        private.copy.as_ref().filter(|_| private.span.contains(key)).map(|copy| copy.ts)
    }

    /// What [`Txn::private_copy`] answers before any spill; `None` while a copy may still be made.
    pub(crate) fn settled_copy(&mut self, span: &Span) -> Option<Option<Arc<SpanCopy>>> {
        let Some(private) = self.covering(span) else { return Some(None) };
        (private.reads > READS_BEFORE_COPY).then(|| private.copy.clone())
    }

    fn covering(&mut self, span: &Span) -> Option<&mut PrivateSpan> {
        let (_, private) = self.spans.range_mut::<Key, _>(..=&span.start).next_back()?;
        let is_usable =
            private.span.covers(span) && !self.excluded.iter().any(|other| other.overlaps(span));
        is_usable.then_some(private)
    }
}

impl Txn {
    /// Says that no other transaction writes in a span while this one runs. Different such spans must not overlap.
    pub fn set_private(&mut self, span: &Span) {
        if !self.allows(Shortcut::TemporaryCopy) {
            self.private.exclude(span.clone());
        } else if self.private.spans.len() < SPANS_MAX
            && !self.private.spans.contains_key(&span.start)
        {
            let observed = Timestamp(self.core.observed.load(Ordering::Relaxed));
            if !self.core.lease.is_settled_at(self.snapshot_ts().unwrap_or(observed)) {
                self.private.exclude(span.clone());
            }
            let private = PrivateSpan { span: span.clone(), reads: 0, copy: None };
            self.private.spans.insert(span.start.clone(), private);
        }
    }

    /// The copy that answers a read of this span; `None` if the ranges have to.
    pub(crate) async fn private_copy(&mut self, span: &Span) -> KvResult<Option<Arc<SpanCopy>>> {
        if self.private.spans.is_empty() || self.has_spilled() {
            return Ok(None);
        }
        let Some(private) = self.private.covering(span) else { return Ok(None) };

        if private.reads == READS_BEFORE_COPY {
            let copy =
                SpanCopy::read(self.core.clone(), private.span.clone(), COPY_BYTES_MAX, false);
            private.copy = copy.await?.map(Arc::new);
        }
        private.reads = private.reads.saturating_add(1);
        Ok(private.copy.clone())
    }
}
