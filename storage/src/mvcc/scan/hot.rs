//! The legs of a scan that read or make hot spans ([`crate::cache::hot_spans`]).

use super::Scan;
use super::walk::{NEWER_KEYS_MAX, Walk};
use crate::cache::hot_spans::{self, Candidate, FILLED_BYTES, HotRow, HotSpan, Known};
use crate::counts::Event;
use crate::dead_spans::behind_row;
use crate::mvcc::{self, RowSink, ScanMode};
use crate::{KeyBuf, Keyspace, Snapshot, StorageResult};
use base::zoo::Bug;
use base::{Key, Span, Timestamp};
use std::ops::ControlFlow::{self, Continue};

/// The rows of a walk with no more steps probably fit into one span. Any waste is worth that one.
const SHORT_STEPS: u64 = 2_048;

/// More rows are copied if each saves so many steps. Pages serve the others about as well.
const STEPS_PER_ROW: u64 = 2;

/// A walk that wastes so many times the least that counts makes its whole index a candidate.
const INDEX_FACTOR: u64 = 16;

impl Scan {
    /// Reads a hot span up to a border.
    pub(super) fn feed_hot(
        &mut self,
        span: &HotSpan,
        border: KeyBuf,
        sink: &mut impl RowSink,
    ) -> StorageResult<ControlFlow<()>> {
        let (lower, upper) = self.leg(&border);
        let bounds = || Span::new(Key::copy_from(lower), Key::copy_from(upper));
        self.snapshot.check_holes(Keyspace::Data, bounds)?;
        self.snapshot.count(Keyspace::Data, Event::PageHit);

        let (mut rows, reverse) = (span.rows(lower, upper).iter(), self.is_backward());
        while let Some(row) = if reverse { rows.next_back() } else { rows.next() } {
            let flow = match row.known_to(self.at, self.snapshot.begun) {
                Known::Row => sink.row(row.key(), row.value()),
                Known::Deleted => Continue(()),
                Known::Nothing => self.feed_key(row.key(), sink)?,
            };
            if flow.is_break() {
                self.pass(if reverse { KeyBuf::from(row.key()) } else { behind_row(row.key()) });
                return Ok(flow);
            }
        }
        self.pass(border);
        Ok(Continue(()))
    }

    /// Reads one key from the store.
    #[cold]
    fn feed_key(&mut self, key: &[u8], sink: &mut impl RowSink) -> StorageResult<ControlFlow<()>> {
        let mut walk =
            Walk::new(&self.snapshot, (key, &behind_row(key)), self.at, ScanMode::Forward);
        let value = walk.next_row()?.and_then(|(.., version)| version.value);
        let flow = value.map_or(Continue(()), |value| sink.row(key, value));
        self.steps += walk.sweep.steps();
        self.has_passed_newer |= walk.has_passed_newer;
        Ok(flow)
    }

    /// Walks through keys without a hot span. It copies their rows if an earlier walk has found that worth it.
    pub(super) fn feed_free(
        &mut self,
        border: KeyBuf,
        sink: &mut impl RowSink,
    ) -> StorageResult<ControlFlow<()>> {
        let (bounds, caches) = (self.leg(&border), &self.snapshot.caches);
        let start = Candidate::Start(if self.is_backward() { bounds.1 } else { bounds.0 });
        let index = Candidate::index_of(bounds.0);
        let wanted = [start, index].into_iter().find(|own| caches.candidates.take(*own));

        let mut walk = Walk::new(&self.snapshot, bounds, self.at, self.mode);
        let copied = match wanted.filter(|_| self.at < Timestamp::MAX) {
            Some(wanted) => self.feed_and_copy(&mut walk, bounds, wanted == start, sink)?,
            None => None,
        };
        let flow = match copied {
            Some(flow) => flow,
            None => walk.feed(sink)?,
        };

        let (waste, least) = (walk.waste(), caches.hot_span_steps);
        let pays = waste >= STEPS_PER_ROW * walk.rows;
        if wanted != Some(start) && waste >= least && (pays || walk.sweep.steps() <= SHORT_STEPS) {
            caches.candidates.add(start);
        }
        if pays && waste >= INDEX_FACTOR * least {
            caches.candidates.add(index);
        }

        self.pass(border);
        self.walk = Some(walk);
        Ok(flow)
    }

    /// Makes spans of a walk's rows where that pays. `None` if it gives up. `is_repeated`: the same walk was wasteful before.
    #[cold]
    fn feed_and_copy(
        &self,
        walk: &mut Walk,
        (lower, upper): (&[u8], &[u8]),
        is_repeated: bool,
        sink: &mut impl RowSink,
    ) -> StorageResult<Option<ControlFlow<()>>> {
        let (caches, reverse) = (&self.snapshot.caches, self.is_backward());
        let mut near = Key::copy_from(if reverse { upper } else { lower });
        while caches.hot_spans.make_room(caches) {
            let (waste, is_first) = (walk.waste(), walk.rows == 0);
            let Part { mut rows, newer, flow, is_last } = Part::read(walk, sink)?;
            let far = match rows.last().filter(|_| !is_last).map(|row| Key::copy_from(row.key())) {
                Some(last) if reverse => last,
                Some(last) => last.after().min(Key::copy_from(upper)),
                None => Key::copy_from(if reverse { lower } else { upper }),
            };

            let (saved, is_over) = (walk.waste().saturating_sub(waste), is_last || flow.is_break());
            let pays = saved >= caches.hot_span_steps.max(STEPS_PER_ROW * rows.len() as u64)
                || is_repeated && is_first && is_over;
            let (start, end) = if reverse { (&far, &near) } else { (&near, &far) };
            if pays && newer.len() <= NEWER_KEYS_MAX && start < end {
                if reverse {
                    rows.reverse();
                }
                add_newest(&self.snapshot, &newer, &mut rows)?;
                hot_spans::keep(&self.snapshot, (start, end), self.at, rows, saved);
            }

            if is_over {
                return Ok(Some(flow));
            }
            if !pays && !is_repeated {
                break;
            }
            near = far;
        }
        Ok(None)
    }
}

/// As many rows of a walk as fill one span.
struct Part {
    rows: Vec<HotRow>,
    /// The keys among them and between them that have versions above the walk's timestamp.
    newer: Vec<Key>,
    flow: ControlFlow<()>,
    is_last: bool,
}

impl Part {
    fn read(walk: &mut Walk, sink: &mut impl RowSink) -> StorageResult<Part> {
        let (mut rows, mut bytes, mut flow, mut is_last) = (Vec::new(), 0, Continue(()), false);
        walk.newer_keys = Some(Vec::new());
        while bytes < FILLED_BYTES && flow.is_continue() {
            let Some((key, ts, version)) = walk.next_row()? else {
                is_last = true;
                break;
            };
            let row = HotRow::new(key, version.value, ts);
            bytes += row.size();
            rows.push(row);
            flow = sink.row(key, version.value.unwrap_or_default());
        }
        Ok(Part { rows, newer: walk.newer_keys.take().unwrap_or_default(), flow, is_last })
    }
}

/// Under constant writes, no reader has the newest version of every key. So these are read besides.
fn add_newest(snapshot: &Snapshot, keys: &[Key], rows: &mut Vec<HotRow>) -> StorageResult<()> {
    for key in keys.iter().filter(|_| !Bug::HotSpanOfOldSnapshot.is_planted()) {
        // If it is gone by now, that write is among those which the span doubts.
        if let Some(newest) = mvcc::newest(snapshot, key)? {
            rows.push(HotRow::new(key, newest.value.as_deref(), newest.ts));
        }
    }
    Ok(())
}
