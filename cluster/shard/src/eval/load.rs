//! Load: fills an empty span with sorted rows, which replicas write as a file. Touches the whole span.
//!
//! A repeated copy finds the span taken, and does nothing.

use super::write::{self, TimestampChoice};
use crate::admission::admit;
use crate::call::{Call, View};
use crate::command::Trigger;
use crate::command::load::LoadedVersions;
use crate::command::proposal::{Plan, replicate};
use crate::sequencer::latches::LatchSpans;
use base::api::load::LoadRequest;
use base::zoo::Bug;
use base::{KvError, KvResult, Span, Timestamp};
use storage::{Keyspace, mvcc};

/// Rows get a file from this fraction of `command_bytes_max` on.
const FILE_FRACTION: usize = 8;

/// What a row counts towards that besides its bytes. A write buffer pays for each key, however tightly it was packed.
const ROW_OVERHEAD: usize = 16;

pub(super) async fn run(call: &Call, request: LoadRequest) -> KvResult<Option<Timestamp>> {
    let (LoadRequest { rows, ts: requested, empty_since, .. }, replica) = (request, &call.replica);
    rows.validate().map_err(|error| KvError::Fatal(error.to_string()))?;
    crate::disks::check_room(call)?;
    let _turn = admit(call, 0, rows.bytes.len()).await;

    let term = call.leading().await?;
    let latch = replica
        .sequencer
        .write(LatchSpans::spans(std::slice::from_ref(&rows.span)), requested)
        .await;
    let view = call.pin(term).await?;

    // Below the safe point, versions may have been there and be collected.
    let is_late = requested.min(empty_since)
        <= replica.safe_point_of(LatchSpans::spans(std::slice::from_ref(&rows.span)))
        || call.txn.is_some_and(|txn| replica.finished.contains(txn));
    if is_late || !view.descriptor.spans.covers(&rows.span) || !is_empty(&view, &rows.span)? {
        return Ok(None);
    }

    let floor = replica.sequencer.span_floor(requested, &rows.span);
    let TimestampChoice::Take(ts) =
        write::choose(call, requested, floor, false, Timestamp::MAX).await?
    else {
        return Ok(None);
    };
    let weight = rows.bytes.len() + rows.count as usize * ROW_OVERHEAD;
    let is_file = weight >= call.config().command_bytes_max / FILE_FRACTION;
    let versions =
        LoadedVersions { rows, ts, requested_ts: (ts != requested).then_some(requested), is_file };
    let files = replica.prepare_files(&versions).await;

    if !Bug::JournalMissesLoad.is_planted() {
        replica.journal.raise_floor(ts);
    }
    let plan = Plan { max_ts: ts, ..Plan::of(Trigger::Load(Box::new(versions))) };
    replicate(replica, &view, (files, latch), plan).await.map(|()| Some(ts))
}

fn is_empty(view: &View, span: &Span) -> KvResult<bool> {
    if view.snapshot.iter(Keyspace::Data, &span.start, &span.end).seek_to_first()? {
        return Ok(Bug::LoadIgnoresVersions.is_planted());
    }
    Ok(view.is_free_of_intents
        || mvcc::count_intents(&view.snapshot, &span.clone().into(), 1)? == Some(0))
}
