//! The tasks of the world, and how they are woken.

use super::Owner;
use base::BoxFuture;
use parking_lot::Mutex;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::task::{Wake, Waker};

pub(super) struct Task {
    pub(super) owner: Owner,
    /// Absent while it is being polled.
    pub(super) future: Option<BoxFuture<'static, ()>>,
    pub(super) waker: Waker,
}

/// Since when an owner is paused, and its tasks that were woken meanwhile.
pub(super) struct Pause {
    pub(super) since: u64,
    pub(super) woken: BTreeSet<u64>,
}

/// Ids of tasks that were woken.
#[derive(Default)]
pub(super) struct Ready {
    pub(super) queue: Mutex<Vec<u64>>,
}

pub(super) struct TaskWaker {
    pub(super) task: u64,
    pub(super) ready: Arc<Ready>,
}

impl Wake for TaskWaker {
    fn wake(self: Arc<Self>) {
        let mut queue = self.ready.queue.lock();

        // One poll handles all events that have woken the task.
        if !queue.contains(&self.task) {
            queue.push(self.task);
        }
    }
}
