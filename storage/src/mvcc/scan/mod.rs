//! Reads of spans at one timestamp, both ways: live rows only.
//!
//! A scan consists of legs. Each is a hot span ([`hot`]), or a [`walk`] through the store up to the next one.

mod backward;
mod hot;
mod walk;

use super::sink::{Each, RowSink, Visitor};
use super::version::Version;
use super::visit::ScanMode;
use crate::cache::hot_spans::{self, Leg};
use crate::{KeyBuf, Snapshot, StorageResult};
use base::{Key, Span, Timestamp};
use std::ops::ControlFlow;
use walk::Walk;

/// Unwanted versions that are stepped over before a seek is cheaper.
pub(super) const STEPS_BEFORE_SEEK: usize = 6;

/// A running scan.
pub struct Scan {
    snapshot: Snapshot,
    at: Timestamp,
    mode: ScanMode,
    /// The walk in which it has paused.
    walk: Option<Walk>,
    /// The borders of the keys that are left besides.
    lower: KeyBuf,
    upper: KeyBuf,
    /// These two are those of the walks that have ended.
    steps: u64,
    has_passed_newer: bool,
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
        Scan {
            snapshot: snapshot.clone(),
            at,
            mode,
            walk: None,
            lower: KeyBuf::from(&span.start[..]),
            upper: KeyBuf::from(&span.end[..]),
            steps: 0,
            has_passed_newer: false,
        }
    }

    /// True if it has passed a version above its timestamp.
    pub fn has_passed_newer(&self) -> bool {
        self.has_passed_newer || self.walk.as_ref().is_some_and(|walk| walk.has_passed_newer)
    }

    /// The stored entries that it has stepped over so far, RocksDB's own tombstones included.
    pub fn steps(&self) -> u64 {
        self.steps + self.walk.as_ref().map_or(0, |walk| walk.sweep.steps())
    }

    /// The next row, copied out. From here on the scan reads the store alone.
    #[expect(clippy::should_implement_trait, reason = "a step can fail")]
    pub fn next(&mut self) -> StorageResult<Option<(Key, Version)>> {
        while let Some(walk) = self.walk_on() {
            if let Some((key, ts, version)) = walk.next_row()? {
                return Ok(Some((Key::copy_from(key), version.to_version(ts))));
            }
            self.end_walk();
        }
        Ok(None)
    }

    /// Goes on with the first row at or behind this key, which may not lie before the last row that was
    /// read. Forward only. From here on the scan reads the store alone.
    pub fn skip_to(&mut self, key: &[u8]) -> StorageResult<()> {
        if self.has_keys_left() && &self.lower[..] <= key {
            self.end_walk();
        }
        self.walk_on().map_or(Ok(()), |walk| walk.skip_to(key))
    }

    /// Calls `f` with the key and value of each row, uncopied, until it breaks or the rows end
    /// (`Continue`). The row that broke counts as read: a later call goes on behind it.
    pub fn visit(&mut self, f: &mut Visitor<'_>) -> StorageResult<ControlFlow<()>> {
        self.feed(&mut Each(f))
    }

    /// Gives the rows to a sink, uncopied, until it breaks or the rows end (`Continue`). A later call goes on
    /// behind the last row that the sink has taken.
    pub fn feed(&mut self, sink: &mut impl RowSink) -> StorageResult<ControlFlow<()>> {
        let mut flow = match &mut self.walk {
            Some(walk) => walk.feed(sink)?,
            None => ControlFlow::Continue(()),
        };
        while flow.is_continue() && self.has_keys_left() {
            self.end_walk();
            let rest = (&self.lower[..], &self.upper[..]);
            flow = match hot_spans::next_leg(&self.snapshot, rest, self.is_backward(), self.at) {
                (Leg::Hot(span), border) => self.feed_hot(&span, border, sink)?,
                (Leg::TooNew, border) => self.begin_walk(border).feed(sink)?,
                (Leg::Free, border) => self.feed_free(border, sink)?,
            };
        }
        Ok(flow)
    }

    fn is_backward(&self) -> bool {
        self.mode == ScanMode::Backward
    }

    fn has_keys_left(&self) -> bool {
        self.lower[..] < self.upper[..]
    }

    /// The borders of the leg that ends at this one.
    fn leg<'a>(&'a self, border: &'a [u8]) -> (&'a [u8], &'a [u8]) {
        if self.is_backward() { (border, &self.upper) } else { (&self.lower, border) }
    }

    fn pass(&mut self, border: KeyBuf) {
        *(if self.is_backward() { &mut self.upper } else { &mut self.lower }) = border;
    }

    fn begin_walk(&mut self, border: KeyBuf) -> &mut Walk {
        let walk = Walk::new(&self.snapshot, self.leg(&border), self.at, self.mode);
        self.pass(border);
        self.walk.insert(walk)
    }

    /// The present walk, or one through all keys that are left.
    fn walk_on(&mut self) -> Option<&mut Walk> {
        if self.walk.is_none() && self.has_keys_left() {
            self.begin_walk(if self.is_backward() { &self.lower } else { &self.upper }.clone());
        }
        self.walk.as_mut()
    }

    fn end_walk(&mut self) {
        (self.steps, self.has_passed_newer) = (self.steps(), self.has_passed_newer());
        self.walk = None;
    }
}
