//! Spans of keys, read page by page.

use super::ScanOp;
use crate::exec::batch::BATCH_ROWS;
use crate::exec::errors::ExecResult;
use crate::exec::op::mismatch;
use crate::exec::rows::has_all_columns;
use crate::exec::state::Cx;
use crate::plan::physical::{Node, Scan};
use crate::pushdown::decode_batch;
use base::Key;
use bytes::Bytes;
use txn::TxnScan;

/// Bytes of a page of a scan whose rows shards do not reduce.
const PAGE_BYTES: u64 = 1 << 20;
/// Bytes that may wait for rows which stand before them; beyond that, rows come out of order.
const WAITING_BYTES: usize = 32 << 20;

impl ScanOp {
    /// One page of a span, or of several.
    pub(super) async fn page(
        &mut self,
        node: &Node,
        scan: &Scan,
        place: TxnScan,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        let Some(work) = &self.plan else { return mismatch() };

        let is_reduced = work.local.is_none() && (scan.partial.is_some() || scan.top.is_some());
        let is_scattered = place.scatter;
        let request = TxnScan {
            reverse: scan.reverse,
            // Whole tables keep the order of their rows, though the statement asks for none.
            share: is_reduced || scan.joined || scan.filter.is_some(),
            limit_rows: self.row_limit(scan),
            // Shards that reduce the rows send little, however much they read.
            limit_bytes: if is_reduced { 0 } else { PAGE_BYTES },
            fragment: work.fragment.clone(),
            ..place
        };
        let page = cx.txn.scan(request).await?;
        cx.state.count_read(node.id, page.rows_read);
        if let Some(work) = &mut self.plan {
            // The rest of this span comes before the others.
            page.resume.into_iter().for_each(|rest| work.spans.push_front(rest));
            work.spans.extend(page.more);
        }

        if self.plan.as_ref().is_some_and(|w| w.fragment.is_some()) {
            self.waiting.extend(page.starts.into_iter().zip(page.outputs));
            for output in self.in_order(is_scattered) {
                self.take_output(scan, &output, cx).await?;
            }
            return Ok(());
        }

        if let Some(local) = self.plan.as_ref().and_then(|work| work.local.as_ref()) {
            let output = local.run(&page.rows)?;
            return self.take_output(scan, &output, cx).await;
        }

        // These entries only lead to the rows.
        let entries = page.rows.into_iter().map(|(_, value)| value).collect();
        self.through_entries(scan, entries, cx).await
    }

    /// Takes what a fragment has made of a page.
    async fn take_output(&mut self, scan: &Scan, output: &[u8], cx: &mut Cx<'_>) -> ExecResult<()> {
        let batch = decode_batch(output)?;
        if batch.rows > 0 {
            self.take_fragment(scan, batch, cx).await?;
        }
        Ok(())
    }

    /// The outputs before which nothing is unread. PostgreSQL reads a table in the order in which
    /// its rows were written, and window functions without ORDER BY show it.
    fn in_order(&mut self, is_scattered: bool) -> Vec<Bytes> {
        let waiting = self.waiting.iter().map(|(_, output)| output.len()).sum::<usize>();
        let unread = match &self.plan {
            Some(work) if is_scattered && waiting <= WAITING_BYTES => {
                work.spans.iter().map(|span| &span.start).min()
            }
            _ => None,
        };

        if is_scattered {
            // Pages that were read at the same time may come in any order.
            self.waiting.sort_by(|(a, _), (b, _)| a.cmp(b));
        }
        let is_next = |(start, _): &(Key, Bytes)| unread.is_none_or(|unread| start < unread);
        let ready = self.waiting.iter().take_while(|output| is_next(output)).count();
        self.waiting.drain(..ready).map(|(_, output)| output).collect()
    }

    /// Raw entries of an index need no more than the rows wanted, when nothing filters them.
    fn row_limit(&self, scan: &Scan) -> u64 {
        let filtered = scan.filter.is_some() || scan.local_filter.is_some();
        match self.left {
            Some(left) if !filtered && scan.partial.is_none() && scan.lock.is_none() => left,
            _ if has_all_columns(scan) => 0,
            _ => BATCH_ROWS as u64,
        }
    }
}
