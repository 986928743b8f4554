//! Rows whose keys are known, and those that index entries lead to.

use super::portioned::Remaining;
use super::{ScanOp, needs_key};
use crate::errors::ExecResult;
use crate::keys::{KeyBuffer, put_index_prefix};
use crate::op::mismatch;
use crate::rows::RowDecoder;
use crate::state::Cx;
use base::Key;
use base::chunks::has_references;
use base::layout::PRIMARY_INDEX;
use bytes::Bytes;
use plan::batch::{BATCH_ROWS, Batch, row_count};
use plan::physical::Scan;
use schema::descriptor::Table;
use std::mem::take;
use types::Datum;

/// Rows that were read by their keys.
pub(super) enum Found {
    /// With all slots.
    Decoded(Batch),
    /// They have large values, or come behind rows that have.
    Stored(Vec<(Key, Bytes)>),
}

impl ScanOp {
    /// The rows under some keys.
    pub(super) async fn get(
        &mut self,
        scan: &Scan,
        keys: &[Key],
        cx: &mut Cx<'_>,
    ) -> ExecResult<Found> {
        cx.state.count_read(self.id, scan, keys.len() as u64);
        cx.txn.get_into(keys, &mut self.values).await?;
        let is_stored = !self.portioned.is_empty()
            || self.values.iter().flatten().any(|row| has_references(row));

        let key = |key: &Key| if needs_key(scan) { key.clone() } else { Key::MIN };
        let rows = keys
            .iter()
            .zip(self.values.drain(..))
            .filter_map(|(at, value)| Some((key(at), value?)));
        Ok(match is_stored {
            true => Found::Stored(rows.collect()),
            false => Found::Decoded(self.decoder.decode(rows, &mut cx.state.pool)?),
        })
    }

    /// Takes the rows under the next keys of the scan's index.
    pub(super) async fn read_points(&mut self, scan: &Scan, cx: &mut Cx<'_>) -> ExecResult<()> {
        let chunk = self.points.len().min(BATCH_ROWS);
        self.keys.extend(self.points.drain(..chunk));

        // Keys of another index have entries, which lead to the rows.
        if !scan.has_all_columns() {
            cx.state.count_read(self.id, scan, self.keys.len() as u64);
            cx.txn.get_into(&self.keys, &mut self.values).await?;
            let mut entries = take(&mut self.values);
            self.find_row_keys(scan, entries.drain(..).flatten())?;
            self.values = entries;
        }
        self.fetch(scan, cx).await
    }

    /// Rows behind the entries of an index that lacks columns.
    pub(super) async fn through_entries(
        &mut self,
        scan: &Scan,
        entries: Vec<Bytes>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        self.find_row_keys(scan, entries)?;
        self.fetch(scan, cx).await
    }

    /// Sets `self.keys` to the keys of the rows that index entries belong to.
    pub(super) fn find_row_keys(
        &mut self,
        scan: &Scan,
        entries: impl IntoIterator<Item: AsRef<[u8]>>,
    ) -> ExecResult<()> {
        let finder = self.row_keys.get_or_insert_with(|| RowKeys::new(&scan.table));
        self.keys.clear();
        for entry in entries {
            self.keys.push(finder.row_key(&scan.table, entry.as_ref())?);
        }

        // Neighbours are read together, unless the plan relies on the order of the index.
        if !scan.ordered {
            base::sort_by_keys(&mut self.keys, |key| key);
        }
        Ok(())
    }

    /// Reads the rows under `self.keys`, or queues them for their locks.
    pub(super) async fn fetch(&mut self, scan: &Scan, cx: &mut Cx<'_>) -> ExecResult<()> {
        let mut keys = take(&mut self.keys);
        for chunk in keys.chunks(BATCH_ROWS) {
            if scan.lock.is_some() {
                self.queue_keys(scan, chunk, cx).await?;
            } else {
                match self.get(scan, chunk, cx).await? {
                    Found::Decoded(batch) => self.keep_matching(scan, batch, false, cx).await?,
                    Found::Stored(rows) => Box::pin(self.gather(scan, rows, false, cx)).await?,
                }
            }
            if self.still_wanted() == Some(0) {
                break;
            }

            // A range on this node answers without any wait, and a page may hold very many entries.
            if cx.state.unchecked_calls == 0 || scan.lock.is_none() && self.ready.is_empty() {
                cx.state.pause().await?;
            }
        }

        keys.clear();
        self.keys = keys;
        Ok(())
    }

    /// How many rows the limit asks for beyond those that are ready.
    fn still_wanted(&self) -> Option<usize> {
        self.left.map(|left| (left as usize).saturating_sub(row_count(&self.ready)))
    }
}

/// Finds the rows that index entries belong to: entries repeat the columns of the row's key.
pub(crate) struct RowKeys {
    decoder: RowDecoder,
    buffer: KeyBuffer,
}

impl RowKeys {
    pub(crate) fn new(table: &Table) -> RowKeys {
        let ids = table.key.iter().map(|k| (k.column, Datum::Null));
        RowKeys { decoder: RowDecoder::for_ids(ids, false), buffer: KeyBuffer::default() }
    }

    pub(crate) fn row_key(&mut self, table: &Table, entry: &[u8]) -> ExecResult<Key> {
        let values = self.decoder.decode(&[], entry)?;
        let key = self.buffer.build(|out| {
            put_index_prefix(table, PRIMARY_INDEX, out);
            schema::layout::put_key_prefix(table, &table.key, values, out)
        });
        self.decoder.clear();
        Ok(key?)
    }
}

// Rows are decoded, and those that pass the conditions are kept.

impl ScanOp {
    pub(super) async fn take_fragment(
        &mut self,
        scan: &Scan,
        batch: Batch,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        // Partial aggregates are no rows, so no condition is left to check.
        if scan.partial.is_some() {
            self.ready.push_back(batch);
            return Ok(());
        }
        match scan.lock {
            None => self.finish(scan, batch, scan.local_filter.is_some(), cx).await,
            Some(_) => self.queue_rows(scan, batch, cx).await,
        }
    }

    /// Shows one more row to the local filter.
    pub(super) async fn filter_next(&mut self, scan: &Scan, cx: &mut Cx<'_>) -> ExecResult<()> {
        let (batches, at) = &mut self.unfiltered;
        let (Some(batch), Some(filter)) = (batches.front(), &scan.local_filter) else {
            return mismatch();
        };
        let row = batch.slice(*at, 1);
        *at = (*at + 1) % batch.rows;
        if *at == 0 {
            batches.pop_front();
        }

        let row = cx.filtered(filter, row).await?;
        self.ready.extend((row.rows > 0).then(|| row.project(&scan.emit)));
        cx.state.pause().await
    }

    /// Decodes rows, checks all conditions on them, and keeps what passes. `recheck` also checks the
    /// condition that led to the key: the row may have moved on since.
    pub(super) async fn gather(
        &mut self,
        scan: &Scan,
        rows: Vec<(Key, Bytes)>,
        recheck: bool,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        self.take_rows(scan, (rows, Remaining::Conditions { recheck }), cx).await
    }

    /// The same for decoded rows.
    pub(super) async fn keep_matching(
        &mut self,
        scan: &Scan,
        mut batch: Batch,
        recheck: bool,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        if recheck && scan.index != PRIMARY_INDEX {
            for condition in &scan.condition {
                batch = cx.filtered(condition, batch).await?;
            }
        }

        if let Some(filter) = &scan.filter {
            batch = match self.is_matched {
                true => Box::pin(super::text_match::filter_rest(filter, batch, cx)).await?,
                false => cx.filtered(filter, batch).await?,
            };
        }
        self.finish(scan, batch, true, cx).await
    }

    pub(super) async fn finish(
        &mut self,
        scan: &Scan,
        mut batch: Batch,
        all_slots: bool,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        if let Some(filter) = &scan.local_filter {
            if batch.rows > 0 && scan.lock.is_none() && cx.state.is_paced(self.id) {
                self.unfiltered.0.push_back(batch);
                return Ok(());
            }
            batch = match self.is_matched {
                true => Box::pin(super::text_match::filter_rest(filter, batch, cx)).await?,
                false => cx.filtered(filter, batch).await?,
            };
        }
        if batch.rows == 0 {
            cx.state.pool.recycle(batch);
        } else {
            // Fragments have left out the other slots already.
            let batch = if all_slots { cx.state.pool.project(batch, &scan.emit) } else { batch };
            match batch.rows {
                ..=BATCH_ROWS => self.ready.push_back(batch),
                _ => self.ready.extend(batch.parts()),
            }
        }
        Ok(())
    }
}
