//! Reads the part of a scan that lies in one span of a range.

use super::local_run::LocalRun;
use super::{PAGE_BYTES, touch};
use crate::backoff::Backoff;
use crate::buffer::{Change, Visibility, WriteBuffer};
use crate::client::Core;
use crate::merge::merge;
use crate::meta_client::mismatch;
use crate::read::ReadPlan;
use crate::scan_types::{TxnScan, TxnScanPage};
use crate::sender::{Failed, SendOptions, Sent};
use crate::span_copy::SpanCopy;
use base::api::scan::{ScanRequest, ScanResponse};
use base::api::{RangeOp, RangeResponse};
use base::{Key, KvResult, RowFlow, Span};

/// A fragment over a copy looks at the time after so many rows, unless they may take long.
const ROWS_BETWEEN_CHECKS: usize = 1_024;

/// Further deletions may lie far off, so a page expects no more than so many times the rows before it.
const DELETED_GROWTH: u64 = 32;

/// Behind a skipped span lie the rows that were deleted since the last scan: about as many as that one asked for.
const DELETED_AFTER_SKIP_MIN: u64 = 8;

/// Scans at one snapshot.
pub(super) struct Scanner<'a> {
    pub(super) core: &'a Core,
    pub(super) buffer: &'a WriteBuffer,
    pub(super) visibility: Visibility,
    pub(super) sending: SendOptions,
    pub(super) plan: ReadPlan,
    /// Parts into which ranges are asked to cut what they leave unread.
    pub(super) parts: u32,
    /// Rows beyond the limit that are read because the transaction has deleted them.
    pub(super) deleted: u64,
}

impl Scanner<'_> {
    /// [`Scanner::one_range`], again when ranges have been cut.
    pub(super) async fn one_page(&self, request: TxnScan) -> KvResult<(TxnScan, Part)> {
        let mut backoff = Backoff::default();
        loop {
            match self.one_range(&request).await {
                Ok(part) => return Ok((request, part)),
                Err(Failed::Recut { .. }) => backoff.recut(&self.core.env).await?,
                Err(Failed::Error { error, .. }) => return Err(error),
            }
        }
    }

    /// Reads one page of the range at the near end of the span.
    pub(super) async fn one_range(&self, request: &TxnScan) -> Result<Part, Failed> {
        let fatal = |error| Failed::Error { error, maybe_done: false };
        let router = &self.core.router;
        let route = match request.reverse {
            false => router.lookup(&request.span.start).await,
            true => router.lookup_last(&request.span).await,
        }
        .map_err(fatal)?;

        let owned = match request.reverse {
            false => route.descriptor.spans.span_of(&request.span.start),
            true => route.descriptor.spans.span_before(&request.span.end),
        };
        let local = request.span.intersect(owned.unwrap_or(&request.span));

        // The range does not know this transaction's own changes, so it cannot run the fragment on them.
        let is_merged = self.buffer.range(&local, self.visibility).next().is_some();
        let limit_bytes = if request.limit_bytes == 0 { PAGE_BYTES } else { request.limit_bytes };
        let fragment = request.fragment.clone().filter(|_| !is_merged);

        let sent = self
            .core
            .send(route, self.sending, |attempt| {
                RangeOp::Scan(ScanRequest {
                    span: request.span.clone(),
                    reverse: request.reverse,
                    at: self.plan.at(attempt),
                    limit_rows: self.limit_rows(request, is_merged),
                    limit_bytes,
                    fragment: fragment.clone().map(Into::into),
                    parts: self.parts,
                })
            })
            .await?;

        let (sent, response) = expect_scan(sent).map_err(fatal)?;
        self.finish(request, Part::of(sent, response), is_merged).map_err(fatal)
    }

    /// Reads one page of a copy, without a request.
    pub(super) fn in_copy(&self, request: &TxnScan, copy: &SpanCopy) -> KvResult<Part> {
        match self.read_copy(request, copy, true) {
            Err(error) if error.is_unresolved() => self.read_copy(request, copy, false),
            part => part,
        }
    }

    /// `is_direct`: the fragment takes the rows as they are stored.
    fn read_copy(&self, request: &TxnScan, copy: &SpanCopy, is_direct: bool) -> KvResult<Part> {
        let is_merged = self.buffer.range(&request.span, self.visibility).next().is_some();
        let fragment = request.fragment.as_ref().filter(|_| is_direct && !is_merged);
        let mut run =
            fragment.map(|fragment| self.core.env.pushdown.start(fragment)).transpose()?;
        let limit_bytes = if request.limit_bytes == 0 { PAGE_BYTES } else { request.limit_bytes };

        let (mut part, mut bytes) = (Part { read_ts: copy.ts, ..Part::default() }, 0);
        let mut stored = copy.within(&request.span).iter();
        while let Some((key, value)) =
            if request.reverse { stored.next_back() } else { stored.next() }
        {
            part.rows_read += 1;
            let mut is_late = false;
            if let Some(run) = &mut run {
                if run.push(key, value)? == RowFlow::Done {
                    break;
                }
                let every = run.few_rows().unwrap_or(ROWS_BETWEEN_CHECKS).max(1);
                is_late = part.rows_read.is_multiple_of(every as u64)
                    && self.core.env.clock.is_time_slice_over();
                bytes = run.output_bytes();
            } else {
                part.rows.push((key.clone(), value.clone()));
                bytes += key.len() + value.len();
            }

            if is_late
                || part.rows_read == self.limit_rows(request, is_merged)
                || bytes as u64 >= limit_bytes
            {
                part.resume =
                    stored.next().map(|_| rest_behind(&request.span, request.reverse, key));
                break;
            }
        }

        part.output = run.map(|run| run.finish()).transpose()?;
        self.finish(request, part, is_merged)
    }

    /// Merges own changes in and runs the fragment here where the range could not.
    fn finish(&self, request: &TxnScan, mut part: Part, is_merged: bool) -> KvResult<Part> {
        // A range that lacks the fragment's functions or large values has sent rows instead of its output.
        let is_refused = request.fragment.is_some() && part.output.is_none();
        if !is_merged && !is_refused {
            return Ok(part);
        }

        // Own changes behind the last row belong to a later page.
        let covered = request_part(request, part.resume.as_ref());
        let rows = std::mem::take(&mut part.rows);
        let mut merged =
            merge(rows, self.changes(&covered, request.reverse), request.reverse).peekable();
        let Span { start, end } = request.span.clone();
        part.past_deleted = Some(match (merged.peek(), request.reverse) {
            (Some((first, _)), false) => Span::new(first.clone(), end),
            (Some((first, _)), true) => Span::new(start, first.after()),
            (None, false) => Span::new(covered.end.clone(), end),
            (None, true) => Span::new(start, covered.start.clone()),
        });
        if is_merged && part.resume.is_some() && merged.peek().is_none() {
            return Ok(part);
        }

        // Merging may make more rows than were asked for: the rest is left for the next page.
        let limit = if request.limit_rows == 0 { usize::MAX } else { request.limit_rows as usize };
        let (mut last, mut is_done) = (None, false);
        let page = merged.by_ref().take(limit).inspect(|(key, _)| last = Some(key.clone()));
        match &request.fragment {
            None => part.rows = page.collect(),
            Some(fragment) => {
                let run = LocalRun::over(self.core.env.pushdown.start(fragment)?, page)?;
                is_done = part.run.insert(run).is_done;
            }
        }

        if is_done {
            part.resume = None;
        } else if let Some(last) = last.filter(|_| merged.peek().is_some()) {
            part.resume = Some(rest_behind(&request.span, request.reverse, &last));
        }
        Ok(part)
    }

    /// Own changes in the order of a scan.
    fn changes<'s>(
        &'s self,
        span: &'s Span,
        reverse: bool,
    ) -> impl Iterator<Item = (&'s Key, &'s Change)> {
        let mut own = self.buffer.range(span, self.visibility);
        std::iter::from_fn(move || if reverse { own.next_back() } else { own.next() })
    }

    fn limit_rows(&self, request: &TxnScan, is_merged: bool) -> u64 {
        let is_longer = is_merged && request.limit_rows > 0;
        request.limit_rows.saturating_add(if is_longer { self.deleted } else { 0 })
    }

    /// For the rest of a scan whose rows so far were all deleted by the transaction, as at the head of a queue.
    pub(super) fn past_deleted(
        mut self,
        request: &TxnScan,
        rows_read: u64,
        has_skipped: bool,
    ) -> Self {
        let expected = match rows_read {
            0 if has_skipped => request.limit_rows.max(DELETED_AFTER_SKIP_MIN),
            _ => rows_read * DELETED_GROWTH,
        };
        if expected > 0 && request.limit_rows > 0 {
            let own = self.changes(&request.span, request.reverse);
            let deleted =
                own.take(expected as usize).take_while(|(_, change)| change.value().is_none());
            self.deleted = deleted.count() as u64;
        }
        self
    }
}

/// What a scan has not read when it has come to this row.
pub(crate) fn rest_behind(span: &Span, reverse: bool, last: &Key) -> Span {
    match reverse {
        false => Span::new(last.after(), span.end.clone()),
        true => Span::new(span.start.clone(), last.clone()),
    }
}

/// What one range answered, own changes merged in.
#[derive(Default)]
pub(super) struct Part {
    /// `None` for a copy.
    sent: Option<Sent>,
    pub(super) read_ts: base::Timestamp,
    rows: Vec<(base::Key, bytes::Bytes)>,
    pub(super) output: Option<bytes::Bytes>,
    /// See [`crate::Txn::finish_run`].
    pub(super) run: Option<LocalRun>,
    pub(super) resume: Option<Span>,
    /// What the range has not looked at, even if nobody wants it.
    pub(super) unread: Option<Span>,
    /// If own changes were merged in: the request's span from its first possible row on.
    pub(super) past_deleted: Option<Span>,
    pub(super) cuts: Vec<Key>,
    rows_read: u64,
}

impl Part {
    fn of(sent: Sent, response: ScanResponse) -> Part {
        let rows = response.rows.into_iter().map(|(key, value)| (key, value.0)).collect();
        Part {
            sent: Some(sent),
            read_ts: response.read_ts,
            rows,
            output: response.output.map(|output| output.0),
            unread: response.resume.clone().filter(|rest| !rest.is_empty()),
            resume: response.resume.filter(|rest| !rest.is_empty() && !response.done),
            run: None,
            past_deleted: None,
            cuts: response.cuts,
            rows_read: response.rows_read,
        }
    }

    /// Adds itself to a page; answers what is left to read. `start` is where it begins.
    pub(super) fn add_to(self, start: &Key, page: &mut TxnScanPage) -> Option<Span> {
        assert!(self.run.is_none(), "the fragment has finished");
        page.rows.extend(self.rows);
        page.starts.extend(self.output.is_some().then(|| start.clone()));
        page.outputs.extend(self.output);
        page.rows_read += self.rows_read;
        if let Some(sent) = self.sent {
            touch(page, sent.range, sent.node);
        }
        self.resume
    }
}

/// The part of the request's span that was read, given what is left.
pub(super) fn request_part(request: &TxnScan, resume: Option<&Span>) -> Span {
    part_read(&request.span, request.reverse, resume)
}

pub(crate) fn part_read(span: &Span, reverse: bool, resume: Option<&Span>) -> Span {
    match resume {
        None => span.clone(),
        Some(rest) if reverse => Span::new(rest.end.clone(), span.end.clone()),
        Some(rest) => Span::new(span.start.clone(), rest.start.clone()),
    }
}

fn expect_scan(sent: Sent) -> KvResult<(Sent, ScanResponse)> {
    match sent.response {
        RangeResponse::Scan(response) => {
            Ok((Sent { response: RangeResponse::Done, ..sent }, response))
        }
        _ => Err(mismatch("a scan")),
    }
}
