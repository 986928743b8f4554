//! The interface through which `shard` runs plan fragments, which only the SQL layer understands.

use crate::{KvResult, StoredRows};
use bytes::Bytes;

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
    /// If the next rows may take long: how many of them it wants before the host checks the time.
    fn few_rows(&self) -> Option<usize> {
        None
    }
    /// Bytes of output gathered so far, so that the host can end a page.
    fn output_bytes(&self) -> usize;
    /// Ends the run and returns its output.
    fn finish(self: Box<Self>) -> KvResult<Bytes>;
}
