//! What visible intents write. The rows lie side by side in memory, as the store's own pages have them, so that a
//! fragment takes many at once. Those of a load stay where they are.

use base::{OwnBytes, RowEntries, StoredRows};
use std::ops::Range;
use storage::mvcc::IntentRun;

/// Rows in the order of a scan.
#[derive(Default)]
pub(super) struct IntentRows {
    parts: Vec<Part>,
    len: usize,
    /// The numbers of the rows that are deleted, ascending.
    deleted: Vec<usize>,
}

/// Neighbouring rows.
struct Part {
    /// The number of the first one.
    first: usize,
    rows: Rows,
}

enum Rows {
    /// In a page of the store.
    Stored(IntentRun),
    Copied(Copied),
}

#[derive(Default)]
struct Copied {
    /// Keys and values, one behind the other.
    bytes: Vec<u8>,
    /// Where they begin and end: see [`StoredRows::new`].
    ends: Vec<u32>,
}

impl Copied {
    fn push(&mut self, key: &[u8], value: &[u8]) {
        if self.ends.is_empty() {
            self.ends.push(0);
        }
        for bytes in [key, value] {
            self.bytes.extend_from_slice(bytes);
            self.ends.push(self.bytes.len() as u32);
        }
    }
}

impl Part {
    /// Some of the rows, by their numbers in this part.
    fn rows(&self, rows: Range<usize>) -> StoredRows<'_> {
        match &self.rows {
            Rows::Stored(run) => run.rows(rows),
            Rows::Copied(Copied { bytes, ends }) => {
                StoredRows::new(bytes, ends, RowEntries::All(rows), OwnBytes::default())
            }
        }
    }
}

impl IntentRows {
    /// Adds the next row. Without a value it is deleted.
    pub(super) fn push(&mut self, key: &[u8], value: Option<&[u8]>) {
        if value.is_none() {
            self.deleted.push(self.len);
        }
        let value = value.unwrap_or_default();
        match self.parts.last_mut() {
            Some(Part { rows: Rows::Copied(copied), .. }) => copied.push(key, value),
            _ => {
                let mut copied = Copied::default();
                copied.push(key, value);
                self.parts.push(Part { first: self.len, rows: Rows::Copied(copied) });
            }
        }
        self.len += 1;
    }

    /// Adds the rows of a load, which follow those that are here.
    pub(super) fn push_run(&mut self, run: IntentRun) {
        let first = self.len;
        self.len += run.len();
        self.parts.push(Part { first, rows: Rows::Stored(run) });
    }

    /// Number of rows, with the deleted ones.
    pub(super) fn len(&self) -> usize {
        self.len
    }

    /// Number of rows that are not deleted.
    pub(super) fn live_len(&self) -> usize {
        self.len - self.deleted.len()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// The key of a row; `None` behind the last one.
    pub(super) fn key(&self, row: usize) -> Option<&[u8]> {
        (row < self.len).then(|| self.rows(row..row + 1).key(0))
    }

    /// The value of a row; `None` if it is deleted.
    pub(super) fn value(&self, row: usize) -> Option<&[u8]> {
        let is_deleted = self.deleted.binary_search(&row).is_ok();
        (!is_deleted).then(|| self.rows(row..row + 1).value(0))
    }

    /// Rows from this one on that are not deleted, before `end`. There are none if this one is deleted, and else at
    /// least this one.
    pub(super) fn live(&self, start: usize, end: usize) -> StoredRows<'_> {
        let next = self.deleted.partition_point(|row| *row < start);
        let end = self.deleted.get(next).map_or(end, |deleted| end.min(*deleted));
        self.rows(start..end)
    }

    /// The first of these rows: those in the same piece of memory.
    fn rows(&self, rows: Range<usize>) -> StoredRows<'_> {
        let place = self.parts.partition_point(|part| part.first <= rows.start).max(1) - 1;
        let end = self.parts.get(place + 1).map_or(self.len, |next| next.first).min(rows.end);
        let part = &self.parts[place];
        part.rows(rows.start - part.first..end.max(rows.start) - part.first)
    }
}
