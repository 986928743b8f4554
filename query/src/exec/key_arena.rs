//! The sort keys of the rows of one batch.
//!
//! They share one allocation. With one for each key, a cancelled sort would have to free millions
//! of them before it could answer.

use types::SqlResult;
use types::size_limits::HUGE_BYTES;

/// Keys, each with the number of its row.
#[derive(Default)]
pub(super) struct KeyArena {
    /// All keys, one behind the other.
    bytes: Vec<u8>,
    /// Where each key ends, and its row.
    entries: Vec<(usize, u32)>,
}

impl KeyArena {
    pub(super) fn push(&mut self, key: &[u8], row: u32) {
        self.bytes.extend_from_slice(key);
        self.entries.push((self.bytes.len(), row));
    }

    /// Lets `append` write a key in place, so that a huge one is not copied. The key is kept if
    /// `append` returns true. After an error the keys must not be used.
    #[inline]
    pub(super) fn push_with(
        &mut self,
        row: u32,
        append: impl FnOnce(&mut Vec<u8>) -> SqlResult<bool>,
    ) -> SqlResult<()> {
        let start = self.bytes.len();
        match append(&mut self.bytes)? {
            true => self.entries.push((self.bytes.len(), row)),
            false => self.bytes.truncate(start),
        }
        Ok(())
    }

    /// How many keys there are.
    pub(super) fn len(&self) -> usize {
        self.entries.len()
    }

    /// The length of all keys together.
    pub(super) fn bytes(&self) -> usize {
        self.bytes.len()
    }

    /// Frees the room for further keys. That may copy them, so huge ones stay where they are.
    pub(super) fn shrink(&mut self) {
        if self.bytes.len() < HUGE_BYTES {
            self.bytes.shrink_to_fit();
        }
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
