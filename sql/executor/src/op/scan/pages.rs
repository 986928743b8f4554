//! Spans of keys, read page by page or many with one request.

use super::portioned::Remaining;
use super::{Fetch, ScanOp};
use crate::errors::ExecResult;
use crate::large_values::{portion, read_by, resolve_scanned, values_of};
use crate::op::mismatch;
use crate::pushdown::decode_batch;
use crate::state::Cx;
use base::layout::PRIMARY_INDEX;
use base::{Key, Span};
use bytes::Bytes;
use plan::batch::BATCH_ROWS;
use plan::physical::{Batching, Scan};
use txn::TxnScan;

/// Stretches that are read at once where the order of rows does not matter.
const SCATTER_SPANS: usize = 16;

/// Short spans that are read with one request.
const PROBED_SPANS: usize = 256;

/// Spans with more rows than this on average are read page by page.
const SHORT_SPAN_ROWS: usize = 200;

/// With more rows than this on average, a request for each span costs little beside the locks.
const LOCKED_SPAN_ROWS: usize = 32;

/// A scan that may end early begins with a short page. Each is so many times longer than the one before.
const PAGE_GROWTH: u64 = 4;

/// Pages of more rows than this have no limit but their bytes.
const GROWING_ROWS_MAX: u64 = 16 << 10;

/// Bytes of a page of a scan whose rows shards do not reduce. Its rows take several times as much, and stay for as long as
/// a client does not read them.
pub(super) fn page_bytes() -> u64 {
    if types::memory::is_short() { 64 << 10 } else { 1 << 20 }
}

impl ScanOp {
    /// Reads on in the spans, with one round of requests.
    pub(super) async fn read_spans(&mut self, scan: &Scan, cx: &mut Cx<'_>) -> ExecResult<()> {
        // Up to so many spans are read as fast through the filters of the shards.
        let at_once = if scan.has_all_columns() { SCATTER_SPANS } else { 1 };
        match (self.method.batching, self.page_rows) {
            (Batching::Short, None) if self.spans.len() > at_once => {
                Box::pin(self.probe(scan, cx)).await
            }
            (Batching::Bounded, None) if self.spans.len() > 1 => {
                Box::pin(self.probe_to_lock(scan, cx)).await
            }
            _ => {
                let Some(span) = self.spans.pop_front() else { return mismatch() };
                if !self.local_page(scan, &span, cx).await? {
                    Box::pin(self.page(scan, span, cx)).await?;
                }
                Ok(())
            }
        }
    }

    /// One page of a span, and of the next ones if the scan is sure to need them.
    async fn page(&mut self, scan: &Scan, span: Span, cx: &mut Cx<'_>) -> ExecResult<()> {
        if let Fetch::LocalFirst | Fetch::Deferred = self.fetch {
            self.fetch = cx.evaluate(|env| self.make_fragment(scan, &[], env)).await?;
        }
        let fragment = self.fetch.fragment().cloned();
        let may_end_early = self.left.is_some() || self.page_rows.is_some();
        let scatter = self.method.is_concurrent && fragment.is_some() && !may_end_early;
        let more = if scatter { self.spans.len().min(SCATTER_SPANS - 1) } else { 0 };

        let is_reduced = fragment.is_some() && (scan.partial.is_some() || scan.top.is_some());
        let request = TxnScan {
            reverse: scan.reverse,
            // Whole tables keep the order of their rows, though the statement asks for none.
            share: is_reduced || scan.joined || scan.filter.is_some(),
            limit_rows: self.row_limit(scan),
            // Shards that reduce the rows send little, however much they read.
            limit_bytes: if is_reduced { 0 } else { page_bytes() },
            fragment,
            span,
            scatter,
            also: self.spans.drain(..more).collect(),
        };
        self.grow_pages();
        let page = cx.txn.scan(request).await?;
        cx.state.count_read(self.id, scan, page.rows_read);

        // What is left of these spans comes before the others, so that all stay sorted.
        let mut left = page.more;
        left.extend(page.resume);
        left.sort_unstable_by(|a, b| b.start.cmp(&a.start));
        left.into_iter().for_each(|rest| self.spans.push_front(rest));

        if let Fetch::Fragment(_) = self.fetch {
            for output in self.in_order(page.starts.into_iter().zip(page.outputs), scatter) {
                self.take_output(scan, &output, cx).await?;
            }
            return Ok(());
        }

        self.take_stored(scan, page.rows, cx).await
    }

    pub(super) fn grow_pages(&mut self) {
        let grown = self.page_rows.map(|rows| rows.saturating_mul(PAGE_GROWTH));
        self.page_rows = grown.filter(|rows| *rows <= GROWING_ROWS_MAX);
    }

    /// Takes a page on which the shards have run no fragment.
    pub(super) async fn take_stored(
        &mut self,
        scan: &Scan,
        mut rows: Vec<(Key, Bytes)>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        if let Fetch::Lookup = self.fetch {
            let entries = rows.into_iter().map(|(_, value)| value).collect();
            return self.through_entries(scan, entries, cx).await;
        }

        if scan.lock.is_none() {
            return self.take_rows(scan, (rows, Remaining::Fragment), cx).await;
        }

        // Only the keys of these rows are kept.
        loop {
            let rest = rows.split_off(portion(&rows, &read_by(scan))?);
            resolve_scanned(scan, values_of(&mut rows), cx.txn).await?;
            self.take_resolved(scan, std::mem::replace(&mut rows, rest), cx).await?;
            if rows.is_empty() {
                return Ok(());
            }
        }
    }

    pub(super) async fn take_resolved(
        &mut self,
        scan: &Scan,
        rows: Vec<(Key, Bytes)>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        match &self.fetch {
            Fetch::Huge(fragment) => {
                let output = fragment.run(&rows)?;
                self.take_output(scan, &output, cx).await
            }
            Fetch::Unreduced => Box::pin(self.take_unreduced(scan, rows, cx)).await,
            Fetch::Lookup | Fetch::LocalFirst | Fetch::Deferred | Fetch::Fragment(_) => mismatch(),
        }
    }

    /// All rows of the next short spans, unless they turn out to be long.
    pub(super) async fn probe(&mut self, scan: &Scan, cx: &mut Cx<'_>) -> ExecResult<()> {
        let count = self.spans.len().min(PROBED_SPANS);
        let rows = if scan.keys.limit.is_none() {
            Box::pin(cx.txn.probe(self.spans.drain(..count).collect())).await?
        } else {
            // A list may have been left out of the keys, and then the spans can be of any length.
            let spans = self.spans.iter().take(count).cloned().collect();
            let Some(rows) = Box::pin(cx.txn.probe_within(spans, count * SHORT_SPAN_ROWS)).await?
            else {
                self.method.batching = Batching::None;
                return Ok(());
            };
            self.spans.drain(..count);
            rows
        };

        cx.state.count_read(self.id, scan, rows.len() as u64);
        match scan.has_all_columns() {
            true => self.gather(scan, rows, false, cx).await,
            false => {
                self.through_entries(scan, rows.into_iter().map(|(_, value)| value).collect(), cx)
                    .await
            }
        }
    }

    /// Queues the rows of the next spans for their locks, unless the spans turn out to be long.
    async fn probe_to_lock(&mut self, scan: &Scan, cx: &mut Cx<'_>) -> ExecResult<()> {
        let spans: Vec<Span> = self.spans.iter().take(PROBED_SPANS).cloned().collect();
        let count = spans.len();
        let Some(rows) = Box::pin(cx.txn.probe_within(spans, count * LOCKED_SPAN_ROWS)).await?
        else {
            self.method.batching = Batching::None;
            return Ok(());
        };

        self.spans.drain(..count);
        cx.state.count_read(self.id, scan, rows.len() as u64);
        let (keys, entries): (Vec<Key>, Vec<Bytes>) = rows.into_iter().unzip();
        match scan.index {
            PRIMARY_INDEX => self.queue_keys(scan, &keys, cx).await,
            _ => self.through_entries(scan, entries, cx).await,
        }
    }

    /// Takes what a fragment has made of a page.
    async fn take_output(&mut self, scan: &Scan, output: &[u8], cx: &mut Cx<'_>) -> ExecResult<()> {
        let batch = decode_batch(output)?;
        if batch.rows > 0 {
            self.take_fragment(scan, batch, cx).await?;
        }
        Ok(())
    }

    /// Takes the outputs of a round, with their first keys. Returns those before which nothing is unread.
    fn in_order(
        &mut self,
        outputs: impl Iterator<Item = (Key, Bytes)>,
        is_scattered: bool,
    ) -> Vec<Bytes> {
        if !is_scattered {
            let mut ready = self.waiting.take_before(None);
            ready.extend(outputs.map(|(_, output)| output));
            return ready;
        }

        outputs.for_each(|(start, output)| self.waiting.push(start, output));
        self.waiting.take_before(self.spans.front().map(|span| &span.start))
    }

    /// Raw entries of an index need no more than the rows wanted, when nothing filters them.
    pub(super) fn row_limit(&self, scan: &Scan) -> u64 {
        let filtered = scan.filter.is_some() || scan.local_filter.is_some();
        match (self.left, self.page_rows) {
            (Some(left), _) if !filtered && scan.partial.is_none() && scan.lock.is_none() => left,
            (_, Some(rows)) => rows,
            _ if scan.has_all_columns() => 0,
            _ => BATCH_ROWS as u64,
        }
    }
}
