//! The common steps of all reads: admission, pinning the data, and the intents of other
//! transactions.

use super::follower;
use crate::call::{Call, View};
use crate::conflict::{Conflicts, IntentVisibility, Outcome, Purpose};
use crate::sequencer::latches::LatchSpans;
use base::api::ReadAt;
use base::zoo::Bug;
use base::{KvError, KvResult, Timestamp, TxnId};
use std::sync::atomic::Ordering;
use storage::mvcc::RawIntent;

/// The data and the point in time that a read sees.
pub(super) struct ReadView<'a> {
    pub(super) view: &'a View,
    /// The timestamp of the read.
    pub(super) at: Timestamp,
    /// The reading transaction. Its own intents are visible.
    pub(super) own: Option<TxnId>,
    /// The states of other transactions that were learned so far.
    pub(super) conflicts: &'a Conflicts,
}

impl ReadView<'_> {
    /// What an intent means for the read.
    pub(super) fn meaning(&self, intent: RawIntent<'_>) -> IntentVisibility {
        self.conflicts.meaning(intent.txn, intent.ts, self.at, self.own)
    }
}

/// Evaluates a read. Records the touched keys in the timestamp cache, pins the data after that, and
/// repeats both until no intent with an unknown transaction state is left. Also returns the
/// timestamp of the read.
pub(super) async fn read<T>(
    call: &Call,
    at: ReadAt,
    latch_spans: LatchSpans<'_>,
    evaluate: impl Fn(&ReadView<'_>) -> KvResult<Outcome<T>>,
) -> KvResult<(T, Timestamp)> {
    call.replica.reads.fetch_add(1, Ordering::Relaxed);
    if let ReadAt::Follower(at) = at
        && call.replica.leadership.serving().is_none()
    {
        return follower::read(call, at, latch_spans, evaluate).await;
    }

    let mut conflicts = Conflicts::of_read(call);
    let mut first = None;
    loop {
        let term = call.leading().await?;

        // Keep the first timestamp in later rounds. With a newer one the read would also see newer
        // writes, find their intents, and might never end.
        let begun = match first.or_else(|| timestamp(call, at, term)) {
            Some(begun) => begun,
            None => call.replica.env.oracle.now().await?,
        };
        first = Some(begun);

        // A snapshot that the leader picks must not lie below the safe point.
        let ts = if at == ReadAt::Leader { begun.max(call.replica.safe_point()) } else { begun };
        call.replica.sequencer.read(latch_spans, ts, None).await;

        let view = call.pin(term).await?;
        match check_safe_point(call, ts) {
            // The safe point was raised after the timestamp was picked: pick a new one.
            Err(_) if at == ReadAt::Leader => continue,
            checked => checked?,
        }

        let read_view = ReadView { view: &view, at: ts, own: call.txn, conflicts: &conflicts };
        match evaluate(&read_view)? {
            Outcome::Done(value) => return Ok((value, ts)),
            Outcome::Blocked(intents) => {
                drop(view);
                conflicts.settle(call, intents, Purpose::Read(ts)).await?;
            }
        }
    }
}

/// The timestamp at which a read starts; `None` if it has to be drawn.
pub(super) fn timestamp(call: &Call, at: ReadAt, term: u64) -> Option<Timestamp> {
    match at {
        ReadAt::Snapshot(ts) | ReadAt::Follower(ts) => Some(ts),
        // Transactions may have committed above their intents, and above all that was written here.
        // The caller may read other keys at the same timestamp later, so it must cover them all.
        ReadAt::Leader if !call.replica.intents.is_zero(term) => None,
        // The highest timestamp in the range covers all acknowledged writes. The safe point can be
        // higher in a range without recent writes.
        ReadAt::Leader => Some(call.replica.seen().max(call.replica.safe_point())),
    }
}

/// Refuses a snapshot whose versions may have been collected. Call this after the data is pinned:
/// versions that are removed later are still in the pinned state.
pub(super) fn check_safe_point(call: &Call, at: Timestamp) -> KvResult<()> {
    let safe_point = call.replica.safe_point();
    if at < safe_point && !Bug::SafePointIgnored.is_planted() {
        return Err(KvError::SnapshotTooOld { read_ts: at, safe_point });
    }
    Ok(())
}
