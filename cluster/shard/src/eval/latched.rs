//! The keys that a write latches.

use crate::call::Call;
use crate::sequencer::LatchGuard;
use crate::sequencer::latches::{Access, LatchSpans};
use base::api::Write;
use base::layout::INDEX_PREFIX_LEN;
use base::{Key, Span, Timestamp};

/// From so many keys on, a request latches everything between its first and its last one of each index. Others in
/// between wait a little longer, but a load of many rows does not enter each of them into the latches.
const SPANNED_KEYS_MIN: usize = 256;
/// Fewer keys of one index are latched one by one even then.
const RUN_KEYS_MIN: usize = 16;

/// The write latch of a request, and its shared one.
pub(super) type Guards = (LatchGuard, Option<LatchGuard>);

/// What a writing request latches.
#[derive(Default)]
pub(super) struct Latched {
    pub(super) written: KeyCover,
    /// Other requests may check these rows at the same time.
    pub(super) checked: KeyCover,
}

/// The keys and spans of one latch.
#[derive(Default)]
pub(super) struct KeyCover {
    pub(super) keys: Vec<Key>,
    spans: Vec<Span>,
}

impl Latched {
    /// The keys of some writes.
    pub(super) fn of(writes: &[Write], is_shared: impl Fn(&Write) -> bool) -> Latched {
        let mut latched = Latched::default();
        for (cover, shared) in [(&mut latched.written, false), (&mut latched.checked, true)] {
            let own = writes.iter().filter(|write| is_shared(write) == shared);
            cover.add(own.map(|write| &write.key));
        }
        latched
    }

    /// These keys, all to be written.
    pub(super) fn of_keys(keys: &[Key]) -> Latched {
        let mut latched = Latched::default();
        latched.written.add(keys.iter());
        latched
    }

    pub(super) fn dedup(&mut self) {
        for keys in [&mut self.written.keys, &mut self.checked.keys] {
            keys.sort_unstable();
            keys.dedup();
        }
    }

    /// Takes the latches for a request that writes nothing below `min_ts`.
    pub(super) async fn acquire(&self, call: &Call, min_ts: Timestamp) -> Guards {
        let (sequencer, written) = (&call.replica.sequencer, self.written.latch_spans());
        if self.checked.is_empty() {
            return (sequencer.write(written, min_ts).await, None);
        }
        let both = [(written, Access::Write(min_ts)), (self.checked.latch_spans(), Access::Check)];
        let (written, checked) = sequencer.latch_both(both).await;
        (written, Some(checked))
    }
}

impl KeyCover {
    pub(super) fn add<'a>(&mut self, keys: impl Iterator<Item = &'a Key> + Clone) {
        let count = keys.clone().count();
        if count < SPANNED_KEYS_MIN || !keys.clone().is_sorted_by(|a, b| a < b) {
            self.keys.reserve(count);
            self.keys.extend(keys.cloned());
            return;
        }

        // One latch on a span costs less than latches on many keys in a row. But between two indexes lie the rows of
        // all other tenants of the range.
        let keys: Vec<&Key> = keys.collect();
        for run in keys.chunk_by(|a, b| a.get(..INDEX_PREFIX_LEN) == b.get(..INDEX_PREFIX_LEN)) {
            match run {
                [first, .., last] if run.len() >= RUN_KEYS_MIN => {
                    self.spans.push(Span::new(Key::clone(first), last.after()))
                }
                few => self.keys.extend(few.iter().copied().cloned()),
            }
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.keys.is_empty() && self.spans.is_empty()
    }

    pub(super) fn latch_spans(&self) -> LatchSpans<'_> {
        LatchSpans { keys: &self.keys, spans: &self.spans }
    }
}
