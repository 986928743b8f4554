//! A timestamp for each hash of a key, in all ranges that the node leads. Keys share slots, so each is an upper bound.

use rustc_hash::FxBuildHasher;
use std::hash::BuildHasher;
use std::sync::atomic::AtomicU64;

pub(crate) struct KeySlots<const SLOTS: usize>(Box<[AtomicU64]>);

impl<const SLOTS: usize> Default for KeySlots<SLOTS> {
    fn default() -> Self {
        KeySlots(std::iter::repeat_with(AtomicU64::default).take(SLOTS).collect())
    }
}

impl<const SLOTS: usize> KeySlots<SLOTS> {
    pub(super) fn of(&self, key: &[u8]) -> &AtomicU64 {
        &self.0[FxBuildHasher.hash_one(key) as usize % SLOTS]
    }
}
