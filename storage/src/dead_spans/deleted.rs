//! Spans whose rows are deleted by intents that are committed and not resolved yet.
//!
//! The intents of a large DELETE stand for many seconds, over versions that are still rows. Only the reader knows that
//! they are committed, so it says what it has found.
//!
//! **The invariant: such a span has no row for any reader at or above `since`, whatever becomes of its intents.** When
//! it is noted, its intents are committed and its versions written at or below `since`. A row can come only by a new
//! intent or a new version with a value, and these cut it by the rules of [`super`]. The tombstones that the intents
//! become do not.

use super::Kind;
use super::map::{Bound, Reader};
use crate::Snapshot;
use base::{Key, Span, Timestamp};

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
