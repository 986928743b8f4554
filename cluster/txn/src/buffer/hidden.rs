//! Changes that the running statement does not see yet.

use super::WriteBuffer;
use super::slot::{Change, Slot};
use base::{Key, Span};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::ops::Bound;
use std::sync::{Arc, Weak};

/// What the buffer held under the keys that have changed since a statement began.
pub(crate) type Hidden = Arc<BTreeMap<Key, PriorChange>>;

/// The same for a query that can pause; `None` while it runs.
pub(crate) type PausedHidden = Mutex<Option<Hidden>>;

/// What the buffer held under a key.
#[derive(Clone, Debug)]
pub(crate) struct PriorChange {
    change: Option<Change>,
    /// A function that the statement called has changed it, too.
    by_function: bool,
}

/// Which of the buffered changes a reader sees.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Visibility {
    /// All of them.
    Newest,
    /// All but those that [`WriteBuffer::hide`] hides.
    Statement,
}

/// Keeps for the running statements what was under a key before they have changed it.
pub(super) fn remember(
    hidden: &mut Option<Hidden>,
    around: &mut [Hidden],
    paused: &[Weak<PausedHidden>],
    key: &Key,
    before: Option<&Change>,
) {
    let note = |hidden: &mut Hidden, by_function: bool| {
        // The state before the first change counts.
        let prior = Arc::make_mut(hidden).entry(key.clone());
        prior
            .or_insert_with(|| PriorChange { change: before.cloned(), by_function })
            .by_function |= by_function;
    };

    hidden.iter_mut().for_each(|hidden| note(hidden, false));
    around.iter_mut().for_each(|hidden| note(hidden, true));
    for_each_paused(paused, |hidden| note(hidden, false));
}

fn for_each_paused(paused: &[Weak<PausedHidden>], change: impl Fn(&mut Hidden)) {
    for query in paused.iter().filter_map(Weak::upgrade) {
        query.lock().iter_mut().for_each(&change);
    }
}

impl WriteBuffer {
    /// Hides changes made from now on from readers with [`Visibility::Statement`], or shows all again.
    pub(crate) fn hide(&mut self, on: bool) {
        self.hidden = on.then(Hidden::default);
    }

    /// Hides from a query what is hidden now, and all later changes.
    pub(crate) fn pause(&mut self) -> Arc<PausedHidden> {
        let hidden = Arc::new(Mutex::new(Some(self.hidden.clone().unwrap_or_default())));
        self.paused.retain(|query| query.strong_count() > 0);
        self.paused.push(Arc::downgrade(&hidden));
        hidden
    }

    /// Hides other changes; answers what was hidden until now.
    pub(crate) fn replace_hidden(&mut self, hidden: Option<Hidden>) -> Option<Hidden> {
        std::mem::replace(&mut self.hidden, hidden)
    }

    /// A function begins to run statements of its own: they see all changes, and what they change is
    /// hidden from the calling statement. Answers whether changes were hidden from that one before.
    pub(crate) fn enter(&mut self) -> bool {
        // A statement may call a function for each of many rows, so nothing is copied here.
        let hidden = self.hidden.take();
        let is_hiding = hidden.is_some();
        self.around.push(hidden.unwrap_or_default());
        is_hiding
    }

    /// The function that has begun sees no more than the calling statement, from which changes are hidden.
    pub(crate) fn see_as_caller(&mut self) {
        self.hidden = self.around.last().cloned();
    }

    /// How many statements are waiting for functions that they have called.
    pub(crate) fn callers(&self) -> usize {
        self.around.len()
    }

    /// No function is running: a new statement begins.
    pub(crate) fn forget_callers(&mut self) {
        self.around.clear();
    }

    /// The function has returned to the calling statement. `was_hiding`: what [`WriteBuffer::enter`] has answered.
    pub(crate) fn leave(&mut self, was_hiding: bool) {
        self.hidden = self.around.pop().filter(|now| was_hiding || !now.is_empty());
    }

    /// A change of the key was undone. To statements that had found the key as it is again, no function has
    /// changed it.
    pub(super) fn forget_undone(&mut self, key: &Key) {
        if self.around.is_empty() && self.paused.is_empty() {
            return;
        }
        let now = self.slots.get(key).map(|slot| &slot.change);
        let forget = |hidden: &mut Hidden| {
            let is_as_found = hidden.get(key).is_some_and(|before| match (&before.change, now) {
                (Some(before), Some(now)) => before.is_same(now),
                (before, now) => before.is_none() && now.is_none(),
            });
            if is_as_found {
                Arc::make_mut(hidden).remove(key);
            }
        };

        self.around.iter_mut().for_each(forget);
        for_each_paused(&self.paused, forget);
    }

    /// The changes from a key on leave the buffer. The statement still has to know which rows its functions have changed.
    pub(super) fn forget_hidden(&mut self, from: &Key) {
        self.hidden.iter_mut().for_each(|hidden| {
            Arc::make_mut(hidden).retain(|key, before| key < from || before.by_function)
        });
        let forget = |hidden: &mut Hidden| drop(Arc::make_mut(hidden).split_off(from));
        self.around.iter_mut().for_each(forget);
        for_each_paused(&self.paused, forget);
    }

    /// True when readers with [`Visibility::Statement`] do not see all changes.
    pub(crate) fn hides_some(&self) -> bool {
        self.hidden.as_ref().is_some_and(|hidden| !hidden.is_empty())
    }

    /// True when the key has changed since changes are hidden.
    pub(crate) fn is_hidden(&self, key: &Key) -> bool {
        self.hidden.as_ref().is_some_and(|hidden| hidden.contains_key(key))
    }

    /// True when a function that the statement has called has changed the key.
    pub(crate) fn is_changed_by_function(&self, key: &Key) -> bool {
        let before = self.hidden.as_ref().and_then(|hidden| hidden.get(key));
        before.is_some_and(|before| before.by_function)
    }

    /// The change under a key that a reader sees; `None` when the store has to be asked.
    pub(crate) fn seen(&self, key: &Key, visibility: Visibility) -> Option<&Change> {
        match self.hidden.as_ref().and_then(|hidden| hidden.get(key)) {
            Some(before) if visibility == Visibility::Statement => before.change.as_ref(),
            _ => self.slots.get(key).map(|slot| &slot.change),
        }
    }

    /// Changes in a span that a reader sees, in key order.
    pub(crate) fn range<'a>(
        &'a self,
        span: &Span,
        visibility: Visibility,
    ) -> impl DoubleEndedIterator<Item = (&'a Key, &'a Change)> {
        let bounds = (Bound::Included(&span.start), Bound::Excluded(&span.end));
        let range = (!span.is_empty()).then(|| self.slots.range::<Key, _>(bounds));
        let seen = move |(key, slot): (&'a Key, &'a Slot)| match &self.hidden {
            None => Some((key, &slot.change)),
            Some(_) => self.seen(key, visibility).map(|change| (key, change)),
        };
        range.into_iter().flatten().filter_map(seen)
    }
}
