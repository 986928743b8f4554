//! The keys that a write latches.

use crate::sequencer::latches::LatchSpans;
use base::api::Write;
use base::{Key, Span};

/// From so many keys on, a request latches everything between its first and its last one. Others in
/// between wait a little longer, but a load of many rows does not enter each of them into the latches.
const SPANNED_KEYS_MIN: usize = 256;

/// What a writing request latches.
pub(super) struct Latched {
    keys: Vec<Key>,
    spans: Vec<Span>,
}

impl Latched {
    /// The keys of some writes, and one more.
    pub(super) fn of(writes: &[Write], more: Option<Key>) -> Latched {
        let (mut keys, mut spans) = (Vec::new(), Vec::new());
        let is_ascending = || writes.is_sorted_by(|a, b| a.key < b.key);
        match (writes.first(), writes.last()) {
            (Some(first), Some(last)) if writes.len() >= SPANNED_KEYS_MIN && is_ascending() => {
                // One latch on a span costs less than latches on many keys in a row.
                spans.push(Span::new(first.key.clone(), last.key.after()));
            }
            _ => keys.extend(writes.iter().map(|write| write.key.clone())),
        }
        keys.extend(more);
        Latched { keys, spans }
    }

    /// These keys, which are sorted.
    pub(super) fn of_keys(keys: &[Key]) -> Latched {
        match (keys.first(), keys.last()) {
            (Some(first), Some(last)) if keys.len() >= SPANNED_KEYS_MIN => {
                Latched { keys: Vec::new(), spans: vec![Span::new(first.clone(), last.after())] }
            }
            _ => Latched { keys: keys.to_vec(), spans: Vec::new() },
        }
    }

    pub(super) fn latch_spans(&self) -> LatchSpans<'_> {
        LatchSpans { keys: &self.keys, spans: &self.spans }
    }
}
