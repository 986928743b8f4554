//! Reads of spans at one timestamp, both ways: live rows only.
//!
//! Forward, a key's versions come newest first, so the first one at or below the timestamp is the
//! row. Backward they come oldest first, so the row is the last one at or below it. A few unwanted
//! versions are stepped over, many are jumped over with a seek. Long stretches without rows
//! are jumped over from the second scan on ([`crate::dead_spans`]).

mod backward;
mod hot;

use super::layout::{seek_key, split_version_key};
use super::sink::{Each, RowSink, Visitor};
use super::skip::VersionSkipper;
use super::version::{RawVersion, Version};
use super::visit::ScanMode;
use crate::dead_spans::Sweep;
use crate::{KeyBuf, Keyspace, Snapshot, StorageResult};
use base::{Key, Span, Timestamp};
use std::ops::ControlFlow;

/// Unwanted versions that are stepped over before a seek is cheaper.
pub(super) const STEPS_BEFORE_SEEK: usize = 6;

/// A running scan.
pub struct Scan {
    sweep: Sweep,
    span: Span,
    at: Timestamp,
    reverse: bool,
    state: State,
    skipper: VersionSkipper,
    /// Forward: scratch for seeks. Backward: the row's key.
    key: KeyBuf,
    /// Backward only: the row's stored value and timestamp.
    entry: Vec<u8>,
    entry_ts: Timestamp,
    /// Backward only: the steps of the iterator when it stood on that version.
    entry_steps: u64,
    has_passed_newer: bool,
}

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
    /// Forward only: a hot span has served the rows before `key`, and the iterator has not moved.
    Deferred,
    /// No more rows.
    End,
}

impl Scan {
    /// Starts before the first row of the span, or behind the last one if `reverse`.
    pub fn new(snapshot: &Snapshot, span: &Span, at: Timestamp, reverse: bool) -> Scan {
        let mode = if reverse { ScanMode::Backward } else { ScanMode::Forward };
        Scan::with_mode(snapshot, span, at, mode)
    }

    /// With [`ScanMode::ThroughMany`], the scan caches all that it reads, and not only the rest of a long span.
    #[inline]
    pub fn with_mode(snapshot: &Snapshot, span: &Span, at: Timestamp, mode: ScanMode) -> Scan {
        let state = if span.is_empty() { State::End } else { State::Start };
        let reverse = mode == ScanMode::Backward;
        Scan {
            sweep: Sweep::new(snapshot, Keyspace::Data, (&span.start, &span.end), at, mode),
            span: span.clone(),
            at,
            reverse,
            state,
            skipper: VersionSkipper::default(),
            key: KeyBuf::new(),
            entry: Vec::new(),
            entry_ts: Timestamp::ZERO,
            entry_steps: 0,
            has_passed_newer: false,
        }
    }

    /// True if it has passed a version above its timestamp.
    pub fn has_passed_newer(&self) -> bool {
        self.has_passed_newer
    }

    /// The entries that it has stepped over so far, RocksDB's own tombstones included.
    pub fn steps(&self) -> u64 {
        self.sweep.steps()
    }

    /// The next row, copied out.
    #[expect(clippy::should_implement_trait, reason = "a step can fail")]
    pub fn next(&mut self) -> StorageResult<Option<(Key, Version)>> {
        if !self.advance()? {
            return Ok(None);
        }

        // The iterator stands before the row already, so the row comes from the buffers.
        if self.reverse {
            let version = RawVersion::parse(&self.entry)?.to_version(self.entry_ts);
            return Ok(Some((Key::copy_from(&self.key), version)));
        }
        let (key, ts) = split_version_key(self.sweep.iter.key())?;
        let version = RawVersion::parse(self.sweep.iter.value())?.to_version(ts);
        Ok(Some((Key::copy_from(key), version)))
    }

    /// Goes on with the first row at or behind this key, which may not lie before the last row that was
    /// read. Forward only.
    pub fn skip_to(&mut self, key: &[u8]) -> StorageResult<()> {
        let is_valid = match self.state {
            State::Start | State::Deferred => self.sweep.skip_to(key)?,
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

    /// Calls `f` with the key and value of each row, uncopied, until it breaks or the rows end
    /// (`Continue`). The row that broke counts as read: a later call goes on behind it.
    pub fn visit(&mut self, f: &mut Visitor<'_>) -> StorageResult<ControlFlow<()>> {
        self.feed(&mut Each(f))
    }

    /// Gives the rows to a sink, uncopied, until it breaks or the rows end (`Continue`). A later call goes on
    /// behind the last row that the sink has taken.
    pub fn feed(&mut self, sink: &mut impl RowSink) -> StorageResult<ControlFlow<()>> {
        if !self.reverse {
            return match self.state {
                State::Start => self.feed_from_start(sink),
                _ => self.feed_forward(sink),
            };
        }
        while self.advance()? {
            // `advance` stops only on live rows, so there is always a value.
            let value = RawVersion::parse(&self.entry)?.value.unwrap_or_default();
            if sink.row(&self.key, value).is_break() {
                return Ok(ControlFlow::Break(()));
            }
        }
        Ok(ControlFlow::Continue(()))
    }

    /// The loop of all large scans: an entry that is a row is looked at once.
    fn feed_forward(&mut self, sink: &mut impl RowSink) -> StorageResult<ControlFlow<()>> {
        let mut is_valid = match self.state {
            State::Start => self.sweep.start()?,
            State::Deferred => self.catch_up()?,
            State::Before => self.sweep.iter.valid(),
            State::OnRow => self.next_key()?,
            State::End => false,
        };
        while is_valid {
            if let Some(rows) = self.sweep.iter.rows(self.at) {
                let (taken, flow) = sink.rows(rows.clone());
                let last = rows.entry(taken.max(1) - 1);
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
                Some(_) => self.sweep.meet_visible(ts),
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
            (State::Deferred, _) => {
                let is_valid = self.catch_up()?;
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
