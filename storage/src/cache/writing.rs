//! Rule 1 of [`super`]: what a write does to the caches.

use super::changes::Effect;
use super::partition::{self, Content, PARTITIONS, State};
use super::rows::PendingRows;
use super::{Caches, Tick, hot_spans};
use crate::{BatchOp, Keyspace, WriteBatch, dead_spans, mvcc};
use base::Span;
use base::layout::INDEX_PREFIX_LEN;
use base::zoo::Bug;
use smallvec::SmallVec;
use std::ops::Bound::{self, Excluded, Included};
use std::sync::atomic::Ordering;

/// A batch with so many writes is logged in stretches of [`STRETCH`] ascending keys.
const MANY_WRITES: usize = 256;
const STRETCH: usize = 64;

/// Keys between two looks at whether the rest of a stretch concerns any cache.
const KEYS_PER_LOOK: usize = 8;

/// A write that has begun. Dropped without [`Writing::succeed`], it may or may not have changed the store.
#[must_use]
pub(crate) struct Writing<'a> {
    caches: &'a Caches,
    pub(super) begun: Tick,
    /// A bit for each partition in whose log it is open.
    partitions: u64,
    /// The cached rows that wait for its end.
    pending: PendingRows,
}

const _: () = assert!(PARTITIONS <= u64::BITS as usize);

impl Caches {
    /// Announces a batch before it reaches the store. `None` if it concerns no cache.
    pub(crate) fn begin(&self, batch: &WriteBatch) -> Option<Writing<'_>> {
        let mut keyspaces =
            [Keyspace::Data, Keyspace::Locks].into_iter().filter(|own| batch.has(*own)).peekable();
        keyspaces.peek()?;
        let mut writing = self.begin_spans(&[]);

        // What the store keeps belongs to no session.
        base::memory::uncharged(|| {
            keyspaces.for_each(|keyspace| writing.announce(batch, keyspace));

            // After the log: a reader that has not found the write there has added its row by now.
            let has_rows = numbers(writing.partitions)
                .any(|number| self.partitions[number].may_hold(Content::Rows));
            if has_rows {
                self.rows.begin(batch, writing.begun, &mut writing.pending);
            }
        });
        Some(writing)
    }

    /// The same for a write of any versions in some spans.
    pub(crate) fn begin_spans(&self, spans: &[Span]) -> Writing<'_> {
        let mut writing = Writing {
            caches: self,
            begun: self.tick(),
            partitions: 0,
            pending: PendingRows::new(),
        };
        spans.iter().for_each(|span| {
            writing.announce_span(Keyspace::Data, &span.start, &span.end, Effect::Ingestion)
        });
        writing
    }
}

impl Writing<'_> {
    /// The write is visible. Returns the tick of its end.
    pub(crate) fn succeed(mut self) -> Tick {
        self.end(true)
    }

    fn end(&mut self, is_written: bool) -> Tick {
        let (caches, ended) = (self.caches, self.caches.tick());
        caches.rows.end(std::mem::take(&mut self.pending), self.begun, is_written.then_some(ended));
        for number in numbers(std::mem::take(&mut self.partitions)) {
            let state = &mut *caches.partitions[number].state.lock();
            state.changes.end(self.begun, ended);
            hot_spans::end_write(caches, state, self.begun, is_written.then_some(ended));
        }
        ended
    }

    fn announce(&mut self, batch: &WriteBatch, keyspace: Keyspace) {
        let at_once = if batch.len() < MANY_WRITES { 1 } else { STRETCH };
        let mut ops = batch.iter().filter(|(own, _)| *own == keyspace).map(|(_, op)| op).peekable();
        let partitions = &self.caches.partitions;
        // The locked partition, kept for its next key. Never two at once.
        let mut held = None;
        let (mut stretch, mut its_ops) =
            (SmallVec::<_, STRETCH>::new(), SmallVec::<_, STRETCH>::new());
        while let Some(op) = ops.next() {
            if let BatchOp::DeleteRange(lower, upper) = op {
                held = None;
                self.announce_span(keyspace, lower, upper, Effect::Clearing);
            }
            let Some((first, mut effect)) = effect_of(keyspace, op) else { continue };
            let Some(number) = partition::of_key(keyspace, first) else { continue };
            // A large batch lets readers in between its stretches.
            held = held.filter(|(locked, _)| *locked == number && at_once == 1);
            let (_, state) = held.get_or_insert_with(|| (number, partitions[number].state.lock()));

            // Whole tables may lie between the keys of two indexes.
            let index = first.get(..INDEX_PREFIX_LEN + partition::side(keyspace));
            let mut last = first;
            stretch.clear();
            stretch.push((first, effect));
            its_ops.clear();
            its_ops.push(op);
            while stretch.len() < at_once
                && let Some((key, own)) = ops.peek().and_then(|op| effect_of(keyspace, *op))
                && last < key
                && index.is_some_and(|index| key.starts_with(index))
            {
                stretch.push((key, own));
                (last, effect) = (key, effect.max(own));
                its_ops.extend(ops.next());
            }

            self.invalidate(state, keyspace, &stretch, effect);
            if self.caches.hot_spans.any_between(state, keyspace, first, last) {
                for op in &its_ops {
                    hot_spans::begin_write(self.caches, state, self.begun, *op);
                }
            }
            state.changes.note(self.begun, keyspace, effect, first, last);
            self.partitions |= 1 << number;
        }
    }

    fn announce_span(&mut self, keyspace: Keyspace, lower: &[u8], upper: &[u8], effect: Effect) {
        for number in partition::overlapping(keyspace, lower, upper) {
            let partition = &self.caches.partitions[number];
            let state = &mut *partition.state.lock();
            state.changes.note(self.begun, keyspace, effect, lower, upper);
            self.partitions |= 1 << number;

            self.remove_copies(state, keyspace, lower, Excluded(upper));
            self.caches.hot_spans.remove(state, keyspace, lower, Excluded(upper));
            if effect == Effect::Ingestion {
                dead_spans::cut_span(state, lower, upper);
            }
            if keyspace == Keyspace::Data && !Bug::RowOutlivesClear.is_planted() {
                partition.generation.fetch_add(1, Ordering::SeqCst);
            }
        }
    }

    /// For ascending keys of one index. Most stretches meet nothing, or only what their first key removes.
    fn invalidate(
        &self,
        state: &mut State,
        keyspace: Keyspace,
        stretch: &[(&[u8], Effect)],
        greatest: Effect,
    ) {
        let last = stretch[stretch.len() - 1].0;
        for (at, &(key, effect)) in stretch.iter().enumerate() {
            if at % KEYS_PER_LOOK == 1 && !self.may_meet(state, keyspace, [key, last], greatest) {
                return;
            }
            self.invalidate_key(state, keyspace, key, effect);
        }
    }

    /// False if [`Writing::invalidate_key`] would find nothing in `[first, last]`.
    fn may_meet(
        &self,
        state: &mut State,
        keyspace: Keyspace,
        [first, last]: [&[u8]; 2],
        greatest: Effect,
    ) -> bool {
        let tag = partition::side(keyspace);
        self.caches.pages.any_between(state, keyspace, first, last)
            || self.caches.blocks.any_between(state, Keyspace::Data, &first[tag..], &last[tag..])
            || dead_spans::may_cut(state, keyspace, [first, last], greatest)
    }

    fn invalidate_key(&self, state: &mut State, keyspace: Keyspace, key: &[u8], effect: Effect) {
        self.remove_copies(state, keyspace, key, Included(key));
        dead_spans::cut_key(state, keyspace, key, effect);
        if let (Keyspace::Locks, Effect::Put, [_, row @ ..]) = (keyspace, effect, key)
            && !Bug::BlockOutlivesWrite.is_planted()
        {
            self.caches.blocks.remove(state, Keyspace::Data, row, Included(row));
        }
    }

    fn remove_copies(
        &self,
        state: &mut State,
        keyspace: Keyspace,
        lower: &[u8],
        upper: Bound<&[u8]>,
    ) {
        if !Bug::PageOutlivesWrite.is_planted() {
            self.caches.pages.remove(state, keyspace, lower, upper);
        }
        if !Bug::BlockOutlivesWrite.is_planted() {
            self.caches.blocks.remove(state, keyspace, lower, upper);
        }
    }
}

impl Drop for Writing<'_> {
    fn drop(&mut self) {
        if self.partitions != 0 {
            self.end(false);
        }
    }
}

/// `None` for a span.
fn effect_of(keyspace: Keyspace, op: BatchOp<'_>) -> Option<(&[u8], Effect)> {
    match op {
        BatchOp::Put(key, value) if keyspace == Keyspace::Data && mvcc::is_tombstone(value) => {
            Some((key, Effect::Tombstone))
        }
        BatchOp::Put(key, _) => Some((key, Effect::Put)),
        BatchOp::Delete(key) => Some((key, Effect::Removal)),
        BatchOp::DeleteRange(..) => None,
    }
}

/// The numbers of the set bits.
fn numbers(mut bits: u64) -> impl Iterator<Item = usize> {
    std::iter::from_fn(move || {
        let number = bits.trailing_zeros() as usize;
        bits &= bits.checked_sub(1)?;
        Some(number)
    })
}
