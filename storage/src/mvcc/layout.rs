//! The layout of the keys under which versions, intents and records are stored.

use super::version::RawVersion;
use crate::{KeyBuf, Keyspace, StorageError, StorageResult};
use base::api::TxnAnchor;
use base::{Key, Span, SpanSet, Timestamp, TxnId};
use bytes::Bytes;

/// Length of the inverted timestamp after a version's key. It is inverted so that newer versions
/// come first.
pub(crate) const TIMESTAMP_LEN: usize = 8;
/// First byte of an intent's key.
pub(crate) const INTENT: u8 = 0x01;
/// First byte of a transaction record's key.
pub(super) const RECORD: u8 = 0x02;
/// First byte of a check intent's key.
pub(super) const CHECK: u8 = 0x03;
/// First byte of the key of a ticket's state.
pub(super) const TICKET: u8 = 0x04;
/// Those of the entries that mostly live for a moment only.
pub(crate) const INTENT_TAGS: [u8; 2] = [INTENT, CHECK];
/// All that is kept beside a key, and changes its range with it.
const TAGS: [u8; 4] = [INTENT, RECORD, CHECK, TICKET];
/// Bytes of the transaction id behind a record's anchor.
pub(super) const TXN_LEN: usize = 16;

/// All stored entries of a span of keys, as `(keyspace, lower, upper)`: versions, intents and
/// records. Snapshots of a range, its destruction and its statistics use this list.
pub fn range_parts(span: &Span) -> Vec<(Keyspace, Vec<u8>, Vec<u8>)> {
    let mut parts = vec![(Keyspace::Data, span.start.to_vec(), span.end.to_vec())];
    for tag in TAGS {
        let (lower, upper) = lock_bounds(tag, span);
        parts.push((Keyspace::Locks, lower, upper));
    }
    parts
}

/// True if a stored entry lies in the [`range_parts`] of one of the spans.
pub(crate) fn is_within(spans: &SpanSet, keyspace: Keyspace, entry: &[u8]) -> bool {
    match (keyspace, entry) {
        (Keyspace::Data, key) => spans.contains(key),
        (Keyspace::Locks, [tag, key @ ..]) => TAGS.contains(tag) && spans.contains(key),
        _ => false,
    }
}

/// The bounds of the intents or of the records of a span.
pub(super) fn lock_bounds(tag: u8, span: &Span) -> (Vec<u8>, Vec<u8>) {
    (tagged(tag, &span.start), tagged(tag, &span.end))
}

/// The key of a transaction's record.
pub(super) fn record_key(anchor: &TxnAnchor) -> Vec<u8> {
    let mut out = tagged(RECORD, &anchor.anchor);
    out.extend_from_slice(&anchor.txn.to_bytes());
    out
}

/// The key of a transaction's check intent.
pub(super) fn check_key(key: &[u8], txn: TxnId) -> Vec<u8> {
    let mut out = tagged(CHECK, key);
    out.extend_from_slice(&txn.to_bytes());
    out
}

/// Writes the key of a version into a buffer, whose old contents are lost.
pub(super) fn version_key(out: &mut Vec<u8>, key: &[u8], ts: Timestamp) {
    out.clear();
    out.reserve(key.len() + TIMESTAMP_LEN);
    out.extend_from_slice(key);
    out.extend_from_slice(&(!ts.0).to_be_bytes());
}

/// The row's key in the key of a version. It shares the memory.
pub fn row_of(entry: &Bytes) -> Key {
    Key(entry.slice(..row_in(entry).len()))
}

/// The same for a caller that only looks at it.
pub fn row_in(entry: &[u8]) -> &[u8] {
    &entry[..entry.len().saturating_sub(TIMESTAMP_LEN)]
}

/// The row's key in a key of [`Keyspace::Locks`], if that is an intent's. It shares the memory.
pub fn row_of_intent(entry: &Bytes) -> Option<Key> {
    (entry.first() == Some(&INTENT)).then(|| Key(entry.slice(1..)))
}

/// True for the stored value of a tombstone.
pub(crate) fn is_tombstone(value: &[u8]) -> bool {
    RawVersion::parse(value).is_ok_and(|version| version.value.is_none())
}

/// Where a reader at the timestamp finds its version of a key.
pub(super) fn seek_key(key: &[u8], at: Timestamp) -> KeyBuf {
    let mut out = KeyBuf::from(key);
    out.extend_from_slice_copy(&(!at.0).to_be_bytes());
    out
}

/// The place of a key or bound among the intents.
pub(crate) fn intent_key(key: &[u8]) -> KeyBuf {
    let mut out = KeyBuf::from(&[INTENT]);
    out.extend_from_slice_copy(key);
    out
}

/// Splits the key of a version into the row's key and the timestamp.
pub(crate) fn split_version_key(entry: &[u8]) -> StorageResult<(&[u8], Timestamp)> {
    let (key, ts) = entry
        .split_last_chunk::<TIMESTAMP_LEN>()
        .ok_or_else(|| StorageError::Corrupt("version key is too short".into()))?;
    Ok((key, Timestamp(!u64::from_be_bytes(*ts))))
}

pub(super) fn tagged(tag: u8, key: &[u8]) -> Vec<u8> {
    let mut out = Vec::with_capacity(1 + key.len() + TXN_LEN);
    out.push(tag);
    out.extend_from_slice(key);
    out
}
