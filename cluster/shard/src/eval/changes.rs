//! Changes: one page of the versions between two timestamps. Touches the spans' parts inside the range, as a read at
//! the upper one.

use super::read::{self, ReadView, check_safe_point};
use crate::call::{Call, leading_parts};
use crate::conflict::{IntentVisibility, Outcome};
use crate::sequencer::latches::LatchSpans;
use base::api::ReadAt;
use base::api::changes::{Change, ChangesRequest, ChangesResponse};
use base::codec::Blob;
use base::layout::{FORWARDING_INDEX, split_key};
use base::zoo::Bug;
use base::{Key, KvResult, Span, Timestamp};
use std::cmp::Reverse;
use std::ops::ControlFlow;
use storage::mvcc::{self, History, Intent, RawIntent, RawOp, ScanMode};

/// Most intents that one page looks at.
const INTENTS_MAX: usize = 16_384;

/// Most intents that are gathered to ask about their transactions.
const BLOCKED_MAX: usize = 256;

pub(super) async fn run(call: &Call, mut request: ChangesRequest) -> KvResult<ChangesResponse> {
    base::yield_if_due(|| call.replica.env.clock.is_time_slice_over()).await;
    request.limit_bytes = request.limit_bytes.min(call.config().page_bytes_max as u64);
    let (parts, beyond) = leading_parts(&*call.descriptor()?, request.spans.clone())?;

    let look = |read_view: &ReadView<'_>| evaluate(call, read_view, &request, &parts);
    let at = ReadAt::Snapshot(request.upto);
    let (mut page, _) = read::read_pinned(call, at, LatchSpans::spans(&parts), look).await?;
    page.resume = page.resume.or(beyond.map(|key| (key, request.upto)));
    Ok(page)
}

fn evaluate(
    call: &Call,
    read_view: &ReadView<'_>,
    request: &ChangesRequest,
    parts: &[Span],
) -> KvResult<Outcome<ChangesResponse>> {
    check_safe_point(call, LatchSpans::spans(parts), request.after)?;
    let intents = Intents::of(read_view, request, parts)?;
    if !intents.blocked.is_empty() {
        return Ok(Outcome::Blocked(intents.blocked));
    }

    // The page ends where the intents were not read.
    let snapshot = &read_view.view.snapshot;
    let end = intents.rest.clone().or_else(|| parts.last().map(|last| last.end.clone()));
    let bounds =
        Span::new(parts.first().cloned().unwrap_or_default().start, end.unwrap_or_default());
    let mut history = History::new(snapshot, &bounds, request);
    let mut resume = None;
    for span in candidates(call, request, parts, &bounds) {
        resume = history.read(&span)?;
        if resume.is_some() {
            break;
        }
    }

    // An intent is newer than all versions of its key.
    for mut change in intents.committed {
        let is_here = |(key, ts): &(Key, Timestamp)| place(&change) < (key, Reverse(*ts));
        if change.ts <= history.upto(&change.key) && resume.as_ref().is_none_or(is_here) {
            if request.with_previous {
                change.previous =
                    mvcc::newest(snapshot, &change.key)?.and_then(|old| old.value).map(Blob);
            }
            history.changes.push(change);
        }
    }

    let mut changes = history.changes;
    changes.sort_by(|a, b| place(a).cmp(&place(b)));
    let resume = resume.or(intents.rest.map(|rest| (rest, request.upto)));
    Ok(Outcome::Done(ChangesResponse { changes, resume }))
}

fn place(change: &Change) -> (&Key, Reverse<Timestamp>) {
    (&change.key, Reverse(change.ts))
}

/// Where changes may be: the keys of the journal, or all.
fn candidates(call: &Call, request: &ChangesRequest, parts: &[Span], bounds: &Span) -> Vec<Span> {
    // Who follows a few rows should not make the range keep a journal.
    let is_forwarding = |part: &Span| {
        matches!(split_key(&part.start), Some((_, FORWARDING_INDEX, _)))
            && !base::change_log::is_confined(&part.start)
    };
    let journal = (!parts.iter().all(is_forwarding)).then_some(&call.replica.journal);
    let Some(keys) = journal.and_then(|journal| journal.keys(bounds, request.after, call.now()))
    else {
        return parts
            .iter()
            .map(|part| part.intersect(bounds))
            .filter(|part| !part.is_empty())
            .collect();
    };
    let is_wanted = |key: &Key| {
        parts
            .get(parts.partition_point(|part| part.end <= *key))
            .is_some_and(|part| part.contains(key))
    };
    keys.into_iter().filter(is_wanted).map(Span::point).collect()
}

/// The intents of a page.
#[derive(Default)]
struct Intents {
    /// Those that have committed above `after`, and at or below `upto`.
    committed: Vec<Change>,
    blocked: Vec<(Key, Intent)>,
    /// The first one that was not read.
    rest: Option<Key>,
    count: usize,
    bytes: u64,
}

impl Intents {
    fn of(read_view: &ReadView<'_>, request: &ChangesRequest, parts: &[Span]) -> KvResult<Intents> {
        let mut found = Intents::default();
        if read_view.view.is_free_of_intents || Bug::FeedSkipsIntents.is_planted() {
            return Ok(found);
        }

        for part in parts {
            let mut take =
                |key: &[u8], intent: RawIntent<'_>| found.add(read_view, request, key, intent);
            found.rest =
                mvcc::visit_intents(&read_view.view.snapshot, part, ScanMode::Forward, &mut take)?;
            if found.rest.is_some() {
                break;
            }
        }
        Ok(found)
    }

    fn add(
        &mut self,
        read_view: &ReadView<'_>,
        request: &ChangesRequest,
        key: &[u8],
        intent: RawIntent<'_>,
    ) -> ControlFlow<()> {
        if self.count == INTENTS_MAX
            || self.blocked.len() == BLOCKED_MAX
            || self.bytes > request.limit_bytes
        {
            return ControlFlow::Break(());
        }
        self.count += 1;

        let value = match intent.op {
            RawOp::Put(value) => Some(value),
            RawOp::Delete => None,
            RawOp::Check => return ControlFlow::Continue(()),
        };
        match (read_view.meaning(intent), read_view.conflicts.commit_of(intent.txn)) {
            (IntentVisibility::Unknown, _) => {
                self.blocked.push((Key::copy_from(key), intent.to_bare()))
            }
            (IntentVisibility::Visible, Some(ts)) if ts > request.after => {
                self.bytes += (key.len() + value.map_or(0, <[u8]>::len)) as u64;
                let value = value.map(|value| value.to_vec().into());
                self.committed.push(Change { key: Key::copy_from(key), ts, value, previous: None });
            }
            _ => {}
        }
        ControlFlow::Continue(())
    }
}
