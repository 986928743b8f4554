//! Numbers groups by their keys, without an allocation a group. So it is quick to free, and a
//! cancelled statement does not wait for that.

use super::blocks::KeyList;
use super::hash_key;

/// Stands for no group.
const NONE: u32 = u32::MAX;

/// From so many groups on, the table is divided into [`PARTS`] parts by the highest bits of the hash.
/// Each of them grows by itself, so no single row has to wait for a long time.
const DIVIDED_FROM: usize = 1 << 16;
const PARTS: usize = 256;

/// Groups in the order in which they were first met.
#[derive(Default)]
pub struct GroupTable {
    /// None before the first group, then one, and [`PARTS`] for many groups.
    parts: Vec<Part>,
    /// How many places they have together.
    places: usize,
    /// By the numbers of their groups.
    keys: KeyList,
}

/// The groups with some of the hashes.
#[derive(Clone, Default)]
struct Part {
    /// Hash and number of each group; as many places as a power of two, at least half of them free.
    places: Vec<(u32, u32)>,
    groups: usize,
}

impl GroupTable {
    /// The number of a key's group, and whether it is a new one.
    #[inline]
    pub fn number(&mut self, key: &[u8]) -> (usize, bool) {
        let hash = hash(key);
        match self.search(hash, key) {
            Some(group) => (group, false),
            None => (self.add(hash, key), true),
        }
    }

    /// The number of a key's group, if it has one.
    #[inline]
    pub fn find(&self, key: &[u8]) -> Option<usize> {
        self.search(hash(key), key)
    }

    /// Whether a key has a group.
    #[inline]
    pub fn contains(&self, key: &[u8]) -> bool {
        self.find(key).is_some()
    }

    /// All keys, in the order of their numbers.
    pub fn keys(&self) -> impl Iterator<Item = &[u8]> {
        (0..self.keys.len()).map(|group| self.keys.get(group))
    }

    /// Bytes held.
    pub fn memory(&self) -> usize {
        self.keys.bytes() + self.keys.len() * 16 + self.places * 8
    }

    #[inline]
    fn search(&self, hash: u32, key: &[u8]) -> Option<usize> {
        let places = &self.parts.get(self.part_of(hash))?.places;
        let mask = places.len().checked_sub(1)?;

        // At least half of the places are free, so this ends soon.
        let mut place = hash as usize & mask;
        loop {
            match places[place] {
                (_, NONE) => return None,
                // The hash is compared first, as most other keys differ in it.
                (found, group) if found == hash && self.keys.get(group as usize) == key => {
                    return Some(group as usize);
                }
                _ => place = (place + 1) & mask,
            }
        }
    }

    #[inline]
    fn part_of(&self, hash: u32) -> usize {
        (hash >> 24) as usize & self.parts.len().saturating_sub(1)
    }

    /// Adds a group for a key that has none.
    fn add(&mut self, hash: u32, key: &[u8]) -> usize {
        let group = self.keys.len();
        match group {
            0 => self.divide(1),
            DIVIDED_FROM => self.divide(PARTS),
            _ => {}
        }

        self.keys.push(key);
        self.put(hash, group as u32);
        group
    }

    /// Distributes the groups over so many parts.
    fn divide(&mut self, parts: usize) {
        let former = std::mem::replace(&mut self.parts, vec![Part::default(); parts]);
        self.places = 0;
        for (hash, group) in former.into_iter().flat_map(Part::into_groups) {
            self.put(hash, group);
        }
    }

    fn put(&mut self, hash: u32, group: u32) {
        let part = self.part_of(hash);
        let part = &mut self.parts[part];
        if part.groups * 2 >= part.places.len() {
            self.places += part.grow();
        }
        part.put(hash, group);
    }
}

impl Part {
    /// Puts a group into the first free place from its own on.
    fn put(&mut self, hash: u32, group: u32) {
        let mask = self.places.len() - 1;
        let mut place = hash as usize & mask;
        while self.places[place].1 != NONE {
            place = (place + 1) & mask;
        }
        self.places[place] = (hash, group);
        self.groups += 1;
    }

    /// Doubles the places. Returns how many it has added.
    fn grow(&mut self) -> usize {
        let (before, after) = (self.places.len(), (self.places.len() * 2).max(16));
        let former = std::mem::replace(self, Part { places: vec![(0, NONE); after], groups: 0 });
        former.into_groups().for_each(|(hash, group)| self.put(hash, group));
        after - before
    }

    /// Hash and number of each group.
    fn into_groups(self) -> impl Iterator<Item = (u32, u32)> {
        self.places.into_iter().filter(|(_, group)| *group != NONE)
    }
}

fn hash(key: &[u8]) -> u32 {
    // The place comes from the lower bits, so the upper ones are mixed into them.
    let hash = hash_key::hash(key);
    (hash ^ hash >> 32) as u32
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_key_keeps_its_number() {
        let mut table = GroupTable::default();
        let key = |n: usize| format!("{n:b}").into_bytes();
        let count = 2 * DIVIDED_FROM;
        for n in 0..count {
            assert_eq!(table.number(&key(n)), (n, true));
            assert_eq!(table.number(&key(n / 2)), (n / 2, false));
        }
        assert_eq!(table.number(b""), (count, true));
        assert_eq!(table.number(b""), (count, false));
    }
}
