//! Filling an index beside its writers ([`super::concurrent`]), in short transactions.
//!
//! All writers maintain the index by now. So whoever changes the entry of a row writes its key, if only with a tombstone.
//! **An entry is added only if its key is unchanged since the snapshot that has shown its row.** Rows are not locked for that.
//!
//! In a unique index two rows may want the same key, and the writer of one removes the entry of the other. So such an
//! index is compared with its table at one snapshot. If they agree there, writers keep it so.
//!
//! A transaction of many rows gives up when it meets a lock. Only one of a single row waits, and it holds nothing meanwhile.

use crate::Ddl;
use crate::load::fill_writer;
use crate::messages::{DUPLICATES_EXIST, duplicates_in_index};
use crate::rewrite::CHUNK_BYTES;
use base::api::lock::{LockStrength, LockWait};
use base::{Key, Span};
use catalog::large_values::externalize;
use catalog::layout::{IndexEntry, RowReader, index_span, row_key, row_span, row_value};
use catalog::{Index, Table};
use executor::large_values::{self, resolve, shorten, values_of};
use executor::{FillWriter, RowExpr, RowOrigin};
use sql::common::checksum::Checksum;
use sql::monitor::sessions::LongCommand;
use sql::state::errors;
use sql::state::session_state::SessionState;
use sql::transaction::begin;
use std::sync::Arc;
use std::time::Duration;
use txn::{Isolation, Txn, TxnLocked, TxnScan, TxnScanPage};
use types::{Datum, SqlError, SqlResult, sqlstate};

/// Most rows of a transaction.
const BATCH_ROWS_MAX: u64 = 2_048;

/// A very low `sharddb.transaction_spill_bytes` lowers that, down to this.
const BATCH_ROWS_MIN: u64 = 16;

/// Most entries of a transaction. What a larger one has read would be checked as a single long span.
const BATCH_ENTRIES_MAX: usize = 2_048;

/// Most bytes of the rows.
const BATCH_BYTES: u64 = 512 << 10;

/// How long a transaction of many rows waits for a lock. Writers may be waiting for its other keys.
const LOCK_PATIENCE: Duration = Duration::from_millis(20);

/// Pause before a single row is tried again.
const ROW_AGAIN: Duration = Duration::from_millis(5);

/// Batches shrink where they meet writers, and grow again behind that.
pub(super) struct BatchSize {
    pub(super) rows: u64,
    most: u64,
}

impl BatchSize {
    pub(super) fn new(ddl: &Ddl<'_>) -> BatchSize {
        let spill_bytes = ddl.shared.guc.lock().derived().spill_bytes as u64;
        let most = spill_bytes.clamp(BATCH_ROWS_MIN, BATCH_ROWS_MAX);
        BatchSize { rows: most, most }
    }

    pub(super) fn grow(&mut self) {
        self.rows = (self.rows * 2).min(self.most);
    }

    /// Fails unless the batch should be tried again. A single row waits for locks as the session would, so its timeout
    /// and its deadlock count.
    pub(super) async fn shrink(&mut self, error: SqlError, shared: &SessionState) -> SqlResult<()> {
        let is_locked = error.code == sqlstate::LOCK_NOT_AVAILABLE || errors::is_deadlock(&error);
        match (self.rows, errors::is_retryable(&error)) {
            (1, true) => shared.engine.clock().sleep(ROW_AGAIN).await,
            (2.., is_retryable) if is_retryable || is_locked => self.rows = self.rows.div_ceil(4),
            _ => return Err(error),
        }
        Ok(())
    }
}

/// What rows get.
enum Pass {
    /// The values of expressions, in the hidden columns at these places.
    Columns(Vec<(usize, RowExpr)>),
    Entries(Box<Entries>),
}

/// Finds the entries of rows in an index.
struct Entries {
    index: Index,
    writer: FillWriter,
    /// For the values of entries.
    reader: RowReader,
}

impl Ddl<'_> {
    /// Gives every row the values of the index's expressions.
    pub(super) async fn backfill_columns(
        &mut self,
        table: &Arc<Table>,
        index: &Index,
    ) -> SqlResult<()> {
        if !table.has_rows() {
            return Ok(());
        }

        let before = self.lend_to(table.owner);
        let filled = async {
            let mut columns = Vec::new();
            for (place, column) in table.columns.iter().enumerate() {
                if index.needs(column.id) && table.is_unfilled(column) && !column.is_unstored {
                    columns.push((place, self.view().computed_expression(table, column)?));
                }
            }

            match columns.is_empty() {
                true => Ok(()),
                false => self.backfill(table, &mut Pass::Columns(columns)).await,
            }
        };
        let filled = filled.await;
        self.take_back(&before);
        filled
    }

    /// Gives every row its entries.
    pub(super) async fn backfill_entries(
        &mut self,
        table: &Arc<Table>,
        index: &Index,
    ) -> SqlResult<()> {
        if !index.is_stored() || !table.has_rows() {
            return Ok(());
        }

        // Functions in the index's predicate act for the owner of the table, as in PostgreSQL.
        let before = self.lend_to(table.owner);
        let filled = async {
            let writer =
                fill_writer(&self.view(), table, RowOrigin::Stored, |own| own.id == index.id)?;
            let reader = RowReader::for_entries(table, index)?;
            let mut pass =
                Pass::Entries(Box::new(Entries { index: index.clone(), writer, reader }));

            // A row that has come and gone under an old row's unique key makes the sorted entries skip that key.
            if Box::pin(self.backfill_sorted(table, index)).await?
                && self.is_complete(table, &mut pass).await?
            {
                return Ok(());
            }
            self.backfill(table, &mut pass).await?;
            if self.is_complete(table, &mut pass).await? {
                return Ok(());
            }

            // Two rows have had the same key during the build.
            let error = duplicates_in_index(&index.name).with_detail(DUPLICATES_EXIST);
            Err(error.with_table(self.schema_name(table), &table.name))
        };
        let filled = filled.await;
        self.take_back(&before);
        filled
    }

    /// Goes through the table.
    async fn backfill(&mut self, table: &Table, pass: &mut Pass) -> SqlResult<()> {
        let Span { start, end } = row_span(table);
        let start = self.job.as_ref().and_then(|run| run.build.next.clone()).unwrap_or(start);
        let (mut next, mut size) = (Some(Span::new(start, end)), BatchSize::new(self));

        while let Some(span) = next.clone() {
            self.fence_epoch()?;
            self.checkpoint().await?;
            match self.fill_batch(table, pass, span, size.rows).await {
                Ok(rest) => {
                    next = rest;
                    size.grow();
                }
                Err(error) => size.shrink(error, self.shared).await?,
            }
        }
        Ok(())
    }

    /// Fills the first rows of a span; what is left of the span.
    async fn fill_batch(
        &mut self,
        table: &Table,
        pass: &mut Pass,
        span: Span,
        rows: u64,
    ) -> SqlResult<Option<Span>> {
        let mut reader = self.shared.engine.client().begin(Isolation::RepeatableRead, true);
        let at = reader.snapshot().await.map_err(|error| self.kv(error))?;
        let end = span.end.clone();
        let request =
            TxnScan { limit_rows: rows, limit_bytes: BATCH_BYTES, ..TxnScan::forward(span) };
        let mut page = reader.scan(request).await.map_err(|error| self.kv(error))?;

        let read = match pass {
            Pass::Columns(_) => RowReader::new(table)?.columns(),
            Pass::Entries(entries) => entries.columns(table),
        };
        shorten(&mut page, end, &read).map_err(|error| self.failed(error))?;
        let stored = page.rows.clone();
        let resolved =
            resolve(table.storage_id, values_of(&mut page.rows), || read, &mut reader).await;
        resolved.map_err(|error| self.failed(error))?;

        match pass {
            Pass::Columns(columns) => {
                let txn = self.begin_batch(Isolation::ReadCommitted, rows)?;
                self.put_columns(txn, table, columns, &page, &stored).await?;
            }
            Pass::Entries(entries) => {
                self.shared.advance(
                    LongCommand::CreateIndex { index: entries.index.oid, is_concurrent: true },
                    table.oid,
                    page.rows.len() as u64,
                    0,
                );
                let mut wanted = self.entries_of(table, entries, &page).await?;
                wanted.sort_unstable_by(|(a, _), (b, _)| a.key.cmp(&b.key));
                for some in wanted.chunks(BATCH_ENTRIES_MAX) {
                    // Unlike the condition of a write, the check of reads notices that tombstones were collected.
                    let mut txn = self.begin_batch(Isolation::Serializable, rows)?;
                    txn.set_snapshot(at);
                    self.put_entries(txn, table, entries, some).await?;
                }
            }
        }

        if let Some(run) = &mut self.job {
            run.advance(&page);
        }
        Ok(page.resume)
    }

    /// A transaction for so many rows.
    pub(super) fn begin_batch(&self, isolation: Isolation, rows: u64) -> SqlResult<Txn> {
        let mut txn = begin(self.shared, &self.shared.guc.lock(), isolation);
        txn.set_follower_reads(false);
        txn.require_lease(self.fence_epoch()?);
        if rows > 1 {
            txn.set_lock_timeout(Some(LOCK_PATIENCE));
        }
        Ok(txn)
    }

    /// Updates rows, as an UPDATE would that changes nothing else.
    async fn put_columns(
        &mut self,
        mut txn: Txn,
        table: &Table,
        columns: &mut [(usize, RowExpr)],
        page: &TxnScanPage,
        unresolved: &[(Key, bytes::Bytes)],
    ) -> SqlResult<()> {
        // The expressions are computed before any row is locked. Rows that writers have filled are left alone.
        let reader = RowReader::new(table)?;
        let (mut keys, mut values) = (Vec::new(), Vec::new());
        for ((key, stored), (_, resolved)) in unresolved.iter().zip(&page.rows) {
            let mut row = reader.read(resolved)?;
            for (place, expr) in columns.iter_mut() {
                let value = expr.value(&row, &mut *self.tx).await;
                row[*place] = value.map_err(|error| self.failed(error))?;
            }
            // No value moves out of line, or slots would take this for a change.
            let filled = externalize(table, key, (&row, &row_value(table, &row)?), stored, None)?;
            if filled.row != *stored {
                keys.push(key.clone());
                values.push((stored, filled));
            }
        }

        // A row that has changed since the snapshot has its values from its writer.
        let wait = if keys.len() > 1 { LockWait::Error } else { LockWait::Block };
        let locked = txn.lock(keys.clone(), LockStrength::NoKeyExclusive, wait).await;
        let locked = locked.map_err(|error| self.kv(error))?;
        for ((key, (stored, filled)), locked) in keys.into_iter().zip(values).zip(locked) {
            if matches!(locked, TxnLocked::Held { value: Some(newest), .. } if newest == *stored) {
                txn.put(key, filled.row);
                filled.removed.into_iter().for_each(|chunk| txn.delete_unconditional(chunk));
            }
        }
        txn.commit().await.map(drop).map_err(|error| self.kv(error))
    }

    /// Writes those of some sorted entries that are missing.
    async fn put_entries(
        &mut self,
        mut txn: Txn,
        table: &Table,
        entries: &mut Entries,
        wanted: &[(IndexEntry, Key)],
    ) -> SqlResult<()> {
        let keys: Vec<Key> = wanted.iter().map(|(entry, _)| entry.key.clone()).collect();
        if let Some(pair) = keys.windows(2).find(|pair| pair[0] == pair[1])
            && entries.index.is_unique
        {
            return Err(self.not_unique(table, &entries.index, &pair[0]));
        }

        let found = txn.get(&keys).await.map_err(|error| self.kv(error))?;
        for ((entry, row), found) in wanted.iter().zip(found) {
            match found {
                None => txn.put(entry.key.clone(), entry.value.clone()),
                Some(found) if entry.is_unique && entries.row_of(table, &found)? != *row => {
                    return Err(self.not_unique(table, &entries.index, &entry.key));
                }
                Some(_) => {}
            }
        }
        txn.commit().await.map(drop).map_err(|error| self.kv(error))
    }

    /// The entries of some rows, each with the key of its row.
    async fn entries_of(
        &mut self,
        table: &Table,
        entries: &mut Entries,
        page: &TxnScanPage,
    ) -> SqlResult<Vec<(IndexEntry, Key)>> {
        // A predicate may read any column.
        let whole = entries.index.predicate.as_ref().map(|_| RowReader::new(table)).transpose()?;
        let mut out = Vec::with_capacity(page.rows.len());
        for (key, stored) in &page.rows {
            let row: Vec<Datum> = whole.as_ref().unwrap_or(&entries.reader).read(stored)?;
            entries.writer.index(&row, &mut *self.tx).await.map_err(|error| self.failed(error))?;
            out.extend(entries.writer.take_entries().map(|entry| (entry, key.clone())));
        }
        Ok(out)
    }

    /// False unless a unique index has the entries of its table's rows, and no others.
    async fn is_complete(&mut self, table: &Table, pass: &mut Pass) -> SqlResult<bool> {
        let entries = match pass {
            Pass::Entries(entries) if entries.index.is_unique => entries,
            _ => return Ok(true),
        };
        let mut txn = self.shared.engine.client().begin(Isolation::RepeatableRead, true);
        let request = |span| TxnScan { limit_bytes: CHUNK_BYTES, ..TxnScan::forward(span) };
        let (mut wanted, mut found) = (Checksum::default(), Checksum::default());

        let mut next = Some(row_span(table));
        while let Some(span) = next {
            let page = large_values::scan(request(span), entries.columns(table), &mut txn).await;
            let page = page.map_err(|error| self.failed(error))?;
            for (entry, row) in self.entries_of(table, entries, &page).await? {
                wanted.add(&entry.key, &row);
            }
            self.checkpoint().await?;
            next = page.resume;
        }

        let mut next = Some(index_span(table, &entries.index));
        while let Some(span) = next {
            let page = txn.scan(request(span)).await.map_err(|error| self.kv(error))?;
            for (key, value) in &page.rows {
                found.add(key, &entries.row_of(table, value)?);
            }
            self.checkpoint().await?;
            next = page.resume;
        }

        Ok(wanted == found)
    }
}

impl Entries {
    /// The columns that it reads of a row.
    fn columns(&self, table: &Table) -> Vec<u32> {
        match self.index.predicate {
            Some(_) => {
                table.columns.iter().filter(|own| table.has_values(own)).map(|own| own.id).collect()
            }
            None => self.reader.columns(),
        }
    }

    /// The key of the row that the value of an entry names.
    fn row_of(&self, table: &Table, value: &[u8]) -> SqlResult<Key> {
        row_key(table, &self.reader.read(value)?)
    }
}
