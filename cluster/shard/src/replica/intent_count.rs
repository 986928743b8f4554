//! Counts the intents in a range. While there are none, reads need not look for them.
//!
//! **The count is never too low.** It is raised before a command with intents is proposed, and
//! lowered after a command that removes intents is applied. A reader looks at it *before* it pins
//! its state. Each count belongs to one term, so that late updates from an earlier term are
//! ignored.

use std::sync::atomic::{AtomicU64, Ordering};

/// Number of bits for the count. The bits above them hold the term.
const COUNT_BITS: u32 = 32;
const COUNT_MASK: u64 = (1 << COUNT_BITS) - 1;
/// A count at or above this means "unknown", until the intents are counted again ([`super::recount`]).
const UNKNOWN: u64 = 1 << (COUNT_BITS - 1);
/// During a recount, the distance from this value is the change since its snapshot. A change that is too large ends it.
const RECOUNTING: u64 = UNKNOWN + UNKNOWN / 2;

/// See [`IntentCount::is_large`].
pub(super) const LARGE: u64 = 4_096;

/// The count, and the term it belongs to.
#[derive(Default)]
pub(crate) struct IntentCount(AtomicU64);

impl IntentCount {
    /// Starts a new term.
    pub(crate) fn set(&self, term: u64, count: Option<u64>) {
        let count = count.unwrap_or(UNKNOWN).min(UNKNOWN);
        self.0.store(tag(term) | count, Ordering::SeqCst);
    }

    /// True if there certainly are no intents.
    pub(crate) fn is_zero(&self, term: u64) -> bool {
        self.0.load(Ordering::SeqCst) == tag(term)
    }

    /// True if there were too many to count.
    pub(crate) fn is_unknown(&self, term: u64) -> bool {
        self.0.load(Ordering::Relaxed) & !(UNKNOWN - 1) == tag(term) | UNKNOWN
    }

    /// Begins to track the changes of a count that is unknown. No command with intents may be under way.
    pub(super) fn begin_recount(&self, term: u64) {
        self.update(term, |known| if known >= UNKNOWN { RECOUNTING } else { known });
    }

    /// Takes the number of intents at the last [`IntentCount::begin_recount`], unless the count was set since.
    pub(super) fn finish_recount(&self, term: u64, count: u64) {
        self.update(term, |known| match known {
            ..=UNKNOWN => known,
            _ => (known + count).checked_sub(RECOUNTING).unwrap_or(UNKNOWN),
        });
    }

    /// True if there may be so many that a large transaction has left them.
    pub(crate) fn is_large(&self, term: u64) -> bool {
        let word = self.0.load(Ordering::Relaxed);
        word & !COUNT_MASK != tag(term) || word & COUNT_MASK >= LARGE
    }

    /// Called before intents are written.
    pub(crate) fn add(&self, term: u64, count: usize) {
        self.update(term, |known| {
            let limit = if known > UNKNOWN { COUNT_MASK } else { UNKNOWN };
            known.checked_add(count as u64).filter(|sum| *sum < limit).unwrap_or(UNKNOWN)
        });
    }

    /// Called after intents were removed.
    pub(crate) fn remove(&self, term: u64, count: usize) {
        self.update(term, |known| match known {
            UNKNOWN.. => known.saturating_sub(count as u64).max(UNKNOWN),
            _ => known.saturating_sub(count as u64),
        });
    }

    fn update(&self, term: u64, f: impl Fn(u64) -> u64) {
        // The update does nothing if another term has begun.
        let _ = self.0.try_update(Ordering::SeqCst, Ordering::SeqCst, |word| {
            (word & !COUNT_MASK == tag(term)).then(|| tag(term) | f(word & COUNT_MASK))
        });
    }
}

fn tag(term: u64) -> u64 {
    term << COUNT_BITS
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Of five intents.
    fn recount(meanwhile: impl Fn(&IntentCount)) -> IntentCount {
        let count = IntentCount::default();
        count.set(1, None);
        count.add(1, 100);
        count.begin_recount(1);
        meanwhile(&count);
        assert!(!count.is_zero(1));
        count.finish_recount(1, 5);
        count
    }

    #[test]
    fn a_recount_keeps_the_changes_beside_it() {
        let count = recount(|count| {
            count.remove(1, 5);
            count.add(1, 2);
            assert!(count.is_unknown(1) && count.is_large(1));
        });
        count.remove(1, 1);
        assert!(!count.is_zero(1) && !count.is_unknown(1));
        count.remove(1, 1);
        assert!(count.is_zero(1));
    }

    #[test]
    fn a_split_an_uncounted_merge_and_a_new_term_end_a_recount() {
        assert!(recount(|count| count.set(1, None)).is_unknown(1));
        assert!(recount(|count| count.add(1, UNKNOWN as usize)).is_unknown(1));
        assert!(recount(|count| count.set(2, None)).is_unknown(2));
    }
}
