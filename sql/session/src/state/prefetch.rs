//! The values of an ordered sequence that a statement has fetched for its further rows.
//!
//! A statement that knows its rows announces them. For any other, values are fetched on a guess, and only used for as long as
//! the statement alone takes 100 a second.

use base::MonoTime;
use catalog::{Sequence, SequenceValues, ValueDemand};
use std::sync::Arc;
use std::time::Duration;

/// Each value that is taken prolongs a streak by this.
const CREDIT: Duration = Duration::from_millis(10);

/// No guessed value gets older.
const AGE_MAX: Duration = Duration::from_secs(1);

/// From a streak of so many values on, a multiple of it is fetched.
const STREAK_MIN: u32 = 4;
const GROWTH: u32 = 3;

pub(crate) struct Prefetch {
    pub sequence: Arc<Sequence>,
    pub values: SequenceValues,
    /// Announced and not yet taken.
    pub expected: u32,
    /// The values are for those rows, however long the statement pauses.
    is_announced: bool,
    streak: u32,
    /// Other values and the streak end then.
    deadline: MonoTime,
    fetched: MonoTime,
}

impl Prefetch {
    pub(crate) fn new(sequence: Arc<Sequence>) -> Prefetch {
        let (values, never) = (SequenceValues::default(), MonoTime::default());
        Prefetch {
            sequence,
            values,
            expected: 0,
            is_announced: false,
            streak: 0,
            deadline: never,
            fetched: never,
        }
    }

    pub(crate) fn next(&mut self, now: MonoTime) -> Option<i64> {
        if now >= self.deadline && !self.is_announced {
            (self.streak, self.deadline) = (0, now);
            return None;
        }
        self.pop(now)
    }

    /// What to ask for when there is no next value.
    pub(crate) fn demand(&self, is_strict: bool) -> ValueDemand {
        let guesses = !is_strict && self.expected == 0 && self.streak >= STREAK_MIN;
        let prefetch = if guesses { self.streak.saturating_mul(GROWTH) } else { 0 };
        ValueDemand { count: self.expected.max(1), prefetch, is_strict }
    }

    /// Takes the values that were `asked` for then, and returns the first. The wait ends no streak.
    pub(crate) fn fill(
        &mut self,
        values: SequenceValues,
        asked: MonoTime,
        now: MonoTime,
    ) -> Option<i64> {
        (self.values, self.fetched) = (values, now);
        self.deadline = self.deadline + now.since(asked);
        self.pop(now)
    }

    /// No value that it holds is used any more.
    pub(crate) fn expire(&mut self) {
        (self.expected, self.is_announced, self.deadline) = (0, false, MonoTime::default());
    }

    fn pop(&mut self, now: MonoTime) -> Option<i64> {
        let value = self.values.pop()?;
        self.deadline = match self.expected {
            0 => (self.deadline + CREDIT).min(self.fetched + AGE_MAX),
            _ => now,
        };
        self.is_announced = self.expected > 1;
        (self.streak, self.expected) =
            (self.streak.saturating_add(1), self.expected.saturating_sub(1));
        Some(value)
    }
}
