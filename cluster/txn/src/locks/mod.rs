//! The locks that a transaction holds, and the versions that it saw when it took them.
//!
//! **Locks live in the memory of range leaders, which take them from a silent node.** So every lock turns into a
//! condition at COMMIT: the leader has had it without a gap, and the version that was seen under it is still the newest.

use base::api::lock::LockStrength;
use base::api::{Write, WriteCondition, WriteOp};
use base::codec::Needs;
use base::{FingerMap, Key, Span, Timestamp};
use std::collections::{BTreeMap, BTreeSet};

/// One lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct HeldLock {
    /// Timestamp of the newest version when the lock was first taken. If the lock is taken again,
    /// the first timestamp stays: the lock may have been lost in between, and COMMIT must find a
    /// version that came then.
    pub(crate) observed: Timestamp,
    /// Since when the lock keeps others out ([`base::api::lock::LockResponse::since`]).
    pub(crate) since: Timestamp,
    /// True if that version was a value and not a tombstone.
    pub(crate) is_live: bool,
    pub(crate) strength: LockStrength,
    /// A constraint was checked under it. So it must never have been lost, even if the key has no row.
    pub(crate) is_needed: bool,
    /// A later request has found its row gone, so it was lost.
    pub(crate) is_passed: bool,
    /// As long as it is FOR KEY SHARE, COMMIT checks only that its row is there.
    pub(crate) allows_gap: bool,
}

impl HeldLock {
    /// The `since` of a lock that rests on the lease of a cached table, and not on the grant of a range.
    pub(crate) const IN_COPY: Timestamp = Timestamp::MAX;

    /// The `since` of a lock that is known to have had a gap. No range has one that old.
    pub(crate) const LOST: Timestamp = Timestamp::ZERO;

    /// True if its condition takes the place of that of a write. An insert keeps its own: the lock may be needed for a
    /// deletion that was rolled back, and then the row is still there.
    pub(crate) fn overrides(&self, condition: WriteCondition) -> bool {
        match condition {
            WriteCondition::Absent => self.is_passed,
            // It may have become exclusive after the write.
            WriteCondition::Locked { .. } => self.is_needed || self.keeps_out_key_checks(),
            _ => self.is_needed,
        }
    }

    fn keeps_out_key_checks(&self) -> bool {
        self.is_live && self.strength == LockStrength::Exclusive
    }

    /// The condition that the key must fulfil at COMMIT.
    pub(crate) fn condition(&self) -> WriteCondition {
        match (self.is_needed, self.is_live) {
            (is_needed, _) if is_needed || self.keeps_out_key_checks() => {
                let HeldLock { observed, since, .. } = *self;
                WriteCondition::Exclusive { observed, since, is_needed }
            }
            // Others may have changed the row, but not its key.
            (_, true) if self.strength == LockStrength::KeyShared => match self.allows_gap {
                true => WriteCondition::Present,
                false => WriteCondition::KeyShared(self.since, Needs),
            },
            (_, true) => WriteCondition::Locked {
                observed: self.observed,
                since: self.since,
                is_shared: self.strength == LockStrength::Shared,
            },
            (_, false) => WriteCondition::NotNewerThan(self.observed),
        }
    }
}

/// A lock that was taken, or made stronger.
#[derive(Debug)]
struct Taken {
    /// Its place among all that the transaction has ever taken. So marks outlast spills.
    place: usize,
    key: Key,
    /// The weaker lock that the transaction had before.
    before: Option<HeldLock>,
}

/// Locks that the ranges have to change after a return to a savepoint.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Undone {
    /// Keys that are not locked any more, sorted.
    pub(crate) released: Vec<Key>,
    /// Keys that stay locked with less strength.
    pub(crate) weakened: BTreeMap<LockStrength, Vec<Key>>,
}

/// All locks of a transaction.
#[derive(Debug, Default)]
pub(crate) struct LockSet {
    held: FingerMap<Key, HeldLock>,
    /// The locks in the order in which they were taken, so that a savepoint can undo the later ones.
    order: Vec<Taken>,
    next_place: usize,
    /// Keys that a failed request may have locked.
    stray: FingerMap<Key, ()>,
}

impl LockSet {
    /// True when there is nothing to release.
    pub(crate) fn is_empty(&self) -> bool {
        self.held.is_empty() && self.stray.is_empty()
    }

    /// The lock on a key, if the transaction holds one.
    pub(crate) fn get(&self, key: &Key) -> Option<&HeldLock> {
        self.held.get(key)
    }

    /// The locked keys that have a row.
    pub(crate) fn rows(&self) -> impl Iterator<Item = &Key> {
        self.held.iter().filter(|(_, held)| held.is_live).map(|(key, _)| key)
    }

    /// True when a key of the span may be locked.
    pub(crate) fn is_any_in(&self, span: &Span) -> bool {
        self.held.keys().chain(self.stray.keys()).any(|key| span.contains(key))
    }

    /// Records a granted lock.
    pub(crate) fn grant(&mut self, key: Key, lock: HeldLock) {
        let place = self.next_place;
        self.next_place += 1;

        match self.held.get_mut(&key) {
            Some(held) => {
                // A savepoint may have to restore the weaker lock.
                if lock.strength > held.strength {
                    self.order.push(Taken { place, key, before: Some(*held) });
                }
                // What others have changed while only the key was locked does not count, unless the row is gone:
                // then the lock was lost, and a reference may rest on it.
                let is_first_sight = held.strength == LockStrength::KeyShared
                    && lock.strength > held.strength
                    && (lock.is_live || !held.is_live);
                if is_first_sight {
                    (held.observed, held.is_live) = (lock.observed, lock.is_live);
                }

                held.is_passed |= held.is_live
                    && !lock.is_live
                    && lock.observed != held.observed
                    && lock.strength > LockStrength::KeyShared;

                // A gap that COMMIT would have allowed the weaker lock does not count against the stronger one.
                let allowed_gap =
                    held.strength <= LockStrength::Shared && held.condition().lock().is_none();

                // An own intent is the weaker lock of the row that it writes, and the range may not have listed that.
                // The range makes up for this by itself, but only once it keeps forfeits.
                let was_intent = held.observed == Timestamp::ZERO;
                let begins_now = lock.strength > held.strength && (allowed_gap || was_intent);
                held.since = if begins_now { lock.since } else { held.since.min(lock.since) };
                held.strength = held.strength.max(lock.strength);
            }
            None => {
                self.order.push(Taken { place, key: key.clone(), before: None });
                self.held.insert(key, lock);
            }
        }
    }

    /// Takes a lock out if it is only FOR KEY SHARE. The transaction returns to no savepoint afterwards.
    pub(crate) fn take_key_shared(&mut self, key: &Key) -> Option<HeldLock> {
        self.held.get(key).filter(|held| held.strength == LockStrength::KeyShared)?;
        self.held.remove(key)
    }

    /// Lets the commit check the rows that are locked FOR KEY SHARE, and not their locks.
    pub(crate) fn allow_gaps_in_key_shares(&mut self) {
        for key in self.keys_of(LockStrength::KeyShared) {
            self.held.get_mut(&key).into_iter().for_each(|held| held.allows_gap = true);
        }
    }

    /// A range has taken over a lock from the copy of a table.
    pub(crate) fn set_since(&mut self, key: &Key, since: Timestamp) {
        self.held.get_mut(key).into_iter().for_each(|held| held.since = since);
    }

    /// Makes the commit depend on the key's lock.
    pub(crate) fn need(&mut self, key: &Key) {
        if let Some(held) = self.held.get_mut(key) {
            held.is_needed = true;
        }
    }

    /// Records keys that a request is going to lock. If it fails, they may be locked all the same.
    pub(crate) fn suspect(&mut self, keys: impl IntoIterator<Item = Key>) {
        let held = &self.held;
        self.stray
            .extend(keys.into_iter().filter(|key| !held.contains_key(key)).map(|key| (key, ())));
    }

    /// True if a failed request may have locked the key.
    pub(crate) fn is_suspected(&self, key: &Key) -> bool {
        self.stray.contains_key(key)
    }

    /// Removes a key from the suspected ones: the request has reported its state.
    pub(crate) fn settle(&mut self, key: &Key) {
        self.stray.remove(key);
    }

    /// The present position, for a savepoint.
    pub(crate) fn mark(&self) -> usize {
        self.next_place
    }

    /// How many locks are held.
    pub(crate) fn len(&self) -> usize {
        self.held.len()
    }

    /// Where the locks since a mark begin in `order`.
    fn since(&self, mark: usize) -> usize {
        self.order.partition_point(|taken| taken.place < mark)
    }

    /// Undoes what was locked since the mark, and forgets all suspected keys. The caller must tell the
    /// ranges.
    pub(crate) fn undo_to(&mut self, mark: usize) -> Undone {
        let stray = std::mem::take(&mut self.stray);
        let mut released: BTreeSet<Key> = stray.into_iter().map(|(key, ())| key).collect();
        let mut weakened = BTreeMap::new();

        // Undo the latest lock first, so that the oldest state of each key stays.
        for Taken { key, before, .. } in self.order.drain(self.since(mark)..).rev() {
            match before {
                Some(before) => {
                    weakened.insert(key.clone(), before.strength);
                    self.held.insert(key, before);
                }
                None => {
                    self.held.remove(&key);

                    // The key was not locked at all at the savepoint.
                    weakened.remove(&key);
                    released.insert(key);
                }
            }
        }

        let mut undone = Undone { released: released.into_iter().collect(), ..Undone::default() };
        for (key, strength) in weakened {
            undone.weakened.entry(strength).or_default().push(key);
        }
        undone
    }

    /// The same for some keys only.
    pub(crate) fn undo_where(&mut self, mark: usize, is_meant: impl Fn(&Key) -> bool) -> Undone {
        let stays = |taken: &mut Taken| !is_meant(&taken.key);
        let kept: Vec<Taken> = self.order.extract_if(self.since(mark).., stays).collect();
        let undone = self.undo_to(mark);
        self.order.extend(kept);
        undone
    }

    /// How many keys of a span are locked.
    pub(crate) fn count_in(&self, span: &Span) -> usize {
        self.held.keys_from(&span.start).take_while(|key| **key < span.end).count()
    }

    /// Takes out the locks since a mark that become intents. Answers each state that they have had with its place, sorted.
    pub(crate) fn hand_over(
        &mut self,
        mark: usize,
        is_meant: impl Fn(&Key) -> bool,
    ) -> Vec<(Key, usize, HeldLock)> {
        let meant: Vec<Taken> =
            self.order.extract_if(self.since(mark).., |taken| is_meant(&taken.key)).collect();
        let state = |Taken { place, key, before }| {
            let lock = match before {
                Some(before) => self.held.insert(Key::clone(&key), before),
                None => self.held.remove(&key),
            };
            Some((key, place, lock?))
        };
        let mut states: Vec<_> = meant.into_iter().rev().filter_map(state).collect();
        states.sort_by(|a, b| (&a.0, a.1).cmp(&(&b.0, b.1)));
        states
    }

    /// The keys that were first locked since a mark.
    pub(crate) fn new_since(&self, mark: usize) -> impl Iterator<Item = &Key> {
        let new = self.order[self.since(mark)..].iter().filter(|taken| taken.before.is_none());
        new.map(|taken| &taken.key)
    }

    /// The rows that locks since the mark have found in own intents may be gone.
    pub(crate) fn forget_own_rows(&mut self, mark: usize) {
        for taken in &self.order[self.since(mark)..] {
            if let Some(held) = self.held.get_mut(&taken.key) {
                held.is_live &= held.observed > Timestamp::ZERO;
            }
        }
    }

    /// Every key that may be locked, sorted.
    pub(crate) fn keys(&self) -> Vec<Key> {
        self.keys_besides(&[])
    }

    /// The same without these sorted keys.
    pub(crate) fn keys_besides(&self, others: &[Key]) -> Vec<Key> {
        let mut keys: Vec<Key> = Vec::new();
        let (mut held, mut stray) = (absent_from(others.iter()), absent_from(others.iter()));
        keys.extend(self.held.keys().filter(|key| held(key)).cloned());
        keys.extend(self.stray.keys().filter(|key| stray(key)).cloned());
        if !self.stray.is_empty() {
            keys.sort();
            keys.dedup();
        }
        keys
    }

    /// Those of [`LockSet::keys`] that lie in none of these spans.
    pub(crate) fn keys_outside(&self, spans: &base::SpanSet) -> Vec<Key> {
        let all = self.held.keys().chain(self.stray.keys());
        let mut contains = spans.membership();
        let mut keys: Vec<Key> = all.filter(|key| !contains(key)).cloned().collect();
        keys.sort();
        keys.dedup();
        keys
    }

    /// True if the commit needs one of the locks without a gap. Of the others it checks only what they have found.
    pub(crate) fn needs_any(&self) -> bool {
        self.held.values().any(|held| held.condition().lock().is_some())
    }

    /// The keys locked with this strength, sorted.
    pub(crate) fn keys_of(&self, strength: LockStrength) -> Vec<Key> {
        let found = self.held.iter().filter(|(_, held)| held.strength == strength);
        found.map(|(key, _)| key.clone()).collect()
    }

    /// Puts back what was seen under earlier locks on the same keys. The new ones cannot stand in for that: a row
    /// that was deleted and collected in between seems never to have been there.
    pub(crate) fn remember(&mut self, earlier: LockSet) {
        for (key, lock) in earlier.held {
            self.grant(key.clone(), lock);
            self.held.insert(key, lock);
        }
    }

    /// Adds the conditions of the locks to the sorted writes. A locked key that is not written gets
    /// a check, because the transaction may have decided by what it read there.
    pub(crate) fn add_checks(&self, mut writes: Vec<Write>) -> Vec<Write> {
        // COMMIT must also find out whether such a lock was lost.
        for write in &mut writes {
            if let Some(held) =
                self.held.get(&write.key).filter(|held| held.overrides(write.condition))
            {
                write.condition = held.condition();
            }
        }

        let mut is_unwritten = absent_from(writes.iter().map(|write| &write.key));
        let checks: Vec<Write> = self
            .held
            .iter()
            .filter(move |(key, _)| is_unwritten(key))
            .map(|(key, lock)| Write {
                key: key.clone(),
                op: WriteOp::Check,
                condition: lock.condition(),
            })
            .collect();

        if checks.is_empty() {
            return writes;
        }
        let mut all = writes;
        all.extend(checks);

        // The commit expects its writes in the order of their keys.
        all.sort_by(|a, b| a.key.cmp(&b.key));
        all
    }
}

/// Tells which keys are not among these sorted ones. It must be asked in ascending order.
fn absent_from<'a>(sorted: impl Iterator<Item = &'a Key>) -> impl FnMut(&Key) -> bool {
    let mut sorted = sorted.peekable();
    move |key| {
        while sorted.next_if(|other| *other < key).is_some() {}
        sorted.peek() != Some(&key)
    }
}

#[cfg(test)]
mod tests;
