//! Which reads the copy of a table may answer.

use super::holding::Holding;
use super::user_table;
use crate::client::{Core, TxnClient};
use crate::shortcuts::Shortcut;
use crate::span_copy::SpanCopy;
use crate::txn::Txn;
use base::{Key, Span, Timestamp};
use std::sync::Arc;

impl Txn {
    /// The lease under which it may read a span.
    pub(crate) fn holding_of(&self, span: &Span) -> Option<Arc<Holding>> {
        self.core.cache.covering(span).filter(|_| self.allows(Shortcut::TableCache))
    }

    pub(crate) fn has_cached_copy(&self, span: &Span) -> bool {
        self.holding_of(span).is_some_and(|holding| holding.copy().is_some())
    }

    /// The copy, if it shows the statement's snapshot, which is drawn or optimistic.
    pub(crate) fn cached_copy(&mut self, holding: &Holding) -> Option<Arc<SpanCopy>> {
        let copy = match self.view.ts() {
            Some(ts) => holding.between(&self.core, ts, ts),
            None => {
                holding.latest(&self.core).filter(|copy| self.accept_copy(&holding.span, copy.ts))
            }
        };
        copy.inspect(|_| self.core.cache.count_hit(holding))
    }
}

impl Core {
    /// True if a lease proves that nothing is written in a span between two timestamps, now or later.
    pub(crate) fn is_leased(&self, span: &Span, from: Timestamp, to: Timestamp) -> bool {
        self.cache.covering(span).is_some_and(|holding| holding.between(self, from, to).is_some())
    }
}

impl TxnClient {
    /// True if this node reads the table of a key without a request. It may end at any time.
    pub fn is_cached(&self, key: &Key) -> bool {
        let holding = user_table(key).and_then(|table| self.core.cache.holding(table));
        holding.is_some_and(|holding| holding.latest(&self.core).is_some())
    }
}
