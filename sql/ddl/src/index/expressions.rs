//! Chooses the hidden columns that hold the expressions of an index that is about to be built.
//!
//! **A new index never takes over a stale value.** It shares a column only if the expression still gives what each row
//! has there: a function or a dictionary may have changed.

use super::redefinition::definitions_of;
use crate::Ddl;
use crate::rewrite::CHUNK_BYTES;
use catalog::layout::{RowReader, is_stored_alike, row_span};
use catalog::{Column, ColumnId, Index, Table};
use sql::utility::check::is_about_data;
use txn::TxnScan;
use types::{SqlResult, SqlType};

impl Ddl<'_> {
    /// Gives the expressions of an index their columns. New ones are added to the table, and have to be filled.
    pub(crate) async fn choose_columns(
        &mut self,
        table: &mut Table,
        index: &mut Index,
    ) -> SqlResult<()> {
        let predicate = index.predicate.as_deref();
        for key in &mut index.columns {
            let Some(column) = table.computed_columns().find(|own| own.id == key.column).cloned()
            else {
                continue;
            };

            // An exclusion constraint cannot call user-defined functions for the rows that it meets.
            let shared = match index.exclusion.is_empty()
                || definitions_of(&self.view.catalog, &column).is_empty()
            {
                true => self.shared_column(table, &column, predicate).await?,
                false => None,
            };
            key.column = match shared {
                Some(shared) => shared,
                None => own_column(table, column, predicate.is_some()),
            };
        }
        index.membership = self.membership_column(table, index).await?;
        Ok(())
    }

    /// The column that stores the predicate of an index, unless writers can compute that again for an old row.
    async fn membership_column(&mut self, table: &mut Table, index: &Index) -> SqlResult<ColumnId> {
        let Some(predicate) = index.predicate.as_ref().filter(|_| !table.is_partitioned()) else {
            return Ok(0);
        };
        if self.is_trusted_predicate(table, predicate) {
            return Ok(0);
        }

        // A rebuild keeps its column if no row has another answer by now.
        let holds_it =
            |own: &&Column| own.id == index.membership && own.generated == index.predicate;
        let known = table.filled_columns().find(holds_it).cloned();
        if let Some(known) = known
            && self.is_current(table, &known).await?
        {
            return Ok(known.id);
        }
        Ok(table.add_computed("(predicate)", SqlType::BOOL, predicate.clone()))
    }

    /// A column of the same expression that has the right value in all rows with this predicate.
    async fn shared_column(
        &mut self,
        table: &Table,
        like: &Column,
        predicate: Option<&str>,
    ) -> SqlResult<Option<ColumnId>> {
        // A column for all rows comes first, as it does in queries.
        let serves = |column: &Column, predicate: Option<&str>| {
            let mut holders = table.indexes.iter().filter(|index| index.has_column(column.id));
            match column.is_partial {
                true => predicate.is_some() && table.predicate_of(column) == predicate,
                false => holders.any(|index| predicate.is_none() || index.predicate.is_none()),
            }
        };
        let best = table
            .filled_columns()
            .filter(|column| column.generated == like.generated && serves(column, predicate))
            .max_by_key(|column| (!column.is_partial, column.id));
        let Some(column) = best else { return Ok(None) };

        Ok((column.is_unstored || self.is_current(table, column).await?).then_some(column.id))
    }

    async fn is_current(&mut self, table: &Table, column: &Column) -> SqlResult<bool> {
        let before = self.lend_to(table.owner);
        let is_stale = self.is_stale(table, column).await;
        self.take_back(&before);
        Ok(!is_stale?)
    }

    /// True if some row holds another value than the column's expression gives now.
    async fn is_stale(&mut self, table: &Table, column: &Column) -> SqlResult<bool> {
        let view = self.view();
        let Some(stored) = view.catalog.table(table.oid).filter(|stored| stored.has_rows()) else {
            return Ok(false);
        };
        let Some(position) = stored.position(column.id) else { return Ok(false) };
        let (mut expr, reader) =
            (view.computed_expression(stored, column)?, RowReader::new(stored)?);

        let (mut fresh, mut next) = (self.fresh_reader(stored), Some(row_span(stored)));
        while let Some(span) = next {
            let request = TxnScan { limit_bytes: CHUNK_BYTES, ..TxnScan::forward(span) };
            let page = self.read_page(&mut fresh, &reader, request).await?;
            for (_, value) in &page.rows {
                let row = reader.read(value)?;
                match expr.value(&row, &mut *self.tx).await.map_err(|error| self.failed(error)) {
                    Ok(value) if is_stored_alike(&value, &row[position]) => {}
                    Err(error) if !is_about_data(&error) => return Err(error),
                    _ => return Ok(true),
                }
            }
            self.breathe().await?;
            next = page.resume;
        }
        Ok(false)
    }

    /// When an index goes, the others on its expression may need that only for the rows of one predicate.
    pub(crate) fn narrow_columns(&self, old: &Table, new: &mut Table) {
        let indexes = &new.indexes;
        let is_gone = |index: &&Index| indexes.iter().all(|own| own.id != index.id);
        for gone in old.indexes.iter().filter(is_gone) {
            for column in
                new.columns.iter_mut().filter(|own| own.is_hidden && gone.has_column(own.id))
            {
                let id = column.id;
                let mut predicates =
                    indexes.iter().filter(|own| own.has_column(id)).map(|own| &own.predicate);
                let first = predicates.next().filter(|first| first.is_some());
                column.is_partial =
                    first.is_some_and(|first| predicates.all(|other| other == first));
            }
        }
    }
}

/// The column itself if no index holds it yet, or else a new one like it.
fn own_column(table: &mut Table, like: Column, is_partial: bool) -> ColumnId {
    let id = match table.indexes.iter().any(|index| index.needs(like.id)) {
        true => table.add_computed(&like.name, like.ty, like.generated.unwrap_or_default()),
        false => like.id,
    };
    for column in table.columns.iter_mut().filter(|column| column.id == id) {
        (column.is_partial, column.statistics_target) = (is_partial, like.statistics_target);
    }
    id
}

/// Queries prefer a column for all rows, so partial indexes move to a new one while all indexes are written anew.
pub(super) fn share_new_columns(old: &Table, table: &mut Table) {
    let (known, new) = table.columns.split_at(old.columns.len());
    for whole in new.iter().filter(|column| !column.is_partial) {
        for partial in known.iter().filter(|own| own.is_partial && own.generated == whole.generated)
        {
            let keys = table.indexes.iter_mut().flat_map(|index| &mut index.columns);
            keys.filter(|key| key.column == partial.id).for_each(|key| key.column = whole.id);
        }
    }
}
