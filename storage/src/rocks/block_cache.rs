//! RocksDB's block cache. All keyspaces share it, so the one that is read most gets the largest part.

use base::memory::{Reclaim, reclaimable};
use rocksdb::{Cache, LruCacheOptions};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

/// Files of earlier releases have unpartitioned filters of some megabytes, and each has to fit into one shard.
const SHARD_BYTES_MIN: usize = 16 << 20;
const SHARDS_MAX: usize = 64;

pub(super) struct BlockCache {
    pub(super) blocks: Cache,
    capacity: AtomicUsize,
}

impl BlockCache {
    /// LRU, because the clock cache evicts only on insertion, and so cannot be emptied.
    pub(super) fn new(capacity: usize) -> Arc<BlockCache> {
        let mut options = LruCacheOptions::default();
        options.set_capacity(capacity);
        options
            .set_num_shard_bits((capacity / SHARD_BYTES_MIN).clamp(1, SHARDS_MAX).ilog2() as i32);
        reclaimable(Arc::new(BlockCache {
            blocks: Cache::new_lru_cache_opts(&options),
            capacity: capacity.into(),
        }))
    }

    pub(super) fn resize(&self, capacity: usize) {
        if self.capacity.swap(capacity, Relaxed) != capacity {
            self.blocks.clone().set_capacity(capacity);
        }
    }
}

impl Reclaim for BlockCache {
    fn reclaim(&self) {
        let mut blocks = self.blocks.clone();
        blocks.set_capacity(0);
        blocks.set_capacity(self.capacity.load(Relaxed));
    }
}
