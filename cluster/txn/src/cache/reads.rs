//! Which reads the copy of a table may answer.

use super::holding::Holding;
use super::user_table;
use crate::client::{Core, TxnClient};
use crate::span_copy::SpanCopy;
use crate::txn::Txn;
use base::{Key, KvResult, Span, Timestamp};
use bytes::Bytes;
use std::sync::Arc;

impl Txn {
    /// From now on it reads cached tables from their ranges: for checks of what is stored.
    pub fn bypass_table_cache(&mut self) {
        self.cache.is_bypassed = true;
    }

    /// The copy, if it shows the statement's snapshot.
    pub(crate) async fn cached_copy(
        &mut self,
        holding: Arc<Holding>,
    ) -> KvResult<Option<Arc<SpanCopy>>> {
        if self.cache.is_bypassed {
            return Ok(None);
        }

        let copy = if self.is_optimistic() {
            holding.latest(&self.core).filter(|copy| self.accept_copy(&holding.span, copy.ts))
        } else {
            let ts = match self.view.ts() {
                Some(ts) => ts,
                None => Box::pin(self.draw_view()).await?,
            };
            holding.between(&self.core, ts, ts)
        };
        Ok(copy.inspect(|_| self.core.cache.count_hit(&holding)))
    }
}

impl Core {
    /// True if a lease proves that nothing is written in a span between two timestamps, now or later.
    pub(crate) fn is_leased(&self, span: &Span, from: Timestamp, to: Timestamp) -> bool {
        self.cache.covering(span).is_some_and(|holding| holding.between(self, from, to).is_some())
    }

    /// The latest committed value of a key, if a copy can tell.
    pub(crate) fn read_cached(&self, key: &Key) -> Option<Option<Bytes>> {
        let holding = self.cache.holding(user_table(key)?)?;
        let value = holding.latest(self)?.get(key);
        self.cache.count_hit(&holding);
        Some(value)
    }
}

impl TxnClient {
    /// True if this node reads the table of a key without a request. It may end at any time.
    pub fn is_cached(&self, key: &Key) -> bool {
        let holding = user_table(key).and_then(|table| self.core.cache.holding(table));
        holding.is_some_and(|holding| holding.latest(&self.core).is_some())
    }
}
