//! The common steps of all reads: admission, pinning the data, and the intents of other
//! transactions.

use super::follower;
use crate::call::{Call, View};
use crate::conflict::{Conflicts, IntentVisibility, Outcome, Purpose};
use crate::sequencer::latches::LatchSpans;
use base::api::ReadAt;
use base::zoo::Bug;
use base::{KvError, KvResult, Timestamp, TxnId};
use std::cell::Cell;
use std::sync::atomic::Ordering;
use storage::mvcc::{RawIntent, RawOp, Scan};

/// After so many higher timestamps, a read of the latest state draws one. On busy keys it would never end otherwise.
const RAISES_MAX: u32 = 2;

/// The data and the point in time that a read sees.
pub(super) struct ReadView<'a> {
    pub(super) view: &'a View,
    /// The timestamp of the read.
    pub(super) at: Timestamp,
    /// The reading transaction. Its own intents are visible.
    pub(super) own: Option<TxnId>,
    /// But not its writes from this sequence number on.
    pub(super) horizon: u64,
    /// The states of other transactions that were learned so far.
    pub(super) conflicts: &'a Conflicts,
    /// The read must show the latest state, and `at` may be too low for that.
    pub(super) is_optimistic: bool,
    /// A lower bound of the commits that it has passed.
    passed: Cell<Timestamp>,
}

impl<'a> ReadView<'a> {
    pub(super) fn new(
        call: &Call,
        view: &'a View,
        at: Timestamp,
        conflicts: &'a Conflicts,
    ) -> Self {
        ReadView {
            view,
            at,
            own: call.txn,
            horizon: u64::MAX,
            conflicts,
            is_optimistic: false,
            passed: Cell::new(at),
        }
    }

    /// What an intent means for the read.
    pub(super) fn meaning(&self, intent: RawIntent<'_>) -> IntentVisibility {
        if intent.op == RawOp::Check {
            return IntentVisibility::Ignore;
        }
        let meaning = self.conflicts.meaning(intent.txn, intent.ts, self.at, self.own);
        if self.is_optimistic
            && meaning == IntentVisibility::Ignore
            && !Bug::NewerIntentPassed.is_planted()
            && let Some(ts) = self.conflicts.earliest_commit(intent.txn, intent.ts)
        {
            self.note_commit(ts);
        }
        meaning
    }

    /// The keys have a commit at or above this timestamp.
    pub(super) fn note_commit(&self, ts: Timestamp) {
        self.passed.set(self.passed.get().max(ts));
    }

    /// Every scan of versions has to end with this.
    pub(super) fn note_scan(&self, scan: &Scan) {
        if scan.has_passed_newer() && !Bug::NewerVersionPassed.is_planted() {
            self.note_commit(self.at.next());
        }
    }

    /// If the result may be stale: the lowest timestamp for another attempt.
    pub(super) fn newer(&self) -> Option<Timestamp> {
        Some(self.passed.get()).filter(|passed| self.is_optimistic && *passed > self.at)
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
    let horizon = match at {
        ReadAt::Before { sequence, .. } if !Bug::OwnLaterIntentsRead.is_planted() => sequence,
        _ => u64::MAX,
    };
    let is_latest = matches!(at, ReadAt::Latest { .. });
    let may_rise = is_latest || at == ReadAt::Leader;
    let (mut kept, mut is_optimistic, mut raises) = (None, is_latest, 0);
    loop {
        let term = call.leading().await?;

        // Keep the timestamp in later rounds. With a newer one the read would also see newer
        // writes, find their intents, and might never end.
        let mut ts = match kept.or_else(|| timestamp(call, at, term)) {
            Some(ts) => ts,
            None => call.replica.env.oracle.now().await?,
        };
        if kept.is_none() && matches!(at, ReadAt::Latest { is_free: true, .. }) {
            ts = below_writes(call, latch_spans, ts);
        }
        if may_rise {
            ts = ts.max(call.replica.safe_point());
        }
        kept = Some(ts);
        is_optimistic = is_optimistic && !covers_range(call, term, ts);
        call.replica.sequencer.read(latch_spans, ts, None).await;

        let view = call.pin(term).await?;
        match check_safe_point(call, ts) {
            // The safe point was raised after the timestamp was picked: pick a new one.
            Err(_) if may_rise => continue,
            checked => checked?,
        }

        let evaluated = {
            let read_view =
                ReadView { is_optimistic, horizon, ..ReadView::new(call, &view, ts, &conflicts) };
            (evaluate(&read_view)?, read_view.newer())
        };
        drop(view);
        match evaluated {
            (_, Some(newer)) if raises < RAISES_MAX => {
                raises += 1;
                kept = Some(below_writes(call, latch_spans, call.replica.seen()).max(newer));
            }
            (_, Some(_)) => {
                kept = Some(call.replica.env.oracle.now().await?);
                is_optimistic = false;
            }
            (Outcome::Done(value), None) => return Ok((value, ts)),
            (Outcome::Blocked(mut intents), None) => {
                if is_latest {
                    Box::pin(conflicts.ask_coordinators(call, &mut intents)).await;
                }
                conflicts.settle(call, intents, Purpose::Read(ts)).await?;
            }
        }
    }
}

/// The highest timestamp up to `ts` at which a read need not wait.
fn below_writes(call: &Call, latch_spans: LatchSpans<'_>, ts: Timestamp) -> Timestamp {
    ts.min(call.replica.sequencer.oldest_write(latch_spans).prev())
}

/// True if no commit in the range has been acknowledged above `ts`. The intents come first: a resolve lowers their count last.
fn covers_range(call: &Call, term: u64, ts: Timestamp) -> bool {
    call.replica.intents.is_zero(term) && call.replica.seen() <= ts
}

/// The timestamp at which a read starts; `None` if it has to be drawn.
pub(super) fn timestamp(call: &Call, at: ReadAt, term: u64) -> Option<Timestamp> {
    match at {
        ReadAt::Snapshot(ts) | ReadAt::Follower(ts) | ReadAt::Before { ts, .. } => Some(ts),
        ReadAt::Latest { ts, is_free, .. } => {
            let ts = ts.max(call.replica.safe_point());
            Some(if is_free { ts.max(call.replica.seen()) } else { ts })
        }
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
