//! Wakes all sessions that wait for the same thing.

use futures::FutureExt;
use futures::channel::oneshot::{Receiver, Sender, channel};
use futures::future::Shared;
use parking_lot::Mutex;
use std::collections::BTreeSet;

/// Ready once its queue is woken. Dropping it leaves the queue.
pub type Wakeup = Shared<Receiver<()>>;

/// Its waiters wake when it is dropped.
pub(crate) struct WaitQueue {
    _sender: Sender<()>,
    wakeup: Wakeup,
}

impl Default for WaitQueue {
    fn default() -> WaitQueue {
        let (sender, receiver) = channel();
        WaitQueue { _sender: sender, wakeup: receiver.shared() }
    }
}

impl WaitQueue {
    pub(crate) fn wait(&self) -> Wakeup {
        self.wakeup.clone()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.wakeup.strong_count() <= Some(1)
    }
}

/// Lets one session poll for all that wait for the same thing.
pub struct Pollers<K>(Mutex<BTreeSet<K>>);

impl<K> Default for Pollers<K> {
    fn default() -> Pollers<K> {
        Pollers(Mutex::new(BTreeSet::new()))
    }
}

impl<K: Ord + Copy> Pollers<K> {
    /// Makes the caller the poller, unless another is.
    pub fn elect(&self, key: K) -> Option<Poller<'_, K>> {
        if self.0.lock().insert(key) { Some(Poller { all: self, key }) } else { None }
    }
}

/// The duty to poll. It ends when this is dropped.
pub struct Poller<'a, K: Ord> {
    all: &'a Pollers<K>,
    pub key: K,
}

impl<K: Ord> Drop for Poller<'_, K> {
    fn drop(&mut self) {
        self.all.0.lock().remove(&self.key);
    }
}
