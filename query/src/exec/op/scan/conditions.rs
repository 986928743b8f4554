//! Rows are decoded, and those that pass the conditions are kept.

use super::ScanOp;
use super::by_key::lock_rows;
use crate::exec::batch::{BATCH_ROWS, Batch};
use crate::exec::errors::ExecResult;
use crate::exec::rows::filters;
use crate::exec::state::Cx;
use crate::plan::physical::Scan;
use base::Key;
use base::layout::PRIMARY_INDEX;
use bytes::Bytes;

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
        let Some(lock) = scan.lock else {
            return self.finish(scan, batch, scan.local_filter.is_some(), cx).await;
        };
        // The fragment has filtered at the snapshot; the newest versions decide.
        let last = batch.columns.len().saturating_sub(1);
        let mut keys = Vec::with_capacity(batch.rows);
        keys.extend((0..batch.rows).filter_map(|row| batch.key_at(last, row)));

        for chunk in keys.chunks(self.lock_chunk()) {
            let rows = lock_rows(chunk.to_vec(), lock, cx).await?;
            self.gather(scan, rows, true, cx).await?;

            // Rows beyond the limit stay unlocked.
            if self.enough() {
                break;
            }

            // A range on this node locks without any wait, and a page may hold very many rows.
            cx.state.pause().await?;
        }
        Ok(())
    }

    fn decoded(
        &mut self,
        rows: impl IntoIterator<Item = (Key, Bytes)>,
    ) -> ExecResult<Option<Batch>> {
        let mut columns = self.reader.fresh(0);
        let mut count = 0;
        for (key, value) in rows {
            self.reader.push(&key, &value, &mut columns)?;
            count += 1;
        }
        Ok((count > 0).then(|| Batch::of_vectors(columns, count)))
    }

    /// The rows that satisfy the conditions, with all slots.
    pub(super) async fn passing(
        &mut self,
        scan: &Scan,
        rows: impl IntoIterator<Item = (Key, Bytes)>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Option<Batch>> {
        let Some(mut batch) = self.decoded(rows)? else { return Ok(None) };
        for filter in filters(scan) {
            batch = cx.filtered(filter, batch).await?;
        }
        Ok((batch.rows > 0).then_some(batch))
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
        let Some(mut batch) = self.decoded(rows)? else { return Ok(()) };
        if recheck && scan.index != PRIMARY_INDEX {
            for condition in &scan.condition {
                batch = cx.filtered(condition, batch).await?;
            }
        }

        if let Some(filter) = &scan.filter {
            batch = cx.filtered(filter, batch).await?;
        }
        self.finish(scan, batch, true, cx).await
    }

    async fn finish(
        &mut self,
        scan: &Scan,
        mut batch: Batch,
        all_slots: bool,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        if let Some(filter) = &scan.local_filter {
            batch = cx.filtered(filter, batch).await?;
        }
        if batch.rows > 0 {
            // Fragments have left out the other slots already.
            let batch = if all_slots { batch.project(&scan.emit) } else { batch };
            match batch.rows {
                ..=BATCH_ROWS => self.ready.push_back(batch),
                _ => self.ready.extend(batch.parts()),
            }
        }
        Ok(())
    }
}
