//! Scans: page by page through the ranges of a span, or a page of many ranges at once.

mod scanner;

use crate::backoff::Backoff;
use crate::read::ReadPlan;
use crate::scan_types::{TxnScan, TxnScanPage};
use crate::sender::Failed;
use crate::stretches::part_at;
use crate::txn::Txn;
use base::api::ReadAt;
use base::{BoxFuture, Key, KvResult, NodeId, RangeId, Span};
use futures::stream::{StreamExt, iter};
use scanner::{Scanner, request_part};

/// Bytes of a page when the caller does not say.
const PAGE_BYTES: u64 = 4 << 20;

impl Txn {
    /// One page of a span, own buffered writes merged in. Loop while `resume` is set.
    #[inline(never)]
    pub fn scan(&mut self, request: TxnScan) -> BoxFuture<'_, KvResult<TxnScanPage>> {
        Box::pin(async move {
            if request.span.is_empty() {
                return Ok(TxnScanPage { more: request.also, ..TxnScanPage::default() });
            }
            self.confirm().await?;
            let page = if request.scatter && !request.reverse {
                self.scan_scattered(request).await?
            } else {
                self.scan_page(request).await?.0
            };
            for (range, node) in page.ranges.iter().zip(&page.nodes) {
                self.touched.add(*range, *node);
            }
            Ok(page)
        })
    }

    /// The next page that is not empty, or the end; and where the rest may be parted.
    async fn scan_page(&mut self, mut request: TxnScan) -> KvResult<(TxnScanPage, Vec<Key>)> {
        tracing::trace!(target: "statement", "Txn::scan_page");
        let mut page = TxnScanPage::default();
        let mut backoff = Backoff::default();
        loop {
            let plan = self.plan_read(&request.span).await?;
            let mut scanner = self.scanner(plan);
            scanner.parts = self.parts_wanted(&request, 1);
            let mut part = match scanner.one_range(&request).await {
                Ok(part) => part,
                Err(Failed::Recut { .. }) => {
                    backoff.recut(&self.core.env).await?;
                    continue;
                }
                Err(Failed::Error { error, .. }) => return Err(error),
            };

            // Only the part that was really read counts for the snapshot and for later checks.
            let read = request_part(&request, part.resume.as_ref());
            if plan.at == ReadAt::Leader {
                if part.resume.as_ref().is_some_and(|rest| !part.sent.span.covers(rest)) {
                    // It was one range when the plan was made: start again with a snapshot.
                    self.draw_view().await?;
                    continue;
                }
                self.set_picked(part.read_ts, &part.sent, &read);

                // Garbage collection may pass a snapshot that a leader has picked, so a long scan needs another. With
                // a limit these rows may be all that is wanted.
                if part.resume.is_some()
                    && request.limit_rows == 0
                    && !self.try_move_view_up().await?
                {
                    self.draw_view().await?;
                    continue;
                }
            }
            self.note_read(&read);
            let cuts = std::mem::take(&mut part.cuts);
            let resume = part.add_to(&request.span.start, &mut page);
            match resume {
                // An empty page would only make the caller ask again.
                Some(rest) if page.rows.is_empty() && page.outputs.is_empty() => {
                    request.span = rest;
                }
                resume => {
                    page.resume = resume;
                    return Ok((page, cuts));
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
        let plan = self.plan_read(&Span::new(start, end)).await?;
        if plan.at == ReadAt::Leader {
            // One range: there is nothing to scatter.
            request.span = spans.remove(0);
            let (mut page, cuts) = self.scan_page(request).await?;
            page.more = page.resume.take().map_or_else(Vec::new, |rest| part_at(rest, cuts));
            page.more.extend(spans);
            return Ok(page);
        }

        // What is read now, and what is left for the next page.
        let (now, left) = self.stretches(&spans, request.share).await?;
        let requests = now.into_iter().map(|span| TxnScan { span, ..request.clone() });
        let requests: Vec<TxnScan> = requests.collect();

        // Ranges of this node would be read one after the other in this task.
        let mut scanner = self.scanner(plan);
        scanner.sending.is_spawned = request.share && requests.len() > 1;
        scanner.parts = self.parts_wanted(&request, requests.len() + left.len());
        let parallelism = self.core.env.config.parallelism;
        let reads = requests.into_iter().map(|request| scanner.one_page(request));
        let answers: Vec<_> = iter(reads).buffered(parallelism).collect().await;

        let mut page = TxnScanPage::default();
        for answer in answers {
            let (request, mut part) = answer?;
            self.note_read(&request_part(&request, part.resume.as_ref()));
            let cuts = std::mem::take(&mut part.cuts);
            if let Some(rest) = part.add_to(&request.span.start, &mut page) {
                page.more.extend(part_at(rest, cuts));
            }
        }
        page.more.extend(left);
        Ok(page)
    }

    fn scanner(&self, plan: ReadPlan) -> Scanner<'_> {
        let (buffer, visibility) = (&self.buffer, self.visibility());
        Scanner { core: &self.core, buffer, visibility, sending: self.reading(), plan, parts: 0 }
    }
}

fn touch(page: &mut TxnScanPage, range: RangeId, node: NodeId) {
    if !page.ranges.contains(&range) {
        page.ranges.push(range);
        page.nodes.push(node);
    }
}
