//! The journal of the intent buffer, in [`Keyspace::Local`]. This is a stored format.
//!
//! ```text
//!   key      17 ++ number (u64 BE)
//!   value    01, then for each change: varint n, n bytes of the key; varint 0 for a removal, or m + 1 and m bytes
//! ```
//!
//! The entries, applied in the order of their numbers, give all intents. Batches that run side by side may reach the
//! engine in another order, or be lost singly in a crash, but they share no key.

use crate::memory::Tables;
use crate::snapshot::Source;
use crate::{BatchOp, Engine, Keyspace, StorageError, StorageResult, WriteBatch};
use base::memory::uncharged;
use base::varint::{put_varint, take_varint};
use parking_lot::RwLock;

const TAG: u8 = 0x17;
const LAYOUT: u8 = 1;

/// What an entry costs besides its value.
const ENTRY_OVERHEAD: usize = 64;

/// What the engine has of the journal, and what is on its way there.
#[derive(Default)]
pub(super) struct Journal {
    next: u64,
    /// The numbers of the stored entries.
    stored: Vec<u64>,
    bytes: usize,
    /// The changes of running batches that memory does not show yet.
    running: Vec<(u64, WriteBatch)>,
}

impl Journal {
    /// Applies the stored entries. `None` if there is none.
    pub(super) fn replay(engine: &Engine, tables: &mut Tables) -> StorageResult<Option<Journal>> {
        let malformed = || StorageError::Corrupt("the journal of the intents is malformed".into());
        let (mut journal, mut iter) =
            (Journal::default(), engine.iter(Keyspace::Local, &[TAG], &[TAG + 1]));
        let mut is_valid = iter.seek_to_first()?;
        while is_valid {
            let number = u64::from_be_bytes(iter.key()[1..].try_into().map_err(|_| malformed())?);
            tables.apply(&decode(iter.value()).ok_or_else(malformed)?);
            journal.count(number, iter.value().len());
            is_valid = iter.next()?;
        }
        Ok((!journal.stored.is_empty()).then_some(journal))
    }

    pub(super) fn bytes(&self) -> usize {
        self.bytes
    }

    /// Numbers the changes of a batch, before that reaches the engine.
    pub(super) fn begin(&mut self, intents: WriteBatch) -> u64 {
        let number = self.next;
        self.next += 1;
        self.running.push((number, intents));
        number
    }

    /// The engine has the batch, whose entry has this length.
    pub(super) fn succeed(&mut self, number: u64, len: usize, tables: &RwLock<Tables>) {
        for (_, intents) in self.running.extract_if(.., |(own, _)| *own == number) {
            tables.write().apply(&intents);
        }
        self.count(number, len);
    }

    pub(super) fn fail(&mut self, number: u64) {
        self.running.retain(|(own, _)| *own != number);
    }

    /// Applies the running batches that a pinned state of the engine has. So no reader waits for a writer.
    pub(super) fn apply_visible(
        &mut self,
        pinned: &Source,
        tables: &RwLock<Tables>,
    ) -> StorageResult<()> {
        for at in (0..self.running.len()).rev() {
            if pinned.get(Keyspace::Local, &key(self.running[at].0))?.is_some() {
                uncharged(|| tables.write().apply(&self.running.swap_remove(at).1));
            }
        }
        Ok(())
    }

    /// Removes all entries. No batch may be running.
    pub(super) fn remove(&self, batch: &mut WriteBatch) {
        // A range deletion would stop all other writers, and slow down the readers of its keyspace.
        self.stored.iter().for_each(|number| batch.delete(Keyspace::Local, &key(*number)));
    }

    /// Replaces all entries by one with these intents. Returns the journal as it is once the batch is written.
    pub(super) fn compacted(&self, intents: &WriteBatch, batch: &mut WriteBatch) -> Journal {
        let (entry, mut journal) = (encode(intents), Journal::default());
        self.remove(batch);
        put(batch, self.next, &entry);
        journal.count(self.next, entry.len());
        journal
    }

    fn count(&mut self, number: u64, len: usize) {
        self.next = self.next.max(number + 1);
        self.stored.push(number);
        self.bytes += len + ENTRY_OVERHEAD;
    }
}

pub(super) fn put(batch: &mut WriteBatch, number: u64, entry: &[u8]) {
    batch.put(Keyspace::Local, &key(number), entry);
}

fn key(number: u64) -> [u8; 9] {
    let mut key = [TAG; 9];
    key[1..].copy_from_slice(&number.to_be_bytes());
    key
}

/// The entry for some puts and removals of intents.
pub(super) fn encode(intents: &WriteBatch) -> Vec<u8> {
    let mut out = Vec::with_capacity(1 + intents.bytes());
    out.push(LAYOUT);
    for (_, op) in intents.iter() {
        let (key, value) = match op {
            BatchOp::Put(key, value) => (key, Some(value)),
            BatchOp::Delete(key) => (key, None),
            BatchOp::DeleteRange(..) => unreachable!("the removal of a span ends the buffer"),
        };
        put_varint(&mut out, key.len() as u64);
        out.extend_from_slice(key);
        put_varint(&mut out, value.map_or(0, |value| value.len() as u64 + 1));
        out.extend_from_slice(value.unwrap_or_default());
    }
    out
}

fn decode(entry: &[u8]) -> Option<WriteBatch> {
    let (mut rest, mut intents) = (entry.strip_prefix(&[LAYOUT])?, WriteBatch::new());
    while !rest.is_empty() {
        let len = take_length(&mut rest)?;
        let key = rest.split_off(..len)?;
        match take_length(&mut rest)?.checked_sub(1) {
            Some(len) => intents.put(Keyspace::Locks, key, rest.split_off(..len)?),
            None => intents.delete(Keyspace::Locks, key),
        }
    }
    Some(intents)
}

fn take_length(rest: &mut &[u8]) -> Option<usize> {
    take_varint(rest).ok()?.try_into().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// These bytes stay readable for ever.
    #[test]
    fn an_entry_has_its_kept_bytes() {
        let mut intents = WriteBatch::new();
        intents.put(Keyspace::Locks, b"\x01a", b"one");
        intents.put(Keyspace::Locks, b"\x03b", b"");
        intents.delete(Keyspace::Locks, b"\x01c");

        let kept = b"\x01\x02\x01a\x04one\x02\x03b\x01\x02\x01c\x00";
        assert_eq!(encode(&intents), kept);
        assert_eq!(decode(kept), Some(intents));
        assert_eq!(&key(258), b"\x17\0\0\0\0\0\0\x01\x02");

        let whole: Vec<usize> =
            (0..kept.len()).filter(|len| decode(&kept[..*len]).is_some()).collect();
        assert_eq!(whole, [1, 8, 12], "only the ends of changes");
    }
}
