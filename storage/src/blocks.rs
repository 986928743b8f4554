//! Keeps the column blocks that scans have made (`docs/decisions/0041-column-blocks.md`).
//!
//! **The invariant: a block has exactly the rows that its span has for a reader at or above its `since`, in every
//! snapshot that may use it.** Writes are numbered when they begin:
//!
//! 1. A write removes the blocks of its keys before it reaches the store.
//! 2. A block is kept only if no write has touched its span that had not ended when its snapshot was taken.
//! 3. A snapshot uses only blocks whose own snapshot had not seen more writes than itself.
//! 4. The span had no version above `since`. Intents are not part of it: the reader looks for them.

use crate::changes::Changes;
use crate::{BatchOp, EngineOptions, Keyspace, Snapshot, WriteBatch};
use base::zoo::Bug;
use base::{ColumnBlock, Key, Span, Timestamp};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::ops::Bound::{Excluded, Included, Unbounded};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// Keys that are remembered for rule 2.
const CHANGES_MAX: usize = 4_096;

/// After a scan has wanted to make a block, the keys of so many writes are remembered.
const WATCHED_WRITES: u64 = 1_024;

/// Ascending keys of a large batch that are remembered as one stretch.
const STRETCH: usize = 64;

/// A block gives way once this many times the number of all blocks has been asked for since its last use.
const UNUSED_ROUNDS: u64 = 4;

/// What an entry takes besides its block.
const ENTRY_BYTES: usize = 192;

/// The part of the memory for scans that blocks get.
pub(crate) fn share_of(options: &EngineOptions) -> usize {
    options.scan_cache_bytes / 3
}

/// What a scan finds at a key.
pub enum Stretch {
    /// A block has the rows from there up to this key.
    Block(Arc<dyn ColumnBlock>, Key),
    /// None has, up to this key. One may be made.
    Free(Key),
    /// The rows have to be read up to this key, and a block of them would not be kept.
    Rows(Key),
}

/// What lies at the start of a span for a reader at the timestamp.
pub fn stretch(snapshot: &Snapshot, span: &Span, at: Timestamp) -> Stretch {
    let (blocks, seen) = snapshot.blocks();
    let state = &mut *blocks.state.lock();
    state.clock += 1;

    let before =
        state.blocks.range_mut::<[u8], _>((Unbounded, Included(&span.start[..]))).next_back();
    if let Some((start, kept)) = before.filter(|(_, kept)| span.start < kept.end) {
        let is_current = kept.seen <= seen && (kept.since <= at || Bug::BlockTooYoung.is_planted());
        if !is_current || start[..] != span.start[..] || kept.end > span.end {
            return Stretch::Rows(kept.end.clone().min(span.end.clone()));
        }
        kept.used = state.clock;
        return Stretch::Block(kept.block.clone(), kept.end.clone());
    }

    let next =
        state.blocks.range::<[u8], _>((Excluded(&span.start[..]), Excluded(&span.end[..]))).next();
    let end = next.map_or_else(|| span.end.clone(), |(start, _)| Key::copy_from(start));
    if state.make_room(blocks.bytes_max) { Stretch::Free(end) } else { Stretch::Rows(end) }
}

/// Starts of blocks at which a span falls into up to `parts` stretches. `None` unless a block begins with the span.
/// Another cut would lie within a block, whose rows both sides would have to read.
pub fn cuts(snapshot: &Snapshot, span: &Span, parts: usize) -> Option<Vec<Key>> {
    let state = snapshot.blocks().0.state.lock();
    if span.is_empty() || !state.blocks.contains_key(&span.start[..]) {
        return None;
    }

    let starts =
        state.blocks.range::<[u8], _>((Included(&span.start[..]), Excluded(&span.end[..])));
    let step = starts.clone().count().div_ceil(parts.max(1));
    Some(starts.step_by(step).skip(1).map(|(start, _)| Key::copy_from(start)).collect())
}

/// Called before a scan reads the rows for a block.
pub fn watch(snapshot: &Snapshot) {
    let state = &mut *snapshot.blocks().0.state.lock();
    state.watched_to = state.changes.ended() + WATCHED_WRITES;
}

/// Keeps a block of all rows that the snapshot has in a span. **No version there may lie above `since`.**
pub fn keep(snapshot: &Snapshot, span: Span, since: Timestamp, block: Arc<dyn ColumnBlock>) {
    let (blocks, seen) = snapshot.blocks();
    let state = &mut *blocks.state.lock();
    if state.changes.any_behind(seen, None, &span.start, &span.end) {
        return;
    }

    // One with fewer columns, or what another scan has made meanwhile.
    state.remove_between(&span.start, &span.end);
    if state.make_room(blocks.bytes_max) {
        let (bytes, used) =
            (block.bytes() + span.start.len() + span.end.len() + ENTRY_BYTES, state.clock);
        state.bytes += bytes;
        base::memory::uncharged(|| {
            let end = Key::copy_from(&span.end);
            state
                .blocks
                .insert(span.start[..].into(), Kept { end, block, since, seen, used, bytes });
        });
    }
}

/// The blocks of a store.
pub(crate) struct Blocks {
    bytes_max: usize,
    /// All writes up to this number have ended.
    ended: AtomicU64,
    state: Mutex<State>,
}

struct State {
    changes: Changes,
    /// The keys of writes behind this number are not remembered.
    watched_to: u64,
    /// By their first keys. They do not overlap.
    blocks: BTreeMap<Box<[u8]>, Kept>,
    bytes: usize,
    /// Counts the questions for blocks.
    clock: u64,
    /// The clock at which unused blocks are looked for again.
    next_sweep: u64,
}

struct Kept {
    end: Key,
    block: Arc<dyn ColumnBlock>,
    since: Timestamp,
    /// All writes up to this number are in it.
    seen: u64,
    /// The clock at its last use.
    used: u64,
    bytes: usize,
}

impl Blocks {
    pub(crate) fn new(bytes_max: usize) -> Blocks {
        let (changes, blocks) = (Changes::new(CHANGES_MAX), BTreeMap::new());
        let state = State { changes, watched_to: 0, blocks, bytes: 0, clock: 0, next_sweep: 0 };
        Blocks { bytes_max, ended: AtomicU64::new(0), state: Mutex::new(state) }
    }

    /// The number up to which all writes have ended. Ask before taking a snapshot.
    pub(crate) fn seen(&self) -> u64 {
        self.ended.load(Ordering::SeqCst)
    }

    /// Their number, and their bytes.
    pub(crate) fn size(&self) -> (usize, usize) {
        let state = self.state.lock();
        (state.blocks.len(), state.bytes)
    }

    /// Announces a write, before it reaches the store. It has ended when the answer is dropped.
    pub(crate) fn begin(&self, batch: &WriteBatch) -> Option<Writing<'_>> {
        if !batch.has(Keyspace::Data) {
            return None;
        }
        let state = &mut *self.state.lock();
        let number = state.changes.begin();
        let is_watched = number <= state.watched_to;
        if !is_watched {
            state.changes.forget(number);
        }

        if is_watched || !state.blocks.is_empty() {
            base::memory::uncharged(|| state.announce(batch, is_watched.then_some(number)));
        }
        Some(Writing { blocks: self, number })
    }
}

impl State {
    /// Rule 1. With a number, it notes the keys for rule 2.
    fn announce(&mut self, batch: &WriteBatch, number: Option<u64>) {
        let at_once = if batch.len() < 4 * STRETCH { 1 } else { STRETCH };
        let mut ops =
            batch.iter().filter(|(own, _)| *own == Keyspace::Data).map(|(_, op)| op).peekable();
        let mut behind = Vec::new();
        while let Some(op) = ops.next() {
            let (lower, upper) = match op {
                BatchOp::DeleteRange(lower, upper) => (lower, upper),
                BatchOp::Put(first, _) | BatchOp::Delete(first) => {
                    let (mut last, mut count) = (first, 1);
                    while let Some(BatchOp::Put(key, _) | BatchOp::Delete(key)) =
                        ops.peek().copied()
                        && count < at_once
                        && last < key
                        && is_of_one_index(first, key)
                    {
                        (last, count) = (key, count + 1);
                        ops.next();
                    }
                    behind.clear();
                    behind.extend(last.iter().chain(&[0]));
                    (first, &behind[..])
                }
            };

            if !Bug::BlockOutlivesWrite.is_planted() {
                self.remove_between(lower, upper);
            }
            number.into_iter().for_each(|number| self.changes.note(number, lower, Some(upper)));
        }
    }

    /// Removes the blocks that overlap `[lower, upper)`.
    fn remove_between(&mut self, lower: &[u8], upper: &[u8]) {
        while let Some((start, kept)) =
            self.blocks.range::<[u8], _>((Unbounded, Excluded(upper))).next_back()
            && lower < &kept.end[..]
        {
            self.bytes -= kept.bytes;
            self.blocks.remove(&start.clone());
        }
    }

    /// True if another block may come. Scans in turns over more than fits find the same part of it each time.
    fn make_room(&mut self, bytes_max: usize) -> bool {
        if self.bytes >= bytes_max && self.clock >= self.next_sweep {
            let count = self.blocks.len() as u64;
            let oldest = self.clock.saturating_sub(UNUSED_ROUNDS * count);
            self.blocks.retain(|_, kept| kept.used >= oldest);
            self.bytes = self.blocks.values().map(|kept| kept.bytes).sum();
            self.next_sweep = self.clock + count / 4;
        }
        self.bytes < bytes_max
    }
}

/// Whole tables lie between keys of which this is not true.
fn is_of_one_index(a: &[u8], b: &[u8]) -> bool {
    a.get(..base::layout::INDEX_PREFIX_LEN) == b.get(..base::layout::INDEX_PREFIX_LEN)
}

/// A write that has begun. It ends when this is dropped.
pub(crate) struct Writing<'a> {
    blocks: &'a Blocks,
    number: u64,
}

impl Drop for Writing<'_> {
    fn drop(&mut self) {
        let mut state = self.blocks.state.lock();
        self.blocks.ended.store(state.changes.end(self.number), Ordering::SeqCst);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Durability, Engine, MemDisk};

    struct Rows;

    impl ColumnBlock for Rows {
        fn rows(&self) -> usize {
            1
        }
        fn bytes(&self) -> usize {
            1
        }
    }

    fn span(start: &str, end: &str) -> Span {
        Span::new(Key::copy_from(start.as_bytes()), Key::copy_from(end.as_bytes()))
    }

    fn found(snapshot: &Snapshot, span: &Span, at: u64) -> String {
        let (kind, end) = match stretch(snapshot, span, Timestamp(at)) {
            Stretch::Block(_, end) => ("block", end),
            Stretch::Free(end) => ("free", end),
            Stretch::Rows(end) => ("rows", end),
        };
        format!("{kind} to {}", String::from_utf8_lossy(&end))
    }

    fn write(engine: &Engine, change: impl FnOnce(&mut WriteBatch)) {
        let mut batch = WriteBatch::new();
        change(&mut batch);
        engine.write(batch, Durability::Buffered).unwrap();
    }

    #[test]
    fn a_block_is_for_whole_spans_and_for_readers_that_are_not_older() {
        let engine = Engine::in_memory(MemDisk::new());
        let older = engine.snapshot();
        write(&engine, |batch| batch.put(Keyspace::Data, b"d", b""));
        let snapshot = engine.snapshot();
        keep(&snapshot, span("c", "f"), Timestamp(5), Arc::new(Rows));

        assert_eq!(found(&snapshot, &span("a", "z"), 5), "free to c");
        assert_eq!(found(&snapshot, &span("c", "z"), 5), "block to f");
        assert_eq!(found(&snapshot, &span("f", "z"), 5), "free to z");
        assert_eq!(found(&snapshot, &span("d", "z"), 5), "rows to f");
        assert_eq!(found(&snapshot, &span("c", "e"), 5), "rows to e");
        assert_eq!(found(&snapshot, &span("c", "z"), 4), "rows to f");
        assert_eq!(found(&older, &span("c", "z"), 5), "rows to f");

        keep(&snapshot, span("f", "h"), Timestamp(5), Arc::new(Rows));
        assert_eq!(cuts(&snapshot, &span("c", "z"), 2), Some(vec![Key::copy_from(b"f")]));
        assert_eq!(cuts(&snapshot, &span("d", "z"), 2), None);
    }

    #[test]
    fn a_write_takes_a_block_away_whether_it_comes_before_or_after() {
        let changes: [(fn(&mut WriteBatch), &str); 4] = [
            (|batch| batch.put(Keyspace::Data, b"c", b""), "free to z"),
            (|batch| batch.delete(Keyspace::Data, b"ez"), "free to z"),
            (|batch| batch.delete_range(Keyspace::Data, b"a", b"d"), "free to z"),
            (|batch| batch.put(Keyspace::Data, b"f", b""), "block to f"),
        ];
        for (change, expected) in changes {
            for is_before in [false, true] {
                let engine = Engine::in_memory(MemDisk::new());
                let snapshot = engine.snapshot();
                watch(&snapshot);
                is_before.then(|| write(&engine, change));
                keep(&snapshot, span("c", "f"), Timestamp(5), Arc::new(Rows));
                (!is_before).then(|| write(&engine, change));
                assert_eq!(found(&engine.snapshot(), &span("c", "z"), 5), expected);
            }
        }
    }
}
