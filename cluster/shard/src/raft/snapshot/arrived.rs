//! Counts the parts of a snapshot that have arrived.

use std::collections::BTreeSet;

/// The parts of a snapshot that have arrived.
#[derive(Debug, Default)]
pub(super) struct Arrived {
    /// All parts before this one are there, and this one is not.
    pub(super) first_missing: u64,
    /// Parts behind it that have arrived too early.
    ahead: BTreeSet<u64>,
}

impl Arrived {
    /// Adds a part. Returns false if it was there already.
    pub(super) fn add(&mut self, part: u64) -> bool {
        if part < self.first_missing || !self.ahead.insert(part) {
            return false;
        }
        while self.ahead.remove(&self.first_missing) {
            self.first_missing += 1;
        }
        true
    }

    /// All parts that have arrived lie before this one.
    pub(super) fn end(&self) -> u64 {
        self.ahead.last().map_or(self.first_missing, |last| last + 1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parts_count_once_and_in_any_order() {
        let mut arrived = Arrived::default();
        assert!(arrived.add(1) && arrived.add(3));
        assert_eq!((arrived.first_missing, arrived.end()), (0, 4));
        assert!(arrived.add(0) && !arrived.add(1) && !arrived.add(3));
        assert_eq!((arrived.first_missing, arrived.end()), (2, 4));
        assert!(arrived.add(2));
        assert_eq!((arrived.first_missing, arrived.end()), (4, 4));
    }
}
