//! The size of the largest value that calls have returned. Operators choose their batches by it.

use functions::Value;
use std::sync::atomic::{AtomicUsize, Ordering};
use types::Datum;

/// A full batch of smaller values takes no more than some megabytes.
const NOTED_BYTES_MIN: usize = 4 << 10;

/// Bytes that the largest computed column of a batch should not exceed.
pub const COLUMN_BYTES: usize = 8 << 20;

/// Bytes of the largest value so far; 0 if all were small.
#[derive(Default)]
pub struct Largest(AtomicUsize);

impl Largest {
    /// How many rows with such values make a batch. It forgets them.
    pub fn fitting_rows(&self) -> usize {
        COLUMN_BYTES.checked_div(self.0.swap(0, Ordering::Relaxed)).unwrap_or(usize::MAX).max(1)
    }

    /// Takes note of the result of a call.
    #[inline]
    pub(super) fn note(&self, value: &Value<'_>) {
        match value {
            Value::Text(text) => self.note_bytes(text.len()),
            Value::Datum(value) => self.note_datum(value),
            Value::Numeric(_) => {}
        }
    }

    /// The same for a datum.
    #[inline]
    pub(super) fn note_datum(&self, value: &Datum) {
        self.note_bytes(match value {
            Datum::Text(text) => text.len(),
            Datum::Bytea(bytes) => bytes.len(),
            Datum::Jsonb(document) => document.stored().len(),
            Datum::Array(_) => types::memory::estimated_size(value),
            _ => 0,
        });
    }

    #[inline]
    fn note_bytes(&self, bytes: usize) {
        if bytes >= NOTED_BYTES_MIN {
            self.0.fetch_max(bytes, Ordering::Relaxed);
        }
    }
}
