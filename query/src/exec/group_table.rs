//! Numbers groups by their keys, without an allocation a group.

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
    /// Where each key ends, and its hash.
    keys: Vec<(usize, u32)>,
}

impl GroupTable {
    /// The number of a key's group, and whether it is a new one.
    pub(crate) fn number(&mut self, key: &[u8]) -> (usize, bool) {
        // At least half of the places stay free, so that every search soon meets a free one.
        if self.keys.len() * 2 >= self.places.len() {
            self.spread();
        }

        let hash = hash(key);
        let place = self.place(hash, key);
        let (_, group) = self.places[place];
        if group != NONE {
            return (group as usize, false);
        }

        let group = self.keys.len();
        self.bytes.extend_from_slice(key);
        self.keys.push((self.bytes.len(), hash));
        self.places[place] = (hash, group as u32);
        (group, true)
    }

    /// Whether a key has a group.
    pub(crate) fn contains(&self, key: &[u8]) -> bool {
        !self.places.is_empty() && self.places[self.place(hash(key), key)].1 != NONE
    }

    /// Bytes held.
    pub(crate) fn memory(&self) -> usize {
        self.bytes.len() + self.keys.len() * 16 + self.places.len() * 8
    }

    fn key(&self, group: usize) -> &[u8] {
        let start = if group == 0 { 0 } else { self.keys[group - 1].0 };
        &self.bytes[start..self.keys[group].0]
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
        self.places = vec![(0, NONE); places];

        // The keys stay where they are. Only the places change with the size of the table.
        for (group, (_, hash)) in self.keys.iter().enumerate() {
            let mut place = *hash as usize & (places - 1);
            while self.places[place].1 != NONE {
                place = (place + 1) & (places - 1);
            }
            self.places[place] = (*hash, group as u32);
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
