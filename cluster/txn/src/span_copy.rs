//! The committed rows of a span in the coordinator's memory: of a temporary table ([`crate::private`]), or of a cached
//! one ([`crate::cache`]).

use crate::client::Core;
use crate::scan_types::TxnScan;
use crate::txn::{Isolation, Txn};
use base::{BoxFuture, Key, KvResult, Span, Timestamp};
use bytes::Bytes;
use std::sync::Arc;

/// A copy is read in pages of this size.
const PAGE_BYTES: usize = 1 << 20;

/// What a row takes besides its key and value.
pub(crate) const ROW_OVERHEAD: usize = size_of::<(Key, Bytes)>();

/// All that is committed in a span.
pub(crate) struct SpanCopy {
    pub(crate) ts: Timestamp,
    /// What it takes in memory.
    pub(crate) bytes: usize,
    /// Other sessions may write the span later, so reads of it count for SERIALIZABLE.
    pub(crate) is_shared: bool,
    rows: Vec<(Key, Bytes)>,
}

impl SpanCopy {
    /// Reads a span at a fresh draw. `None` if it holds too much.
    #[inline(never)]
    pub(crate) fn read(
        core: Arc<Core>,
        span: Span,
        bytes_max: usize,
        is_shared: bool,
    ) -> BoxFuture<'static, KvResult<Option<SpanCopy>>> {
        Box::pin(async move {
            let mut reader = Txn::new(core, Isolation::RepeatableRead, true);
            let ts = reader.snapshot().await?;
            let mut copy = SpanCopy { ts, bytes: 0, is_shared, rows: Vec::new() };
            let (mut next, limit_bytes) = (Some(span), bytes_max.clamp(1, PAGE_BYTES) as u64);

            while let Some(span) = next {
                let page = reader.scan(TxnScan { limit_bytes, ..TxnScan::forward(span) }).await?;
                copy.append(&page.rows);
                if copy.bytes >= bytes_max {
                    return Ok(None);
                }
                next = page.resume;
            }
            copy.rows.shrink_to_fit();
            Ok(Some(copy))
        })
    }

    /// Packs rows into one allocation. As they come, they may keep much larger buffers alive.
    fn append(&mut self, rows: &[(Key, Bytes)]) {
        let parts: Vec<&[u8]> =
            rows.iter().flat_map(|(key, value)| [&key[..], &value[..]]).collect();
        let mut packed = Bytes::from(parts.concat());
        self.bytes += packed.len() + rows.len() * ROW_OVERHEAD;
        for (key, value) in rows {
            self.rows.push((Key(packed.split_to(key.len())), packed.split_to(value.len())));
        }
    }

    pub(crate) fn get(&self, key: &Key) -> Option<Bytes> {
        let found = self.rows.binary_search_by(|(other, _)| other.cmp(key));
        found.ok().map(|at| self.rows[at].1.clone())
    }

    pub(crate) fn within(&self, span: &Span) -> &[(Key, Bytes)] {
        let rest = &self.rows[self.rows.partition_point(|(key, _)| *key < span.start)..];
        &rest[..rest.partition_point(|(key, _)| *key < span.end)]
    }
}

impl Txn {
    /// The copy that answers a read within this span at the statement's snapshot; `None` if the ranges have to.
    pub(crate) async fn local_copy(&mut self, span: &Span) -> KvResult<Option<Arc<SpanCopy>>> {
        let Some(holding) = self.holding_of(span) else {
            return self.private_copy(span).await.map(counted);
        };
        if !self.is_optimistic() {
            self.snapshot().await?;
        }
        Ok(counted(self.cached_copy(&holding)))
    }

    /// The same if it needs no waiting.
    pub(crate) fn try_local_copy(&mut self, span: &Span) -> Option<Option<Arc<SpanCopy>>> {
        let Some(holding) = self.holding_of(span) else {
            return self.private.settled_copy(span).map(counted);
        };
        if !self.is_optimistic() {
            self.try_snapshot()?;
        }
        Some(counted(self.cached_copy(&holding)))
    }
}

fn counted(copy: Option<Arc<SpanCopy>>) -> Option<Arc<SpanCopy>> {
    copy.inspect(|_| crate::Costs::note_local_read())
}
