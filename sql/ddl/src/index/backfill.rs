//! Fills an index beside its writers ([`super::concurrent`]) from the sorted entries of one snapshot.
//!
//! Those entries are stale by the time they are written: row 7 may have had `v = 'a'` at the snapshot, and be deleted by now.
//! But all writers maintain the index, so whoever changes the entry of a row writes its key, if only with a tombstone.
//! **An entry is written only if its key is unchanged since the snapshot**; otherwise a writer has seen to it. Rows are not
//! locked for that. Where nothing at all has been written between the keys of a block, replicas ingest the block as a file.
//!
//! In a unique index two rows may want the same key. If a writer inserts a second row with `v = 'a'` and deletes it again, its
//! tombstone keeps the entry of row 7 out. So **a unique index is compared with its table at one snapshot**, and filled once more
//! if they differ. If they agree there, writers keep it so.

use super::batches::BatchSize;
use super::parallel::{SortTask, is_full, run_bytes};
use crate::Ddl;
use crate::build::entry_reader;
use crate::load::fill_writer;
use crate::messages::{DUPLICATES_EXIST, duplicates_in_index};
use crate::rewrite::CHUNK_BYTES;
use base::api::load::{PackedRows, RowPacker};
use base::zoo::Bug;
use base::{Key, KvResult, Span, Timestamp};
use bytes::Bytes;
use catalog::layout::{RowReader, index_span, row_key, row_span};
use catalog::{Index, Table};
use executor::{FillWriter, RowOrigin, large_values};
use futures::future::{Either, select};
use spill::{Cursor, SortedRecords, Sorter};
use sql::common::checksum::Checksum;
use sql::monitor::sessions::LongCommand;
use std::collections::BTreeSet;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use txn::{Isolation, Txn, TxnScan, TxnScanPage};
use types::{SqlResult, sqlstate};

/// A very low `sharddb.transaction_spill_bytes` makes blocks smaller, down to this.
const BLOCK_BYTES_MIN: usize = 512;

/// The entries of so many rows are made between two looks at the sorter's memory. They may be far larger than their rows.
const PAGE_ROWS: u64 = 2_048;

/// A unique index that differs from its table after so many passes counts as having duplicates.
const PASSES_MAX: usize = 2;

/// Makes the entries of rows in the session, which can evaluate any expression.
struct EntryMaker {
    writer: FillWriter,
    reader: RowReader,
}

impl Ddl<'_> {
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
        let filled = Box::pin(self.fill_until_complete(table, index)).await;
        self.take_back(&before);
        filled
    }

    async fn fill_until_complete(&mut self, table: &Table, index: &Index) -> SqlResult<()> {
        let writer = fill_writer(&self.view(), table, RowOrigin::Stored, |own| own.id == index.id)?;
        let maker = &mut EntryMaker { writer, reader: entry_reader(table, index)? };

        for _ in 0..PASSES_MAX {
            self.fill_from_snapshot(table, index, maker).await?;
            if !index.is_unique
                || Bug::UniqueBackfillNotCompared.is_planted()
                || self.is_complete(table, index, maker).await?
            {
                return Ok(());
            }
            if let Some(run) = &mut self.job {
                run.build.next_entry = None;
            }
        }

        // Two rows have had the same key during each pass.
        let error = duplicates_in_index(&index.name).with_detail(DUPLICATES_EXIST);
        Err(error.with_table(self.schema_name(table), &table.name))
    }

    async fn fill_from_snapshot(
        &mut self,
        table: &Table,
        index: &Index,
        maker: &mut EntryMaker,
    ) -> SqlResult<()> {
        // This transaction keeps the snapshot, and all tombstones above it, from being collected until the last entry is written.
        let mut txn = self.shared.engine.client().begin(Isolation::RepeatableRead, true);
        let since = txn.snapshot().await.map_err(|error| self.kv(error))?;

        let rows = AtomicU64::new(0);
        let sorted = match self.sort_task(table, index, since)? {
            Some(task) => self.sort_on_all_nodes(&task, &rows).await?,
            None => self.sort_in_session((table, index), maker, &mut txn, &rows).await?,
        };
        self.write_blocks(sorted, (table, index), since, rows.into_inner()).await?;
        drop(txn);
        Ok(())
    }

    async fn sort_on_all_nodes(
        &self,
        task: &SortTask,
        rows: &AtomicU64,
    ) -> SqlResult<SortedRecords> {
        let parts = self.start_parts(task).await?;
        let mut sorting = Box::pin(self.merge_parts(parts, task, true, rows));
        match select(&mut sorting, pin!(self.watch_job())).await {
            Either::Left((sorted, _)) => sorted,
            Either::Right((watched, sorting)) => {
                watched?;
                sorting.await
            }
        }
    }

    async fn sort_in_session(
        &mut self,
        (table, index): (&Table, &Index),
        maker: &mut EntryMaker,
        txn: &mut Txn,
        rows: &AtomicU64,
    ) -> SqlResult<SortedRecords> {
        let (clock, limits) = (self.shared.engine.clock().clone(), self.shared.limits());
        let command = LongCommand::CreateIndex { index: index.oid, is_concurrent: true };
        let (mut sorter, mut next) = (Sorter::default(), Some(row_span(table)));

        while let Some(span) = next {
            let push = |key: &[u8], value: &[u8], _: &Key| sorter.push(key, &[value]);
            let page = self.visit_page(maker, txn, span, push).await?;
            if is_full(&sorter, run_bytes(&limits))? {
                sorter.end_run(&*clock, &limits).await?;
            }

            rows.fetch_add(page.rows.len() as u64, Ordering::Relaxed);
            self.shared.advance(command, table.oid, page.rows.len() as u64, 0);
            next = page.resume;
        }
        sorter.finish(&*clock).await
    }

    /// Reads the first rows of a span, and visits their entries, each with the key of its row.
    async fn visit_page(
        &mut self,
        maker: &mut EntryMaker,
        txn: &mut Txn,
        span: Span,
        mut visit: impl FnMut(&[u8], &[u8], &Key),
    ) -> SqlResult<TxnScanPage> {
        let request = TxnScan { limit_rows: PAGE_ROWS, ..page_of(span) };
        let page = large_values::scan(request, maker.reader.columns(), txn).await;
        let page = page.map_err(|error| self.failed(error))?;
        for (key, stored) in &page.rows {
            let row = maker.reader.read(stored)?;
            let made =
                maker.writer.index(&row, self.tx, |(entry, value), _, _| visit(entry, value, key));
            made.await.map_err(|error| self.failed(error))?;
        }

        self.breathe().await?;
        self.checkpoint().await?;
        Ok(page)
    }

    /// A resumed build passes the entries in front of its checkpoint: writers have kept those.
    async fn write_blocks(
        &mut self,
        mut sorted: SortedRecords,
        (table, index): (&Table, &Index),
        since: Timestamp,
        rows: u64,
    ) -> SqlResult<()> {
        let client = self.shared.engine.client();
        let most = self.shared.guc.lock().derived().spill_bytes.max(BLOCK_BYTES_MIN);
        let most = most.min(client.config().command_bytes_max / 2);
        let first =
            self.job.as_ref().and_then(|run| run.build.next_entry.clone()).unwrap_or_default();
        let (mut last, mut entries, mut bytes) = (Vec::new(), 0, 0);

        while sorted.peek().is_some() {
            let (mut packer, mut is_duplicate, begun) = (RowPacker::default(), false, bytes);
            let packed = sorted.feed(|entry| {
                let (key, value) = (entry.key(), entry.value());
                is_duplicate = key == last;
                key.clone_into(&mut last);
                (entries, bytes) = (entries + 1, bytes + key.len() + value.len());
                if key >= &first[..] && !is_duplicate {
                    packer.push(key, value);
                }
                !is_duplicate && bytes - begun < most
            });
            packed.await?;
            if is_duplicate {
                return Err(self.not_unique(table, index, &Key::from(last)));
            }

            self.breathe().await?;
            if let Some(block) = packer.take() {
                self.fence_epoch()?;
                let end = block.span.end.clone();
                let left = client.load_untouched(block, since).await;
                for part in left.map_err(|error| self.kv(error))? {
                    self.write_beside_writers(&part, since).await?;
                }

                if let Some(run) = &mut self.job {
                    let done = bytes as u64;
                    run.advance_entries(end, done, done.max(done / entries * rows));
                }
            }
            self.checkpoint().await?;
        }
        Ok(())
    }

    async fn write_beside_writers(&mut self, rows: &PackedRows, since: Timestamp) -> SqlResult<()> {
        let (mut reader, mut entries) = (rows.reader(), Vec::new());
        while let Some((key, value)) = reader.next_row()? {
            entries.push((Key::copy_from(key), Bytes::copy_from_slice(value)));
        }

        let (mut rest, mut size) = (&entries[..], BatchSize::new(self));
        while !rest.is_empty() {
            self.breathe().await?;
            self.checkpoint().await?;
            let batch = &rest[..rest.len().min(size.rows as usize)];
            match self.put_unchanged(batch, since, size.rows).await {
                Ok(()) => {
                    rest = &rest[batch.len()..];
                    size.grow();
                }
                // The changes since the build's snapshot are gone, so only another run can go on.
                Err(error) if error.code == sqlstate::SNAPSHOT_TOO_OLD => return Err(error),
                Err(error) => size.shrink(error, self).await?,
            }
        }
        Ok(())
    }

    /// The feed tells what has changed up to a new snapshot, and the commit checks the time since.
    async fn put_unchanged(
        &mut self,
        entries: &[(Key, Bytes)],
        since: Timestamp,
        rows: u64,
    ) -> SqlResult<()> {
        let client = self.shared.engine.client();
        let mut txn = self.begin_batch(Isolation::Serializable, rows)?;
        let written = async move {
            let at = client.now().await?;
            let span = Span::new(entries[0].0.clone(), entries[entries.len() - 1].0.after());
            let (mut feed, mut changed) = (client.feed(vec![span], since, at), BTreeSet::new());
            while let Some(changes) = feed.next().await? {
                changed.extend(changes.into_iter().map(|change| change.key));
            }
            changed.retain(|_| !Bug::BackfillIgnoresChanges.is_planted());

            let wanted = || entries.iter().filter(|(key, _)| !changed.contains(key));
            let keys: Vec<Key> = wanted().map(|(key, _)| key.clone()).collect();
            txn.set_snapshot(at);
            let found = txn.get(&keys).await?;
            for ((key, value), _) in wanted().zip(found).filter(|(_, found)| found.is_none()) {
                txn.put(key.clone(), value.clone());
            }
            txn.commit().await.map(drop)
        };
        let written: KvResult<()> = written.await;
        written.map_err(|error| self.kv(error))
    }

    /// True if an index has the entries of its table's rows, and no others.
    async fn is_complete(
        &mut self,
        table: &Table,
        index: &Index,
        maker: &mut EntryMaker,
    ) -> SqlResult<bool> {
        let mut txn = self.shared.engine.client().begin(Isolation::RepeatableRead, true);
        let (mut wanted, mut found) = (Checksum::default(), Checksum::default());

        let mut next = Some(row_span(table));
        while let Some(span) = next {
            let add = |entry: &[u8], _: &[u8], row: &Key| wanted.add(entry, row);
            next = self.visit_page(maker, &mut txn, span, add).await?.resume;
        }

        let reader = RowReader::for_entries(table, index)?;
        let mut next = Some(index_span(table, index));
        while let Some(span) = next {
            let page = txn.scan(page_of(span)).await.map_err(|error| self.kv(error))?;
            for (key, value) in &page.rows {
                found.add(key, &row_key(table, &reader.read(value)?)?);
            }
            self.checkpoint().await?;
            next = page.resume;
        }

        Ok(wanted == found)
    }
}

fn page_of(span: Span) -> TxnScan {
    TxnScan { limit_bytes: CHUNK_BYTES, ..TxnScan::forward(span) }
}
