//! An intent has to fit into a log entry with its history. A key whose history would not stays in the buffer.

use crate::buffer::Slot;
use base::Key;
use base::api::spill::Boundaries;
use base::layout::VALUE_BYTES_MAX;
use std::collections::BTreeMap;

/// A spill with less under a key is not noted.
const NOTED_BYTES_MIN: usize = 16 << 10;

/// This leaves room for what was not noted.
const HISTORY_BYTES_MAX: usize = VALUE_BYTES_MAX / 2;

/// The sequence numbers and sizes of the values in large intents.
#[derive(Default)]
pub(super) struct LargeIntents(BTreeMap<Key, Vec<(u64, usize)>>);

impl LargeIntents {
    /// Notes that a slot is spilled. False if it has to stay.
    pub(super) fn admit(&mut self, key: &Key, slot: &Slot, boundaries: &Boundaries) -> bool {
        let earlier = slot.earlier.iter().map(|own| (own.stamp.sequence, own.change.size()));
        let (newest, stored) = (slot.change.size(), self.0.get(key));
        if stored.is_none()
            && earlier.clone().fold(newest, |all, (_, own)| all + own) < NOTED_BYTES_MIN
        {
            return true;
        }

        let mut kept: Vec<_> = stored.into_iter().flatten().copied().chain(earlier).collect();
        boundaries.prune(&mut kept, slot.stamp.sequence, |(sequence, _)| *sequence);
        let fits = kept.is_empty()
            || kept.iter().fold(newest, |all, (_, own)| all + own) <= HISTORY_BYTES_MAX;
        if fits {
            kept.push((slot.stamp.sequence, newest));
            self.0.insert(Key::copy_from(key), kept);
        }
        fits
    }

    /// Notes a write that has not passed the buffer.
    pub(super) fn note(&mut self, key: &Key, sequence: u64, bytes: usize) {
        if bytes >= NOTED_BYTES_MIN {
            self.0.entry(Key::copy_from(key)).or_default().push((sequence, bytes));
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn undo_from(&mut self, sequence: u64) {
        self.0.retain(|_, values| {
            values.retain(|(own, _)| *own < sequence);
            !values.is_empty()
        });
    }
}
