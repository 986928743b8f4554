//! Numbers groups by their keys, without an allocation a group. So it is quick to free, and a
//! cancelled statement does not wait for that.

use super::hash_key;

/// Stands for no group.
const NONE: u32 = u32::MAX;

/// Groups in the order in which they were first met.
#[derive(Default)]
pub(crate) struct GroupTable {
    /// Hash and number of each group; as many places as a power of two, at least half of them free.
    places: Vec<(u32, u32)>,
    /// All keys, one behind the other.
    bytes: Vec<u8>,
    /// Where each key ends.
    ends: Vec<usize>,
}

impl GroupTable {
    /// The number of a key's group, and whether it is a new one.
    pub(crate) fn number(&mut self, key: &[u8]) -> (usize, bool) {
        // At least half of the places stay free, so that every search soon meets a free one.
        if self.ends.len() * 2 >= self.places.len() {
            self.spread();
        }

        let hash = hash(key);
        let place = self.place(hash, key);
        let (_, group) = self.places[place];
        if group != NONE {
            return (group as usize, false);
        }

        let group = self.ends.len();
        self.bytes.extend_from_slice(key);
        self.ends.push(self.bytes.len());
        self.places[place] = (hash, group as u32);
        (group, true)
    }

    /// The number of a key's group, if it has one.
    pub(crate) fn find(&self, key: &[u8]) -> Option<usize> {
        if self.places.is_empty() {
            return None;
        }
        let (_, group) = self.places[self.place(hash(key), key)];
        (group != NONE).then_some(group as usize)
    }

    /// Whether a key has a group.
    pub(crate) fn contains(&self, key: &[u8]) -> bool {
        self.find(key).is_some()
    }

    /// All keys, in the order of their numbers.
    pub(crate) fn keys(&self) -> impl Iterator<Item = &[u8]> {
        (0..self.ends.len()).map(|group| self.key(group))
    }

    /// Bytes held.
    pub(crate) fn memory(&self) -> usize {
        self.bytes.len() + self.ends.len() * 16 + self.places.len() * 8
    }

    fn key(&self, group: usize) -> &[u8] {
        hash_key::nth(&self.bytes, &self.ends, group)
    }

    /// Where a key's group is, or belongs.
    fn place(&self, hash: u32, key: &[u8]) -> usize {
        let mask = self.places.len() - 1;
        let mut place = hash as usize & mask;
        loop {
            let (found, group) = self.places[place];

            // The hash is compared first, as most other keys differ in it.
            if group == NONE || (found == hash && self.key(group as usize) == key) {
                return place;
            }
            place = (place + 1) & mask;
        }
    }

    /// Makes room for more groups.
    fn spread(&mut self) {
        let places = (self.places.len() * 2).max(16);
        let former = std::mem::replace(&mut self.places, vec![(0, NONE); places]);

        // In the order of the old places, the new ones are written nearly in order too. That is
        // several times quicker, and this loop has no pause.
        for (hash, group) in former.into_iter().filter(|(_, group)| *group != NONE) {
            let mut place = hash as usize & (places - 1);
            while self.places[place].1 != NONE {
                place = (place + 1) & (places - 1);
            }
            self.places[place] = (hash, group);
        }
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
        for n in 0..1000 {
            assert_eq!(table.number(&key(n)), (n, true));
            assert_eq!(table.number(&key(n / 2)), (n / 2, false));
        }
        assert_eq!(table.number(b""), (1000, true));
        assert_eq!(table.number(b""), (1000, false));
    }
}
