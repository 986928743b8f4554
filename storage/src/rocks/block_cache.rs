//! RocksDB's block cache. All keyspaces share it, so the one that is read most gets the largest part.

use base::memory::{Reclaim, reclaimable};
use rocksdb::Cache;
use std::sync::Arc;

pub(super) struct BlockCache {
    pub(super) blocks: Cache,
    capacity: usize,
}

impl BlockCache {
    /// LRU, because the clock cache evicts only on insertion, and so cannot be emptied.
    pub(super) fn new(capacity: usize) -> Arc<BlockCache> {
        reclaimable(Arc::new(BlockCache { blocks: Cache::new_lru_cache(capacity), capacity }))
    }
}

impl Reclaim for BlockCache {
    fn reclaim(&self) {
        let mut blocks = self.blocks.clone();
        blocks.set_capacity(0);
        blocks.set_capacity(self.capacity);
    }
}
