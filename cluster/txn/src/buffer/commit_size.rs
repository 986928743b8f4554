//! What a commit takes in memory beside the buffer.

use crate::Txn;

/// For each key: its write, its places in the lists of the prewrites and of the clean-up, and its intent in a range of
/// the same process.
const KEY_BYTES: usize = 320;

/// Copies of a command that exist at a time on its way to the disk: its effects, the log entry, the write batch.
const COPIES: usize = 3;

impl Txn {
    /// About how many bytes a commit would take now, which cannot be interrupted once it has begun.
    pub fn commit_bytes(&self) -> usize {
        let config = &self.core.env.config;
        let under_way = self.buffer.bytes.min(config.parallelism * config.command_bytes_max);
        self.buffer.slots.len() * KEY_BYTES + under_way * COPIES
    }
}
