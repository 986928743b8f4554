//! What DDL on a partition means for the tables above it.

use crate::Ddl;
use base::Version;
use catalog::{CatalogSnapshot, Fence, Oid, Table, TableLock};
use sql::deparse::partition_text::ancestors;
use std::sync::Arc;
use types::SqlResult;

impl Ddl<'_> {
    /// The tables whose pins may stand for a write to this one. Nodes of an earlier release pin the table that they name.
    pub(crate) fn pinned_for(
        &self,
        catalog: &CatalogSnapshot,
        table: &Arc<Table>,
    ) -> Vec<Arc<Table>> {
        match self.shared.engine.client().active_version() >= Version::PARTITION_PINS {
            true => vec![table.clone()],
            false => ancestors(catalog, table),
        }
    }

    /// As in PostgreSQL, DROP and DETACH keep writers out of the whole table: another partition may take over the rows.
    pub(crate) async fn fence_ancestors(&mut self, partition: &Table) -> SqlResult<()> {
        let tables: Vec<Oid> =
            self.view().catalog.partition_ancestors(partition).map(|table| table.oid).collect();
        for table in tables.into_iter().rev() {
            self.fence(table).await?;
        }
        Ok(())
    }

    /// True if the statement has locked the descriptor of an ancestor that another session has fenced.
    pub(crate) fn blocks_ddl_above(&self, partition: Oid) -> bool {
        let catalog = self.shared.engine.catalog().current();
        let own = Fence { owner: self.shared.fence_owner(), lock: TableLock::Definition };
        let mut ancestors = catalog
            .table(partition)
            .into_iter()
            .flat_map(|table| catalog.partition_ancestors(table));
        ancestors.any(|above| {
            self.locked.contains(&above.oid)
                && !self.tx.fences.has(above.oid)
                && catalog.in_the_way(above.oid, own).is_some()
        })
    }
}
