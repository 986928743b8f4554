//! Reads the versions between two timestamps.
//!
//! Behind some keys without any, a second iterator looks for the next key that may have one. It skips the table files that are too old,
//! so the search costs in proportion to what was written since, and not to the size of the span. It only tells where to look.

use super::layout::{split_version_key, version_key};
use super::version::RawVersion;
use crate::cursor::{Cursor, Reach};
use crate::{Iter, Keyspace, Snapshot, StorageResult};
use base::api::changes::{Change, ChangesRequest};
use base::codec::Blob;
use base::{Key, Span, Timestamp};

/// Most entries that one page looks at, so that it is short even if it finds little.
const VISITED_MAX: usize = 32_768;

/// Steps over unwanted versions of a key before a seek.
const STEPS_MAX: u32 = 8;

/// Keys without a wanted version before the next one is looked for in the recent files.
const BARREN_KEYS_MAX: u32 = 16;

/// Gathers one page of changes.
pub struct History<'a> {
    iter: Iter,
    recent: Iter,
    request: &'a ChangesRequest,
    target: Vec<u8>,
    visited: usize,
    bytes: u64,
    /// In the order of the keys; those of one key newest first.
    pub changes: Vec<Change>,
}

impl<'a> History<'a> {
    /// For spans within `bounds`.
    pub fn new(snapshot: &Snapshot, bounds: &Span, request: &'a ChangesRequest) -> History<'a> {
        let iter = snapshot.iter(Keyspace::Data, &bounds.start, &bounds.end);
        let reach = Reach::After(request.after);
        let recent = Cursor::new(snapshot, Keyspace::Data, reach, &bounds.start, &bounds.end);
        let (recent, target, changes) = (Iter::plain(recent), Vec::new(), Vec::new());
        History { iter, recent, request, target, visited: 0, bytes: 0, changes }
    }

    /// The newest timestamp that is wanted of a key.
    pub fn upto(&self, key: &[u8]) -> Timestamp {
        let is_first = self.request.spans.first().is_some_and(|span| &span.start[..] == key);
        if is_first { self.request.first_upto } else { self.request.upto }
    }

    /// Adds the changes in a span. If the page is full before its end, answers where the next one begins.
    pub fn read(&mut self, span: &Span) -> StorageResult<Option<(Key, Timestamp)>> {
        let (mut is_valid, mut lacks_previous) = (self.iter.seek(&span.start)?, false);
        let (mut current, mut steps, mut barren) = (Vec::new(), 0, 0);

        while is_valid && self.iter.key() < &span.end[..] {
            let (key, ts) = split_version_key(self.iter.key())?;
            let (upto, is_new_key) = (self.upto(key), key != current);
            if is_new_key && barren >= BARREN_KEYS_MAX {
                key.clone_into(&mut current);
                is_valid = self.find_recent(&mut current, span)? && self.iter.seek(&current)?;
                (barren, lacks_previous) = (0, false);
                current.clear();
                continue;
            } else if is_new_key {
                key.clone_into(&mut current);
                (steps, barren) = (0, barren + 1);
            } else if let Some(last) = self.changes.last_mut().filter(|_| lacks_previous) {
                last.previous = value_of(&self.iter)?;
                self.bytes += self.iter.value().len() as u64;
            }

            let is_wanted = self.request.after < ts && ts <= upto;
            let is_full = self.bytes > self.request.limit_bytes || self.visited > VISITED_MAX;
            if is_full && (is_new_key || is_wanted) {
                return Ok(Some((Key::copy_from(key), if is_new_key { upto } else { ts })));
            }
            self.visited += 1;
            lacks_previous = is_wanted && self.request.with_previous;

            if is_wanted {
                self.bytes += (self.iter.key().len() + self.iter.value().len()) as u64;
                let (key, value) = (Key::copy_from(key), value_of(&self.iter)?);
                self.changes.push(Change { key, ts, value, previous: None });
                barren = 0;
            }
            steps += u32::from(!is_wanted);
            is_valid = match is_wanted || steps < STEPS_MAX {
                true => self.iter.next()?,
                false => self.pass(&current, (ts > upto).then_some(upto))?,
            };
        }
        Ok(None)
    }

    /// Advances a key to the first that may have a wanted version, or to where the page is full. False if the span has none.
    fn find_recent(&mut self, key: &mut Vec<u8>, span: &Span) -> StorageResult<bool> {
        let (mut is_valid, mut steps) = (self.recent.seek(key)?, 0);
        while is_valid && self.recent.key() < &span.end[..] {
            let (own, ts) = split_version_key(self.recent.key())?;
            if own != &key[..] {
                own.clone_into(key);
                steps = 0;
            }

            // The other iterator seeks past a long history.
            let is_wanted = self.request.after < ts && ts <= self.request.upto;
            if is_wanted || steps == STEPS_MAX || self.visited > VISITED_MAX {
                return Ok(true);
            }
            (self.visited, steps) = (self.visited + 1, steps + 1);
            is_valid = self.recent.next()?;
        }
        Ok(false)
    }

    /// Goes to a key's newest version at or below a timestamp; without one, behind all of its versions.
    fn pass(&mut self, key: &[u8], upto: Option<Timestamp>) -> StorageResult<bool> {
        version_key(&mut self.target, key, upto.unwrap_or(Timestamp::ZERO));
        self.target.extend(upto.is_none().then_some(0));
        self.iter.seek(&self.target)
    }
}

fn value_of(iter: &Iter) -> StorageResult<Option<Blob>> {
    Ok(RawVersion::parse(iter.value())?.value.map(|value| value.to_vec().into()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::mvcc::put_version;
    use crate::{Durability, Engine, MemDisk, WriteBatch};

    /// Key `k` has a version at each multiple of `k`, and every seventh is a tombstone.
    fn value(key: u8, ts: u64) -> Option<Blob> {
        (ts > 0 && !ts.is_multiple_of(7)).then(|| vec![key, ts as u8].into())
    }

    #[test]
    fn pages_of_any_size_hold_each_change_once() {
        let engine = Engine::in_memory(MemDisk::new());
        let versions = || {
            (1..6u8).flat_map(|key| {
                (1..=60 / u64::from(key)).rev().map(move |n| (key, n * u64::from(key)))
            })
        };
        let mut batch = WriteBatch::new();
        for (key, ts) in versions() {
            put_version(
                &mut batch,
                &vec![key].into(),
                Timestamp(ts),
                value(key, ts).as_deref(),
                None,
            );
        }
        engine.write(batch, Durability::Buffered).unwrap();

        for (after, upto, limit_bytes) in
            [(0, 60, 0), (20, 31, 0), (20, 31, 50), (3, 4, 9), (58, 99, 999)]
        {
            let wanted = versions().filter(|(_, ts)| after < *ts && *ts <= upto);
            let change = |(key, ts): (u8, u64)| Change {
                key: vec![key].into(),
                ts: Timestamp(ts),
                value: value(key, ts),
                previous: value(key, ts - u64::from(key)),
            };

            let (after, upto) = (Timestamp(after), Timestamp(upto));
            let (mut found, mut next) = (Vec::new(), Some((Key::MIN, upto)));
            while let Some((start, first_upto)) = next {
                let spans = vec![Span::new(start, Key::max())];
                let request = ChangesRequest {
                    spans,
                    after,
                    upto,
                    first_upto,
                    with_previous: true,
                    limit_bytes,
                };
                let mut history = History::new(&engine.snapshot(), &Span::all(), &request);
                next = history.read(&request.spans[0]).unwrap();
                found.append(&mut history.changes);
            }
            assert_eq!(found, wanted.map(change).collect::<Vec<_>>());
        }
    }
}
