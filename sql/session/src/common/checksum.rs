//! Compares sets of keys and values without sorting them.

use std::hash::{DefaultHasher, Hash, Hasher};

/// Stands for a set of entries, in whatever order they come.
#[derive(Default, PartialEq, Eq)]
pub struct Checksum {
    count: u64,
    sum: u64,
}

impl Checksum {
    pub fn add(&mut self, key: &[u8], value: &[u8]) {
        let mut hasher = DefaultHasher::new();
        (key, value).hash(&mut hasher);
        self.count += 1;
        self.sum = self.sum.wrapping_add(hasher.finish());
    }
}
