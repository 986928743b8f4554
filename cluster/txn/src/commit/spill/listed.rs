//! The keys of a load in a cluster below [`base::Version::SPILL`]. Its ranges take a key that comes again for a
//! repeated request, and resolve no span page by page.

use super::entry::Entry;
use base::{Key, KvError, KvResult};
use bytes::BytesMut;

/// Bytes of the pieces of memory that keys share.
const BLOCK_BYTES: usize = 64 << 10;

#[derive(Default)]
pub(super) struct ListedKeys {
    keys: Vec<Key>,
    block: BytesMut,
}

impl ListedKeys {
    /// Keeps the keys alone: they may share memory with their values.
    pub(super) fn note(&mut self, writes: &[Entry]) {
        for write in writes {
            if self.block.capacity() < write.key.len() {
                self.block = BytesMut::with_capacity(BLOCK_BYTES.max(write.key.len()));
            }
            self.block.extend_from_slice(&write.key);
            self.keys.push(Key(self.block.split().freeze()));
        }
    }

    /// `KeyExists` if a key was noted twice.
    pub(super) fn check_distinct(&mut self) -> KvResult<()> {
        self.keys.sort();
        match self.keys.windows(2).find(|pair| pair[0] == pair[1]) {
            Some(pair) => Err(KvError::KeyExists { key: pair[0].clone() }),
            None => Ok(()),
        }
    }

    pub(super) fn sorted(&self) -> Vec<Key> {
        let mut keys = self.keys.clone();
        keys.sort();
        keys
    }
}
