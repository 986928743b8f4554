//! Filling a new index, and checking rows that are there against a new constraint.

use super::Ddl;
use super::load::fill_writer;
use super::messages::{DUPLICATES_EXIST, duplicated_key, duplicates_in_index};
use super::rewrite::CHUNK_BYTES;
use base::{Key, KvError, layout as keys};
use catalog::layout::{RowReader, read_key, row_span};
use catalog::{CatalogError, Index, Oid, Table};
use executor::{ExecError, RowOrigin, large_values};
use sql::access::ServerQuery;
use sql::execute::internal;
use sql::load::LoadMode;
use sql::monitor::sessions::LongCommand;
use sql::state::errors::{self, catalog_changed};
use std::sync::Arc;
use txn::{Isolation, Txn, TxnScan, TxnScanPage, ViewScope};
use types::{Datum, SqlError, SqlResult};

/// A smaller table is indexed by the session alone, unless `sharddb.transaction_spill_bytes` is smaller still.
const PARALLEL_BYTES_MIN: usize = 256 << 10;

/// Decodes the columns from which the entries of a row are made. A predicate may read any column.
pub(super) fn entry_reader(table: &Table, index: &Index) -> SqlResult<RowReader> {
    match index.predicate {
        Some(_) => RowReader::new(table),
        None => RowReader::for_entries(table, index),
    }
}

impl Ddl<'_> {
    /// Writes the entries of every row into a new index of a fenced table (or of one that this
    /// transaction has made).
    pub(super) async fn build_index(&mut self, table: &Arc<Table>, id: u16) -> SqlResult<()> {
        let Some(index) = table.index(id).cloned() else {
            return Err(SqlError::internal("an index is missing from its table"));
        };

        let reader = entry_reader(table, &index)?;

        // The transaction's snapshot may be older than the fence, and rows committed in between
        // need entries too.
        let mut fresh = self.fresh_reader(table);
        let least = self.shared.guc.lock().derived().spill_bytes.clamp(1, PARALLEL_BYTES_MIN);
        let (mut page, is_large) = self.read_first_rows(&mut fresh, &reader, table, least).await?;

        // An index that stays empty is placed in the background.
        if !page.rows.is_empty() {
            self.place_index(table, &index).await;
        }
        if is_large
            && self.fill_mode() == LoadMode::Apart
            && let Some(reader) = &mut fresh
        {
            let snapshot = reader.snapshot().await.map_err(|error| self.kv(error))?;
            if self.build_in_parallel(table, &index, snapshot).await? {
                return Ok(());
            }
        }

        let mut writer = fill_writer(&self.view(), table, RowOrigin::Stored, |own| own.id == id)?;
        let (mut load, mut row) = (self.sorted_load(), Vec::new());

        loop {
            self.shared.advance(
                LongCommand::CreateIndex { index: index.oid, is_concurrent: false },
                table.oid,
                page.rows.len() as u64,
                0,
            );
            for (_, value) in &page.rows {
                reader.read_into(value, &mut row)?;
                self.put_entries(&mut writer, &row, &mut load).await?;
            }

            // No query reads the index yet, and the fence keeps writers off.
            self.send_sorted(&mut load, table, Some(id)).await?;
            let Some(span) = page.resume else { break };
            page = self
                .read_page(
                    &mut fresh,
                    &reader,
                    TxnScan { limit_bytes: CHUNK_BYTES, ..TxnScan::forward(span) },
                )
                .await?;
        }
        self.finish_sorted(load, table, Some(id)).await
    }

    /// Reads so many bytes of rows as one page. False if the table has fewer.
    async fn read_first_rows(
        &mut self,
        fresh: &mut Option<Txn>,
        reader: &RowReader,
        table: &Table,
        bytes: usize,
    ) -> SqlResult<(TxnScanPage, bool)> {
        let (mut all, mut read) =
            (TxnScanPage { resume: Some(row_span(table)), ..TxnScanPage::default() }, 0);

        while let Some(span) = all.resume.take_if(|_| read < bytes) {
            let page = self
                .read_page(
                    fresh,
                    reader,
                    TxnScan { limit_bytes: bytes as u64, ..TxnScan::forward(span) },
                )
                .await?;
            read += page.rows.iter().map(|(key, value)| key.len() + value.len()).sum::<usize>();
            all.rows.extend(page.rows);
            all.resume = page.resume;
        }
        Ok((all, read >= bytes))
    }

    /// Fails if a query over `tables` returns a row, whatever the transaction's snapshot and their policies: `violation`
    /// makes the error.
    pub(super) async fn expect_no_rows(
        &mut self,
        tables: &[Oid],
        sql: &str,
        violation: impl FnOnce(&[Datum]) -> SqlError,
    ) -> SqlResult<()> {
        self.first_latest_row(tables, sql).await?.map_or(Ok(()), |row| Err(violation(&row)))
    }

    /// The row for which [`Ddl::expect_no_rows`] fails.
    pub(super) async fn first_latest_row(
        &mut self,
        tables: &[Oid],
        sql: &str,
    ) -> SqlResult<Option<Vec<Datum>>> {
        let view = self.view();

        // The constraints of a foreign table are promises about another server.
        if tables.iter().filter_map(|oid| view.catalog.table(*oid)).any(|own| own.is_foreign()) {
            return Ok(None);
        }

        // Rows that others have committed since the snapshot can break the constraint as well.
        let row = async {
            let mut latest = ViewScope::latest(&mut *self.tx).await?;
            Ok(internal::first_row(self.shared, &mut latest, &view, ServerQuery::new(sql, tables))
                .await)
        };
        row.await.map_err(|e| self.kv(e))?
    }

    /// The error for a key that occurs twice.
    pub(super) fn not_unique(&self, table: &Table, index: &Index, key: &Key) -> SqlError {
        let schema = self.view.catalog.schema(table.schema);
        let error = duplicates_in_index(&index.name)
            .with_table(schema.map_or("", |schema| &schema.name), &table.name);
        if !self.view.shows_keys(table, index) {
            return error.with_detail(DUPLICATES_EXIST);
        }

        // The entry's key holds the values that both rows have. Without them the error has no
        // detail.
        let columns = keys::split_key(key).map(|(_, _, columns)| columns).unwrap_or_default();
        let Ok(values) = read_key(table, &index.columns, columns) else { return error };

        let settings = self.shared.settings();
        let mut names = Vec::new();
        let mut shown = Vec::new();

        for (column, value) in index.columns.iter().zip(&values) {
            if let Some(column) = table.column(column.column) {
                names.push(column.name.clone());
                shown.push(types::text::to_string(value, column.ty, &settings));
            }
        }
        error.with_detail(duplicated_key(&names, &shown))
    }

    pub(super) fn kv(&self, error: KvError) -> SqlError {
        errors::from_kv(error, &self.view.catalog)
    }

    /// An error of the catalog's store as the client gets it.
    pub(super) fn catalog_error(&self, error: CatalogError) -> SqlError {
        errors::from_catalog(error, &self.view.catalog)
    }
}

impl Ddl<'_> {
    /// What has kept an expression from its value.
    pub(super) fn failed(&self, error: ExecError) -> SqlError {
        match error {
            ExecError::Sql(error) => error,
            ExecError::Kv(error) => self.kv(error),
            ExecError::Restart => catalog_changed(),
        }
    }
}

impl Ddl<'_> {
    /// True when rows of the table are part of this transaction's own work: then all work on it
    /// goes through the transaction itself.
    pub(super) fn is_inside(&self, table: &Table) -> bool {
        self.is_own(table.oid) || self.tx.written.contains(&table.oid)
    }

    /// A transaction that sees all that was committed up to now, to read a fenced table; `None`
    /// when the table has to be read through this transaction.
    pub(super) fn fresh_reader(&self, table: &Table) -> Option<Txn> {
        // An earlier part of the statement may have written the rows.
        let has_rows = || self.tx.txn.has_touched(&keys::table_span(table.storage_id));
        let client = self.shared.engine.client();
        (!self.is_inside(table) && !has_rows())
            .then(|| client.begin(Isolation::RepeatableRead, true))
    }

    /// One page of a fenced table as it is now: through [`Ddl::fresh_reader`], or with this
    /// transaction's own changes. It has the large values that `reader` decodes.
    pub(super) async fn read_page(
        &mut self,
        fresh: &mut Option<Txn>,
        reader: &RowReader,
        request: TxnScan,
    ) -> SqlResult<TxnScanPage> {
        let page = match fresh {
            Some(fresh) => large_values::scan(request, reader.columns(), fresh).await,
            None => {
                // Its snapshot may be older than the fence, and would hide rows committed in between.
                async {
                    let mut latest = ViewScope::latest(&mut self.tx.txn).await?;
                    large_values::scan(request, reader.columns(), &mut latest).await
                }
                .await
            }
        };
        page.map_err(|e| self.failed(e))
    }
}
