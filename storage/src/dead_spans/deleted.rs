//! Spans whose rows are deleted by intents that are committed and not resolved yet.
//!
//! The intents of a large DELETE stand for many seconds, over versions that are still rows. Only the reader knows that
//! they are committed, so it says what it has found.
//!
//! **The invariant: such a span has no row for any reader at or above `since`, whatever becomes of its intents.** When
//! it is noted, its intents are committed and its versions written at or below `since`. A row can come only by a new
//! intent or a new version with a value, and these cut it by the rules of [`super`]. The tombstones that the intents
//! become do not.
//!
//! A writing fragment notes such spans ahead, so that not even the first reader has to pass them. They are *pending* until
//! somebody meets a committed write of that statement, which proves that no savepoint has taken it back.

use super::Kind;
use super::map::{Bound, Reader};
use crate::Snapshot;
use base::{Key, Span, Timestamp, TxnId};

/// The writes of a transaction with one sequence number.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Deletion {
    pub txn: TxnId,
    pub sequence: u64,
}

/// The span without the deleted rows with which a scan at the timestamp would begin.
pub fn without_deleted(snapshot: &Snapshot, span: &Span, at: Timestamp, reverse: bool) -> Span {
    if span.is_empty() {
        return span.clone();
    }

    let reader = Reader { at, contains: snapshot.begun };
    let found = Kind::Rows
        .look(snapshot, &span.start, |spans| spans.find((&span.start, &span.end), reverse, reader));
    match found.flatten() {
        Some(chain) if !reverse && chain.start.key[..] <= span.start[..] => {
            Span::new(Key::copy_from(&chain.end).min(span.end.clone()), span.end.clone())
        }
        Some(chain) if reverse && span.end[..] <= chain.end[..] => {
            Span::new(span.start.clone(), Key::copy_from(&chain.start.key).max(span.start.clone()))
        }
        _ => span.clone(),
    }
}

/// Notes that a reader at the timestamp has found no row in a span, after reading so many intents that delete. **All
/// intents there must be committed at or below the timestamp, and no version may lie above it.**
pub fn note_deleted(snapshot: &Snapshot, span: &Span, at: Timestamp, intents: usize) {
    if !span.is_empty() && intents as u64 >= Kind::Rows.steps_min(snapshot) {
        Kind::Rows.keep(snapshot, &Bound::border(&span.start), &span.end, at, true);
    }
}

/// Notes that a span has no row once a deletion commits. **Only its transaction may have intents there.**
pub fn note_pending(snapshot: &Snapshot, span: &Span, deletion: Deletion) {
    let bounds = (&Bound::border(&span.start), &span.end[..]);
    Kind::Rows.keep_for(snapshot, bounds, Timestamp::MAX, true, Some(deletion));
}

/// A write of the deletion under this key is committed at or below the timestamp.
pub fn commit_deleted(snapshot: &Snapshot, key: &[u8], deletion: Deletion, at: Timestamp) {
    Kind::Rows.look(snapshot, key, |spans| spans.commit(deletion, at));
}
