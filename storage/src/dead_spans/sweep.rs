//! The way of one scan through a span: it reads the *segments* between dead spans, and notes new ones.
//!
//! ```text
//!   │ segment │▒▒▒▒▒▒ dead ▒▒▒▒▒▒│ segment ····· passed ····· row │▒▒▒ dead ▒▒▒│ segment │
//! ```
//!
//! Each segment has an iterator with bounds of its own. Without them one step of RocksDB would run on through all
//! of its tombstones in the next dead span.
//!
//! The scan tells the sweep about every key that it meets: **what it passes without a word counts as dead.**

use super::map::{Bound, Chain, Reader};
use super::{Kind, behind_row};
use crate::mvcc::ScanMode;
use crate::{Iter, KeyBuf, Keyspace, Snapshot, StorageResult};
use base::Timestamp;
use base::zoo::Bug;

/// An iterator over a span that leaves out its dead spans.
pub(crate) struct Sweep {
    /// Over the present segment. Call [`Sweep::settle`] when it has left that.
    pub(crate) iter: Iter,
    route: Route,
    passed: Passed,
    /// Steps in the earlier segments.
    steps_before: u64,
    /// Over dead spans.
    pub(crate) jumps: u64,
    takes_notes: bool,
}

/// The segments of a span.
struct Route {
    snapshot: Snapshot,
    keyspace: Keyspace,
    at: Timestamp,
    mode: ScanMode,
    /// What is left of the span, with the present segment.
    lower: KeyBuf,
    upper: Bound,
    /// The dead spans at which the present segment ends.
    ahead: Option<Chain>,
    /// Backward: `since` of the dead span that begins at `upper`.
    since_above: Timestamp,
    /// The present segment begins at a dead span.
    has_jumped: bool,
}

/// The stretch without rows in which the scan is.
#[derive(Default)]
struct Passed {
    is_open: bool,
    /// Where the scan has entered it.
    from: Bound,
    /// The newest version that it rests on.
    since: Timestamp,
    /// The steps of the iterator before it.
    steps: u64,
    /// It begins at a dead span.
    is_attached: bool,
}

impl Sweep {
    /// Over `[lower, upper)`, for a reader at the timestamp. Both bounds lie between keys.
    pub(crate) fn new(
        snapshot: &Snapshot,
        keyspace: Keyspace,
        (lower, upper): (&[u8], &[u8]),
        at: Timestamp,
        mode: ScanMode,
    ) -> Sweep {
        let mut route = Route {
            snapshot: snapshot.clone(),
            keyspace,
            at,
            mode,
            lower: KeyBuf::from(lower),
            upper: Bound::border(upper),
            ahead: None,
            since_above: Timestamp::ZERO,
            has_jumped: false,
        };

        let iter = route.segment();
        Sweep {
            iter,
            route,
            passed: Passed::default(),
            steps_before: 0,
            jumps: 0,
            takes_notes: true,
        }
    }

    /// For a caller that does not tell what it meets.
    pub(crate) fn without_notes(self) -> Sweep {
        Sweep { takes_notes: false, ..self }
    }

    /// The entries that were stepped over so far, those that only the store sees included.
    pub(crate) fn steps(&self) -> u64 {
        self.steps_before + self.iter.steps()
    }

    /// Goes to the first entry in the direction of the scan.
    pub(crate) fn start(&mut self) -> StorageResult<bool> {
        let is_valid = self.enter()?;
        self.settle(is_valid)
    }

    /// Goes to the next entry in the direction of the scan.
    #[inline]
    pub(crate) fn step(&mut self) -> StorageResult<bool> {
        let is_valid =
            if self.route.is_backward() { self.iter.prev()? } else { self.iter.next()? };
        self.settle(is_valid)
    }

    /// After a move of the iterator: if it has left its segment, goes to the first entry of the next ones.
    #[inline]
    pub(crate) fn settle(&mut self, is_valid: bool) -> StorageResult<bool> {
        if is_valid { Ok(true) } else { self.next_segment() }
    }

    /// Goes forward to the first entry at or behind a border between keys.
    pub(crate) fn skip_to(&mut self, key: &[u8]) -> StorageResult<bool> {
        if key <= &self.route.lower[..] {
            return self.start();
        }
        if key >= self.route.segment_bounds().1 {
            (self.route.lower, self.route.has_jumped) = (KeyBuf::from(key), false);
            self.replace_iter();
            return self.start();
        }

        self.open(Bound::border(key), Timestamp::ZERO, self.iter.steps());
        let is_valid = self.iter.seek(key)?;
        self.settle(is_valid)
    }

    fn next_segment(&mut self) -> StorageResult<bool> {
        loop {
            self.note_to_end();
            if !self.route.jump() {
                return Ok(false);
            }
            self.jumps += 1;
            self.replace_iter();
            if self.enter()? {
                return Ok(true);
            }
        }
    }

    fn replace_iter(&mut self) {
        self.steps_before = self.steps();
        self.iter = self.route.segment();
    }

    /// Goes to the first entry of the present segment.
    fn enter(&mut self) -> StorageResult<bool> {
        let route = &self.route;
        if route.is_over() {
            self.passed.is_open = false;
            return Ok(false);
        }

        // Backward, the dead span above may hold the older versions of the first key.
        let (from, since) = match route.is_backward() {
            false => (Bound::border(&route.lower), Timestamp::ZERO),
            true => {
                let key = route.kind().border_behind(&route.upper);
                let since = if route.upper.is_in_row { route.since_above } else { Timestamp::ZERO };
                (Bound { key, is_in_row: false }, since)
            }
        };
        self.open(from, since, self.iter.steps());
        self.passed.is_attached = self.route.has_jumped;
        if self.route.is_backward() { self.iter.seek_to_last() } else { self.iter.seek_to_first() }
    }

    fn open(&mut self, from: Bound, since: Timestamp, steps: u64) {
        self.passed = Passed { is_open: self.takes_notes, from, since, steps, is_attached: false };
    }

    /// Like [`Sweep::open`], without an allocation: scans do this for each row.
    fn reopen(passed: &mut Passed, key: [&[u8]; 2], is_in_row: bool, steps: u64) {
        passed.from.key.clear();
        key.into_iter().for_each(|part| passed.from.key.extend_from_slice_copy(part));
        (passed.from.is_in_row, passed.steps) = (is_in_row, steps);
        (passed.is_open, passed.is_attached, passed.since) = (true, false, Timestamp::ZERO);
    }

    fn is_long(&self, steps: u64) -> bool {
        let Passed { is_open, steps: before, .. } = self.passed;
        is_open && steps.saturating_sub(before) >= self.route.kind().steps_min(&self.route.snapshot)
    }

    /// Notes the passed stretch, which reaches the end of the segment.
    fn note_to_end(&mut self) {
        // Between two dead spans even a short one saves a jump.
        let is_long = self.is_long(self.iter.steps());
        let connects = self.passed.is_open && self.passed.is_attached && self.route.ahead.is_some();
        self.passed.is_open = false;
        if !is_long && !connects {
            return;
        }

        let (route, Passed { from, since, .. }) = (&self.route, &self.passed);
        let (lower, upper) = route.segment_bounds();
        match &route.ahead {
            _ if route.is_backward() => {
                route.note(&Bound::border(lower), &from.key, *since, is_long)
            }
            // The dead span ahead vouches for the rest of the key in which it begins.
            Some(Chain { start, since: ahead, .. }) if start.is_in_row => {
                route.note(from, &route.kind().border_behind(start), *since.max(ahead), is_long);
            }
            _ => route.note(from, upper, *since, is_long),
        }
    }
}

// What a forward scan tells. The iterator stands on the entry that it speaks of.

impl Sweep {
    /// The key is not dead: it is a row or an intent, or has a version that is too new for the reader.
    #[inline]
    pub(crate) fn meet(&mut self) -> u64 {
        let steps = self.iter.steps();
        if self.is_long(steps) {
            let (route, Passed { from, since, .. }) = (&self.route, &self.passed);
            route.note(from, route.kind().row(self.iter.key()), *since, true);
        }
        self.passed.is_open = false;
        steps
    }

    /// The same for an intent, or for the version that the reader sees: what follows of its key is dead.
    #[inline]
    pub(crate) fn meet_visible(&mut self, ts: Timestamp) {
        let steps = self.meet();
        let is_in_row = self.route.keyspace == Keyspace::Data;
        Sweep::reopen(&mut self.passed, [self.iter.key(), &[0]], is_in_row, steps);
        self.passed.since = ts;
    }

    /// The version that the reader sees is a tombstone.
    #[inline]
    pub(crate) fn pass(&mut self, ts: Timestamp) {
        match self.passed.is_open {
            true => self.passed.since = self.passed.since.max(ts),
            false => self.meet_visible(ts),
        }
    }
}

// What a backward scan tells, besides [`Sweep::pass`].

impl Sweep {
    /// The key `row` is not dead. `visible` is the timestamp of the version that the reader sees, and `steps` were
    /// those of the iterator when it stood there.
    pub(crate) fn meet_backward(&mut self, row: &[u8], visible: Option<Timestamp>, steps: u64) {
        if self.is_long(steps) {
            let start = match visible {
                Some(ts) => self.route.kind().behind(&[row, &(!ts.0).to_be_bytes()].concat()),
                None if self.route.keyspace == Keyspace::Data => Bound::border(&behind_row(row)),
                None => self.route.kind().behind(row),
            };
            let since = self.passed.since.max(visible.unwrap_or_default());
            self.route.note(&start, &self.passed.from.key, since, true);
        }
        Sweep::reopen(&mut self.passed, [row, &[]], false, steps);
    }

    /// The scan may end here. The step that left the last row may have been a long one.
    pub(crate) fn pause_backward(&mut self) {
        if !self.iter.valid() {
            self.note_to_end();
        } else if self.is_long(self.iter.steps()) {
            let (route, Passed { from, since, .. }) = (&self.route, &self.passed);
            route.note(&route.kind().behind(self.iter.key()), &from.key, *since, true);
        }
    }
}

impl Route {
    fn kind(&self) -> Kind {
        Kind::of(self.keyspace)
    }

    fn is_backward(&self) -> bool {
        self.mode == ScanMode::Backward
    }

    fn is_over(&self) -> bool {
        self.upper.key <= self.lower
    }

    fn segment_bounds(&self) -> (&[u8], &[u8]) {
        match &self.ahead {
            Some(chain) if self.is_backward() => (&chain.end, &self.upper.key),
            Some(chain) => (&self.lower, &chain.start.key),
            None => (&self.lower, &self.upper.key),
        }
    }

    /// Finds the next segment that is not empty, and returns an iterator over it.
    fn segment(&mut self) -> Iter {
        loop {
            self.ahead = self.find();
            let (lower, upper) = self.segment_bounds();
            if lower < upper || !self.jump() {
                break;
            }
        }

        // Copies of entries in memory (see `cache::pages`) serve forward scans only.
        let (lower, upper) = self.segment_bounds();
        match (self.mode, self.keyspace) {
            (ScanMode::Backward, _) => self.snapshot.iter(self.keyspace, lower, upper),
            (ScanMode::ThroughMany, Keyspace::Data) => self.snapshot.scan_whole(lower, upper),
            (_, Keyspace::Data) => self.snapshot.scan(lower, upper),
            (mode, _) => self.snapshot.scan_locks(lower, upper, mode == ScanMode::ThroughMany),
        }
    }

    /// Leaves the present segment and the dead spans ahead. False if there are none.
    fn jump(&mut self) -> bool {
        let Some(chain) = self.ahead.take() else { return false };
        match self.is_backward() {
            true => (self.upper, self.since_above) = (chain.start, chain.since),
            false => self.lower = chain.end,
        }
        self.has_jumped = true;
        true
    }

    /// The next dead spans that are worth a jump: rule 3.
    fn find(&self) -> Option<Chain> {
        if self.is_over() {
            return None;
        }
        let at = if Bug::DeadSpanTooYoung.is_planted() { Timestamp::MAX } else { self.at };
        let (kind, snapshot) = (self.kind(), &self.snapshot);
        let (reader, rest) =
            (Reader { at, contains: snapshot.begun }, (&self.lower[..], &self.upper.key[..]));

        loop {
            let chain =
                kind.look(snapshot, rest.0, |spans| spans.find(rest, self.is_backward(), reader))??;
            if chain.is_long {
                return Some(chain);
            }

            // Writes have cut it. It is measured once, so that scans do not jump over scraps for ever.
            let start = &chain.start;
            if snapshot.takes_steps(self.keyspace, &start.key, &chain.end, kind.steps_min(snapshot))
            {
                kind.look(snapshot, rest.0, |spans| spans.confirm(&start.key));
                return Some(chain);
            }
            kind.look(snapshot, rest.0, |spans| {
                spans.cut(kind.border_before(start), &Bound::border(&chain.end))
            });
        }
    }

    fn note(&self, start: &Bound, end: &[u8], since: Timestamp, is_long: bool) {
        if start.key[..] < *end {
            self.kind().keep(&self.snapshot, start, end, since, is_long);
        }
    }
}
