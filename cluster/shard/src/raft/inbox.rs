//! A queue between threads: many threads push, one thread reads. The reader is notified once for
//! each batch.

use parking_lot::Mutex;
use std::sync::Arc;

/// The queue. Cheap to clone.
pub(crate) struct Inbox<T> {
    queue: Arc<Mutex<Vec<T>>>,
    notify: Arc<dyn Fn() + Send + Sync>,
}

impl<T> Clone for Inbox<T> {
    fn clone(&self) -> Self {
        Inbox { queue: self.queue.clone(), notify: self.notify.clone() }
    }
}

impl<T> Inbox<T> {
    pub(crate) fn new(notify: Arc<dyn Fn() + Send + Sync>) -> Inbox<T> {
        Inbox { queue: Arc::default(), notify }
    }

    /// Adds an item; notifies the reader if the queue was empty.
    pub(crate) fn push(&self, item: T) {
        let was_empty = {
            let mut queue = self.queue.lock();
            queue.push(item);
            queue.len() == 1
        };
        if was_empty {
            (self.notify)();
        }
    }

    /// Adds items and empties the given vector; notifies the reader if the queue was empty.
    pub(crate) fn append(&self, items: &mut Vec<T>) {
        if items.is_empty() {
            return;
        }
        let was_empty = {
            let mut queue = self.queue.lock();
            let was_empty = queue.is_empty();
            queue.append(items);
            was_empty
        };

        // If the queue was not empty, the reader was notified and has yet to empty it.
        if was_empty {
            (self.notify)();
        }
    }

    /// Called by the reader to return items. They come before all items that were added since.
    pub(crate) fn put_back(&self, mut items: Vec<T>) {
        let mut queue = self.queue.lock();
        items.append(&mut queue);
        *queue = items;
    }

    /// Drops items that can be spared, if more than `len_max` wait.
    pub(crate) fn shed(&self, len_max: usize, is_spare: impl Fn(&T) -> bool) {
        let mut queue = self.queue.lock();
        if queue.len() > len_max {
            queue.retain(|item| !is_spare(item));
        }
    }

    /// Shows the waiting items to a function, which must be quick: writers wait for it.
    pub(crate) fn look<R>(&self, at: impl FnOnce(&[T]) -> R) -> R {
        at(&self.queue.lock())
    }

    /// Notifies the reader without adding anything.
    pub(crate) fn notify(&self) {
        (self.notify)();
    }

    /// Moves all items into an empty vector, and reuses the vector's memory for the queue.
    pub(crate) fn drain_into(&self, out: &mut Vec<T>) {
        assert!(out.is_empty(), "items that were not handled would go back into the queue");
        std::mem::swap(&mut *self.queue.lock(), out);
    }
}
