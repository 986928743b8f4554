//! Spreads a new index over the ranges of its colocation group, before it has entries.

use crate::Ddl;
use base::colocation::NewIndex;
use catalog::colocation::leading_column;
use catalog::{Index, Table, TableKind};

impl Ddl<'_> {
    pub(crate) async fn place_index(&mut self, table: &Table, index: &Index) {
        let may_join = table.kind == TableKind::Ordinary
            && index.is_stored()
            && !index.has_search_keys
            && index.buckets == 0;
        let first = index.columns.first().filter(|_| may_join);
        let Some(key) =
            first.and_then(|first| leading_column(first, table.column(first.column)?.ty))
        else {
            return;
        };

        let new = NewIndex { storage: table.storage_id, index: index.id, key };
        let placed = self.shared.engine.client().place_index(new).await;
        self.tx.placed_indexes.extend(placed);
    }
}
