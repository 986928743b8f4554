//! An ordered map with finger search: it remembers where the last search ended, and looks there first.
//!
//! A large statement locks, checks and releases its rows in the order of their keys, and looks each one up a dozen
//! times. A B-tree compares some forty keys for each of these; this map compares two. Other searches are binary,
//! within the finger's leaf if the key lies ahead in it.

use std::cmp::Ordering;
use std::collections::VecDeque;
use std::fmt;
use std::ops::Range;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

/// Most entries of a leaf. An insertion moves at most half of them.
const LEAF_MAX: usize = 128;

/// The first leaf has room for the locks of a short transaction.
const FIRST_CAPACITY: usize = 16;

/// The number of a leaf, and that of an entry in it.
type Place = (usize, usize);

/// Entries in the order of their keys.
pub struct FingerMap<K, V> {
    /// None is empty.
    leaves: VecDeque<VecDeque<(K, V)>>,
    len: usize,
    /// The place of the last search as one number. It is only a hint: any value gives the same answers.
    finger: AtomicUsize,
    /// The place behind the last insertion, where that of the next ascending key is. It is a hint too.
    run_end: Place,
}

impl<K, V> Default for FingerMap<K, V> {
    fn default() -> Self {
        FingerMap { leaves: VecDeque::new(), len: 0, finger: AtomicUsize::new(0), run_end: (0, 0) }
    }
}

impl<K: Clone, V: Clone> Clone for FingerMap<K, V> {
    fn clone(&self) -> Self {
        FingerMap { leaves: self.leaves.clone(), len: self.len, ..FingerMap::default() }
    }
}

impl<K, V> FingerMap<K, V> {
    /// Number of entries.
    pub fn len(&self) -> usize {
        self.len
    }

    /// True if there are no entries.
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// The entries, ascending.
    pub fn iter(&self) -> impl Iterator<Item = (&K, &V)> {
        self.leaves.iter().flatten().map(|(key, value)| (key, value))
    }

    /// The keys, ascending.
    pub fn keys(&self) -> impl Iterator<Item = &K> {
        self.iter().map(|(key, _)| key)
    }

    /// The values, in the order of their keys.
    pub fn values(&self) -> impl Iterator<Item = &V> {
        self.iter().map(|(_, value)| value)
    }

    /// Removes the entries for which `keeps` is false.
    pub fn retain(&mut self, mut keeps: impl FnMut(&K, &V) -> bool) {
        for leaf in &mut self.leaves {
            leaf.retain(|(key, value)| keeps(key, value));
        }
        self.leaves.retain(|leaf| !leaf.is_empty());
        self.len = self.leaves.iter().map(VecDeque::len).sum();
    }
}

impl<K: Ord, V> FingerMap<K, V> {
    /// The value under a key.
    pub fn get(&self, key: &K) -> Option<&V> {
        let (leaf, at) = self.find(key).ok()?;
        Some(&self.leaves[leaf][at].1)
    }

    /// The same, to change it.
    pub fn get_mut(&mut self, key: &K) -> Option<&mut V> {
        let (leaf, at) = self.find(key).ok()?;
        Some(&mut self.leaves[leaf][at].1)
    }

    /// True if there is a value under the key.
    pub fn contains_key(&self, key: &K) -> bool {
        self.find(key).is_ok()
    }

    /// Sets the value under a key, and returns the one that was there.
    pub fn insert(&mut self, key: K, value: V) -> Option<V> {
        match self.find(&key) {
            Ok((leaf, at)) => Some(std::mem::replace(&mut self.leaves[leaf][at].1, value)),
            Err(place) => {
                self.insert_at(place, (key, value));
                None
            }
        }
    }

    /// The value under a key; `make` gives it if there is none.
    pub fn get_or_insert_with(&mut self, key: &K, make: impl FnOnce() -> V) -> &mut V
    where
        K: Clone,
    {
        let found = self.find(key);
        let (leaf, at) = found.unwrap_or_else(|place| self.insert_at(place, (key.clone(), make())));
        &mut self.leaves[leaf][at].1
    }

    /// Removes the value under a key.
    pub fn remove(&mut self, key: &K) -> Option<V> {
        let (leaf, at) = self.find(key).ok()?;
        let (_, value) = self.leaves[leaf].remove(at)?;
        if self.leaves[leaf].is_empty() {
            self.leaves.remove(leaf);
        }
        self.len -= 1;
        Some(value)
    }

    /// The keys from this one on, ascending.
    pub fn keys_from<'a>(&'a self, key: &K) -> impl Iterator<Item = &'a K> + use<'a, K, V> {
        let (leaf, at) = self.place_of(key);
        self.leaves.range(leaf..).flatten().skip(at).map(|(key, _)| key)
    }

    /// The entries between two keys, ascending.
    pub fn range<'a>(
        &'a self,
        keys: Range<&K>,
    ) -> impl DoubleEndedIterator<Item = (&'a K, &'a V)> + use<'a, K, V> {
        let from = self.place_of(keys.start);
        let to = self.place_of(keys.end).max(from);
        let part = move |leaf: usize| {
            let entries = &self.leaves[leaf];
            let start = if leaf == from.0 { from.1 } else { 0 };
            entries.range(start..if leaf == to.0 { to.1 } else { entries.len() })
        };
        (from.0..self.leaves.len().min(to.0 + 1)).flat_map(part).map(|(key, value)| (key, value))
    }

    /// Takes out the entries from a key on.
    pub fn split_off(&mut self, key: &K) -> FingerMap<K, V> {
        let (leaf, at) = self.place_of(key);
        let mut leaves = self.leaves.split_off(leaf);
        if at > 0
            && let Some(mut lower) = leaves.pop_front()
        {
            if at < lower.len() {
                leaves.push_front(lower.split_off(at));
            }
            self.leaves.push_back(lower);
        }

        let len = leaves.iter().map(VecDeque::len).sum();
        self.len -= len;
        FingerMap { leaves, len, ..FingerMap::default() }
    }

    fn place_of(&self, key: &K) -> Place {
        let (Ok(place) | Err(place)) = self.find(key);
        place
    }

    /// The place of a key, or the place at which it would be inserted.
    fn find(&self, key: &K) -> Result<Place, Place> {
        if self.is_empty() {
            return Err((0, 0));
        }
        let found = self.near_finger(key).unwrap_or_else(|| self.search(key));
        self.point_at(found.unwrap_or_else(|(leaf, at)| (leaf, at.saturating_sub(1))));
        found
    }

    /// Looks at the entry under the finger, at the next one, and at the rest of that one's leaf.
    fn near_finger(&self, key: &K) -> Option<Result<Place, Place>> {
        let finger = self.finger.load(Relaxed);
        let leaf = (finger / LEAF_MAX).min(self.leaves.len() - 1);
        let entries = &self.leaves[leaf];
        let at = (finger % LEAF_MAX).min(entries.len() - 1);
        match key.cmp(&entries[at].0) {
            Ordering::Equal => return Some(Ok((leaf, at))),
            Ordering::Less => return (leaf == 0 && at == 0).then_some(Err((0, 0))),
            Ordering::Greater => {}
        }

        // The next entry may be the first one of the next leaf.
        let next = if at + 1 < entries.len() { (leaf, at + 1) } else { (leaf + 1, 0) };
        match self.leaves.get(next.0).map(|entries| key.cmp(&entries[next.1].0)) {
            Some(Ordering::Equal) => Some(Ok(next)),
            Some(Ordering::Less) | None => Some(Err((leaf, at + 1))),
            Some(Ordering::Greater) => {
                let (last, _) = self.leaves[next.0].back()?;
                (key <= last).then(|| self.search_leaf(next.0, key))
            }
        }
    }

    fn search(&self, key: &K) -> Result<Place, Place> {
        let leaf = self.leaves.partition_point(|entries| entries[0].0 <= *key).saturating_sub(1);
        self.search_leaf(leaf, key)
    }

    fn search_leaf(&self, leaf: usize, key: &K) -> Result<Place, Place> {
        let found = self.leaves[leaf].binary_search_by(|(own, _)| own.cmp(key));
        found.map(|at| (leaf, at)).map_err(|at| (leaf, at))
    }

    /// Returns where the entry is afterwards.
    fn insert_at(&mut self, (mut leaf, mut at): Place, entry: (K, V)) -> Place {
        if self.leaves.is_empty() {
            self.leaves.push_back(VecDeque::with_capacity(FIRST_CAPACITY));
        }

        // Ascending keys leave full leaves behind, and get the end of a leaf, where they move no other entry.
        let ascends = (leaf, at) == self.run_end;
        if at == LEAF_MAX && (ascends || leaf + 1 == self.leaves.len()) {
            self.leaves.insert(leaf + 1, VecDeque::with_capacity(LEAF_MAX));
            (leaf, at) = (leaf + 1, 0);
        } else if self.leaves[leaf].len() == LEAF_MAX {
            let cut = if ascends { at.max(LEAF_MAX / 2) } else { LEAF_MAX / 2 };
            let upper = self.leaves[leaf].split_off(cut);
            self.leaves.insert(leaf + 1, upper);
            if at > cut {
                (leaf, at) = (leaf + 1, at - cut);
            }
        }

        self.leaves[leaf].insert(at, entry);
        self.len += 1;
        self.point_at((leaf, at));
        self.run_end = (leaf, at + 1);
        (leaf, at)
    }

    fn point_at(&self, (leaf, at): Place) {
        self.finger.store(leaf * LEAF_MAX + at, Relaxed);
    }
}

impl<K, V> IntoIterator for FingerMap<K, V> {
    type Item = (K, V);
    type IntoIter = std::iter::Flatten<std::collections::vec_deque::IntoIter<VecDeque<(K, V)>>>;

    fn into_iter(self) -> Self::IntoIter {
        self.leaves.into_iter().flatten()
    }
}

impl<K: Ord, V> Extend<(K, V)> for FingerMap<K, V> {
    fn extend<I: IntoIterator<Item = (K, V)>>(&mut self, entries: I) {
        for (key, value) in entries {
            self.insert(key, value);
        }
    }
}

impl<K: fmt::Debug, V: fmt::Debug> fmt::Debug for FingerMap<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self.iter()).finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::cell::Cell;
    use std::collections::BTreeMap;

    #[test]
    fn it_answers_as_a_b_tree_does() {
        let (mut map, mut model) = (FingerMap::default(), BTreeMap::new());
        let mut state = 1u64;
        let mut draw = |below: u64| {
            state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
            (state >> 33) % below
        };

        // Runs of one operation on keys that ascend, descend or jump.
        for round in 0..600 {
            let (operation, first) = (draw(5), draw(2_000) as i64);
            let step = [1, 1, -1, 2, 577][draw(5) as usize];
            for key in (0..draw(700) as i64).map(|n| (first + n * step).rem_euclid(2_000)) {
                match operation {
                    0 => assert_eq!(map.insert(key, round), model.insert(key, round)),
                    1 => assert_eq!(
                        map.get_or_insert_with(&key, || round),
                        model.entry(key).or_insert(round)
                    ),
                    2 | 3 => assert_eq!(map.remove(&key), model.remove(&key)),
                    _ => assert_eq!(map.get(&key), model.get(&key)),
                }
            }
            if round % 50 == 0 {
                map.retain(|key, _| *key < first);
                model.retain(|key, _| *key < first);
            }
            if round % 70 == 0 {
                let (tail, expected) = (map.split_off(&first), model.split_off(&first));
                assert!(tail.len() == expected.len() && tail.iter().eq(expected.iter()));
            }

            let end = draw(2_000) as i64;
            assert!(map.range(&first..&end).rev().eq(model.range(first..end.max(first)).rev()));
            assert_eq!(map.len(), model.len());
            assert!(map.iter().eq(model.iter()));
        }
    }

    thread_local!(static COMPARISONS: Cell<usize> = const { Cell::new(0) });

    #[derive(PartialEq, Eq)]
    struct Counted(usize);

    impl Ord for Counted {
        fn cmp(&self, other: &Self) -> Ordering {
            COMPARISONS.set(COMPARISONS.get() + 1);
            self.0.cmp(&other.0)
        }
    }

    impl PartialOrd for Counted {
        fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
            Some(self.cmp(other))
        }
    }

    #[test]
    fn keys_in_their_order_take_two_comparisons_at_most() {
        const KEYS: usize = 50_000;
        let mut map = FingerMap::default();
        map.extend((0..KEYS).map(|key| (Counted(key), key)));
        assert!((0..KEYS).all(|key| map.get(&Counted(key)) == Some(&key)));
        assert!((0..KEYS).all(|key| map.remove(&Counted(key)) == Some(key)));
        assert!(COMPARISONS.get() <= 3 * 2 * KEYS, "{}", COMPARISONS.get());
    }
}
