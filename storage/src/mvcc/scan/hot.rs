//! The beginning of a forward scan, which reads or makes a hot span ([`crate::cache::hot_spans`]).

use super::{Scan, State};
use crate::cache::hot_spans::{self, HotSpan, Lookup};
use crate::counts::Event;
use crate::dead_spans::behind_row;
use crate::mvcc::RowSink;
use crate::{KeyBuf, Keyspace, StorageResult};
use base::zoo::Bug;
use base::{StoredRows, Timestamp};
use std::ops::ControlFlow;

/// A seek takes about as long as so many steps.
const STEPS_PER_SEEK: u64 = 8;
/// The rows of a longer scan would hardly fit.
const STEPS_MAX: u64 = 2_048;

/// Copies the rows that a sink takes, while they fit.
struct Recorder<'a, S> {
    sink: &'a mut S,
    copy: Option<HotSpan>,
}

impl<S: RowSink> RowSink for Recorder<'_, S> {
    fn row(&mut self, key: &[u8], value: &[u8]) -> ControlFlow<()> {
        self.copy.take_if(|copy| !copy.push(key, value));
        self.sink.row(key, value)
    }

    fn rows(&mut self, rows: StoredRows<'_>) -> (usize, ControlFlow<()>) {
        if self.copy.is_some() { self.each(&rows) } else { self.sink.rows(rows) }
    }
}

impl Scan {
    pub(super) fn feed_from_start(
        &mut self,
        sink: &mut impl RowSink,
    ) -> StorageResult<ControlFlow<()>> {
        let found = match hot_spans::find(self.sweep.snapshot(), &self.span.start, self.at) {
            Lookup::TooNew => return self.feed_forward(sink),
            Lookup::Missing => None,
            Lookup::Found(hot, end) => match self.feed_hot(&hot, end, sink) {
                Some(flow) => return Ok(flow),
                None => Some(hot),
            },
        };

        // A span that was too short grows on the same terms as a new one.
        let is_wanted = self.sweep.snapshot().caches.candidates.take(&self.span.start);
        let flow = match is_wanted && self.at < Timestamp::MAX {
            true => self.feed_and_keep(found.as_deref(), sink)?,
            false => self.feed_forward(sink)?,
        };

        let caches = &self.sweep.snapshot().caches;
        let seeks = self.skipper.seeks + self.sweep.jumps;
        let waste = self.skipper.passed + seeks * STEPS_PER_SEEK;
        if !is_wanted && waste >= caches.hot_span_steps && self.steps() <= STEPS_MAX {
            caches.candidates.add(&self.span.start);
        }
        Ok(flow)
    }

    /// `None` if the sink wants more, and the scan goes on behind the span.
    fn feed_hot(
        &mut self,
        hot: &HotSpan,
        end: KeyBuf,
        sink: &mut impl RowSink,
    ) -> Option<ControlFlow<()>> {
        self.sweep.snapshot().count(Keyspace::Data, Event::PageHit);
        self.state = State::Deferred;
        let mut rows = hot.rows(&self.span.start, &self.span.end);
        if let Some((last, _)) = rows.find(|(key, value)| sink.row(key, value).is_break()) {
            self.key = behind_row(last);
            return Some(ControlFlow::Break(()));
        }

        self.key = end;
        (self.key[..] >= self.span.end[..]).then(|| {
            self.state = State::End;
            ControlFlow::Continue(())
        })
    }

    fn feed_and_keep(
        &mut self,
        front: Option<&HotSpan>,
        sink: &mut impl RowSink,
    ) -> StorageResult<ControlFlow<()>> {
        let mut copy = HotSpan::default();
        let fits = front.is_none_or(|hot| {
            hot.rows(&self.span.start, &self.span.end).all(|(key, value)| copy.push(key, value))
        });
        let mut recorder = Recorder { sink, copy: fits.then_some(copy) };
        let flow = self.feed_forward(&mut recorder)?;

        let is_current = !self.has_passed_newer || Bug::HotSpanOfOldSnapshot.is_planted();
        if let Some(copy) = recorder.copy.filter(|_| is_current) {
            let stop = copy.last_key().filter(|_| flow.is_break()).map(behind_row);
            let end = stop.as_deref().unwrap_or(&self.span.end[..]);
            hot_spans::keep(self.sweep.snapshot(), (&self.span.start, end), self.at, copy);
        }
        Ok(flow)
    }

    /// Moves the iterator to where the hot span was left.
    pub(super) fn catch_up(&mut self) -> StorageResult<bool> {
        self.sweep.skip_to(&self.key)
    }
}
