//! Puts pages that were read at the same time back into key order. PostgreSQL reads a table in the order in which
//! its rows were written, and window functions without ORDER BY show it.

use base::Key;
use bytes::Bytes;
use std::collections::BTreeMap;

/// Bytes that may wait for rows which stand before them; beyond that, rows come out of order.
const WAITING_BYTES: usize = 32 << 20;

/// Outputs of fragments that have run ahead.
#[derive(Default)]
pub(super) struct ReorderBuffer {
    /// By the key at which each begins, and then by arrival.
    outputs: BTreeMap<(Key, u64), Bytes>,
    arrivals: u64,
    bytes: usize,
}

impl ReorderBuffer {
    pub(super) fn push(&mut self, start: Key, output: Bytes) {
        self.arrivals += 1;
        self.bytes += output.len();
        self.outputs.insert((start, self.arrivals), output);
    }

    /// Removes the outputs that begin before the first unread key, or all if they are too large to wait.
    pub(super) fn take_before(&mut self, unread: Option<&Key>) -> Vec<Bytes> {
        let unread = unread.filter(|_| self.bytes <= WAITING_BYTES);
        let mut ready = Vec::new();
        while let Some(first) = self.outputs.first_entry()
            && unread.is_none_or(|unread| first.key().0 < *unread)
        {
            self.bytes -= first.get().len();
            ready.push(first.remove());
        }
        ready
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn outputs_wait_for_earlier_keys_within_the_limit() {
        let (mut buffer, key) = (ReorderBuffer::default(), |byte| Key::copy_from(&[byte]));
        for (start, output) in [(5, "last"), (2, "second"), (2, "again"), (1, "first")] {
            buffer.push(key(start), output.into());
        }
        assert_eq!(buffer.take_before(Some(&key(5))), ["first", "second", "again"]);

        buffer.push(key(6), vec![0; WAITING_BYTES].into());
        assert_eq!(buffer.take_before(Some(&key(5))).len(), 2);

        buffer.push(key(7), "small".into());
        assert!(buffer.take_before(Some(&key(5))).is_empty());
        assert_eq!(buffer.take_before(None), ["small"]);
    }
}
