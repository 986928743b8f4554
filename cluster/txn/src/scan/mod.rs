//! Scans: page by page through the ranges of a span, or a page of many ranges at once.

mod deleted;
mod each;
mod local_run;
mod scanner;

use crate::backoff::Backoff;
use crate::optimistic::{ReadTimes, restart};
use crate::read::ReadPlan;
use crate::reply::Reply;
use crate::scan_types::{TxnScan, TxnScanPage};
use crate::sender::Failed;
use crate::span_copy::SpanCopy;
use crate::stretches::part_at;
use crate::txn::Txn;
use base::api::ReadAt;
use base::{BoxFuture, KvError, KvResult, NodeId, RangeId, RowBuffer, Span};
use futures::stream::{StreamExt, iter};
use scanner::{Part, Scanner, request_part};
pub(crate) use scanner::{part_read, rest_behind};

/// Bytes of a page when the caller does not say.
pub(crate) const PAGE_BYTES: u64 = 4 << 20;

impl Txn {
    /// One page of a span, own buffered writes merged in. Loop while `resume` is set.
    #[inline(never)]
    pub fn scan(&mut self, request: TxnScan) -> BoxFuture<'_, KvResult<TxnScanPage>> {
        Box::pin(async move {
            tracing::trace!(target: "statement", "Txn::scan");
            if request.span.is_empty() {
                return Ok(TxnScanPage { more: request.also, ..TxnScanPage::default() });
            }
            self.confirm().await?;
            self.refuse_shadowed(&|key| request.spans().any(|span| span.contains(key))).await?;
            if let Some(copy) = self.local_copy(&request.span).await? {
                let clock = &self.core.env.clock;
                base::yield_if_due(|| clock.is_time_slice_over()).await;
                return self.scan_copy(request, &copy).await;
            }

            // A long scan draws: the later it did, the more it would have to refresh.
            let is_unlimited = request.limit_rows == 0;
            if self.is_optimistic() && is_unlimited && !self.is_in_one_range(&request.span).await? {
                self.draw_view().await?;
            }
            self.begin_page(request.spans());
            let page = if request.scatter && !request.reverse {
                self.scan_scattered(request).await
            } else {
                self.scan_page(request).await
            };
            let page = match page {
                // The fragment may have failed on a row that the final snapshot does not have. A node that is short of
                // resources (class 53) is spared the second run.
                Err(KvError::Sql { code, .. })
                    if self.is_optimistic() && !code.starts_with("53") =>
                {
                    return Err(restart());
                }
                page => page?,
            };
            self.reads.end_page();
            if self.draws_when_long()
                && is_unlimited
                && (page.resume.is_some() || !page.more.is_empty())
            {
                self.draw_view().await?;
            }

            for (range, node) in page.ranges.iter().zip(&page.nodes) {
                self.count_read(*range, *node);
            }
            Ok(page)
        })
    }

    /// The same for a few rows as they are, in place of what the buffer holds. Returns what is unread.
    #[inline(never)]
    pub fn scan_rows<'a>(
        &'a mut self,
        span: &'a Span,
        reverse: bool,
        limit_rows: u64,
        rows: &'a mut RowBuffer,
    ) -> Reply<'a, Option<Span>> {
        rows.clear();
        if !span.is_empty()
            && let Some(resume) = self.try_scan(span, reverse, limit_rows, rows)
        {
            return Reply::ready(Ok(resume));
        }

        Reply::later(async move {
            let page = self
                .scan(TxnScan { reverse, limit_rows, ..TxnScan::forward(span.clone()) })
                .await?;
            rows.clear();
            page.rows.iter().for_each(|(key, value)| rows.push(key, value));
            Ok(page.resume)
        })
    }

    /// The next page of a copy.
    async fn scan_copy(&mut self, mut request: TxnScan, copy: &SpanCopy) -> KvResult<TxnScanPage> {
        let plan = ReadPlan { at: ReadAt::Snapshot(copy.ts) };
        let mut page = TxnScanPage::default();
        self.begin_page(request.spans().filter(|_| copy.is_shared));
        let whole = request.span.clone();
        let has_skipped = self.skip_deleted(&mut request, copy.ts);

        let resume = loop {
            if request.span.is_empty() {
                break None;
            }
            let mut part = self
                .scanner(plan)
                .past_deleted(&request, page.rows_read, has_skipped)
                .in_copy(&request, copy)?;
            self.note_deleted(&whole, &request, &part);
            if copy.is_shared {
                self.note_read(&request_part(&request, part.resume.as_ref()));
            }
            self.finish_run(&mut part).await?;
            match part.add_to(&request.span.start, &mut page) {
                Some(rest) if page.rows.is_empty() && page.outputs.is_empty() => {
                    request.span = rest
                }
                resume => break resume,
            }
        };

        self.reads.end_page();
        match request.scatter && !request.reverse {
            true => page.more = resume.into_iter().chain(request.also).collect(),
            false => page.resume = resume,
        }
        Ok(page)
    }

    /// The next page that is not empty, or the end.
    async fn scan_page(&mut self, mut request: TxnScan) -> KvResult<TxnScanPage> {
        let mut page = TxnScanPage::default();
        let (whole, mut has_skipped) = (request.span.clone(), false);
        if let Some((head, since)) = self.deleted_head(&request) {
            let at = Box::pin(self.refresh_deleted(head, since)).await?;
            has_skipped = self.skip_deleted(&mut request, at);
            if request.span.is_empty() {
                return Ok(page);
            }
        }

        let mut backoff = Backoff::default();
        loop {
            let plan = self.plan_read(&request.span, 1).await?;
            let scanner = self.scanner(plan).past_deleted(&request, page.rows_read, has_skipped);
            let mut part = match scanner.one_range(&request).await {
                Ok(part) => part,
                Err(Failed::Recut { .. }) => {
                    backoff.recut(&self.core.env).await?;
                    continue;
                }
                Err(Failed::Error { error, .. }) => return Err(error),
            };

            self.accept(ReadTimes::default().with(part.read_ts)).await?;
            self.note_part(&request, &part);
            self.note_deleted(&whole, &request, &part);
            self.finish_run(&mut part).await?;
            let resume = part.add_to(&request.span.start, &mut page);
            match resume {
                // An empty page would only make the caller ask again.
                Some(rest) if page.rows.is_empty() && page.outputs.is_empty() => {
                    request.span = rest;
                }
                resume => {
                    page.resume = resume;
                    return Ok(page);
                }
            }
        }
    }

    /// A page of each of the first ranges that the spans overlap, all at once.
    async fn scan_scattered(&mut self, mut request: TxnScan) -> KvResult<TxnScanPage> {
        let mut spans = vec![std::mem::take(&mut request.span)];
        spans.append(&mut request.also);
        let start = spans.iter().map(|span| &span.start).min().cloned().unwrap_or_default();
        let end = spans.iter().map(|span| &span.end).max().cloned().unwrap_or_default();
        let all = Span::new(start, end);

        // What is read now, and what is left for the next page.
        let (now, left) = self.stretches(&spans, request.share).await?;
        self.used.is_bulk |= request.share && now.len() + left.len() > spans.len();
        let answers = loop {
            let plan = self.plan_batch(&all, &now).await?;

            // Ranges of this node would be read one after the other in this task.
            let mut scanner = self.scanner(plan);
            scanner.sending.is_spawned = request.share && now.len() > 1;
            // A long scan of several ranges is quicker on all their leaders.
            scanner.sending.may_use_lease &= !scanner.sending.is_spawned || self.is_optimistic();
            scanner.parts = self.parts_wanted(&request, now.len() + left.len());
            let read = |span: Span| scanner.one_page(TxnScan { span, ..request.clone() });
            let reads: Vec<_> = now.iter().cloned().map(read).collect();
            let parallelism = self.core.env.config.parallelism;
            let answers: Vec<_> = iter(reads).buffered(parallelism).collect().await;

            let answers = answers.into_iter().collect::<KvResult<Vec<_>>>()?;
            let times = answers
                .iter()
                .map(|(_, part)| part.read_ts)
                .fold(ReadTimes::default(), ReadTimes::with);
            if self.accept(times).await? {
                break answers;
            }
        };

        let mut page = TxnScanPage::default();
        answers.iter().for_each(|(request, part)| self.note_part(request, part));
        for (request, mut part) in answers {
            self.finish_run(&mut part).await?;
            let cuts = std::mem::take(&mut part.cuts);
            if let Some(rest) = part.add_to(&request.span.start, &mut page) {
                page.more.extend(part_at(rest, cuts));
            }
        }
        page.more.extend(left);
        Ok(page)
    }

    /// Only what was really read counts for later checks.
    fn note_part(&mut self, request: &TxnScan, part: &Part) {
        self.note_read(&request_part(request, part.resume.as_ref()));
        self.note_optimistic([request_part(request, part.unread.as_ref())]);
    }

    fn scanner(&self, plan: ReadPlan) -> Scanner<'_> {
        let (buffer, visibility) = (&self.buffer, self.visibility());
        Scanner {
            core: &self.core,
            buffer,
            visibility,
            sending: self.reading(),
            plan,
            parts: 0,
            deleted: 0,
        }
    }
}

fn touch(page: &mut TxnScanPage, range: RangeId, node: NodeId) {
    if !page.ranges.contains(&range) {
        page.ranges.push(range);
        page.nodes.push(node);
    }
}
