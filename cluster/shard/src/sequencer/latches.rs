//! Latches order the requests that are evaluated at the same time on the same keys.
//!
//! A writing request holds a write latch on its keys until its command is applied, or certainly
//! never will be. A later request on one of these keys waits for all earlier ones that it conflicts
//! with, in order of arrival:
//!
//! ```text
//!   arrival   keys     waits for
//!   1 write   a, b     nothing
//!   2 write   b, c     1
//!   3 read    c        2
//!   4 write   d        nothing
//! ```
//!
//! Each waiting request counts the earlier requests that block it and runs when the count reaches
//! zero. So no request is overtaken, and none waits for ever.
//!
//! Latches know timestamps. A write declares a timestamp below which it certainly writes nothing
//! (`min_ts`), and a read below that need not wait for it.
//!
//! This module is a plain data structure; [`crate::sequencer`] protects it with a mutex.

use base::{Key, Span, Timestamp};
use futures::channel::oneshot;
use rustc_hash::FxHashMap;
use smallvec::SmallVec;
use std::collections::BTreeMap;
use std::ops::Bound;

/// The kind of access to keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Access {
    /// Reads them at this timestamp.
    Read(Timestamp),
    /// Writes them, at or above this timestamp.
    Write(Timestamp),
    /// Relies on their rows being there, as any number of requests may at once.
    Check,
    /// Waits for all writes and checks, and holds no read up.
    Drain,
}

impl Access {
    fn conflicts(self, other: Access) -> bool {
        match (self, other) {
            (Access::Read(at), Access::Write(min)) | (Access::Write(min), Access::Read(at)) => {
                min <= at
            }
            (Access::Write(_), _) | (_, Access::Write(_)) => true,
            (Access::Check, Access::Drain) | (Access::Drain, Access::Check) => true,
            _ => false,
        }
    }
}

/// The keys and spans that a request touches.
#[derive(Clone, Copy, Debug, Default)]
pub struct LatchSpans<'a> {
    /// Single keys, without repetition.
    pub keys: &'a [Key],
    /// Spans of keys. They may overlap.
    pub spans: &'a [Span],
}

impl<'a> LatchSpans<'a> {
    /// Keys only.
    pub fn keys(keys: &'a [Key]) -> LatchSpans<'a> {
        LatchSpans { keys, spans: &[] }
    }

    /// Spans only.
    pub fn spans(spans: &'a [Span]) -> LatchSpans<'a> {
        LatchSpans { keys: &[], spans }
    }
}

/// Identifies the latch of one request.
pub type LatchId = u64;

/// The answer to a request for a latch.
pub enum Latched {
    /// The request holds the latch.
    Held(LatchId),
    /// The request holds the latch as soon as the receiver completes.
    Waiting(LatchId, oneshot::Receiver<()>),
}

/// Ids of the few latches on one key.
type Ids = SmallVec<LatchId, 2>;

/// All latches of one range.
#[derive(Default)]
pub struct Latches {
    next: LatchId,
    latches: FxHashMap<LatchId, Latch>,
    by_key: BTreeMap<Key, Ids>,
    by_span: Vec<(Span, LatchId)>,
    writes: usize,
    /// No write of a row that takes its latch from now on goes at or below this.
    closed: Timestamp,
}

struct Latch {
    access: Access,
    /// What was closed when it was requested.
    closed: Timestamp,
    keys: Vec<Key>,
    is_spanning: bool,
    /// Number of earlier requests that still block this one.
    blockers: usize,
    /// Later requests that wait for this one.
    waiters: Vec<LatchId>,
    wake: Option<oneshot::Sender<()>>,
}

impl Latches {
    /// Requests a latch. It waits for all earlier requests that it conflicts with.
    pub fn acquire(&mut self, latch_spans: LatchSpans<'_>, access: Access) -> Latched {
        self.acquire_after(self.next, latch_spans, access)
    }

    /// Requests two latches for one request. They may overlap: neither waits for the other.
    pub fn acquire_both(&mut self, both: [(LatchSpans<'_>, Access); 2]) -> [Latched; 2] {
        let first = self.next;
        both.map(|(latch_spans, access)| self.acquire_after(first, latch_spans, access))
    }

    /// Requests a latch that waits only for those with ids below `bound`.
    fn acquire_after(
        &mut self,
        bound: LatchId,
        latch_spans: LatchSpans<'_>,
        access: Access,
    ) -> Latched {
        let id = self.next;
        self.next += 1;
        let mut blockers = self.conflicting(latch_spans, access);
        blockers.retain(|blocker| *blocker < bound);

        // The last of them to end wakes this request.
        for blocker in &blockers {
            if let Some(latch) = self.latches.get_mut(blocker) {
                latch.waiters.push(id);
            }
        }

        // A request that waits for nothing needs no channel.
        let (wake, receiver) = match blockers.is_empty() {
            true => (None, None),
            false => {
                let (sender, receiver) = oneshot::channel();
                (Some(sender), Some(receiver))
            }
        };

        self.enter(id, latch_spans, access, blockers.len(), wake);
        match receiver {
            None => Latched::Held(id),
            Some(receiver) => Latched::Waiting(id, receiver),
        }
    }

    /// Releases a latch, or stops waiting for it. The caller must send to the returned channels
    /// after it has released its mutex, so that the woken requests do not block on it.
    #[must_use]
    pub fn release(&mut self, id: LatchId) -> Vec<oneshot::Sender<()>> {
        let Some(latch) = self.latches.remove(&id) else { return Vec::new() };
        if matches!(latch.access, Access::Write(_)) {
            assert!(self.writes > 0, "more write latches released than taken");
            self.writes -= 1;
        }

        // Later requests must not find this latch any more.
        for key in &latch.keys {
            if let Some(ids) = self.by_key.get_mut(key) {
                ids.retain(|other| *other != id);
                if ids.is_empty() {
                    self.by_key.remove(key);
                }
            }
        }
        if latch.is_spanning {
            self.by_span.retain(|(_, other)| *other != id);
        }

        let mut wakers = Vec::new();
        for waiter in latch.waiters {
            // The waiting request may have given up.
            let Some(waiting) = self.latches.get_mut(&waiter) else { continue };
            assert!(waiting.blockers > 0, "a request that waits for nothing was not woken");
            waiting.blockers -= 1;
            if waiting.blockers == 0 {
                wakers.extend(waiting.wake.take());
            }
        }
        wakers
    }

    /// True if a read at the timestamp `at` conflicts with a running write. Writes that wait
    /// themselves do not count: they will find the read in the timestamp cache.
    pub fn blocks_read(&self, latch_spans: LatchSpans<'_>, at: Timestamp) -> bool {
        self.writes > 0 && self.blocks(latch_spans, Access::Read(at))
    }

    /// True if the access conflicts with a latch that is held.
    pub fn blocks(&self, latch_spans: LatchSpans<'_>, access: Access) -> bool {
        if self.latches.is_empty() {
            return false;
        }
        let blocks = |id: &LatchId| {
            self.latches.get(id).is_some_and(|l| l.blockers == 0 && l.access.conflicts(access))
        };

        let mut is_blocked = false;
        self.visit(latch_spans, &mut |id| is_blocked |= blocks(&id));
        is_blocked
    }

    /// The lowest timestamp that a running write to these keys may take.
    pub fn oldest_write(&self, latch_spans: LatchSpans<'_>) -> Timestamp {
        let mut oldest = Timestamp::MAX;
        if self.writes == 0 {
            return oldest;
        }
        self.visit(latch_spans, &mut |id| {
            if let Some(Latch { access: Access::Write(min), blockers: 0, .. }) =
                self.latches.get(&id)
            {
                oldest = oldest.min(*min);
            }
        });
        oldest
    }

    /// Closes a timestamp for later writes. Returns the highest one up to there that no running write may take.
    pub(super) fn close(&mut self, target: Timestamp) -> Timestamp {
        self.closed = self.closed.max(target);
        let bounds = self.latches.values().filter_map(|latch| match latch.access {
            Access::Write(min) if latch.blockers == 0 => Some(min.prev().max(latch.closed)),
            _ => None,
        });
        bounds.fold(self.closed, Timestamp::min)
    }

    pub(super) fn closed(&self) -> Timestamp {
        self.closed
    }

    /// Number of latches, held or waiting.
    pub fn len(&self) -> usize {
        self.latches.len()
    }

    /// True if there are no latches.
    pub fn is_empty(&self) -> bool {
        self.latches.is_empty()
    }

    /// Adds a latch to the indexes.
    fn enter(
        &mut self,
        id: LatchId,
        latch_spans: LatchSpans<'_>,
        access: Access,
        blockers: usize,
        wake: Option<oneshot::Sender<()>>,
    ) {
        // While there are no writes, reads need not search for conflicts.
        if matches!(access, Access::Write(_)) {
            self.writes += 1;
        }
        for key in latch_spans.keys {
            self.by_key.entry(key.clone()).or_default().push(id);
        }
        let spans = latch_spans.spans.iter().filter(|span| !span.is_empty());
        self.by_span.extend(spans.map(|span| (span.clone(), id)));

        let latch = Latch {
            access,
            closed: self.closed,
            keys: latch_spans.keys.to_vec(),
            is_spanning: !latch_spans.spans.is_empty(),
            blockers,
            waiters: Vec::new(),
            wake,
        };
        self.latches.insert(id, latch);
    }

    /// The latches that conflict with an access, each once.
    fn conflicting(&self, latch_spans: LatchSpans<'_>, access: Access) -> SmallVec<LatchId, 4> {
        let mut found = SmallVec::new();
        if self.latches.is_empty() {
            return found;
        }
        self.visit(latch_spans, &mut |id| {
            if self.latches.get(&id).is_some_and(|latch| latch.access.conflicts(access)) {
                found.push(id);
            }
        });

        // A latch on several of the keys was found several times, but blocks only once.
        found.sort_unstable();
        found.dedup();
        found
    }

    /// Calls `f` for all latches on overlapping keys. It may call it several times for one latch.
    fn visit(&self, latch_spans: LatchSpans<'_>, f: &mut dyn FnMut(LatchId)) {
        for key in latch_spans.keys {
            self.by_key.get(key).into_iter().flatten().for_each(|id| f(*id));
            self.by_span.iter().filter(|(s, _)| s.contains(key)).for_each(|(_, id)| f(*id));
        }
        for span in latch_spans.spans.iter().filter(|span| !span.is_empty()) {
            let bounds = (Bound::Included(&span.start), Bound::Excluded(&span.end));
            self.by_key.range(bounds).flat_map(|(_, ids)| ids).for_each(|id| f(*id));
            self.by_span.iter().filter(|(s, _)| s.overlaps(span)).for_each(|(_, id)| f(*id));
        }
    }
}
