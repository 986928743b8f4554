//! Intents and transaction records.

use super::intent_lock::IntentLock;
use super::layout::{INTENT, RECORD, TXN_LEN, intent_key, lock_bounds, record_key};
use super::raw_intent::RawIntent;
use super::version::Entry;
use super::visit::{ScanMode, visit_intents};
use crate::{Keyspace, Snapshot, StorageError, StorageResult, WriteBatch};
use base::api::{TxnAnchor, TxnStatus, WriteOp};
use base::codec::{Blob, Since, from_message, put_message};
use base::{Key, Span, SpanSet, Timestamp, TxnId};
use bincode::de::{Decoder, read::Reader};
use bincode::enc::Encoder;
use bincode::error::{DecodeError, EncodeError};
use bincode::{Decode, Encode};
use bytes::Bytes;
use std::ops::ControlFlow;

/// A range serves nothing while it counts, and the tombstones of resolved intents may be millions.
pub(super) const COUNT_STEPS_MAX: u64 = 200_000;

/// A write of a transaction whose fate is not known under its key yet.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Intent {
    /// Whose it is, and where to ask about it.
    pub anchor: TxnAnchor,
    /// It commits at or above this.
    pub ts: Timestamp,
    /// The row lock that it stands for.
    pub lock: Since<7, Option<IntentLock>>,
    /// What it will become.
    pub op: WriteOp,
}

/// What is known about a transaction, kept beside its anchor key. As bytes it ends with `entry` if
/// there are no spans.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TxnRecord {
    /// Its state.
    pub status: TxnStatus,
    /// Last sign of life of the coordinator.
    pub heartbeat: Timestamp,
    /// Readers have passed its intents up to here: it commits above, if at all.
    pub min_commit_ts: Timestamp,
    /// Every key it writes, known from STAGING on.
    pub keys: Vec<Key>,
    /// Once it is prepared, a copy of its entry in the catalog.
    pub entry: Since<8, Blob>,
    /// Where its keys are, once it is COMMITTED, if they were too many to name.
    pub spans: Vec<Span>,
}

impl Encode for TxnRecord {
    fn encode<E: Encoder>(&self, encoder: &mut E) -> Result<(), EncodeError> {
        let TxnRecord { status, heartbeat, min_commit_ts, keys, entry, spans } = self;
        (status, heartbeat, min_commit_ts, keys, entry).encode(encoder)?;
        if spans.is_empty() { Ok(()) } else { spans.encode(encoder) }
    }
}

impl<C> Decode<C> for TxnRecord {
    fn decode<D: Decoder<Context = C>>(decoder: &mut D) -> Result<Self, DecodeError> {
        let (status, heartbeat, min_commit_ts, keys, entry) = Decode::decode(decoder)?;

        // `encode` writes nothing for an empty list, so the end of the bytes means no spans.
        let has_spans = decoder.reader().peek_read(1).is_some();
        let spans = if has_spans { Decode::decode(decoder)? } else { Vec::new() };
        Ok(TxnRecord { status, heartbeat, min_commit_ts, keys, entry, spans })
    }
}

/// The intent under a key.
pub fn intent(snapshot: &Snapshot, key: &Key) -> StorageResult<Option<Intent>> {
    let bytes = stored_intent(snapshot, key)?;
    bytes.map(|bytes| from_message(&bytes).map_err(StorageError::from)).transpose()
}

/// The same as it is stored. The row cache remembers if there is none.
pub(super) fn stored_intent(snapshot: &Snapshot, key: &[u8]) -> StorageResult<Option<Bytes>> {
    let Snapshot { caches, begun, .. } = snapshot;
    if caches.intents.is_in_use() {
        // The intent buffer is as quick as the cache.
        return snapshot.get(Keyspace::Locks, &intent_key(key));
    }
    if caches.find_row(Keyspace::Locks, key, *begun, |_| ()).is_some() {
        return Ok(None);
    }

    let stored = snapshot.get(Keyspace::Locks, &intent_key(key))?;
    if stored.is_none() {
        caches.keep_row(Keyspace::Locks, key, *begun, [&[], &[]]);
    }
    Ok(stored)
}

/// The intents in a span in key order, at most `limit` of them; 0 is no limit.
pub fn intents(
    snapshot: &Snapshot,
    span: &Span,
    limit: usize,
) -> StorageResult<Vec<(Key, Intent)>> {
    let limit = if limit == 0 { usize::MAX } else { limit };
    first_intents(snapshot, span, limit, |intent| intent.to_intent())
}

/// The first intents in a span, at most `limit` of them, without their values (each looks like a check).
/// For callers that need the transactions only: a value may be a large row.
pub fn bare_intents(
    snapshot: &Snapshot,
    span: &Span,
    limit: usize,
) -> StorageResult<Vec<(Key, Intent)>> {
    first_intents(snapshot, span, limit, |intent| intent.to_bare())
}

fn first_intents(
    snapshot: &Snapshot,
    span: &Span,
    limit: usize,
    copy: impl Fn(RawIntent<'_>) -> Intent,
) -> StorageResult<Vec<(Key, Intent)>> {
    let mut found = Vec::new();
    visit_intents(snapshot, span, ScanMode::Forward, &mut |key, intent| {
        if found.len() == limit {
            return ControlFlow::Break(());
        }
        found.push((Key::copy_from(key), copy(intent)));
        ControlFlow::Continue(())
    })?;
    Ok(found)
}

/// How many intents stand in some spans. `None` if there are `limit` or more, or if too many removed ones lie between them.
pub fn count_intents(
    snapshot: &Snapshot,
    spans: &SpanSet,
    limit: u64,
) -> StorageResult<Option<u64>> {
    let (mut count, mut steps_left) = (0, COUNT_STEPS_MAX);
    for span in spans {
        let (lower, upper) = lock_bounds(INTENT, span);
        let mut iter = snapshot.near_iter(Keyspace::Locks, &lower, &upper, steps_left);
        let mut moved = iter.seek_to_first();
        while moved == Ok(true) && count < limit && iter.steps() < steps_left {
            count += 1;
            moved = iter.next();
        }

        steps_left = steps_left.saturating_sub(iter.steps());
        if moved == Err(StorageError::TooFar) || moved? || count >= limit || steps_left == 0 {
            return Ok(None);
        }
    }
    Ok(Some(count))
}

/// Leaves an intent under a key, or replaces it.
pub fn put_intent(batch: &mut WriteBatch, key: &Key, intent: &Intent) {
    let mut entry = Entry::default();
    entry.set_intent(key, intent);
    batch.put(Keyspace::Locks, &entry.key, &entry.value);
}

/// Removes the intent under a key.
pub fn remove_intent(batch: &mut WriteBatch, key: &Key) {
    batch.delete(Keyspace::Locks, &intent_key(key));
}

impl Entry {
    /// Becomes an intent in [`Keyspace::Locks`].
    pub fn set_intent(&mut self, key: &Key, intent: &Intent) {
        self.set_intent_key(key);
        self.value.clear();
        put_message(intent, &mut self.value);
    }

    /// The same if the entry is an intent that differs only in its operation, which begins at `head`. Without `head` it
    /// answers that place.
    pub fn set_next_intent(&mut self, key: &Key, intent: &Intent, head: Option<usize>) -> usize {
        let head = head.unwrap_or_else(|| {
            // A check is one byte.
            self.set_intent(key, &Intent { op: WriteOp::Check, ..intent.clone() });
            self.value.len() - 1
        });

        self.set_intent_key(key);
        self.value.truncate(head);
        bincode::encode_into_std_write(&intent.op, &mut self.value, bincode::config::standard())
            .expect("memory takes bytes");
        head
    }

    /// Takes the key of an intent, to remove that one.
    pub fn set_intent_key(&mut self, key: &Key) {
        self.key.clear();
        self.key.push(INTENT);
        self.key.extend_from_slice(key);
    }

    /// Becomes a transaction's record in [`Keyspace::Locks`].
    pub fn set_record(&mut self, anchor: &TxnAnchor, record: &TxnRecord) {
        self.key = record_key(anchor);
        self.value.clear();
        put_message(record, &mut self.value);
    }
}

/// A transaction's record.
pub fn record(snapshot: &Snapshot, anchor: &TxnAnchor) -> StorageResult<Option<TxnRecord>> {
    let bytes = snapshot.get(Keyspace::Locks, &record_key(anchor))?;
    bytes.map(|bytes| from_message(&bytes).map_err(StorageError::from)).transpose()
}

/// The records whose anchors lie in a span, by anchor, at most `limit` of them; 0 is no limit.
pub fn records(
    snapshot: &Snapshot,
    span: &Span,
    limit: usize,
) -> StorageResult<Vec<(TxnAnchor, TxnRecord)>> {
    let mut out = Vec::new();
    if span.is_empty() {
        return Ok(out);
    }

    let (lower, upper) = lock_bounds(RECORD, span);
    let mut iter = snapshot.iter(Keyspace::Locks, &lower, &upper);
    let mut is_valid = iter.seek_to_first()?;
    while is_valid {
        out.push((split_record_key(iter.key())?, from_message(iter.value())?));

        // The length is at least 1 here, so a limit of 0 never ends the loop.
        if out.len() == limit {
            break;
        }
        is_valid = iter.next()?;
    }
    Ok(out)
}

/// Writes a transaction's record.
pub fn put_record(batch: &mut WriteBatch, anchor: &TxnAnchor, record: &TxnRecord) {
    let mut entry = Entry::default();
    entry.set_record(anchor, record);
    batch.put(Keyspace::Locks, &entry.key, &entry.value);
}

/// Removes a transaction's record.
pub fn remove_record(batch: &mut WriteBatch, anchor: &TxnAnchor) {
    batch.delete(Keyspace::Locks, &record_key(anchor));
}

pub(super) fn split_record_key(entry: &[u8]) -> StorageResult<TxnAnchor> {
    let (head, txn) = entry
        .split_last_chunk::<TXN_LEN>()
        .ok_or_else(|| StorageError::Corrupt("transaction record's key is too short".into()))?;
    let anchor = head.get(1..).unwrap_or_default();
    Ok(TxnAnchor { txn: TxnId(u128::from_be_bytes(*txn)), anchor: Key::copy_from(anchor) })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Durability, Engine, EngineOptions, MemDisk};

    #[test]
    fn the_first_intents_are_read_with_or_without_their_values() {
        let engine = Engine::in_memory(MemDisk::default());
        let mut batch = WriteBatch::new();
        let intents = ["a", "b", "c"].map(|name| {
            let key = Key::copy_from(name.as_bytes());
            let anchor = TxnAnchor { txn: TxnId(1), anchor: key.clone() };
            let op = WriteOp::Put(vec![0; 10].into());
            (key, Intent::new(anchor, Timestamp(1), op))
        });
        intents.iter().for_each(|(key, intent)| put_intent(&mut batch, key, intent));
        engine.write(batch, Durability::Buffered).expect("writes");

        let snapshot = engine.snapshot();
        assert_eq!(super::intents(&snapshot, &Span::all(), 2), Ok(intents[..2].to_vec()));
        assert_eq!(super::intents(&snapshot, &Span::all(), 0), Ok(intents.to_vec()));

        let bare = bare_intents(&snapshot, &Span::all(), 2).expect("reads");
        assert_eq!(bare.len(), 2);
        assert!(bare.iter().all(|(_, intent)| intent.op == WriteOp::Check));
    }

    #[test]
    #[cfg_attr(not(feature = "rocksdb"), ignore = "needs RocksDB")]
    fn a_count_gives_up_among_many_resolved_intents() {
        let directory = tempfile::tempdir().expect("a directory");
        let engine = Engine::open(directory.path(), &EngineOptions::default()).expect("opens");
        let (key, mut batch) = (|row: u32| Key::copy_from(&row.to_be_bytes()), WriteBatch::new());
        for row in 0..600_000 {
            if row < 300_000 && row % 1_000 == 0 {
                batch.put(Keyspace::Locks, &intent_key(&key(row)), b"unread");
            } else {
                remove_intent(&mut batch, &key(row));
            }
        }
        engine.write(batch, Durability::Buffered).expect("writes");

        let count = |from, to, limit| {
            count_intents(&engine.snapshot(), &Span::new(key(from), key(to)).into(), limit)
                .expect("reads")
        };
        assert_eq!([count(0, 5_000, 6), count(0, 5_000, 5)], [Some(5), None]);
        assert_eq!(count(300_000, 305_000, 1), Some(0));
        assert_eq!([count(0, 300_000, 999), count(300_000, 600_000, 999)], [None, None]);
    }
}
