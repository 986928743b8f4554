//! The common steps of all reads: admission, pinning the data, and the intents of other
//! transactions.

use super::{follower, leased};
use crate::call::{Call, View};
use crate::conflict::{Conflicts, IntentVisibility, Outcome, Purpose};
use crate::sequencer::latches::LatchSpans;
use base::api::ReadAt;
use base::zoo::Bug;
use base::{Key, KvError, KvResult, Timestamp, TxnId};
use std::cell::Cell;
use std::sync::atomic::Ordering;
use storage::mvcc::{Intent, RawIntent, RawOp, Scan};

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

/// Evaluates a read on a live view ([`Call::try_live`]), and also returns its timestamp.
pub(super) async fn read<T>(
    call: &Call,
    at: ReadAt,
    latch_spans: LatchSpans<'_>,
    evaluate: impl Fn(&ReadView<'_>) -> KvResult<Outcome<T>>,
) -> KvResult<(T, Timestamp)> {
    Read::new(call, at, latch_spans).run(evaluate).await
}

/// The same on a pinned state.
pub(super) async fn read_pinned<T>(
    call: &Call,
    at: ReadAt,
    latch_spans: LatchSpans<'_>,
    evaluate: impl Fn(&ReadView<'_>) -> KvResult<Outcome<T>>,
) -> KvResult<(T, Timestamp)> {
    Read { must_pin: true, ..Read::new(call, at, latch_spans) }.run(evaluate).await
}

/// [`read`] on a leader or lease holder; `None` if it would wait or fail.
pub(super) fn try_read<T>(
    call: &Call,
    at: ReadAt,
    latch_spans: LatchSpans<'_>,
    mut evaluate: impl FnMut(&ReadView<'_>) -> KvResult<Outcome<T>>,
) -> Option<(T, Timestamp)> {
    let done = match at {
        ReadAt::Leased { ts, is_latest, .. } => {
            leased::read(call, (ts, is_latest), latch_spans, evaluate).ok()?
        }
        _ => Read::new(call, at, latch_spans).proceed(&mut evaluate).ok()?.ok()?,
    };
    call.replica.reads.fetch_add(1, Ordering::Relaxed);
    Some(done)
}

/// A read under way. It records its keys in the timestamp cache, looks at the data after that, and repeats both until no
/// intent with an unknown transaction state is left.
struct Read<'a> {
    call: &'a Call,
    at: ReadAt,
    latch_spans: LatchSpans<'a>,
    conflicts: Conflicts,
    /// Later rounds keep the timestamp. With a newer one the read would also see newer writes, find their intents, and
    /// might never end.
    kept: Option<Timestamp>,
    is_optimistic: bool,
    raises: u32,
    /// The term and the timestamp for which it was recorded during its last wait.
    admitted: Option<(u64, Timestamp)>,
    /// A state that was pinned after that.
    pinned: Option<View>,
    must_pin: bool,
}

/// What a read has to wait for.
enum Wait {
    Leader,
    Draw,
    Latches(u64, Timestamp),
    Quorum(u64),
    Intents(Timestamp, Vec<(Key, Intent)>),
}

impl<'a> Read<'a> {
    fn new(call: &'a Call, at: ReadAt, latch_spans: LatchSpans<'a>) -> Read<'a> {
        let (conflicts, is_optimistic) =
            (Conflicts::of_read(call), matches!(at, ReadAt::Latest { .. }));
        Read {
            call,
            at,
            latch_spans,
            conflicts,
            kept: None,
            is_optimistic,
            raises: 0,
            admitted: None,
            pinned: None,
            must_pin: false,
        }
    }

    async fn run<T>(
        mut self,
        mut evaluate: impl Fn(&ReadView<'_>) -> KvResult<Outcome<T>>,
    ) -> KvResult<(T, Timestamp)> {
        self.call.replica.reads.fetch_add(1, Ordering::Relaxed);
        if let ReadAt::Leased { ts, is_latest, .. } = self.at {
            return leased::read(self.call, (ts, is_latest), self.latch_spans, evaluate);
        }
        if let ReadAt::Follower(at) = self.at
            && self.call.replica.leadership.serving().is_none()
        {
            return Box::pin(follower::read(self.call, at, self.latch_spans, evaluate)).await;
        }

        loop {
            let wait = match self.proceed(&mut evaluate)? {
                Ok(done) => return Ok(done),
                Err(wait) => wait,
            };
            Box::pin(self.wait(wait)).await?;
        }
    }

    /// Goes as far as it can without waiting.
    fn proceed<T>(
        &mut self,
        evaluate: &mut impl FnMut(&ReadView<'_>) -> KvResult<Outcome<T>>,
    ) -> KvResult<Result<(T, Timestamp), Wait>> {
        let call = self.call;
        loop {
            let (term, ts) = match self.admit() {
                Ok(admitted) => admitted,
                Err(wait) => return Ok(Err(wait)),
            };
            let open = || if self.must_pin { call.try_pin(term) } else { call.try_live(term) };
            let Some(view) = self.pinned.take().map(Ok).or_else(open).transpose()? else {
                return Ok(Err(Wait::Quorum(term)));
            };
            match check_safe_point(call, self.latch_spans, ts) {
                // The safe point was raised after the timestamp was picked: pick a new one.
                Err(_) if self.may_rise() => continue,
                checked => checked?,
            }

            let (is_optimistic, horizon) = (self.is_optimistic, self.horizon());
            let read_view = ReadView {
                is_optimistic,
                horizon,
                ..ReadView::new(call, &view, ts, &self.conflicts)
            };
            let (outcome, newer) = (evaluate(&read_view), read_view.newer());
            let is_valid =
                || call.is_current(&view) && check_safe_point(call, self.latch_spans, ts).is_ok();
            if !self.must_pin && !is_valid() {
                self.must_pin = true;
                continue;
            }

            match (outcome?, newer) {
                (_, Some(newer)) if self.raises < RAISES_MAX => {
                    self.raises += 1;
                    self.kept =
                        Some(below_writes(call, self.latch_spans, call.replica.seen()).max(newer));
                }
                (_, Some(_)) => return Ok(Err(Wait::Draw)),
                (Outcome::Done(value), None) => return Ok(Ok((value, ts))),
                (Outcome::Blocked(intents), None) => return Ok(Err(Wait::Intents(ts, intents))),
            }
        }
    }

    /// Chooses the timestamp, and records the read. From then on no write can go below it unseen.
    fn admit(&mut self) -> Result<(u64, Timestamp), Wait> {
        let Read { call, at, latch_spans, .. } = *self;
        let term = call.replica.leadership.serving().ok_or(Wait::Leader)?;
        let mut ts = self.kept.or_else(|| timestamp(call, at)).ok_or(Wait::Draw)?;
        if self.kept.is_none() && matches!(at, ReadAt::Latest { is_free: true, .. }) {
            ts = below_writes(call, latch_spans, ts);
        }
        if self.may_rise() {
            ts = ts.max(call.replica.highest_safe_point());
        }
        self.kept = Some(ts);
        self.is_optimistic = self.is_optimistic && !covers_range(call, term, ts);

        if self.admitted.take() != Some((term, ts)) {
            self.pinned = None;
            if !call.replica.sequencer.try_read(latch_spans, ts, None) {
                return Err(Wait::Latches(term, ts));
            }
        }
        Ok((term, ts))
    }

    async fn wait(&mut self, wait: Wait) -> KvResult<()> {
        let call = self.call;
        match wait {
            Wait::Leader => _ = call.leading().await?,
            Wait::Draw => {
                self.kept = Some(call.replica.env.oracle.now().await?);
                self.is_optimistic = false;
            }
            Wait::Latches(term, ts) => {
                call.replica.sequencer.read(self.latch_spans, ts, None).await;
                self.admitted = Some((term, ts));
            }
            Wait::Quorum(term) => {
                self.pinned = Some(call.pin(term).await?);
                self.admitted = self.kept.map(|ts| (term, ts));
            }

            Wait::Intents(ts, mut intents) => {
                if matches!(self.at, ReadAt::Latest { .. }) {
                    self.conflicts.ask_coordinators(call, &mut intents).await;
                }
                self.conflicts.settle(call, intents, Purpose::Read(ts)).await?;
            }
        }
        Ok(())
    }

    fn may_rise(&self) -> bool {
        matches!(self.at, ReadAt::Latest { .. })
    }

    /// See [`ReadView::horizon`].
    fn horizon(&self) -> u64 {
        match self.at {
            ReadAt::Before { sequence, .. } if !Bug::OwnLaterIntentsRead.is_planted() => sequence,
            _ => u64::MAX,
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
fn timestamp(call: &Call, at: ReadAt) -> Option<Timestamp> {
    match at {
        ReadAt::Snapshot(ts)
        | ReadAt::Follower(ts)
        | ReadAt::Before { ts, .. }
        | ReadAt::Leased { ts, .. } => Some(ts),
        ReadAt::Latest { ts, is_free, .. } => {
            let ts = ts.max(call.replica.highest_safe_point());
            Some(if is_free { ts.max(call.replica.seen()) } else { ts })
        }
        ReadAt::Leader => None,
    }
}

/// Refuses a snapshot whose versions may have been collected. Call this after the data is pinned, or
/// after a live view was read: later removals do no harm.
pub(super) fn check_safe_point(call: &Call, keys: LatchSpans<'_>, at: Timestamp) -> KvResult<()> {
    let safe_point = call.replica.safe_point_of(keys);
    if at < safe_point && !Bug::SafePointIgnored.is_planted() {
        return Err(KvError::SnapshotTooOld { read_ts: at, safe_point });
    }
    Ok(())
}
