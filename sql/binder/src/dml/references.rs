//! Foreign keys that a write has to answer for.

use crate::Binder;
use plan::references::{ChildKey, ParentKey};
use schema::descriptor::Table;
use types::SqlResult;

impl Binder<'_> {
    /// The foreign keys of a table.
    pub(super) fn parent_keys(&mut self, table: &Table) -> SqlResult<Vec<ParentKey>> {
        let mut out = Vec::new();

        // A key that refers to a partitioned table has copies for its partitions. They add
        // nothing.
        for key in table.enforced_keys().filter(|key| !table.is_copy_for_partition(key)) {
            let Some(parent) = self.context.catalog.table_by_oid(key.references) else { continue };
            out.push(match parent.is_partitioned() {
                true => ParentKey::partitioned(key, self.context.catalog.partition_tree(&parent)?)?,
                false => ParentKey { key: key.clone(), table: parent, partitions: None },
            });
        }
        Ok(out)
    }

    /// The foreign keys that refer to a table.
    pub(super) fn child_keys(&mut self, table: &Table) -> SqlResult<Vec<ChildKey>> {
        let mut out = Vec::new();
        for child in self.context.catalog.referencing(table.oid) {
            let refers = child.enforced_keys().filter(|key| key.references == table.oid);

            // The keys of partitions repeat that of the partitioned table.
            for key in refers.filter(|key| child.acts_by(key)) {
                // Tables that inherit from others have foreign keys of their own, partitions do not.
                let tree =
                    child.is_partitioned().then(|| self.context.catalog.partition_tree(&child));
                out.push(ChildKey::new(key, child.clone(), tree.transpose()?)?);
            }
        }

        // They act in the order in which they were made, as PostgreSQL's triggers do.
        out.sort_by_key(|child| child.key.firing_order());
        Ok(out)
    }
}
