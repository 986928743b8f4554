//! The entries of one index that a load has not sent yet. They lie side by side in the buffer of a sort, each with a
//! byte in front of its value that says whether it is unique.

use super::{FEW_BYTES, WRITE_OVERHEAD};
use base::Clock;
use spill::{SortedRecords, Sorter};
use types::SqlResult;

pub(super) struct Part {
    pub(super) index: u16,
    /// Once its keys do not ascend, they wait for the end and are sorted as a whole. So the store appends them, instead of
    /// merging each few of them into all earlier ones.
    pub(super) may_wait: bool,
    pub(super) sorter: Sorter,
    /// What the entries would take as writes.
    pub(super) write_bytes: usize,
    /// The last key, as long as they have ascended: in all, or for a part that never waits, since it was last sent.
    last: Option<Vec<u8>>,
}

impl Part {
    pub(super) fn new(index: u16, may_wait: bool) -> Part {
        Part { index, may_wait, sorter: Sorter::default(), write_bytes: 0, last: Some(Vec::new()) }
    }

    #[inline]
    pub(super) fn push(&mut self, key: &[u8], value: &[u8], is_unique: bool) {
        match &mut self.last {
            Some(last) if last[..] < *key => key.clone_into(last),
            last => *last = None,
        }
        self.write_bytes += key.len() + value.len() + WRITE_OVERHEAD;
        self.sorter.push(key, &[&[u8::from(is_unique)], value]);
    }

    /// True if its entries are sent only at the end.
    pub(super) fn waits(&self) -> bool {
        self.may_wait && self.last.is_none()
    }

    /// Takes the entries out, in the order of their keys.
    pub(super) async fn take_sorted(&mut self, clock: &dyn Clock) -> SqlResult<SortedRecords> {
        let (sorter, are_sorted) = (self.take(), self.last.is_some());
        if !self.may_wait {
            self.last = Some(Vec::new());
        }
        if are_sorted { sorter.unsorted().await } else { sorter.finish(clock).await }
    }

    /// Takes them out for the transaction's buffer. If they come in the order of their rows, that names the first duplicate
    /// in the table.
    pub(super) async fn take_buffered(&mut self, clock: &dyn Clock) -> SqlResult<SortedRecords> {
        match self.waits() && self.write_bytes > FEW_BYTES {
            true => self.take_sorted(clock).await,
            false => self.take().unsorted().await,
        }
    }

    fn take(&mut self) -> Sorter {
        // The next ones are about as many.
        let next = if self.waits() { Sorter::default() } else { self.sorter.like() };
        self.write_bytes = 0;
        std::mem::replace(&mut self.sorter, next)
    }
}

/// Whether the entry of a record is unique, and its value.
pub(super) fn read_record(record: &[u8]) -> (bool, &[u8]) {
    (record[0] == 1, &record[1..])
}
