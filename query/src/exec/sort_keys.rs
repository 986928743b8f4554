//! The sort keys of the rows of one batch.
//!
//! They share one allocation. With one for each key, a cancelled sort would have to free millions
//! of them before it could answer.

/// Keys, each with the number of its row.
#[derive(Default)]
pub(super) struct SortKeys {
    /// All keys, one behind the other.
    bytes: Vec<u8>,
    /// Where each key ends, and its row.
    entries: Vec<(usize, u32)>,
}

impl SortKeys {
    pub(super) fn push(&mut self, key: &[u8], row: u32) {
        self.bytes.extend_from_slice(key);
        self.entries.push((self.bytes.len(), row));
    }

    /// How many keys there are.
    pub(super) fn len(&self) -> usize {
        self.entries.len()
    }

    /// The length of all keys together.
    pub(super) fn bytes(&self) -> usize {
        self.bytes.len()
    }

    /// Frees the room for further keys.
    pub(super) fn shrink(&mut self) {
        self.bytes.shrink_to_fit();
    }

    /// Each key with its row.
    pub(super) fn iter(&self) -> impl Iterator<Item = (&[u8], u32)> {
        let mut start = 0;
        self.entries.iter().map(move |&(end, row)| {
            let key = &self.bytes[start..end];
            start = end;
            (key, row)
        })
    }

    /// Numbers the rows from 0 on, for a batch that has only these. Returns their old numbers.
    pub(super) fn renumber(&mut self) -> Vec<u32> {
        let places = self.entries.iter_mut().zip(0..);
        places.map(|((_, row), place)| std::mem::replace(row, place)).collect()
    }
}
