//! Fills an index beside its writers from the sorted entries of one snapshot ([`super::parallel`]).
//!
//! **An entry is written only if its key is unchanged since that snapshot**; otherwise a writer has seen to it. Where
//! nothing at all has been written between the keys of a block, replicas ingest the block as a file.

use super::backfill::BatchSize;
use super::parallel::SortTask;
use crate::Ddl;
use base::api::load::{PackedRows, RowPacker};
use base::zoo::Bug;
use base::{Key, KvResult, Span, Timestamp, Version};
use bytes::Bytes;
use catalog::{Index, Table};
use futures::future::{Either, select};
use spill::{Cursor, SortedRecords};
use std::collections::BTreeSet;
use std::pin::pin;
use std::sync::atomic::{AtomicU64, Ordering};
use txn::Isolation;
use types::SqlResult;

/// A very low `sharddb.transaction_spill_bytes` makes blocks smaller, down to this.
const BLOCK_BYTES_MIN: usize = 512;

impl Ddl<'_> {
    /// False, and nothing done, if only this session can make the entries.
    pub(super) async fn backfill_sorted(
        &mut self,
        table: &Table,
        index: &Index,
    ) -> SqlResult<bool> {
        let client = self.shared.engine.client();
        if client.active_version() < Version::SORTED_BACKFILL || table.has_unstored_key(index) {
            return Ok(false);
        }

        // It keeps the snapshot, and all tombstones above it, from being collected.
        let mut reader = client.begin(Isolation::RepeatableRead, true);
        let since = reader.snapshot().await.map_err(|error| self.kv(error))?;
        let Some(task) = self.sort_task(table, index, since)? else { return Ok(false) };

        let rows = AtomicU64::new(0);
        let sorted = self.sort_unless_stopped(&task, &rows).await?;
        self.write_blocks(sorted, (table, index), since, rows.load(Ordering::Relaxed)).await?;
        drop(reader);
        Ok(true)
    }

    async fn sort_unless_stopped(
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
                Err(error) => size.shrink(error, self.shared).await?,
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
}
