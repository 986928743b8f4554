//! Neighbouring rows in one piece of memory.

use std::ops::Range;

/// Rows as a store keeps them: entries of a key and a value, one behind the other. Some entries may be no rows.
/// The store's own bytes around the keys and before the values are left out.
///
/// ```
/// use base::{OwnBytes, RowEntries, StoredRows};
/// let own = OwnBytes { before_key: 0, behind_key: 1, before_value: 1 };
/// let rows = StoredRows::new(b"a!:1bb!:22", &[0, 2, 4, 7, 10], RowEntries::All(0..2), own);
/// assert_eq!((rows.len(), rows.key(0), rows.value(0)), (2, &b"a"[..], &b"1"[..]));
/// assert_eq!((rows.key(1), rows.value(1)), (&b"bb"[..], &b"22"[..]));
/// let (first, rest) = rows.split(1);
/// assert_eq!((first.value(0), rest.value(0)), (&b"1"[..], &b"22"[..]));
/// ```
#[derive(Clone, Debug)]
pub struct StoredRows<'a> {
    bytes: &'a [u8],
    /// Where the first key begins, then for each entry where its key ends and where its value ends.
    ends: &'a [u32],
    entries: RowEntries<'a>,
    own: OwnBytes,
}

/// How many bytes of each entry are the store's own.
#[derive(Clone, Copy, Debug, Default)]
pub struct OwnBytes {
    /// At the start of the key.
    pub before_key: usize,
    /// At the end of the key.
    pub behind_key: usize,
    /// At the start of the value.
    pub before_value: usize,
}

/// Numbers of the entries that are rows, ascending.
#[derive(Clone, Debug)]
pub enum RowEntries<'a> {
    /// All of these.
    All(Range<usize>),
    /// These alone.
    Some(&'a [u32]),
}

impl<'a> StoredRows<'a> {
    /// From a buffer and the places in it: the start of the first key, then for each entry the ends of its key
    /// and of its value.
    pub fn new(
        bytes: &'a [u8],
        ends: &'a [u32],
        entries: RowEntries<'a>,
        own: OwnBytes,
    ) -> StoredRows<'a> {
        StoredRows { bytes, ends, entries, own }
    }

    /// How many rows.
    #[inline]
    pub fn len(&self) -> usize {
        match &self.entries {
            RowEntries::All(entries) => entries.len(),
            RowEntries::Some(entries) => entries.len(),
        }
    }

    /// No rows at all.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The number of the entry that is this row.
    #[inline]
    pub fn entry(&self, row: usize) -> usize {
        match &self.entries {
            RowEntries::All(entries) => entries.start + row,
            RowEntries::Some(entries) => entries[row] as usize,
        }
    }

    /// The key of a row.
    #[inline]
    pub fn key(&self, row: usize) -> &'a [u8] {
        let at = 2 * self.entry(row);
        let (start, end) = (self.ends[at] as usize, self.ends[at + 1] as usize);
        &self.bytes[start + self.own.before_key..end - self.own.behind_key]
    }

    /// The value of a row.
    #[inline]
    pub fn value(&self, row: usize) -> &'a [u8] {
        let at = 2 * self.entry(row) + 1;
        let (start, end) = (self.ends[at] as usize, self.ends[at + 1] as usize);
        &self.bytes[start + self.own.before_value..end]
    }

    /// Bytes from the first row to the last.
    pub fn bytes(&self) -> usize {
        if self.is_empty() {
            return 0;
        }
        let (first, last) = (self.entry(0), self.entry(self.len() - 1));
        (self.ends[2 * last + 2] - self.ends[2 * first]) as usize
    }

    /// The first rows, at most so many, and the others.
    pub fn split(self, rows: usize) -> (StoredRows<'a>, StoredRows<'a>) {
        let rows = rows.min(self.len());
        let (first, rest) = match &self.entries {
            RowEntries::All(entries) => {
                let middle = entries.start + rows;
                (RowEntries::All(entries.start..middle), RowEntries::All(middle..entries.end))
            }
            RowEntries::Some(entries) => {
                let (first, rest) = entries.split_at(rows);
                (RowEntries::Some(first), RowEntries::Some(rest))
            }
        };
        (StoredRows { entries: first, ..self }, StoredRows { entries: rest, ..self })
    }
}

/// Copies of rows, side by side. Its memory serves one read after the other.
#[derive(Clone, Debug, Default)]
pub struct RowBuffer {
    bytes: Vec<u8>,
    /// See [`StoredRows::new`]; empty without rows.
    ends: Vec<u32>,
}

impl RowBuffer {
    /// Adds a row.
    pub fn push(&mut self, key: &[u8], value: &[u8]) {
        if self.ends.is_empty() {
            self.ends.push(0);
        }
        for part in [key, value] {
            self.bytes.extend_from_slice(part);
            self.ends.push(u32::try_from(self.bytes.len()).expect("a page is far below 4 GiB"));
        }
    }

    /// Removes all rows.
    pub fn clear(&mut self) {
        self.bytes.clear();
        self.ends.clear();
    }

    /// How many rows.
    pub fn len(&self) -> usize {
        self.ends.len() / 2
    }

    /// No rows at all.
    pub fn is_empty(&self) -> bool {
        self.ends.is_empty()
    }

    /// Bytes of all keys and values.
    pub fn bytes(&self) -> usize {
        self.bytes.len()
    }

    /// All rows.
    #[inline]
    pub fn stored(&self) -> StoredRows<'_> {
        StoredRows::new(
            &self.bytes,
            &self.ends,
            RowEntries::All(0..self.len()),
            OwnBytes::default(),
        )
    }

    /// The key of a row.
    #[inline]
    pub fn key(&self, row: usize) -> &[u8] {
        self.stored().key(row)
    }

    /// The value of a row.
    #[inline]
    pub fn value(&self, row: usize) -> &[u8] {
        self.stored().value(row)
    }

    /// Keys and values.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = (&[u8], &[u8])> + ExactSizeIterator {
        (0..self.len()).map(|row| (self.key(row), self.value(row)))
    }
}
