//! Scan: one page of the live rows of a span, raw or through a plan fragment. Touches the span's
//! nearest part inside the range, as a read.

use super::overlay::{Overlay, is_crowded};
use super::read::{self, ReadView};
use super::scan_page::{Feed, Page, References};
use super::{merged, scan_blocks};
use crate::call::{Call, near_part};
use crate::conflict::Outcome;
use crate::sequencer::latches::LatchSpans;
use base::api::ReadAt;
use base::api::scan::{ScanRequest, ScanResponse};
use base::{Key, KvError, KvResult, RowBuffer, Span};
use storage::mvcc::{self, ScanMode};

/// About how many versions a page covers while there are many intents.
const VERSIONS_MAX: usize = 8_192;

/// The same for a scan that wants few rows, as backward ones mostly do.
const SHORT_VERSIONS_MAX: usize = 1_024;

/// The largest part of a page that has found no row yet.
const EMPTY_VERSIONS_MAX: usize = 16_384;

pub(super) async fn run(call: &Call, request: ScanRequest) -> KvResult<ScanResponse> {
    tracing::trace!(target: "statement", "scan::run");
    // Several pages may be wanted of one task at once.
    base::yield_if_due(|| call.replica.env.clock.is_time_slice_over()).await;
    let spans = [page_span(call, &request)?];
    let look = |read_view: &ReadView<'_>| {
        let attempt = |references| evaluate(call, read_view, &request, &spans[0], None, references);
        let mut page = attempt(References::Unexpected);
        for next in [References::Resolved(&read_view.view.snapshot), References::Returned] {
            if page.as_ref().is_err_and(KvError::is_unresolved) {
                page = attempt(next);
            }
        }
        page
    };

    let (mut page, read_ts) = read::read(call, request.at, LatchSpans::spans(&spans), look).await?;
    page.read_ts = read_ts;
    Ok(page)
}

/// [`run`] as a local call. The rows go to the buffer.
pub(super) fn try_run(
    call: &Call,
    request: &ScanRequest,
    rows: &mut RowBuffer,
) -> Option<ScanResponse> {
    let spans = [page_span(call, request).ok()?];
    let look = |read_view: &ReadView<'_>| {
        rows.clear();
        evaluate(call, read_view, request, &spans[0], Some(&mut *rows), References::Unexpected)
    };
    let (page, read_ts) = read::try_read(call, request.at, LatchSpans::spans(&spans), look)?;
    Some(ScanResponse { read_ts, ..page })
}

/// The keys that one page may cover.
fn page_span(call: &Call, request: &ScanRequest) -> KvResult<Span> {
    let part = near_part(&*call.descriptor()?, &request.span, request.reverse)?;
    Ok(match request.at {
        ReadAt::Leased { .. } if request.limit_rows > 0 => {
            call.replica.before_unapplied(part, request.reverse)
        }
        _ => part,
    })
}

fn evaluate(
    call: &Call,
    read_view: &ReadView<'_>,
    request: &ScanRequest,
    own: &Span,
    buffer: Option<&mut RowBuffer>,
    references: References<'_>,
) -> KvResult<Outcome<ScanResponse>> {
    let (snapshot, at) = (&read_view.view.snapshot, read_view.at);
    let part = &mvcc::without_deleted(snapshot, own, at, request.reverse);
    let has_many =
        !read_view.view.is_free_of_intents && call.replica.intents.is_large(read_view.view.term);
    let way = match request.reverse {
        true => ScanMode::Backward,
        false if has_many => ScanMode::ThroughMany,
        false => ScanMode::Forward,
    };

    // The intents of a range may all belong to another table.
    let has_many = has_many && is_crowded(read_view, part, way)?;
    let (mut page, mut last) = (Page::start(call, request, buffer, references)?, None);
    let mut span = snapshot.bounded(part.clone(), request.reverse);

    // A page with a limit of rows has to end at any one of them.
    if !request.reverse && request.limit_rows == 0 && page.fragment().is_some() {
        match scan_blocks::fill(call, read_view, &mut page, span.clone(), way)? {
            Outcome::Done(unread) => span.end = unread,
            Outcome::Blocked(intents) => return Ok(Outcome::Blocked(intents)),
        }
    } else {
        let (whole, mut versions) = (span.clone(), first_versions(request));
        loop {
            if has_many {
                span = mvcc::near(snapshot, &span, request.reverse, versions)?;
            }
            let overlay = Overlay::of_span(read_view, &span, way, page.limits())?;
            if !overlay.blocked.is_empty() {
                return Ok(Outcome::Blocked(overlay.blocked));
            }

            // If there are many intents, only the first of them were read, and the page ends with them.
            match (overlay.rest.clone(), request.reverse) {
                (None, _) => {}
                (Some(rest), false) => span.end = rest,
                (Some(rest), true) => span.start = rest.after(),
            }
            last = fill(read_view, &mut page, &span, &overlay, request.reverse)?;

            // A part without a row doubles the next one.
            versions *= 2;
            let goes_on = has_many && page.is_empty() && last.is_none() && overlay.rest.is_none();
            match beyond(&whole, request.reverse, &span) {
                Some(rest) if goes_on && versions <= EMPTY_VERSIONS_MAX => span = rest,
                _ => break,
            }
        }
    }

    let wanted = &request.span;
    let resume = match (last, request.reverse) {
        (Some(next), false) if page.lacks_last_row => Some(Span::new(next, wanted.end.clone())),
        (Some(next), true) if page.lacks_last_row => {
            Some(Span::new(wanted.start.clone(), next.after()))
        }
        (Some(last), reverse) => behind(wanted, reverse, &last),
        (None, false) if span.end < part.end => Some(Span::new(span.end, wanted.end.clone())),
        (None, true) if part.start < span.start => {
            Some(Span::new(wanted.start.clone(), span.start))
        }
        (None, reverse) => beyond(wanted, reverse, own),
    };

    // The caller may want to read the rest at several places at once.
    let cuts = match &resume {
        Some(rest) if request.parts > 1 && !request.reverse => {
            let here = rest.intersect(own);
            match storage::blocks::cuts(snapshot, &here, request.parts as usize) {
                Some(cuts) => cuts,
                None => mvcc::cuts(snapshot, &here, request.parts as usize, has_many)?,
            }
        }
        _ => Vec::new(),
    };

    page.finish(resume, cuts).map(Outcome::Done)
}

/// Puts the rows of a span on the page. Returns the key with which the page has ended, if it is full.
fn fill(
    read_view: &ReadView<'_>,
    page: &mut Page<'_>,
    span: &Span,
    overlay: &Overlay,
    reverse: bool,
) -> KvResult<Option<Key>> {
    let (snapshot, at) = (&read_view.view.snapshot, read_view.at);
    let deletes = overlay.written.len() - overlay.written.live_len();
    let is_noted = deletes > 0 && !overlay.has_uncommitted;

    let (mut scan, mut first) = (mvcc::Scan::new(snapshot, span, at, reverse), None);
    let mut feed = Feed { page, last: Ok(None), first: is_noted.then_some(&mut first) };
    merged::feed(&mut scan, &overlay.written, reverse, &mut feed)?;
    read_view.note_scan(&scan);
    let last = feed.last?;

    // The next scan need not read the intents of a large DELETE again. A newer version may be a row for it, though.
    if is_noted && !scan.has_passed_newer() {
        let empty = match first {
            None => span.clone(),
            Some(first) if reverse => Span::new(first.after(), span.end.clone()),
            Some(first) => Span::new(span.start.clone(), first),
        };
        mvcc::note_deleted(snapshot, &empty, at, deletes);
    }
    Ok(last)
}

/// Among how many versions a page first looks for intents. Those of a large transaction may lie far ahead.
fn first_versions(request: &ScanRequest) -> usize {
    let is_short = request.reverse || (1..=SHORT_VERSIONS_MAX as u64).contains(&request.limit_rows);
    if is_short { SHORT_VERSIONS_MAX } else { VERSIONS_MAX }
}

/// What is unread behind the last row.
fn behind(span: &Span, reverse: bool, last: &Key) -> Option<Span> {
    let rest = match reverse {
        false => Span::new(last.after(), span.end.clone()),
        true => Span::new(span.start.clone(), last.clone()),
    };
    (!rest.is_empty()).then_some(rest)
}

/// What is unread once the range's part has been read.
fn beyond(span: &Span, reverse: bool, own: &Span) -> Option<Span> {
    let rest = match reverse {
        false => Span::new(own.end.clone().max(span.start.clone()), span.end.clone()),
        true => Span::new(span.start.clone(), own.start.clone().min(span.end.clone())),
    };
    (!rest.is_empty()).then_some(rest)
}
