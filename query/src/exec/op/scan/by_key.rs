//! Rows whose keys are known, and those that index entries lead to.

use super::ScanOp;
use crate::exec::batch::{BATCH_ROWS, row_count};
use crate::exec::errors::ExecResult;
use crate::exec::kv::present;
use crate::exec::rows::RowDecoder;
use crate::exec::state::Cx;
use crate::plan::physical::Scan;
use crate::plan::rel::RowLock;
use base::Key;
use base::layout::PRIMARY_INDEX;
use bytes::Bytes;
use catalog::descriptor::Table;
use txn::TxnLocked;
use types::Datum;

impl ScanOp {
    /// Rows under known keys.
    pub(super) async fn points(
        &mut self,
        scan: &Scan,
        keys: Vec<Key>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        // Keys of another index have entries, which lead to the rows.
        if scan.index != PRIMARY_INDEX {
            let values = cx.txn.get(&keys).await?;
            let entries: Vec<Bytes> = values.into_iter().flatten().collect();
            return self.through_entries(scan, entries, cx).await;
        }

        match scan.lock {
            None => {
                let values = cx.txn.get(&keys).await?;
                self.gather(scan, present(keys, values).collect(), false, cx).await
            }
            // A search may have found too many rows, and those stay unlocked.
            Some(_) if scan.search.is_some() => {
                let values = cx.txn.get(&keys).await?;
                match self.passing(scan, present(keys, values), cx).await? {
                    Some(batch) => self.take_fragment(scan, batch, cx).await,
                    None => Ok(()),
                }
            }
            Some(lock) => {
                let rows = lock_rows(keys, lock, cx).await?;
                self.gather(scan, rows, false, cx).await
            }
        }
    }

    /// Rows behind index entries.
    pub(super) async fn through_entries(
        &mut self,
        scan: &Scan,
        entries: Vec<Bytes>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        // Its entries have all columns that the scan reads.
        if scan.covering {
            let rows = entries.into_iter().map(|value| (Key::MIN, value)).collect();
            return self.gather(scan, rows, false, cx).await;
        }
        let mut keys = Vec::with_capacity(entries.len());
        let mut finder = RowKeys::new(&scan.table);
        for entry in &entries {
            keys.push(finder.row_key(&scan.table, entry)?);
        }
        // Neighbours are read together, unless the plan relies on the order of the index.
        if !scan.ordered {
            keys.sort();
        }

        for chunk in keys.chunks(BATCH_ROWS) {
            match scan.lock {
                None => {
                    let values = cx.txn.get(chunk).await?;
                    let rows = present(chunk.iter().cloned(), values).collect();
                    self.gather(scan, rows, false, cx).await?;
                }
                Some(lock) => self.lock_entries(scan, chunk, lock, cx).await?,
            }

            // A range on this node answers without any wait, and a page may hold very many entries.
            cx.state.pause().await?;
        }
        Ok(())
    }

    /// Locks the rows behind index entries.
    async fn lock_entries(
        &mut self,
        scan: &Scan,
        keys: &[Key],
        lock: RowLock,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        // Keys are locked in their own order, so that two statements do not wait for each other.
        let mut sorted = keys.to_vec();
        sorted.sort();
        for part in sorted.chunks(self.lock_chunk()) {
            let rows = lock_rows(part.to_vec(), lock, cx).await?;
            self.gather(scan, rows, true, cx).await?;
            if self.enough() {
                break;
            }
        }
        Ok(())
    }

    /// Rows locked at a time: no more than are wanted, so that SKIP LOCKED leaves the rest alone.
    pub(super) fn lock_chunk(&self) -> usize {
        self.left.map_or(BATCH_ROWS, |left| (left as usize).clamp(1, BATCH_ROWS))
    }

    pub(super) fn enough(&self) -> bool {
        let ready = row_count(&self.ready);
        self.left.is_some_and(|left| ready as u64 >= left)
    }
}

/// Locks rows and reads their newest versions. Rows that are gone or skipped are left out, and those
/// that the statement itself has written: a statement changes a row once.
pub(super) async fn lock_rows(
    keys: Vec<Key>,
    lock: RowLock,
    cx: &mut Cx<'_>,
) -> ExecResult<Vec<(Key, Bytes)>> {
    let locked = cx.txn.lock(keys.clone(), lock.strength, lock.wait).await?;
    let mut out = Vec::with_capacity(keys.len());
    for (key, found) in keys.into_iter().zip(locked) {
        // `SKIP LOCKED` leaves out rows, and others may have deleted some.
        if let TxnLocked::Held { value: Some(value), .. } = found
            && !cx.txn.is_hidden(&key)
        {
            out.push((key, value));
        }
    }
    Ok(out)
}

/// Finds the rows that index entries belong to: entries repeat the columns of the row's key.
pub(in crate::exec::op) struct RowKeys {
    decoder: RowDecoder,
}

impl RowKeys {
    pub(in crate::exec::op) fn new(table: &Table) -> RowKeys {
        let ids = table.key.iter().map(|k| (k.column, Datum::Null));
        RowKeys { decoder: RowDecoder::for_ids(ids, false) }
    }

    pub(in crate::exec::op) fn row_key(&mut self, table: &Table, entry: &[u8]) -> ExecResult<Key> {
        let values = self.decoder.decode(&[], entry)?;
        let mut out = base::layout::index_prefix(table.storage_id, PRIMARY_INDEX);
        catalog::layout::put_key_prefix(table, &table.key, values, &mut out)?;
        Ok(out.into())
    }
}
