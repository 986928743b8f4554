//! Writes that have begun: they remove the pages that they touch, and a load leaves new ones.

use super::Pages;
use super::loaded::{self, Run};
use super::state::State;
use crate::changes::Changes;
use crate::{BatchOp, Keyspace, WriteBatch};
use std::ops::Bound::{Excluded, Unbounded};
use std::sync::atomic::Ordering;

/// A batch with so many writes is noted in stretches of [`STRETCH`] neighbouring keys.
const MANY_WRITES: usize = 256;
const STRETCH: usize = 64;

impl Pages {
    /// Announces a write, before it reaches the store. It has ended when the answer is dropped.
    pub(super) fn begin<'a>(&'a self, batch: &'a WriteBatch) -> Option<Writing<'a>> {
        // Other keyspaces have pages of their own, or none.
        if !batch.has(self.keyspace) {
            return None;
        }
        let runs = loaded::runs(batch, self.keyspace);

        let mut state = self.state.lock();
        if state.room.bytes_max == 0 {
            return None;
        }
        let seen = state.changes.ended();
        let number = state.changes.begin();

        // The pages go before the write reaches the store.
        state.announce(number, batch, self.keyspace);
        drop(state);
        Some(Writing { pages: self, number, seen, runs })
    }
}

impl State {
    /// Notes what a write changes, and removes the pages there.
    fn announce(&mut self, number: u64, batch: &WriteBatch, keyspace: Keyspace) {
        // A load has many keys in a row: what is known of one is true of its neighbours.
        let at_once = if batch.len() < MANY_WRITES { 1 } else { STRETCH };
        let mut noted = Stretch::default();
        let mut free = Free::default();
        for (own, op) in batch.iter() {
            if own != keyspace {
                continue;
            }

            match op {
                BatchOp::Put(key, _) | BatchOp::Delete(key) => {
                    if !noted.extend(key, at_once) {
                        noted.note(&mut self.changes, number);
                        noted = Stretch { first: key, last: key, count: 1 };
                    }
                    if at_once == 1 {
                        self.remove_at(key);
                    } else if !free.has(key) {
                        self.remove_at(key);
                        free = self.free_from(key);
                    }
                }
                BatchOp::DeleteRange(lower, upper) => {
                    self.changes.note(number, lower, Some(upper));
                    self.remove_between(lower, upper);
                }
            }
        }
        noted.note(&mut self.changes, number);
    }

    /// The stretch without pages that begins with a key which no page has.
    fn free_from<'a>(&self, key: &'a [u8]) -> Free<'a> {
        let next = self.pages.range::<[u8], _>((Excluded(key), Unbounded)).next();
        Free { from: Some(key), to: next.map(|(start, _)| start.clone()) }
    }
}

/// A stretch without pages: a load need not look for those of each of its keys.
#[derive(Default)]
struct Free<'a> {
    from: Option<&'a [u8]>,
    /// `None`: there are no pages behind it.
    to: Option<Box<[u8]>>,
}

impl Free<'_> {
    fn has(&self, key: &[u8]) -> bool {
        self.from.is_some_and(|from| from <= key) && self.to.as_ref().is_none_or(|to| key < &to[..])
    }
}

/// Neighbouring keys of a write that are noted together.
#[derive(Default)]
struct Stretch<'a> {
    first: &'a [u8],
    last: &'a [u8],
    count: usize,
}

impl<'a> Stretch<'a> {
    /// Takes the next key if it follows, and not too many are in it.
    fn extend(&mut self, key: &'a [u8], count_max: usize) -> bool {
        let follows = self.count > 0 && self.count < count_max && self.last < key;
        if follows {
            self.last = key;
            self.count += 1;
        }
        follows
    }

    fn note(&self, changes: &mut Changes, number: u64) {
        match self.count {
            0 => {}
            1 => changes.note(number, self.first, None),
            _ => changes.note(number, self.first, Some(&loaded::behind(self.last))),
        }
    }
}

/// A write that has begun. It ends when this is dropped.
pub(in crate::rocks) struct Writing<'a> {
    pages: &'a Pages,
    number: u64,
    /// All writes up to this number had ended when it began.
    seen: u64,
    /// What may become pages.
    runs: Vec<Run<'a>>,
}

impl Writing<'_> {
    /// Asks where the store has no entries between two keys, both included. For the time between [`Pages::begin`]
    /// and the write itself.
    pub(in crate::rocks) fn look(&mut self, is_free: impl Fn(Keyspace, &[u8], &[u8]) -> bool) {
        let keyspace = self.pages.keyspace;
        self.runs.retain(|run| is_free(keyspace, run.first(), run.last()));
    }

    /// The write is in the store: its runs become pages.
    ///
    /// Their stretches were empty after all writes up to `seen`, so the pages hold what this write has put there,
    /// unless another one that was not over by then touches them.
    pub(in crate::rocks) fn keep(self) {
        let Writing { pages, number, seen, runs } = &self;
        let all = runs.iter().flat_map(|run| run.pages(pages.keyspace, pages.page_bytes));
        for page in all {
            let is_kept = pages.keep_unless(page, *number, |changes, start, end| {
                changes.any_behind(*seen, Some(*number), start, end)
            });
            if !is_kept {
                break;
            }
        }
    }
}

impl Drop for Writing<'_> {
    fn drop(&mut self) {
        let mut state = self.pages.state.lock();
        let ended = state.changes.end(self.number);
        self.pages.ended.store(ended, Ordering::Release);
    }
}
