//! The leader's list of the check intents in its range, which spares exclusive locks a seek.
//!
//! **It never lacks one that is stored.** An entry is added before its command is proposed, and removed after the
//! command that resolves it is applied. A list belongs to one term, so late updates of an earlier one are ignored.

use base::{Key, Span, SpanSet, TxnId};
use parking_lot::Mutex;
use std::collections::BTreeSet;

/// A row, and the transaction that has checked it.
pub(crate) type CheckId = (Key, TxnId);

#[derive(Default)]
pub(crate) struct CheckIndex(Mutex<State>);

#[derive(Default)]
struct State {
    term: u64,
    checks: BTreeSet<CheckId>,
}

impl CheckIndex {
    /// Starts a new term.
    pub(crate) fn set(&self, term: u64, stored: Vec<CheckId>) {
        *self.0.lock() = State { term, checks: stored.into_iter().collect() };
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.lock().checks.is_empty()
    }

    pub(crate) fn contains(&self, key: &Key, txn: TxnId) -> bool {
        let checks = &self.0.lock().checks;
        !checks.is_empty() && checks.contains(&(key.clone(), txn))
    }

    /// The checks of these rows, in their order.
    pub(crate) fn of_rows<'a>(&self, keys: impl IntoIterator<Item = &'a Key>) -> Vec<CheckId> {
        let checks = &self.0.lock().checks;
        if checks.is_empty() {
            return Vec::new();
        }
        let bounds = |key: &Key| (key.clone(), TxnId(0))..=(key.clone(), TxnId(u128::MAX));
        keys.into_iter().flat_map(|key| checks.range(bounds(key))).cloned().collect()
    }

    /// The checks in a span, sorted.
    pub(crate) fn within(&self, span: &Span) -> Vec<CheckId> {
        let checks = &self.0.lock().checks;
        let from_start = checks.range((span.start.clone(), TxnId(0))..);
        from_start.take_while(|(key, _)| *key < span.end).cloned().collect()
    }

    pub(crate) fn add(&self, term: u64, added: &[CheckId]) {
        for check in added {
            self.update(term, |checks| checks.insert(check.clone()));
        }
    }

    pub(crate) fn remove(&self, term: u64, removed: &[CheckId]) {
        for check in removed {
            self.update(term, |checks| checks.remove(check));
        }
    }

    /// Called after a split, with what is left of the range.
    pub(crate) fn retain(&self, term: u64, spans: &SpanSet) {
        self.update(term, |checks| checks.retain(|(key, _)| spans.contains(key)));
    }

    fn update<T>(&self, term: u64, change: impl FnOnce(&mut BTreeSet<CheckId>) -> T) {
        let mut state = self.0.lock();
        if state.term == term {
            change(&mut state.checks);
        }
    }
}
