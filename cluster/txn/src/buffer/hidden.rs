//! Changes that the running statement does not see yet.

use super::WriteBuffer;
use super::slot::{Change, Slot};
use base::api::spill::WriteStamp;
use base::{Key, Span};
use std::sync::Arc;

/// Which of the buffered changes a reader sees.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Visibility {
    /// All of them.
    Newest,
    /// All but those that [`WriteBuffer::hide`] hides.
    Statement,
}

impl WriteBuffer {
    /// Hides changes made from now on from readers with [`Visibility::Statement`], or shows all again.
    pub(crate) fn hide(&mut self, on: bool) {
        self.timeline.horizon = on.then(|| self.timeline.advance());
    }

    /// The sequence number from which on changes are hidden.
    pub(crate) fn horizon(&self) -> Option<u64> {
        self.timeline.horizon
    }

    /// Keeps what a reader sees now, until the answer is dropped.
    pub(crate) fn pause(&mut self, visibility: Visibility) -> Arc<u64> {
        let horizon = self.horizon().filter(|_| visibility == Visibility::Statement);
        let horizon = Arc::new(horizon.unwrap_or_else(|| self.timeline.advance()));
        self.timeline.cursors.retain(|cursor| cursor.strong_count() > 0);
        self.timeline.cursors.push(Arc::downgrade(&horizon));
        horizon
    }

    /// Shows again what [`WriteBuffer::pause`] has kept.
    pub(crate) fn resume(&mut self, horizon: u64) {
        self.timeline.horizon = Some(horizon);
    }

    /// A function begins to run statements of its own: they see all changes, and what they change is
    /// hidden from the calling statement. Answers whether changes were hidden from that one before.
    pub(crate) fn enter(&mut self) -> bool {
        let horizon = self.timeline.horizon.take();
        let boundary = horizon.unwrap_or_else(|| self.timeline.advance());
        self.timeline.callers.push(boundary);
        horizon.is_some()
    }

    /// The function that has begun sees no more than the calling statement, from which changes are hidden.
    pub(crate) fn see_as_caller(&mut self) {
        self.timeline.horizon = self.timeline.callers.last().copied();
    }

    /// How many statements are waiting for functions that they have called.
    pub(crate) fn callers(&self) -> usize {
        self.timeline.callers.len()
    }

    /// No function is running: a new statement begins.
    pub(crate) fn forget_callers(&mut self) {
        self.timeline.callers.clear();
        self.forget_stamps();
    }

    /// The function has returned to the calling statement. `was_hiding`: what [`WriteBuffer::enter`] has answered.
    pub(crate) fn leave(&mut self, was_hiding: bool) {
        let horizon = self.timeline.callers.pop();
        self.timeline.horizon =
            horizon.filter(|horizon| was_hiding || self.timeline.written >= *horizon);
    }

    /// True when readers with [`Visibility::Statement`] do not see all changes.
    pub(crate) fn hides_some(&self) -> bool {
        self.horizon().is_some_and(|horizon| self.timeline.written >= horizon)
    }

    /// True when the key has changed since changes are hidden.
    pub(crate) fn is_hidden(&self, key: &Key) -> bool {
        self.hidden_stamp(key).is_some()
    }

    /// True when a function that the statement has called has changed the key last.
    pub(crate) fn is_changed_by_function(&self, key: &Key) -> bool {
        self.hidden_stamp(key).is_some_and(|stamp| stamp.depth as usize > self.callers())
    }

    fn hidden_stamp(&self, key: &Key) -> Option<WriteStamp> {
        let horizon = self.horizon().filter(|horizon| self.timeline.written >= *horizon)?;
        let stamp =
            self.slots.get(key).map(|slot| &slot.stamp).or_else(|| self.spilled_stamps.get(key));
        stamp.copied().filter(|stamp| stamp.sequence >= horizon)
    }

    /// Notes when a key's intent was written.
    pub(crate) fn note_stamp(&mut self, key: Key, stamp: WriteStamp) {
        self.spilled_stamps.insert(key, stamp);
    }

    pub(crate) fn knows_stamp(&self, key: &Key) -> bool {
        self.spilled_stamps.contains_key(key) || self.slots.contains_key(key)
    }

    pub(crate) fn noted_stamps(&self) -> usize {
        self.spilled_stamps.len()
    }

    /// Intents are about to change.
    pub(crate) fn forget_stamps(&mut self) {
        if !self.spilled_stamps.is_empty() {
            self.spilled_stamps = Default::default();
        }
    }

    /// The change under a key that a reader sees; `None` when the store has to be asked.
    pub(crate) fn seen(&self, key: &Key, visibility: Visibility) -> Option<&Change> {
        self.slots.get(key)?.before(self.horizon_of(visibility))
    }

    /// Changes in a span that a reader sees, in key order.
    pub(crate) fn range<'a>(
        &'a self,
        span: &Span,
        visibility: Visibility,
    ) -> impl DoubleEndedIterator<Item = (&'a Key, &'a Change)> {
        let horizon = self.horizon_of(visibility);
        let seen = move |(key, slot): (&'a Key, &'a Slot)| Some((key, slot.before(horizon)?));
        self.slots.range(&span.start..&span.end).filter_map(seen)
    }

    fn horizon_of(&self, visibility: Visibility) -> u64 {
        self.horizon().filter(|_| visibility == Visibility::Statement).unwrap_or(u64::MAX)
    }
}
