//! Builds an index anew from the rows of its table.

use crate::Ddl;
use crate::columns::is_made_of;
use crate::rewrite::{CHUNK_BYTES, NoChange};
use base::BoxFuture;
use catalog::layout::{RowReader, row_key, row_span};
use catalog::{Descriptor, Index, IndexState, Oid, Table, TypeBody, next_index_number};
use sql::state::errors::catalog_changed;
use std::collections::BTreeSet;
use std::sync::Arc;
use txn::TxnScan;
use types::{SqlError, SqlResult, SqlType, sqlstate};

impl Ddl<'_> {
    /// Rebuilds a secondary index, and keeps others out of the table meanwhile.
    pub(crate) async fn rebuild_index(&mut self, table: Oid, index: Oid) -> SqlResult<()> {
        self.fence(table).await?;
        let old = self.lock_table(table).await?;
        let mut new = (*old).clone();
        let id = self.renew_index(&mut new, index, IndexState::Public).await?;
        self.fill_and_validate(&old, new, (id, index)).await
    }

    /// Builds the invalid indexes of a table that has got new storage, since PostgreSQL builds all indexes anew then.
    /// Without `checks_constraints`, those that enforce something stay invalid.
    pub(crate) async fn rebuild_invalid_indexes(
        &mut self,
        table: Oid,
        checks_constraints: bool,
    ) -> SqlResult<()> {
        let table = self.lock_table(table).await?;
        let is_invalid = |index: &&Index| {
            (!index.is_valid() || index.is_marked_invalid)
                && (checks_constraints || !index.is_key() && !index.is_exclusion())
        };
        for index in table.indexes.iter().filter(is_invalid) {
            if table.has_rows() && index.id != base::layout::PRIMARY_INDEX {
                Box::pin(self.rebuild_index(table.oid, index.oid)).await?;
            }
        }
        Ok(())
    }

    /// Rebuilds a partial index of a fenced table so that each row stores whether it has an entry.
    pub(super) async fn store_predicate(&mut self, table: Oid, index: Oid) -> SqlResult<()> {
        let old = self.lock_table(table).await?;
        let mut new = (*old).clone();
        let id = self.renew_index(&mut new, index, IndexState::Public).await?;
        let at = new.indexes.iter().position(|own| own.id == id).ok_or_else(catalog_changed)?;
        if let Index { membership: 0, predicate: Some(predicate), .. } = new.indexes[at].clone() {
            new.indexes[at].membership = new.add_computed("(predicate)", SqlType::BOOL, predicate);
        }
        self.fill_and_validate(&old, new, (id, index)).await
    }

    /// Gives a fenced table an index that it has had before, and builds it. `new` has the columns of its expressions.
    pub(crate) async fn restore_index(
        &mut self,
        old: &Arc<Table>,
        mut new: Table,
        index: Index,
    ) -> SqlResult<()> {
        if let Some(predicate) = &index.predicate {
            self.lock_predicate(predicate).await?;
        }
        let index = self.without_entries(&mut new, index, IndexState::Public).await?;
        let numbers = (index.id, index.oid);
        new.indexes.push(index);
        self.fill_and_validate(old, new, numbers).await
    }

    async fn fill_and_validate(
        &mut self,
        old: &Arc<Table>,
        new: Table,
        (id, index): (u16, Oid),
    ) -> SqlResult<()> {
        self.fill_index(old, new, id).await?;

        let before = self.lend_to(old.owner);
        let validated = self.validate_index(old.oid, index).await;
        self.take_back(&before);
        validated
    }

    /// Checks the constraints that entries do not enforce by themselves.
    pub(crate) async fn validate_index(&mut self, table: Oid, index: Oid) -> SqlResult<()> {
        let view = self.view();
        let table = view.catalog.table(table).ok_or_else(catalog_changed)?;
        let index = table.index_by_oid(index).ok_or_else(catalog_changed)?;
        if index.is_exclusion() {
            self.forbid_conflicts(table, index).await?;
        } else if index.is_deferrable && !table.is_partitioned() {
            self.forbid_duplicates(table, index).await?;
        }
        Ok(())
    }

    /// The rows themselves are the entries of the primary key. They are written anew if one lies under a wrong key.
    pub(crate) async fn rebuild_primary_key(&mut self, table: &Table) -> SqlResult<()> {
        match self.has_misplaced_row(table).await? {
            true => self.rewrite_keys(table.oid).await,
            false => Ok(()),
        }
    }

    /// A key holds all fields of a composite value. So when a type or table gains or loses one, the tables with such keys are
    /// rewritten.
    pub(crate) fn follow_fields<'f>(
        &'f mut self,
        old: &'f Descriptor,
        new: &'f Descriptor,
    ) -> BoxFuture<'f, SqlResult<()>> {
        Box::pin(async move {
            let Some(ty) = reshaped_type(old, new) else { return Ok(()) };
            let mut keyed = BTreeSet::new();
            let view = self.view();
            for table in view.catalog.tables_with_column(|column| is_made_of(column, ty)) {
                let keys = table.indexes.iter().flat_map(|index| &index.columns);
                let has_key = keys
                    .filter_map(|key| table.column(key.column))
                    .any(|column| is_made_of(column.ty.oid, ty));
                if has_key && table.has_rows() && table.oid != new.oid() {
                    keyed.insert(table.oid);
                }
            }

            for table in keyed {
                self.rewrite_keys(table).await?;
            }
            Ok(())
        })
    }

    /// Writes the rows and all indexes of a table to new storage.
    pub(crate) async fn rewrite_keys(&mut self, table: Oid) -> SqlResult<()> {
        self.fence(table).await?;
        let old = self.lock_table(table).await?;
        let mut new = (*old).clone();
        self.reorder_keys(&mut new)?;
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
            let page = self.read_page(&mut fresh, &reader, request).await?;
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

        index.has_unicode_trigrams = index.has_trigrams();
        Box::pin(self.choose_columns(table, &mut index)).await?;
        index.columns = self.order_keys(table, &index)?;
        self.choose_entries(table, &mut index);
        index.quantizer = Box::pin(self.train(table, &index)).await?;
        Ok(Index { id, state, ..index })
    }
}

/// The composite type that gains or loses fields by this change of a descriptor.
fn reshaped_type(old: &Descriptor, new: &Descriptor) -> Option<Oid> {
    let shape = |object: &Descriptor| match object {
        Descriptor::Table(table) => Some((table.row_type, table.visible_columns().count())),
        Descriptor::Type(ty) => match &ty.body {
            TypeBody::Composite(body) => Some((ty.oid, body.attributes.len())),
            _ => None,
        },
        _ => None,
    };
    let ((ty, before), (_, after)) = (shape(old)?, shape(new)?);
    (before != after).then_some(ty)
}
