//! Reads an index with hash buckets in the order of its columns, by merging the buckets.
//!
//! **A row comes out only when no bucket has unread keys before it.**

use super::pages::page_bytes;
use super::{FILTERED_ROWS_MIN, ScanOp, Source};
use crate::errors::ExecResult;
use crate::op::mismatch;
use crate::pushdown::{Fragment, Output, decode_batch};
use crate::state::Cx;
use base::layout::{INDEX_PREFIX_LEN, bucket_of, index_prefix};
use base::{Key, Span};
use bytes::Bytes;
use plan::batch::Batch;
use plan::physical::Scan;
use schema::buckets::in_each_bucket;
use std::cmp::Ordering;
use std::collections::VecDeque;
use txn::{TxnScan, TxnScanPage};
use types::{SqlError, SqlResult};

/// The pages of all buckets together are as large as so many usual ones.
const ROUND_PAGES: u64 = 2;

/// A running merge.
pub(super) struct BucketMerge {
    buckets: Vec<Bucket>,
    reverse: bool,
    /// What was read and not taken yet, in the order of the scan. Values are empty where a fragment has run.
    rows: Vec<(Key, Bytes)>,
    /// What the fragment has made of the same rows.
    output: Option<Batch>,
}

struct Bucket {
    prefix: Key,
    /// In the order of the scan.
    unread: VecDeque<Span>,
    /// Its rows that wait in the merge.
    waiting: usize,
    /// The rows of its last page.
    page_rows: usize,
}

impl Bucket {
    /// The columns of the bound up to which it was read; `None` at its end.
    fn position(&self, reverse: bool) -> Option<&[u8]> {
        let span = self.unread.front()?;
        let bound = if reverse { &span.end } else { &span.start };
        // The bound behind the bucket is above all columns.
        Some(bound.strip_prefix(&self.prefix[..]).unwrap_or(&[0xff]))
    }

    /// Buckets run out at about the same time, so those that are half empty join the round.
    fn needs_page(&self) -> bool {
        !self.unread.is_empty() && self.waiting * 2 <= self.page_rows
    }
}

impl BucketMerge {
    /// For ascending spans; `None` if they are better read as they are stored.
    pub(super) fn of(scan: &Scan, spans: &[Span]) -> Option<Box<BucketMerge>> {
        // Entries that only lead to rows would otherwise take a round trip for each bucket.
        let count = scan.table.buckets(scan.index);
        let is_wanted =
            scan.ordered || (!scan.has_all_columns() && spans.len() <= usize::from(count));
        if !is_wanted || bucket_of(&spans.first()?.start) == bucket_of(&spans.last()?.end) {
            return None;
        }

        let bucket = |prefix: Vec<u8>| {
            let whole = Span::prefix(prefix.into());
            let from = spans.partition_point(|span| span.end <= whole.start);
            let own = spans[from..].iter().take_while(|span| span.start < whole.end);
            let mut unread: VecDeque<Span> = own.map(|span| span.intersect(&whole)).collect();
            if scan.reverse {
                unread.make_contiguous().reverse();
            }
            Bucket { prefix: whole.start, unread, waiting: 0, page_rows: 0 }
        };
        let prefix = index_prefix(scan.table.storage_id, scan.index);
        let buckets = in_each_bucket(count, &prefix).map(bucket).collect();
        Some(Box::new(BucketMerge {
            buckets,
            reverse: scan.reverse,
            rows: Vec::new(),
            output: None,
        }))
    }

    /// How many rows may come out.
    fn ready(&self) -> usize {
        let positions = self.buckets.iter().filter_map(|bucket| bucket.position(self.reverse));
        let slowest = if self.reverse { positions.max() } else { positions.min() };
        let Some(bound) = slowest else { return self.rows.len() };
        self.rows.partition_point(|(key, _)| (columns(key) < bound) != self.reverse)
    }

    fn is_done(&self) -> bool {
        self.rows.is_empty() && self.buckets.iter().all(|bucket| bucket.unread.is_empty())
    }

    /// The next round, for about so many rows; 0 is no limit.
    fn requests(&self, rows: u64, fragment: Option<&Bytes>) -> Vec<TxnScan> {
        let count = self.buckets.len() as u64;
        let request = |bucket: &Bucket| TxnScan {
            reverse: self.reverse,
            // Twice a bucket's share, so that one round is mostly enough.
            limit_rows: rows.min((rows / count * 2).saturating_add(FILTERED_ROWS_MIN)),
            limit_bytes: ROUND_PAGES * page_bytes() / count,
            fragment: fragment.cloned(),
            ..TxnScan::forward(bucket.unread[0].clone())
        };
        self.buckets.iter().filter(|bucket| bucket.needs_page()).map(request).collect()
    }

    /// Takes the answers to [`BucketMerge::requests`].
    fn add(&mut self, pages: Vec<TxnScanPage>) -> ExecResult<()> {
        let mut batches = Vec::from_iter(self.output.take());
        for (bucket, page) in
            self.buckets.iter_mut().filter(|bucket| bucket.needs_page()).zip(pages)
        {
            let before = self.rows.len();
            self.rows.extend(page.rows);
            for output in &page.outputs {
                let mut batch = decode_batch(output)?;
                for row in 0..batch.rows {
                    let Some(key) = batch.key_at(batch.columns.len() - 1, row) else {
                        return mismatch();
                    };
                    self.rows.push((key, Bytes::new()));
                }
                batch.columns.pop();
                batches.extend((batch.rows > 0).then_some(batch));
            }

            bucket.page_rows = self.rows.len() - before;
            bucket.waiting += bucket.page_rows;
            bucket.unread.pop_front();
            if let Some(rest) = page.resume.filter(|rest| !rest.is_empty()) {
                bucket.unread.push_front(rest);
            }
        }

        // The stable sort finds the runs and merges them.
        let mut order: Vec<u32> = (0..self.rows.len() as u32).collect();
        order.sort_by(|a, b| compare(&self.rows[*a as usize].0, &self.rows[*b as usize].0));
        if self.reverse {
            order.reverse();
        }
        self.rows = order.iter().map(|at| std::mem::take(&mut self.rows[*at as usize])).collect();
        self.output = (!batches.is_empty()).then(|| Batch::chained(batches).gather(&order));
        Ok(())
    }

    /// Removes the first rows, with their part of the output.
    fn take(&mut self, count: usize) -> (Vec<(Key, Bytes)>, Option<Batch>) {
        let rows: Vec<(Key, Bytes)> = self.rows.drain(..count).collect();
        for bucket in rows.iter().filter_map(|(key, _)| bucket_of(key)) {
            self.buckets[usize::from(bucket)].waiting -= 1;
        }

        let Some(all) = self.output.take() else { return (rows, None) };
        self.output = (count < all.rows).then(|| all.slice_from(count));
        (rows, Some(all.slice(0, count)))
    }
}

impl ScanOp {
    /// The next rows of the merge, after at most one round of requests.
    pub(super) async fn merged_page(&mut self, scan: &Scan, cx: &mut Cx<'_>) -> ExecResult<()> {
        let limit = self.row_limit(scan);
        self.grow_pages();
        let Source::Buckets(merge) = &mut self.source else { return mismatch() };
        if merge.is_done() {
            self.source = Source::Exhausted;
            self.spans.clear();
            return Ok(());
        }

        if merge.ready() == 0 {
            let pages = cx.txn.scan_each(merge.requests(limit, self.fetch.fragment())).await?;
            cx.state.count_read(self.id, scan, pages.iter().map(|page| page.rows_read).sum());
            merge.add(pages)?;
        }

        let count = if limit == 0 { merge.ready() } else { merge.ready().min(limit as usize) };
        if count == 0 {
            return cx.state.pause().await;
        }
        match merge.take(count) {
            (_, Some(batch)) => self.take_fragment(scan, batch, cx).await,
            (rows, None) => self.take_stored(scan, rows, cx).await,
        }
    }
}

/// Makes a fragment send the key of each row as one more column.
pub(super) fn with_keys(mut fragment: Fragment) -> SqlResult<Fragment> {
    let Output::Emit(slots) = &mut fragment.output else {
        return Err(SqlError::internal("only rows of hash buckets can be merged"));
    };
    slots.push(fragment.columns.len());
    fragment.with_key = true;
    Ok(fragment)
}

/// The order that two keys would have without buckets.
pub(super) fn compare(a: &Key, b: &Key) -> Ordering {
    columns(a).cmp(columns(b))
}

fn columns(key: &Key) -> &[u8] {
    key.get(INDEX_PREFIX_LEN + 1..).unwrap_or_default()
}
