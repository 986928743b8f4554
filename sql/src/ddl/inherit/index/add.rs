//! Gives a partition one index of the table above.

use super::covers::check_covers_partition_key;
use crate::ddl::Ddl;
use crate::ddl::constraints::second_key;
use crate::ddl::table_facts::has_primary_key;
use catalog::{Index, Oid, Table};
use std::sync::Arc;
use types::SqlResult;

impl Ddl<'_> {
    pub(super) async fn add_partition_index(
        &mut self,
        parent: &Arc<Table>,
        index: &Index,
        child: Oid,
    ) -> SqlResult<()> {
        // Rows that are written during the build would be missing in the index.
        self.fence(child).await?;
        let old = self.lock_table(child).await?;
        let mut table = (*old).clone();
        let wanted = self.counterpart(&mut table, parent, index)?;
        if index.promises_unique() {
            let word = if index.is_primary { "PRIMARY KEY" } else { "UNIQUE" };
            check_covers_partition_key(&table, &wanted.columns, word)?;
        }

        // An index that says the same becomes the counterpart.
        let is_same = |own: &&mut Index| {
            own.parent == 0 && wanted.is_like(own) && (own.is_constraint || !index.is_constraint)
        };
        if let Some(own) = table.indexes.iter_mut().find(is_same) {
            own.parent = index.oid;
            return self.replace_table(&old, table).await.map(|_| ());
        }

        if index.is_primary && has_primary_key(&table) {
            return Err(second_key(&table));
        }

        // Rows are not stored by a deferrable key, since they may have the same one for a while.
        match index.is_primary && !index.is_deferrable {
            true => self.copy_primary_key(&old, table, index, wanted).await,
            false => self.copy_partition_index(&old, table, index, wanted).await,
        }
    }
}
