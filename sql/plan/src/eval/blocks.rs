//! Lists that grow block by block.
//!
//! A `Vec` copies all that it holds when it grows. With a hundred megabytes that takes longer than
//! a cancelled statement may wait, and needs the memory twice.

use super::hash_key;

/// Items of a full block.
pub const BLOCK_ITEMS: usize = 16 * 1024;

/// From this size on, the bytes of a block grow by a quarter. Their owner decides to spill by their length, and the
/// budget counts their capacity.
const LARGE_BYTES: usize = 4 << 20;

/// Byte strings by their numbers.
#[derive(Default)]
pub struct KeyList {
    full: Vec<Block>,
    /// Most lists are short, and need no other block than this one.
    last: Block,
    /// The length of all keys together.
    bytes: usize,
}

#[derive(Default)]
struct Block {
    /// The keys, one behind the other, and where each one ends.
    bytes: Vec<u8>,
    ends: Vec<usize>,
}

impl KeyList {
    #[inline]
    pub fn push(&mut self, key: &[u8]) {
        if self.last.ends.len() == BLOCK_ITEMS {
            self.last.bytes.shrink_to_fit();
            self.full.push(std::mem::take(&mut self.last));
        }

        let bytes = &mut self.last.bytes;
        if bytes.len() >= LARGE_BYTES && bytes.capacity() - bytes.len() < key.len() {
            bytes.reserve_exact(key.len().max(bytes.len() / 4));
        }
        bytes.extend_from_slice(key);
        self.last.ends.push(bytes.len());
        self.bytes += key.len();
    }

    #[inline]
    pub fn get(&self, number: usize) -> &[u8] {
        let block = self.full.get(number / BLOCK_ITEMS).unwrap_or(&self.last);
        hash_key::nth(&block.bytes, &block.ends, number % BLOCK_ITEMS)
    }

    /// How many keys there are.
    #[inline]
    pub fn len(&self) -> usize {
        self.full.len() * BLOCK_ITEMS + self.last.ends.len()
    }

    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The length of all keys together.
    pub fn bytes(&self) -> usize {
        self.bytes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_keep_their_numbers_across_blocks() {
        let key = |number: usize| format!("{number:b}").into_bytes();
        let mut list = KeyList::default();
        for number in 0..=2 * BLOCK_ITEMS {
            assert_eq!(list.len(), number);
            list.push(&key(number));
        }
        assert!((0..list.len()).all(|number| list.get(number) == key(number)));
    }
}
