//! Reads on a follower with a read lease. They never wait: after any error the caller asks the leader.

use super::read::{ReadView, check_safe_point};
use super::refresh::foreign_intents;
use crate::call::{Call, View};
use crate::conflict::{Conflicts, Outcome};
use crate::read_lease::holder::LeasedRead;
use crate::sequencer::latches::LatchSpans;
use base::api::refresh::RefreshRequest;
use base::{KvResult, Timestamp};
use std::sync::atomic::Ordering::Relaxed;
use storage::mvcc;

/// See [`base::api::ReadAt::Leased`].
pub(super) fn read<T>(
    call: &Call,
    (ts, is_latest): (Timestamp, bool),
    keys: LatchSpans<'_>,
    mut evaluate: impl FnMut(&ReadView<'_>) -> KvResult<Outcome<T>>,
) -> KvResult<(T, Timestamp)> {
    let (replica, conflicts) = (&call.replica, Conflicts::of_read(call));
    let mut ts = if is_latest { ts.max(replica.highest_safe_point()) } else { ts };

    // A transaction sees its own intents at any timestamp.
    let horizon = if is_latest || call.txn.is_some() { Timestamp::MAX } else { ts };
    let (view, closed) = admit(call, keys, horizon).inspect_err(|_| replica.request_closing(ts))?;
    while ts <= closed {
        let mut read_view = ReadView::new(call, &view, ts, &conflicts);
        read_view.is_optimistic = is_latest;
        match (evaluate(&read_view)?, read_view.newer()) {
            (_, Some(newer)) => ts = newer.max(closed),
            (Outcome::Blocked(_), None) => return Err(replica.not_leader()),
            (Outcome::Done(value), None) => {
                confirm(call, keys, ts)?;
                replica.env.leases.reads.local().fetch_add(1, Relaxed);
                return Ok((value, ts));
            }
        }
    }

    replica.request_closing(ts);
    Err(replica.not_leader())
}

/// True if the spans have not changed, and never will, within the request's interval.
pub(crate) fn refresh(call: &Call, request: &RefreshRequest) -> KvResult<bool> {
    let RefreshRequest { ref spans, from, to } = *request;
    let (view, closed) = admit(call, LatchSpans::spans(spans), to)?;
    if to > closed
        || !view.is_free_of_intents && !foreign_intents(&view.snapshot, spans, to, None)?.is_empty()
    {
        return Ok(false);
    }

    for span in spans {
        if !view.descriptor.spans.covers(span)
            || mvcc::any_newer(&view.snapshot, span, from, to)?.is_some()
        {
            return Ok(false);
        }
    }
    confirm(call, LatchSpans::spans(spans), from).map(|()| true)
}

/// A live view of the keys, and the closed timestamp.
fn admit(call: &Call, keys: LatchSpans<'_>, at: Timestamp) -> KvResult<(View, Timestamp)> {
    let admitted = call.replica.admit_leased(keys, at).ok_or_else(|| call.replica.not_leader());
    let LeasedRead { closed, is_free_of_intents } = admitted?;
    let view = call.live_applied(is_free_of_intents)?;

    // Commits do not wait for a removed replica.
    view.descriptor.replica_on(call.replica.env.node).ok_or_else(|| call.replica.not_leader())?;
    Ok((view, closed))
}

/// Fails if the live view may have shown the removal of versions that a snapshot needs.
fn confirm(call: &Call, keys: LatchSpans<'_>, at: Timestamp) -> KvResult<()> {
    call.replica
        .admit_leased(LatchSpans::default(), Timestamp::ZERO)
        .ok_or_else(|| call.replica.not_leader())?;
    call.descriptor()?;
    check_safe_point(call, keys, at)
}
