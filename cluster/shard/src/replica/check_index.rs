//! The leader's list of the check intents in its range, which spares exclusive locks a seek.
//!
//! **Once it is complete, it never lacks one that is stored.** An entry is added before its command is proposed, and removed after the
//! command that resolves it is applied. A list belongs to one term, so late updates of an earlier one are ignored.
//!
//! A leader that would take long to read the stored ones serves with an incomplete list, and requests look into the store.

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
    /// `None` once the list is complete.
    departed: Option<Departed>,
}

/// What has left the store since the term began. The snapshot that completes the list may still have it.
#[derive(Default)]
struct Departed {
    checks: BTreeSet<CheckId>,
    /// The spans that each split has left.
    keys: Vec<SpanSet>,
}

impl CheckIndex {
    /// Starts a new term. Without `stored` the list is incomplete.
    pub(crate) fn set(&self, term: u64, stored: Option<Vec<CheckId>>) {
        let departed = stored.is_none().then(Departed::default);
        *self.0.lock() = State { term, checks: stored.into_iter().flatten().collect(), departed };
    }

    /// Takes those of a snapshot that is younger than [`CheckIndex::set`].
    pub(super) fn complete(&self, term: u64, stored: Vec<CheckId>) {
        self.update(term, |state| {
            let Some(Departed { checks, keys }) = state.departed.take() else { return };
            let is_here = |check: &CheckId| {
                !checks.contains(check) && keys.iter().all(|kept| kept.contains(&check.0))
            };
            state.checks.extend(stored.into_iter().filter(is_here));
        });
    }

    /// To be asked before the list is read.
    pub(crate) fn is_complete(&self) -> bool {
        self.0.lock().departed.is_none()
    }

    /// True if there certainly are none.
    pub(crate) fn is_empty(&self) -> bool {
        let state = self.0.lock();
        state.checks.is_empty() && state.departed.is_none()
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
            self.update(term, |state| state.checks.insert(check.clone()));
        }
    }

    pub(crate) fn remove(&self, term: u64, removed: &[CheckId]) {
        for check in removed {
            self.update(term, |state| {
                state.checks.remove(check);
                state.departed.as_mut().map(|departed| departed.checks.insert(check.clone()))
            });
        }
    }

    /// Called after a split, with what is left of the range.
    pub(crate) fn retain(&self, term: u64, spans: &SpanSet) {
        self.update(term, |state| {
            state.checks.retain(|(key, _)| spans.contains(key));
            state.departed.iter_mut().for_each(|departed| departed.keys.push(spans.clone()));
        });
    }

    fn update<T>(&self, term: u64, change: impl FnOnce(&mut State) -> T) {
        let mut state = self.0.lock();
        if state.term == term {
            change(&mut state);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_is_completed_without_what_has_left_meanwhile() {
        let [kept, resolved, again, split_off] =
            [b"a", b"b", b"c", b"x"].map(|row| (Key::copy_from(row), TxnId(1)));
        let index = CheckIndex::default();
        index.set(2, None);
        assert!(!index.is_empty());

        index.remove(2, &[resolved.clone(), again.clone()]);
        index.add(2, std::slice::from_ref(&again));
        index.retain(2, &Span::new(Key::MIN, Key::copy_from(b"m")).into());
        index.complete(1, Vec::new());
        assert!(!index.is_complete());

        index.complete(2, vec![kept.clone(), resolved, again.clone(), split_off]);
        assert!(index.is_complete());
        assert_eq!(index.within(&Span::all()), [kept, again]);
    }
}
