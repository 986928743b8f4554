//! Reads many keys at once. If the keys are in order, one iterator steps from each to the next.
//! Then a key in an empty part of the table costs only a comparison.

use super::layout::{INTENT, intent_key, lock_bounds, version_key};
use super::locks::{Intent, stored_intent};
use super::point::{Reader, RowCaching, decode, stored_version};
use super::raw_intent::{Head, RawIntent};
use super::scan::STEPS_BEFORE_SEEK;
use super::version::Version;
use crate::cache::pages::Purpose;
use crate::cursor::{Cursor, Reach, TOMBSTONES_PER_READ};
use crate::dead_spans::Kind;
use crate::{Iter, Keyspace, Snapshot, StorageResult};
use base::layout::table_of;
use base::{Key, Span, Timestamp};
use std::borrow::Borrow;
use std::ops::ControlFlow;

/// Fewer keys than this are read one by one: filters make such reads cheap.
const WALK_KEYS_MIN: usize = 16;

/// Up to so many keys are those of a short transaction, whose locks have brought them into the row cache.
const CACHED_KEYS_MAX: usize = 128;

/// When a walk pauses, and for how many keys: see [`Walk::if_worth_it`].
const SEEKS_MAX: usize = 16;
const PAUSE_KEYS: usize = 256;

/// A search in a page costs no more than a few steps.
const STEPS_IN_PAGE: usize = 2;

/// A query or a request for locks with more keys is bulk work.
const SHORT_READ_KEYS_MAX: usize = 256;

/// What some keys are read for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KeyUse {
    Query,
    /// The commit is going to read them again, so the row cache keeps even many of them if each has taken a seek.
    Lock,
    Commit,
}

impl KeyUse {
    fn caching(self, keys: usize) -> RowCaching {
        match self {
            KeyUse::Query if keys > SHORT_READ_KEYS_MAX => RowCaching::Bypass,
            KeyUse::Lock if keys > SHORT_READ_KEYS_MAX => RowCaching::Sought,
            KeyUse::Commit if keys > CACHED_KEYS_MAX => RowCaching::Lookup,
            _ => RowCaching::All,
        }
    }
}

/// The newest committed version of each key, in the order of the keys.
pub fn newest_of(snapshot: &Snapshot, keys: &[&Key]) -> StorageResult<Vec<Option<Version>>> {
    let mut out = Vec::with_capacity(keys.len());
    visit_versions_of(snapshot, keys, Timestamp::MAX, KeyUse::Commit, |_, found| out.push(found))?;
    Ok(out)
}

/// Gives `take` the place of each key and its newest version at or below `at`, in the order of the keys.
pub fn visit_versions_of<K: Borrow<Key>>(
    snapshot: &Snapshot,
    keys: &[K],
    at: Timestamp,
    purpose: KeyUse,
    mut take: impl FnMut(usize, Option<Version>),
) -> StorageResult<()> {
    // One reader serves all keys: a new iterator is the largest part of a read's cost.
    let caching = purpose.caching(keys.len());
    let mut reader = Reader::with(snapshot, caching);
    if caching == RowCaching::All {
        for (place, key) in keys.iter().map(Borrow::<Key>::borrow).enumerate() {
            take(place, reader.get(key, at)?);
        }
        return Ok(());
    }

    let (mut target, mut place) = (Vec::new(), 0);
    for (keys, walked) in groups(snapshot, Keyspace::Data, keys) {
        let mut walk = walked
            .map(|span| Walk::new(snapshot, Keyspace::Data, &span.start, &span.end, keys.len()));
        for key in keys.iter().map(Borrow::<Key>::borrow) {
            // Newer versions come first, so the first entry from here on is the wanted one, if the key has any.
            version_key(&mut target, key, at);
            let found = match walk.as_mut().and_then(|walk| walk.if_worth_it(&target)) {
                Some(walk) => decode(stored_version(&walk.iter, key)?)?,
                None => reader.get(key, at)?,
            };
            take(place, found);
            place += 1;
        }
    }
    Ok(())
}

/// The intent of each key, in the order of the keys.
pub fn intents_of(snapshot: &Snapshot, keys: &[&Key]) -> StorageResult<Vec<Option<Intent>>> {
    let mut out = Vec::with_capacity(keys.len());
    visit_intents_of(snapshot, keys, &mut |_, intent| {
        out.push(intent.map(RawIntent::to_intent));
        ControlFlow::Continue(())
    })?;
    Ok(out)
}

/// Gives each key with its intent to `take`, in the order of the keys, until it breaks.
pub fn visit_intents_of<K: Borrow<Key>>(
    snapshot: &Snapshot,
    keys: &[K],
    take: &mut dyn FnMut(&Key, Option<RawIntent<'_>>) -> ControlFlow<()>,
) -> StorageResult<()> {
    let is_bulk = keys.len() > CACHED_KEYS_MAX;
    for (keys, walked) in groups(snapshot, Keyspace::Locks, keys) {
        let mut walk = match walked {
            Some(span) if is_bulk => {
                let (lower, upper) = lock_bounds(INTENT, &span);
                Some(Walk::new(snapshot, Keyspace::Locks, &lower, &upper, keys.len()))
            }
            _ => None,
        };

        for key in keys.iter().map(Borrow::<Key>::borrow) {
            let flow = match walk.as_mut().and_then(|walk| walk.if_worth_it(&intent_key(key))) {
                Some(walk) => take(key, walk.intent(key)?),
                None => {
                    let stored = match is_bulk {
                        true => snapshot.get(Keyspace::Locks, &intent_key(key))?,
                        false => stored_intent(snapshot, key)?,
                    };
                    take(key, stored.as_deref().map(RawIntent::parse).transpose()?)
                }
            };
            if flow.is_break() {
                return Ok(());
            }
        }
    }
    Ok(())
}

/// The keys in groups, each with its span if it is worth a walk: many keys, in order. No walk crosses a dead span,
/// such as the one between a queue's newest rows and the newest entries of its index.
fn groups<'a, K: Borrow<Key>>(
    snapshot: &Snapshot,
    keyspace: Keyspace,
    mut keys: &'a [K],
) -> impl Iterator<Item = (&'a [K], Option<Span>)> {
    let is_ascending = keys.iter().map(Borrow::<Key>::borrow).is_sorted();
    std::iter::from_fn(move || {
        let first: &Key = keys.first()?.borrow();
        if !is_ascending || keys.len() < WALK_KEYS_MIN {
            return Some((std::mem::take(&mut keys), None));
        }

        let border = match keyspace {
            Keyspace::Data => Kind::Versions.next_border(snapshot, first),
            _ => Kind::Intents
                .next_border(snapshot, &intent_key(first))
                .and_then(|border| Some(border.strip_prefix(&[INTENT])?.to_vec())),
        };

        // Dead spans are known by table, so a walk ends with its table too.
        let is_before = |key: &K| {
            let key: &Key = key.borrow();
            table_of(key) == table_of(first)
                && border.as_ref().is_none_or(|border| key[..] < border[..])
        };
        let count = keys.partition_point(is_before);
        let group = keys.split_off(..count.max(1))?;
        let span = || Span::new(first.clone(), group[group.len() - 1].borrow().after());
        Some((group, (group.len() >= WALK_KEYS_MIN).then(span)))
    })
}

/// An iterator that only moves forward.
struct Walk {
    iter: Iter,
    is_valid: bool,
    /// Of the last intent.
    head: Head,
    /// Rises with each seek, and falls with each target that has needed none.
    seeks: usize,
    /// So many of the next keys are read one by one.
    pause: usize,
    tombstones_max: u64,
}

impl Walk {
    fn new(
        snapshot: &Snapshot,
        keyspace: Keyspace,
        lower: &[u8],
        upper: &[u8],
        keys: usize,
    ) -> Walk {
        let tombstones_max = TOMBSTONES_PER_READ * keys as u64;
        let cursor = Cursor::new(snapshot, keyspace, Reach::Near(tombstones_max), lower, upper);
        let mut iter = Iter::with_pages(cursor, Purpose::Scan);
        let (is_valid, pause) =
            iter.seek_to_first().map_or((false, usize::MAX), |found| (found, 0));
        Walk { iter, is_valid, head: Head::default(), seeks: 0, pause, tombstones_max }
    }

    /// Moves to the target. `None` for a while if the keys lie far apart among the entries: a seek moves in every file,
    /// where the filters of a single read leave out nearly all. `None` for good if they lie among many deleted entries,
    /// or after an error, which is left to the single reads.
    fn if_worth_it(&mut self, target: &[u8]) -> Option<&mut Walk> {
        if self.seeks >= SEEKS_MAX {
            (self.seeks, self.pause) = (0, self.pause.max(PAUSE_KEYS));
        }
        self.pause = self.pause.saturating_sub(1);

        if self.pause == 0
            && self.is_valid
            && (self.iter.tombstones_passed() > self.tombstones_max || self.to(target).is_err())
        {
            self.pause = usize::MAX;
        }
        (self.pause == 0).then_some(self)
    }

    /// The intent of the key to which a walk through intents has moved.
    fn intent(&mut self, key: &Key) -> StorageResult<Option<RawIntent<'_>>> {
        let is_there = self.iter.key().strip_prefix(&[INTENT]) == Some(&key[..]);
        is_there.then(|| self.head.parse(self.iter.value())).transpose()
    }

    /// Moves to the first entry at or after the target. It tries a few steps
    /// first, because they are cheaper than a seek and often enough: many new keys of an index lie
    /// between few others.
    fn to(&mut self, target: &[u8]) -> StorageResult<()> {
        for step in 0..STEPS_BEFORE_SEEK {
            if !self.is_valid || self.iter.key() >= target {
                self.seeks = self.seeks.saturating_sub(1);
                return Ok(());
            }
            if step == STEPS_IN_PAGE && self.iter.is_in_page() {
                break;
            }
            self.is_valid = self.iter.next()?;
        }

        // They were not enough, so many entries may lie before the target.
        if self.is_valid && self.iter.key() < target {
            self.is_valid = self.iter.seek(target)?;
            self.seeks += if self.iter.is_in_page() { 0 } else { 2 };
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::mvcc::{get, put_intent, put_version};
    use crate::{Durability, Engine, MemDisk, WriteBatch};
    use base::TxnId;
    use base::api::{TxnAnchor, WriteOp};

    fn key(n: u32) -> Key {
        Key::from(format!("k{n:05}").into_bytes())
    }

    /// Keys with none, one and several versions, with and without intents.
    fn filled() -> Engine {
        let engine = Engine::in_memory(MemDisk::default());
        let mut batch = WriteBatch::new();
        for n in (0..3000).filter(|n| n % 7 != 0) {
            for ts in 1..=(u64::from(n) % 4) {
                put_version(&mut batch, &key(n), Timestamp(ts), Some(b"v"), None);
            }
            if n % 5 == 0 {
                let anchor = TxnAnchor { txn: TxnId(1), anchor: key(n) };
                let intent = Intent::new(anchor, Timestamp(9), WriteOp::Delete);
                let strength = base::api::lock::LockStrength::Exclusive;
                let intent = if n < 100 { intent.with_strength(strength) } else { intent };
                put_intent(&mut batch, &key(n), &intent);
            }
        }
        engine.write(batch, Durability::Buffered).expect("writes");
        engine
    }

    #[test]
    fn many_keys_read_as_one_by_one() {
        let snapshot = filled().snapshot();
        for step in [1, 3, 11, 50] {
            let keys: Vec<Key> = (0..3300).step_by(step).map(key).collect();
            let mut refs: Vec<&Key> = keys.iter().collect();
            for _ in 0..2 {
                let newest = newest_of(&snapshot, &refs).expect("reads");
                let intents = intents_of(&snapshot, &refs).expect("reads");
                for ((key, newest), found) in refs.iter().zip(newest).zip(intents) {
                    assert_eq!(newest, get(&snapshot, key, Timestamp::MAX).expect("reads"));
                    assert_eq!(found, crate::mvcc::intent(&snapshot, key).expect("reads"));
                }
                for (at, purpose) in [(2, KeyUse::Query), (1, KeyUse::Lock), (9, KeyUse::Lock)] {
                    let (at, mut found) = (Timestamp(at), Vec::new());
                    let take = |place, version| found.push((place, version));
                    visit_versions_of(&snapshot, &refs, at, purpose, take).expect("reads");
                    let singly = |key: &&Key| Reader::uncached(&snapshot).get(key, at);
                    let expected = refs.iter().map(|key| singly(key).expect("reads"));
                    assert_eq!(found, Vec::from_iter(expected.enumerate()));
                }
                // Out of order they are still answered, if more slowly.
                refs.reverse();
            }
        }
    }
}
