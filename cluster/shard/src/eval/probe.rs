//! Reads the rows of many short spans with one iterator. Touches the spans' parts inside the range,
//! as a read.

use super::merged;
use super::overlay::Overlay;
use super::read::{self, ReadView};
use crate::call::{Call, leading_parts};
use crate::conflict::Outcome;
use crate::sequencer::latches::LatchSpans;
use base::api::probe::{ProbeRequest, ProbeResponse};
use base::codec::Blob;
use base::{Key, KvResult, Span};
use std::ops::ControlFlow;
use storage::mvcc::{self, RowSink, ScanMode};

/// What a row takes in an answer besides its bytes.
const ROW_OVERHEAD: usize = 16;

/// Spans with so many rows and bytes on average are cached, as the lists of a vector index.
const LONG_SPAN_ROWS: usize = 16;
const LONG_SPAN_BYTES: usize = 2 << 10;

pub(super) async fn run(call: &Call, request: ProbeRequest) -> KvResult<ProbeResponse> {
    let ProbeRequest { spans, at, limit_bytes } = request;
    let (spans, beyond) = leading_parts(&*call.descriptor()?, spans)?;

    let limit = usize::try_from(limit_bytes).unwrap_or(usize::MAX);
    let bytes_max = limit.min(call.config().page_bytes_max);
    let look = |read_view: &ReadView<'_>| evaluate(read_view, &spans, bytes_max);
    let (rows, read_ts) = read::read(call, at, LatchSpans::spans(&spans), look).await?;

    Ok(ProbeResponse { resume: rows.resume.or(beyond), rows: rows.found, read_ts })
}

/// Rows that were found.
#[derive(Default)]
struct Rows {
    found: Vec<(Key, Blob)>,
    /// The spans that were read.
    spans: usize,
    bytes: usize,
    bytes_max: usize,
    /// Where to go on, once there is no more room.
    resume: Option<Key>,
}

impl Rows {
    /// How to read the next span, judging by those so far.
    fn begin_span(&mut self) -> ScanMode {
        let read = self.spans.max(1);
        self.spans += 1;
        let are_long =
            self.found.len() >= read * LONG_SPAN_ROWS && self.bytes >= read * LONG_SPAN_BYTES;
        if are_long { ScanMode::ThroughMany } else { ScanMode::Forward }
    }
}

impl RowSink for Rows {
    /// Breaks when there is no more room.
    fn row(&mut self, key: &[u8], value: &[u8]) -> ControlFlow<()> {
        let key = Key(mvcc::copy_shared(key));
        self.bytes += key.len() + value.len() + ROW_OVERHEAD;
        if self.bytes >= self.bytes_max {
            self.resume = Some(key.after());
        }
        self.found.push((key, mvcc::copy_shared(value).into()));
        if self.resume.is_some() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    }
}

fn evaluate(read_view: &ReadView<'_>, spans: &[Span], bytes_max: usize) -> KvResult<Outcome<Rows>> {
    let mut rows = Rows { bytes_max, ..Rows::default() };
    if read_view.view.is_free_of_intents {
        // An iterator looks beyond each span, and must not look into a gap.
        let own = &read_view.view.descriptor.spans;
        let has_no_gap =
            |a: &Span, b: &Span| own.span_of(&a.start).is_some_and(|own| b.end <= own.end);

        // Nor should it look through a large stretch, whose rows may all be deleted.
        let are_near = |a: &Span, b: &Span| {
            let hull = Span::new(a.start.clone(), b.end.clone());
            read_view.view.snapshot.bounded(hull, false).end == b.end
        };
        let are_all_near = spans.first().zip(spans.last()).is_none_or(|(a, b)| are_near(a, b));
        for spans in spans.chunk_by(|a, b| has_no_gap(a, b) && (are_all_near || are_near(a, b))) {
            if rows.resume.is_none() {
                read_stored(read_view, spans, &mut rows)?;
            }
        }
        return Ok(Outcome::Done(rows));
    }

    let mut blocked = Vec::new();
    for span in spans {
        let mut overlay =
            Overlay::of_span(read_view, span, ScanMode::Forward, (u64::MAX, bytes_max))?;
        blocked.append(&mut overlay.blocked);

        // If an intent blocks the read, all spans are read again later. So only further intents
        // are collected, to settle them together.
        if blocked.is_empty() {
            read_merged(read_view, span, overlay, &mut rows)?;
        }
        if rows.resume.is_some() {
            break;
        }
    }
    Ok(if blocked.is_empty() { Outcome::Done(rows) } else { Outcome::Blocked(blocked) })
}

/// Reads spans without intents: from one to the next the iterator only moves forward.
fn read_stored(read_view: &ReadView<'_>, spans: &[Span], rows: &mut Rows) -> KvResult<()> {
    let (Some(first), Some(last)) = (spans.first(), spans.last()) else { return Ok(()) };
    let all = Span::new(first.start.clone(), last.end.clone());
    let mut scan = mvcc::Scan::new(&read_view.view.snapshot, &all, read_view.at, false);

    for span in spans {
        let mode = rows.begin_span();
        if mode == ScanMode::ThroughMany {
            // With bounds of its own it leaves a page that answers the whole span.
            let mut own = mvcc::Scan::with_mode(&read_view.view.snapshot, span, read_view.at, mode);
            let _ = own.feed(rows)?;
            read_view.note_scan(&own);
        } else {
            scan.skip_to(&span.start)?;
            let _ = scan.visit(&mut |key, value| match key < &span.end[..] {
                true => rows.row(key, value),
                // This row lies behind the span, and may be the first one of the next span.
                false => ControlFlow::Break(()),
            })?;
        }
        if rows.resume.is_some() {
            break;
        }
    }
    read_view.note_scan(&scan);
    Ok(())
}

/// Reads a span together with what visible intents write there.
fn read_merged(
    read_view: &ReadView<'_>,
    span: &Span,
    overlay: Overlay,
    rows: &mut Rows,
) -> KvResult<()> {
    let end = overlay.rest.clone().unwrap_or_else(|| span.end.clone());
    let span = Span::new(span.start.clone(), end);
    let mut scan =
        mvcc::Scan::with_mode(&read_view.view.snapshot, &span, read_view.at, rows.begin_span());
    merged::feed(&mut scan, &overlay.written, false, rows)?;
    read_view.note_scan(&scan);

    // Further intents are read with the next request.
    if rows.resume.is_none() {
        rows.resume = overlay.rest;
    }
    Ok(())
}
