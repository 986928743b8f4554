//! Index entries as the records of an external sort. A byte in front of the value says whether the entry is unique.

use super::{FEW_BYTES, Load, WRITE_OVERHEAD};
use base::{BoxFuture, Clock, Key};
use bytes::Buf;
use catalog::layout::IndexEntry;
use spill::{SortedRecords, Sorter};
use types::SqlResult;

/// Gathers entries in any order.
#[derive(Default)]
pub(crate) struct EntrySorter {
    pub(super) sorter: Sorter,
    /// What all entries would take as writes.
    write_bytes: usize,
}

impl EntrySorter {
    pub(crate) fn push(&mut self, entry: &IndexEntry) {
        self.write_bytes += entry.key.len() + entry.value.len() + WRITE_OVERHEAD;
        self.sorter.push(&entry.key, &[&[u8::from(entry.is_unique)], &entry.value]);
    }

    /// The memory that the current run takes.
    pub(crate) fn bytes(&self) -> usize {
        self.sorter.bytes()
    }

    /// All entries in the order of their keys. A few keep their own: they go into the transaction's buffer, which
    /// then names the first duplicate in the table.
    pub(super) async fn merge(self, clock: &dyn Clock) -> SqlResult<Merge> {
        match self.write_bytes <= FEW_BYTES {
            true => self.sorter.unsorted().await.map(Merge),
            false => self.sorter.finish(clock).await.map(Merge),
        }
    }
}

/// The entries of all runs.
pub(super) struct Merge(SortedRecords);

impl Merge {
    /// Gives entries of an index to a load until that is full; false when none is left.
    #[inline(never)]
    pub(super) fn fill<'a>(
        &'a mut self,
        load: &'a mut Load,
        index: u16,
    ) -> BoxFuture<'a, SqlResult<bool>> {
        Box::pin(self.0.feed(move |record| {
            let (key, mut value) = record.shared();
            let is_unique = value.get_u8() == 1;
            load.put(index, IndexEntry { key: Key(key), value, is_unique });
            !load.is_full()
        }))
    }
}
