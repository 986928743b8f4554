//! Check intents: the foreign key checks of undecided commits (`docs/design/transactions.md#key-checks`). A row
//! has one for each transaction, and reads never meet them.

use super::layout::{CHECK, check_key, lock_bounds};
use super::locks::{COUNT_STEPS_MAX, Intent, split_record_key};
use super::version::Entry;
use crate::{Keyspace, Snapshot, StorageError, StorageResult};
use base::api::TxnAnchor;
use base::codec::from_message;
use base::{Key, Span, SpanSet, TxnId};

/// A transaction's check intent on a row.
pub fn check_intent(snapshot: &Snapshot, key: &Key, txn: TxnId) -> StorageResult<Option<Intent>> {
    let bytes = snapshot.get(Keyspace::Locks, &check_key(key, txn))?;
    bytes.map(|bytes| from_message(&bytes).map_err(StorageError::from)).transpose()
}

/// The row and the transaction of each check intent in a span, sorted.
pub fn check_intents(snapshot: &Snapshot, span: &Span) -> StorageResult<Vec<(Key, TxnId)>> {
    let mut found = Vec::new();
    if span.is_empty() {
        return Ok(found);
    }

    let (lower, upper) = lock_bounds(CHECK, span);
    let mut iter = snapshot.iter(Keyspace::Locks, &lower, &upper);
    let mut is_valid = iter.seek_to_first()?;
    while is_valid {
        let TxnAnchor { txn, anchor: row } = split_record_key(iter.key())?;
        found.push((row, txn));
        is_valid = iter.next()?;
    }
    Ok(found)
}

/// The same for some spans. `None` if there are more than `limit`, or if too many removed ones lie between them.
pub fn few_check_intents(
    snapshot: &Snapshot,
    spans: &SpanSet,
    limit: usize,
) -> StorageResult<Option<Vec<(Key, TxnId)>>> {
    let (mut found, mut steps_left) = (Vec::new(), COUNT_STEPS_MAX);
    for span in spans {
        let (lower, upper) = lock_bounds(CHECK, span);
        let mut iter = snapshot.near_iter(Keyspace::Locks, &lower, &upper, steps_left);
        let mut moved = iter.seek_to_first();
        while moved == Ok(true) && found.len() < limit && iter.steps() < steps_left {
            let TxnAnchor { txn, anchor: row } = split_record_key(iter.key())?;
            found.push((row, txn));
            moved = iter.next();
        }

        steps_left = steps_left.saturating_sub(iter.steps());
        if moved == Err(StorageError::TooFar) || moved? || steps_left == 0 {
            return Ok(None);
        }
    }
    Ok(Some(found))
}

impl Entry {
    /// Becomes a check intent in [`Keyspace::Locks`].
    pub fn set_check_intent(&mut self, key: &Key, intent: &Intent) {
        self.set_intent(key, intent);
        self.set_check_intent_key(key, intent.anchor.txn);
    }

    /// Takes the key of a check intent, to remove that one.
    pub fn set_check_intent_key(&mut self, key: &Key, txn: TxnId) {
        self.key = check_key(key, txn);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Durability, Engine, MemDisk, WriteBatch, chunks, mvcc};
    use base::Timestamp;
    use base::api::WriteOp;

    #[test]
    fn check_intents_are_copied_and_cleared_with_their_rows() {
        let [source, copy] = [(); 2].map(|()| Engine::in_memory(MemDisk::default()));
        let checks = [(b"a", 1), (b"a", u128::MAX), (b"b", 1)]
            .map(|(row, txn)| (Key::copy_from(row), TxnId(txn)));
        let (mut batch, mut entry) = (WriteBatch::new(), Entry::default());
        for (row, txn) in &checks {
            let anchor = TxnAnchor { txn: *txn, anchor: Key::copy_from(b"z") };
            entry.set_check_intent(row, &Intent::new(anchor, Timestamp(1), WriteOp::Check));
            batch.put(Keyspace::Locks, &entry.key, &entry.value);
        }
        assert_eq!(entry.key, [&b"\x03b"[..], &1_u128.to_be_bytes()].concat());
        source.write(batch, Durability::Buffered).expect("writes");
        assert_eq!(mvcc::intents(&source.snapshot(), &Span::all(), 0), Ok(Vec::new()));

        let few = |limit| few_check_intents(&source.snapshot(), &Span::all().into(), limit);
        assert_eq!([few(2), few(3)], [Ok(None), Ok(Some(checks.to_vec()))]);

        let (span, mut batch) = (Span::point(checks[0].0.clone()), WriteBatch::new());
        let spans = span.clone().into();
        for chunk in chunks::export(&source.snapshot(), &spans, 64) {
            chunks::ingest(&mut batch, &spans, &chunk.expect("reads")).expect("fits");
        }
        copy.write(batch, Durability::Buffered).expect("writes");
        assert_eq!(check_intents(&copy.snapshot(), &Span::all()), Ok(checks[..2].to_vec()));

        let mut batch = WriteBatch::new();
        mvcc::clear(&mut batch, &span);
        source.write(batch, Durability::Buffered).expect("writes");
        assert_eq!(check_intents(&source.snapshot(), &Span::all()), Ok(checks[2..].to_vec()));
    }
}
