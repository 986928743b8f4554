//! Where COPY and DDL put rows and index entries. It buffers them, spills them or loads them, as its [`LoadMode`] says.

use super::sorters::Sorters;
use super::{FEW_BYTES, Load, LoadMode, WRITE_OVERHEAD, write_entry};
use crate::state::session_state::SessionState;
use base::BoxFuture;
use base::layout::{CHUNK_INDEX, PRIMARY_INDEX, split_key};
use catalog::layout::IndexEntry;
use executor::ExecResult;
use txn::Txn;

/// After so many bytes even few entries of an index are sent: each keeps a block of the encoder in memory.
const HELD_BYTES_MAX: usize = 32 << 20;

/// Which keys are sorted before they are sent, unless they come in order.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Sorting {
    Nothing,
    /// Neither rows nor unique entries, whose duplicates would be found only at the end.
    PlainEntries,
    All,
}

pub struct Sink {
    load: Load,
    sorting: Sorting,
    sorters: Sorters,
    /// Bytes so far, and at the time when the load was last empty.
    bytes: usize,
    emptied_at: usize,
    is_announced: bool,
}

impl Sink {
    pub fn new(shared: &SessionState, mode: LoadMode, sorting: Sorting) -> Sink {
        // The transaction's buffer sorts by itself.
        let sorting = if mode == LoadMode::Inside { Sorting::Nothing } else { sorting };
        let (load, sorters) = (Load::new(shared, mode), Sorters::default());
        Sink { load, sorting, sorters, bytes: 0, emptied_at: 0, is_announced: false }
    }

    /// Takes a row, as an entry of the primary index, or an entry of another one.
    pub fn put(&mut self, index: u16, entry: IndexEntry) {
        self.bytes += entry.key.len() + entry.value.len() + WRITE_OVERHEAD;
        let is_sorted = match self.sorting {
            Sorting::Nothing => false,
            Sorting::PlainEntries => {
                ![PRIMARY_INDEX, CHUNK_INDEX].contains(&index) && !entry.is_unique
            }
            Sorting::All => true,
        };
        match is_sorted {
            true => self.sorters.put(index, entry, &mut self.load),
            false => self.load.put(index, entry),
        }
    }

    /// Takes what a writer has made. What goes through the transaction's buffer is there at once.
    pub fn put_all(&mut self, entries: impl Iterator<Item = IndexEntry>, txn: &mut Txn) {
        for entry in entries {
            let index = split_key(&entry.key).map_or(PRIMARY_INDEX, |(_, index, _)| index);
            match self.load.mode {
                LoadMode::Inside => write_entry(txn, entry),
                LoadMode::Apart | LoadMode::Spilled => self.put(index, entry),
            }
        }
    }

    /// True if nothing has come that did not go to the transaction's buffer at once.
    pub(crate) fn is_empty(&self) -> bool {
        self.bytes == 0
    }

    /// True once: the caller has to note, before it sends anything, that the keys may become garbage.
    pub fn take_announcement(&mut self) -> bool {
        self.load.mode == LoadMode::Apart
            && self.bytes > FEW_BYTES
            && !std::mem::replace(&mut self.is_announced, true)
    }

    /// Moves keys out of memory if they are many. An error may come from earlier keys.
    #[inline(never)]
    pub fn send<'a>(
        &'a mut self,
        shared: &'a SessionState,
        txn: &'a mut Txn,
    ) -> BoxFuture<'a, ExecResult<()>> {
        Box::pin(async move {
            if self.sorters.is_full() {
                self.send_sorted(shared, txn, false).await?;
            }
            if self.bytes - self.emptied_at > HELD_BYTES_MAX {
                self.emptied_at = self.bytes;
                self.load.send_from(1, txn).await?;
            } else if self.load.is_full() {
                self.load.send(txn).await?;
            }
            Ok(())
        })
    }

    /// Writes the rest, and waits until all keys are written or, in the buffer, checked.
    #[inline(never)]
    pub fn finish<'a>(
        mut self,
        shared: &'a SessionState,
        txn: &'a mut Txn,
    ) -> BoxFuture<'a, ExecResult<()>> {
        Box::pin(async move {
            self.send_sorted(shared, txn, true).await?;
            Ok(self.load.finish(txn).await?)
        })
    }

    async fn send_sorted(
        &mut self,
        shared: &SessionState,
        txn: &mut Txn,
        is_end: bool,
    ) -> ExecResult<()> {
        while let Some((index, mut entries)) = self.sorters.next_due(shared, is_end).await? {
            // The merge must not get far ahead of the writes.
            while entries.fill(&mut self.load, index).await? {
                if self.load.is_full() {
                    self.load.send(txn).await?;
                }
            }
        }
        Ok(())
    }
}
