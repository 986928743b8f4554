//! Column batches as the blocks of an external sort.

use super::row_file::{BLOCK_BYTES, decode, encode};
use crate::large_values::PORTION_BYTES;
use crate::sort::buffer::gather;
use crate::sort::key;
use ::spill::{Cursor, Format, Merge, Runs};
use bytes::Bytes;
use plan::batch::{BATCH_ROWS, Batch};
use plan::eval::hash_key;
use plan::physical::SortSlot;
use rustc_hash::FxHashMap;
use std::sync::Arc;
use types::{SqlResult, SqlType};

/// The rows of all runs, in order.
pub(crate) struct MergedRows {
    merge: Merge<Batches>,
    /// Rows that are still wanted.
    wanted: usize,
}

impl MergedRows {
    pub(super) async fn new(
        runs: Runs,
        types: Vec<SqlType>,
        keys: Vec<SortSlot>,
        wanted: usize,
    ) -> SqlResult<MergedRows> {
        let format = Batches { types, keys };
        let runs = runs.finish(&format).await?;
        Ok(MergedRows { merge: Merge::new(format, runs).await?, wanted })
    }

    /// The next rows, with the first of their columns: those for which there are types.
    pub(super) async fn next(&mut self, types: &[SqlType]) -> SqlResult<Option<Batch>> {
        let (mut picked, most) = (Selection::default(), self.wanted.min(BATCH_ROWS));
        if most == 0 || self.merge.peek().is_none() {
            return Ok(None);
        }

        self.merge.feed(|cursor| picked.add(cursor) < most && picked.bytes < PORTION_BYTES).await?;
        self.wanted -= picked.rows.len();
        Ok(Some(picked.into_batch(types)))
    }
}

#[derive(Clone)]
struct Batches {
    types: Vec<SqlType>,
    keys: Vec<SortSlot>,
}

impl Format for Batches {
    type Cursor = BatchCursor;
    type Builder = Selection;

    fn open(&self, block: Bytes) -> SqlResult<BatchCursor> {
        let (bytes, batch) = (block.len(), Arc::new(decode(block)?));

        // A row is compared several times, so its key is made once.
        let (mut keys, mut ends) = (Vec::new(), Vec::with_capacity(batch.rows));
        for row in 0..batch.rows {
            key::put_row(&batch, row, &self.keys, &mut keys)?;
            ends.push(keys.len());
        }
        Ok(BatchCursor { row_bytes: bytes / batch.rows, batch, row: 0, keys, ends })
    }

    fn append(picked: &mut Selection, cursor: &BatchCursor) -> bool {
        picked.add(cursor) < BATCH_ROWS && picked.bytes < BLOCK_BYTES
    }

    fn finish(&self, picked: Selection) -> SqlResult<Vec<u8>> {
        encode(&picked.into_batch(&self.types))
    }
}

struct BatchCursor {
    batch: Arc<Batch>,
    row: usize,
    row_bytes: usize,
    /// The sort keys of the batch, one behind the other, and where each ends.
    keys: Vec<u8>,
    ends: Vec<usize>,
}

impl Cursor for BatchCursor {
    fn key(&self) -> &[u8] {
        hash_key::nth(&self.keys, &self.ends, self.row)
    }

    fn advance(&mut self) -> SqlResult<bool> {
        self.row += 1;
        Ok(self.row < self.batch.rows)
    }
}

/// Rows of several batches. They are copied at the end, column by column.
#[derive(Default)]
struct Selection {
    batches: Vec<Arc<Batch>>,
    /// The position of each batch, by its address.
    positions: FxHashMap<usize, u32>,
    rows: Vec<(u32, u32)>,
    bytes: usize,
}

impl Selection {
    /// Answers the number of rows.
    fn add(&mut self, cursor: &BatchCursor) -> usize {
        let position =
            self.positions.entry(Arc::as_ptr(&cursor.batch).addr()).or_insert_with(|| {
                self.batches.push(cursor.batch.clone());
                self.batches.len() as u32 - 1
            });
        self.rows.push((*position, cursor.row as u32));
        self.bytes += cursor.row_bytes;
        self.rows.len()
    }

    fn into_batch(self, types: &[SqlType]) -> Batch {
        let batches: Vec<Batch> = self.batches.into_iter().map(Arc::unwrap_or_clone).collect();
        Batch::new(gather(&batches, self.rows.iter().copied(), types), self.rows.len())
    }
}
