//! The way of a scan through the stored versions.
//!
//! Forward, a key's versions come newest first, so the first one at or below the timestamp is the
//! row. Backward they come oldest first, so the row is the last one at or below it. A few unwanted
//! versions are stepped over, many are jumped over with a seek. Long stretches without rows
//! are jumped over from the second scan on ([`crate::dead_spans`]).

use super::STEPS_BEFORE_SEEK;
use crate::dead_spans::Sweep;
use crate::mvcc::layout::{seek_key, split_version_key};
use crate::mvcc::skip::VersionSkipper;
use crate::mvcc::version::RawVersion;
use crate::mvcc::{RowSink, ScanMode};
use crate::{KeyBuf, Keyspace, Snapshot, StorageResult};
use base::{Key, Timestamp};
use std::ops::ControlFlow;

/// A seek takes about as long as so many steps.
const STEPS_PER_SEEK: u64 = 8;

/// A reader that finds more keys with newer versions is an old one, and their list is of no use.
pub(super) const NEWER_KEYS_MAX: usize = 32;

pub(super) struct Walk {
    pub(super) sweep: Sweep,
    pub(super) at: Timestamp,
    reverse: bool,
    state: State,
    skipper: VersionSkipper,
    /// Forward: scratch for seeks. Backward: the row's key.
    pub(super) key: KeyBuf,
    /// Backward only: the row's stored value and timestamp.
    pub(super) entry: Vec<u8>,
    pub(super) entry_ts: Timestamp,
    /// Backward only: the steps of the iterator when it stood on that version.
    pub(super) entry_steps: u64,
    pub(super) has_passed_newer: bool,
    /// While it is set, it gets the keys that have newer versions, up to one more than [`NEWER_KEYS_MAX`].
    pub(super) newer_keys: Option<Vec<Key>>,
    /// The rows that it has found, and the steps that have led to them. One step may find many.
    pub(super) rows: u64,
    useful_steps: u64,
}

/// The key of a row, the timestamp of its version, and what is stored there.
pub(super) type FoundRow<'a> = (&'a [u8], Timestamp, RawVersion<'a>);

#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    /// Has not moved yet.
    Start,
    /// Forward only: the iterator stands on the first version of a key that was not looked at yet, or
    /// at the end.
    Before,
    /// Forward: the iterator stands on the row. Backward: it stands before the row's versions, and
    /// the row is in the buffers.
    OnRow,
    /// No more rows.
    End,
}

impl Walk {
    /// Over `[lower, upper)`, which is not empty.
    #[inline]
    pub(super) fn new(
        snapshot: &Snapshot,
        bounds: (&[u8], &[u8]),
        at: Timestamp,
        mode: ScanMode,
    ) -> Walk {
        Walk {
            sweep: Sweep::new(snapshot, Keyspace::Data, bounds, at, mode),
            at,
            reverse: mode == ScanMode::Backward,
            state: State::Start,
            skipper: VersionSkipper::default(),

            key: KeyBuf::new(),
            entry: Vec::new(),
            entry_ts: Timestamp::ZERO,
            entry_steps: 0,

            has_passed_newer: false,
            newer_keys: None,
            rows: 0,
            useful_steps: 0,
        }
    }

    /// What history has cost it so far, in steps.
    pub(super) fn waste(&self) -> u64 {
        let seeks = self.skipper.seeks + self.sweep.jumps;
        self.sweep.steps().saturating_sub(self.useful_steps + 1) + seeks * STEPS_PER_SEEK
    }

    fn count_rows(&mut self, rows: usize) {
        self.rows += rows as u64;
        self.useful_steps += 1;
    }

    /// The next row, uncopied.
    pub(super) fn next_row(&mut self) -> StorageResult<Option<FoundRow<'_>>> {
        if !self.advance()? {
            return Ok(None);
        }
        self.count_rows(1);

        // The iterator stands before the row already, so the row comes from the buffers.
        if self.reverse {
            return Ok(Some((&self.key, self.entry_ts, RawVersion::parse(&self.entry)?)));
        }
        let (key, ts) = split_version_key(self.sweep.iter.key())?;
        Ok(Some((key, ts, RawVersion::parse(self.sweep.iter.value())?)))
    }

    /// Goes on with the first row at or behind this key, which may not lie before the last row that was
    /// read. Forward only.
    pub(super) fn skip_to(&mut self, key: &[u8]) -> StorageResult<()> {
        let is_valid = match self.state {
            State::Start => self.sweep.skip_to(key)?,
            // The row behind the last one is often the next that is wanted.
            State::OnRow if split_version_key(self.sweep.iter.key())?.0 < key => self.next_key()?,
            State::OnRow | State::Before => self.sweep.iter.valid(),
            State::End => return Ok(()),
        };

        // One step was not enough: the wanted key may be far away.
        if is_valid && split_version_key(self.sweep.iter.key())?.0 < key {
            self.sweep.meet();
            self.sweep.skip_to(key)?;
        }
        self.state = State::Before;
        Ok(())
    }

    /// See [`super::Scan::feed`].
    pub(super) fn feed(&mut self, sink: &mut impl RowSink) -> StorageResult<ControlFlow<()>> {
        if !self.reverse {
            return self.feed_forward(sink);
        }
        while let Some((key, _, version)) = self.next_row()? {
            if sink.row(key, version.value.unwrap_or_default()).is_break() {
                return Ok(ControlFlow::Break(()));
            }
        }
        Ok(ControlFlow::Continue(()))
    }

    /// The loop of all large scans: an entry that is a row is looked at once.
    fn feed_forward(&mut self, sink: &mut impl RowSink) -> StorageResult<ControlFlow<()>> {
        let mut is_valid = match self.state {
            State::Start => self.sweep.start()?,
            State::Before => self.sweep.iter.valid(),
            State::OnRow => self.next_key()?,
            State::End => false,
        };
        while is_valid {
            if let Some(rows) = self.sweep.iter.rows(self.at) {
                let (taken, flow) = sink.rows(rows.clone());
                let last = rows.entry(taken.max(1) - 1);
                self.count_rows(taken);
                self.sweep.meet();

                // Older versions of the last row may follow.
                self.sweep.iter.go_to(last);
                self.sweep.meet_visible(split_version_key(self.sweep.iter.key())?.1);
                if flow.is_break() {
                    self.state = State::OnRow;
                    return Ok(flow);
                }
                is_valid = self.next_key()?;
                continue;
            }

            let (key, ts) = split_version_key(self.sweep.iter.key())?;
            if ts > self.at {
                // Newer than what is read: go to the version that counts, if there is one.
                is_valid = self.settle_forward(true)?;
                continue;
            }

            // This is the version that the reader sees. Without a value the row is deleted.
            let value = RawVersion::parse(self.sweep.iter.value())?.value;
            let flow = value.map(|value| sink.row(key, value));
            match flow {
                Some(_) => {
                    self.count_rows(1);
                    self.sweep.meet_visible(ts);
                }
                None => self.sweep.pass(ts),
            }
            if flow.is_some_and(|flow| flow.is_break()) {
                // The visitor has read this row, so a later call goes on behind it.
                self.state = State::OnRow;
                return Ok(ControlFlow::Break(()));
            }
            is_valid = self.next_key()?;
        }
        self.state = State::End;
        Ok(ControlFlow::Continue(()))
    }

    /// Goes to the next live row; false at the end.
    fn advance(&mut self) -> StorageResult<bool> {
        let found = match (self.state, self.reverse) {
            (State::End, _) => false,
            (State::Start, false) => {
                let is_valid = self.sweep.start()?;
                self.settle_forward(is_valid)?
            }
            (State::Before, _) => {
                let is_valid = self.sweep.iter.valid();
                self.settle_forward(is_valid)?
            }
            (State::OnRow, false) => {
                let is_valid = self.next_key()?;
                self.settle_forward(is_valid)?
            }
            (State::Start, true) => {
                self.sweep.start()?;
                self.settle_backward()?
            }

            // The iterator stands before the last row already.
            (State::OnRow, true) => self.settle_backward()?,
        };

        self.state = if found { State::OnRow } else { State::End };
        Ok(found)
    }

    /// From the first version of a key, finds the next live row at or behind it.
    fn settle_forward(&mut self, mut is_valid: bool) -> StorageResult<bool> {
        let mut steps = 0;
        while is_valid {
            let (key, ts) = split_version_key(self.sweep.iter.key())?;

            // Too new. Usually few versions are: only after some steps does a seek cost less.
            if ts > self.at {
                self.has_passed_newer = true;
                note_newer(&mut self.newer_keys, key);
                steps += 1;
                let is_far = steps == STEPS_BEFORE_SEEK;
                if is_far {
                    steps = 0;
                    self.key = seek_key(key, self.at);
                }
                self.sweep.meet();
                is_valid = if is_far {
                    self.sweep.iter.seek(&self.key)?
                } else {
                    self.sweep.iter.next()?
                };
                is_valid = self.sweep.settle(is_valid)?;
                continue;
            }

            // This is the version that the reader sees. If it is a tombstone, the key has no row.
            steps = 0;
            if RawVersion::parse(self.sweep.iter.value())?.value.is_some() {
                self.sweep.meet_visible(ts);
                return Ok(true);
            }
            self.sweep.pass(ts);
            is_valid = self.next_key()?;
        }
        Ok(false)
    }

    /// Moves to the first version of the next key that may be a row.
    #[inline]
    fn next_key(&mut self) -> StorageResult<bool> {
        let is_valid = self.skipper.next_key(&mut self.sweep.iter)?;
        self.sweep.settle(is_valid)
    }
}

/// See [`Walk::newer_keys`].
pub(super) fn note_newer(keys: &mut Option<Vec<Key>>, key: &[u8]) {
    if let Some(keys) = keys.as_mut().filter(|keys| keys.len() <= NEWER_KEYS_MAX)
        && keys.last().is_none_or(|last| &last[..] != key)
    {
        keys.push(Key::copy_from(key));
    }
}
