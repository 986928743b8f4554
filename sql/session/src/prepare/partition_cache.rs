//! What a process keeps for partitioned tables: their trees, and the plans for the partitions that statements have used.

use super::cached_plan::PlannedStatement;
use super::leaf_plan::LeafPlan;
use base::cache::{Cache, SharedCache};
use base::memory::{Meter, share};
use catalog::{CatalogSnapshot, Table};
use plan::partition_tree::{PartitionTree, Selection};
use std::sync::Arc;
use types::SqlResult;

const ENTRIES_MAX: usize = 1 << 16;

/// Outdated entries are never asked for again, and age out.
pub(crate) struct PartitionCache {
    /// By generation.
    trees: SharedCache<u64, Arc<PartitionTree>>,
    /// By the id of their template.
    pub(super) instances: SharedCache<(u64, Selection), Arc<PlannedStatement>>,
    /// By the id of their routes, and their node.
    pub(super) leaves: SharedCache<(u64, usize), Arc<LeafPlan>>,
}

impl Default for PartitionCache {
    fn default() -> PartitionCache {
        PartitionCache {
            trees: Cache::new(share(64), ENTRIES_MAX).shared(),
            instances: Cache::new(share(12), ENTRIES_MAX).shared(),
            leaves: Cache::new(share(64), ENTRIES_MAX).shared(),
        }
    }
}

impl PartitionCache {
    pub(crate) fn tree(
        &self,
        catalog: &CatalogSnapshot,
        table: &Arc<Table>,
    ) -> SqlResult<Arc<PartitionTree>> {
        let generation = catalog.partition_generation(table.oid);
        if let Some(known) = generation.and_then(|generation| self.trees.get(&generation)) {
            return Ok(known);
        }

        // The generation stands for the catalog's descriptor, not for a caller's copy.
        let (meter, root) = (Meter::start(), catalog.table(table.oid).unwrap_or(table));
        let mut tree = PartitionTree::new(root, &|oid| catalog.table(oid).cloned())?;
        tree.generation = generation;
        let tree = Arc::new(tree);

        // Bounds are read by the fields that a composite type has now, and ALTER TYPE starts no generation.
        let keys = tree.keys.iter().filter_map(|table| table.partition_key.as_ref());
        let mut parts = keys.flat_map(|key| &key.parts);
        let has_fields = parts.any(|part| types::has_part(part.ty.oid, &types::is_row_type));
        if let Some(generation) = generation.filter(|_| !has_fields) {
            self.trees.insert(generation, tree.clone(), meter.bytes());
        }
        Ok(tree)
    }
}
