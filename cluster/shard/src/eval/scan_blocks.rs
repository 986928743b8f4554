//! Gives a fragment the rows of a span as column blocks, and makes those that are missing on the way
//! ([`storage::blocks`]).

use super::merged;
use super::overlay::Overlay;
use super::read::ReadView;
use super::scan_page::Page;
use crate::call::Call;
use crate::conflict::Outcome;
use base::{BlockBuilder, FragmentRun, Key, KvResult, Span, StoredRows};
use std::ops::ControlFlow;
use storage::blocks::{self, Stretch};
use storage::mvcc::{self, RowSink, ScanMode};

/// A page makes blocks once it has read this part of the rows of one: short scans are not worth it.
const FIRST_PART: usize = 4;

/// A block is kept if it has this part of the usual rows or bytes.
const KEPT_PART: usize = 16;

/// A page with so many rows ends in front of the intents of an unknown transaction, instead of being read again.
const KEPT_ROWS_MIN: u64 = 4_096;

/// Reads a span until the page is full. Answers the first key that is unread.
pub(super) fn fill(
    call: &Call,
    read_view: &ReadView<'_>,
    page: &mut Page<'_>,
    mut span: Span,
    mode: ScanMode,
) -> KvResult<Outcome<Key>> {
    let (snapshot, config) = (&read_view.view.snapshot, call.config());
    let first_rows = config.block_rows / FIRST_PART;
    let mut intents = IntentCursor { read_view, mode, end: span.end.clone(), next: None };

    while !span.is_empty() && page.goes_on() {
        let rows_read = page.rows_read();
        let is_long = rows_read >= first_rows as u64;
        let Some(run) = page.fragment() else { break };
        let (end, builder) = match blocks::stretch(snapshot, &span, read_view.at) {
            Stretch::Block(block, end) if run.push_block(&*block)? => {
                page.took(block.rows());
                span.start = end;
                continue;
            }
            Stretch::Block(block, end) => (end, run.block_builder(Some(&*block))),
            Stretch::Free(end) if is_long => (end, run.block_builder(None)),
            Stretch::Free(end) | Stretch::Rows(end) => (end, None),
        };

        let rows_max = if is_long || builder.is_some() { config.block_rows } else { first_rows };
        let mut part = Span::new(span.start.clone(), end);
        let overlay = intents.overlay(&mut part, (rows_max, config.block_bytes))?;
        if !overlay.blocked.is_empty() {
            return Ok(match rows_read >= KEPT_ROWS_MIN {
                true => Outcome::Done(span.start),
                false => Outcome::Blocked(overlay.blocked),
            });
        }

        let builder = builder.filter(|_| !overlay.has_uncommitted);
        let mut tee = Tee {
            run,
            builder,
            rows: 0,
            bytes: 0,
            rows_max,
            bytes_max: config.block_bytes,
            stop: None,
        };
        span.start = tee.read(call, read_view, part, &overlay)?;
        let rows = tee.rows;
        page.took(rows);
    }
    Ok(Outcome::Done(span.start))
}

/// Finds the intents of the stretches that no block covers.
struct IntentCursor<'a> {
    read_view: &'a ReadView<'a>,
    mode: ScanMode,
    end: Key,
    /// The next intent, or the end, as the last search has found it.
    next: Option<Key>,
}

impl IntentCursor<'_> {
    /// The intents for about so many rows and bytes at the start of a stretch. Shortens it to what they cover.
    fn overlay(&mut self, part: &mut Span, (rows, bytes): (usize, usize)) -> KvResult<Overlay> {
        let (read_view, snapshot) = (self.read_view, &self.read_view.view.snapshot);
        if read_view.view.is_free_of_intents {
            return Ok(Overlay::default());
        }
        let next = match self.next.take().filter(|next| *next >= part.start) {
            Some(next) => next,
            None => {
                let rest = Span::new(part.start.clone(), self.end.clone());
                let first = mvcc::visit_intents(snapshot, &rest, self.mode, &mut |_, _| {
                    ControlFlow::Break(())
                })?;
                first.unwrap_or(rest.end)
            }
        };

        // Enough rows for a block lie in front of it.
        let next = &*self.next.insert(next);
        if *next >= part.end || mvcc::near(snapshot, part, false, rows / KEPT_PART)?.end <= *next {
            part.end = part.end.clone().min(next.clone());
            return Ok(Overlay::default());
        }

        part.end = mvcc::near(snapshot, part, false, rows)?.end.min(part.end.clone());
        let overlay = Overlay::of_span(read_view, part, self.mode, (rows as u64, bytes))?;
        if let Some(rest) = &overlay.rest {
            part.end = rest.clone();
        }
        Ok(overlay)
    }
}

/// Gives the rows of one block to the fragment and to the builder.
struct Tee<'a> {
    run: &'a mut dyn FragmentRun,
    builder: Option<Box<dyn BlockBuilder>>,
    rows: usize,
    bytes: usize,
    rows_max: usize,
    bytes_max: usize,
    /// The key behind the last row if the block is full, or why the fragment has failed.
    stop: Option<KvResult<Key>>,
}

impl Tee<'_> {
    /// Reads the first rows of a span, and keeps their block. Answers the first key that is unread.
    fn read(
        &mut self,
        call: &Call,
        read_view: &ReadView<'_>,
        span: Span,
        overlay: &Overlay,
    ) -> KvResult<Key> {
        let view = &read_view.view;
        let mut scan = mvcc::Scan::new(&view.snapshot, &span, read_view.at, false);
        merged::feed(&mut scan, &overlay.written, false, self)?;
        read_view.note_scan(&scan);
        let end =
            self.stop.take().transpose()?.map_or(span.end.clone(), |behind| behind.min(span.end));

        // An intent above the read may have come between the look at their count and the snapshot.
        let is_complete = !scan.has_passed_newer()
            && !overlay.has_uncommitted
            && (!view.is_free_of_intents || call.is_free_of_intents(view));
        if is_complete && self.rows == 0 && !overlay.written.is_empty() {
            let empty = Span::new(span.start.clone(), end.clone());
            mvcc::note_deleted(&view.snapshot, &empty, read_view.at, overlay.written.len());
        }

        let is_large =
            self.rows * KEPT_PART >= self.rows_max || self.bytes * KEPT_PART >= self.bytes_max;
        if let Some(builder) = self.builder.take().filter(|_| is_large && is_complete)
            && let Some(block) = builder.finish()
        {
            // Statements without a draw read at the highest timestamp that the leader has seen. That covers all
            // versions, unless intents are being resolved.
            let is_seen = view.term != 0 && view.is_free_of_intents;
            let since = if is_seen { read_view.at.min(call.replica.seen()) } else { read_view.at };
            blocks::keep(&view.snapshot, Span::new(span.start, end.clone()), since, block);
        }
        Ok(end)
    }

    /// Counts rows that end with this key.
    fn count<T>(
        &mut self,
        pushed: KvResult<T>,
        rows: usize,
        bytes: usize,
        last: &[u8],
    ) -> ControlFlow<()> {
        self.rows += rows;
        self.bytes += bytes;
        self.stop = match pushed {
            Ok(_) if self.rows < self.rows_max && self.bytes < self.bytes_max => {
                return ControlFlow::Continue(());
            }
            Ok(_) => Some(Ok(Key::copy_from(last).after())),
            Err(error) => Some(Err(error)),
        };
        ControlFlow::Break(())
    }
}

impl RowSink for Tee<'_> {
    fn row(&mut self, key: &[u8], value: &[u8]) -> ControlFlow<()> {
        self.builder.iter_mut().for_each(|builder| builder.push(value));
        let pushed = self.run.push(key, value);
        self.count(pushed, 1, key.len() + value.len(), key)
    }

    fn rows(&mut self, rows: StoredRows<'_>) -> (usize, ControlFlow<()>) {
        let (rows, _) = rows.split(self.rows_max - self.rows);
        self.builder.iter_mut().for_each(|builder| builder.push_rows(rows.clone()));
        let pushed = self.run.push_rows(rows.clone());
        (rows.len(), self.count(pushed, rows.len(), rows.bytes(), rows.key(rows.len() - 1)))
    }
}
