//! Before a concurrent build makes entries, the old rows get the values of the index's stored expressions.

use super::batches::BatchSize;
use crate::Ddl;
use base::api::lock::{LockStrength, LockWait};
use base::{Key, Span};
use catalog::large_values::externalize;
use catalog::layout::{RowReader, row_span, row_value};
use catalog::{Index, Table};
use executor::RowExpr;
use executor::large_values::{resolve, shorten, values_of};
use std::sync::Arc;
use txn::{Isolation, Txn, TxnLocked, TxnScan, TxnScanPage};
use types::SqlResult;

/// Most bytes of the rows of a transaction.
const BATCH_BYTES: u64 = 512 << 10;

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
                false => self.fill_hidden_columns(table, &mut columns).await,
            }
        };
        let filled = filled.await;
        self.take_back(&before);
        filled
    }

    /// Goes through the table. `columns` has the place and the expression of each hidden column.
    async fn fill_hidden_columns(
        &mut self,
        table: &Table,
        columns: &mut [(usize, RowExpr)],
    ) -> SqlResult<()> {
        let Span { start, end } = row_span(table);
        let start = self.job.as_ref().and_then(|run| run.build.next.clone()).unwrap_or(start);
        let (mut next, mut size) = (Some(Span::new(start, end)), BatchSize::new(self));

        while let Some(span) = next.clone() {
            self.checkpoint().await?;
            match self.fill_batch(table, columns, span, size.rows).await {
                Ok(rest) => {
                    next = rest;
                    size.grow();
                }
                Err(error) => size.shrink(error, self).await?,
            }
        }
        Ok(())
    }

    /// Fills the first rows of a span; what is left of the span.
    async fn fill_batch(
        &mut self,
        table: &Table,
        columns: &mut [(usize, RowExpr)],
        span: Span,
        rows: u64,
    ) -> SqlResult<Option<Span>> {
        let mut reader = self.shared.engine.client().begin(Isolation::RepeatableRead, true);
        reader.snapshot().await.map_err(|error| self.kv(error))?;
        let end = span.end.clone();
        let request =
            TxnScan { limit_rows: rows, limit_bytes: BATCH_BYTES, ..TxnScan::forward(span) };
        let mut page = reader.scan(request).await.map_err(|error| self.kv(error))?;

        let read = RowReader::new(table)?.columns();
        shorten(&mut page, end, &read).map_err(|error| self.failed(error))?;
        let stored = page.rows.clone();
        let resolved =
            resolve(table.storage_id, values_of(&mut page.rows), || read, &mut reader).await;
        resolved.map_err(|error| self.failed(error))?;

        let txn = self.begin_batch(Isolation::ReadCommitted, rows)?;
        self.put_columns(txn, table, columns, &page, &stored).await?;
        if let Some(run) = &mut self.job {
            run.advance(&page);
        }
        Ok(page.resume)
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
}
