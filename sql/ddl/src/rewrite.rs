//! Moving a table's rows to new storage: a new primary key, a changed column type.

use super::Ddl;
use super::build::entry_reader;
use super::load::fill_writer;
use base::layout::{PRIMARY_INDEX, table_span};
use base::{BoxFuture, KvError};
use catalog::layout::{RowReader, row_span};
use catalog::{Column, Table};
use executor::{ExecError, ExecResult, RowExpr, RowOrigin, TxnOwner};
use sql::monitor::sessions::LongCommand;
use std::sync::Arc;
use types::{Datum, SqlError, SqlResult};

/// About how many bytes are read, and written in one transaction, at a time.
pub(super) const CHUNK_BYTES: u64 = 2 << 20;

/// How rows change on their way.
pub(super) trait RowChange: Send {
    /// Makes a row of the new table from a row of the old one. Functions of users run in the transaction.
    fn change<'a>(&'a mut self, row: Vec<Datum>, txn: &'a mut dyn TxnOwner) -> Changed<'a>;

    /// True if every row stays as it is.
    fn keeps_values(&self) -> bool {
        false
    }

    /// The command whose progress the rows are, if a view shows it.
    fn command(&self) -> Option<LongCommand> {
        None
    }

    /// The table as functions see it meanwhile, if that is not the old one.
    fn readable(&self) -> Option<&Arc<Table>> {
        None
    }
}

/// A row on its way.
pub(super) type Changed<'a> = BoxFuture<'a, ExecResult<Vec<Datum>>>;

/// A row that is there at once.
pub(super) fn changed<'a>(row: SqlResult<Vec<Datum>>) -> Changed<'a> {
    Box::pin(std::future::ready(row.map_err(ExecError::from)))
}

/// Rows stay as they are.
pub(super) struct NoChange;

impl RowChange for NoChange {
    fn change<'a>(&'a mut self, row: Vec<Datum>, _: &'a mut dyn TxnOwner) -> Changed<'a> {
        changed(Ok(row))
    }

    fn keeps_values(&self) -> bool {
        true
    }
}

impl Ddl<'_> {
    /// Copies all rows of a fenced table into the storage of its new descriptor. The columns of
    /// both are the same by position.
    pub(super) async fn rewrite(
        &mut self,
        old: &Arc<Table>,
        new: &Table,
        change: &mut dyn RowChange,
    ) -> SqlResult<()> {
        self.begin_rewrite(change.readable().unwrap_or(old));
        let copied = self.copy_changed(old, new, change).await;
        self.end_rewrite();
        copied
    }

    /// Until [`Ddl::end_rewrite`], functions of users read this table in place of the unfinished one, and cannot change it.
    pub(super) fn begin_rewrite(&mut self, readable: &Arc<Table>) {
        self.tx.rewritten.push(readable.clone());
        self.tx.changed();
    }

    pub(super) fn end_rewrite(&mut self) {
        self.tx.rewritten.pop();
        self.tx.changed();
    }

    async fn copy_changed(
        &mut self,
        old: &Arc<Table>,
        new: &Table,
        change: &mut dyn RowChange,
    ) -> SqlResult<()> {
        let reader = RowReader::new(old)?;
        let schema = self.schema_name(new);
        let mut writer = fill_writer(&self.view(), new, RowOrigin::Stored, |_| true)?;
        let mut load = self.sorted_load();
        let mut pages = self.pages(old, &reader, row_span(old));
        let rekeying = if change.keeps_values() { Rekeying::new(old, new)? } else { None };
        let mut row = Vec::new();

        while let Some(page) = pages.next(self).await? {
            if let Some(command) = change.command() {
                self.shared.advance(command, old.oid, page.rows.len() as u64, 0);
            }

            for (_, value) in &page.rows {
                if let Some(rekeying) = &rekeying
                    && rekeying.read(value, &mut row)?
                    && let Some(key) = writer.key_if_plain(value, &row)?
                {
                    load.put((&key, value), true, &mut self.tx.txn);
                    self.put_entries(&mut writer, &row, &mut load).await?;
                    continue;
                }

                reader.read_into(value, &mut row)?;
                let changed = change.change(row, &mut *self.tx).await;
                row = changed.map_err(|error| self.failed(error))?;

                // `TYPE int USING NULL` gives rows that a NOT NULL column must not have.
                check_not_null(&schema, new, &row)?;
                self.put_row(&mut writer, &mut row, &mut load).await?;
            }

            // The store may say only later that two rows have the same key.
            self.send_sorted(&mut load, new, None).await?;
        }
        self.finish_sorted(load, new, None).await
    }

    /// Gives the table new storage; the old goes away once the transaction is committed.
    pub(super) async fn move_storage(&mut self, table: &mut Table) -> SqlResult<()> {
        self.abandon(table, None);
        table.columns.iter_mut().for_each(|column| column.is_retagged = false);
        table.forget_former_key();
        table.storage_id = self.new_oid_in(table.schema).await?;
        self.note_storage(table.storage_id);
        self.place_storage(table).await
    }

    /// The transaction has made this storage.
    pub(super) fn note_storage(&mut self, storage: u32) {
        self.tx.new_storages.push(storage);
        self.tx.txn.set_empty(table_span(storage), true);
    }

    pub(super) fn duplicate(&self, table: &Table, error: KvError) -> SqlError {
        let KvError::KeyExists { key } = &error else {
            return self.kv(error);
        };
        let id = base::layout::split_key(key).map_or(PRIMARY_INDEX, |(_, index, _)| index);
        match table.index(id) {
            Some(index) => self.not_unique(table, index, key),
            None => self.kv(error),
        }
    }
}

/// Rows that only get other keys are copied as they are stored, and decoded as far as their keys and entries need. A row id
/// that a primary key replaces stays in them, like any dropped column.
struct Rekeying {
    reader: RowReader,
    /// The positions of the columns that have become NOT NULL.
    required: Vec<usize>,
}

impl Rekeying {
    /// `None` if rows have to be encoded anew: for new row ids, to shed dropped columns, or to take in what only their
    /// descriptor has said so far.
    fn new(old: &Table, new: &Table) -> SqlResult<Option<Rekeying>> {
        let is_kept = |(before, after): (&Column, &Column)| {
            before.ty == after.ty
                && !before.is_retagged
                && before.missing.is_none()
                && before.missing_encoded.is_none()
                && (old.is_in_rows(before) == new.is_in_rows(after) && !before.is_dropped
                    || old.row_id().is_some_and(|id| id.id == before.id))
        };
        if new.row_id().is_some()
            || old.columns.len() != new.columns.len()
            || !old.columns.iter().zip(&new.columns).all(is_kept)
        {
            return Ok(None);
        }

        let is_required = |at: &usize| {
            new.columns[*at].is_always_stored()
                && new.columns[*at].is_visible()
                && !old.columns[*at].is_always_stored()
        };
        let required: Vec<usize> = (0..new.columns.len()).filter(is_required).collect();
        let mut needed: Vec<_> = required.iter().map(|at| new.columns[*at].id).collect();
        needed.extend(new.key.iter().map(|key| key.column));
        for index in new.secondary_indexes() {
            needed.extend(entry_reader(new, index)?.columns());
        }
        Ok(Some(Rekeying { reader: RowReader::for_columns(old, &needed)?, required }))
    }

    /// False for a row that lacks a required value.
    fn read(&self, value: &[u8], row: &mut Vec<Datum>) -> SqlResult<bool> {
        self.reader.read_into(value, row)?;
        Ok(self.required.iter().all(|at| !matches!(row[*at], Datum::Null)))
    }
}

pub(super) fn check_not_null(schema: &str, table: &Table, row: &[Datum]) -> SqlResult<()> {
    for (column, value) in table.columns.iter().zip(row) {
        if column.is_always_stored() && column.is_visible() && matches!(value, Datum::Null) {
            return Err(contains_nulls(schema, table, &column.name));
        }
    }
    Ok(())
}

/// `column "x" of relation "t" contains null values`.
pub(super) fn contains_nulls(schema: &str, table: &Table, column: &str) -> SqlError {
    SqlError::new(
        types::sqlstate::NOT_NULL_VIOLATION,
        format!("column \"{column}\" of relation \"{}\" contains null values", table.name),
    )
    .with_table(schema, &table.name)
    .with_column(column)
}

/// Replaces the values at some positions. Each expression reads the row as it was.
pub(super) struct ComputeColumns(pub(super) Vec<(usize, RowExpr)>);

impl RowChange for ComputeColumns {
    fn change<'a>(&'a mut self, mut row: Vec<Datum>, txn: &'a mut dyn TxnOwner) -> Changed<'a> {
        Box::pin(async move {
            // `ALTER a TYPE int USING b, ALTER b TYPE int USING a` swaps the two columns.
            let mut values = Vec::with_capacity(self.0.len());
            for (position, expr) in &mut self.0 {
                values.push((*position, expr.value(&row, &mut *txn).await?));
            }
            values.into_iter().for_each(|(position, value)| row[position] = value);
            Ok(row)
        })
    }
}
