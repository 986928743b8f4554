//! Snapshots without a draw (`docs/design/transactions.md#optimistic-snapshots`).
//!
//! **Each read has returned the latest committed state of its keys, and all of them hold at the snapshot's timestamp.**
//! The ranges see to the first half. If one answers at a higher timestamp, the earlier reads are refreshed up to it.

use crate::client::Core;
use crate::read_set::ReadSet;
use crate::refresh;
use crate::shortcuts::Shortcut;
use crate::txn::{Isolation, Txn};
use crate::view::View;
use base::api::ReadAt;
use base::zoo::Bug;
use base::{BoxFuture, Key, KvError, KvResult, Span, Timestamp};
use smallvec::SmallVec;
use std::sync::atomic::Ordering;

/// A query with more reads, or more keys and spans, draws. That bounds its refreshes, and the work that a restart loses.
const READS_MAX: u32 = 32;
const SPANS_MAX: usize = 1_024;

/// Under read leases a draw would send the rest of the query to the leaders, so it may be this much longer.
const LEASED_FACTOR: u32 = 64;

/// A read that has to be repeated counts as so many.
const REPEAT_WEIGHT: u32 = READS_MAX / 2;

/// A snapshot that may still advance.
#[derive(Debug, Default)]
pub(crate) struct OptimisticSnapshot {
    ts: Timestamp,
    /// What was read.
    spans: SmallVec<Span, 1>,
    keys: SmallVec<Key, 2>,
    reads: u32,
    /// Where it begins if the first read is local: the node's read leases all serve this timestamp.
    closed: Option<Timestamp>,
    /// The node has read leases, serves all reads so far, and none of them has moved the snapshot.
    is_leased: bool,
}

impl OptimisticSnapshot {
    /// Precedes a read, of which the test tells whether this node serves it.
    pub(crate) fn note_place(&mut self, is_local: impl FnOnce() -> bool) {
        if self.is_leased && !is_local() {
            self.is_leased = false;
            // Another node knows a better timestamp to begin with.
            if self.is_unread() {
                self.closed = None;
            }
        }
    }

    /// How to read so many more spans; `None` if it is time to draw.
    pub(crate) fn next_read(&mut self, spans: usize, is_in_one_range: bool) -> Option<ReadAt> {
        let at = self.peek_read(spans, is_in_one_range);
        self.reads += 1;
        at
    }

    /// The same without counting the read.
    pub(crate) fn peek_read(&self, spans: usize, is_in_one_range: bool) -> Option<ReadAt> {
        let is_free = is_in_one_range && self.is_unread() && self.closed.is_none();
        let factor = if self.is_leased { LEASED_FACTOR } else { 1 };
        let is_short = self.reads < READS_MAX * factor
            && self.spans.len() + self.keys.len() + spans <= SPANS_MAX * factor as usize;
        is_short.then_some(ReadAt::Latest { ts: self.next_ts(), is_free })
    }

    fn next_ts(&self) -> Timestamp {
        self.closed.filter(|_| self.is_unread()).unwrap_or(self.ts)
    }

    fn is_unread(&self) -> bool {
        self.spans.is_empty() && self.keys.is_empty()
    }
}

impl Core {
    /// Notes a timestamp that was written or read at. Optimistic snapshots begin with the highest one.
    pub(crate) fn observe(&self, ts: Timestamp) {
        if self.observed.load(Ordering::Relaxed) < ts.0 {
            self.observed.fetch_max(ts.0, Ordering::Relaxed);
        }
    }
}

impl Txn {
    /// Lets the statement read without a draw, if it has a snapshot of its own and has not read yet. Its reads may then fail
    /// with `WriteConflict`, and it has to begin again. [`Txn::snapshot`] ends that risk, and must precede any effect.
    pub fn begin_optimistic(&mut self) -> bool {
        let is_allowed = matches!(self.view, View::Open)
            && (self.isolation == Isolation::ReadCommitted || self.is_alone)
            && (!self.follower_reads || self.allows(Shortcut::ReadLease));

        if is_allowed {
            let ts = Timestamp(self.core.observed.load(Ordering::Relaxed));
            let closed =
                self.core.env.transport.read_leases().and_then(|own| own.closed_timestamp(ts));
            let is_leased = closed.is_some();
            self.view = View::Optimistic(OptimisticSnapshot {
                ts,
                closed,
                is_leased,
                ..Default::default()
            });
            self.note_observation();
        }
        is_allowed
    }

    /// See [`crate::ViewScope::search`].
    pub(crate) fn begin_search(&mut self, floor: Timestamp) -> bool {
        let is_allowed = self.takes_newest() && !self.has_spilled() && self.begin_optimistic();
        if let (true, View::Optimistic(snapshot)) = (is_allowed, &mut self.view) {
            let recent = Timestamp(self.core.recent.load(Ordering::Relaxed));
            snapshot.ts = snapshot.ts.max(floor).max(recent);
            (snapshot.closed, snapshot.is_leased) = (None, false);
        }
        is_allowed
    }

    /// See [`crate::ViewScope::pin_search`].
    pub(crate) fn pin_search(&mut self) {
        if let View::Optimistic(snapshot) = &self.view {
            self.view = match snapshot.is_unread() || Bug::StaleIndexEntryTrusted.is_planted() {
                true => View::Open,
                false => View::Drawn(self.pin(snapshot.ts)),
            };
        }
    }

    /// True if a drawn snapshot costs a request: to the oracle, or to a leader that has not closed it yet.
    pub fn is_draw_costly(&self) -> bool {
        let leases = self.core.env.transport.read_leases();
        self.core.meta.is_remote()
            || leases.is_some_and(|own| own.closed_timestamp(Timestamp::ZERO).is_some())
    }

    /// Ends an optimistic snapshot ahead of an effect. `WriteConflict` if its reads are outdated.
    pub async fn settle_optimistic(&mut self) -> KvResult<()> {
        match &self.view {
            View::Optimistic(snapshot) if snapshot.is_unread() => self.view = View::Open,
            View::Optimistic(_) => _ = self.draw_view().await?,
            View::Open | View::Drawn(_) => {}
        }
        Ok(())
    }

    /// True while the snapshot may still advance.
    pub fn is_optimistic(&self) -> bool {
        matches!(self.view, View::Optimistic(_))
    }

    /// True if a scan that turns out to be long should draw.
    pub(crate) fn draws_when_long(&self) -> bool {
        matches!(&self.view, View::Optimistic(snapshot) if !snapshot.is_leased)
    }

    /// The timestamp at which its reads so far hold.
    pub(crate) fn optimistic_ts(&self) -> Option<Timestamp> {
        if let View::Optimistic(snapshot) = &self.view { Some(snapshot.ts) } else { None }
    }

    /// Records what was read, after [`Txn::accept`].
    pub(crate) fn note_optimistic(&mut self, spans: impl IntoIterator<Item = Span>) {
        if let View::Optimistic(snapshot) = &mut self.view {
            snapshot.spans.extend(spans);
        }
    }

    /// The same for single keys.
    pub(crate) fn note_optimistic_keys(&mut self, keys: &[Key]) {
        if let View::Optimistic(snapshot) = &mut self.view {
            snapshot.keys.extend(keys.iter().cloned());
        }
    }

    /// Like [`Txn::accept`] for a local call, which it counts. `None` if the earlier reads would need a refresh.
    pub(crate) fn try_accept(&mut self, ts: Timestamp) -> Option<()> {
        let View::Optimistic(snapshot) = &mut self.view else { return Some(()) };
        self.core.observe(ts);
        (snapshot.is_unread() || snapshot.ts == ts).then(|| {
            snapshot.ts = ts;
            snapshot.reads += 1;
        })
    }

    /// Records a read from the copy of a span, which has been its latest state since `ts`. False if earlier reads keep the
    /// snapshot below that.
    pub(crate) fn accept_copy(&mut self, span: &Span, ts: Timestamp) -> bool {
        let View::Optimistic(snapshot) = &mut self.view else { return false };
        if snapshot.is_unread() {
            snapshot.ts = snapshot.next_ts().max(ts);
        }
        if snapshot.ts >= ts && !snapshot.spans.contains(span) {
            snapshot.spans.push(span.clone());
        }
        snapshot.ts >= ts
    }

    /// Moves the snapshot to the answers of one read. False if they do not agree, so that the read has to be repeated.
    pub(crate) async fn accept(&mut self, answers: ReadTimes) -> KvResult<bool> {
        let (View::Optimistic(snapshot), Some((lowest, highest))) = (&mut self.view, answers.0)
        else {
            return Ok(true);
        };
        self.core.observe(highest);
        if lowest != highest {
            (snapshot.reads, snapshot.is_leased) = (snapshot.reads + REPEAT_WEIGHT, false);
        }

        if snapshot.is_unread() {
            (snapshot.ts, snapshot.closed) = (highest, None);
        } else if highest != snapshot.ts {
            self.advance(highest).await?;
        }
        Ok(lowest == highest)
    }

    /// Moves an optimistic snapshot up. `WriteConflict` if something that it has read has changed.
    #[inline(never)]
    pub(crate) fn advance(&mut self, to: Timestamp) -> BoxFuture<'_, KvResult<()>> {
        Box::pin(async move {
            let sending = self.reading();
            let View::Optimistic(snapshot) = &mut self.view else { return Ok(()) };
            assert!(snapshot.ts <= to, "a snapshot goes back from {} to {to}", snapshot.ts);
            let mut reads = ReadSet::default();
            if !Bug::SnapshotAdvancesUnchecked.is_planted() {
                // Before they merge: the spans of two cached tables may touch.
                let is_open = |span: &Span| !self.core.is_leased(span, snapshot.ts, to);
                let points = snapshot.keys.iter().cloned().map(Span::point);
                snapshot
                    .spans
                    .iter()
                    .cloned()
                    .chain(points)
                    .filter(is_open)
                    .for_each(|span| reads.add(&span));
            }

            match refresh::run(&self.core, sending, reads.spans(), snapshot.ts, to).await {
                Err(KvError::SnapshotTooOld { .. }) => return Err(restart()),
                refreshed => refreshed?,
            }
            (snapshot.ts, snapshot.is_leased) = (to, false);
            Ok(())
        })
    }
}

/// Makes the statement begin again.
pub(crate) fn restart() -> KvError {
    KvError::WriteConflict { key: Key::default(), newer: Timestamp::ZERO }
}

/// The lowest and the highest timestamp at which ranges have answered one read.
#[derive(Clone, Copy, Default)]
pub(crate) struct ReadTimes(Option<(Timestamp, Timestamp)>);

impl ReadTimes {
    pub(crate) fn with(self, ts: Timestamp) -> ReadTimes {
        let (lowest, highest) = self.0.unwrap_or((ts, ts));
        ReadTimes(Some((lowest.min(ts), highest.max(ts))))
    }
}
