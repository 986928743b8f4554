//! Builds an index anew from the rows of its table.

use crate::ddl::Ddl;
use crate::ddl::rename::quoted_names;
use crate::ddl::rewrite::{CHUNK_BYTES, NoChange};
use crate::state::errors::catalog_changed;
use catalog::layout::{RowReader, row_key, row_span};
use catalog::{Index, IndexState, Oid, Table, next_index_number};
use txn::TxnScan;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    /// Rebuilds a secondary index, and keeps writers out meanwhile.
    pub(in crate::ddl) async fn rebuild_index(&mut self, table: Oid, index: Oid) -> SqlResult<()> {
        self.fence(table).await?;
        let old = self.lock_table(table).await?;
        let mut new = (*old).clone();
        let id = self.renew_index(&mut new, index, IndexState::Public).await?;
        self.fill_index(&old, new, id).await?;

        let before = self.lend_to(old.owner);
        let validated = self.validate_index(table, index).await;
        self.take_back(&before);
        validated
    }

    /// Checks the constraints that entries do not enforce by themselves.
    pub(super) async fn validate_index(&mut self, table: Oid, index: Oid) -> SqlResult<()> {
        let view = self.view();
        let table = view.catalog.table(table).ok_or_else(catalog_changed)?;
        let index = table.index_by_oid(index).ok_or_else(catalog_changed)?;
        if index.is_exclusion() {
            self.forbid_conflicts(table, index).await?;
        } else if index.is_deferrable {
            let columns: Vec<_> = index.columns.iter().map(|key| key.column).collect();
            let rows = format!("ONLY {}", view.display_name(table.oid));
            self.forbid_duplicates(&rows, &quoted_names(table, &columns), index).await?;
        }
        Ok(())
    }

    /// The rows themselves are the entries of the primary key. They are written anew if one lies under a wrong key.
    pub(in crate::ddl) async fn rebuild_primary_key(&mut self, table: &Table) -> SqlResult<()> {
        if !self.has_misplaced_row(table).await? {
            return Ok(());
        }

        self.fence(table.oid).await?;
        let old = self.lock_table(table.oid).await?;
        let mut new = (*old).clone();
        self.move_storage(&mut new).await?;
        let new = self.replace_table(&old, new).await?;

        let before = self.lend_to(old.owner);
        let rewritten = self.rewrite(&old, &new, &mut NoChange).await;
        self.take_back(&before);
        rewritten
    }

    async fn has_misplaced_row(&mut self, table: &Table) -> SqlResult<bool> {
        let reader = RowReader::for_entries(table, &Index::default())?;
        let (mut fresh, mut next) = (self.fresh_reader(table), Some(row_span(table)));
        while let Some(span) = next {
            let request = TxnScan { limit_bytes: CHUNK_BYTES, ..TxnScan::forward(span) };
            let page = self.read_page(&mut fresh, request).await?;
            for (key, value) in &page.rows {
                if row_key(table, &reader.read(value)?)? != *key {
                    return Ok(true);
                }
            }
            self.breathe().await?;
            next = page.resume;
        }
        Ok(false)
    }

    /// Gives up the entries of an index. Answers its new number.
    pub(super) async fn renew_index(
        &mut self,
        table: &mut Table,
        oid: Oid,
        state: IndexState,
    ) -> SqlResult<u16> {
        let at =
            table.indexes.iter().position(|index| index.oid == oid).ok_or_else(catalog_changed)?;
        let index = table.indexes[at].clone();
        self.abandon(table, Some(index.id));
        table.indexes[at] = self.without_entries(table, index, state).await?;
        Ok(table.indexes[at].id)
    }

    /// An index as it would be made now.
    pub(super) async fn without_entries(
        &mut self,
        table: &mut Table,
        mut index: Index,
        state: IndexState,
    ) -> SqlResult<Index> {
        // A number is used once: the old entries stay for a while.
        let id = next_index_number(self.shared.engine.client(), table).await;
        let id =
            id.map_err(|error| self.kv(error))?.filter(|id| *id < u16::MAX).ok_or_else(|| {
                SqlError::new(sqlstate::PROGRAM_LIMIT_EXCEEDED, "all index numbers are used up")
            })?;
        table.next_index = id + 1;

        Box::pin(self.choose_columns(table, &mut index)).await?;
        index.has_search_keys = self.has_search_keys(index.method);
        index.quantizer = Box::pin(self.train(table, &index)).await?;
        Ok(Index { id, state, ..index })
    }
}
