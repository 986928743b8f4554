//! The rows of a transition table. If they are many, the earlier ones are in a temporary file.

use crate::spill::ResourceLimits;
use crate::spill::shared_file::{
    BLOCK_BYTES, SharedBlock, SharedFile, put_row, row_memory, take_row,
};
use plan::batch::BATCH_ROWS;
use std::borrow::Cow;
use std::mem::take;
use types::{Datum, SqlResult};

#[derive(Clone, Default)]
pub struct TransitionRows {
    file: SharedFile,
    blocks: Vec<SharedBlock>,
    /// The rows in memory, and their size.
    rows: Vec<Vec<Datum>>,
    bytes: usize,
    count: u64,
}

impl TransitionRows {
    pub fn count(&self) -> u64 {
        self.count
    }

    pub(super) fn memory(&self) -> usize {
        self.bytes
    }

    pub(super) fn push(&mut self, row: Vec<Datum>) {
        self.bytes += row_memory(&row);
        self.count += 1;
        self.rows.push(row);
    }

    pub(super) fn add(&mut self, more: &TransitionRows) {
        self.blocks.extend_from_slice(&more.blocks);
        self.rows.extend_from_slice(&more.rows);
        self.bytes += more.bytes;
        self.count += more.count;
    }

    pub(super) async fn spill(&mut self, limits: &ResourceLimits) -> SqlResult<()> {
        let (rows, mut out) = (take(&mut self.rows), Vec::new());
        self.bytes = 0;
        for (count, row) in (1_usize..).zip(&rows) {
            put_row(&mut out, Some(row));
            if out.len() >= BLOCK_BYTES || count.is_multiple_of(BATCH_ROWS) || count == rows.len() {
                let block = self.file.append(take(&mut out), limits).await?;
                self.blocks.push(block);
            }
        }
        Ok(())
    }

    /// At most a batch of rows; `None` behind the last part.
    pub(crate) async fn part(&self, at: usize) -> SqlResult<Option<Cow<'_, [Vec<Datum>]>>> {
        let Some(block) = self.blocks.get(at) else {
            return Ok(self.rows.chunks(BATCH_ROWS).nth(at - self.blocks.len()).map(Cow::Borrowed));
        };
        let bytes = block.read().await?;
        let (mut rest, mut rows) = (&bytes[..], Vec::new());
        while !rest.is_empty() {
            rows.extend(take_row(&mut rest)?);
        }
        Ok(Some(Cow::Owned(rows)))
    }
}
