//! The values of an ordered sequence that a statement has fetched for its further rows.
//!
//! A request for each value would make a large statement slow, but a value that was fetched early can be out of order. A function
//! fetches 1 to 100, and uses the first ten. It then waits for the lock of an account, whose holder writes entry 101. If the function
//! went on with 11, its entry would sort before the one that it follows.
//!
//! **So fetched values count only until the session next observes other sessions** ([`txn::TxnWatch::observations`]): by a snapshot,
//! a lock, a volatile function of the server, or data from its client. Until then, nothing tells the statement from one that has made
//! all those calls at once. The values that it takes between two observations are a *run*.
//!
//! A statement that knows its rows announces them. For any other, the lengths of its runs are the guess.

use base::zoo::Bug;
use catalog::{Sequence, SequenceValues, ValueDemand};
use std::sync::Arc;

/// From this length on, a run that is longer than the one before is expected to double.
const DOUBLING_MIN: u32 = 4;

pub(crate) struct Prefetch {
    pub sequence: Arc<Sequence>,
    pub values: SequenceValues,
    /// False once the values may only go back.
    is_fresh: bool,
    /// The session's count when the present run began.
    observations: u64,
    /// Announced and not yet taken.
    expected: u32,
    run: u32,
    last_run: u32,
}

impl Prefetch {
    pub(crate) fn new(sequence: Arc<Sequence>) -> Prefetch {
        Prefetch {
            sequence,
            values: SequenceValues::default(),
            is_fresh: false,
            observations: 0,
            expected: 0,
            run: 0,
            last_run: 0,
        }
    }

    /// The statement is about to take so many further values.
    pub(crate) fn expect(&mut self, count: u32, observations: u64) {
        self.catch_up(observations);
        self.expected = self.expected.saturating_add(count);
    }

    pub(crate) fn next(&mut self, observations: u64) -> Option<i64> {
        self.catch_up(observations);
        if self.is_fresh { self.pop() } else { None }
    }

    /// What to ask for when there is no next value.
    pub(crate) fn demand(&self) -> ValueDemand {
        let prefetch = match self.last_run.saturating_sub(self.run) {
            _ if self.expected > 0 => 0,
            0 if self.run >= DOUBLING_MIN => self.run,
            rest => rest,
        };
        ValueDemand { count: self.expected.max(1), prefetch }
    }

    /// Takes the answer to [`Prefetch::demand`], and returns its first value.
    pub(crate) fn fill(&mut self, values: SequenceValues) -> Option<i64> {
        (self.values, self.is_fresh) = (values, true);
        self.pop()
    }

    /// Ends the run: no value that it holds is used any more.
    pub(crate) fn expire(&mut self) {
        (self.expected, self.is_fresh) = (0, false);
        if self.run > 0 {
            self.last_run = std::mem::take(&mut self.run);
        }
    }

    fn catch_up(&mut self, observations: u64) {
        let has_observed = std::mem::replace(&mut self.observations, observations) != observations;
        if has_observed && !Bug::StaleValuesUsed.is_planted() {
            self.expire();
        }
    }

    fn pop(&mut self) -> Option<i64> {
        let value = self.values.pop()?;
        (self.run, self.expected) = (self.run.saturating_add(1), self.expected.saturating_sub(1));
        Some(value)
    }
}
