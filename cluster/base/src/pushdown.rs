//! The interface through which `shard` runs plan fragments, which only the SQL layer understands.

use crate::chunks::Chunk;
use crate::{KvResult, StoredRows};
use bytes::Bytes;
use std::any::Any;
use std::sync::Arc;

/// Prepares plan fragments for execution. The SQL layer implements it. `shard` calls it next to the
/// data; `txn` calls it on the coordinator, when the transaction's own buffered writes must be
/// merged in first.
pub trait Pushdown: Send + Sync {
    /// Prepares one run of a fragment over one stretch of rows.
    fn start(&self, fragment: &[u8]) -> KvResult<Box<dyn FragmentRun>>;
}

/// Whether a fragment wants more rows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RowFlow {
    /// The fragment wants the next row.
    Continue,
    /// The fragment has all it needs (a limit was reached): no row after this one matters.
    Done,
}

/// One run of a fragment: rows in key order go in, one encoded result comes out.
pub trait FragmentRun: Send {
    /// Takes the next row. `key` is the full key, `value` the row's value.
    fn push(&mut self, key: &[u8], value: &[u8]) -> KvResult<RowFlow>;
    /// Takes the next rows at once. After [`RowFlow::Done`] it is not known how many of them it needed.
    fn push_rows(&mut self, rows: StoredRows<'_>) -> KvResult<RowFlow> {
        for row in 0..rows.len() {
            if self.push(rows.key(row), rows.value(row))? == RowFlow::Done {
                return Ok(RowFlow::Done);
            }
        }
        Ok(RowFlow::Continue)
    }
    /// The chunks that it needs of a row with references; `None` if it rejects the row anyway. Without them the
    /// methods above fail with [`crate::KvError::unresolved`].
    fn chunks_of(&mut self, _key: &[u8], _value: &[u8]) -> KvResult<Option<Vec<Chunk>>> {
        Ok(Some(Vec::new()))
    }

    /// Takes the next row with the values of those chunks.
    fn push_resolved(&mut self, key: &[u8], value: &[u8], _chunks: &[Bytes]) -> KvResult<RowFlow> {
        self.push(key, value)
    }

    /// If the next rows may take long: how many of them it wants before the host checks the time.
    fn few_rows(&self) -> Option<usize> {
        None
    }
    /// Whether it can take blocks at all. Then no row takes it long, and it wants all of them.
    fn takes_blocks(&self) -> bool {
        false
    }
    /// Takes the rows of a block. False, and nothing done, if the block lacks one of its columns.
    fn push_block(&mut self, _block: &dyn ColumnBlock) -> KvResult<bool> {
        Ok(false)
    }
    /// Begins a block with its columns, and with those of an earlier block of the same rows. `None` if that would
    /// not help it.
    fn block_builder(&self, _earlier: Option<&dyn ColumnBlock>) -> Option<Box<dyn BlockBuilder>> {
        None
    }
    /// Bytes of output gathered so far, so that the host can end a page.
    fn output_bytes(&self) -> usize;
    /// Ends the run and returns its output.
    fn finish(self: Box<Self>) -> KvResult<Bytes>;
}

/// Neighbouring rows, column by column. Only fragments understand it; the store keeps it while its rows stay the same.
pub trait ColumnBlock: Any + Send + Sync {
    /// How many rows.
    fn rows(&self) -> usize;
    /// What it takes in memory.
    fn bytes(&self) -> usize;
}

/// Makes a [`ColumnBlock`] of rows in key order.
pub trait BlockBuilder: Send {
    /// Takes the value of the next row.
    fn push(&mut self, value: &[u8]);
    /// Takes the next rows at once.
    fn push_rows(&mut self, rows: StoredRows<'_>);
    /// `None` if a row could not be read.
    fn finish(self: Box<Self>) -> Option<Arc<dyn ColumnBlock>>;
}
